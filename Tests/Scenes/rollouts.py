"""Updates the example in docs/cart-service behind HAProxy, while clients add items without retries.

    rollouts.py PROGRAM UPDATES
"""

import collections
import http.client
import pathlib
import sqlite3
import sys
import threading
import time

from support.lab import Lab, wait_for

root = pathlib.Path(__file__).resolve().parents[2]
lab = Lab(0)
program, updates = sys.argv[1], int(sys.argv[2])
servers, counts, failures, is_done = {}, collections.Counter(), [], threading.Event()


def request(port, method, path):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=30)
    try:
        connection.request(method, path)
        response = connection.getresponse()
        return response.status, response.read().decode().strip()
    except (OSError, http.client.HTTPException) as error:
        return None, repr(error)
    finally:
        connection.close()


def start(name, *words):
    with (lab.folder / f"{name}.log").open("a") as log:
        return lab.start(None, list(map(str, words)), stdout=log, stderr=log)


def replace(number, folder=lab.folder):
    if old := servers.get(number):
        old.terminate()
        assert (status := old.wait(60)) == 0, f"server {number} exits with {status}"
    servers[number] = start(number, program, number, folder)


def is_ready(number):
    return request(8080 + number, "GET", "/ready")[0] == 200


def update():
    for number in [1, 2, 3]:
        replace(number)
        wait_for(f"server {number}", lambda: is_ready(number))


def shop(client):
    """Each client has its own carts, so it knows the right answers."""
    while not is_done.is_set():
        for cart in (f"{client}-{number}" for number in range(20)):
            counts[cart] += 1
            if (answer := request(8080, "POST", f"/carts/{cart}")) != (200, str(counts[cart])):
                failures.append((time.time(), cart, counts[cart], answer))
            time.sleep(0.04)


update()
start("haproxy", "haproxy", "-f", root / "docs" / "cart-service" / "haproxy.cfg")
wait_for("HAProxy", lambda: is_ready(0))
clients = [threading.Thread(target=shop, args=[number], daemon=True) for number in range(4)]
for client in clients:
    client.start()
for _ in range(updates):
    update()

replace(1, lab.folder / "missing")
for _ in range(1000):
    assert not is_ready(1), "a server without storage is ready"
    time.sleep(0.01)
assert "a shard failed to load" in (lab.folder / "1.log").read_text()
print("a release that can't load:", *request(8081, "GET", "/ready"))

is_done.set()
for client in clients:
    client.join()
print(f"{updates} rolling updates: {counts.total()} requests, {len(failures)} failed or wrong")
assert not failures, failures[:10]
saved = dict(sqlite3.connect(lab.folder / "carts.sqlite").execute("SELECT name, count FROM counts"))
assert saved == {**counts, "servers": 3}
assert "\ngrapevine_work_failures_total" in request(8081, "GET", "/metrics")[1]
