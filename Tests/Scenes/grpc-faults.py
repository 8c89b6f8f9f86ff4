"""Checks the manual's gRPC program under the accidents and settings of real deployments.

    grpc-faults.py GRPCNODE [SCENE]...
"""

import itertools
import os
import pathlib
import signal
import sys
import time

from support.grpc_nodes import Cluster
from support.lab import Lab, address, kill, wait_for

lab = Lab(32)
PROXIES = pathlib.Path(__file__).parents[2] / "docs" / "examples" / "proxies"
scenes = {}


def scene(function):
    scenes[function.__name__] = function
    return function


@scene
def frozen_peer(cluster):
    _, frozen, leaving = cluster.form(3)
    time.sleep(2)
    frozen.process.send_signal(signal.SIGSTOP)
    time.sleep(5)
    cluster.stop(leaving)


def block_tasks(cluster, of_leader, **settings):
    """Crowds a node's task pool, and then blocks it; returns the node and the terms since."""
    nodes = cluster.form(3, leads="yes", **settings)
    wait_for("a leader", cluster.terms)
    time.sleep(4)
    victim = next(node for node in nodes if (node is cluster.terms()[-1][2]) == of_leader)
    start = time.time()
    for milliseconds in [20, 7000]:
        victim.tell(f"block {100 * os.cpu_count()} {milliseconds} 7")
        time.sleep(12)
    cluster.form(3)
    now = time.time()
    wait_for("a leader afterward", lambda: cluster.terms()[-1][1] > now)
    return victim, [term for term in cluster.terms() if term[1] > start]


@scene
def busy_leader(cluster):
    _, terms = block_tasks(cluster, of_leader=True)
    assert len(terms) == 1 and not cluster.downs(), (terms, cluster.downs())


@scene
def busy_follower(cluster):
    victim, terms = block_tasks(cluster, of_leader=False)
    # A blocked node accepts new connections too.
    victim.tell(f"block {100 * os.cpu_count()} 30000 30")
    cluster.form(4, seconds=20, seed=f"{address(victim.host)}:8443")
    assert len(terms) == 1 and not cluster.downs(), (terms, cluster.downs())


@scene
def busy_leader_on_the_pool(cluster):
    victim, terms = block_tasks(cluster, of_leader=True, server="plain")
    victim.wait_for_log("busy tasks hold up the transport")
    assert all(old[1] < new[0] for old, new in itertools.pairwise(terms)), terms
    assert len(terms) > 1 and not victim.said("down"), (terms, victim.said("down"))


@scene
def busy_follower_on_the_pool(cluster):
    victim, terms = block_tasks(cluster, of_leader=False, server="plain")
    assert len(terms) == 1 and not victim.said("down"), (terms, victim.said("down"))


@scene
def start_under_load(cluster):
    load = [lab.start(None, ["timeout", "300", "sha256sum", "/dev/zero"]) for _ in range(10)]
    cluster.form(32, seconds=240, prefix=["nice"])
    time.sleep(10)
    cluster.form(32, seconds=60)
    for process in load:
        kill(process)
    print(f"  {len(cluster.downs())} members were declared down")


@scene
def crash_after_a_split(cluster):
    """Dials that have waited out the split must not pass for slow handshakes."""
    *others, victim = cluster.form(12)
    time.sleep(4)
    lab.isolate([1, 2, 3, 4, 5, 6])
    time.sleep(9)
    lab.cut([])
    cluster.form(12, seconds=60)
    time.sleep(1)
    lab.isolate([victim.host])
    start = time.time()
    wait_for("all to notice the crash", lambda: all(node.sees(11) for node in others), 12)
    print(f"  all know after {time.time() - start:.1f} s")
    lab.cut([])


@scene
def vanished_hosts(cluster):
    survivor = cluster.form(4)[0]
    time.sleep(5)
    lab.isolate([3, 4])
    wait_for("their connections to close", lambda: survivor.tcp("CurrEstab") == 2, 60)
    lab.cut([])


@scene
def large_values(cluster):
    cluster.form(4)
    time.sleep(3)
    dials = cluster.dials()
    for size in [*range(2000, 2020), *range(60_000, 60_020)]:
        cluster.replicate(size)
    assert cluster.dials() == dials, f"{cluster.dials() - dials} new connections"


@scene
def memory(cluster):
    sizes = []
    for count in [2, 6]:
        first = cluster.form(count)[0]
        cluster.replicate(count)
        time.sleep(3)
        sizes.append(first.kibibytes())
    cost = (sizes[1] - sizes[0]) // 4
    print(f"  {sizes[0]} KiB among two, and {cost} KiB for each further member")
    assert cost < 3072, "a member takes over 3 MiB"


@scene
def many_roots(cluster):
    cluster.trust("/etc/ssl/certs/ca-certificates.crt")
    memory(cluster)


@scene
def maximum_age(cluster):
    nodes = cluster.form(3, maxAge=2)
    time.sleep(8)
    dials = cluster.dials()
    time.sleep(10)
    counts = [node.tcp("CurrEstab") for node in nodes]
    assert counts == [4] * 3 and cluster.dials() == dials, (counts, cluster.dials() - dials)
    ask_large_questions(cluster)
    assert not cluster.downs()


@scene
def expired_certificate(cluster):
    cluster.make_certificate("node", seconds=12)
    cluster.form(3)
    time.sleep(14)
    for size in [2000, 60_000, 5]:
        cluster.replicate(size)
    ask_large_questions(cluster)
    cluster.start(4).wait_for_log("could not open a stream")


