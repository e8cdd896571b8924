"""Samples the reachable states of an instance, with many random walks side by side.

Each walk favours other actions for a while, so that some get far (swarm testing).
"""

import math
from typing import Any

import numpy as np

from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.cells import NETWORK, Action
from everyway.proofs.protocols.trusted.terms import INT, Term

from .instance import Instance, States, Tables

_MAX_SAMPLES = 30_000
_MAX_CHOICES = 100
"""Up to this many combinations of arguments, those that satisfy a whole guard are computed."""
_ROUNDS_PER_PREFERENCE = 3
_CHANCES_OF_REACTIONS, _CHANCES_OF_OTHERS = [0, 0.3, 0.9, 0.9], [0, 0.05, 0.8]
"""A walk draws one of these as its chance of taking an action that reads the network, or another action."""
# Divisors of the number of walks.
_KEPT_PER_STEP, _RARE, _RESTARTED_PER_ROUND = 10, 80, 5


class Walks:
    """The walks on one instance."""

    def __init__(self, instance: Instance, count: int) -> None:
        self._instance, self._count, self._random = instance, count, np.random.default_rng(0)

    def sample(self, starts: States, turns: int) -> States:
        """Return the different states that the walks reach."""
        random, count = self._random, self._count
        states = np.ascontiguousarray(starts[:, np.arange(count) % starts.shape[1]])
        actions = self._instance.system.actions
        moves = [(action, guard) for action in actions for guard in terms.operands(action.guard, "or")]
        seen = [starts]
        chances: dict[str, Any] = {}
        rounds = [random.permutation(len(moves)) for _ in range(turns // max(len(moves), 1) + 1)]
        for number, order in enumerate(rounds):
            if number % _ROUNDS_PER_PREFERENCE == 0:
                chances = {}
            for action, guard in (moves[k] for k in order):
                if action.name not in chances:
                    is_reaction = any(NETWORK in name for name in guard.symbols)
                    options = _CHANCES_OF_REACTIONS if is_reaction else _CHANCES_OF_OTHERS
                    chances[action.name] = random.choice(options, count)
                moved, after = self._step(action, guard, states, random.random(count) < chances[action.name])
                if len(moved):
                    states[:, moved] = after
                    seen.append(after[:, : count // _KEPT_PER_STEP])
                    self._redistribute(states, after, seen, len(moves))
        return self._different(np.hstack(seen))

    def _redistribute(self, states: States, after: States, seen: list[States], move_count: int) -> None:
        """Let several walks follow a rare step, and send a few back to earlier states."""
        random, count = self._random, self._count
        followers = count // _RARE
        if after.shape[1] < followers:
            states[:, random.integers(count, size=followers)] = after[
                :, np.arange(followers) % after.shape[1]
            ]
        earlier = seen[random.integers(len(seen))][:, : count // _RESTARTED_PER_ROUND // move_count + 1]
        states[:, random.integers(count, size=earlier.shape[1])] = earlier

    def _different(self, states: States) -> States:
        weights = self._random.integers(1 << 20, size=len(states)).astype(float)
        digests = np.einsum("i,ij->j", weights, states)  # ``@`` uses OpenBLAS, which exits if memory is short
        _, columns = np.unique(digests, return_index=True)
        return np.ascontiguousarray(states[:, self._random.permutation(columns)[:_MAX_SAMPLES]])

    def _step(self, action: Action, guard: Term, states: States, is_chosen: Any) -> tuple[Any, States]:
        """Take an action with random arguments. Return the walks in which it changed the state, and the new states."""
        instance = self._instance
        tables = instance.tables(states)
        tables |= self._arguments(action, guard, tables)
        enabled = np.flatnonzero(np.logical_and(instance.table(guard, (), tables), is_chosen))
        if not len(enabled):
            return enabled, states
        old = np.ascontiguousarray(states[:, enabled])
        new = old.copy()
        before = instance.tables(old) | {variable: tables[variable][enabled] for variable in action.variables}
        after = instance.tables(new)
        is_inside = np.ones(len(enabled), bool)  # whether all new numbers belong to the instance
        for name, body in action.updates.items():
            after[name][...] = instance.table(body, instance.system.symbols[name].parameters, before)
            if body.sort == INT:
                is_inside &= np.isin(after[name], instance.values[name]).reshape(-1, len(enabled)).all(0)
        is_kept = is_inside & (old != new).any(0)
        return enabled[is_kept], new[:, is_kept]

    def _arguments(self, action: Action, guard: Term, tables: Tables) -> Tables:
        """Return random values of an action's variables. They satisfy the guard, or its first relation, if any do."""
        instance, count = self._instance, self._count
        values = {name: self._random.choice(instance.domains[name.sort], count) for name in action.variables}
        is_small = math.prod(instance.shape([name.sort for name in guard.free])) <= _MAX_CHOICES
        parts = [guard] if is_small else [part for part in terms.operands(guard, "and") if part.op == "app"]
        condition = next((part for part in parts if part.free), None)
        if condition is None:
            return values
        shape = instance.shape([name.sort for name in condition.free])
        choices = math.prod(shape)
        holds = np.broadcast_to(instance.table(condition, condition.free, tables) != 0, (*shape, count))
        priorities = self._random.integers(
            1, 127, (choices, count if choices <= _MAX_CHOICES else 1), np.int8
        )
        best = (holds.reshape(-1, count) * priorities).argmax(0)
        for name, index in zip(condition.free, np.unravel_index(best, shape), strict=True):
            values[name] = np.array(instance.domains[name.sort])[index]
        return values
