"""Checks induction on one finite instance with a SAT solver, and gives a counterexample or the lemmas used."""

from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np
from attrs import frozen

from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.cells import Action
from everyway.proofs.protocols.trusted.terms import BOOL, Term
from everyway.proofs.solver import Answer, Engine, Reply, check, load_z3, new_context, new_solver

from .grounding import Grounding, Place, When, junction
from .instance import Instance, States

_EFFORT_PER_QUERY = 30_000_000
_EFFORT_PER_UNIT_OF_WORK = 100
_PADDING = "#x0001 #x0000"
"""Two words before the packed places, so that their number has no leading zeros, and there is something to join."""


class OutOfWork(Exception):
    """The search has reached a limit on its work."""


@frozen(eq=False)
class Counterexample:
    """A state in which the lemmas hold and the state after an action that breaks one; or a start that breaks one."""

    instance: Instance
    action: Action | None
    states: States


class BoundedChecker:
    """The transition relation of an instance in one incremental solver. Flags select what a query is about.

    "start" makes the state initial, "step" takes one action, and "a0", "a1"... say which. "l0", "l1"... are the lemmas,
    and "n0", "n1"... break each in the next state.
    """

    def __init__(self, instance: Instance) -> None:
        z3 = load_z3()
        self._z3: Any = z3
        self.instance, self._grounding, self._context = instance, Grounding(instance), new_context()
        self._flags: dict[str, Any] = {}
        self._lemmas: dict[Term, int] = {}
        self._solver = new_solver(self._context, engine=Engine.FINITE)
        self._solver.set("core.minimize", True, "rlimit", _EFFORT_PER_QUERY)
        self._numbers: dict[str, Sequence[int]] = {}  # the values of each constant that is no truth value
        self._action_flags = [f"a{number}" for number in range(len(instance.system.actions))]
        declarations = self._declarations()
        self._solver.from_string(declarations + "".join(f"(assert {fact})" for fact in self._facts()))
        self._packed = {"now": self._pack(declarations, "now"), "next": self._pack(declarations, "next")}

    @property
    def work(self) -> int:
        """The work of the solver so far, in units of about one array operation."""
        return int(getattr(self._solver.statistics(), "rlimit_count", 0)) // _EFFORT_PER_UNIT_OF_WORK

    # The transition relation.

    def _declarations(self) -> str:
        instance, grounding = self.instance, self._grounding
        constants: dict[str, tuple[str, Sequence[int]]] = {}
        for names in grounding.names.values():
            for (symbol, _), name in names.items():
                constants[name] = instance.system.symbols[symbol].result, instance.values[symbol]
        for variable, name in grounding.variables.items():
            constants[name] = variable.sort, instance.domains[variable.sort]
        self._numbers = {name: values for name, (sort, values) in constants.items() if sort != BOOL}
        vector = f"(_ BitVec {grounding.width})"
        declared = [*constants, *self._action_flags, "start", "step"]
        return "".join(
            f"(declare-const {name} {vector if name in self._numbers else BOOL})" for name in declared
        )

    def _facts(self) -> list[str]:
        system, grounding, flags = self.instance.system, self._grounding, " ".join(self._action_flags)
        facts = []
        for name, values in self._numbers.items():
            facts.append(junction("or", (f"(= {name} {grounding.bits(value)})" for value in values)))
        for flag, action in zip(self._action_flags, system.actions, strict=True):
            facts.append(f"(=> {flag} {grounding.text(action.guard)})")
        facts += [f"((_ at-most 1) false {flags})", f"(= step (or false {flags}))"]
        facts.append(f"(=> start {grounding.text(terms.conj(*system.initial))})")
        facts += [grounding.text(fact) for fact in system.facts]
        facts += [self._next_value(place) for place in self.instance.places if place[0] in grounding.changing]
        return facts

    def _next_value(self, place: Place) -> str:
        system, grounding = self.instance.system, self._grounding
        name, arguments = place
        values = dict(zip(system.symbols[name].parameters, arguments, strict=True))
        flags_by_value: dict[str, list[str]] = {}
        for flag, action in zip(self._action_flags, system.actions, strict=True):
            if name in action.updates:
                flags_by_value.setdefault(grounding.text(action.updates[name], "now", values), []).append(
                    flag
                )
        result = grounding.names["now"][place]
        for value, flags in flags_by_value.items():
            result = f"(ite {junction('or', flags)} {value} {result})"
        return f"(= {grounding.names['next'][place]} {result})"

    def _pack(self, declarations: str, when: When) -> Any:
        """Return all places as one bit vector with 16 bits for each, so that a state is read in one call."""
        extend = f"(_ sign_extend {16 - self._grounding.width})"
        names = self._grounding.names[when].values()
        words = [
            f"({extend} {name})" if name in self._numbers else f"(ite {name} #x0001 #x0000)" for name in names
        ]
        script = f"{declarations}(assert (let ((x (concat {_PADDING} {' '.join(words)}))) (= x x)))"
        return self._z3.parse_smt2_string(script, ctx=self._context)[0].arg(0)

    # Queries.

    def _state(self, model: Any, when: When = "now") -> States:
        number = int(model.eval(self._packed[when], True).as_binary_string(), 2)
        padding = len(_PADDING.split())
        words = np.frombuffer(number.to_bytes(2 * (padding + self.instance.place_count)), ">i2")
        return words[padding:, None].astype(np.int16)

    def _flag(self, name: str) -> Any:
        if name not in self._flags:
            self._flags[name] = self._z3.Bool(name, self._context)
        return self._flags[name]

    def _ask(self, *assumptions: Any) -> Reply:
        reply = check(self._solver, assumptions=assumptions)
        if reply.answer is Answer.UNKNOWN:
            raise OutOfWork
        return reply

    def _wish(self, parameter: str, value: int) -> Any:
        """Return a flag that gives a parameter a value. Older versions of z3 take only flags as assumptions."""
        name = self._grounding.names["now"][parameter, ()]
        flag = self._flag(f"{name} is {value}")
        self._solver.add(
            self._z3.Implies(flag, self._z3.BitVec(name, self._grounding.width, self._context) == value)
        )
        return flag

    def initial_state(self, wishes: Mapping[str, int]) -> States | None:
        """Return an initial state with as many of these values of parameters as possible; None if there is none."""
        wanted = [self._wish(name, value) for name, value in wishes.items()]
        while (reply := self._ask(self._flag("start"), *wanted)).answer is Answer.UNSAT:
            conflicting = [wish for wish in wanted if any(map(wish.eq, reply.core))]
            if not conflicting:
                return None
            wanted = [wish for wish in wanted if wish is not conflicting[-1]]
        return self._state(reply.model)

    def _add(self, lemma: Term) -> None:
        number = self._lemmas[lemma] = len(self._lemmas)
        self._solver.from_string(
            f"(declare-const l{number} Bool)(declare-const n{number} Bool)"
            f"(assert (= l{number} {self._grounding.text(lemma)}))"
            f"(assert (=> n{number} (not {self._grounding.text(lemma, 'next')})))"
        )

    def check(self, lemma: Term, lemmas: Sequence[Term]) -> list[Term] | Counterexample:
        """Return the lemmas that keep a formula true, or else a counterexample."""
        for formula in (lemma, *lemmas):
            if formula not in self._lemmas:
                self._add(formula)
        premises = {premise: self._flag(f"l{self._lemmas[premise]}") for premise in lemmas}
        is_false = self._z3.Not(self._flag(f"l{self._lemmas[lemma]}"))
        reply = self._ask(self._flag("start"), is_false)
        if reply.answer is Answer.SAT:
            return Counterexample(self.instance, None, self._state(reply.model))
        reply = self._ask(self._flag("step"), self._flag(f"n{self._lemmas[lemma]}"), *premises.values())
        if reply.answer is Answer.UNSAT:
            core = {flag.get_id() for flag in reply.core}
            return [premise for premise in lemmas if premises[premise].get_id() in core]
        model, actions = reply.model, zip(self._action_flags, self.instance.system.actions, strict=True)
        taken = next(action for flag, action in actions if self._z3.is_true(model.eval(self._flag(flag))))
        return Counterexample(
            self.instance, taken, np.hstack([self._state(model), self._state(model, "next")])
        )