@scene
def new_authority(cluster):
    nodes = cluster.form(4)
    cluster.make_authority("new")
    cluster.trust("new.pem")
    for node in nodes:
        cluster.stop(node)
        cluster.start(node.host, seed=f"{address(node.host % 4 + 1)}:8443")
        cluster.form(4)
    cluster.make_certificate("node", by="new")
    time.sleep(3)
    cluster.form(5)
    cluster.replicate(60_000)
    assert not cluster.downs()


def refuse_seed(cluster, names, reason, **settings):
    cluster.make_certificate("billing", "billing", names)
    seed, node = cluster.start(1, certificate="billing"), cluster.start(2, **settings)
    node.tell("set 5")
    node.wait_for_log(reason)
    time.sleep(2)
    wait_for("both to be alone", lambda: seed.sees(1) and node.sees(1))
    assert not seed.said("value")


@scene
def other_name(cluster):
    refuse_seed(cluster, f"DNS:billing.internal,IP:{address(1)}",
                "the certificate of CN=billing lacks the name orders.internal")


@scene
def other_name_dials(cluster):
    cluster.make_certificate("billing", "billing", "DNS:billing.internal")
    seed, stranger = cluster.start(1), cluster.start(2, certificate="billing")
    seed.tell("set 5")
    stranger.wait_for_log("refuses this node: the certificate of CN=billing lacks the name")
    assert seed.sees(1) and not stranger.said("value")


@scene
def killed_leader(cluster):
    gaps = []
    for _ in range(5):
        cluster.form(4, leads="yes")
        wait_for("a leader", cluster.terms)
        time.sleep(5)
        cluster.nodes.remove(leader := cluster.terms()[-1][2])
        began = time.time()
        kill(leader.process)
        term, *_ = wait_for("the next", lambda: [one for one in cluster.terms() if one[0] > began])
        gaps.append(round(term[0] - began, 3))
        cluster.start(leader.host, leads="yes", seed=f"{address(term[2].host)}:8443")
    print(f"  the next leader starts after {gaps} s")
    assert sorted(gaps)[2] < 0.2


@scene
def rejected_connections(cluster):
    """A firewall resets and refuses all connections of a process that runs on."""
    nodes = cluster.form(4)
    time.sleep(4)
    lab.run(4, "nft -f -", "add rule ip lab cuts meta l4proto tcp reject with tcp reset")
    for node in nodes:
        node.tell("set 60000")
    wait_for("the others to notice", lambda: all(node.sees(3) for node in nodes[:3]))
    assert not any("by=exit" in node.log.read_text() for node in nodes)
    lab.cut([])


@scene
def stopped_server(cluster):
    """A server closes its connections and its port, but its node runs on."""
    nodes = cluster.form(4, server="plain")
    time.sleep(4)
    nodes[3].tell("stop")
    nodes[0].wait_for_log("Connection refused")
    time.sleep(4)
    assert nodes[3].said("stopped") and not any("by=exit" in one.log.read_text() for one in nodes)


@scene
def other_subject(cluster):
    refuse_seed(cluster, "DNS:*.internal", "dialer doesn't admit the certificate of CN=billing",
                admits="CN=orders")


@scene
def nginx(cluster):
    sample = cluster.folder / "nginx.conf"
    sample.write_text((PROXIES / "nginx-grpc.conf").read_text())
    proxies = []
    for host in [1, 2, 3]:
        stem = cluster.folder / f"nginx-{host}"
        proxies.append(lab.start(host, ["nginx", "-c", sample, "-e", f"{stem}.log", "-g",
                                        f"daemon off; user root; pid {stem}.pid;"]))
        cluster.start(host, seed=f"{address(1)}:443", advertise=f"{address(host)}:443")
    cluster.form(3)
    ask_large_questions(cluster)

    def workers():
        paths = [pathlib.Path(f"/proc/{one.pid}/task/{one.pid}/children") for one in proxies]
        return {worker for path in paths for worker in path.read_text().split()}

    assert len(old := workers()) == 3
    for proxy in proxies:
        proxy.send_signal(signal.SIGHUP)
    wait_for("the old workers to end", lambda: not old & workers())
    time.sleep(5)
    cluster.replicate(60_000)
    assert not cluster.downs()
    for proxy in proxies:
        kill(proxy)
        time.sleep(1)
    assert not any("by=exit" in node.log.read_text() for node in cluster.nodes)


@scene
def only_ipv6(cluster):
    for host in [1, 2, 3]:
        lab.run(host, "ip -batch -", "address flush dev eth0",
                f"address add fd00::{host}/64 dev eth0 nodad")
    cluster.form(3, seed="[fd00::1]:8443")
    cluster.replicate(5)
    for host in [1, 2, 3]:
        lab.run(host, "ip -batch -", "address flush dev eth0",
                f"address add {address(host)}/24 dev eth0")


def ask_large_questions(cluster):
    for _ in range(4):
        cluster.nodes[0].tell("ask host-2 900000")
    wait_for("the answers", lambda: cluster.nodes[0].said("answer") == [["900000"]] * 4, 5)


@scene
def small_requests(cluster):
    cluster.form(3, payload=8192)
    ask_large_questions(cluster)


@scene
def forgotten_connections(cluster):
    """A firewall silently drops the packets of the open connections, but lets new ones pass."""
    nodes = cluster.form(3)
    time.sleep(5)
    for node in nodes:
        ports = {int(line.split()[1][-4:], 16) for line in node.proc("net/tcp")[1:]}
        lab.run(node.host, "nft -f -", f"add rule ip lab cuts tcp dport {ports} drop")
    time.sleep(10)
    cluster.replicate(60_000)
    ask_large_questions(cluster)
    lab.cut([])


for name in sys.argv[2:] or scenes:
    began, subject = time.time(), Cluster(lab, os.path.abspath(sys.argv[1]), name)
    scenes[name](subject)
    subject.close()
    print(f"{name} passed in {time.time() - began:.0f} s")
