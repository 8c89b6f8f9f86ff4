"""Installs, runs, upgrades and removes the packages on three hosts that boot systemd; needs root.

    package.py SYSTEM FOLDER

SYSTEM is the root of a Debian. FOLDER has the output of .ci/package for the revisions 1 and 2.
"""

import atexit
import json
import os
import pathlib
import re
import shlex
import signal
import subprocess
import sys
import time

from support.lab import Lab, address, wait_for

lab = Lab(3)
manual = (pathlib.Path(__file__).parents[2] / "docs" / "operations" / "install.md").read_text()
_, install_deb, install_tarball, make_key, enable = re.findall(r"```sh\n(.*?)```", manual, re.DOTALL)
KEY, TARBALL_HOST = "/etc/grapevine/cluster.key", 3
inits = {}


def make_control_groups(host):
    """Each systemd needs a group of its own, below that of this script."""
    own = dict(line.split(":")[1:] for line in pathlib.Path("/proc/self/cgroup").read_text().split())
    mounts = {"name=systemd": "systemd", "": "unified"} if "name=systemd" in own else {"": ""}
    groups = [pathlib.Path(f"/sys/fs/cgroup/{mount}{own[name]}/{lab.folder.name}-{host}")
              for name, mount in mounts.items() if name in own]
    for group in groups:
        group.mkdir()
        atexit.register(subprocess.run, ["find", group, "-type", "d", "-delete"])
    return groups


def boot(host):
    root = lab.folder / f"host-{host}"
    subprocess.run(["cp", "-a", sys.argv[1], root], check=True)
    subprocess.run(["cp", "-a", sys.argv[2], root / "packages"], check=True)
    (root / "etc" / "hostname").write_text(f"host-{host}\n")
    groups = make_control_groups(host)
    words = ["systemd-nspawn", "--boot", "--register=no", "--keep-unit", "--console=pipe",
             "--link-journal=no", "--resolv-conf=off", f"--directory={root}"]
    with (lab.folder / f"host-{host}.log").open("w") as log:
        box = lab.start(host, words, stdout=log, stderr=log, preexec_fn=lambda: [
            (group / "cgroup.procs").write_text("0") for group in groups])
    inits[host] = int(wait_for("systemd", lambda: subprocess.run(
        ["pgrep", f"--parent={box.pid}", "-x", "systemd"], capture_output=True).stdout))
    atexit.register(lambda: (os.kill(inits[host], signal.SIGKILL), box.wait(30)))
    wait_for("the boot", lambda: run(host, "systemctl is-active multi-user.target || true")
             == "active", 120)


def run(host, script):
    result = subprocess.run(
        ["nsenter", "-t", str(inits[host]), "-a", "sh", "-ec", f"cd /packages/1; {script}"],
        env={"PATH": "/usr/local/bin:/usr/sbin:/usr/bin", "LANG": "C.UTF-8",
             "GRAPEVINE_CONTROL": "/run/grapevine/control"},
        capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=120)
    assert result.returncode == 0, result
    return result.stdout.strip()


def unit(host, name):
    return run(host, f"systemctl show --value -p {name} grapevine")


def journal(host, priority="info"):
    return run(host, f"journalctl -q -o cat -t grapevine -p {priority}")


def wait_for_cluster(size=3):
    def is_member(host):
        status = json.loads(run(host, "grapevine status --json || echo {}"))
        return status.get("ready") and status["encrypted"] and status["members"]["live"] == size
    wait_for("the cluster", lambda: all(map(is_member, lab.hosts[-size:])), 60)
    run(2, f"grapevine set time {(now := time.time())}")
    wait_for("a write", lambda: run(3, "grapevine get host-2-7000 time || true") == str(now))


def reload(host, *keys):
    answer = "reloaded the key file"
    count = journal(host).count(answer)
    run(host, f"printf '%s\\n' {' '.join(keys)} >{KEY}; systemctl reload grapevine")
    wait_for("the reload", lambda: journal(host).count(answer) > count)


for host in lab.hosts:
    boot(host)
    run(host, install_tarball if host == TARBALL_HOST else install_deb)
    assert unit(host, "ActiveState") == "inactive"
    assert not run(host, "systemd-analyze verify --man=no grapevine.service 2>&1")
    run(host, make_key)
    old = run(1, f"cat {KEY}")
    run(host, f"""echo {old} >{KEY}; sed -i -E 's/^#(GRAPEVINE_(JOIN|KEY|STATUS))/\\1/' \
        /etc/default/grapevine; {enable}""")
wait_for_cluster()
assert not journal(3, "warning"), journal(3, "warning")
assert "all is well" in run(3, "unset GRAPEVINE_CONTROL; grapevine doctor")
assert "time (" in journal(3) and "time =" not in journal(3), journal(3)
print("two hosts with the .deb and one with the tarball form an encrypted cluster")

leader = re.findall(r"```ini\n(.*?)```", manual, re.DOTALL)[1]
run(2, f"""printf '#!/bin/sh\\nexec sleep 999' | install /dev/stdin /usr/local/bin/scheduler
    echo {shlex.quote(leader)} >/etc/systemd/system/job.service; systemctl start job""")
wait_for("a leader", lambda: "leading" in journal(2))
processes, new = [unit(host, "MainPID") for host in lab.hosts], os.urandom(32).hex()
for keys in [(old, new), (new, old), (new,)]:
    for host in lab.hosts:
        reload(host, *keys)
wait_for("the leader's reloads", lambda: journal(2).count("reloaded the key file") == 6)
assert "stopping" not in journal(2) and "ended" not in journal(2)
run(2, "systemctl stop job")
run(2, f"echo nonsense >{KEY}; ! systemctl reload grapevine")
wait_for("the reason", lambda: "the node continues" in journal(2, "err"))
assert "WARNING" in run(2, "grapevine status")
wait_for_cluster()
reload(2, new)
run(2, f"echo GRAPEVINE_KEY_FILE={KEY}2 >>/etc/default/grapevine; ! systemctl reload grapevine")
wait_for("the advice", lambda: "restart it" in journal(2, "err"))
assert processes == [unit(host, "MainPID") for host in lab.hosts]
print("reloads replace the key without a restart, and a bad key file changes nothing")

checks = re.search(r"GRAPEVINE_CHECK='.*?'", manual, re.DOTALL)[0]
run(1, f"""echo {shlex.quote(checks)} >>/etc/default/grapevine
    echo GRAPEVINE_KEYFILE=x >>/etc/default/grapevine; apt-get install ../2/*.deb""")
assert unit(1, "MainPID") != processes[0] and run(1, "dpkg-query -W grapevine").endswith("-2")
wait_for_cluster()
warnings = journal(1, "warning")
assert warnings.count("UNHEALTHY") == 2 and "GRAPEVINE_KEYFILE" in warnings, warnings
assert "started" not in warnings and "<4>" not in warnings, warnings
print("an upgrade restarts the node with its options, and the journal knows its warnings")

run(1, f"echo GRAPEVINE_BIND={address(9)}:7000 >>/etc/default/grapevine;"
       "! systemctl restart grapevine")
time.sleep(12)
lab.run(1, f"ip address add {address(9)}/24 dev eth0")
wait_for_cluster()
print("the node starts when its address appears late")

run(1, "apt-get remove -y grapevine; test -e /etc/default/grapevine -a ! -e /run/grapevine")
wait_for_cluster(2)
run(1, "dpkg --purge grapevine")
assert run(1, "find /etc /usr -path '*grapevine*' ! -type d") == KEY
assert not any("DOWN" in journal(host) for host in lab.hosts)
print("the removal makes the node leave, and the purge keeps only the key")
