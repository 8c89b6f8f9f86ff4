"""Checks what the users of a sharded service see through rolling updates, kills, pauses and cuts.

    shop.py SHOP TRANSPORT UPDATES SECONDS SEED [withNode|NodeService|kills|default|majority]...

The transport is udp, tcp, encrypted or grpc.

The first two scenes share the rolling updates. The last two each inject faults for at least so many
seconds. The seed decides the faults, but not the leader, at which half of them aim.
"""

import collections
import dataclasses
import itertools
import os
import random
import signal
import sys
import time

from support.shops import Cluster
from support.lab import Lab, wait_for

lab = Lab(5)
program = os.path.abspath(sys.argv[1])
transport = sys.argv[2]
assert transport in ["udp", "tcp", "encrypted", "grpc"], __doc__
updates, seconds, seed = map(int, sys.argv[3:6])
dice = random.Random()
STYLES = ["withNode", "NodeService"]
# Callers can still send to a killed process for this long, until they notice that it has ended.
# Over gRPC, only missing heartbeats show that.
DETECTION = 5 if transport == "grpc" else 0.1
lab.run(None, "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj"
              f" /CN=shop.internal -keyout {lab.folder}/tls.key -out {lab.folder}/tls.pem")


def expect_none(what, found):
    assert not found, "\n".join([f"{len(found)} {what}, such as:", *map(str, found[:10])])


def failed(requests):
    return [request for request in requests if request.outcome != "ok"]


def summarize(title, requests):
    counts = collections.Counter(request.outcome for request in failed(requests))
    slowest = max(request.ended - request.sent for request in requests)
    rate = len(requests) / (requests[-1].sent - requests[0].sent)
    print(f"{title}: {len(requests)} requests at {rate:.0f}/s, failed {dict(counts) or 0},"
          f" handled twice {sum(len(one.handlers) > 1 for one in requests)},"
          f" slowest {slowest * 1000:.0f} ms")


def violation(request, positions):
    if len(request.handlers) > 1 or len(positions) > 1:
        return "handled twice"
    if request.outcome == "unhandled" and (request.handlers or positions):
        return "handled, but reported as not handled"
    if request.outcome == "ok" and positions != [int(request.answer)]:
        return "answered from outdated state" if positions else "lost"


def audit(cluster):
    """Stops the cluster, and compares the outcomes with the storage."""
    cluster.close()
    summarize(cluster.name, cluster.requests)
    saved = cluster.saved()
    expect_none("violations", [f"{found}: {request}" for request in cluster.requests
                               if (found := violation(request, saved.get(request.item, [])))])
    # The check must be able to fail.
    good = next(request for request in cluster.requests if request.outcome == "ok")
    for change in [{"handlers": good.handlers * 2}, {"outcome": "unhandled"}, {"answer": "0"}]:
        assert violation(dataclasses.replace(good, **change), saved[good.item]), change
    assert violation(good, []) and violation(good, saved[good.item] * 2)


def roll(cluster, hosts, gap):
    """Replaces the servers; without a gap, each stops while the last replacement is starting."""
    for host in hosts:
        cluster.stop(host)
        cluster.start(host)
        time.sleep(gap)


