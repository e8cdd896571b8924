"""Computes the parameter values for which a schedule is feasible.

Time bounds are difference constraints on the times of the steps. They are satisfiable exactly if no cycle of
constraints has a negative sum (Bellman & Ford). Fourier-Motzkin elimination removes the steps one at a time, and leaves
inequalities over the parameters alone.
"""

from collections.abc import Callable, Sequence
from typing import Any

import numpy as np

from everyway.explorer.engines.timed.location import Invariant
from everyway.explorer.engines.timed.schedule import Leg, differences

from .inequality import Cell, Inequality, Row, normalise

Rows = Any
"""An array of upper bounds, one linear expression in each row."""


def feasible(
    start: Invariant, legs: Sequence[Leg], expression: Callable[[Any, str], Any], parameters: int
) -> Cell:
    """Return the inequalities over the parameters that hold exactly if a run is feasible.

    Args:
        start: the time bounds on staying in the initial state.
        legs: the steps of the run.
        expression: returns the coefficients of a rule's lower ("low") or upper ("high") bound.
        parameters: the number of parameters. All are non-negative.
    """
    zero = np.zeros(parameters, dtype=np.int64)
    upper_bounds: dict[tuple[int, int], Rows] = {}  # (a, b) maps to upper bounds on time(a) - time(b)
    for one in differences(start, legs):
        row = zero if one.limit is None else expression(one.limit.rule, one.limit.side)
        if one.kind == "at least":
            _add_bounds(upper_bounds, (one.earlier, one.later), -row[None, :])
        else:
            _add_bounds(upper_bounds, (one.later, one.earlier), row[None, :])
    cycles: set[Row] = set()
    left = set(range(len(legs) + 1))
    while left:
        step = min(left, key=lambda number: _elimination_cost(upper_bounds, number))
        left.discard(step)
        entering = [
            (ends[0], rows) for ends, rows in upper_bounds.items() if ends[1] == step and ends[0] != step
        ]
        leaving = [
            (ends[1], rows) for ends, rows in upper_bounds.items() if ends[0] == step and ends[1] != step
        ]
        upper_bounds = {ends: rows for ends, rows in upper_bounds.items() if step not in ends}
        for before, first in entering:
            for after, second in leaving:
                rows = (first[:, None, :] + second[None, :, :]).reshape(-1, parameters)
                if before != after:
                    _add_bounds(upper_bounds, (before, after), rows)
                else:  # parameters are non-negative, so a sum can be negative only if a coefficient is
                    cycles |= {normalise(tuple(row)) for row in rows[(rows < 0).any(axis=1)].tolist()}
    if not cycles:
        return frozenset()
    least = _least(np.array(sorted(cycles), dtype=np.int64))
    return frozenset(Inequality(tuple(-c for c in row), is_strict=False) for row in least.tolist())


def _elimination_cost(upper_bounds: dict[tuple[int, int], Rows], step: int) -> int:
    entering = sum(len(rows) for ends, rows in upper_bounds.items() if ends[1] == step)
    leaving = sum(len(rows) for ends, rows in upper_bounds.items() if ends[0] == step)
    return entering * leaving


def _add_bounds(upper_bounds: dict[tuple[int, int], Rows], ends: tuple[int, int], rows: Rows) -> None:
    known = upper_bounds.get(ends)
    upper_bounds[ends] = _least(rows if known is None else np.concatenate([known, rows]))


def _least(rows: Rows) -> Rows:
    """Remove the bounds that others imply, given that all parameters are non-negative."""
    rows = np.unique(rows, axis=0)
    is_below = (rows[:, None, :] <= rows[None, :, :]).all(axis=2)
    np.fill_diagonal(is_below, False)
    return rows[~is_below.any(axis=0)]
