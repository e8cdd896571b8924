"""Decides whether the outcome of two concurrent requests does harm, compared with their serial orders.

A second request counts as refused if it gets another class of status than the first. It also does if it has no effect,
or sends only a part of its writes, and gets another body, redirect or cookie, apart from generated values.
"""

import re
from collections.abc import Collection, Sequence

from attrs import field, frozen

from everyway.support.naming import truncate

from ..serial.calls import MAIL
from ..serial.observer import Observation
from ..serial.oracle import Oracle
from .frameworks.request import FIRST_REFUSAL, SERVER_ERROR

ACTORS = ("a", "b")
MAX_SHOWN_MARKS = 3
DOUBLE_SUCCESS, ERROR = "double success", "error"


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
    def symptoms(self) -> frozenset[str]:
        """A name for each of its parts, whichever actor it strikes."""
        names = {*map(name_table, self.tables), *map(name_calls, self.calls)}
        if self.failed:
            names.add(ERROR)
        if self.both_succeed:
            names.add(DOUBLE_SUCCESS)
        return frozenset(names)


@frozen
class SerialOutcomes:
    """What two requests do if they do not overlap."""

    oracle: Oracle
    orders: Sequence[Observation]
    alone: dict[str, Observation]
    """By actor, the outcome without the other."""
    generated_marks: set[str] = field(factory=set)
    """The parts of answers that change with other random numbers and sequences."""
    is_deletion: bool = False
    """Whether the purpose of a request is to remove something. To do that twice is harmless."""
    held_back: Collection[str] = ()
    """The actors that send only a part of their writes if they come second, such as the log of attempts."""

    def compare_answers(self, order: Observation, actor: str) -> tuple[set[str], set[str]]:
        """Return what an answer loses and gains in a serial order, if the request has no effect there or is held back.

        That is how an application refuses a request in the body of a 200, by the target of a redirect or in a cookie.
        """
        [other] = set(ACTORS) - {actor}
        first, second = self.alone[actor].results[actor], order.results[actor]
        has_effect = self.oracle.tables(order) != self.oracle.tables(self.alone[other])
        is_carried_out = has_effect and actor not in self.held_back
        if is_carried_out or first.status != second.status or first.status >= FIRST_REFUSAL:
            return set(), set()
        lost, gained = first.marks - second.marks, second.marks - first.marks
        return set(lost - self.generated_marks), set(gained - self.generated_marks)

    def _escapes_refusal(self, outcome: Observation, order: Observation, actor: str) -> bool:
        """Return whether a request that a serial order refuses is answered as if it had come first."""
        if _is_refusal(order.results[actor].status, self.alone[actor].results[actor].status):
            return True
        (lost, gained), marks = self.compare_answers(order, actor), outcome.results[actor].marks
        return bool(lost or gained) and lost <= marks and not gained & marks

    @property
    def refuses_by_status(self) -> bool:
        """Whether the status alone shows a refusal in each serial order."""
        return all(
            any(
                _is_refusal(order.results[name].status, self.alone[name].results[name].status)
                for name in ACTORS
            )
            for order in self.orders
        )

    def describe_refusal(self) -> str:
        """Return what the requests get in the first serial order."""
        order, (first, second) = self.orders[0], ACTORS
        text = f"{order.results[first]!r} and {order.results[second]!r}"
        lost, gained = self.compare_answers(order, second)
        if marks := sorted(gained or lost)[:MAX_SHOWN_MARKS]:
            text += (
                f", where the second answer {'has' if gained else 'lacks'} {truncate(', '.join(marks), 80)}"
            )
        return text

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
        both_succeed = status == first and all(
            any(self._escapes_refusal(outcome, order, name) for name in ACTORS) for order in self.orders
        )
        return Anomaly(tuple(tables), tuple(failed), self._repeated_calls(outcome), both_succeed)

    def name_damage(self, outcome: Observation, anomaly: Anomaly) -> set[str]:
        """Return a name for each symptom of an anomaly. What follows an error differs from the same without one."""
        names = {
            name for table in anomaly.tables for name in self.oracle.name_damage(table, outcome, self.orders)
        }
        names.update(map(name_calls, anomaly.calls), [DOUBLE_SUCCESS] * anomaly.both_succeed)
        errors = {name_error(outcome.results[actor].error) for actor in anomaly.failed}
        return errors | {f"{name} after an error" for name in names} if errors else names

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


def name_table(table: str) -> str:
    """Return the name of the symptom that a table differs."""
    return f"rows of {table}"


def name_calls(name: str) -> str:
    """Return the name of the damage that something is called too often."""
    return "more mails" if name == MAIL else f"more calls of {name}"


def name_error(error: str) -> str:
    """Return the name of the damage of an error 500, given the ``error`` of its ``Answer``."""
    return "error 500" + f" ({re.split('[ :]', error)[0]})" * bool(error)


def _is_refusal(status: int, success: int) -> bool:
    """Return whether a status is an error, or shows a form again where ``success`` is a redirect."""
    return success < FIRST_REFUSAL and status // 100 != success // 100
