"""Replaces three `grapevine lead` of an earlier version, one by one, and then goes back.

    lead-upgrade.py OLD NEW

No two jobs may run at once, epochs must rise, and no gap may last a second.
"""

import sys
import time

from support.election import Election
from support.lab import Lab

lab = Lab(3)
old, new = sys.argv[1:]
for name, options in [("default", []), ("majority", ["--majority-of=3"])]:
    election = Election(lab, name, old, 7000, "--json", *options)
    for host in lab.hosts:
        election.stand(host)
    election.leader()
    for election.program in (new, old):
        for host in lab.hosts:
            time.sleep(5)
            election.candidates[host].terminate()
            election.candidates[host].wait(30)
            election.stand(host)
    time.sleep(5)
    election.leader(after=election.terms()[-1].start - 0.001)
    election.close()
    terms = election.terms()
    gap = max(later.start - earlier.end for earlier, later in zip(terms, terms[1:]))
    print(f"{name}: {len(terms)} terms, longest gap {gap * 1000:.0f} ms")
    assert gap < 1 and not any(election.violations()), election.violations()
