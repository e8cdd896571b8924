"""Checks induction on one finite instance with a SAT solver, and gives a counterexample or the lemmas used."""

from __future__ import annotations

import functools
import operator
from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np
from attrs import frozen

from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.terms import BOOL, Term
from everyway.proofs.protocols.trusted.translation import Action
from everyway.proofs.solver import Answer, Reply, check

from .instance import Instance, States

_EFFORT_PER_QUERY = 30_000_000
Ground = Any
"""A Python number or truth value, or SMT-LIB text."""


class OutOfWork(Exception):
    """The search has reached a limit on its work."""


@frozen(eq=False)
class Counterexample:
    """A state in which the lemmas hold, and an action that breaks one; or an initial state that breaks one."""

    instance: Instance
    action: Action | None
    states: States
    """The state before and, if there is an action, the state after."""


class BoundedChecker:
    """The transition relation of an instance, over bit vectors."""

    def __init__(self, instance: Instance) -> None:
        import z3  # imported lazily because it is slow to load

        self.z3: Any = z3
        self.instance, self._context = instance, z3.Context()
        self._width = (
            max(abs(one) for values in (*instance.values.values(), [8]) for one in values).bit_length() + 3
        )
        self._names = {name: f"s{k}" for k, name in enumerate(instance.signature)}
        self._variables = {
            one: f"v{k}"
            for k, one in enumerate(dict.fromkeys(v for a in instance.system.actions for v in a.variables))
        }
        self._texts: dict[Any, Ground] = {}
        self._lemmas: dict[Term, int] = {}
        self._solver = z3.SolverFor("QF_FD", ctx=self._context)
        self._solver.set("core.minimize", True, "ctrl_c", False, "rlimit", _EFFORT_PER_QUERY)
        self._solver.from_string("\n".join(self._declarations() + self._transitions()))
        self._flag = functools.cache(lambda name: z3.Bool(name, self._context))
        self._packed = {mark: self._pack(mark) for mark in ("", "n")}

    @property
    def work(self) -> int:
        """The work of the solver so far, in z3's units."""
        return int(getattr(self._solver.statistics(), "rlimit_count", 0))

    def _bits(self, value: Ground) -> str:
        if isinstance(value, (str, bool)):
            return value if isinstance(value, str) else str(value).lower()
        return f"(_ bv{value % (1 << self._width)} {self._width})"

    def _place(self, name: str, at: Sequence[int], mark: str) -> str:
        return "_".join([self._names[name] + mark * (name in self.instance.changing), *map(str, at)])

    def _declarations(self) -> list[str]:
        instance, vector, lines = self.instance, f"(_ BitVec {self._width})", []

        def declare(name: str, sort: str, values: Sequence[int]) -> None:
            lines.append(f"(declare-const {name} {BOOL if sort == BOOL else vector})")
            if sort != BOOL:
                lines.append(
                    f"(assert (or false {' '.join(f'(= {name} {self._bits(one)})' for one in values)}))"
                )

        for name, at in instance.places:
            for mark in ("", "n")[: 1 + (name in instance.changing)]:
                declare(self._place(name, at, mark), instance.signature[name][1], instance.values[name])
        for one, name in self._variables.items():
            declare(name, one.sort, instance.domains[one.sort])
        return lines

    def _transitions(self) -> list[str]:
        system = self.instance.system
        flags = [f"a{k}" for k in range(len(system.actions))]
        lines = [f"(declare-const {flag} Bool)" for flag in (*flags, "start", "step")]
        lines += [
            f"(assert (=> {flag} {self._text(one.guard)}))"
            for flag, one in zip(flags, system.actions, strict=True)
        ]
        lines.append(
            f"(assert ((_ at-most 1) false {' '.join(flags)}))(assert (= step (or false {' '.join(flags)})))"
        )
        lines.append(f"(assert (=> start {self._text(terms.conj(*system.initial))}))")
        lines.append(f"(assert {self._text(terms.conj(*system.facts))})")
        for name, at in (place for place in self.instance.places if place[0] in self.instance.changing):
            values, old = (
                dict(zip(system.symbols[name].parameters, at, strict=True)),
                self._place(name, at, ""),
            )
            cases: dict[str, list[str]] = {}
            for flag, one in zip(flags, system.actions, strict=True):
                if name in one.updates:
                    cases.setdefault(self._bits(self._ground(one.updates[name], values, "")), []).append(flag)
            new = functools.reduce(
                lambda rest, case: f"(ite (or false {' '.join(case[1])}) {case[0]} {rest})",
                cases.items(),
                old,
            )
            lines.append(f"(assert (= {self._place(name, at, 'n')} {new}))")
        return lines

    def _text(self, formula: Term, mark: str = "") -> str:
        return self._bits(self._ground(formula, {}, mark))

    def _ground(self, term: Term, values: Mapping[Term, int], mark: str) -> Ground:
        if term.op in ("const", "var"):
            return (
                term.name if term.op == "const" else values[term] if term in values else self._variables[term]
            )
        key = (term, mark, *map(values.get, term.free))
        if key not in self._texts:
            self._texts[key] = self._expand(term, values, mark)
            self.instance.work += 1
        return self._texts[key]

    def _expand(self, term: Term, values: Mapping[Term, int], mark: str) -> Ground:
        bits = self._bits
        if term.op in terms.BINDERS:
            own = term.args[:-1]
            choices = self.instance.tuples([one.sort for one in own])
            cases = (
                self._ground(term.args[-1], {**values, **dict(zip(own, at, strict=True))}, mark)
                for at in choices
            )
            if term.op == "exists":
                return _junction("or", cases)
            return self._sum(
                [int(one) if isinstance(one, bool) else f"(ite {one} {bits(1)} {bits(0)})" for one in cases]
            )
        if term.op in ("and", "or"):
            return _junction(term.op, (self._ground(one, values, mark) for one in term.args))
        parts = [self._ground(one, values, mark) for one in term.args]
        is_constant = not any(isinstance(one, str) for one in parts)
        match term.op:
            case "app":
                return (
                    parts[0]
                    if term.name.startswith(terms.NUMBERINGS)
                    else self._select(term, parts, (), mark)
                )
            case "not":
                return not parts[0] if is_constant else f"(not {parts[0]})"
            case "ite":
                return (
                    f"(ite {' '.join(map(bits, parts))})"
                    if isinstance(parts[0], str)
                    else parts[2 - parts[0]]
                )
            case "sum":
                pairs = zip(term.name[1:], parts, strict=True)
                return self._sum(
                    [
                        term.name[0],
                        *(f"(bvmul {bits(k)} {p})" if isinstance(p, str) else k * p for k, p in pairs),
                    ]
                )
            case "div":
                return parts[0] // term.name if is_constant else f"(bvsdiv {parts[0]} {bits(term.name)})"
        if is_constant:
            return (operator.eq if term.op == "eq" else operator.lt)(*parts)
        limit = (1 << self._width - 1) - 1
        clipped = [one if isinstance(one, str) else bits(max(-limit, min(one, limit))) for one in parts]
        return f"({'=' if term.op == 'eq' else 'bvslt'} {' '.join(clipped)})"

    def _sum(self, parts: list[Ground]) -> Ground:
        constant, rest = (
            sum(one for one in parts if not isinstance(one, str)),
            [one for one in parts if isinstance(one, str)],
        )
        return f"(bvadd {self._bits(constant)} {' '.join(rest)})" if rest else constant

    def _select(self, term: Term, parts: list[Ground], at: tuple[int, ...], mark: str) -> Ground:
        """Return the value of a symbol whose first arguments are ``at``."""
        if len(at) == len(parts):
            return self._place(term.name, at, mark)
        part, domain = parts[len(at)], self.instance.domains[term.args[len(at)].sort]
        found: Ground = False if term.sort == BOOL else 0
        if not isinstance(part, str):
            return self._select(term, parts, (*at, part), mark) if part in domain else found
        for one in domain:
            value = self._select(term, parts, (*at, one), mark)
            found = f"(ite (= {part} {self._bits(one)}) {self._bits(value)} {self._bits(found)})"
        return found

    def _pack(self, mark: str) -> Any:
        """Return all places as one bit vector, so that a state is read from a model in one call."""
        parts = [
            f"(ite {self._place(name, at, mark)} #x0001 #x0000)"
            if self.instance.signature[name][1] == BOOL
            else f"((_ sign_extend {16 - self._width}) {self._place(name, at, mark)})"
            for name, at in self.instance.places
        ]
        whole = f"(concat #x0001 #x0000 {' '.join(parts)})"
        declared = "".join(line for line in self._declarations() if line.startswith("(declare"))
        return self.z3.parse_smt2_string(f"{declared}(assert (= {whole} {whole}))", ctx=self._context)[0].arg(
            0
        )

    def _state(self, model: Any, mark: str = "") -> States:
        number = int(model.eval(self._packed[mark], True).as_binary_string(), 2)
        return np.frombuffer(number.to_bytes(2 * self.instance.place_count + 4, "big"), ">i2")[
            2:, None
        ].astype(np.int16)

    def _ask(self, *assumptions: Any) -> Reply:
        reply = check(self._solver, assumptions=assumptions)
        if reply.answer is Answer.UNKNOWN:
            raise OutOfWork
        return reply

    def initial_state(self, wishes: Mapping[str, int]) -> States | None:
        """Return an initial state with as many of these values of parameters as possible; None if there is none."""
        vector = functools.partial(self.z3.BitVec, bv=self._width, ctx=self._context)
        wanted = [vector(self._place(name, (), "")) == value for name, value in wishes.items()]
        while (reply := self._ask(self._flag("start"), *wanted)).answer is Answer.UNSAT:
            core = [one for one in wanted if any(one.eq(other) for other in reply.core)]
            if not core:
                return None
            wanted = [one for one in wanted if one is not core[-1]]
        return self._state(reply.model)

    def check(self, lemma: Term, lemmas: Sequence[Term]) -> list[Term] | Counterexample:
        """Return the lemmas that keep one of them true, or else a counterexample."""
        for one in (one for one in lemmas if one not in self._lemmas):
            k = self._lemmas[one] = len(self._lemmas)
            self._solver.from_string(
                f"(declare-const l{k} Bool)(declare-const n{k} Bool)(assert (= l{k} {self._text(one)}))"
                f"(assert (=> n{k} (not {self._text(one, 'n')})))"
            )
        flags = {one: self._flag(f"l{self._lemmas[one]}") for one in lemmas}
        reply = self._ask(self._flag("start"), self.z3.Not(flags[lemma]))
        if reply.answer is Answer.SAT:
            return Counterexample(self.instance, None, self._state(reply.model))
        reply = self._ask(self._flag("step"), self._flag(f"n{self._lemmas[lemma]}"), *flags.values())
        if reply.answer is Answer.UNSAT:
            core = {one.get_id() for one in reply.core}
            return [one for one in lemmas if flags[one].get_id() in core]
        model, actions = reply.model, self.instance.system.actions
        action = next(
            one for k, one in enumerate(actions) if self.z3.is_true(model.eval(self._flag(f"a{k}")))
        )
        return Counterexample(self.instance, action, np.hstack([self._state(model), self._state(model, "n")]))


def _junction(op: str, parts: Any) -> Ground:
    texts: dict[str, None] = {}
    for one in parts:
        if one is (op == "or"):
            return one
        texts |= {one: None} if isinstance(one, str) else {}
    return f"({op} {' '.join(texts)})" if len(texts) > 1 else next(iter(texts), op == "and")
