"""Markov decision processes: minimum and maximum reachability probabilities and expected rewards.

Baier & Katoen, "Principles of Model Checking" (2008), section 10.6. States with probability 0 or 1 are found on the
graph (Algorithms 45 and 46), the others by policy iteration with a sparse linear system per policy. The initial
policy is proper, meaning that it terminates with probability 1, and strict improvements keep it proper. So end
components, in which an adversary could loop forever, do no harm.
"""

from collections.abc import Iterable, Sequence
from typing import Any

import numpy as np
from attrs import frozen

from everyway.support.address_space import BLAS_BUFFER_BYTES, require_address_space, require_library
from everyway.support.components import reachable_from

IMPROVEMENT = 1e-12
"""Minimum relative improvement of a value, to ignore rounding errors."""


@frozen
class Alternative:
    """One choice of the adversary in a state: its reward, and a probability distribution over the next states."""

    reward: float
    targets: tuple[int, ...]
    chances: tuple[float, ...]
    label: Any = None


class DecisionProcess:
    """A Markov decision process: the adversary's alternatives in each numbered state. Terminal states have none."""

    def __init__(self, alternatives: Sequence[Sequence[Alternative]]) -> None:
        self.alternatives = alternatives
        self._predecessors: list[list[int]] = [[] for _ in self.alternatives]
        for state, choices in enumerate(self.alternatives):
            for target in {target for choice in choices for target in choice.targets}:
                self._predecessors[target].append(state)

    # Qualitative analysis, on the graph.

    def can_reach(self, goals: Iterable[int], *, within: set[int] | None = None) -> set[int]:
        """Return the states with a path to a goal, optionally through states in ``within`` only."""
        if within is None:
            return reachable_from(goals, self._predecessors.__getitem__)
        return reachable_from(goals, lambda state: within.intersection(self._predecessors[state]))

    def can_avoid(self, goals: set[int]) -> set[int]:
        """Return the states from which the adversary can avoid all goals with probability 1."""
        safe = set(range(len(self.alternatives))) - goals
        while True:
            lost = {
                state
                for state in safe
                if self.alternatives[state] and not self._alternatives_within(state, safe)
            }
            if not lost:
                return safe
            safe -= lost

    def can_be_sure(self, goals: set[int]) -> set[int]:
        """Return the states from which the adversary can reach a goal with probability 1 (Algorithm 46)."""
        candidates = self.can_reach(goals)
        while True:
            found = set(goals)
            waiting = list(found)
            while waiting:
                for source in self._predecessors[waiting.pop()]:
                    if source in found or source not in candidates:
                        continue
                    if any(found & set(one.targets) for one in self._alternatives_within(source, candidates)):
                        found.add(source)
                        waiting.append(source)
            if found == candidates:
                return found
            candidates = found

    def must_be_sure(self, goals: set[int]) -> set[int]:
        """Return the states from which every adversary reaches a goal with probability 1."""
        everything = set(range(len(self.alternatives)))
        return everything - self.can_reach(self.can_avoid(goals), within=everything - goals)

    def _alternatives_within(self, state: int, inside: set[int]) -> list[Alternative]:
        return [one for one in self.alternatives[state] if all(target in inside for target in one.targets)]

    # Quantitative analysis.

    def least_probability(self, goals: set[int]) -> tuple[Any, dict[int, Alternative]]:
        """Return each state's minimum probability of reaching a goal, and the adversary's policy for it."""
        values = np.zeros(len(self.alternatives))
        values[list(goals)] = 1
        avoiding = self.can_avoid(goals)
        open_states = sorted(set(range(len(values))) - goals - avoiding)
        choices = {state: list(self.alternatives[state]) for state in open_states}
        # In the other states no policy avoids the goals for sure, so every policy is proper.
        first = dict.fromkeys(open_states, 0)
        policy = _iterate_policy(values, choices, first, is_greatest=False, with_reward=False)
        values[list(self.must_be_sure(goals))] = 1  # exactly
        held = {
            state: self._alternatives_within(state, avoiding)[0]
            for state in avoiding
            if self.alternatives[state]
        }
        return values, held | policy

    def greatest_probability(self, goals: set[int]) -> tuple[Any, dict[int, Alternative]]:
        """Return each state's maximum probability of reaching a goal, and the adversary's policy for it."""
        values = np.zeros(len(self.alternatives))
        values[list(goals)] = 1
        open_states = sorted(self.can_reach(goals) - goals)
        choices = {state: list(self.alternatives[state]) for state in open_states}
        policy = _iterate_policy(
            values, choices, self._proper_policy(choices, goals), is_greatest=True, with_reward=False
        )
        values[list(self.can_be_sure(goals))] = 1  # exactly
        return values, policy

    def least_reward(self, goals: set[int]) -> Any:
        """Return each state's minimum expected reward until a goal.

        Infinite where no adversary reaches a goal with probability 1.
        """
        sure = self.can_be_sure(goals)
        values = np.full(len(self.alternatives), np.inf)
        values[list(goals)] = 0
        choices = {state: self._alternatives_within(state, sure) for state in sorted(sure - goals)}
        _iterate_policy(
            values, choices, self._proper_policy(choices, goals), is_greatest=False, with_reward=True
        )
        return values

    def greatest_reward(self, goals: set[int]) -> Any:
        """Return each state's maximum expected reward until a goal.

        Infinite where some adversary misses the goals with positive probability.
        """
        sure = self.must_be_sure(goals)
        values = np.full(len(self.alternatives), np.inf)
        values[list(goals)] = 0
        choices = {state: list(self.alternatives[state]) for state in sorted(sure - goals)}
        _iterate_policy(values, choices, dict.fromkeys(choices, 0), is_greatest=True, with_reward=True)
        return values

    def _proper_policy(self, choices: dict[int, list[Alternative]], goals: set[int]) -> dict[int, int]:
        """Return a proper policy: in each state an alternative that may lead closer to a goal."""
        found: dict[int, int] = {}
        near = set(goals)
        waiting = list(near)
        while waiting:
            here = waiting.pop(0)
            for source in self._predecessors[here]:
                if source in choices and source not in near:
                    for number, one in enumerate(choices[source]):
                        if here in one.targets:
                            found[source] = number
                            near.add(source)
                            waiting.append(source)
                            break
        return found


