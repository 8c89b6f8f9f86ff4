"""Checks how `grapevine lead` stops its job under a lease, and what it tells the operator.

    lead-lease.py GRAPEVINE
"""

import os
import pathlib
import signal
import sys
import time

from support.election import IGNORES_SIGTERM, Election
from support.lab import Lab, address, kill, wait_for

lab = Lab(3)


def cluster(name, *options):
    election = Election(lab, name, sys.argv[1], 7000, *options)
    for host in lab.hosts:
        election.stand(host, stop_lines=IGNORES_SIGTERM)
    election.leader()
    time.sleep(2)
    return election, election.leader()


def shows(election, host, *parts):
    print(wait_for(f"{parts} from host {host}", lambda: [
        line for line in election.log(host).read_text().splitlines()
        if all(part in line for part in parts)])[0])


def pause():
    """The supervisor stops the job of a paused grapevine, which then stands again."""
    election, term = cluster("pause", "--majority-of=3", "--stop-timeout=1h")
    process, began = election.candidates[term.host], time.time()
    process.send_signal(signal.SIGSTOP)
    election.leader(after=began)
    print(f"SIGTERM after {term.stop - began:.2f} s, SIGKILL {term.end - term.stop:.2f} s later")
    assert term.stop - began < 2.3 and 0.2 < term.end - term.stop < 0.8
    process.send_signal(signal.SIGCONT)
    shows(election, term.host, "warning: lost the leadership; reason: ")
    shows(election, term.host, "the lock was lost; the command ended with status 137")
    time.sleep(1)
    assert process.poll() is None
    return election


def cut():
    """A leader that is cut off says why it stops."""
    election, term = cluster("cut", "--majority-of=3", "--json")
    lab.isolate([term.host])
    election.leader(after=term.start)
    shows(election, term.host, '"event": "warning"', "no longer reaches a majority")
    shows(election, term.host, "no majority", '"votes": "1", "needed": "2"')
    shows(election, term.host, '"event": "lost"')
    return election


def hand_over():
    """An ordinary hand-over keeps a stop timeout that is longer than a lease."""
    election, term = cluster("hand-over", "--majority-of=3", "--stop-timeout=5s")
    election.candidates[term.host].terminate()
    election.leader(after=term.start)
    assert term.end - term.stop > 4.5, term
    assert election.candidates[term.host].wait(30) == 137
    shows(election, term.host, "stopped leading", "reason: ")
    return election


def replacement():
    """A terminated leader stops voting, so its replacement can't form a second majority."""
    election, term = cluster("replacement", "--majority-of=3", "--stop-timeout=1h")
    election.candidates[term.host].terminate()
    time.sleep(0.3)
    lab.isolate([term.host, term.host % 3 + 1])
    shows(election, term.host, "the lock was lost; the command ended with status 137")
    return election


def crash():
    """The job dies with grapevine, even if the supervisor gets no processor time."""
    election, term = cluster("crash", "--majority-of=3")
    (_, job), = election.runs
    supervisor = int(pathlib.Path(f"/proc/{job}/stat").read_text().split()[3])
    os.kill(supervisor, signal.SIGSTOP)
    try:
        kill(election.candidates[term.host])
        election.leader(after=term.start)
        time.sleep(0.5)
    finally:
        os.kill(supervisor, signal.SIGCONT)
    return election


def mistake():
    """A number that is too low gets a warning."""
    election, term = cluster("mistake", "--majority-of=2")
    shows(election, term.host, "warning: ", "--majority-of) to at least 3")
    return election


def minority():
    """Without a majority, the last host waits for --minority-wait before it leads."""
    election, term = cluster("minority", "--minority-wait=4s", "--min-members=3")
    last = term.host % 3 + 1
    lab.isolate([last])
    for host in sorted(set(lab.hosts) - {last}, key=lambda host: host == term.host):
        kill(election.candidates[host])
    shows(election, last, "warning: most voters still don't answer")
    assert 4 < election.leader(after=term.start).start - term.end < 20
    return election


def lost_hosts():
    """By default the last host names the missing voters, and leads once they are given up."""
    election, term = cluster("lost-hosts")
    time.sleep(4)
    last, others = term.host, sorted(set(lab.hosts) - {term.host})
    lab.isolate([last])
    for host in others:
        kill(election.candidates[host])
    shows(election, last, "no majority", "host-{}, host-{}".format(*others), "grapevine recover")
    time.sleep(15)
    assert len(election.terms()) == 1
    recovery = lab.start(last, [sys.argv[1], "recover", f"--join={address(last)}:7000", "--timeout=30s"])
    assert recovery.wait(60) == 0
    assert election.leader(after=term.end).host == last
    return election


for scene in (pause, cut, hand_over, replacement, crash, mistake, minority, lost_hosts):
    print("---", scene.__doc__)
    finished = scene()
    assert not any(finished.violations()), finished.violations()
    finished.close()
    lab.cut([])
