"""Hosts in network namespaces, with `grapevine lead` processes whose jobs keep a ledger."""

import atexit
import dataclasses
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time

# The job prints its epoch, its identity and the time, every 10 ms. After SIGTERM it prints $1 more
# lines; a negative number never runs out. It starts no processes: `read` waits on a silent pipe.
JOB = """
left=-1 phase=running
trap 'left=$1 phase=stopping' TERM
while echo "${GRAPEVINE_EPOCH:-$ETCD_LOCK_REV} $HOST $$ $EPOCHREALTIME $phase" && ((left--)); do
  read -rt 0.01
done
exit 7
"""
IGNORES_SIGTERM = -1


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
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="leaders-"))
        self.hosts = list(range(1, count + 1))
        self.processes, self.entries = [], {}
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
        variables = {"PATH": os.environ["PATH"], "HOST": str(host)}
        files.setdefault("stdin", self.silence)
        process = subprocess.Popen(self.entries.get(host, []) + words, env=variables,
                                   start_new_session=True, **files)
        self.processes.append(process)
        return process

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
            print(f"The ledgers and logs are in {self.folder}", file=sys.stderr)
        else:
            shutil.rmtree(self.folder)


def both_ways(links):
    return links + [link[::-1] for link in links]


def kill(process):
    """Kills a process group; the job of `etcdctl` is in it, but that of `grapevine` is not."""
    if process.poll() is None:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


@dataclasses.dataclass
class Term:
    """One run of the job; `stop` is the time when it noticed SIGTERM."""

    epoch: int
    host: int
    start: float
    end: float
    stop: float = None


class Election:
    """A cluster with one candidate on each host."""

    def __init__(self, lab, name, program, port, *options):
        self.lab, self.name, self.program = lab, name, program
        self.port, self.options = port, options
        self.candidates, self.runs, self.unread = {}, {}, ""
        self.path = lab.folder / f"{name}.ledger"
        self.ledger = self.path.open("w+")

    def command(self, host, options):
        seeds = [f"--join={address(other)}:{self.port}" for other in self.lab.hosts]
        return [self.program, "lead", f"--bind={address(host)}:{self.port}", *seeds,
                *self.options, *options, self.name]

    def stand(self, host, *options, name=None, stop_lines=0):
        words = self.command(host, [f"--name={name or f'host-{host}'}", *options])
        words += ["--", "bash", "-c", JOB, "job", str(stop_lines)]
        with self.path.open("a") as ledger, self.log(host).open("a") as log:
            self.candidates[host] = self.lab.start(host, words, stdout=ledger, stderr=log)

    def log(self, host):
        return self.lab.folder / f"{self.name}-{host}.log"

    def terms(self):
        *lines, self.unread = (self.unread + self.ledger.read()).split("\n")
        for epoch, host, process, now, phase in map(str.split, lines):
            now = float(now)
            term = self.runs.setdefault((epoch, process), Term(int(epoch), int(host), now, now))
            term.end = now
            if phase == "stopping":
                term.stop = term.stop or now
        return sorted(self.runs.values(), key=lambda term: term.start)

    def leader(self, after=0):
        """Waits for a running job that has started after the given time."""
        now = time.time()
        return wait_for(f"a leader of {self.name}", lambda: [
            term for term in self.terms() if term.start > after and term.end > now and not term.stop
        ])[-1]

    def violations(self):
        terms = self.terms()
        pairs = [(old, new) for index, new in enumerate(terms) for old in terms[:index]]
        return ([f"overlap: {old} and {new}" for old, new in pairs if new.start <= old.end],
                [f"epoch: {old} and {new}" for old, new in pairs if new.epoch <= old.epoch])

    def close(self):
        for process in self.candidates.values():
            kill(process)
