"""Runs the recipes for nginx and HAProxy of docs/operations/daemon.md as they are printed.

    recipe.py GRAPEVINE
"""

import collections
import contextlib
import http.client
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import threading
import time

from support.lab import Lab, address, kill, wait_for

lab = Lab(6)
PROXY, *BACK_ENDS = lab.hosts
docs = pathlib.Path(__file__).parents[2] / "docs"
manual = (docs / "operations" / "daemon.md").read_text()
back_end, proxy, watcher = re.findall(r"```\w+\n(.*?)```", manual, re.DOTALL)
other_watcher = watcher.replace("nginx", "haproxy")
site, script, head, other_script = (
    (docs / "examples" / "proxies" / name).read_text()
    for name in ["nginx-web.conf", "nginx-update.sh", "haproxy.head", "haproxy-update.sh"])
settings, programs = lab.folder / "nginx", lab.folder / "bin"
other_settings = lab.folder / "haproxy"
LISTS = [settings / "web.servers", other_settings / "haproxy.cfg"]
outcomes, answered_at = collections.Counter(), {}


def install():
    """Gives each host its own /run, and a copy of Debian's nginx settings."""
    shutil.copytree("/etc/nginx", settings, symlinks=True)
    (settings / "conf.d" / "web.conf").write_text(site)
    # The script ignores an empty list, which would hide one from this test.
    (settings / "update-web").write_text(script.replace("|| exit 0", "|| true"))
    other_settings.mkdir()
    for name in ["haproxy.head", "haproxy.cfg"]:
        (other_settings / name).write_text(head)
    (other_settings / "update-web").write_text(other_script)
    programs.mkdir()
    (programs / "grapevine").symlink_to(os.path.abspath(sys.argv[1]))
    mounts = f"""for path in /run /var/log/nginx /var/lib/nginx; do mount -t tmpfs none $path; done
        mount --bind {settings} /etc/nginx; mount --bind {programs} /usr/local/bin
        mount --bind {other_settings} /etc/haproxy; echo; exec cat"""
    for host in lab.hosts:
        holder = lab.start(host, ["unshare", "-m", "sh", "-ec", mounts], stdout=subprocess.PIPE)
        assert holder.stdout.readline()
        lab.entries[host] = ["nsenter", "-t", str(holder.pid), "-n", "-m"]


def start(host, line):
    with (lab.folder / f"host-{host}.log").open("a") as log:
        return lab.start(host, ["sh", "-c", f"ADDRESS={address(host)}; exec {line}"],
                         stdout=log, stderr=log)


def serve(host):
    folder = lab.folder / f"web-{host}"
    folder.mkdir()
    (folder / "index.html").write_text(str(host))
    (folder / "health").touch()
    start(host, f"""/usr/bin/python3 -c 'import http.server, os, socketserver; os.chdir("{folder}")
socketserver.TCPServer(("", 8080), http.server.SimpleHTTPRequestHandler).serve_forever()' \
        2>/dev/null""")


def send_requests(port):
    while True:
        try:
            connection = http.client.HTTPConnection(address(PROXY), port, timeout=10)
            connection.request("GET", "/")
            response = connection.getresponse()
            answered_at[response.read().decode()] = time.time()
            outcomes[port, response.status] += 1
        except (OSError, http.client.HTTPException) as error:
            outcomes[port, repr(error)] += 1
        time.sleep(0.01)


def listed():
    """Returns the hosts that both proxies have."""
    first, second = ([int(host) for host in re.findall(r"(\d+):8080(?:;| check)", path.read_text())]
                     if path.exists() else [] for path in LISTS)
    return [host for host in first if host in second]


@contextlib.contextmanager
def keeps_lists(what):
    written = [path.stat().st_mtime_ns for path in LISTS]
    yield
    # This outlasts the time for which a list waits for members.
    time.sleep(15)
    wait_for_all()
    assert written == [path.stat().st_mtime_ns for path in LISTS], f"{what} changed the list"
    print(f"{what}: no reload")


def wait_for_all():
    since = time.time()
    wait_for("answers of all back ends", lambda: listed() == BACK_ENDS
             and all(answered_at.get(str(host), 0) > since for host in BACK_ENDS))
    # Observers open their liveness connections within two intervals.
    time.sleep(2)


def drops_out(what, host, event, cause):
    log = lab.folder / f"host-{PROXY}.log"
    offset, began = len(log.read_text()), time.time()
    cause()
    wait_for(event, lambda: re.search(f"{event} +web-{address(host)}", log.read_text()[offset:]))
    known = time.time()
    wait_for("a shorter list", lambda: host not in listed())
    gone = time.time()
    print(f"{what}: known after {known - began:.2f} s, out of the list {gone - known:.2f} s later")
    time.sleep(2)
    assert gone - known < 1 and answered_at[str(host)] < known + 1


install()
start(PROXY, "haproxy -W -q -f /etc/haproxy/haproxy.cfg -p /run/haproxy.pid")
start(PROXY, other_watcher)
start(PROXY, "nginx -g 'daemon off;'")
watching, nodes = start(PROXY, watcher), {PROXY: start(PROXY, proxy)}
for host in BACK_ENDS:
    serve(host)
    nodes[host] = start(host, back_end)
wait_for("the first list", lambda: listed() == BACK_ENDS)
time.sleep(2)
for port in [8000, 8001]:
    threading.Thread(target=send_requests, args=[port], daemon=True).start()
wait_for_all()

drops_out("killed", 3, "DOWN", lambda: kill(nodes[3]))
nodes[3] = start(3, back_end)
wait_for_all()
health = lab.folder / "web-2" / "health"
drops_out("failed check", 2, "deleted", health.unlink)
health.touch()
wait_for_all()
drops_out("leave", 4, "(leaving|left)",
          lambda: lab.run(4, "grapevine leave --control /run/grapevine.sock"))
nodes[4] = start(4, back_end)
wait_for_all()

with keeps_lists("four restarts of the proxy's node"):
    for number in [signal.SIGTERM, signal.SIGKILL] * 2:
        nodes[PROXY].send_signal(number)
        nodes[PROXY].wait(30)
        nodes[PROXY] = start(PROXY, proxy)
        wait_for_all()

for number in [signal.SIGTERM, signal.SIGKILL]:
    with keeps_lists(f"a restart of all back ends' nodes with {number.name}"):
        for host in BACK_ENDS:
            nodes[host].send_signal(number)
        for host in BACK_ENDS:
            nodes[host].wait(30)
        time.sleep(1)
        nodes.update({host: start(host, back_end) for host in BACK_ENDS})

with keeps_lists("a gossip port that is blocked beyond an expiry and a restart"):
    lab.run(PROXY, "nft -f -", *(f"add rule ip lab cuts th {end} 7000 drop"
                                 for end in ["sport", "dport"]))
    wait_for("the expiry", lambda: (lab.folder / f"host-{PROXY}.log").read_text()
             .count("no longer listed") == len(BACK_ENDS), 120)
    kill(nodes[PROXY])
    nodes[PROXY] = start(PROXY, proxy)
    start(PROXY, "grapevine lead job -- sleep 600")
    wait_for("the warning", lambda: "too few" in (lab.folder / f"host-{PROXY}.log").read_text(), 60)
    lab.cut([])

drops_out("silent node", 5, "DOWN", lambda: nodes[5].send_signal(signal.SIGSTOP))
drops_out("failed check after all that", 2, "deleted", health.unlink)
print(f"requests by status: {dict(outcomes)}")
assert set(outcomes) == {(8000, 200), (8001, 200)}
watching.terminate()
assert watching.wait(30) == 0
