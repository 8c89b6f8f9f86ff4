"""Checks that five `grapevine lead` never run two jobs, through random faults.

    lead-faults.py GRAPEVINE [SECONDS [SEED]]

One cluster has default settings, and one has --majority-of. A third with --minority-wait suffers the
same faults, and must fail the same check. The seed decides the faults. Most of them aim at a current
leader, which the seed doesn't decide.
"""

import itertools
import random
import signal
import sys
import time

from support.election import IGNORES_SIGTERM, Election
from support.lab import Lab, both_ways, kill, wait_for

lab = Lab(5)
seconds = int(sys.argv[2]) if sys.argv[2:] else 120
seed = int(sys.argv[3]) if sys.argv[3:] else random.getrandbits(32)
dice = random.Random(seed)
# The stop timeout outlasts a lease, so that only the lease can stop a stubborn job in time.
options = ("--json", "--stop-timeout=4s")
majority = Election(lab, "majority", sys.argv[1], 7000, *options, "--majority-of=5")
control = Election(lab, "control", sys.argv[1], 7001, *options, "--minority-wait=0s")
safe = (Election(lab, "default", sys.argv[1], 7002, *options), majority)
elections = (*safe, control)
names = {}


def stand(host):
    if host not in names or dice.random() < 0.5:
        names[host] = f"host-{host}-{dice.getrandbits(24):x}"
    stop_lines = dice.choice([0, 30, IGNORES_SIGTERM, IGNORES_SIGTERM])
    for election in elections:
        election.stand(host, name=names[host], stop_lines=stop_lines)


def send(number, hosts):
    for election, host in itertools.product(elections, hosts):
        election.candidates[host].send_signal(number)


def linger():
    """Waits for about as long as a lease lasts, or for long enough to elect another leader."""
    time.sleep(dice.uniform(*dice.choice([(1, 3.5), (4, 7), (4, 7)])))


def some(hosts):
    return hosts[:dice.choice([1, 1, 2, 2, 3])]


def split(hosts):
    lab.isolate(some(hosts))
    linger()


def mute(hosts):
    lab.cut(lab.links_from(some(hosts)))
    linger()


def deafen(hosts):
    lab.cut([link[::-1] for link in lab.links_from(some(hosts))])
    linger()


def single_link(hosts):
    lab.cut(both_ways([(hosts[0], hosts[1])]))
    linger()


def random_links(hosts):
    lab.cut([link for link in itertools.permutations(hosts, 2) if dice.random() < 0.4])
    linger()


def bridge(hosts):
    """Only the middle host reaches both pairs, so each pair has a majority with it."""
    lab.cut(both_ways(list(itertools.product(hosts[:2], hosts[3:]))))
    linger()


def pause(hosts):
    paused = some(hosts)
    send(signal.SIGSTOP, paused)
    linger()
    send(signal.SIGCONT, paused)


def crash(hosts):
    crashed = some(hosts)
    for election, host in itertools.product(elections, crashed):
        kill(election.candidates[host])
    time.sleep(dice.choice([0, 1]))
    for host in crashed:
        stand(host)
    time.sleep(dice.uniform(1, 4))


def restart_voters(hosts):
    """The leader is cut off, and the voters behind its lease forget their votes."""
    lab.isolate(hosts[:1])
    crash(hosts[1:])
    linger()


def rolling_update(hosts):
    for host in hosts:
        send(signal.SIGTERM, [host])
        for election in elections:
            status = election.candidates[host].wait(60)
            assert status in (7, 137, 143), f"{election.name} on host {host} exits with {status}"
        stand(host)
        time.sleep(dice.uniform(1, 4))


def schedule():
    """Yields every fault once before it repeats any."""
    faults = [split, mute, deafen, single_link, random_links, bridge, pause, crash, crash,
              restart_voters, rolling_update]
    while True:
        yield from dice.sample(faults, len(faults))


def heal():
    lab.cut([])
    for election in safe:
        election.leader()


def inject(fault):
    hosts = dice.sample(lab.hosts, len(lab.hosts))
    if dice.random() < 0.8:
        leader = dice.choice(safe).terms()[-1].host
        hosts.sort(key=lambda host: host != leader)
    print(f"{time.time():.3f}  {fault.__name__:15} {hosts}  {len(majority.terms())} terms so far")
    fault(hosts)
    # Otherwise the next fault begins while this one's cuts are still there.
    if dice.random() < 0.7:
        heal()
    for election, host in itertools.product(elections, lab.hosts):
        assert election.candidates[host].poll() is None, f"{election.name} on host {host} has ended"


def main():
    print(f"python3 -B {sys.argv[0]} {sys.argv[1]} {seconds} {seed}")
    end = time.monotonic() + seconds
    for host in lab.hosts:
        stand(host)
    heal()
    # Whatever the seed, the control gets one cut that it can't survive.
    lab.isolate([control.leader().host])
    wait_for("two jobs in the control", lambda: control.violations()[0], 60)
    lab.cut([])
    for fault in itertools.takewhile(lambda _: time.monotonic() < end, schedule()):
        inject(fault)
    heal()

    print("election  terms  overlaps  epochs out of order")
    for election in elections:
        overlaps, epochs = map(len, election.violations())
        print(f"{election.name:8}  {len(election.terms()):5}  {overlaps:8}  {epochs:19}")
    for election in safe:
        assert not any(election.violations()), "\n".join(sum(election.violations(), []))
        assert len(election.terms()) > seconds // 30, "too few terms to show anything"


main()
