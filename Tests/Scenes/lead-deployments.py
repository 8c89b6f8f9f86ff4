"""Checks that `grapevine lead` finds one leader with default settings, however it is deployed.

    lead-deployments.py GRAPEVINE
"""

import itertools
import subprocess
import sys
import time
import urllib.request

from support.election import Election
from support.lab import Lab, address, kill, wait_for

lab = Lab(8)
program, seeds, others = sys.argv[1], lab.hosts[:3], lab.hosts[3:]
joins = [f"--join={address(seed)}:7000" for seed in seeds]
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def start_agents():
    return [lab.start(host, [program, "node", f"--name=agent-{host}", "--json", *joins,
                             f"--bind={address(host)}:7000"],
                      stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) for host in seeds]


def elect(name, hosts):
    election = Election(lab, name, program, 7000, "--json", seeds=seeds)
    for host in hosts:
        election.stand(host)
    election.leader()
    return election


def kill_leaders(election, count):
    """Kills one leader after the other, and prints how long each successor has taken."""
    for _ in range(count):
        time.sleep(5)
        host, began = election.leader().host, time.time()
        kill(election.candidates[host])
        print(f"{election.leader(after=began).start - began:.3f} s after a kill")


def containers():
    """Each network vanishes with its process, so nothing refuses a connection afterward."""
    for host in lab.hosts:
        lab.run(host, "nft -f -", "add table ip gone",
                "add chain ip gone out { type filter hook output priority 0; }",
                "add rule ip gone out icmp type destination-unreachable drop",
                "add rule ip gone out tcp sport 7000 tcp flags rst tcp sequence 0 drop")
    election = elect("containers", lab.hosts[:4])
    kill_leaders(election, 3)
    for host in lab.hosts:
        lab.run(host, "nft delete table ip gone")
    return election


def plain_seeds():
    """The seeds are agents that take no locks, and are gone before the leaders are killed."""
    agents = start_agents()
    election = elect("plain-seeds", others[:3])
    time.sleep(2)
    for agent in agents:
        agent.terminate()
        agent.wait(30)
    assert len(election.terms()) == 1
    kill_leaders(election, 2)
    return election


def late_seed():
    """A candidate isn't ready while its seed is missing, and leads when the seed comes."""
    def is_ready():
        try:
            return opener.open(f"http://{address(others[0])}:7000/ready", timeout=5)
        except urllib.error.HTTPError:
            return False
    election = Election(lab, "late-seed", program, 7000, "--json", seeds=seeds)
    election.stand(others[0], "--join-timeout=1m", "--status-page=metrics")
    time.sleep(3)
    assert not is_ready()
    start_agents()
    election.leader()
    wait_for("readiness", is_ready)
    return election


def restarts():
    """A script restarts one candidate each second, and never asks whether it is ready."""
    election = elect("restarts", seeds)
    time.sleep(4)
    for host in seeds:
        election.candidates[host].terminate()
        election.candidates[host].wait(30)
        election.stand(host)
        time.sleep(1)
    time.sleep(4)
    election.leader()
    gaps = [new.start - old.end for old, new in itertools.pairwise(election.terms())]
    print(f"longest gap {max(gaps):.3f} s")
    assert max(gaps) < 1
    return election


def cron():
    """Five hosts start the same short job at once, again and again, and each job runs alone."""
    start_agents()
    election = Election(lab, "cron", program, 7000, "--json", seeds=seeds)
    for count in (5, 10, 15):
        began = time.time()
        for host in others:
            election.stand(host, lines=20)
        assert [election.candidates[host].wait(60) for host in others] == [7] * 5
        assert len(election.terms()) == count
        print(f"five jobs in {time.time() - began:.1f} s")
    return election


for scene in (containers, plain_seeds, late_seed, restarts, cron):
    print("---", scene.__doc__)
    before = len(lab.processes)
    finished = scene()
    assert not any(finished.violations()), finished.violations()
    for process in lab.processes[before:]:
        kill(process)
