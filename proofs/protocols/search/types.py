"""Types of integers, such as terms and log positions. A lemma compares only numbers that the system relates."""

from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.cells import Symbol, TransitionSystem
from everyway.proofs.protocols.trusted.terms import INT, Term


def _argument(symbol: str, position: int) -> str:
    return f"{symbol} {position}"


class Types:
    """A union-find structure over *slots*: the variables, and the arguments and the value of each symbol."""

    def __init__(self, system: TransitionSystem) -> None:
        self._parents: dict[str, str] = {}
        self._infer(terms.conj(*system.initial, *system.goals, *system.facts), {})
        for number, action in enumerate(system.actions):
            slots = {variable: f"{number} {variable.name}" for variable in action.variables}
            self._infer(action.guard, slots)
            for name, new in action.updates.items():
                parameters = enumerate(system.symbols[name].parameters)
                own = {parameter: _argument(name, position) for position, parameter in parameters}
                self._join([name, *self._infer(new, slots | own)])

    def signature(self, symbol: Symbol) -> list[str]:
        """Return the types of a symbol's arguments and of its value: a sort, or ``INT`` followed by a slot."""
        slots = [*(_argument(symbol.name, position) for position in range(len(symbol.sorts))), symbol.name]
        pairs = zip(slots, (*symbol.sorts, symbol.result), strict=True)
        return [f"{INT}:{self._root(slot)}" if sort == INT else sort for slot, sort in pairs]

    def _root(self, slot: str) -> str:
        while slot in self._parents:
            slot = self._parents[slot]
        return slot

    def _join(self, slots: list[str]) -> list[str]:
        """Give some slots one type, and return a list of its root; an empty one if there are no slots."""
        roots = sorted({self._root(slot) for slot in slots})
        for other in roots[1:]:
            self._parents[other] = roots[0]
        return roots[:1]

    def _infer(self, term: Term, slots: dict[Term, str]) -> list[str]:
        """Join the slots that a term relates, and return a list of that of its value, if it has one."""
        if term.op in terms.BINDERS:
            *variables, body = term.args
            return self._infer(
                body, slots | {variable: f"{term.digest} {variable.name}" for variable in variables}
            )
        parts = [self._infer(part, slots) for part in term.args]
        if term.op == "var":
            found = [slots[term]]
        elif term.op == "app":
            for position, part in enumerate(parts):
                self._join([_argument(term.name, position), *part])
            found = [term.name]
        else:
            found = self._join([slot for part in parts for slot in part])
        return found if term.sort == INT else []
