"""Measures the time from a leader's death to the next job, beside `etcdctl lock --ttl=1`.

    lead-failover.py GRAPEVINE [ROUNDS]

The single etcd server has default settings and never fails. The script fails if a median of
Grapevine misses its goal.
"""

import random
import statistics
import subprocess
import sys
import time

from support.election import Election
from support.lab import Lab, kill

lab = Lab(64)
lab.fix_neighbors()
three = lab.hosts[:3]
rounds = int(sys.argv[2]) if sys.argv[2:] else 5
URL = f"http://{lab.BRIDGE}:2379"
GOALS = {"kill -9": 100, "dead host": 4000}
# After a kill, all 64 processes wake up, and share this machine's processors.
LARGE_GOALS = {**GOALS, "kill -9": 400}


class EtcdElection(Election):
    def command(self, host, options):
        return [self.program, f"--endpoints={URL}", "--dial-timeout=30s", "lock", "--ttl=1", "job"]


def measure(election, event):
    host = election.leader().host
    began = time.time()
    if event == "dead host":
        lab.run(None, f"ip link set port{host} nomaster")
    kill(election.candidates[host])
    milliseconds = 1000 * (election.leader(after=began).start - began)
    lab.run(None, f"ip link set port{host} master bridge0")
    election.stand(host)
    return milliseconds


def series(title, election, hosts, settling_seconds):
    """Prints a row for each event, and returns the medians."""
    for host in hosts:
        election.stand(host)
    medians = {}
    for event in GOALS:
        times = []
        for _ in range(rounds):
            # The random part spreads the deaths over the period of renewals.
            time.sleep(settling_seconds + random.random())
            times.append(measure(election, event))
        medians[event] = statistics.median(times)
        print(f"{title:31} {event:9} {min(times):7.0f} {medians[event]:7.0f} {max(times):7.0f}")
    election.close()
    assert not any(election.violations()), election.violations()
    return medians


print(f"{f'milliseconds, {rounds} rounds':31} event     minimum  median maximum")
ours = []
for hosts, options in [(three, []), (lab.hosts, []), (three, ["--majority-of=3"])]:
    election = Election(lab, f"job-{len(ours)}", sys.argv[1], 7000, "--json", *options, seeds=three)
    # A restarted candidate votes after 3 s.
    ours.append(series(" ".join([f"{len(hosts)} of lead", *options]), election, hosts, 5))
lab.start(None, ["etcd", f"--data-dir={lab.folder}/etcd", f"--listen-client-urls={URL}",
                 f"--advertise-client-urls={URL}"], stderr=subprocess.DEVNULL)
series("3 of etcdctl lock --ttl=1", EtcdElection(lab, "etcd", "etcdctl", None), three, 1)
for medians, goals in zip(ours, [GOALS, LARGE_GOALS, GOALS]):
    assert all(medians[name] <= goal for name, goal in goals.items()), f"{medians} misses {goals}"
