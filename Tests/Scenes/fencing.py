"""Runs four workers of the program Fenced and an outsider on five hosts, under signals and cuts.

Within three seconds after each heal, the store must accept writes for every shard. With OLD, the
workers start as that program, and are replaced one by one between the cuts.

    fencing.py NEW [OLD]
"""

import signal
import sys
import time

from support.lab import Lab, address, kill

SHARD_COUNT, WORKERS, OUTSIDER = 12, [1, 2, 3, 4], 5
lab = Lab(5)
new, first = sys.argv[1], sys.argv[-1]
store = lab.folder / "store"
store.mkdir()
processes = {}


def start(program, host):
    role = ["env", "OUTSIDER=1"] if host == OUTSIDER else []
    with (lab.folder / "log").open("a") as log:
        processes[host] = lab.start(host, [*role, program, store, address(host), address(host % 4 + 1)],
                                    stdout=log, stderr=log)


def mute(host):
    return lab.links_from([host])


def deaf(host):
    return [link[::-1] for link in mute(host)]


def cut_off(host):
    return mute(host) + deaf(host)


def last_writes():
    """Returns the epoch and the time in milliseconds of each shard's last accepted write."""
    rows = [path.read_text().split() for path in sorted(store.iterdir())]
    return [(int(row[0]), int(row[1])) for row in rows if row]


def epochs():
    return [epoch for epoch, _ in last_writes()]


def recovers(step, within, watch):
    """Watches the store for `watch` seconds. After `within`, all shards must accept writes."""
    began, last = time.time(), 0
    while (now := time.time()) < began + watch:
        if sum(at >= now * 1000 - 250 for _, at in last_writes()) != SHARD_COUNT:
            last = now - began
        time.sleep(0.05)
    print(f"{step}: all shards accept writes after {last * 1000:.0f} ms")
    assert last <= within, last_writes()


def suffers(fault, host):
    lab.cut(fault(host))
    time.sleep(6)
    lab.cut([])
    recovers(f"{fault.__name__}, host {host}", within=3, watch=6)


def upgrade():
    for host in WORKERS:
        processes[host].terminate()
        assert processes[host].wait() == 0
        start(new, host)
        recovers(f"upgrade of host {host}", within=1, watch=4)
        if host == 2:
            # A worker of each release on the small side of a split.
            suffers(cut_off, 1)
            suffers(cut_off, 4)


def inject_faults():
    before = epochs()
    for fault in [deaf, mute, cut_off]:
        suffers(fault, OUTSIDER)
        assert epochs() == before, "the outsider has cost the workers locks"
    for fault in [deaf, mute, cut_off]:
        suffers(fault, 4)
        # A worker that was mute gets its keys back some seconds after the heal.
        recovers("afterwards", within=1, watch=5)
    processes[3].send_signal(signal.SIGSTOP)
    time.sleep(4)
    processes[3].send_signal(signal.SIGCONT)
    recovers("a pause", within=3, watch=6)
    kill(processes[2])
    time.sleep(1)
    start(new, 2)
    recovers("kill -9 and a restart", within=3, watch=6)
    processes[1].terminate()
    recovers("SIGTERM", within=1, watch=3)


for worker in WORKERS:
    start(first, worker)
start(new, OUTSIDER)
recovers("start", within=6, watch=8)
if len(sys.argv) > 2:
    upgrade()
else:
    inject_faults()
