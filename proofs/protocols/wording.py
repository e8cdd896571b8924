"""Formulas and states of a translation in the model's own words."""

import itertools
from collections.abc import Iterator, Mapping, Sequence

from everyway.support.naming import order_key

from .structure import Structure, Values
from .trusted import terms
from .trusted.cells import GHOST, NETWORK, Cell, Symbol, observer_name
from .trusted.terms import BOOL, INT, Term
from .trusted.translation.translation import Translation
from .trusted.values import Shape

Names = Mapping[Term, str]
"""The names under which variables are shown."""
_NAMES_OF_NUMBERS = "ijkmnqrs"
_SIGNS = {("eq", True): "==", ("eq", False): "!=", ("lt", True): "<", ("lt", False): ">="}


class Wording:
    """Describes the formulas and states of one translation."""

    def __init__(self, translation: Translation) -> None:
        self._translation, self._nodes, self._symbols = (
            translation,
            translation.nodes,
            translation.system.symbols,
        )
        self._cells: list[Cell] = list(
            dict.fromkeys(symbol.cell for symbol in self._symbols.values() if symbol.cell)
        )

    # Formulas.

    def lemma(self, formula: Term) -> str:
        """Return a closed formula as a sentence, such as "for each Voter v1: if ..., then ..."."""
        variables, excluded = _opened(~formula)
        declared, names = self._declared(variables, {})
        parts = terms.operands(excluded, "and")
        # The negated parts make the conclusion, except those that only say that a number is not negative.
        denied = [part for part in parts if part.op == "not" and not _is_sign_test(~part)]
        denied = denied or sorted(parts, key=lambda part: part.op in ("eq", "lt"))[-1:]
        words = self._formula(terms.disj(*(~part for part in denied)), names)
        if premises := [part for part in parts if part not in denied]:
            words = f"if {self._formula(terms.conj(*premises), names)}, then {words}"
        return f"for each {declared}: {words}" if declared else words

    def formula(self, formula: Term) -> str:
        """Return a closed formula as a condition."""
        return self._formula(formula, {})

    def _noun(self, sort: str) -> str:
        return "number" if sort == INT else str(self._nodes.classes[sort].__name__)

    def _declared(self, variables: Sequence[Term], names: Names) -> tuple[str, Names]:
        """Name some variables. Return their declaration, such as "Voter v1, number i", and all names."""
        extended = dict(names)
        for variable in variables:
            letters = _NAMES_OF_NUMBERS if variable.sort == INT else ""
            numbered = (f"{self._noun(variable.sort)[0].lower()}{number}" for number in itertools.count(1))
            unused = (name for name in itertools.chain(letters, numbered) if name not in extended.values())
            extended[variable] = next(unused)
        return ", ".join(
            f"{self._noun(variable.sort)} {extended[variable]}" for variable in variables
        ), extended

    def _formula(self, formula: Term, names: Names, is_true: bool = True) -> str:
        match formula.op:
            case "const":
                return str(formula.name == is_true)
            case "not":
                return self._formula(formula.args[0], names, not is_true)
            case "and" | "or":
                words = self._junction(formula, names)
                return words if is_true else f"not ({words})"
            case "exists":
                *variables, body = formula.args
                if _is_pattern(formula):
                    return self._formula(body, {**names, **dict.fromkeys(variables, "_")}, is_true)
                declared, inner = self._declared(variables, names)
                return f"(for {'some' if is_true else 'no'} {declared}: {self._formula(body, inner)})"
            case "app":
                arguments = [self._term(argument, names) for argument in formula.args]
                return self._member(self._symbols[formula.name], arguments, is_true)
        return self._comparison(formula, names, is_true)

    def _junction(self, formula: Term, names: Names) -> str:
        parts = list(formula.args)
        if formula.op == "and":  # the use of a value says that it has its shape
            uses = [term for term in terms.subterms(formula) if term.op == "app"]
            implied = terms.conj(*(self._symbols[use.name].is_defined(*use.args) for use in uses))
            parts = [part for part in parts if part.op != "eq" or part not in terms.operands(implied, "and")]
        other = " or " if formula.op == "and" else " and "
        texts = [self._formula(part, names) for part in parts]
        return f" {formula.op} ".join(f"({text})" if other in text else text for text in texts)

    def _comparison(self, formula: Term, names: Names, is_true: bool) -> str:
        left, right = formula.args
        words, symbol = self._term(left, names), self._symbols.get(left.name)
        is_tag = formula.op == "eq" and symbol is not None and symbol.role == "tag"
        if symbol is None or not is_tag or right.name not in range(len(symbol.cell.shapes)):
            return f"{words} {_SIGNS[formula.op, is_true]} {self._term(right, names)}"
        shape = symbol.cell.shapes[right.name]
        if {option.detail for option in symbol.cell.shapes} == {(bool, False), (bool, True)}:
            return words if shape.detail[1] == is_true else f"not {words}"
        hole = f"a {self._noun(shape.detail)}" if shape.kind == "hole" else "_"
        return f"{words} {'is' if is_true else 'is not'} {shape.format(itertools.repeat(hole))}"

    def _member(self, symbol: Symbol, arguments: Sequence[str], is_true: bool) -> str:
        cell, negation = symbol.cell, "" if is_true else "not "
        if cell.owner != NETWORK:
            member = symbol.key.format(iter(arguments[len(cell.own) :]))
            return f"{member} {negation}in {self._field(cell, arguments)}"
        message = self._message(symbol.key, arguments)
        if self._translation.messages.stays(symbol.key):
            return f"{message} was {negation}sent"
        return f"{message} is {negation}in flight" + (" twice" if cell.name == "twice" else "")

    def _term(self, term: Term, names: Names) -> str:
        match term.op:
            case "const":
                return str(term.name)
            case "var":
                return names[term]
            case "count":
                declared, inner = self._declared(term.args[:-1], names)
                return f"#({declared}: {self._formula(term.args[-1], inner)})"
        parts = [
            self._formula(part, names) if part.sort == BOOL else self._term(part, names) for part in term.args
        ]
        match term.op:
            case "sum":
                return _sum(term.name[0], term.name[1:], parts)
            case "ite":
                return f"({parts[1]} if {parts[0]} else {parts[2]})"
            case "div":
                return f"({parts[0]}) // {term.name}"
        return self._application(self._symbols[term.name], parts)

    def _application(self, symbol: Symbol, arguments: Sequence[str]) -> str:
        if symbol.role == "rigid":
            kind, _, subject = symbol.name.partition(":")
            if arguments:
                return f"{kind}({arguments[0]})"
            return f"#{self._noun(subject)}" if kind == "size" else subject or kind
        if symbol.role == "length":
            return f"len({self._field(symbol.cell, arguments)})"
        selector = list(_selectors(symbol.shape))[symbol.hole] if symbol.role == "hole" else ""
        return self._field(symbol.cell, arguments, symbol.key) + selector

    def _field(self, cell: Cell, arguments: Sequence[str], key: Shape | None = None) -> str:
        if cell.owner == GHOST:
            return "no step has broken the promise"
        owner = arguments[0] if cell.own else observer_name(cell.owner)
        name = f"{owner}.{cell.name.strip('<>')}"
        return f"{name}[{key.format(iter(arguments[len(cell.own) :]))}]" if key and cell.kind else name

    def _message(self, key: Shape, arguments: Sequence[str]) -> str:
        holes = iter(arguments)
        sender, to, words = (part.format(holes).strip("'") for part in key.parts)
        if sender != "_":
            words += f" from {sender}"
        return words if to == "_" else f"{words} to {to}"

    # States.

    def rows(self, state: Structure, cells: Sequence[Cell] = ()) -> dict[str, str]:
        """Return the value of each field, and the messages in flight; only those in ``cells`` if any are given."""
        rows: dict[str, str] = {}
        for cell in cells or self._cells:
            if cell.owner == NETWORK:
                suffix = ", again" if cell.name == "twice" else ""
                rows |= {message + suffix: "in flight" for message in self._entries(state, cell, {})}
            elif cell.owner != GHOST:
                for me in state.solutions(self._nodes.me(cell.owner), [], {}):
                    owner = [self._value(state, node, me).strip("'") for node in me]
                    rows[self._field(cell, owner)] = _contents(cell, self._entries(state, cell, me))
        return rows

    def _entries(self, state: Structure, cell: Cell, me: Values) -> dict[str, str]:
        entries = {}
        for key, shape in itertools.product(cell.keys, cell.shapes):
            variables = cell.symbol("member", key).parameters[len(me) :]
            is_present = cell.has(key, shape, *me, *variables)
            if not is_present.symbols <= self._symbols.keys():  # these messages have been sliced away
                continue
            for values in state.solutions(variables, [is_present], me):
                place = [self._value(state, variable, values) for variable in variables]
                name = self._message(key, place) if cell.owner == NETWORK else key.format(iter(place))
                holes = cell.holes(key, shape, *me, *variables)
                entries[name] = shape.format(self._value(state, hole, values) for hole in holes)
        return entries

    def _value(self, state: Structure, term: Term, values: Values) -> str:
        number = state.value(term, values)
        if (family := self._nodes.families.get(term.sort)) is None:
            return str(number)
        if f"index:{term.sort}" in self._symbols:
            number = state.tables[f"index:{term.sort}"].get((number,), 0)
        return repr(str(family.first + number).join(family.parts))


