"""Shows the status pages of real nodes in Chromium, and saves pictures of them.

    page.py PROGRAMS PICTURES

PROGRAMS is the folder with grapevine and RingWorker. It needs the ports from 7000 on.
"""

import pathlib
import socket
import subprocess
import sys
import tempfile
import time

from support.chromium import Chromium

programs, pictures = (pathlib.Path(word).resolve() for word in sys.argv[1:])
processes = []
HTML = '<img src=x onerror="alert(1)">'


def start(program, *words, port):
    process = subprocess.Popen([programs / program, *words], stdin=subprocess.PIPE,
                               stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, bufsize=0)
    processes.append(process)
    while True:
        assert process.poll() is None, f"{program} {words} has ended"
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", port)) == 0:
                return process
        time.sleep(0.02)


def grapevine(command, name, port, seed, *words):
    return start("grapevine", command, f"--name={name}", f"--bind=127.0.0.1:{port}",
                 f"--join=127.0.0.1:{seed}", *words, port=port)


def finish(browser):
    assert browser.evaluate("document.images.length") == 0, "a member's text became HTML"
    assert not browser.problems, browser.problems
    browser.open("about:blank")
    while processes:
        processes[-1].kill()
        processes.pop().wait()
    browser.evaluate("0")
    browser.problems.clear()


def save_all_looks(browser, name):
    for look, settings in {"narrow": {"width": 390}, "dark": {"scheme": "dark"}, "light": {}}.items():
        browser.look(**settings)
        assert browser.evaluate("document.documentElement.scrollWidth <= innerWidth"), look
        browser.save(pictures / f"{name}-{look}.png")


def leader_and_topics(browser):
    node = grapevine("node", "web-1", 7000, 7000, "--set=role=web", "--state=participant")
    browser.open("http://127.0.0.1:7000/")
    browser.wait("#alone", "This node is alone")
    leader = grapevine("lead", "jobs-1", 7001, 7000, "cron", "--", "sleep", "600")
    browser.wait("#memberFeed", "jobs-1 joined")
    browser.wait("#elections", "cron jobs-1")
    browser.wait("#rows", "leads cron")
    grapevine("lead", "jobs-2", 7002, 7000, "cron", "--", "sleep", "600")
    browser.wait("#elections", "jobs-1, jobs-2")
    node.stdin.write(b"set version 1.4\nlisten deploys\nbroadcast deploys 1.4\n")
    browser.wait("#keyFeed", "web-1 set version = 1.4")
    browser.wait("#topics", "deploys messages")
    assert "role" not in browser.text("th").lower()
    save_all_looks(browser, "leader")
    browser.save(pictures / "status-page.png", height=756)

    node.stdin.write(b"listen <img/src=x>\n")
    browser.wait("#topics", "<img/src=x>")
    leader.kill()
    browser.wait("#memberFeed", "jobs-1 is down")
    browser.wait("#elections", "cron jobs-2")
    browser.evaluate("document.querySelector('#rows a[href$=\"jobs-2\"]').click()")
    browser.wait("#details", "leads cron")


def majority(browser):
    job = (HTML, "--", "sleep", "600")
    grapevine("lead", "jobs-1", 7051, 7051, "--majority-of=3", "--join-timeout=100ms", *job)
    browser.open("http://127.0.0.1:7051/")
    browser.wait("#warnings", f"{HTML}: this node has no majority (1 of 3 votes, 2 needed)")
    save_all_looks(browser, "majority")
    grapevine("lead", "jobs-2", 7052, 7051, "--majority-of=3", *job)
    browser.wait("#rows", "leads")
    grapevine("lead", HTML, 7053, 7051, "--majority-of=5", *job)
    browser.wait("#warnings", "has a different majorityOf, 5; give every member the same")
    assert "no majority" not in browser.text("#warnings")


def hand_over(browser):
    workers = [start("RingWorker", f"worker-{number}", str(7100 + number), "7101", "4096",
                     port=7100 + number) for number in range(1, 21)]
    browser.open("http://127.0.0.1:7101/")
    browser.wait("#state", "20 live")
    browser.wait(".shares", "worker-20 20")
    browser.wait(".ring", "4,096 held 0 moving 0 without a holder")
    workers[6].terminate()
    workers[12].terminate()
    browser.wait(".ring .moving .holder", "→")
    browser.wait(".shares", "leaving")
    time.sleep(0.5)
    browser.save(pictures / "hand-over.png", ".ring")
    browser.wait("#state", "2 left")
    browser.wait(".ring", "4,096 held 0 moving")

    workers[3].kill()
    browser.wait("#state", "17 live")
    browser.wait("#role", "17 participant")
    browser.wait(".shares a", "worker-3 worker-5")
    browser.wait(".ring", "4,096 held 0 moving")
    browser.evaluate("const field = document.querySelector('.ring input');"
                     "field.value = '<img'; field.dispatchEvent(new Event('input'))")
    browser.wait(".ring tbody", HTML)
    save_all_looks(browser, "ring")


def crowd(browser):
    for number in range(1, 61):
        grapevine("node", f"worker-{number}", 7200 + number, 7201)
    browser.open("http://127.0.0.1:7201/")
    browser.wait("#state", "60 live")
    browser.wait("#map", "worker-9 worker-10 worker-11")
    assert browser.evaluate("rows.rows[4].getBoundingClientRect().bottom < innerHeight")
    browser.save(pictures / "crowd.png")


def doctor(browser):
    options = [["--zone=eu-1"], ["--zone=eu-1", "--interval=2s"], ["--zone=EU-1"],
               ["--zone=eu-2", "--check", "service/db=db-1", "echo disk full; false"]]
    for number, words in enumerate(options):
        grapevine("node", f"web-{number + 1}", 7400 + number, 7400, *words)
    browser.open("http://127.0.0.1:7400/")
    browser.wait("#setups", "web-1, web-2, web-3, web-4: release")
    browser.wait("#warnings", "zone web-3")
    browser.evaluate("$('examine').click()")
    browser.wait("#verdict", "3 problems")
    save_all_looks(browser, "doctor")
    grapevine("node", HTML, 7404, 7400, "--check", "k=v", f"echo '{HTML}'; false")
    browser.wait("#setups", HTML)
    time.sleep(1)
    browser.evaluate("$('examine').click()")
    browser.wait("#findings", "check k")


pictures.mkdir(parents=True, exist_ok=True)
with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile:
    chromium = Chromium(profile)
    try:
        for scene in (leader_and_topics, majority, hand_over, crowd, doctor):
            chromium.look()
            scene(chromium)
            finish(chromium)
        # The check of the console must be able to fail.
        chromium.evaluate("console.error('a test')")
        assert chromium.problems
    finally:
        for running in [*processes, chromium.process]:
            running.kill()
