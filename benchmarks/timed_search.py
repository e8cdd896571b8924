"""The compiled search over zones beside the one in Python. Prints CPU times, their ratio, and the bytes for each zone.

    python benchmarks/timed_search.py [PREFIX ...]
    python benchmarks/timed_search.py --delays

Each time is that of the searches and analyses of one promise, without start-up and audit. Python gets only the first
zones of the search for reachable states, so the ratio compares the time for each step. It fails unless each promise
holds.

With ``--delays`` it times 24 whole checks with instant messages and with a delay of 1..10 ms: the safety and the
deadlines of twelve designs, without faults and with one. It fails unless each is decided.
"""

import argparse
import time
from collections.abc import Mapping
from typing import Any, NamedTuple

from attrs import evolve
from timed_designs import fischer, kubernetes, lease, primary, raft_election, session, sqs_worker

import everyway
from everyway import Limits, Outcome, Property, Protocol
from everyway.explorer import Check
from everyway.explorer.control.memory import reduced_gc
from everyway.explorer.engines.timed.compiled.search import CompiledSearch
from everyway.explorer.engines.timed.compiled.table import RowTable
from everyway.explorer.engines.timed.location import LocationGraph
from everyway.explorer.engines.timed.loops import LoopFinder
from everyway.explorer.engines.timed.search import TimedSearch
from everyway.explorer.engines.timed.zone_search import DECIDED
from everyway.models import cap_register, leader_workers, raft, three_phase_commit, two_phase_commit

PYTHON_ZONES = 10_000


class Case(NamedTuple):
    """A promise that holds, with the options of its check."""

    model: Protocol
    promise: Property
    options: Mapping[str, Any]


PARTITION, RESTART = {"partitions": 1}, {"crashes": 1, "restarts": 1}
CASES = {
    "Raft election, restart": Case(raft_election.Raft(), raft_election.one_leader_per_term, RESTART),
    "Raft election, partition": Case(raft_election.Raft(), raft_election.one_leader_per_term, PARTITION),
    "Raft election, liveness": Case(raft_election.Raft(), raft_election.some_leader, PARTITION),
    "Kubernetes election": Case(
        kubernetes.Election(), kubernetes.two_leaders, {**PARTITION, "bound": {"api.version": 10}}
    ),
    "SQS worker": Case(sqs_worker.Sqs(), sqs_worker.two_workers_on_one_job, PARTITION),
    "Fischer, 7 threads": Case(fischer.Fischer(threads=7), fischer.mutual_exclusion, {"reduce": True}),
}
DELAYED: dict[str, tuple[Protocol, Mapping[str, int], Mapping[str, int]]] = {
    "Raft election": (raft_election.Raft(), RESTART, {}),
    "Kubernetes election": (kubernetes.Election(), PARTITION, {"api.version": 10}),
    "SQS worker": (sqs_worker.Sqs(), PARTITION, {}),
    "lease": (lease.Lease(), PARTITION, {}),
    "primary": (primary.Primary(), PARTITION, {"messages": 3}),
    "session": (session.Session(), PARTITION, {}),
    "2pc timed": (two_phase_commit.Timed(), RESTART, {}),
    "3pc timed": (three_phase_commit.Timed(), RESTART, {}),
    "raft timed": (raft.Timed(), {"crashes": 1}, {}),
    "raft staggered": (raft.Staggered(), {"crashes": 1}, {}),
    "leader-workers timed": (leader_workers.Timed(), PARTITION, {}),
    "cap timed-cp": (cap_register.TimedCp(), PARTITION, {}),
}
"""Each design with its fault and its bound."""


def prepared(case: Case) -> Check:
    """Return a check with empty caches."""
    return Check.of(case.model, [case.promise], **case.options)


def search_compiled(check: Check) -> CompiledSearch:
    """Search all zones, and then the loops if the promise is temporal."""
    assert check.timing is not None
    table = RowTable(LocationGraph.of(check.system, check.timing, simulates=check.reduce))
    search = CompiledSearch(table, check.properties).run()
    if temporal := [prop for prop in check.properties if prop.formula is not None]:
        finder = LoopFinder(
            search, lambda some, strategy: CompiledSearch(table, some, strategy=strategy).run()
        )
        finder.decide(temporal)
    return search


@reduced_gc()
def measure(name: str, case: Case) -> bool:
    """Print one row; return whether the promise holds."""
    check, started = prepared(case), time.process_time()
    search = search_compiled(check)
    seconds, counts = time.process_time() - started, search.statistics
    check, started = prepared(case), time.process_time()
    assert check.timing is not None
    limits = Limits(max_states=PYTHON_ZONES)
    plain = TimedSearch(
        check.system, check.timing, check.properties, limits=limits, simulates=check.reduce
    ).run()
    plain_step = (time.process_time() - started) / plain.statistics.transitions
    step = seconds / counts.transitions
    print(
        f"{name:26}{counts.states:9,}{seconds:9.2f}{1e6 * step:10.1f}{1e6 * plain_step:11.0f}"
        f"{plain_step / step:7.0f}{counts.memory / counts.states:12.0f}",
        flush=True,
    )
    return search.verdicts()[0].outcome is Outcome.HOLDS


def time_check(model: Protocol, delay: str, options: Mapping[str, Any]) -> tuple[float, bool]:
    """Return the CPU seconds of a check under a delay, and whether it has decided each promise."""
    own = Check.of(model, deadlock=False, **options)
    assert own.timing is not None
    promises = [prop.name for prop in own.properties if prop.kind in DECIDED]
    timing, started = evolve(own.timing, delay=delay, delays=()), time.process_time()
    report = everyway.check(model, promises, timing=timing, deadlock=False, max_seconds=60, **options)
    return time.process_time() - started, all(one.outcome is not Outcome.UNKNOWN for one in report.verdicts)


def measure_delays() -> bool:
    """Print a row for each check, and the ratio of the sums; return whether all are decided."""
    print(f"{'CPU s':32}{'instant':>9}{'1..10 ms':>10}")
    instant_sum, delayed_sum, are_decided = 0.0, 0.0, True
    for name, (model, fault, bound) in DELAYED.items():
        for faults, suffix in (({"crashes": 0}, ""), (fault, ", a fault")):
            options = {**faults, "bound": bound or None}
            instant, _ = time_check(model, "0s", options)
            delayed, is_decided = time_check(model, "1..10ms", options)
            print(
                f"{name + suffix:32}{instant:9.2f}{delayed:10.2f}{'' if is_decided else '  undecided'}",
                flush=True,
            )
            instant_sum += instant
            delayed_sum += delayed
            are_decided &= is_decided
    print(f"{'all':32}{instant_sum:9.2f}{delayed_sum:10.2f}  ratio {delayed_sum / instant_sum:.2f}")
    return are_decided


def main() -> int:
    """Run the cases whose names have one of the prefixes."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("prefixes", nargs="*", default=[""])
    parser.add_argument("--delays", action="store_true")
    arguments = parser.parse_args()
    if arguments.delays:
        return 0 if measure_delays() else 1
    prefixes = tuple(arguments.prefixes)
    print(
        f"{'':26}{'zones':>9}{'CPU s':>9}{'µs a step':>10}{'in Python':>11}{'ratio':>7}{'bytes a zone':>13}"
    )
    results = [measure(name, case) for name, case in CASES.items() if name.startswith(prefixes)]
    return 0 if all(results) else 1


if __name__ == "__main__":
    raise SystemExit(main())
