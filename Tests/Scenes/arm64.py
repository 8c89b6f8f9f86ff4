"""Compares programs for arm64, which run in an emulator, with those for this machine.

usage: QEMU_LD_PREFIX=LIBRARIES arm64.py NATIVE_FOLDER ARM64_FOLDER
"""

import json
import os
import subprocess
import sys

from support.lab import Lab, address, kill, wait_for

SIMULATIONS = [
    "simulate --seed 0 --seeds 16",
    "simulate-locks --runs 5",
    "simulate-locks --majority --runs 5",
    "simulate-messages --runs 3",
    "survey --nodes 16 --runs 5",
    "survey-services --runs 5",
    "detect --nodes 64 --runs 2 --loss 0.1",
]
NAMES = {1: "x86-1", 2: "arm-2", 3: "x86-3", 4: "arm-4"}

lab = Lab(len(NAMES))


def program(name, host):
    if NAMES[host].startswith("x86"):
        return [f"{sys.argv[1]}/{name}"]
    return ["qemu-aarch64-static", "-L", os.environ["QEMU_LD_PREFIX"], f"{sys.argv[2]}/{name}"]


def simulate(host, words):
    path = lab.folder / f"{host}.json"
    subprocess.run([*program("eval", host), *words.split(), "--json", path], check=True,
                   capture_output=True)
    return json.loads(path.read_text())


def start(host):
    with open(lab.folder / f"{host}.log", "w") as log:
        return lab.start(host, [
            *program("grapevine", host), "node", f"--name={NAMES[host]}", "--json",
            f"--bind={address(host)}:7000", f"--join={address(1)}",
            f"--control={lab.folder}/{host}", "--on", "echo", "cat"], stdout=log, stderr=log)


def command(host, verb, *words):
    return subprocess.run(
        [*program("grapevine", host), verb, f"--control={lab.folder}/{host}", *words],
        capture_output=True, text=True, timeout=60, stdin=subprocess.DEVNULL)


def has_seen(host, event, member):
    lines = (lab.folder / f"{host}.log").read_text().splitlines()
    return any(f'"{event}"' in line and f'"{NAMES[member]}"' in line for line in lines)


def compare_simulations():
    for words in SIMULATIONS:
        native, emulated = simulate(1, words), simulate(2, words)
        assert native == emulated, f"eval {words}:\n{native}\n{emulated}"
        print(f"eval {words}: the same figures", native.get("fingerprint", ""))


def form_cluster():
    nodes = {host: start(host) for host in NAMES}
    pairs = [(host, other) for host in NAMES for other in NAMES if host != other]
    wait_for("the joins", lambda: all(has_seen(host, "joined", other) for host, other in pairs))
    for count in [1, 12_000]:
        for host, name in NAMES.items():
            command(host, "set", "größe", name * count).check_returncode()
        for host, other in pairs:
            name = NAMES[other]
            wait_for("a value", lambda: command(host, "get", name, "größe").stdout == name * count)
    print("two nodes of each kind have each other's small and large values")
    for host in [1, 2]:
        answers = command(host, "ask", "echo", "hello").stdout
        assert answers.count("hello") == len(NAMES), answers
        wait_for("a healthy cluster", lambda: command(host, "doctor").returncode == 0, 90)
        print(f"{NAMES[host]} gets all answers, and its doctor finds no problem")
    for victim in [3, 4]:
        kill(nodes[victim])
        wait_for("a kill", lambda: all(has_seen(host, "down", victim) for host in [1, 2]))
    nodes[2].terminate()
    assert nodes[2].wait(30) == 0
    wait_for("a leave", lambda: has_seen(1, "left", 2))
    print("both kinds detect a kill of either, and an arm64 node leaves")


form_cluster()
compare_simulations()
