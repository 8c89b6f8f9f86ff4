"""Replaces `grapevine node` of an earlier version on four hosts, one by one, and then goes back.

    node-upgrade.py OLD NEW [keys]

With `keys`, both programs need encryption. Otherwise all nodes have the variable that trusts the
network. Nobody may be declared down.
"""

import json
import os
import pathlib
import subprocess
import sys
import time

from support.lab import Lab, address, wait_for

old, new = map(os.path.abspath, sys.argv[1:3])
lab = Lab(4)
os.chdir(lab.folder)
if sys.argv[3:] == ["keys"]:
    pathlib.Path("key").write_text("01" * 32)
    lab.variables = {"GRAPEVINE_KEY_FILE": "key"}
nodes = {}


def start(host, program):
    with open(f"{host}.log", "a") as log:
        nodes[host] = lab.start(host, [
            program, "node", f"--name=n{host}", f"--control=control{host}", f"--join={address(1)}",
            f"--join={address(2)}"], stdout=log, stderr=log)


def is_whole(host):
    result = subprocess.run([new, "status", "--json", f"--control=control{host}"], capture_output=True)
    return json.loads(result.stdout or "{}").get("members", {}).get("live") == len(lab.hosts)


for host in lab.hosts:
    start(host, old)
for program in (new, old):
    for host in lab.hosts:
        wait_for("the cluster", lambda: all(map(is_whole, lab.hosts)))
        time.sleep(4)
        nodes[host].terminate()
        nodes[host].wait(30)
        start(host, program)
wait_for("the cluster", lambda: all(map(is_whole, lab.hosts)))
logs = "".join(pathlib.Path(f"{host}.log").read_text() for host in lab.hosts)
assert "DOWN" not in logs and "refused" not in logs, logs
print(f"8 restarts with {', '.join(lab.variables)}: nobody was down or refused")
