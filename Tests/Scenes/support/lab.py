"""Hosts in network namespaces, on which scenes start processes and cut links."""

import atexit
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time


def wait_for(what, condition, seconds=30):
    deadline = time.monotonic() + seconds
    while not (value := condition()):
        assert time.monotonic() < deadline, f"waited {seconds} s for {what}"
        time.sleep(0.05)
    return value


def address(host):
    return f"10.0.0.{host}"


class Lab:
    """Restarts the script in its own network, and connects hosts 1 to `count` to a bridge there."""

    BRIDGE = address(254)

    def __init__(self, count):
        if os.environ.get("LAB_PROCESS") != str(os.getpid()):
            os.environ["LAB_PROCESS"] = str(os.getpid())
            users = ["--user", "--map-root-user"] if os.geteuid() else []
            os.execvp("unshare", ["unshare", *users, "--net", sys.executable, "-Bu", *sys.argv])
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="lab-"))
        self.hosts = list(range(1, count + 1))
        self.processes, self.entries = [], {}
        self.variables = {"GRAPEVINE_TRUST_NETWORK": "1"} if count else {}
        self.silence, _ = os.pipe()
        atexit.register(self.close)
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
        self.run(None, "ip -batch -", "link set lo up", "link add bridge0 up type bridge",
                 "link set bridge0 address 02:00:00:00:00:fe",
                 f"address add {self.BRIDGE}/24 dev bridge0")
        for host in self.hosts:
            holder = self.start(None, ["unshare", "--net", "sh", "-c", "echo; exec cat"],
                                stdout=subprocess.PIPE)
            holder.stdout.readline()
            self.entries[host] = ["nsenter", "-t", str(holder.pid), "-n"]
            self.run(None, f"ip link add port{host} up master bridge0 type veth peer eth0"
                           f" netns {holder.pid}")
            self.run(host, "ip -batch -", "link set lo up", "link set eth0 up",
                     f"address add {address(host)}/24 dev eth0")
            self.run(host, "nft -f -", "add table ip lab",
                     "add chain ip lab cuts { type filter hook input priority 0; }")

    def run(self, host, command, *lines):
        subprocess.run(self.entries.get(host, []) + command.split(), check=True, text=True,
                       input="\n".join(lines) + "\n")

    def start(self, host, words, **files):
        variables = {"PATH": os.environ["PATH"], "HOST": str(host), **self.variables}
        files.setdefault("stdin", self.silence)
        process = subprocess.Popen(self.entries.get(host, []) + words, env=variables,
                                   start_new_session=True, **files)
        self.processes.append(process)
        return process

    def fix_neighbors(self):
        """Does without ARP, because the kernel's one table is too small for dozens of hosts."""
        def mac(host):
            return f"02:00:00:00:00:{host:02x}"
        for host in self.hosts:
            self.run(host, "ip -batch -", f"link set eth0 address {mac(host)}", *(
                f"neighbor replace {address(other)} lladdr {mac(other)} dev eth0 nud permanent"
                for other in self.hosts))

    def cut(self, links):
        """Silently drops the packets of these (sender, receiver) pairs, and heals all others."""
        for host in self.hosts:
            self.run(host, "nft -f -", "flush chain ip lab cuts", *(
                f"add rule ip lab cuts ip saddr {address(sender)} drop"
                for sender, receiver in links if receiver == host))

    def links_from(self, side):
        return [(one, other) for one in side for other in self.hosts if other not in side]

    def isolate(self, side):
        self.cut(both_ways(self.links_from(side)))

    def close(self):
        for process in self.processes:
            kill(process)
        if hasattr(sys, "last_value"):
            for path in sorted(self.folder.glob("*log")):
                lines = path.read_text(errors="replace").splitlines()
                print(f"--- {path.name}", *lines[-15:], sep="\n", file=sys.stderr)
            print(f"The logs are in {self.folder}", file=sys.stderr)
        else:
            shutil.rmtree(self.folder)


def both_ways(links):
    return links + [link[::-1] for link in links]


def kill(process):
    """Kills a process group; the job of `etcdctl` is in it, but that of `grapevine` is not."""
    if process.poll() is None:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()
