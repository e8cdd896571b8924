"""Checks designs with real durations on both sides of their borders. Prints each verdict, its zones and its CPU time.

    python benchmarks/timed_borders.py [--max-seconds N] [PREFIX ...]

It fails unless every verdict is the one that the design's docstring derives. It uses only what earlier releases have
too, so their Python can run it for comparison.
"""

import argparse
import time
from collections.abc import Mapping
from typing import NamedTuple

from timed_designs.election import Election, Since
from timed_designs.fischer import Fischer
from timed_designs.lease import Lease
from timed_designs.primary import Primary
from timed_designs.row_lease import RowLease
from timed_designs.session import Session
from timed_designs.visibility import Visibility

from everyway import Faults, Outcome, Protocol, Report, Timing, check

HOLDS, VIOLATED = Outcome.HOLDS, Outcome.VIOLATED


class Case(NamedTuple):
    """A check with its known verdict."""

    model: Protocol
    timeouts: Mapping[str, str]
    """The durations that replace those of the model."""
    faults: Faults
    expected: Outcome

    def check(self, max_seconds: float | None = None) -> Report:
        """Check the model's first promise."""
        own = self.model.timing
        assert own is not None
        timing = Timing(own.delay, own.delays, [*own.timeouts, *self.timeouts.items()], own.drift)
        promise = next(iter(self.model.promises()))
        return check(self.model, promise, timing=timing, faults=self.faults, max_seconds=max_seconds)


ANY_LOSSES = Faults(losses="any")
ANY_POLL = {"worker.poll": "10..20s"}
CASES = {
    "lease 15 s": Case(Lease(), {}, ANY_LOSSES, HOLDS),
    "lease 10.41 s": Case(Lease(), {"S": "10.41s"}, ANY_LOSSES, HOLDS),
    "lease 10.40 s": Case(Lease(), {"S": "10.40s"}, ANY_LOSSES, VIOLATED),
    "session, 13 losses": Case(Session(1), {}, Faults(losses=13), HOLDS),
    "session, 14 losses": Case(Session(1), {}, Faults(losses=14), VIOLATED),
    "sessions, 13 losses": Case(Session(2), {}, Faults(losses="13:A"), HOLDS),
    "sessions, 14 losses": Case(Session(2), {}, Faults(losses="14:A"), VIOLATED),
    "visibility, job 45 s": Case(Visibility(), {}, Faults(), VIOLATED),
    "visibility, job 29.3 s": Case(Visibility(), {"worker.finish": "29.3s", **ANY_POLL}, Faults(), VIOLATED),
    "visibility, job 29.2 s": Case(Visibility(), {"worker.finish": "29.2s", **ANY_POLL}, Faults(), HOLDS),
    "visibility, 1 loss": Case(Visibility(extends=True), {}, Faults(losses="1:extend"), HOLDS),
    "visibility, 2 losses": Case(Visibility(extends=True), {}, Faults(losses="2:extend"), VIOLATED),
    "primary 30 s": Case(Primary(), {}, Faults(losses=1), HOLDS),
    "primary 21.02 s": Case(Primary(), {"S": "21.02s"}, Faults(losses=1), HOLDS),
    "primary 21 s": Case(Primary(), {"S": "21s"}, Faults(losses=1), VIOLATED),
    "election 15 s": Case(Election(), {}, ANY_LOSSES, HOLDS),
    "election 12.45 s": Case(Election(), {"C.lease": "12.45s"}, ANY_LOSSES, HOLDS),
    "election 12.44 s": Case(Election(), {"C.lease": "12.44s"}, ANY_LOSSES, VIOLATED),
    "election with since": Case(Since(), {}, ANY_LOSSES, HOLDS),
    "row 15 s": Case(RowLease(), {}, Faults(crashes=1), HOLDS),
    "row 2.04 s": Case(RowLease(), {"R": "2.04s"}, Faults(crashes=1), VIOLATED),
    "fischer 11 ms": Case(Fischer(), {}, Faults(), HOLDS),
    "fischer 10.2 ms": Case(Fischer(), {"thread.wait": "10.2ms.."}, Faults(), VIOLATED),
}


def main() -> int:
    """Run the chosen checks, and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("prefixes", nargs="*", default=[""], metavar="PREFIX")
    parser.add_argument("--max-seconds", type=float, default=60, help="the limit of each check")
    arguments = parser.parse_args()
    chosen = {name: case for name, case in CASES.items() if name.startswith(tuple(arguments.prefixes))}
    right = 0
    for name, case in chosen.items():
        began = time.process_time()
        report = case.check(arguments.max_seconds)
        seconds = time.process_time() - began
        outcome = report.verdicts[0].outcome
        right += outcome is case.expected
        remark = "" if outcome is case.expected else f"expected: {case.expected.value}"
        print(
            f"{name:24}{outcome.value:10}{report.statistics.states:8,} zones{seconds:7.1f} s  {remark}",
            flush=True,
        )
    print(f"{right} of {len(chosen)} are right")
    return 0 if right == len(chosen) else 1


if __name__ == "__main__":
    raise SystemExit(main())
