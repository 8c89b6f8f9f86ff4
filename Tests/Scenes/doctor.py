"""Plants a fault on one of five hosts, and checks what `grapevine doctor` says on another.

    doctor.py GRAPEVINE SCENE

GRAPEVINE needs encryption. Without a SCENE, it lists them. CALM sets the seconds of `calm`.
"""

import itertools
import json
import os
import pathlib
import signal
import subprocess
import sys
import threading
import time

from support.lab import Lab, address, wait_for

program = os.path.abspath(sys.argv[1])
OLD, NEW, VICTIM = "01" * 32, "02" * 32, 4
nodes = {}


def start(host, *words):
    """Starts or restarts the node of a host."""
    if host in nodes:
        nodes[host].terminate()
        nodes[host].wait(30)
    with open(f"{host}.log", "a") as log:
        nodes[host] = lab.start(host, [
            program, "node", f"--name=n{host}", f"--control=control{host}", f"--join={address(1)}",
            f"--join={address(2)}", "--join-timeout=10min", *words], stdout=log, stderr=log)


def ask(host, command):
    result = subprocess.run([program, command, "--json", f"--control=control{host}"],
                            capture_output=True, timeout=30)
    answer = json.loads(result.stdout or "{}")
    assert command != "doctor" or result.returncode == bool(answer["problems"]), result
    return answer


def wait_for_cluster(size=5):
    wait_for("the cluster", lambda: all(
        ask(host, "status").get("members", {}).get("live") == size for host in lab.hosts), 120)


def cluster(options=lambda host: []):
    for host in lab.hosts:
        start(host, *options(host))
    wait_for_cluster()
    assert not (problems := ask(1, "doctor")["problems"]), problems


def expect(kind, cure):
    """Waits until the fault is the only problem, for a while; then cures it."""
    def is_named():
        problems = ask(1, "doctor")["problems"]
        with open("doctor.log", "a") as log:
            print(problems, file=log)
        return [(problem["kind"], *problem["members"]) for problem in problems] in (
            [(kind, f"n{VICTIM}")], [(kind, address(VICTIM))]) and problems[0]["problem"]
    began = time.time()
    cause = wait_for(kind, is_named, 60)
    named = time.time() - began
    time.sleep(25)
    wait_for(f"{kind} to stay", is_named, 10)
    cure()
    began = time.time()
    wait_for("the cure", lambda: not any(ask(host, "status").get("problems", 1) for host in nodes)
             and not ask(1, "doctor")["problems"] or time.sleep(1), 60)
    print(f"{sys.argv[2]}: named after {named:.0f} s, gone after {time.time() - began:.0f} s: {cause}")


def drop(host, rule):
    lab.run(host, "nft -f -", f"add rule ip lab cuts iifname eth0 {rule} drop")


def firewall(kind, rule):
    cluster()
    drop(VICTIM, rule)
    expect(kind, lambda: lab.cut([]))


def option(kind, *wrong, usual=()):
    cluster(lambda _: usual)
    start(VICTIM, *wrong)
    expect(kind, lambda: start(VICTIM, *usual))


def small_mtu():
    cluster()
    lab.run(VICTIM, "ip link set eth0 mtu 1000")
    expect("mtu", lambda: lab.run(VICTIM, "ip link set eth0 mtu 1500"))


def keys(host, *lines):
    pathlib.Path(f"key{host}").write_text("\n".join(lines))
    if host in nodes:
        subprocess.run([program, "reload", f"--control=control{host}"], check=True)
    return [f"--key-file=key{host}"]


def missed_rotation(kind, *steps):
    cluster(lambda host: keys(host, OLD, OLD))
    for lines, host in itertools.product(steps, lab.hosts):
        if host != VICTIM:
            keys(host, *lines)
    expect(kind, lambda: keys(VICTIM, *steps[-1]))


