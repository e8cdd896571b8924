"""Types of integers, such as terms and log positions. A lemma compares only numbers that the system relates."""

from __future__ import annotations

import itertools

from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.cells import Symbol, TransitionSystem
from everyway.proofs.protocols.trusted.terms import INT, Term


class Types:
    """A union-find structure over *slots*: the variables, and the arguments and the value of each symbol."""

    def __init__(self, system: TransitionSystem) -> None:
        self._parents: dict[str, str] = {}
        self._infer(terms.conj(*system.initial, *system.goals, *system.facts), {})
        for k, action in enumerate(system.actions):
            self._infer(action.guard, slots := {one: f"{k} {one.name}" for one in action.variables})
            for name, new in action.updates.items():
                own = {one: f"{name} {j}" for j, one in enumerate(system.symbols[name].parameters)}
                self._join([name, *self._infer(new, slots | own)])

    def signature(self, symbol: Symbol) -> list[str]:
        """Return the types of a symbol's arguments and of its value: a sort, or ``INT`` followed by a slot."""
        slots = [*(f"{symbol.name} {k}" for k in range(len(symbol.sorts))), symbol.name]
        pairs = zip(slots, (*symbol.sorts, symbol.result), strict=True)
        return [f"{INT}:{self._root(slot)}" if sort == INT else sort for slot, sort in pairs]

    def _root(self, slot: str) -> str:
        return self._root(self._parents[slot]) if slot in self._parents else slot

    def _join(self, slots: list[str]) -> list[str]:
        roots = sorted({*map(self._root, slots)})
        self._parents |= dict(itertools.product(roots[1:], roots[:1]))
        return roots[:1]

    def _infer(self, term: Term, slots: dict[Term, str]) -> list[str]:
        """Join the slots that a term relates, and return that of its value, if it has one."""
        if term.op in terms.BINDERS:
            return self._infer(term.args[-1], slots | {x: f"{term.digest} {x.name}" for x in term.args[:-1]})
        parts = [self._infer(one, slots) for one in term.args]
        for k, own in enumerate(parts) if term.op == "app" else ():
            self._join([f"{term.name} {k}", *own])
        named = [slots[term]] if term.op == "var" else [term.name] if term.op == "app" else []
        found = named or self._join([one for own in parts for one in own])
        return found if term.sort == INT else []
