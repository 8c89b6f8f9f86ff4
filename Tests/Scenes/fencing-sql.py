"""Runs the manual's SQL for fencing on PostgreSQL, with a stale writer. It needs root.

    fencing-sql.py
"""

import glob
import pathlib
import re
import shutil
import subprocess
import textwrap

from support.lab import Lab, wait_for

docs = pathlib.Path(__file__).resolve().parents[2] / "docs"
schema, fence = re.findall(r"```sql\n(.*?)```", (docs / "guides" / "locks.md").read_text(), re.S)
example = (docs / "cart-service" / "Sources" / "Storage.swift").read_text()
assert all(textwrap.indent(sql, "    ") in example for sql in [schema, fence]), "the example differs"

lab = Lab(0)
shutil.chown(lab.folder, "postgres")
programs = max(glob.glob("/usr/lib/postgresql/*/bin/initdb")).removesuffix("initdb")
# Real epochs need more than 32 bits.
OLD, NEW = 1 << 53, (1 << 53) + 1


def start(program, *words, **files):
    user = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"]
    return lab.start(None, [*user, programs + program, *words], cwd=lab.folder, **files)


class Session:
    def __init__(self):
        self.process = start("psql", "-qAtX", "-h", lab.folder, "-v", "ON_ERROR_STOP=1", text=True,
                             stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def send(self, sql):
        print(sql, file=self.process.stdin, flush=True)

    def read(self, sql=""):
        self.send(sql)
        return int(self.process.stdout.readline())

    def begin(self, epoch):
        self.send(f"BEGIN; PREPARE fence AS {fence} EXECUTE fence('carts-7', {epoch}); DEALLOCATE ALL;")


def wait_until_blocked():
    wait_for("a blocked writer", lambda: observer.read("SELECT count(*) FROM pg_locks WHERE NOT granted;"))


with (lab.folder / "log").open("w") as log:
    assert start("initdb", "--no-sync", "data", stdout=log, stderr=log).wait() == 0
    server = start("postgres", "-D", "data", "-k", lab.folder, "-h", "", stdout=log, stderr=log)
wait_for("PostgreSQL", lambda: start("pg_isready", "-q", "-h", lab.folder).wait() == 0)
observer, old, new = Session(), Session(), Session()
assert observer.read(f"{schema} CREATE TABLE cart AS SELECT 0 AS items; TABLE cart;") == 0

old.begin(OLD)
assert old.read() == OLD
new.begin(NEW)
wait_until_blocked()
old.send("UPDATE cart SET items = 1; COMMIT;")
assert new.read() == NEW and new.read("TABLE cart;") == 1
print("a new holder waits for the former holder's transaction, and loads its write")

old.begin(OLD)
wait_until_blocked()
new.send("COMMIT;")
assert old.read() == NEW
old.send("ROLLBACK;")
old.begin(OLD)
assert old.read() == NEW
old.send("ROLLBACK;")
print("the stale writer is refused, during the load and after it")

new.begin(NEW)
assert new.read() == NEW and new.read("UPDATE cart SET items = 2; COMMIT; TABLE cart;") == 2
print("the new holder writes")
assert start("pg_ctl", "stop", "-s", "-D", "data").wait() == 0 == server.wait()
