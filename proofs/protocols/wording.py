"""Formulas and states of a translation in the model's own words."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from .search.bounded import Counterexample
from .trusted import terms
from .trusted.promises import NETWORK
from .trusted.state import Symbol, label
from .trusted.terms import BOOL, INT, Term
from .trusted.translation import GHOST, Translation
from .trusted.values import Shape

Names = Mapping[Term, str]
_NUMBER_NAMES = "ijkmnqrs"


class Wording:
    """Describes the formulas and states of one translation."""

    def __init__(self, translation: Translation) -> None:
        self._translation, self._symbols = translation, translation.system.symbols

    def _noun(self, sort: str) -> str:
        return "number" if sort == INT else str(self._translation.classes[sort].__name__)

    def _named(self, variables: Sequence[Term], names: Names) -> dict[Term, str]:
        found = dict(names)
        for one in variables:
            letter = self._noun(one.sort)[0].lower()
            options = [
                *(_NUMBER_NAMES if one.sort == INT else ""),
                *(f"{letter}{k}" for k in range(1, len(found) + 2)),
            ]
            found[one] = next(name for name in options if name not in found.values())
        return found

    def lemma(self, formula: Term) -> str:
        """Return a closed formula as a sentence, such as "for each Voter v1: if ..., then ..."."""
        body, variables, names = terms.negate(formula), list[Term](), dict[Term, str]()
        parts = list(terms.operands(body, "and"))
        while inner := next((one for one in parts if one.op == "exists" and not self._is_pattern(one)), None):
            own = {
                one: terms.variable(f"shown{len(variables) + k}", one.sort)
                for k, one in enumerate(inner.args[:-1])
            }
            variables += own.values()
            parts[parts.index(inner) : parts.index(inner) + 1] = terms.operands(
                terms.substitute(inner.args[-1], own), "and"
            )
        names = self._named(variables, names)
        conclusions = [terms.negate(one) for one in parts if one.op == "not"]
        premises = [one for one in parts if one.op != "not"]
        if not conclusions and premises:
            conclusions = [terms.negate(premises.pop())]
        words = self._formula(terms.disj(*conclusions), names)
        words = f"if {self._formula(terms.conj(*premises), names)}, then {words}" if premises else words
        declared = ", ".join(f"{self._noun(one.sort)} {names[one]}" for one in variables)
        return f"for each {declared}: {words}" if declared else words

    def _is_pattern(self, formula: Term) -> bool:
        """Return whether the variables of an existential formula can be written as ``_``."""
        body = formula.args[-1]
        return body.op == "app" and all(
            sum(v in a.free for a in body.args) == 1 and v in body.args for v in formula.args[:-1]
        )

    def _filled(self, shape: Shape, holes: Iterator[str]) -> str:
        parts = [self._filled(one, holes) for one in shape.parts]
        if shape.kind == "text":
            return (
                'f"'
                + "".join(f"{a}{{{b}}}" for a, b in zip(shape.detail, parts, strict=False))
                + f'{shape.detail[-1]}"'
            )
        if shape.kind in ("tuple", "record"):
            return f"{getattr(shape.detail, '__name__', '')}({', '.join(parts)})"
        return next(holes) if shape.kind == "hole" else label(shape)

    def _field(self, symbol: Symbol, arguments: Sequence[str]) -> str:
        owner = (
            arguments[0]
            if symbol.cell.own
            else symbol.cell.owner.removeprefix("<observer ").removesuffix(">")
        )
        return (
            "the step breaks the promise"
            if symbol.cell.owner == GHOST
            else f"{owner}.{symbol.cell.name.strip('<>')}"
        )

    def _member(self, symbol: Symbol, arguments: Sequence[str], is_true: bool = True) -> str:
        assert symbol.shape is not None
        holes, no = iter(arguments[len(symbol.cell.own) :]), "" if is_true else "not "
        if symbol.cell.kind is frozenset and symbol.cell.owner != NETWORK:
            return f"{self._filled(symbol.shape, holes)} {no}in {self._field(symbol, arguments)}"
        first, second, *rest = (self._filled(one, holes) for one in symbol.shape.parts)
        if symbol.cell.owner != NETWORK:
            return f"{self._field(symbol, arguments)}[{first}] {'==' if is_true else '!='} {second}"
        ends = (
            f"from {first.strip(chr(39))} to {second.strip(chr(39))}".replace("from _ ", "")
            .replace(" to _", "")
            .removeprefix("to _")
        )
        stays = self._translation.may_repeat(symbol.shape.filled(iter(symbol.parameters)))
        verb = f"was {no}sent" if stays else f"is {no}in flight{' twice' * (symbol.cell.name == 'many')}"
        return " ".join(filter(None, [rest[0], ends, verb]))

    def _term(self, term: Term, names: Names) -> str:
        if term.op in ("const", "var"):
            return str(term.name) if term.op == "const" else names[term]
        if term.op == "count":
            inner, noun = self._named(term.args[:1], names), self._noun(term.args[0].sort)
            return (
                f"#{noun}"
                if term.args[1] is terms.TRUE
                else f"#({noun} {inner[term.args[0]]}: {self._formula(term.args[1], inner)})"
            )
        if term.op == "ite":
            then, otherwise = (self._term(one, names) for one in term.args[1:])
            return f"({then} if {self._formula(term.args[0], names)} else {otherwise})"
        parts = [self._term(one, names) for one in term.args]
        if term.op == "sum":
            summands = [
                part if k == 1 else f"{k} * {part}" for k, part in zip(term.name[1:], parts, strict=True)
            ]
            return (
                " + ".join([*summands, *[str(term.name[0])] * bool(term.name[0])])
                .replace("+ -", "- ")
                .replace("- 1 * ", "- ")
            )
        if term.op == "div":
            return (
                f"({parts[0]}) // {term.name}" if term.args[0].op == "sum" else f"{parts[0]} // {term.name}"
            )
        if (symbol := self._symbols.get(term.name)) is None:
            kind, _, rest = term.name.partition(":")
            return f"{kind}({parts[0]})" if parts else rest or kind
        if symbol.shape is None:
            return (
                f"len({self._field(symbol, parts)})"
                if symbol.cell.kind
                else f"shape({self._field(symbol, parts)})"
            )
        return self._field(symbol, parts) + list(_paths(symbol.shape))[symbol.hole or 0]

    def _formula(self, formula: Term, names: Names, is_true: bool = True) -> str:
        match formula.op:
            case "const":
                return str(formula.name == is_true)
            case "not":
                return self._formula(formula.args[0], names, not is_true)
            case "and" | "or":
                valued = {
                    self._place(one)
                    for part in formula.args
                    for one in terms.subterms(part)
                    if self._place(one, True)
                }
                shown = [
                    one
                    for one in formula.args
                    if formula.op == "or" or one.op != "eq" or self._place(one.args[0], False) not in valued
                ]
                parts = [(self._formula(one, names), one.op) for one in shown]
                words = f" {formula.op} ".join(
                    f"({text})" if op == "or" or (op == "and" and " and " in text) else text
                    for text, op in parts
                )
                return words if is_true else f"not ({words})"
            case "exists" if self._is_pattern(formula):
                return self._formula(
                    formula.args[-1], {**names, **dict.fromkeys(formula.args[:-1], "_")}, is_true
                )
            case "exists":
                inner = self._named(formula.args[:-1], names)
                declared = ", ".join(f"{self._noun(one.sort)} {inner[one]}" for one in formula.args[:-1])
                return f"(for {'some' if is_true else 'no'} {declared}: {self._formula(formula.args[-1], inner)})"
            case "app":
                return self._member(
                    self._symbols[formula.name], [self._term(one, names) for one in formula.args], is_true
                )
        left, right = formula.args
        tag = (
            self._symbols.get(left.name)
            if left.op == "app" and formula.op == "eq" and right.op == "const"
            else None
        )
        if tag and tag.shape is None and tag.cell.kind is None and 0 <= right.name < len(tag.cell.shapes):
            field, shape = (
                self._field(tag, [self._term(one, names) for one in left.args]),
                tag.cell.shapes[right.name],
            )
            if shape.kind == "atom" and shape.detail[0] is bool:
                return field if shape.detail[1] == is_true else f"not {field}"
            value = f"a {self._noun(shape.detail)}" if shape.kind == "hole" else label(shape)
            return f"{field} is {'' if is_true else 'not '}{value}"
        sign = {"eq": ("!=", "=="), "lt": (">=", "<")}[formula.op][is_true]
        return f"{self._term(left, names)} {sign} {self._term(right, names)}"

    def _place(self, term: Term, is_hole: bool | None = None) -> tuple[object, ...] | None:
        """Return the cell and the node of a hole or of a tag, so that a tag's test can be left out beside a hole."""
        symbol = self._symbols.get(term.name) if term.op == "app" else None
        is_fitting = (
            symbol is not None and not symbol.cell.kind and is_hole in (None, symbol.hole is not None)
        )
        return (symbol.cell, *term.args) if symbol and is_fitting else None

    def step(self, found: Counterexample) -> list[tuple[str, str, str]]:
        """Return the fields and messages of a counterexample to induction: a name, and the values before and after."""
        before, after = (self._state(found, column) for column in (0, -1))
        return [(name, before.get(name, "no"), after.get(name, "no")) for name in {**before, **after}]

    def _state(self, found: Counterexample, column: int) -> dict[str, str]:
        def shown(sort: str, value: int) -> str:
            family = self._translation.families.get(sort)
            return f"{family.parts[0]}{family.first + value}{family.parts[1]}" if family else str(value)

        values = dict(zip(found.instance.places, found.states[:, column].tolist(), strict=True))
        rows, members = dict[str, str](), dict[str, list[str]]()
        for (name, at), value in values.items():
            if (symbol := self._symbols.get(name)) is None:
                rows[name.partition(":")[2] or name] = str(value)
                continue
            arguments, cell = list(map(shown, symbol.sorts, at)), symbol.cell
            if cell.owner == NETWORK:
                rows |= {self._member(symbol, arguments): "yes"} if value else {}
            elif symbol.result == BOOL and symbol.shape:
                own = members.setdefault(self._field(symbol, arguments), [])
                own += [self._filled(symbol.shape, iter(arguments[len(cell.own) :]))] * value
                pairs = own if cell.kind is frozenset else [one[1:-1].replace(", ", ": ", 1) for one in own]
                rows[self._field(symbol, arguments)] = f"{{{', '.join(pairs)}}}"
            elif cell.kind:
                rows[f"len({self._field(symbol, arguments)})"] = str(value)
            else:
                shape = cell.shapes[values.get((self._translation.symbol(cell).name, at), 0)]
                holes = [
                    values.get((self._translation.symbol(cell, shape, k).name, at))
                    for k in range(len(shape.sorts))
                ]
                texts = (
                    "_" if one is None else shown(sort, one)
                    for sort, one in zip(shape.sorts, holes, strict=True)
                )
                rows[self._field(symbol, arguments)] = self._filled(shape, texts)
        return rows


def _paths(shape: Shape) -> Iterator[str]:
    """Yield the Python that selects each hole of a shape, such as ``.number``."""
    if shape.kind == "hole":
        yield ""
    for k, part in enumerate(shape.parts):
        step = (
            f".{shape.names[k]}"
            if shape.kind == "record"
            else f"[{k}]"
            if shape.kind == "tuple"
            else ".number"
        )
        yield from (step + rest for rest in _paths(part))
