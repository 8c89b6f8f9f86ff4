"""Checks that a node without keys admits only its own host, until the network is trusted.

    strangers.py GRAPEVINE
"""

import os
import subprocess
import sys
import time

from support.lab import Lab, address, wait_for

program = os.path.abspath(sys.argv[1])
lab = Lab(2)
lab.variables = {}
os.chdir(lab.folder)
CURES = ["--key-file", "--trust-network"]


def run(host, *words):
    process = lab.start(host, [*words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    return process.communicate(timeout=30)[0], process.returncode


def node(host, port, *words):
    with open(f"{host}-{port}.log", "w") as log:
        lab.start(host, [program, "node", f"--name=n{host}-{port}", f"--bind=:{port}",
                         f"--control={host}-{port}", "--set=dsn=secret", *words],
                  stdout=log, stderr=log)
    wait_for("the node", lambda: '"ready": true' in status(host, port))


def status(host, port):
    return run(host, program, "status", "--json", f"--control={host}-{port}")[0]


def get(host, port, *words):
    return run(host, program, "get", f"--join={address(1)}:{port}", "--join-timeout=2s", *words,
               f"n1-{port}", "dsn")


def fetch(host, port, path):
    return run(host, sys.executable, "-c", "import urllib.request as r; "
               f"print(r.urlopen('http://{address(1)}:{port}{path}').status)")[0].strip()


for port, options in [(7000, []), (7001, ["--tcp-only"])]:
    node(1, port, "--status-page=metrics", *options)
    assert [fetch(2, port, path) for path in ["/ready", "/live", "/metrics"]] == ["200"] * 3
    for _ in range(3):
        run(2, "bash", "-c", f"exec 3</dev/tcp/{address(1)}/{port}; sleep 0.6")
    assert '"problems": []' in status(1, port), status(1, port)
    assert get(1, port, *options) == ("secret", 0), get(1, port, *options)
    text, code = get(2, port, "--trust-network", *options)
    assert code == 1 and "secret" not in text and all(cure in text for cure in CURES), text
    wait_for("the problem", lambda: get(2, port, "--trust-network", *options)
             and all(cure in status(1, port) for cure in CURES))
print("another host is refused with both cures; the own host, probes and metrics get through")

for words in [[f"--join={address(1)}"], [f"--advertise={address(1)}"],
              [f"--join={address(1)}", "--stop-in-minority"],
              ["--join=127.0.0.1", f"--join={address(1)}"]]:
    began = time.monotonic()
    text, code = run(2, program, "node", *words)
    assert code == 1 and all(cure in text for cure in CURES) and time.monotonic() - began < 5, text
print("a node that needs another host fails at its start")

node(1, 7002, "--trust-network")
assert get(1, 7002) == ("secret", 0)
lab.variables = {"GRAPEVINE_TRUST_NETWORK": "1"}
node(2, 7002, f"--join={address(1)}")
assert get(2, 7002) == ("secret", 0)
lab.variables = {}
text, code = get(1, 7002)
assert code == 1 and all(cure in text for cure in CURES), text
print("the option and the variable admit other hosts; a neighbor's trust isn't inherited")
