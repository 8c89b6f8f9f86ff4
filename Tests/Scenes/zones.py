"""Cuts one of three zones off while a sharded service with a majority answers, and heals it.

    zones.py SERVER GRAPEVINE
"""

import subprocess
import sys
import time

from support.lab import Lab, address, wait_for

lab = Lab(6)
server, grapevine = sys.argv[1:]
zones = dict(zip(lab.hosts, "aabbcc"))
lost, survivors = [5, 6], [1, 2, 3, 4]
outputs = {}


def watch(seconds, hosts):
    """Returns the hosts' requests that end in this time, and the members that they declare down."""
    time.sleep(seconds)
    lines = {host: [line.split() for line in outputs[host].readlines()] for host in lab.hosts}
    chosen = [words for host in hosts for words in lines[host]]
    return ([(words[1], words[2], float(words[3])) for words in chosen if words[0] == "request"],
            sorted(int(words[1]) for words in chosen if words[0] == "down"))


def holders(requests):
    return {holder for _, holder, _ in requests}


def names(hosts):
    return {str(host) for host in hosts}


seeds = [f"{address(host)}:7000" for host in lab.hosts]
for host, seed in zip(lab.hosts, seeds):
    path = lab.folder / f"{host}.out"
    lab.start(host, [server, str(host), zones[host], seed, *seeds], stdout=path.open("a"),
              stderr=path.with_suffix(".log").open("a"))
    outputs[host] = path.open()
wait_for("all servers to answer", lambda: holders(watch(2, lab.hosts)[0]) == names(lab.hosts), 60)

table = subprocess.check_output([grapevine, "members", seeds[0]], text=True)
assert [line.split()[4] for line in table.splitlines()] == ["ZONE", *zones.values()], table

watch(3, lab.hosts)
moving = {key for key, holder, _ in watch(2, survivors)[0] if holder in names(lost)}
lab.isolate(lost)
requests, down = watch(15, survivors)
assert down == sorted(lost * len(survivors)), f"the survivors declared {down} down"
failed = [key for key, holder, _ in requests if holder == "failed"]
assert set(failed) <= moving, f"keys of the other zones failed: {set(failed) - moving}"
print(f"cut off: {len(failed)} of {len(requests)} requests failed, all for keys of that zone; the"
      f" slowest took {max(seconds for _, _, seconds in requests):.1f} s")

assert holders(watch(3, lost)[0]) <= {"failed"}, "the lost zone still answers"
assert holders(watch(5, survivors)[0]) == names(survivors), "not all keys have moved"

lab.cut([])
requests, down = watch(20, survivors)
assert not set(down) & set(survivors), f"the survivors declared {down} down"
assert holders(requests) == names(lab.hosts), f"after the heal, {holders(requests)} answered"
assert holders(watch(3, lost)[0]) == names(lab.hosts), "the healed zone gets no answers"
print(f"healed: 0 of {len(requests)} requests failed, and all zones answer")