def _iterate_policy(
    values: Any,
    choices: dict[int, list[Alternative]],
    policy: dict[int, int],
    *,
    is_greatest: bool,
    with_reward: bool,
) -> dict[int, Alternative]:
    """Run policy iteration; update ``values`` and return the optimal policy.

    Args:
        values: the value of each state; those not in ``choices`` are final.
        choices: the alternatives of the states to solve.
        policy: the initial policy, which must be proper.
        is_greatest: whether to maximise.
        with_reward: whether to add up rewards.
    """
    if not choices:
        return {}
    sign = 1.0 if is_greatest else -1.0
    tried = set()
    while True:
        _evaluate_policy(values, choices, policy, with_reward=with_reward)
        tried.add(tuple(policy.values()))
        is_changed = False
        for state, own in choices.items():
            best, chosen = sign * values[state], policy[state]
            for number, one in enumerate(own):
                value = sign * _expected(one, values, with_reward=with_reward)
                if value > best + IMPROVEMENT * max(1.0, abs(best)):
                    best, chosen = value, number
            if chosen != policy[state]:
                policy[state] = chosen
                is_changed = True
        # Rounding errors must not cause a cycle of policies.
        if not is_changed or tuple(policy.values()) in tried:
            return {state: choices[state][number] for state, number in policy.items()}


def _expected(one: Alternative, values: Any, *, with_reward: bool) -> float:
    total = one.reward if with_reward else 0.0
    for target, chance in zip(one.targets, one.chances, strict=True):
        total += chance * float(values[target])
    return total


def _evaluate_policy(
    values: Any, choices: dict[int, list[Alternative]], policy: dict[int, int], *, with_reward: bool
) -> None:
    """Update ``values`` for a policy by solving a sparse linear system."""
    require_library("scipy")
    from scipy.sparse import csc_array  # type: ignore[import-untyped]
    from scipy.sparse.linalg import spsolve  # type: ignore[import-untyped]

    require_address_space(BLAS_BUFFER_BYTES, "solving a linear system")
    position = {state: k for k, state in enumerate(choices)}
    rows, columns, entries = list(range(len(position))), list(range(len(position))), [1.0] * len(position)
    right = np.zeros(len(position))
    for state, k in position.items():
        one = choices[state][policy[state]]
        right[k] = one.reward if with_reward else 0.0
        for target, chance in zip(one.targets, one.chances, strict=True):
            if target in position:
                rows.append(k)
                columns.append(position[target])
                entries.append(-chance)
            else:
                right[k] += chance * values[target]
    matrix = csc_array((entries, (rows, columns)), shape=(len(position), len(position)))
    values[list(position)] = np.atleast_1d(spsolve(matrix, right))
