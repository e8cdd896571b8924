"""Houdini finds lemmas that prove the goals, and keeps no candidate that is not inductive."""

from collections import Counter
from functools import cache

import pytest
from attrs import evolve
from mutated import mutated

from everyway.language import UsageError
from everyway.models.paxos import Paxos
from everyway.proofs.bridge.explored_structures import ExploredStructures
from everyway.proofs.bridges.gray_lamport import GrayLamportBridge
from everyway.proofs.bridges.paxos import PaxosBridge
from everyway.proofs.bridges.raft import RaftBridge
from everyway.proofs.houdini import find_invariant
from everyway.proofs.houdini.invariant import Stage
from everyway.proofs.houdini.template import ClauseSpace, Template
from everyway.proofs.induction import Outcome, Part, prove
from everyway.proofs.language import (
    Conjunct,
    Formula,
    Ordered,
    Relation,
    Step,
    Theory,
    action,
    axiom,
    empty,
    exists,
    format_formula,
    goal,
    initially,
    lemma,
    when,
)
from everyway.proofs.solver import SolverLimits


@cache
def explored(bridge):
    seen = [ExploredStructures(bridge(protocol)) for protocol in bridge.samples()]
    return tuple((one.structures, one.abstraction.elements) for one in seen)


def stages(found) -> dict[str, int]:
    return {stage.value: count for stage, count in Counter(one.stage for one in found.dropped).items()}


@pytest.mark.slow
def test_clauses_of_two_literals_are_not_enough():
    specification = GrayLamportBridge.theory.specification()
    found = find_invariant(specification, (), Template(2), explored=explored(GrayLamportBridge))
    assert found.goals == {"consistency": Outcome.REFUTED}
    assert found.outcome is Outcome.REFUTED
    assert found.needed == ()
    # The goal is not inductive, so it is dropped, and the remaining candidates do not imply it.
    assert "consistency" in [one.conjunct.name for one in found.dropped]


@pytest.mark.slow
def test_election_safety_is_proved_by_clauses_about_some_majority():
    found = find_invariant(RaftBridge.theory.specification(), (), Template(3), explored=explored(RaftBridge))
    assert found.goals == {"election-safety": Outcome.PROVED}
    assert found.silent == ("refused",)
    assert prove(found.proves).outcome is Outcome.PROVED
    words = [format_formula(one.formula) for one in found.needed]
    assert "∀ server s1, term t: leader(s1, t) ⇒ (∃ majority q: elects(q, t, s1))" in words


def test_the_lemmas_of_paxos_are_found_among_many_wrong_ones():
    specification = PaxosBridge.theory.specification()
    pool = [one for right in specification.lemmas for one in (right, *mutated(right))]
    assert len(pool) == 37
    found = find_invariant(specification, pool, explored=explored(PaxosBridge))
    assert found.goals == {"agreement": Outcome.PROVED}
    assert {one.name for one in found.needed} == {one.name for one in specification.lemmas}
    assert stages(found) == {"explored": 26, "consecution": 1}
    assert found.trivial == 4


def test_a_dropped_candidate_comes_with_a_state_that_falsifies_it():
    specification = PaxosBridge.theory.specification()
    pool = [one for right in specification.lemmas for one in mutated(right)]
    seen = explored(PaxosBridge)
    found = find_invariant(specification, pool, explored=seen)
    for one in found.dropped:
        if one.stage is Stage.EXPLORED:
            some, number = one.where
            structures, elements = seen[some]
            assert not _holds(one.conjunct, structures, elements) >> number & 1
        else:
            assert not one.state.holds(one.conjunct.formula)


def _holds(conjunct, structures, elements):
    from everyway.proofs.bridge.evaluation import compile_formula

    return compile_formula(conjunct.formula, elements)(structures)


class Moment(Ordered):
    """A point in time."""


