"""Floods five members over a link of 2, 10 and 100 Mbit/s with a queue of 50 ms.

Alone, a flood must lose under 5 % of its packets and use over 70 % of the link. A TCP connection
beside it must get a quarter. Nobody may be declared down.

    congestion.py FLOODER
"""

import json
import subprocess
import sys
import time

from support.lab import Lab, address, kill

SECONDS = 10
lab = Lab(2)
program = sys.argv[1]


def measure_tcp():
    """Returns the bits per second that a TCP connection gets."""
    client = lab.start(1, ["iperf3", "--client", address(2), "--time", str(SECONDS - 1), "--json"],
                       stdout=subprocess.PIPE)
    return json.load(client.stdout)["end"]["sum_received"]["bits_per_second"]


def flood(megabits, kind, beside=lambda: None):
    """Returns the link's counters, and the result of the work beside the flood."""
    burst = 32 if megabits > 10 else 4
    lab.run(None, f"tc qdisc add dev port2 root tbf rate {megabits}mbit burst {burst}kb latency 50ms")
    path = lab.folder / "log"
    with path.open("w") as log:
        receivers = lab.start(2, [program, "receive", address(2), "5"], stdout=log, stderr=log)
        time.sleep(0.5)
        sender = lab.start(1, [program, kind, address(1), "5", address(2), str(SECONDS)],
                           stdout=log, stderr=log)
    result = beside()
    assert sender.wait() == 0, "a member is down, or a send failed"
    link, = json.loads(subprocess.check_output("tc -s -json qdisc show dev port2".split()))
    # The sender exits without leaving, so it is rightly down after its last line.
    assert "member is down" not in path.read_text().split("the flood is over")[0]
    kill(receivers)
    lab.run(None, "tc qdisc del dev port2 root")
    return link, result


lab.start(2, ["iperf3", "--server"], stdout=subprocess.DEVNULL)
failures = []
for rate in [2, 10, 100]:
    for kind in ["broadcast", "send"]:
        link, _ = flood(rate, kind)
        _, tcp = flood(rate, kind, beside=measure_tcp)
        used, share = link["bytes"] * 8 / SECONDS / rate / 1e6, tcp / rate / 1e6
        lost = link["drops"] / (link["packets"] + link["drops"])
        print(f"{rate:3} Mbit/s, {kind:9}: uses {used:4.0%}, loses {lost:.1%};"
              f" TCP beside it gets {share:.0%}")
        if not (used > 0.7 and lost < 0.05 and share >= 0.25):
            failures.append((rate, kind))
assert not failures, failures
