"""Compares each statement of a frontier with single checks of the fault budgets that it covers."""

import itertools
from collections import Counter
from functools import cache

from attrs import frozen

from everyway import (
    Faults,
    Node,
    Outcome,
    Protocol,
    choice,
    durable,
    recoverable,
    restart,
)
from everyway.explorer import Check, explore
from everyway.explorer.automatic.frontier.space.axes import ANY
from everyway.explorer.automatic.frontier.space.budgets import only
from everyway.explorer.mistakes.vacuity import faults_that_never_struck
from everyway.reports.frontier_table import cell, columns
from everyway.reports.frontier_wording import LineKind

MAX_REFERENCE_FAULTS = 4


@cache
def _search(model, budgets):
    # The reference engine would take minutes for many faults. A single check shares no tables with the frontier.
    engine = {"engine": "reference"} if sum(count for _, count in budgets) <= MAX_REFERENCE_FAULTS else {}
    search = explore(Check.of(model, faults=Faults(**dict(budgets)), **engine))
    return {one.property.name: one.outcome for one in search.verdicts()}, search


def single_check(model, faults):
    return _search(model, frozenset((kind, count) for kind, count in faults.items() if count))


def with_any_restarts(faults):
    return [{**faults, "restarts": count} for count in range(faults.get("crashes", 0) + 1)]


def verify(model, frontier):
    """Assert that single checks confirm all that a frontier says."""
    kinds = [kind for kind in frontier.kinds if kind != "restarts"]
    small = [
        faults
        for number in range(3)
        for chosen in itertools.combinations_with_replacement(kinds, number)
        for faults in with_any_restarts(Counter(chosen))
    ]
    for standing in frontier.standings:
        name, (number, alone) = standing.property.name, standing.any_of
        claimed = [one.faults for one in standing.survived]
        claimed += [faults for faults in small if standing.budgets.holds(faults)]
        for size in range(1, number + 1):
            for chosen in itertools.combinations_with_replacement(alone, size):
                claimed += with_any_restarts(Counter(chosen))
        for together in standing.budgets.unlimited():
            claimed += [dict.fromkeys(together, count) for count in (1, 2)]
            claimed += [only(kind, 4) for kind in together if kind != "crashes" or "restarts" not in together]
        broken = [one.combination.faults for one in standing.breaks]
        for kind, count in itertools.product(frontier.kinds, (1, 2, 3)):
            {"holds": claimed, "unused": claimed, "broken": broken, "unknown": []}[
                cell_state(standing, kind, count)
            ].append(only(kind, count))
        for kind in columns(frontier):
            found = cell(standing, kind)
            if found.kind is not LineKind.UNDECIDED:
                (claimed if found.kind is LineKind.PLAIN else broken).append(only(kind, min(found.number, 4)))
        for faults in claimed:
            assert single_check(model, faults)[0][name] is Outcome.HOLDS, (name, faults)
        for faults in broken:
            assert single_check(model, faults)[0][name] is Outcome.VIOLATED, (name, faults)
        for faults in (*(one.faults for one in standing.survived), *({kind: 1} for kind in alone)):
            search = single_check(model, faults)[1]
            assert all(search.statistics.spent[kind] for kind in faults), (name, faults)
    for faults in small if frontier.is_done and not frontier.mistakes else ():
        search = single_check(model, faults)[1]
        never = faults_that_never_struck(search.system, search.statistics)
        assert all(kind in never for kind in frontier.impossible if faults.get(kind)), faults
    _search.cache_clear()


@frozen
class Worker(Node):
    """Takes a lock when it restarts; if it then crashes for good, the lock is stuck."""

    is_done: bool = durable(False)
    holds_lock: bool = durable(False)

    @restart
    def recover(self):
        return self.become(holds_lock=True)

    @choice
    def work(self):
        return None if self.is_done else self.become(is_done=True)


class Locking(Protocol):
    def nodes(self):
        return {"W": Worker(), "V": Worker()}

    def promises(self):
        return [recoverable(lambda world: world["W"].is_done or not world["W"].holds_lock, name="not stuck")]


def cell_state(standing, kind, count):
    """Return what is known of a promise under some faults: "holds", "broken", "limit", "unused" or "unknown"."""
    budgets, known = only(kind, count), standing.budgets
    if broken := standing.violations_under(kind, count):
        return "broken" if any(is_bug for _, is_bug in broken) else "limit"
    is_too_many = kind == "crashes" and (known.max_down or ANY) < count < ANY
    if known.survives(budgets) or (known.most(kind) == ANY and not is_too_many):
        return "holds"
    return "unused" if known.holds(budgets) else "unknown"
