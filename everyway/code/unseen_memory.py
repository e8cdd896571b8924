"""Finds promises that read a node's memory through a variable, as a unit test would.

A process's memory is restored after each run, and a service works on copies. So such a variable keeps its initial value
in every state, and the promise cannot fail.
"""

from collections.abc import Callable, Iterable, Iterator
from types import FunctionType
from typing import Any

from everyway.explorer.mistakes.slips import SLIP
from everyway.inspection.ownership import Owner, owner_of
from everyway.inspection.references import closure_of, references_of
from everyway.invariants.machinery.fair_runs import properties_to_evaluate
from everyway.invariants.machinery.property import Property
from everyway.language.finding import Basis, Finding


def unseen_memory(
    promises: Iterable[Property], is_unseen: Callable[[str, Any], bool], advice: str
) -> Iterator[Finding]:
    """Yield a notice for each promise that uses a variable for whose description and value ``is_unseen`` is true."""
    for promise in promises:
        parts = [part for atom in properties_to_evaluate([promise]) for part in (atom.predicate, atom.when)]
        for where in sorted({where for where, value in _variables(parts) if is_unseen(where, value)}):
            text = f"'{promise.name}' reads {where}, which has its initial value in every state; {advice}"
            yield Finding(SLIP, text, rests_on=Basis.SAMPLE, promises=(promise.name,))


def _variables(functions: list[Any]) -> Iterator[tuple[str, Any]]:
    """Yield the description and value of each variable that the user's functions, or those that they call, use."""
    waiting, seen = list(functions), set()
    while waiting:
        function = waiting.pop()
        if type(function) is FunctionType and function not in seen:
            seen.add(function)
            found = [(f"the variable '{name}'", value) for name, value in closure_of(function).items()]
            if owner_of(function.__globals__) is Owner.USER:
                references = references_of(function, lambda *_: False)
                found += [(one.where, one.space.get(one.name)) for one in references]
            waiting += [value for _, value in found]
            yield from found
