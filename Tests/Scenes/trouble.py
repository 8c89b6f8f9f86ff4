"""Checks that `grapevine` shows what is wrong; needs root.

    trouble.py GRAPEVINE [SCENE]...
"""

import http.client
import json
import os
import pathlib
import time

from support.command import kill, lab, node, run, run_scenes, scene, start, text, wait_for


def get(path):
    connection = http.client.HTTPConnection(lab.BRIDGE, 7000, timeout=10)
    connection.request("GET", path, headers={"Host": "scraped.example"})
    response = connection.getresponse()
    return response.status, response.read().decode()


def shows(kind, name, problem):
    """Waits for a problem in the status, the metrics and the log; None waits for its end."""
    def is_shown():
        status, sample = run("status").stdout.decode(), f'{{kind="{kind}",name="{name}"}}'
        if not problem:
            return "WARNING" not in status and f"{sample} 0" in get("/metrics")[1]
        return problem in status and problem in text("log") and f"{sample} 1" in get("/metrics")[1]
    wait_for(f"{kind} {name}: {problem}", is_shown)


@scene
def only_metrics():
    node("--status-page=metrics", "--set=key=secret")
    assert [get(path)[0] for path in ["/metrics", "/live", "/ready"]] == [200] * 3
    assert {get(path)[0] for path in ["/", "/members", "/members/a", "/changes", "/status"]} == {403}
    assert "secret" not in get("/metrics")[1] and run("get", ":7000", "a", "key").stdout == b"secret"


@scene
def checks_and_handlers():
    node("--status-page=metrics", "--check-interval=50ms", "--check", "k=v", "cat healthy",
         "--on", "t", "sh", "--on-timeout=1s")
    shows("check", "k", "No such file")
    pathlib.Path("healthy").touch()
    shows("check", "k", None)
    for script, problem in [("sleep 60", "--on-timeout"), ("sleep 60 &", "left behind"), ("", None)]:
        run("broadcast", "t", script)
        shows("handler", "t", problem)


@scene
def watchers():
    node("--status-page=metrics")
    watcher = start("watch", "--control=control", "--key=k", "--", "sh")
    for script, problem in [("sleep 14", "has run for over 10s"), ("true", None),
                            ("exit 3", "status 3"), ("setsid -f sleep 60", "left behind")]:
        run("set", "k", script)
        shows("watch", "k", problem)
    kill(watcher)
    wait_for("the metric to go", lambda: "grapevine_problems" not in get("/metrics")[1])


@scene
def storm():
    node("--set=k=first")
    start("watch", "--control=control", "--key=k", "--", "sh", "-c", "cat >>runs")
    wait_for("the first list", lambda: text("runs"))
    began = time.time()
    for number in range(100):
        run("set", "k", str(number))
    wait_for("the last list", lambda: text("runs").endswith("99\n"))
    assert len(text("runs").split()) <= 2 + time.time() - began


@scene
def wrong_address():
    node("--json", "--trust-network")
    with open("other", "w") as other:
        for name in "bc":
            start("node", f"--name={name}", "--bind=:0", "--join=:7000", "--json", "--trust-network")
        start("node", "--name=d", "--bind=:0", "--join=:7000", "--advertise=10.0.0.99",
              "--trust-network", stdout=other)
    line, *_ = wait_for("the warning", lambda: [
        json.loads(line) for line in text("log").splitlines() if "that it advertises" in line], 60)
    assert (line["event"], line["level"], line["member"]) == ("warning", "error", "d")
    assert "--advertise" in line["fix"]


@scene
def priorities():
    pathlib.Path("log").touch()
    journal = ["env", f"JOURNAL_STREAM={os.stat('log').st_dev}:{os.stat('log').st_ino}"]
    node(before=journal)
    victim = start("node", "--name=b", "--bind=:0", "--join=:7000")
    wait_for("b", lambda: "connected" in text("log"))
    kill(victim)
    wait_for("the crash", lambda: "DOWN" in text("log"))
    start("node", "--name=c", "--bind=:0", "--join=:7000", before=journal)
    wait_for("the old crash", lambda: "since before" in text("log"))
    assert start("node", before=journal).wait(30) == 1
    assert [line[:3] for line in text("log").splitlines() if line[0] == "<"] == ["<4>", "<3>"]
    assert run("get", "nobody", before=journal, status=1).stderr.startswith(b"grapevine:")


@scene
def few_descriptors():
    for limit in range(8, 34, 2):
        process = start("node", "--join=:7000", "--check", "k=v", "true",
                        before=["prlimit", f"--nofile={limit}"])
        time.sleep(0.3)
        process.terminate()
        assert process.wait(30) in [0, 1, -15], text("log")
    assert "raise ulimit -n" in text("log")


@scene
def lead_with_variables_of_node():
    shared = ["env", "GRAPEVINE_BIND=:7946", f"GRAPEVINE_JOIN={lab.BRIDGE}",
              f"GRAPEVINE_ADVERTISE={lab.BRIDGE}:7946"]
    node(before=shared)
    for port in [7001, 7002]:
        start("lead", f"--bind=:{port}", "--majority-of=2", "job", "--", "touch", "ran", before=shared)
    wait_for("the job", lambda: os.path.exists("ran"))


run_scenes()
