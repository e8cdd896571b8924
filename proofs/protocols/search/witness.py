"""Turns z3's counterexample to the final check into a step of a small instance, so that it can be shown."""

from __future__ import annotations

import re
from typing import Any

import numpy as np

from everyway.proofs.protocols.trusted.smt import quote
from everyway.proofs.protocols.trusted.terms import BOOL, INT
from everyway.proofs.protocols.trusted.translation import Action, TransitionSystem
from everyway.proofs.solver import SolverLimits, check, new_solver

from .bounded import Counterexample
from .instance import MAX_CONSTANT, Instance

_MAX_PLACES, _MAX_BOUNDED = 3_000, 8
_BOUNDS = (1, 2, 3, 6, 12, 16, 24, 32, 64, 1000)
_EFFORT_PER_QUERY = 200_000


def small_model(query: str) -> Any:
    """Return a model of a satisfiable query in which the parameters and the named numbers are small, or None."""
    import z3  # imported lazily because it is slow to load

    context = z3.Context()
    solver = new_solver(context, SolverLimits(10, _EFFORT_PER_QUERY))
    solver.from_string(query)
    model, bounds = check(solver).model if query else None, list[Any]()
    for name in sorted(re.findall(r"declare-fun \|([^|]*)\| \(\) Int", query), reverse=True)[:_MAX_BOUNDED]:
        for most in _BOUNDS if model is not None else ():
            bound = z3.And(z3.Int(name, context) >= 0, z3.Int(name, context) <= most)
            if (found := check(solver, assumptions=[*bounds, bound]).model) is not None:
                model, bounds = found, [*bounds, bound]
                break
    return model


def parameters_in(model: Any) -> dict[str, int]:
    """Return the values of the protocol's parameters in a model."""
    found = {one.name().partition(".parameter:")[2]: one for one in model}
    return {name: model[found[name]].as_long() for name in sorted(found) if name.isidentifier()}


def step_in(
    model: Any, action: Action | None, system: TransitionSystem, sorts: list[str]
) -> Counterexample | None:
    """Return the part of a model that concerns the nodes and the numbers that it names; None if that is large."""
    import z3  # imported lazily because it is slow to load

    declared = {f"|{one.name()}|": one for one in model}
    universes = {f"|{one.name()}|": list(model.get_universe(one)) for one in model.sorts()}
    nodes = {sort: universes.get(quote(f"${sort}"), [None]) for sort in sorts}

    def value(name: str, sort: str, *arguments: Any) -> int:
        if quote(name) not in declared or any(one is None for one in arguments):
            return 0
        found = model.eval(declared[quote(name)](*arguments), True)
        if sort in (INT, BOOL):
            return int(found.as_long() if sort == INT else z3.is_true(found))
        return next((k for k, one in enumerate(nodes[sort]) if one is not None and found.eq(one)), 0)

    named = [model[one] for one in model if one.name().startswith("!") and one.arity() == 0]
    numbers = sorted({one.as_long() for one in named if z3.is_int_value(one)} or {0})
    instance = Instance(system, {sort: len(own) for sort, own in nodes.items()}, [0])
    if max(map(abs, numbers)) > MAX_CONSTANT or instance.place_count * len(numbers) > _MAX_PLACES:
        return None
    instance, values = Instance(system, instance.sizes, numbers), []
    for name, at in instance.places:
        domain, result = instance.signature[name]
        arguments = (nodes[sort][k] if sort in nodes else k for sort, k in zip(domain, at, strict=True))
        values.append(value(f".{name}", result, *arguments))
    if max(map(abs, values), default=0) > MAX_CONSTANT:
        return None
    before = np.array(values, np.int16)[:, None]
    after, tables = before.copy(), instance.tables(before)
    for one in action.variables if action else ():
        tables[one] = np.array([value(f"!{one.name}:{one.sort}", one.sort)])
    for name, body in action.updates.items() if action else ():
        instance.tables(after)[name][...] = instance.table(body, system.symbols[name].parameters, tables)
    return Counterexample(instance, action, np.hstack([before, after]))