def rolling_updates(style):
    cluster = Cluster(lab, program, dice, style, 3, [style], transport)
    for number in range((updates + 1) // 2):
        start, (pace, gap) = time.time(), [("quick", 0), ("slow", 3)][number % 2]
        roll(cluster, cluster.hosts, gap)
        summarize(f"  {pace} update", cluster.outcomes(start))
    audit(cluster)
    expect_none("failed requests", failed(cluster.requests))
    expect_none("slow requests", [one for one in cluster.requests if one.ended - one.sent >= 1])


def kills(name):
    cluster = Cluster(lab, program, dice, name, 3, STYLES, transport)
    deaths = []
    for host in cluster.hosts:
        time.sleep(3.5)
        deaths.append((time.time(), cluster.kill(host), time.time()))
        time.sleep(dice.choice([0, 1]))
        cluster.start(host)
        # Otherwise the next kill would hold up the claims for this one's shards.
        cluster.wait_for_shards()
    time.sleep(3)
    audit(cluster)

    def was_caught(request, start, victim, end):
        was_addressed = (cluster.shard_of[request.cart] in victim.shards
                         and request.handlers in ([], [victim]))
        return (start <= request.ended and request.sent <= end + DETECTION
                and (request.front is victim or was_addressed))

    failures = failed(cluster.requests)
    for death in deaths:
        times = [(one.sent - death[0]) * 1000 for one in failures if was_caught(one, *death)]
        print(f"  kill -9: {len(times)} failed, sent {min(times, default=0):+.0f} to"
              f" {max(times, default=0):+.0f} ms from the signal")
    assert failures, "the kills hit no request"
    expect_none("failures that no kill explains",
                [one for one in failures if not any(was_caught(one, *death) for death in deaths)])


def linger():
    """Waits until about when a server loses its locks, or until it is declared down."""
    time.sleep(dice.uniform(*dice.choice([(0.5, 3), (4, 7)])))


def crash(cluster, hosts):
    for host in hosts:
        cluster.kill(host)
    time.sleep(dice.choice([0, 1]))
    for host in hosts:
        cluster.start(host)


def pause(cluster, hosts):
    for host in hosts:
        cluster.servers[host].process.send_signal(signal.SIGSTOP)
    linger()
    for host in hosts:
        cluster.servers[host].process.send_signal(signal.SIGCONT)


def split(_, hosts):
    lab.isolate(hosts)
    linger()
    lab.cut([])


def one_way_cut(_, hosts):
    direction = dice.choice([1, -1])
    lab.cut([link[::direction] for link in lab.links_from(hosts)])
    linger()
    lab.cut([])


def leaders(cluster, since):
    return [term for term in list(cluster.terms.values()) if term.end > since]


def overlaps(cluster, since=0):
    return [(one, other) for one, other in itertools.combinations(leaders(cluster, since), 2)
            if max(one.start, other.start) <= min(one.end, other.end)]


def recover(cluster):
    """Waits for five seconds with one leader and without a failed or slow request."""
    began = time.time()

    def is_calm():
        time.sleep(0.5)
        start = time.time() - 5
        requests = cluster.outcomes(start)
        return (start > began and len(leaders(cluster, start)) == 1 and not failed(requests)
                and all(request.ended - request.sent < 1 for request in requests))

    wait_for("the service to recover", is_calm)


def planned_update(cluster, _):
    recover(cluster)
    # The manual asks for 5 s between the restarts of a majority.
    start, gap = time.time(), 5 if "majority" in cluster.options else dice.choice([0, 0, 3])
    roll(cluster, dice.sample(cluster.hosts, len(cluster.hosts)), gap)
    time.sleep(max(0, 3 - gap))
    requests = cluster.outcomes(start)
    summarize(f"  update with gaps of {gap} s", requests)
    expect_none("failures in a planned change", failed(requests))
    expect_none("overlapping leaders in a planned change", overlaps(cluster, start))
    assert len(leaders(cluster, start)) > 1, "the leadership didn't move"


def everything(locks):
    cluster = Cluster(lab, program, dice, locks, 5, STYLES, transport, "everything", locks)
    end = time.time() + seconds
    first = wait_for("a leader", lambda: leaders(cluster, 0))[-1]
    lab.isolate([first.host])
    wait_for("another leader", lambda: leaders(cluster, 0)[-1].host != first.host)
    time.sleep(0.5)
    lab.cut([])
    changes = [crash, pause, split, one_way_cut, planned_update]
    while True:
        for change in dice.sample(changes, len(changes)):
            hosts = dice.sample(cluster.hosts, len(cluster.hosts))
            if dice.random() < 0.5:
                leader = max(leaders(cluster, 0), key=lambda term: term.end)
                hosts.sort(key=lambda host: host != leader.host)
            hosts = hosts[:dice.choice([1, 1, 2])]
            print(f"  {time.time():.3f} {change.__name__}", *hosts * (change != planned_update))
            change(cluster, hosts)
            time.sleep(dice.uniform(0, 3))
        if time.time() > end:
            break
    wait_for("presence and the last writes to converge", cluster.has_converged)
    recover(cluster)
    audit(cluster)
    print(f"  {len(cluster.terms)} terms, {len(overlaps(cluster))} overlaps; the views converged")
    expect_none("overlapping leaders", overlaps(cluster))


scenes = {"withNode": rolling_updates, "NodeService": rolling_updates, "kills": kills,
          "default": everything, "majority": everything}
for scene in sys.argv[6:] or scenes:
    print("python3 -B", *sys.argv[:6], scene)
    dice.seed(f"{seed} {scene}")
    scenes[scene](scene)