class Steps(Theory):
    """Marks spread from the first moment on."""

    begun = Relation()
    marked = Relation(Moment)
    done = Relation(Moment)

    @initially
    def nothing(self) -> Formula:
        return empty(self.begun, self.marked, self.done)

    @action
    def begin(self, t: Moment) -> Step:
        return when(~self.begun()).add(self.begun(), self.marked(t))

    @action
    def mark(self, t: Moment, u: Moment) -> Step:
        return when(self.marked(t), t < u).add(self.marked(u))

    @action
    def finish(self, t: Moment) -> Step:
        return when(self.marked(t)).add(self.done(t))

    @lemma
    def begun_first(self, t: Moment) -> Formula:
        return self.marked(t).implies(self.begun())

    @goal
    def done_was_begun(self, t: Moment) -> Formula:
        return self.done(t).implies(self.begun())


def brute(specification, candidates: list[Conjunct]) -> set[str]:
    """Return Houdini's result by its definition: prove, drop what fails, and repeat."""
    left = list(candidates)
    while True:
        proof = prove(evolve(specification, lemmas=tuple(left)), minimises=False)
        failed = {
            one.conjunct.name
            for one in proof.obligations
            if one.part is not Part.SAFETY and one.outcome is not Outcome.PROVED
        }
        if not failed:
            return {one.name for one in left}
        left = [one for one in left if one.name not in failed]


@pytest.mark.slow
@pytest.mark.parametrize("literals", [1, 2])
def test_the_result_is_the_strongest_inductive_part(literals):
    specification = Steps.specification()
    language = ClauseSpace(specification, Template(literals))
    clauses = [
        clause
        for size in range(1, literals + 1)
        for clause in _all(language, size)
        if language.canonical(clause) == clause
    ]
    everything = [language.conjunct(clause) for clause in clauses]
    strongest = brute(specification, everything)
    found = find_invariant(specification, (), Template(literals))
    # Subsumed clauses are omitted, but the kept clauses must imply them.
    by_name = {one.name: one for one in everything}
    kept = {one.name for one in found.kept} - {"done-was-begun"}
    assert kept <= strongest
    rest = tuple(by_name[name] for name in sorted(strongest - kept))
    follows = prove(evolve(specification, lemmas=found.kept, goals=rest), minimises=False)
    safety = [one for one in follows.obligations if one.part is Part.SAFETY]
    assert {one.outcome for one in safety} <= {Outcome.PROVED}
    assert len(safety) == len(rest)


def _all(language, size):
    from itertools import combinations

    for clause in combinations(language.literals, size):
        if not any(literal ^ 1 in clause for literal in clause):
            yield clause


class Endless(Theory):
    """There is always a later moment, so z3 never finds a finite model."""

    marked = Relation(Moment)
    other = Relation(Moment)

    @axiom
    def there_is_a_later_one(self, t: Moment) -> Formula:
        return exists(Moment, lambda u: t < u)

    @initially
    def nothing(self) -> Formula:
        return empty(self.marked, self.other)

    @action
    def mark(self, t: Moment) -> Step:
        return when().add(self.marked(t))

    @goal
    def nothing_gets_marked(self, t: Moment) -> Formula:
        return ~self.marked(t)


def test_an_undecided_candidate_is_dropped_with_a_reason():
    found = find_invariant(Endless.specification(), limits=SolverLimits(timeout=1.0, effort=20_000))
    (dropped,) = found.dropped
    assert dropped.stage is Stage.UNKNOWN
    assert dropped.why
    assert found.kept == ()
    assert found.outcome is not Outcome.PROVED


def test_oversized_templates_and_unknown_relations_are_rejected():
    specification = RaftBridge.theory.specification()
    with pytest.raises(UsageError, match=r"make [\d,]+ clauses of at most 6 literals, more than 3,000,000"):
        find_invariant(specification, (), Template(6))
    with pytest.raises(UsageError, match="no relation is called vooted"):
        find_invariant(specification, (), Template(2, relations=("vooted",)))


def test_a_template_can_be_restricted_to_some_relations():
    specification = PaxosBridge.theory.specification()
    language = ClauseSpace(specification, Template(2, relations=("started", "promised")))
    assert [format_formula(atom) for atom in language.atoms] == [
        "started(b1)",
        "started(b2)",
        "promised(a1, b1)",
        "promised(a1, b2)",
        "promised(a2, b1)",
        "promised(a2, b2)",
        "a1 = a2",
        "b1 < b2",
        "b2 < b1",
        "v1 = v2",
    ]
    assert PaxosBridge.samples()[0] == Paxos(acceptors=3, proposers=2, learners=0)
