"""Turns z3's counterexample to the final check into a small step, so that it can be shown."""

from __future__ import annotations

import itertools
import re
from typing import Any

from everyway.proofs.protocols.structure import Structure
from everyway.proofs.protocols.trusted.cells import Action
from everyway.proofs.protocols.trusted.smt import quote
from everyway.proofs.protocols.trusted.terms import BOOL, INT
from everyway.proofs.protocols.trusted.translation import Translation
from everyway.proofs.solver import check

_BOUNDS, _MAX_BOUNDED, _EFFORT_PER_QUERY = (1, 2, 3, 6, 12, 16, 24, 32, 64, 1000), 8, 200_000


def step_in(query: str, action: Action | None, translation: Translation) -> list[Structure]:
    """Return the states of a satisfiable query, as far as they concern the nodes and the numbers that it names."""
    z3, system = translation.solver.z3, translation.system
    solver = translation.solver.load(query, _EFFORT_PER_QUERY)
    if not query or (model := check(solver).model) is None:
        return []

    def named(sort: str) -> list[Any]:
        own = [model[x] for x in model if x.name().startswith(".!") and x.name().endswith(f":{sort}")]
        return list({one.get_id(): one for one in own}.values())

    sizes = {sort: z3.Int(quote(f".size:{sort}")[1:-1], solver.ctx) for sort in translation.families}
    bounds = [size >= len(named(sort)) for sort, size in sizes.items()]
    for name in sorted(re.findall(r"declare-fun \|([^|]*)\| \(\) Int", query), reverse=True)[:_MAX_BOUNDED]:
        for bound in (z3.And((x := z3.Int(name, solver.ctx)) >= 0, x <= most) for most in _BOUNDS):
            if (found := check(solver, assumptions=[*bounds, bound]).model) is not None:
                model, bounds = found, [*bounds, bound]
                break
    declared, nodes = {f"|{one.name()}|": one for one in model}, dict[str, list[Any]]()
    universes = {f"|{one.name()}|": list(model.get_universe(one)) for one in model.sorts()}
    for sort, size in sizes.items():  # z3's universe need not have the size that it counts
        own = {one.get_id(): one for one in (*named(sort), *universes.get(quote(f"${sort}"), ()))}
        nodes[sort] = [*own.values()][: max(len(named(sort)), min(model.eval(size, True).as_long(), 3))]

    def value(name: str, sorts: Any, result: str, at: Any) -> int:
        if (function := declared.get(quote(f".{name}"))) is None:
            return 0
        arguments = (nodes[sort][k] if sort in nodes else k for sort, k in zip(sorts, at, strict=True))
        found = model.eval(function(*arguments), True)
        if result in nodes:
            return next((k for k, one in enumerate(nodes[result]) if found.eq(one)), 0)
        return int(z3.is_true(found) if result == BOOL else found.as_long())

    domains = {INT: sorted({0, 1, *(one.as_long() for one in named(INT))})}
    domains |= {sort: list(range(len(own) or 1)) for sort, own in nodes.items()}
    tables = {}
    for name, one in system.symbols.items():
        places = itertools.product(*(domains[sort] for sort in one.sorts))
        rows = {at: value(name, one.sorts, one.result, at) for at in places}
        tables[name] = {at: x for at, x in rows.items() if x or one.result != BOOL}
    before = Structure(tables, domains)
    values = {v: value(f"!{v.name}:{v.sort}", (), v.sort, ()) for v in (action.variables if action else ())}
    return [before, before.after(system, action, values)] if action else [before]
