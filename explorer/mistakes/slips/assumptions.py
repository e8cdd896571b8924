"""Finds names in a protocol's ``assume(...)`` that are no promises."""

import ast
import inspect
import sys
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from everyway.explorer.resolvers.implicit import promises_of_nodes
from everyway.inspection.source import current_source
from everyway.invariants.machinery.property import Property
from everyway.language.finding import Basis, Finding
from everyway.language.transition_system import TransitionSystem, fault_assumptions, model_of
from everyway.support.errors import did_you_mean
from everyway.support.spelling import normalize_name

SLIP = "slip-in-promise"
"""The code of the notices about slips."""


def unknown_promises_in_assumptions(
    system: TransitionSystem, checked: Sequence[Property]
) -> Iterator[Finding]:
    """Yield a notice for each name in ``assumes`` that neither the protocol nor one of its bases promises."""
    protocol = model_of(system)
    names = dict.fromkeys(name for one in fault_assumptions(system) for name in one.promises)
    if not names:
        return
    known = {prop.name for prop in (*checked, *promises_of_nodes(system))} | {"no deadlock"}
    methods = [vars(base)["promises"] for base in type(protocol).__mro__ if "promises" in vars(base)]
    for method in methods:
        with suppress(Exception):  # a base's method need not work for a variant
            listed = method(protocol)
            known.update(prop.name for prop in ([listed] if isinstance(listed, Property) else listed))
    accepted = {normalize_name(name) for name in known.union(*map(_names_around, methods))}
    for name in names:
        if normalize_name(name) not in accepted:
            owner = next((base for base in type(protocol).__mro__ if "assumes" in vars(base)), type(protocol))
            advice = did_you_mean(name, known) or f" The promises are: {', '.join(sorted(known))}."
            text = f"assume(...) names '{name}', which is no promise, so the assumption has no effect on it.{advice}"
            yield Finding(
                SLIP, f"{_place(owner, name)}: {text}".removesuffix("."), rests_on=Basis.SOURCE, promises=()
            )


def _names_around(method: Any) -> set[str]:
    """Return a method's strings and the names of its module's promises, which other checks may select."""
    if not inspect.isfunction(method):
        return set()
    defined = (one.name for one in method.__globals__.values() if type(one) is Property)
    strings = (constant for constant in method.__code__.co_consts if isinstance(constant, str))
    return {*strings, *defined}


def _place(owner: type, name: str) -> str:
    """Return the file and line of the call of ``assume`` that has this name, or else the attribute."""
    file = getattr(sys.modules.get(owner.__module__), "__file__", None) or ""
    for node in ast.walk(current_source(file).tree):
        if isinstance(node, ast.Call) and ast.unparse(node.func).endswith("assume"):
            for argument in node.args:
                if isinstance(argument, ast.Constant) and argument.value == name:
                    return f"{Path(file).name}, line {argument.lineno}"
    return f"{owner.__name__}.assumes"
