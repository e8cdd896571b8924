"""Decides whether the outcome of two concurrent requests does harm, compared with their serial orders."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from attrs import frozen

from ..serial.observer import Observation
from ..serial.oracle import Oracle
from .frameworks.request import FIRST_REFUSAL, SERVER_ERROR

ACTORS = ("a", "b")


@frozen
class Anomaly:
    """What no serial order has."""

    tables: tuple[str, ...] = ()
    failed: tuple[str, ...] = ()
    """The actors that got an error 500."""
    calls: tuple[str, ...] = ()
    """The mails, mocks and fakes that were used too often."""
    both_succeed: bool = False
    """Whether both requests were answered like a first one, although the second is refused in each serial order."""

    @property
    def parts(self) -> set[str]:
        """A name for each symptom; empty if there is none."""
        flags = ["(error)"] * bool(self.failed) + ["(success)"] * self.both_succeed
        return {*self.tables, *(f"({one})" for one in self.calls), *flags}


@frozen
class SerialOutcomes:
    """What two requests do if they do not overlap."""

    oracle: Oracle
    orders: Sequence[Observation]
    alone: dict[str, Observation]
    """By actor, the outcome without the other."""

    def statuses(self, actor: str) -> set[int]:
        """Return the statuses of a request in the serial orders."""
        return {one.results[actor].status for one in self.orders}

    def find_anomaly(self, outcome: Observation, writers: Collection[str]) -> Anomaly:
        """Compare a schedule in which the ``writers`` sent a write.

        An application may detect the conflict and turn one request away. That request then need not have any effect,
        and may get any status but 500.
        """
        status = {name: outcome.results[name].status for name in ACTORS}
        first = {name: self.alone[name].results[name].status for name in ACTORS}
        turned_away = [
            name
            for name in ACTORS
            if name not in writers
            or status[name] not in self.statuses(name)
            or first[name] != status[name] >= FIRST_REFUSAL
        ]
        tables = self.oracle.differing_tables(outcome, self.orders)
        if turned_away:
            others = [self.alone[name] for name in ACTORS if {*turned_away} - {name}]
            nothing = [Observation({}, {}, ())] * (len(turned_away) == len(ACTORS))
            found = self.oracle.tables(outcome)
            allowed = list(map(self.oracle.tables, [*self.orders, *others, *nothing]))
            tables = [name for name in tables if all(one.get(name) != found.get(name) for one in allowed)]
        failed = [name for name in ACTORS if status[name] == SERVER_ERROR not in self.statuses(name)]
        if failed:  # the handler of the error may send a mail
            return Anomaly(tuple(tables), tuple(failed))
        both_succeed = status == first and all(
            any(_is_refusal(one.results[name].status, first[name]) for name in ACTORS) for one in self.orders
        )
        return Anomaly(tuple(tables), (), self._repeated_calls(outcome), both_succeed)

    def most_calls(self, name: str) -> int:
        """Return how often something is called in a serial order, at most."""
        return max(one.total_calls[name] for one in self.orders)

    def _repeated_calls(self, outcome: Observation) -> tuple[str, ...]:
        """Return what is called too often, unless one request does that by itself, as in a retry."""
        return tuple(
            name
            for name, count in sorted(outcome.total_calls.items())
            if count > self.most_calls(name)
            and all(
                outcome.calls[actor][name] <= max(one.calls[actor][name] for one in self.orders)
                for actor in ACTORS
            )
        )


def _is_refusal(status: int, success: int) -> bool:
    """Return whether a status is an error, or shows a form again where ``success`` is a redirect."""
    return success < FIRST_REFUSAL and status // 100 != success // 100