def open_key_file():
    lab.folder.chmod(0o755)
    cluster(lambda host: keys(host, OLD))
    os.chmod(f"key{VICTIM}", 0o644)
    expect("access", lambda: os.chmod(f"key{VICTIM}", 0o640))


def stalls():
    def stall():
        while not cured.wait(4):
            nodes[VICTIM].send_signal(signal.SIGSTOP)
            time.sleep(2)
            nodes[VICTIM].send_signal(signal.SIGCONT)
    cluster()
    cured = threading.Event()
    threading.Thread(target=stall, daemon=True).start()
    expect("stalls", cured.set)


def failing_check():
    pathlib.Path("healthy").touch()
    cluster(lambda host: ["--check", "web=1", "cat healthy" if host == VICTIM else "true"])
    os.remove("healthy")
    expect("check", pathlib.Path("healthy").touch)


def encryption_on_and_off():
    key = keys(0, OLD)
    cluster()
    for mode, host in itertools.product(["accept", "seal", "require", "seal", "accept", None], nodes):
        start(host, *([*key, f"--encryption={mode}"] if mode else []))
        wait_for_cluster()
    assert not any("refused" in pathlib.Path(f"{host}.log").read_text() for host in nodes)
    print("encryption: on and off, with a whole cluster after each of 30 restarts")


def half_encrypted():
    key = keys(0, OLD)
    cluster(lambda _: [*key, "--encryption=seal"])
    start(VICTIM, *key, "--encryption=accept")
    start(5, *key)
    wait_for("a problem", lambda: ask(1, "doctor")["problems"])
    for _ in range(8):
        kinds = {problem["kind"] for problem in ask(1, "doctor")["problems"]}
        assert kinds and not kinds & {"udp", "tcp", "unreachable"}, kinds
    print("half-encrypted: no firewall is blamed")


def https_probes():
    cluster(lambda host: keys(host, OLD))
    for _ in range(4):
        lab.run(None, "bash", f"printf '\\x16\\x03\\x01 hello' >/dev/tcp/{address(VICTIM)}/7000")
        time.sleep(1)
    fixes = [problem["fix"] for problem in ask(1, "doctor")["problems"]]
    assert fixes and not any("key" in fix for fix in fixes), fixes
    print(f"https-probes: {fixes[0]}")


def rejected_tcp():
    cluster()
    for side in ["dport", "sport"]:
        lab.run(VICTIM, "nft -f -",
                f"add rule ip lab cuts iifname eth0 tcp {side} 7000 reject with tcp reset")
    start(VICTIM)
    expect("tcp", lambda: lab.cut([]))


def changed_key_file():
    cluster(lambda host: keys(host, OLD))
    pathlib.Path(f"key{VICTIM}").write_text(f"{OLD}\n{NEW}")
    expect("reload", lambda: keys(VICTIM, OLD))


