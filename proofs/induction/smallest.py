"""Minimises counterexamples: finds a state with few elements and tuples that satisfies a query."""

import itertools
from typing import Any

from everyway.proofs.language.structure import Structure
from everyway.proofs.language.syntax import Sort
from everyway.proofs.solver import Answer, SolverLimits, check, new_solver

from .translation import Translation

_MAX_ELEMENTS = 8
"""The largest size that is tried for a sort. If a sort needs more elements, no counterexample is shown."""


def smallest(
    translation: Translation,
    assertions: list[Any],
    parameters: dict[Sort, Any],
    limits: SolverLimits,
) -> tuple[Structure, dict[Sort, str]] | None:
    """Return a minimal state that satisfies the assertions, and the values of the parameters in it.

    The sorts are minimised one at a time. Then each tuple is removed if possible, so no single tuple can be removed
    from the result. Returns None if z3 finds no finite state within the limits.
    """
    solver = new_solver(translation.context, limits)
    for assertion in assertions:
        solver.add(assertion)
    elements: dict[type[Sort], list[Any]] = {}
    for kind in sorted(translation.sorts, key=lambda kind: kind.is_auxiliary):
        found = _minimise_sort(translation, solver, kind)
        if found is None:
            return None
        elements[kind] = found
    reply = check(solver)
    if reply.answer is not Answer.SAT:
        return None
    model = _minimise_tuples(translation, solver, elements, reply.model)
    return structure_of(translation, model, elements, parameters)


def _minimise_sort(translation: Translation, solver: Any, kind: type[Sort]) -> list[Any] | None:
    """Permanently restrict a sort to its smallest possible size, and return constants for its elements."""
    z3 = translation.z3
    constants = [translation.new(kind, kind.initial()) for _ in range(_MAX_ELEMENTS)]
    for count in range(1, _MAX_ELEMENTS + 1):
        used = constants[:count]
        x = translation.new(kind, "x")
        bound = z3.ForAll([x], z3.Or([x == constant for constant in used]))
        solver.push()
        solver.add(bound)
        answer = check(solver).answer
        solver.pop()
        if answer is Answer.SAT:
            solver.add(bound)
            if count > 1:
                solver.add(z3.Distinct(used))
            return used
    return None


def _minimise_tuples(
    translation: Translation, solver: Any, elements: dict[type[Sort], list[Any]], model: Any
) -> Any:
    """Greedily remove tuples from the relations while the query stays satisfiable, and return the final model."""
    z3 = translation.z3
    relations = sorted(translation.specification.relations, key=lambda relation: relation.is_fixed)
    for relation in relations:
        for chosen in itertools.product(*(elements[kind] for kind in relation.sorts)):
            atom = translation.symbols[relation.name](*chosen)
            if not z3.is_true(model.eval(atom, model_completion=True)):
                solver.add(z3.Not(atom))
                continue
            solver.push()
            solver.add(z3.Not(atom))
            reply = check(solver)
            solver.pop()
            if reply.answer is Answer.SAT:
                model = reply.model
                solver.add(z3.Not(atom))
            else:
                solver.add(atom)
    return model


def structure_of(
    translation: Translation, model: Any, elements: dict[type[Sort], list[Any]], parameters: dict[Sort, Any]
) -> tuple[Structure, dict[Sort, str]]:
    """Convert a z3 model to a structure. In an unordered sort, the values of the parameters are numbered first."""
    z3 = translation.z3

    def value(term: Any) -> Any:
        return model.eval(term, model_completion=True)

    names: dict[Any, str] = {}
    domains: dict[type[Sort], list[Any]] = {}
    letters = _letters(tuple(translation.sorts))
    for kind, constants in elements.items():
        first = [value(term) for variable, term in parameters.items() if type(variable) is kind]
        domain = list(dict.fromkeys([*first, *map(value, constants)]))
        if kind.is_ordered:
            less = translation.less[kind]
            below = {x: sum(z3.is_true(value(less(y, x))) for y in domain) for x in domain}
            domain.sort(key=below.__getitem__)
        domains[kind] = domain
        names |= {element: f"{letters[kind]}{number}" for number, element in enumerate(domain, 1)}

    relations, functions = {}, {}
    for relation in translation.specification.relations:
        symbol = translation.symbols[relation.name]
        relations[relation.name] = frozenset(
            tuple(names[element] for element in chosen)
            for chosen in itertools.product(*(domains[kind] for kind in relation.sorts))
            if z3.is_true(value(symbol(*chosen)))
        )
    for function in translation.specification.functions:
        symbol = translation.symbols[function.name]
        functions[function.name] = {
            tuple(names[element] for element in chosen): names[value(symbol(*chosen))]
            for chosen in itertools.product(*(domains[kind] for kind in function.sorts))
        }
    structure = Structure(
        {kind: tuple(names[element] for element in domains[kind]) for kind in translation.sorts},
        relations,
        functions,
    )
    return structure, {variable: names[value(term)] for variable, term in parameters.items()}


def _letters(sorts: tuple[type[Sort], ...]) -> dict[type[Sort], str]:
    """Return the prefix for each sort's element names. Sorts that share a letter use their full names."""
    letters = {kind: kind.initial() for kind in sorts}
    taken = list(letters.values())
    return {
        kind: letter if taken.count(letter) == 1 else kind.word().replace(" ", "")
        for kind, letter in letters.items()
    }
