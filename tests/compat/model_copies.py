"""Copies of the library's models as a release shipped them, and the verdicts which that release gave them.

``archives/VERSION-models.zip`` has the files of ``models/``, and ``verdicts.json``. To write it, run this with the
installed Python of that release:

    python tests/compat/model_copies.py VERSION
"""

import json
import sys
import tempfile
from contextlib import suppress
from pathlib import Path

from releases import write_archive

from everyway import Outcome, UsageError
from everyway.explorer import Check, explore
from everyway.support.catalogue import PLACES, SUMMARIES, model

MAX_STATES = 1_000
"""Verdicts that need a larger search are not stored."""
SMALL_SIZES = {
    "abd": {"servers": 2, "reads": 1},
    "acid": {"servers": 1},
    "base-store": {"replicas": 2},
    "bully": {"processes": 2},
    "cap": {"replicas": 2, "reads": 1},
    "lamport-mutex": {"requests": 1},
    "lease-lock": {"clients": 2},
    "lww-map": {"updates": 1},
    "multi-paxos": {"acceptors": 1},
    "or-set": {"updates": 1},
    "paxos": {"acceptors": 2},
    "paxos-commit": {"acceptors": 1},
    "pn-counter": {"updates": 1},
    "raft": {"servers": 2},
    "raft-leases": {"servers": 2},
    "raft-membership": {"terms": 1},
    "raft-reads": {"servers": 2},
    "redlock": {"servers": 1},
    "session-store": {"reads": 1, "readers": 0},
    "termination": {"processes": 2, "messages": 1},
}


def decided_outcomes(kind, options, promises=(), **limits):
    """Return the outcome of each promise that a search decides. This omits the audit, which is far dearer."""
    found = explore(Check.of(kind, list(promises) or None, **options, **limits))
    decided = [one for one in found.verdicts() if one.outcome in (Outcome.HOLDS, Outcome.VIOLATED)]
    return {verdict.property.name: verdict.outcome.name for verdict in decided}


def checks_of(name):
    """Yield the checks of a model with a crash or a loss, and of it and each of its variants without faults."""
    cases = [("", {"crashes": 1}), ("", {"losses": 1})]
    cases += [(variant, {}) for variant in ("", *model(name).variants())]
    for variant, faults in cases:
        kind = model(name).variants()[variant] if variant else model(name)
        options = SMALL_SIZES.get(name, {}) | faults
        with suppress(UsageError):  # the variant needs a larger size, or the model has no such fault
            if outcomes := decided_outcomes(kind, options, max_states=MAX_STATES):
                yield {"variant": variant, "options": options, "outcomes": outcomes}


def main(version):
    verdicts = {name: {"place": place, "checks": list(checks_of(name))} for name, place in PLACES.items()}
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch, "models")
        folder.mkdir()
        for file in SUMMARIES.parent.glob("*.py"):
            if file.stem not in ("__init__", "deprecated"):
                (folder / file.name).write_bytes(file.read_bytes())
        Path(scratch, "verdicts.json").write_text(json.dumps(verdicts, indent=1), encoding="utf-8")
        write_archive(f"{version}-models", Path(scratch))


if __name__ == "__main__":
    main(sys.argv[1])