def reused_address():
    """The victim's address goes to a node of a cluster with another key, which must stay content."""
    cluster(lambda host: keys(host, OLD))
    nodes.pop(VICTIM).kill()
    for host, words in [(5, ["--bind=:7001"]), (VICTIM, ["--control=control0"])]:
        lab.start(host, [program, "node", f"--join={address(5)}:7001", *keys(0, NEW),
                         *words], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    time.sleep(40)
    wait_for("silence", lambda: not ask(0, "doctor")["problems"] or time.sleep(1), 60)
    print("reused-address: the new owner's doctor gives no advice to share keys")


def mistaken_seed(*wrong):
    """The only seed restarts with a wrong setting, so that it gets nothing but packets."""
    for host in lab.hosts:
        seeds = [] if host == 1 else [f"--join={address(1)}"]
        nodes[host] = lab.start(host, [program, "node", f"--name=n{host}", f"--control=control{host}",
                                       *seeds], stdout=subprocess.DEVNULL)
    wait_for_cluster()
    nodes[1].terminate()
    nodes[1].wait(30)
    lab.start(1, ["env", *wrong, program, "node", "--control=control1"], stdout=subprocess.DEVNULL)
    time.sleep(45)
    assert (problems := ask(1, "doctor")["problems"])
    print(f"{sys.argv[2]}: {problems[0]['problem']}; {problems[0]['fix']}")


def calm():
    """Restarts one host after the other under 1 % loss, while the doctor runs all the time."""
    def options(host):
        return [*key, f"--zone=zone-{host % 3}"]

    def roll():
        for host in itertools.cycle(lab.hosts[1:]):
            if is_over.wait(5):
                return
            start(host, *options(host))
    key, is_over, count = keys(0, OLD), threading.Event(), 0
    cluster(options)
    for host in lab.hosts:
        drop(host, "numgen random mod 100 < 1")
    (roller := threading.Thread(target=roll)).start()
    end = time.time() + int(os.environ.get("CALM", 600))
    try:
        while time.time() < end:
            lists = [ask(1, "doctor"), *(ask(host, "status") for host in lab.hosts)]
            assert not any(problems := [answer.get("problems") for answer in lists]), problems
            count += 1
            time.sleep(1)
    finally:
        is_over.set()
        roller.join()
    print(f"calm: no problem in {count} checkups")


def crowd():
    cluster()
    for number in range(195):
        lab.start(1 + number % 5, [program, "node", f"--name=m{number}", "--bind=:0",
                                   f"--join={address(1)}:7000"], stdout=subprocess.DEVNULL)
        time.sleep(0.1)
    wait_for_cluster(200)
    for expected in [[], [("tcp", "n4")]]:
        time.sleep(5)
        began, answer = time.time(), ask(1, "doctor")
        print(f"crowd: {answer['answerCount']} answers in {time.time() - began:.1f} s")
        assert time.time() - began < 5 and answer["answerCount"] == 200, answer
        assert [(problem["kind"], *problem["members"]) for problem in answer["problems"]] == expected
        drop(VICTIM, "tcp dport 7000")


scenes = {
    "blocked-tcp": lambda: firewall("tcp", "tcp dport 7000"),
    "blocked-udp": lambda: firewall("udp", "udp dport 7000"),
    "heavy-loss": lambda: firewall("loss", "numgen random mod 100 < 50"),
    "rejected-tcp": rejected_tcp,
    "small-mtu": small_mtu,
    "half-encrypted": half_encrypted,
    "https-probes": https_probes,
    "changed-key-file": changed_key_file,
    "reused-address": reused_address,
    "mislabeled-seed": lambda: mistaken_seed("GRAPEVINE_LABEL=test"),
    "distrustful-seed": lambda: mistaken_seed("GRAPEVINE_TRUST_NETWORK=0"),
    "wrong-address": lambda: option("address", f"--advertise={address(99)}"),
    "missing-key": lambda: missed_rotation("encryption", (OLD, NEW)),
    "deaf-key": lambda: missed_rotation("encryption", (OLD, NEW), (NEW, OLD)),
    "outdated-key": lambda: missed_rotation("refused", (OLD, NEW), (NEW, OLD), (NEW,)),
    "no-key": lambda: option("refused", usual=keys(0, OLD)),
    "open-key-file": open_key_file,
    "other-label": lambda: option("label", "--label=test"),
    "other-interval": lambda: option("interval", "--interval=2s"),
    "other-transport": lambda: option("transport", "--tcp-only"),
    "missing-zone": lambda: option("zone", usual=["--zone=eu-1"]),
    "misspelled-zone": lambda: option("zone", "--zone=EU-1", usual=["--zone=eu-1"]),
    "stalls": stalls,
    "failing-check": failing_check,
    "encryption": encryption_on_and_off,
    "calm": calm,
    "crowd": crowd,
}
if len(sys.argv) < 3:
    print(*scenes, sep="\n")
    sys.exit()
lab = Lab(5)
os.chdir(lab.folder)
os.umask(0o077)
scenes[sys.argv[2]]()
