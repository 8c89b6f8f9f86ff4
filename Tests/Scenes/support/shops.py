"""Servers of the shop behind a load balancer, which records the outcome of every request."""

import collections
import dataclasses
import itertools
import random
import subprocess
import threading
import time

from support.election import Term
from support.lab import address, kill, wait_for

RATE, CARTS = 500, 400


@dataclasses.dataclass
class Request:
    """The outcome is ok, unhandled or unknown, or dropped if the front end exited without one."""

    item: int
    cart: str
    front: "Server"
    sent: float
    ended: float = None
    outcome: str = None
    answer: str = None
    handlers: list = dataclasses.field(default_factory=list)


class Server:
    def __init__(self, cluster, host, name, style):
        self.cluster, self.host, self.name = cluster, host, name
        self.open, self.shards, self.reports = {}, set(), {}
        seeds = ",".join(f"{address(other)}:7000" for other in cluster.hosts)
        words = [cluster.program, name, f"{address(host)}:7000", seeds, style, *cluster.options]
        with (cluster.folder / f"host-{host}.log").open("a") as log:
            self.process = cluster.lab.start(
                host, words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log,
                cwd=cluster.folder, encoding="utf-8", bufsize=1)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def __repr__(self):
        return self.name

    def read(self):
        cluster = self.cluster
        for line in self.process.stdout:
            match line.split():
                case ["ok" | "unhandled" | "unknown" as outcome, item, *answer]:
                    self.end(int(item), outcome, " ".join(answer))
                case ["handles", item, shard]:
                    request = cluster.requests[int(item)]
                    request.handlers.append(self)
                    cluster.shard_of[request.cart] = shard
                case ["loads", shard]:
                    self.shards.add(shard)
                case ["unloads", shard]:
                    self.shards.discard(shard)
                case ["leads", epoch, now]:
                    term = Term(int(epoch), self.host, float(now), float(now))
                    cluster.terms.setdefault((self, epoch), term).end = term.end
                case [kind, *values]:
                    self.reports[kind] = set(values)
        for item in list(self.open):
            self.end(item, "dropped", None)

    def end(self, item, outcome, answer):
        request = self.open.pop(item)
        request.ended, request.outcome, request.answer = time.time(), outcome, answer


class Cluster:
    """Sends requests through all servers that haven't been told to stop, and never retries."""

    def __init__(self, lab, program, dice, name, size, styles, *options):
        self.lab, self.program, self.dice, self.name = lab, program, dice, name
        self.hosts, self.styles, self.options = lab.hosts[:size], styles, options
        self.servers, self.names, self.shard_of, self.terms, self.requests = {}, {}, {}, {}, []
        self.routing, self.is_sending = threading.Lock(), True
        self.folder = lab.folder / name
        self.folder.mkdir()
        for host in self.hosts:
            self.start(host)
        self.wait_for_shards()
        self.balancer = threading.Thread(target=self.balance, daemon=True)
        self.balancer.start()

    def wait_for_shards(self):
        wait_for("all shards", lambda: sum(len(one.shards) for one in self.servers.values()) == 64)

    def balance(self):
        start, dice = time.time(), random.Random(0)
        for item in itertools.takewhile(lambda _: self.is_sending, itertools.count()):
            time.sleep(max(0, start + item / RATE - time.time()))
            with self.routing:
                front = dice.choice(list(self.servers.values()))
                request = Request(item, f"cart-{dice.randrange(CARTS)}", front, time.time())
                front.open[item] = request
                self.requests.append(request)
                front.process.stdin.write(f"{request.cart} {item}\n")

    def start(self, host):
        if host not in self.names or self.dice.random() < 0.5:
            self.names[host] = f"host-{host}-{self.dice.getrandbits(24):x}"
        server = Server(self, host, self.names[host], self.dice.choice(self.styles))
        with self.routing:
            self.servers[host] = server

    def remove(self, host):
        with self.routing:
            server = self.servers.pop(host)
        assert server.process.poll() is None, f"{server} has ended by itself"
        return server

    def stop(self, *hosts):
        servers = list(map(self.remove, hosts))
        for server in servers:
            server.process.terminate()
            server.process.stdin.close()
        for server in servers:
            assert (status := server.process.wait(60)) == 0, f"{server} exits with {status}"
            server.reader.join()

    def kill(self, host):
        server = self.remove(host)
        kill(server.process)
        server.process.stdin.close()
        server.reader.join()
        return server

    def outcomes(self, start):
        """Waits for the requests that have been sent since `start`, and returns them."""
        requests = [request for request in self.requests[:] if request.sent >= start]
        wait_for("an outcome of each request", lambda: all(one.outcome for one in requests))
        return requests

    def has_converged(self):
        """Stops the writers, and compares each server's views with the last writes of all."""
        servers = self.servers.values()
        with self.routing:
            for server in servers:
                server.reports = {}
                server.process.stdin.write("report\n")
        wait_for("the reports", lambda: all("sees" in server.reports for server in servers))
        written = {f"{server}:{pair}" for server in servers for pair in server.reports["wrote"]}
        return written and all(server.reports["sees"] == written for server in servers)

    def close(self):
        assert self.balancer.is_alive(), "the load balancer has ended"
        self.is_sending = False
        self.balancer.join()
        self.outcomes(0)
        self.stop(*self.hosts)
        (self.folder / "requests").write_text("".join(f"{one}\n" for one in self.requests))

    def saved(self):
        """Returns the positions of each item in its cart, without the records that were fenced."""
        positions, counts = {}, collections.Counter()
        for path in self.folder.glob("carts-*"):
            highest = 0
            for epoch, *change in map(str.split, path.read_text().splitlines()):
                highest = max(highest, int(epoch))
                if change and int(epoch) == highest:
                    cart, item = change
                    counts[cart] += 1
                    positions.setdefault(int(item), []).append(counts[cart])
        return positions