def _opened(formula: Term) -> tuple[list[Term], Term]:
    """Return the existential variables of a conjunction that need names, and the conjunction without their binders."""
    variables: list[Term] = []
    while True:
        parts = terms.operands(formula, "and")
        binder = next((part for part in parts if part.op == "exists" and not _is_pattern(part)), None)
        if binder is None:
            return variables, formula
        numbered = enumerate(binder.args[:-1], len(variables))
        names = {old: terms.variable(f"shown{number}", old.sort) for number, old in numbered}
        variables += names.values()
        body = terms.substitute(binder.args[-1], names)
        formula = terms.conj(*(body if part is binder else part for part in parts))


def _is_pattern(formula: Term) -> bool:
    """Return whether the variables of an existential formula can be written as ``_``: each is one whole argument."""
    *variables, body = formula.args
    if body.op != "app":
        return False
    return all([part for part in body.args if variable in part.free] == [variable] for variable in variables)


def _is_sign_test(formula: Term) -> bool:
    return formula.op == "lt" and formula.args[1] is terms.ZERO


def _sum(offset: int, factors: Sequence[int], parts: Sequence[str]) -> str:
    summands = [
        part if factor == 1 else f"{factor} * {part}" for factor, part in zip(factors, parts, strict=True)
    ]
    if offset:
        summands.append(str(offset))
    return " + ".join(summands).replace("+ -", "- ").replace("- 1 * ", "- ")


def _selectors(shape: Shape) -> Iterator[str]:
    """Yield the Python that selects each hole of a shape, such as ``.number``."""
    if shape.kind == "hole":
        yield ""
    for index, part in enumerate(shape.parts):
        if shape.kind == "record":
            step = f".{shape.names[index]}"
        else:
            step = f"[{index}]" if shape.kind == "tuple" else ".number"
        yield from (step + rest for rest in _selectors(part))


def _contents(cell: Cell, entries: Mapping[str, str]) -> str:
    if cell.kind is None:
        return "".join(entries.values())
    keys = sorted(entries, key=order_key)
    if cell.kind is tuple and keys == [str(position) for position in range(len(keys))]:
        items = ", ".join(entries[key] for key in keys)
        return f"({items},)" if len(keys) == 1 else f"({items})"
    parts = [key if cell.kind is frozenset else f"{key}: {entries[key]}" for key in keys]
    return f"{{{', '.join(parts)}}}"
