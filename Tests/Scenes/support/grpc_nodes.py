"""Processes of GRPCNode, each on a host of its own, and their certificates."""

import pathlib
import subprocess
import threading
import time

from support.lab import address, kill, wait_for

NEW_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
AUTHORITY = """
[ca]
default_ca = test
[test]
database = index
serial = serial
new_certs_dir = .
default_md = sha256
unique_subject = no
copy_extensions = copy
policy = policy
[policy]
commonName = supplied
"""


class Node:
    def __init__(self, cluster, host, prefix, settings):
        self.host, self.lines = host, []
        self.log = cluster.folder / f"host-{host}.log"
        settings = {"name": f"host-{host}", "seed": f"{address(1)}:8443", **settings}
        words = [*prefix, cluster.program, *(f"{name}={value}" for name, value in settings.items())]
        with self.log.open("a") as log:
            self.process = cluster.lab.start(
                host, words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log,
                cwd=cluster.folder, encoding="utf-8", bufsize=1)
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        for line in self.process.stdout:
            self.lines.append(line.split())

    def tell(self, line):
        self.process.stdin.write(line + "\n")

    def said(self, kind):
        return [words[1:] for words in self.lines[:] if words[0] == kind]

    def sees(self, count):
        before = len(self.said("members"))
        self.tell("members")
        return wait_for("a count", lambda: self.said("members")[before:], 240) == [[str(count)]]

    def wait_for_log(self, text):
        wait_for(f"“{text}” in {self.log}", lambda: text in self.log.read_text())

    def proc(self, name):
        return pathlib.Path(f"/proc/{self.process.pid}/{name}").read_text().splitlines()

    def tcp(self, counter):
        rows = [line.split() for line in self.proc("net/snmp") if line.startswith("Tcp:")]
        return int(dict(zip(*rows))[counter])

    def kibibytes(self):
        return next(int(line.split()[1]) for line in self.proc("status") if "RssAnon" in line)


class Cluster:
    def __init__(self, lab, program, name):
        self.lab, self.program, self.nodes = lab, program, []
        self.folder = lab.folder / name
        self.folder.mkdir()
        (self.folder / "index").touch()
        (self.folder / "ca.conf").write_text(AUTHORITY)
        self.make_authority("ca")
        self.make_certificate("node")

    def openssl(self, words):
        subprocess.run(f"openssl {words}".split(), cwd=self.folder, check=True, capture_output=True)

    def make_authority(self, name):
        self.openssl(f"req -x509 {NEW_KEY} -subj /CN={name} -keyout {name}.key -out {name}.pem")

    def make_certificate(self, file, subject="orders", names="DNS:orders.internal", by="ca",
                         seconds=3600):
        end = time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + seconds))
        self.openssl(f"req {NEW_KEY} -subj /CN={subject} -addext subjectAltName={names}"
                     f" -keyout {file}.key -out request")
        self.openssl(f"ca -batch -notext -rand_serial -config ca.conf -cert {by}.pem -keyfile"
                     f" {by}.key -enddate {end} -in request -out {file}.pem")

    def trust(self, path):
        with (self.folder / "ca.pem").open("a") as roots:
            roots.write((self.folder / path).read_text())

    def start(self, host, prefix=(), **settings):
        self.nodes.append(Node(self, host, prefix, settings))
        return self.nodes[-1]

    def form(self, size, seconds=30, **settings):
        """Starts nodes until there are `size`, and waits until each knows all."""
        for host in range(len(self.nodes) + 1, size + 1):
            self.start(host, **settings)
        wait_for("a cluster", lambda: all(node.sees(size) for node in self.nodes), seconds)
        return self.nodes[:]

    def stop(self, node):
        self.nodes.remove(node)
        node.process.terminate()
        assert (status := node.process.wait(60)) == 0, f"host {node.host} exits with {status}"

    def replicate(self, size):
        writer, *others = self.nodes
        writer.tell(f"set {size}")
        wait_for(f"{size} bytes", lambda: all([str(size)] in one.said("value") for one in others))

    def dials(self):
        return sum(node.tcp("ActiveOpens") for node in self.nodes)

    def downs(self):
        return {name for node in self.nodes for name, in node.said("down")}

    def terms(self):
        """Returns the start, the end and the node of each term of leadership."""
        times = {}
        for node in self.nodes:
            for epoch, now in node.said("leads"):
                times.setdefault((node, epoch), []).append(float(now))
        return sorted((ticks[0], ticks[-1], node) for (node, _), ticks in times.items())

    def close(self):
        for node in self.nodes:
            assert node.process.poll() is None, f"host {node.host} has ended by itself"
            kill(node.process)
