"""Finds the causes of a failing schedule: tests the candidates, and searches for a pair if none of them passes."""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from attrs import evolve

from everyway.support.naming import enumerated

from ..search.schedule import FAULTS, Move
from .conflict import NEXT_COMMIT, Candidate, Conflict, Pattern, Swap
from .experiments import NO_SYMPTOMS, Experiments, Symptoms
from .operations import operations_of
from .unnamed import UnnamedCauses

MAX_TESTED = 12
"""How many different experiments the candidates may ask for. The remaining replays are kept for the search."""
_SwapTest = Callable[[int, int], Symptoms]


class Cause(NamedTuple):
    """A conflict that has passed its test."""

    conflict: Conflict
    symptoms: Symptoms
    """Those that go away without it."""


def find_causes(experiments: Experiments, candidates: Sequence[Candidate], length: int) -> list[Cause]:
    """Return the causes of a schedule of ``length`` steps: those among the candidates in their order, then others."""
    return _Investigation(experiments, length).run(candidates)


class _Investigation:
    def __init__(self, experiments: Experiments, length: int) -> None:
        self._experiments, self._events, self._length = experiments, experiments.events, length
        self._operations = operations_of(self._events[:length])
        self._unnamed = UnnamedCauses(self._events, length, self._operations)

    def run(self, candidates: Sequence[Candidate]) -> list[Cause]:
        candidates = [self._resolve_commits(candidate) for candidate in candidates]
        tests = list(dict.fromkeys((candidate.fault, candidate.swaps) for candidate in candidates))[
            :MAX_TESTED
        ]
        candidates = [candidate for candidate in candidates if (candidate.fault, candidate.swaps) in tests]
        causes: list[Cause] = []
        unexplained = self._experiments.symptoms
        for swap in (self._experiments.swap, self._experiments.swap_in_isolation):
            for candidate in candidates if unexplained else ():
                if symptoms := self._test(candidate, swap) & unexplained:
                    causes.append(Cause(self._confirm(candidate), symptoms))
            unexplained = unexplained.difference(*(cause.symptoms for cause in causes))
        for symptom in sorted(unexplained):
            if conflict := self._search(symptom):
                causes.append(Cause(conflict, frozenset([symptom])))
        return causes

    def _resolve_commits(self, candidate: Candidate) -> Candidate:
        """Replace ``NEXT_COMMIT`` by the number of that step, if the actor would have taken it."""
        writer = self._events[candidate.conflict.steps[0] - 1].option.actor
        commits = (
            number
            for number, event in enumerate(self._events, 1)
            if number > self._length and event.option.actor == writer and event.summary in ("COMMIT", "END")
        )
        commit = next(commits, NEXT_COMMIT)
        swaps = [(first, commit if second == NEXT_COMMIT else second) for first, second in candidate.swaps]
        return evolve(candidate, swaps=tuple(swaps))

    def _test(self, candidate: Candidate, swap: _SwapTest) -> Symptoms:
        symptoms = self._experiments.symptoms
        if candidate.fault is not None:
            symptoms &= self._experiments.remove_fault(candidate.fault)
        if candidate.repetition is not None:
            symptoms &= self._experiments.stop_before(candidate.repetition)
        for pair in candidate.swaps:
            symptoms = symptoms and symptoms & self._test_swap(candidate, swap, *pair)
        return symptoms

    def _test_swap(self, candidate: Candidate, swap: _SwapTest, first: int, second: int) -> Symptoms:
        if second == NEXT_COMMIT:
            return NO_SYMPTOMS
        if self._is_crash(second):
            commit = max(operation.committed for operation in self._operations if operation.step == first)
            return self._experiments.crash_earlier(second, first, commit)
        if candidate.conflict.pattern is Pattern.EXPIRED_LOCK:
            # It blames no pair, but that two actors hold the lock at all.
            return self._experiments.postpone(first, second)
        return swap(first, second)

    def _search(self, symptom: str) -> Conflict | None:
        """Return the conflict that the experiments find by themselves, if they find one."""
        faults = [
            number
            for number, event in enumerate(self._events[: self._length], 1)
            if event.option.move in FAULTS - {Move.TICK} and symptom in self._experiments.remove_fault(number)
        ]
        swaps = self._unnamed.without_valid_reads(list(self._experiments.find_swaps(symptom)))
        if not faults and not swaps:
            return None
        conflict = self._unnamed.describe(faults, swaps)
        return evolve(conflict, experiment=self._describe_experiment(faults, sorted(swaps)))

    def _confirm(self, candidate: Candidate) -> Conflict:
        faults = [] if candidate.fault is None else [candidate.fault]
        return evolve(candidate.conflict, experiment=self._describe_experiment(faults, candidate.swaps))

    def _describe_experiment(self, faults: Sequence[int], swaps: Sequence[Swap]) -> str:
        changes = [f"without the fault in step {number}" for number in faults]
        for first, second in swaps:
            event = self._events[second - 1]
            if self._is_crash(second):
                changes.append(f"with the crash before step {first}")
            elif second > self._length:
                changes.append(f"with step {first} after the next {event.summary} of {event.option.actor}")
            else:
                changes.append(f"with step {first} after step {second}")
        return f"In a replay {enumerated(changes, 'or')}, the failure is gone."

    def _is_crash(self, number: int) -> bool:
        return self._events[number - 1].option.move is Move.CRASH
