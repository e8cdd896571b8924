"""Formulas and states of a translation in the model's own words."""

from __future__ import annotations

import itertools
from collections.abc import Iterator, Mapping, Sequence

from .structure import Structure
from .trusted import terms
from .trusted.cells import GHOST, NETWORK, Cell, Symbol
from .trusted.terms import INT, Term
from .trusted.translation import Translation
from .trusted.values import Shape

Names = Mapping[Term, str]


class Wording:
    """Describes the formulas and states of one translation."""

    def __init__(self, translation: Translation) -> None:
        self._translation, self._symbols = translation, translation.system.symbols
        self.cells: list[Cell] = list(dict.fromkeys(one.cell for one in self._symbols.values() if one.cell))

    def _noun(self, sort: str) -> str:
        return "number" if sort == INT else str(self._translation.classes[sort].__name__)

    def _declared(self, variables: Sequence[Term], names: Names) -> tuple[str, Names]:
        found = dict(names)
        for one in variables:
            numbered = (f"{self._noun(one.sort)[0].lower()}{k}" for k in itertools.count(1))
            options = itertools.chain("ijkmnqrs" * (one.sort == INT), numbered)
            found[one] = next(name for name in options if name not in found.values())
        return ", ".join(f"{self._noun(one.sort)} {found[one]}" for one in variables), found

    def lemma(self, formula: Term) -> str:
        """Return a closed formula as a sentence, such as "for each Voter v1: if ..., then ..."."""
        variables, body = list[Term](), ~formula
        while inner := [x for x in terms.operands(body, "and") if x.op == "exists" and not _is_pattern(x)]:
            numbered = enumerate(inner[0].args[:-1], len(variables))
            own = {one: terms.variable(f"shown{k}", one.sort) for k, one in numbered}
            opened, variables = terms.substitute(inner[0].args[-1], own), [*variables, *own.values()]
            body = terms.conj(*(opened if one is inner[0] else one for one in terms.operands(body, "and")))
        (declared, names), parts = self._declared(variables, {}), terms.operands(body, "and")
        denied = [x for x in parts if x.op == "not" and ((~x).op, (~x).args[1:]) != ("lt", (terms.ZERO,))]
        denied = denied or sorted(parts, key=lambda one: one.op in ("eq", "lt"))[-1:]
        words = self._formula(terms.disj(*(~one for one in denied)), names)
        if premises := [one for one in parts if one not in denied]:
            words = f"if {self._formula(terms.conj(*premises), names)}, then {words}"
        return f"for each {declared}: {words}" if declared else words

    def formula(self, formula: Term) -> str:
        """Return a closed formula as a condition."""
        return self._formula(formula, {})

    def _field(self, cell: Cell, at: Sequence[str], key: Shape | None = None) -> str:
        owner = at[0] if cell.own else cell.owner.removeprefix("<observer ").removesuffix(">")
        name = "no step has broken the promise" if cell.owner == GHOST else f"{owner}.{cell.name.strip('<>')}"
        return f"{name}[{key.format(iter(at[len(cell.own) :]))}]" if key and cell.kind else name

    def _message(self, key: Shape, at: Sequence[str]) -> str:
        holes = iter(at)
        sender, to, message = (one.format(holes).strip("'") for one in key.parts)
        return message + f" from {sender}" * (sender != "_") + f" to {to}" * (to != "_")

    def _member(self, symbol: Symbol, at: Sequence[str], no: str) -> str:
        cell = symbol.cell
        if cell.owner != NETWORK:
            return f"{symbol.key.format(iter(at[len(cell.own) :]))} {no}in {self._field(cell, at)}"
        stays = self._translation.may_repeat(*symbol.key.filled(iter(symbol.parameters))[:2])
        verb = f"was {no}sent" if stays else f"is {no}in flight{' twice' * (cell.name == 'twice')}"
        return f"{self._message(symbol.key, at)} {verb}"

    def _term(self, term: Term, names: Names) -> str:
        if term.op in ("const", "var"):
            return str(term.name) if term.op == "const" else names[term]
        if term.op == "count":
            declared, inner = self._declared(term.args[:-1], names)
            return f"#({declared}: {self._formula(term.args[-1], inner)})"
        parts = [(self._formula if x.sort == terms.BOOL else self._term)(x, names) for x in term.args]
        if term.op == "sum":
            summands = [x if k == 1 else f"{k} * {x}" for k, x in zip(term.name[1:], parts, strict=True)]
            summands += [str(term.name[0])] if term.name[0] else []
            return " + ".join(summands).replace("+ -", "- ").replace("- 1 * ", "- ")
        if term.op != "app":
            return ("({1} if {0} else {2})" if term.op == "ite" else f"({{0}}) // {term.name}").format(*parts)
        if (symbol := self._symbols[term.name]).cell is None:
            kind, _, rest = term.name.partition(":")
            name = f"#{self._noun(rest)}" if kind == "size" else rest or kind
            return f"{kind}({parts[0]})" if parts else name
        if symbol.role == "length":
            return f"len({self._field(symbol.cell, parts)})"
        return self._field(symbol.cell, parts, symbol.key) + [*_paths(symbol.shape), ""][symbol.hole]

    def _formula(self, formula: Term, names: Names, is_true: bool = True) -> str:
        no, (*own, last) = "not " * (not is_true), formula.args or (formula,)
        if formula.op in ("const", "not"):
            return self._formula(last, names, not is_true) if formula.args else str(formula.name == is_true)
        if formula.op in ("and", "or"):  # the use of a value says that it exists
            applied = [one for one in terms.subterms(formula) if one.op == "app"]
            used = [self._symbols[one.name].is_defined(*one.args) for one in applied]
            implied = terms.operands(terms.conj(*used), "and") if formula.op == "and" else ()
            parts = [self._formula(x, names) for x in formula.args if x not in implied or x.op != "eq"]
            other = " or " if formula.op == "and" else " and "
            words = f" {formula.op} ".join(f"({one})" if other in one else one for one in parts)
            return words if is_true else f"not ({words})"
        if formula.op == "exists" and _is_pattern(formula):
            return self._formula(last, {**names, **dict.fromkeys(own, "_")}, is_true)
        if formula.op == "exists":
            declared, inner = self._declared(own, names)
            return f"(for {'some' if is_true else 'no'} {declared}: {self._formula(last, inner)})"
        if formula.op == "app":
            return self._member(self._symbols[formula.name], [self._term(x, names) for x in formula.args], no)
        left, tag = self._term(own[0], names), self._symbols.get(own[0].name)
        if formula.op == "eq" and tag and tag.role == "tag" and last.name in range(len(tag.cell.shapes)):
            shape = tag.cell.shapes[last.name]
            if {one.detail for one in tag.cell.shapes} == {(bool, False), (bool, True)}:
                return left if shape.detail[1] == is_true else f"not {left}"
            hole = f"a {self._noun(shape.detail)}" if shape.kind == "hole" else "_"
            return f"{left} is {no}{shape.format(itertools.repeat(hole))}"
        sign = {"eq": ("!=", "=="), "lt": (">=", "<")}[formula.op][is_true]
        return f"{left} {sign} {self._term(last, names)}"

    def rows(self, state: Structure, cells: Sequence[Cell] = ()) -> dict[str, str]:
        """Return the value of each field, and the messages in flight; only those in ``cells`` if given."""

        def shown(term: Term, values: Mapping[Term, int]) -> str:
            value, family = state.value(term, values), self._translation.families.get(term.sort)
            if f"index:{term.sort}" in self._symbols:
                value = state.tables[f"index:{term.sort}"].get((value,), 0)
            return repr(str(family.first + value).join(family.parts)) if family else str(value)

        rows: dict[str, str] = {}
        for cell in (one for one in cells or self.cells if one.owner != GHOST):
            for me in state.solutions(self._translation.me(cell.owner), [], {}):
                entries = {}
                for key, shape in itertools.product(cell.keys, cell.shapes):
                    own = cell.symbol("member", key).parameters[len(me) :]
                    is_kept = (has := cell.has(key, shape, *me, *own)).symbols <= self._symbols.keys()
                    for values in state.solutions(own, [has], me) if is_kept else ():
                        at, holes = [shown(x, values) for x in own], cell.holes(key, shape, *me, *own)
                        name = self._message(key, at) if cell.owner == NETWORK else key.format(iter(at))
                        entries[name] = shape.format(shown(hole, values) for hole in holes)
                if cell.owner == NETWORK:
                    rows |= {name + ", again" * (cell.name == "twice"): "in flight" for name in entries}
                    continue
                parts = [k if cell.kind is frozenset else f"{k}: {entries[k]}" for k in sorted(entries)]
                field = self._field(cell, [shown(x, me).strip("'") for x in me])
                rows[field] = f"{{{', '.join(parts)}}}" if cell.kind else "".join(entries.values())
        return rows


def _is_pattern(formula: Term) -> bool:
    """Return whether the variables of an existential formula can be written as ``_``."""
    *own, body = formula.args
    return body.op == "app" and all([one for one in body.args if v in one.free] == [v] for v in own)


def _paths(shape: Shape) -> Iterator[str]:
    """Yield the Python that selects each hole of a shape, such as ``.number``."""
    yield from [""] * (shape.kind == "hole")
    for k, part in enumerate(shape.parts):
        step = f".{shape.names[k]}" if shape.names else f"[{k}]" if shape.kind == "tuple" else ".number"
        yield from (step + rest for rest in _paths(part))
