"""Races two requests: their serial orders, and then the schedules in which one overtakes the other."""

import re
import sys
from collections.abc import Callable, Iterator, Sequence

from attrs import evolve

from ..counterexample import describe_failure
from ..errors import EndlessError, OutOfTimeError, UnsupportedError
from ..explanation.experiments import Experiments, Symptoms
from ..runner import Runner
from ..search.footprint import Mode, conflict
from ..search.schedule import Option, Options, Policy, Taken, default_choice
from ..serial.observer import Observation, ObservedRun, Observer
from .anomalies import ACTORS, Anomaly, SerialOutcomes
from .capture import SESSION_TABLES
from .constraints import UniqueIndex, separates
from .findings import Diagnosis, RaceFinding
from .frameworks.request import FIRST_REFUSAL, Exchange
from .oracle import RaceOracle

MAX_SPLITS = 8
"""For each request, at how many places the other one overtakes it."""
GRACE_SECONDS = 15.0
"""How long after the time limit the cause and the remedy of a finding may still be tested."""
_WRITE = re.compile(r"(?i)(INSERT|UPDATE|DELETE|MERGE|WITH)\b")


class DependentRequestError(UnsupportedError):
    """The second request of a pair does not work without the first."""


class _Overtake:
    """The policy that runs one actor for some steps, and then the other for as long as it can."""

    ticks = False

    def __init__(self, actor: str, steps: int) -> None:
        self._actor, self._steps = actor, steps

    def choose(self, history: Sequence[Taken], options: Options) -> Option | None:
        is_ahead = sum(one.choice.actor == self._actor for one in history) < self._steps
        return next(
            (one for one in options if (one.actor == self._actor) == is_ahead), None
        ) or default_choice(history, options)


class _Lockstep:
    """The policy that alternates between the actors."""

    ticks = False

    def choose(self, history: Sequence[Taken], options: Options) -> Option | None:
        return next(
            (one for one in options if not history or one.actor != history[-1].choice.actor), None
        ) or (default_choice(history, options))


