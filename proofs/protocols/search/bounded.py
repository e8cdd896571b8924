"""Checks induction on one finite instance with a SAT solver, and gives a counterexample or the lemmas used."""

from __future__ import annotations

import functools
import operator
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import numpy as np
from attrs import frozen

from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.cells import Action
from everyway.proofs.protocols.trusted.terms import BOOL, Term
from everyway.proofs.solver import Answer, Engine, Reply, check, new_context, new_solver

from .instance import Instance, States

_EFFORT_PER_QUERY = 30_000_000
Ground = Any
"""A Python number or truth value, or SMT-LIB text."""


class OutOfWork(Exception):
    """The search has reached a limit on its work."""


@frozen(eq=False)
class Counterexample:
    """A state in which the lemmas hold and the state after an action that breaks one; or a start that breaks one."""

    instance: Instance
    action: Action | None
    states: States


class BoundedChecker:
    """The transition relation of an instance, over bit vectors. The mark "n" selects the next state."""

    def __init__(self, instance: Instance) -> None:
        import z3  # imported lazily because it is slow to load

        self.z3: Any = z3
        self.instance, self._context, system = instance, new_context(), instance.system
        self._width = max(8, *(abs(x) for own in instance.values.values() for x in own)).bit_length() + 3
        changing = {name for one in system.actions for name in one.updates}
        self._names = {(at, ""): f"s{k}" for k, at in enumerate(instance.places)}
        self._names |= {(at, "n"): name + "n" * (at[0] in changing) for (at, _), name in self._names.items()}
        self._variables = {v: f"v{k}" for k, v in enumerate(v for x in system.actions for v in x.variables)}
        self._texts, self._lemmas = dict[Any, Ground](), dict[Term, int]()
        self._flag = functools.cache(lambda name: z3.Bool(name, self._context))
        self._solver = new_solver(self._context, engine=Engine.FINITE)
        self._solver.set("core.minimize", True, "rlimit", _EFFORT_PER_QUERY)
        ranges = {
            x: (system.symbols[at[0]].result, instance.values[at[0]]) for (at, _), x in self._names.items()
        }
        ranges |= {name: (one.sort, instance.domains[one.sort]) for one, name in self._variables.items()}
        vector, flags = f"(_ BitVec {self._width})", [f"a{k}" for k in range(len(system.actions))]
        declared = "".join(f"(declare-const {x} {BOOL if ranges[x][0] == BOOL else vector})" for x in ranges)
        numbers = {name: own for name, (sort, own) in ranges.items() if sort != BOOL}
        facts = [_junction("or", (f"(= {x} {self._bits(k)})" for k in own)) for x, own in numbers.items()]
        facts += [f"(=> a{k} {self._text(one.guard)})" for k, one in enumerate(system.actions)]
        facts += [f"((_ at-most 1) false {' '.join(flags)})", f"(= step (or false {' '.join(flags)}))"]
        facts += [f"(=> start {self._text(terms.conj(*system.initial))})", *map(self._text, system.facts)]
        facts += [self._next_value(*place) for place in instance.places if place[0] in changing]
        declared += "".join(f"(declare-const {flag} Bool)" for flag in (*flags, "start", "step"))
        self._solver.from_string(declared + "".join(f"(assert {one})" for one in facts))
        self._packed = {}  # all places as one bit vector, so that a state is read from a model in one call
        for mark in ("", "n"):
            names = [self._names[at, mark] for at in instance.places]
            extend = f"(_ sign_extend {16 - self._width})"
            parts = (f"({extend} {x})" if x in numbers else f"(ite {x} #x0001 #x0000)" for x in names)
            script = f"{declared}(assert (let ((x (concat #x0001 #x0000 {' '.join(parts)}))) (= x x)))"
            self._packed[mark] = z3.parse_smt2_string(script, ctx=self._context)[0].arg(0)

    @property
    def work(self) -> int:
        """The work of the solver so far, in units of about one array operation."""
        return int(getattr(self._solver.statistics(), "rlimit_count", 0)) // 100

    def _bits(self, value: Ground) -> str:
        if isinstance(value, (str, bool)):
            return value if isinstance(value, str) else str(value).lower()
        limit = (1 << self._width - 1) - 1
        return f"(_ bv{max(-limit, min(value, limit)) % (1 << self._width)} {self._width})"

    def _next_value(self, name: str, at: tuple[int, ...]) -> str:
        system, cases, new = self.instance.system, dict[str, list[str]](), self._names[(name, at), ""]
        values = dict(zip(system.symbols[name].parameters, at, strict=True))
        for k, one in (pair for pair in enumerate(system.actions) if name in pair[1].updates):
            cases.setdefault(self._bits(self._ground(one.updates[name], values, "")), []).append(f"a{k}")
        for value, flags in cases.items():
            new = f"(ite {_junction('or', flags)} {value} {new})"
        return f"(= {self._names[(name, at), 'n']} {new})"

    def _text(self, formula: Term, mark: str = "") -> str:
        return self._bits(self._ground(formula, {}, mark))

    def _ground(self, term: Term, values: Mapping[Term, int], mark: str) -> Ground:
        if term.op in ("const", "var"):
            return term.name if term.op == "const" else values.get(term, self._variables.get(term))
        if (key := (term, mark, *map(values.get, term.free))) not in self._texts:
            self._texts[key] = self._expand(term, values, mark)
            self.instance.work += 1
        return self._texts[key]

    def _expand(self, term: Term, values: Mapping[Term, int], mark: str) -> Ground:
        bits, own = self._bits, term.args[:-1]
        if term.op in terms.BINDERS:
            rows = self.instance.tuples([one.sort for one in own])
            choices = (dict(zip(own, at, strict=True)) for at in rows)
            cases = (self._ground(term.args[-1], {**values, **one}, mark) for one in choices)
            if term.op == "exists":
                return _junction("or", cases)
            return f"(bvadd {bits(0)} {' '.join(f'(ite {bits(one)} {bits(1)} {bits(0)})' for one in cases)})"
        lazy = (self._ground(one, values, mark) for one in term.args)
        if term.op in ("and", "or"):
            return _junction(term.op, lazy)
        parts = list(lazy)
        is_constant = not any(isinstance(one, str) for one in parts)
        match term.op:
            case "app":
                return self._select(term, parts, (), mark)
            case "sum" if is_constant:
                return sum(map(operator.mul, term.name, (1, *parts)))
            case "sum":
                products = map("(bvmul {} {})".format, map(bits, term.name), map(bits, (1, *parts)))
                return f"(bvadd {' '.join(products)})"
            case "ite" if isinstance(parts[0], bool):
                return parts[2 - parts[0]]
        parts += [term.name] * (term.op == "div")
        function, head = _OPERATORS[term.op]
        return function(*parts) if is_constant else f"({head} {' '.join(map(bits, parts))})"

    def _select(self, term: Term, parts: list[Ground], at: tuple[int, ...], mark: str) -> Ground:
        """Return the value of a symbol whose first arguments are ``at``."""
        if len(at) == len(parts):
            only, *others = self.instance.values[term.name]
            return self._names[(term.name, at), mark] if others else only
        part, domain = parts[len(at)], self.instance.domains[term.args[len(at)].sort]
        found: Ground = False if term.sort == BOOL else 0
        if not isinstance(part, str):
            return self._select(term, parts, (*at, part), mark) if part in domain else found
        for one in domain:
            value = self._bits(self._select(term, parts, (*at, one), mark))
            found = f"(ite (= {part} {self._bits(one)}) {value} {self._bits(found)})"
        return found

    def _state(self, model: Any, mark: str = "") -> States:
        number = int(model.eval(self._packed[mark], True).as_binary_string(), 2)
        data = number.to_bytes(2 * self.instance.place_count + 4)
        return np.frombuffer(data, ">i2")[2:, None].astype(np.int16)

    def _ask(self, *assumptions: Any) -> Reply:
        if (reply := check(self._solver, assumptions=assumptions)).answer is Answer.UNKNOWN:
            raise OutOfWork
        return reply

    def _wish(self, name: str, value: int) -> Any:
        """Return a flag that gives a parameter a value. Older versions of z3 take only flags as assumptions."""
        place = self._names[(name, ()), ""]
        flag = self._flag(f"{place} is {value}")
        self._solver.add(self.z3.Implies(flag, self.z3.BitVec(place, self._width, self._context) == value))
        return flag

    def initial_state(self, wishes: Mapping[str, int]) -> States | None:
        """Return an initial state with as many of these values of parameters as possible; None if there is none."""
        wanted = [self._wish(name, value) for name, value in wishes.items()]
        while (reply := self._ask(self._flag("start"), *wanted)).answer is Answer.UNSAT:
            if not (core := [one for one in wanted if any(map(one.eq, reply.core))]):
                return None
            wanted = [one for one in wanted if one is not core[-1]]
        return self._state(reply.model)

    def check(self, lemma: Term, lemmas: Sequence[Term]) -> list[Term] | Counterexample:
        """Return the lemmas that keep a formula true, or else a counterexample."""
        for one in (one for one in (lemma, *lemmas) if one not in self._lemmas):
            k = self._lemmas[one] = len(self._lemmas)
            self._solver.from_string(
                f"(declare-const l{k} Bool)(declare-const n{k} Bool)(assert (= l{k} {self._text(one)}))"
                f"(assert (=> n{k} (not {self._text(one, 'n')})))"
            )
        flags = {one: self._flag(f"l{self._lemmas[one]}") for one in lemmas}
        is_false = self.z3.Not(self._flag(f"l{self._lemmas[lemma]}"))
        if (reply := self._ask(self._flag("start"), is_false)).answer is Answer.SAT:
            return Counterexample(self.instance, None, self._state(reply.model))
        reply = self._ask(self._flag("step"), self._flag(f"n{self._lemmas[lemma]}"), *flags.values())
        if reply.answer is Answer.UNSAT:
            core = {one.get_id() for one in reply.core}
            return [one for one in lemmas if flags[one].get_id() in core]
        model, actions = reply.model, enumerate(self.instance.system.actions)
        action = next(one for k, one in actions if self.z3.is_true(model.eval(self._flag(f"a{k}"))))
        return Counterexample(self.instance, action, np.hstack([self._state(model), self._state(model, "n")]))


_OPERATORS: dict[str, Any] = {"not": (operator.not_, "not"), "eq": (operator.eq, "="), "ite": (None, "ite")}
_OPERATORS |= {"lt": (operator.lt, "bvslt"), "div": (operator.floordiv, "bvsdiv")}


def _junction(op: str, parts: Iterable[Ground]) -> Ground:
    texts: dict[str, None] = {}
    for one in parts:
        if one is (op == "or"):
            return one
        texts |= {one: None} if isinstance(one, str) else {}
    return f"({op} {' '.join(texts)})" if len(texts) > 1 else next(iter(texts), op == "and")
