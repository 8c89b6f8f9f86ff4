"""Runs `grapevine lead` on three hosts, and ends or pauses the leader in every way.

    lead.py GRAPEVINE
"""

import collections
import os
import signal
import sys
import time

from support.lab import Lab, address, wait_for

# The job appends its epoch, and has a child and a daemon that ignore SIGTERM.
JOB = """
(trap '' TERM; exec sleep 600) &
child=$!
setsid -f sh -c 'trap "" TERM; echo $$ >"$0"; exec sleep 600' "$1.$GRAPEVINE_EPOCH.daemon"
until [ -s "$1.$GRAPEVINE_EPOCH.daemon" ]; do sleep 0.01; done
echo $$ $child "$(cat "$1.$GRAPEVINE_EPOCH.daemon")" >"$1.$GRAPEVINE_EPOCH"
trap 'sleep 0.3; echo "$GRAPEVINE_EPOCH $GRAPEVINE_NODE" >>"$1"; exit 7' TERM
while echo "$GRAPEVINE_EPOCH $GRAPEVINE_NODE" >>"$1"; do sleep 0.02; done
"""
Job = collections.namedtuple("Job", "epoch host processes")

lab = Lab(3)
ledger = lab.folder / "ledger"
ledger.touch()
candidates = {}


def stand(host):
    seeds = [f"--join={address(other)}" for other in lab.hosts]
    with (lab.folder / f"host-{host}.log").open("w") as file:
        candidates[host] = lab.start(host, [
            sys.argv[1], "lead", f"--name=host-{host}", "--bind=:7000", "--min-members=3", *seeds,
            "--stop-timeout=1s", "cron", "--", "sh", "-c", JOB, "job", ledger], stderr=file)


def log(host):
    return (lab.folder / f"host-{host}.log").read_text()


def writes():
    lines = ledger.read_text().split("\n")[:-1]
    return [tuple(map(int, line.split(" host-"))) for line in lines]


def refused():
    """Returns the writes that a store would refuse, because it has seen a higher epoch."""
    highest, stale = 0, []
    for epoch, host in writes():
        highest = max(highest, epoch)
        if epoch < highest:
            stale.append((epoch, host))
    return stale


def wait_for_successor(job):
    return max(wait_for("a new epoch", lambda: [write for write in writes() if write[0] > job.epoch]))


def wait_for_end(job):
    wait_for(f"the end of {job}", lambda: not any(os.path.exists(f"/proc/{process}")
                                                  for process in job.processes))


def next_job(last):
    """Waits for the end of all that the last leader had started, and for the next leader."""
    wait_for_end(last)
    epoch, host = wait_for_successor(last)
    print(f"host-{host} leads with the epoch {epoch}; {len(refused())} lines so far can be refused")
    return Job(epoch, host, list(map(int, ledger.with_suffix(f".{epoch}").read_text().split())))


def ends_with(status, job):
    """Checks the exit status of the leader's `grapevine`, restarts it, and returns the next job."""
    assert candidates[job.host].wait() == status, candidates[job.host]
    successor = next_job(job)
    stand(job.host)
    wait_for("the restarted host", lambda: " leads\n" in log(job.host))
    time.sleep(2)
    return successor


for candidate in lab.hosts:
    stand(candidate)
job = next_job(Job(0, None, []))

print("--- SIGTERM: the next job starts after this one has ended, whose status is passed on")
candidates[job.host].terminate()
job = ends_with(7, job)
print("--- kill -9 of the command")
os.kill(job.processes[0], signal.SIGKILL)
job = ends_with(137, job)
assert not refused(), refused()
print("--- kill -9 of grapevine")
candidates[job.host].kill()
job = ends_with(-signal.SIGKILL, job)

print("--- a pause: the job is stopped before the next one starts")
# Until the killed voter is replaced, the others need each other.
time.sleep(3)
paused = job.host
candidates[paused].send_signal(signal.SIGSTOP)
wait_for_successor(job)
time.sleep(0.5)
assert not refused(), refused()
candidates[paused].send_signal(signal.SIGCONT)
job = next_job(job)
wait_for("the report of the loss", lambda: "the lock was lost" in log(paused))
assert "leading with" in log(job.host).splitlines()[-1]

print("--- the paused host stands again, and a signal ends those that wait")
waiting, = set(lab.hosts) - {paused, job.host}
candidates[waiting].terminate()
assert candidates[waiting].wait() == 143, candidates[waiting]
candidates[job.host].terminate()
job = next_job(job)
assert job.host == paused
candidates[paused].kill()
wait_for_end(job)