class Race:
    """One race of the actors "a" and "b", whose first step does nothing.

    Args:
        runner: its actors return an ``Answer``.
        exchanges: a's request as the test sent it and, unless it is the same one, b's.
        give_up: the time limit, as a value of ``time.monotonic()``.
        clean_up: resets the caches that the actors share.
        after_first_run: called once.
    """

    def __init__(
        self,
        runner: Runner,
        exchanges: Sequence[Exchange],
        give_up: float,
        clean_up: Callable[[], None],
        after_first_run: Callable[[], None],
    ) -> None:
        statuses = [exchange.status for exchange in exchanges]
        self._is_deletion = any(exchange.is_deletion for exchange in exchanges)
        self._generated_marks: set[str] = set()
        self._statuses, self._give_up = dict(zip(ACTORS, statuses, strict=False)), give_up
        self._clean_up, self._after_first_run = clean_up, after_first_run
        self.observer, self.oracle = Observer(runner), RaceOracle(runner.stores.start.now, SESSION_TABLES)
        self._runner = runner
        self._unvaried: dict[str, ObservedRun] = {}
        self.findings: list[RaceFinding] = []

    def run(self) -> None:
        """Collect the ``findings``. Raises ``UnsupportedError`` if the requests cannot be raced."""
        runs = {actor: self._run_first(actor) for actor in reversed(self._statuses)}
        self._after_first_run()
        self._unvaried = dict(runs)
        orders = [_outcome_of(runs[actor]) for actor in sorted(runs)]
        alone = {actor: _first_outcome_of(run) for actor, run in runs.items()}
        if len(runs) == 1:
            orders, alone["b"] = [orders[0], _mirrored(orders[0])], _mirrored(alone["a"])
        serial = SerialOutcomes(
            self.oracle, orders, alone, self._generated_marks, self._is_deletion, _find_held_back(runs)
        )
        has_inserts = any(change.verb == "insert" for order in orders for change in order.changes)
        if has_inserts or any(
            any(serial.compare_answers(order, actor)) for order in orders for actor in ACTORS
        ):
            self._find_generated_values()
        explained: set[str] = set()
        for policy in self._policies({actor: runs[actor].result.steps for actor in sorted(runs)}):
            run = self._finish(self.observer.run(policy, self._give_up))
            self.oracle.unmask_timestamps(_outcome_of(run), orders)
            if _find_anomaly(run, serial).tables:
                self._find_generated_values()
            if not _name_damage(run, serial) <= explained:
                explained |= self._confirm(policy, run, serial)

    def _find_generated_values(self) -> None:
        """Run the serial orders again with other generated values. Most requests that only update do not need it."""
        while self._unvaried:
            actor, run = self._unvaried.popitem()
            again = self._run_first(actor, variation=1)
            self.oracle.learn(_outcome_of(run), _outcome_of(again))
            self.oracle.learn(_first_outcome_of(run), _first_outcome_of(again))
            for name, answer in _outcome_of(run).results.items():
                self._generated_marks.update(answer.marks ^ _outcome_of(again).results[name].marks)

    def _finish(self, run: ObservedRun) -> ObservedRun:
        self._clean_up()
        if run.result.failure is not None:
            raise UnsupportedError(f"when it is sent again, {describe_failure(run.result.failure)}")
        return run

    def _run_first(self, actor: str, variation: int = 0) -> ObservedRun:
        """Run the serial order that begins with an actor, which must get what the test got, or b no refusal."""
        order = sorted(ACTORS, key=lambda one: one != actor)
        run = self._finish(self.observer.run_in_turn(order, self._give_up, variation))
        alone = _first_outcome_of(run)
        answer, expected = alone.results[actor], self._statuses[actor]
        # If the first request differs, it has met state that was not restored, such as a file.
        error: type[UnsupportedError] = UnsupportedError
        if actor == "b":
            error, when = DependentRequestError, "without the first request, the second"
        elif len(self._statuses) > 1:
            when = "when it is sent again, the first"
        else:
            when = "when it is sent again, it"
        if answer.status != expected and not (actor == "b" and answer.status < FIRST_REFUSAL <= expected):
            cause = f" ({answer.error})" * bool(answer.error)
            raise error(f"{when} gets {answer.status} instead of {expected}{cause}")
        if not any(one.table not in SESSION_TABLES for one in alone.changes) and actor == "b":
            raise error(f"{when} changes no row")
        if not any(Mode.COMMIT in (access.mode for access in one.footprint) for one in run.result.steps):
            raise UnsupportedError(f"{when} commits nothing")
        return run

    def _policies(self, serial_steps: dict[str, list[Taken]]) -> Iterator[Policy]:
        """Yield the concurrent schedules, given the serial order that each actor begins."""
        own = {
            actor: [one for one in steps if one.choice.actor == actor]
            for actor, steps in serial_steps.items()
        }
        needs_lockstep = False
        for actor, steps in own.items():
            other = next((own[one] for one in own if one != actor), steps)
            touched = frozenset().union(*(one.footprint for one in other[1:]))
            racing = [at for at, one in enumerate(steps) if at and conflict(one.footprint, touched)]
            splits: dict[str, int] = {}
            for at in range(min(racing, default=len(steps)) + 1, len(steps)):
                if _begins_to_write(steps[at], steps[at - 1]):
                    splits.setdefault(steps[at].choice.label, at)
            places = list(splits.values())
            yield from (_Overtake(actor, at) for at in places[:: -(-len(places) // MAX_SPLITS) or 1])
            # It adds nothing if a request only reads, writes once, and commits.
            needs_lockstep |= len(places) != 1 or sum(at > places[0] for at in racing) > 1
        if needs_lockstep:
            yield _Lockstep()

    def _confirm(self, policy: Policy, run: ObservedRun, serial: SerialOutcomes) -> set[str]:
        """Replay a schedule with other generated values, report what happens again, and return its damage."""
        replay = self._finish(self.observer.run(policy, self._give_up, variation=2, is_recording=True))
        self.oracle.learn(_outcome_of(run), _outcome_of(replay))  # a column that only this schedule writes
        anomaly, damage = _find_anomaly(replay, serial), _name_damage(replay, serial)
        if not damage or not damage <= _name_damage(run, serial):
            return set()
        self.findings += self._diagnose(policy, replay, anomaly, serial).findings()
        return damage

    def _diagnose(
        self, policy: Policy, replay: ObservedRun, anomaly: Anomaly, serial: SerialOutcomes
    ) -> Diagnosis:
        """Prepare the experiments that test causes and remedies. They may go a little beyond the time limit."""
        limit = self._give_up + GRACE_SECONDS

        def find_symptoms(other: Policy, give_up: float = limit) -> Symptoms | None:
            try:
                run = self.observer.run(other, min(give_up, limit), variation=2)
            except EndlessError, OutOfTimeError:
                return None
            finally:
                self._clean_up()
            return None if run.outcome is None else _find_anomaly(run, serial).symptoms

        def is_safe(index: UniqueIndex) -> bool:
            orders = [_Overtake(actor, sys.maxsize) for actor in self._statuses]
            return separates(
                index, self._runner, lambda other: find_symptoms(other) is not None, policy, orders
            )

        recorded = zip(replay.result.events, replay.result.steps, strict=True)
        shown = [(event, step.footprint) for event, step in recorded if event.summary != "record"]
        events, footprints = zip(*shown, strict=True)
        experiments = Experiments(self._runner, events, footprints, anomaly.symptoms, find_symptoms)
        return Diagnosis(experiments, _outcome_of(replay), anomaly, serial, is_safe)


def _outcome_of(run: ObservedRun) -> Observation:
    assert run.outcome is not None
    return run.outcome


def _first_outcome_of(run: ObservedRun) -> Observation:
    assert run.after_first is not None
    return run.after_first


def _find_held_back(runs: dict[str, ObservedRun]) -> set[str]:
    """Return the actors that send only a part of their writes if they come second.

    ``runs`` has the serial order that each actor begins, or only a's if b is a copy.
    """
    a, b = ACTORS
    if len(runs) == 1:
        return {a, b} if _name_writes(runs[a], b) < _name_writes(runs[a], a) else set()
    return {
        actor
        for actor, other in ((a, b), (b, a))
        if _name_writes(runs[other], actor) < _name_writes(runs[actor], actor)
    }


def _name_writes(run: ObservedRun, actor: str) -> set[str]:
    choices = [step.choice for step in run.result.steps if step.choice.actor == actor]
    return {
        choice.label for choice in choices if _WRITE.match(choice.label) and not _is_about_session(choice)
    }


def _find_anomaly(run: ObservedRun, serial: SerialOutcomes) -> Anomaly:
    writers = {actor for actor in ACTORS if _name_writes(run, actor)}
    return serial.find_anomaly(_outcome_of(run), writers)


def _name_damage(run: ObservedRun, serial: SerialOutcomes) -> set[str]:
    return serial.name_damage(_outcome_of(run), _find_anomaly(run, serial))


def _is_about_session(choice: Option) -> bool:
    return any(table in choice.label for table in SESSION_TABLES)


def _begins_to_write(step: Taken, previous: Taken) -> bool:
    """Return whether a step writes or locks. Its footprint also has what its transaction has locked before."""
    if _is_about_session(step.choice):
        return False
    new = step.footprint - {one for one in previous.footprint if one.domain == "postgres"}
    is_commit = any(one.mode is Mode.COMMIT for one in new)
    is_locking = not is_commit and any(one.mode in (Mode.WRITE, Mode.EXCLUSIVE) for one in new)
    return is_locking or _WRITE.match(step.choice.label) is not None


def _mirrored(outcome: Observation) -> Observation:
    """Return the outcome with the names of the actors swapped."""
    swap = dict(zip(ACTORS, reversed(ACTORS), strict=True))
    results = {swap[name]: value for name, value in outcome.results.items()}
    return evolve(
        outcome, results=results, calls={swap.get(name, name): one for name, one in outcome.calls.items()}
    )
