"""Runs the nginx recipe and the unit of docs/operations/daemon.md as they are printed.

    recipe.py GRAPEVINE
"""

import collections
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

sys.path.append(str(pathlib.Path(__file__).parent / "Leaders"))
from lab import Lab, address, kill, wait_for

lab = Lab(4)
PROXY, *BACK_ENDS = lab.hosts
manual = (pathlib.Path(__file__).parents[2] / "docs" / "operations" / "daemon.md").read_text()
back_end, site, script, proxy, watcher, unit = re.findall(r"```\w+\n(.*?)```", manual, re.DOTALL)
settings, programs = lab.folder / "nginx", lab.folder / "bin"
outcomes, answered_at = collections.Counter(), {}


def install():
    """Gives each host its own /run, and a copy of Debian's nginx settings."""
    shutil.copytree("/etc/nginx", settings, symlinks=True)
    (settings / "conf.d" / "web.conf").write_text(site)
    (settings / "update-web").write_text(script)
    (lab.folder / "grapevine.service").write_text(unit)
    programs.mkdir()
    (programs / "grapevine").symlink_to(os.path.abspath(sys.argv[1]))
    mounts = f"""for path in /run /var/log/nginx /var/lib/nginx; do mount -t tmpfs none $path; done
        mount --bind {settings} /etc/nginx; mount --bind {programs} /usr/local/bin
        echo; exec cat"""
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


def send_requests():
    while True:
        try:
            connection = http.client.HTTPConnection(address(PROXY), 8000, timeout=10)
            connection.request("GET", "/")
            response = connection.getresponse()
            answered_at[response.read().decode()] = time.time()
            outcomes[response.status] += 1
        except OSError as error:
            outcomes[repr(error)] += 1
        time.sleep(0.01)


def listed():
    path = settings / "web.servers"
    return path.exists() and [int(host) for host in re.findall(r"(\d+):8080", path.read_text())]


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
verified = subprocess.run(
    [*lab.entries[PROXY], "systemd-analyze", "verify", lab.folder / "grapevine.service"],
    capture_output=True, text=True)
assert verified.returncode == 0 and "grapevine" not in verified.stderr, verified.stderr
print("systemd-analyze verify accepts the unit")

start(PROXY, "nginx -g 'daemon off;'")
watching, nodes = start(PROXY, watcher), {PROXY: start(PROXY, proxy)}
for host in BACK_ENDS:
    serve(host)
    nodes[host] = start(host, back_end)
wait_for("the first list", lambda: listed() == BACK_ENDS)
time.sleep(2)
threading.Thread(target=send_requests, daemon=True).start()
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

written = (settings / "web.servers").stat().st_mtime_ns
for number in [signal.SIGTERM, signal.SIGKILL] * 2:
    nodes[PROXY].send_signal(number)
    nodes[PROXY].wait(30)
    nodes[PROXY] = start(PROXY, proxy)
    wait_for_all()
assert written == (settings / "web.servers").stat().st_mtime_ns, "a restart changed the list"
drops_out("failed check after four restarts of the proxy's node", 2, "deleted", health.unlink)
print(f"requests by status: {dict(outcomes)}")
assert list(outcomes) == [200]
watching.terminate()
assert watching.wait(30) == 0
