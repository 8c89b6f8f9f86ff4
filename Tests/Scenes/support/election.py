"""Processes of `grapevine lead` whose jobs keep a ledger."""

import dataclasses
import time

from support.lab import address, kill, wait_for

# The job prints its epoch, its identity and the time, every 10 ms. It prints $2 lines, or $1 more
# after SIGTERM; a negative number never runs out. It starts no processes: `read` waits on a pipe.
JOB = """
left=$2 phase=running
trap 'left=$1 phase=stopping' TERM
while echo "${GRAPEVINE_EPOCH:-$ETCD_LOCK_REV} $HOST $$ $EPOCHREALTIME $phase" && ((left--)); do
  read -rt 0.01
done
exit 7
"""
IGNORES_SIGTERM = -1


@dataclasses.dataclass
class Term:
    """One run of the job; `stop` is the time when it noticed SIGTERM."""

    epoch: int
    host: int
    start: float
    end: float
    stop: float = None


class Election:
    """A cluster with one candidate on each host."""

    def __init__(self, lab, name, program, port, *options, seeds=None):
        self.lab, self.name, self.program = lab, name, program
        self.port, self.options, self.seeds = port, options, seeds or lab.hosts
        self.candidates, self.runs, self.unread = {}, {}, ""
        self.path = lab.folder / f"{name}.ledger"
        self.ledger = self.path.open("w+")

    def command(self, host, options):
        seeds = [f"--join={address(other)}:{self.port}" for other in self.seeds]
        return [self.program, "lead", f"--bind={address(host)}:{self.port}", *seeds,
                *self.options, *options, self.name]

    def stand(self, host, *options, name=None, stop_lines=0, lines=-1):
        words = self.command(host, [f"--name={name or f'host-{host}'}", *options])
        words += ["--", "bash", "-c", JOB, "job", str(stop_lines), str(lines)]
        with self.path.open("a") as ledger, self.log(host).open("a") as log:
            self.candidates[host] = self.lab.start(host, words, stdout=ledger, stderr=log)

    def log(self, host):
        return self.lab.folder / f"{self.name}-{host}.log"

    def terms(self):
        *lines, self.unread = (self.unread + self.ledger.read()).split("\n")
        for epoch, host, process, now, phase in map(str.split, lines):
            now = float(now)
            term = self.runs.setdefault((epoch, process), Term(int(epoch), int(host), now, now))
            term.end = now
            if phase == "stopping":
                term.stop = term.stop or now
        return sorted(self.runs.values(), key=lambda term: term.start)

    def leader(self, after=0):
        """Waits for a running job that has started after the given time."""
        now = time.time()
        return wait_for(f"a leader of {self.name}", lambda: [
            term for term in self.terms() if term.start > after and term.end > now and not term.stop
        ])[-1]

    def violations(self):
        terms = self.terms()
        pairs = [(old, new) for index, new in enumerate(terms) for old in terms[:index]]
        return ([f"overlap: {old} and {new}" for old, new in pairs if new.start <= old.end],
                [f"epoch: {old} and {new}" for old, new in pairs if new.epoch <= old.epoch])

    def close(self):
        for process in self.candidates.values():
            kill(process)
