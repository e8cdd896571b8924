"""Confirms a timing region at points on both sides of its border.

The property is checked again at integer points on and next to the border, by an ordinary timed search that does not use
parameters.
"""

from collections.abc import Iterator, Sequence
from fractions import Fraction
from typing import Any

from attrs import frozen

from everyway.explorer import Limits, Outcome
from everyway.explorer.engines.timed.search import TimedSearch
from everyway.invariants.machinery.property import Property
from everyway.language.system import System
from everyway.language.time.timing import Timing
from everyway.proofs.solver import Answer, Engine, answer_of, load_z3, new_context, new_solver

from .inequality import Cell, Inequality
from .region import Region

MAX_PARAMETER_VALUE = 500
"""The largest value that is tried for a parameter."""
MAX_UNITS = 10**8
"""The largest value that is tried for a parameter, in units of the given times. 3.001 s is thousands of units."""


@frozen
class Sides:
    """Two adjacent points across one piece of the border: the property is violated at one and holds at the other."""

    inequality: Inequality
    """The inequality that is true on the side where the property holds."""
    broken_at: Timing
    kept_at: Timing
    found: tuple[Outcome, Outcome]
    """The outcomes of the timed search at the two points."""

    @property
    def is_confirmed(self) -> bool:
        """Whether the timed search agrees with the region."""
        return self.found == (Outcome.VIOLATED, Outcome.HOLDS)


def borders(
    system: System, prop: Property, region: Region, *, limits: Limits | None = None
) -> Iterator[Sides]:
    """Yield both sides of each piece of the border."""
    for one in dict.fromkeys(one for cell in region.kept for one in sorted(cell, key=lambda each: each.row)):
        if region.checked_border is not None:
            yield Sides(one, *region.checked_border, (Outcome.VIOLATED, Outcome.HOLDS))
            continue
        # Time bounds are closed, so the border belongs to the side on which a run exists: a counterexample, or a
        # witness for a "possible" property.
        on, beside = (region.broken, region.kept) if one.is_strict else (region.kept, region.broken)
        points = _border_points(one, on, beside, region)
        if points is None:
            continue
        timings = [region.parameters.timing([number / Fraction(1000) for number in at]) for at in points]
        if not one.is_strict:
            timings.reverse()
        outcomes = [_check_point(system, prop, timing, limits) for timing in timings]
        yield Sides(one, timings[0], timings[1], (outcomes[0], outcomes[1]))


def _check_point(system: System, prop: Property, timing: Timing, limits: Limits | None) -> Outcome:
    search = TimedSearch(system, timing, [prop], limits=limits, stop_when_decided=True).run()
    return search.verdicts()[0].outcome


def _border_points(
    one: Inequality, on: Sequence[Cell], beside: Sequence[Cell], region: Region
) -> tuple[list[Fraction], list[Fraction]] | None:
    """Return a point on the border and a neighbour across it, or None if none is found."""
    z3 = load_z3()
    names = region.parameters.names
    context = new_context()
    at = [z3.Int(name, context) for name in names]
    solver = new_solver(context, engine=Engine.OPTIMIZER)
    largest = MAX_PARAMETER_VALUE if region.parameters.unit is None else MAX_UNITS
    for variable in at:
        solver.add(variable >= 1, variable <= largest)
    solver.add(sum(c * v for c, v in zip(one.row, at, strict=True)) == 0, _within(on, at))
    solver.minimize(z3.Sum(*at))
    for position in reversed(range(len(names))):
        if region.parameters.unit is not None and position == len(names) - 1:
            continue  # this parameter is the unit of the given times
        if not one.row[position]:
            continue
        step = -1 if (one.row[position] > 0) is one.is_strict else 1
        neighbours = [v + step if k == position else v for k, v in enumerate(at)]
        solver.push()
        solver.add(_within(beside, neighbours), neighbours[position] >= 0)
        if answer_of(solver) is Answer.SAT:
            model = solver.model()
            point = [Fraction(model.eval(v, model_completion=True).as_long()) for v in at]
            neighbour = [x + step if k == position else x for k, x in enumerate(point)]
            return point, neighbour
        solver.pop()
    return None


def _within(cells: Sequence[Cell], variables: Sequence[Any]) -> Any:
    z3 = load_z3()
    true, false = (z3.BoolVal(value, variables[0].ctx) for value in (True, False))
    return z3.Or(*(z3.And(*(one.formula(variables) for one in cell), true) for cell in cells), false)
