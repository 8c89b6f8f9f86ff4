"""Runs all manifests of docs/kubernetes side by side: manifests.py ROUNDS LOG-FOLDER KUBECTL...

A leader prints a line every 0.2 s, so two leaders show as lines whose epochs don't rise.
"""

import concurrent.futures
import contextlib
import itertools
import pathlib
import sys
import time

from support.pods import Cluster, Workload


def settle(work, count, old=()):
    """Waits until exactly `count` new pods are ready, and one of them leads."""
    work.wait(f"{count} ready pods", lambda: len(work.pods) == count and all(
        is_ready and pod not in old and pod in work.logs for pod, is_ready in work.pods.items()))
    expect_leader(work)


def expect_leader(work):
    before = len(work.lines("leads"))
    work.wait("a leader", lambda: len(work.lines("leads")) >= before + 10)
    for first, second in itertools.pairwise(work.lines("leads")):
        assert int(first[2].split()[-1]) <= int(second[2].split()[-1]), f"two leaders: {first}, {second}"


def roll_out(work, count):
    old = set(work.pods)
    work.run("rollout", "restart", work.name)
    settle(work, count, old)


def roll_out_without_dns(work):
    """Without the service, its name stops resolving once the cache has expired."""
    work.run("delete", "service", "--all")
    time.sleep(35)
    old, end = set(work.pods), time.monotonic() + 40
    work.run("rollout", "restart", work.name)
    work.wait("a new pod", lambda: time.monotonic() > end and any(
        pod not in old and "does not resolve" in text for _, pod, text in work.lines() if pod in work.pods))
    assert [is_ready for pod, is_ready in work.pods.items() if pod not in old] == [False], work.pods
    assert sum(work.pods.values()) >= 2, work.pods
    expect_leader(work)


def scale(work, count):
    work.run("scale", work.name, f"--replicas={count}")
    settle(work, count)


def run_round(work, manifest, is_last):
    start = time.monotonic()
    settle(work, 3)
    report = f"{manifest}: a cold start took {time.monotonic() - start:.0f} s"
    failed, answered = len(work.lines("failed")), len(work.lines("answered"))
    roll_out(work, 3)
    if is_last:
        if manifest != "majority":
            scale(work, 1)
            roll_out(work, 1)
            scale(work, 3)
            report += "; one replica works"
        roll_out_without_dns(work)
        report += "; without DNS, a rollout stops"
    assert not work.lines("failed")[failed:], work.lines("failed")[failed:]
    assert not [line for line in work.lines() if "may get two holders" in line[2]], "too many voters"
    answered = len(work.lines("answered")) - answered
    assert answered > 0 or manifest == "lead", "no request was made"
    print(f"{report}; {answered} requests in rollouts, none failed; one leader", flush=True)


def run(manifest):
    for number in range(1, rounds + 1):
        with contextlib.closing(Workload(cluster, manifest)) as work:
            try:
                run_round(work, manifest, number == rounds)
            except AssertionError as error:
                print(f"FAILED: {manifest}: {error}", flush=True)
                return False
            finally:
                lines = (f"{when} {pod[0]} {text}\n" for when, pod, text in work.lines())
                (folder / f"{manifest}-{number}.log").write_text("".join(lines))
    return True


rounds, folder = int(sys.argv[1]), pathlib.Path(sys.argv[2])
manifests = [path.stem for path in pathlib.Path("docs/kubernetes").glob("*.yaml")]
with contextlib.closing(Cluster(sys.argv[3:])) as cluster:
    with concurrent.futures.ThreadPoolExecutor(len(manifests)) as pool:
        sys.exit(not all(list(pool.map(run, manifests))))
