"""Counterexamples to induction are minimal, deterministic, and confirmed by direct evaluation."""

import itertools

import pytest
from proved import proof, refuted

from everyway.proofs.catalogue import THEOREMS, theory_variant
from everyway.proofs.induction import Outcome, Part, prove
from everyway.proofs.induction.counterexample import Disagreement, confirm_counterexample
from everyway.proofs.language import Specification, Structure, after, steps
from everyway.proofs.solver import SolverLimits
from everyway.proofs.theories.outbox import Message
from everyway.proofs.theories.two_phase_commit import Manager

NOTHING: frozenset[tuple[str, ...]] = frozenset()
ALONE = frozenset([("r1",)])


def test_a_prepared_participant_aborts():
    found = refuted("2pc", "abort-after-yes").counterexample
    names = ["working", "prepared", "committed", "aborted", "undecided", "noted", "prepared_sent"]
    names += ["commit_sent", "abort_sent"]
    before = dict.fromkeys(names, NOTHING) | {"prepared": ALONE, "prepared_sent": ALONE}
    assert found.before == Structure({Manager: ("r1",)}, before)
    assert found.step == "choose-to-abort(r = r1)"
    assert found.after == Structure({Manager: ("r1",)}, before | {"prepared": NOTHING, "aborted": ALONE})
    assert found.conjunct.name == "prepared-is-binding"
    assert found.instance == (("r", "r1"),)


@pytest.mark.slow
def test_two_disjoint_majorities_elect_two_leaders():
    found = refuted("raft", "half-quorum").counterexample
    assert found.action is None
    assert found.after is None
    assert found.before.relations["leader"] == {("s1", "t1"), ("s2", "t1")}
    assert found.before.relations["member"] == {("s1", "q2"), ("s2", "q1")}
    assert found.instance == (("c", "s1"), ("d", "s2"), ("t", "t1"))


@pytest.mark.slow
def test_the_highest_vote_matters_from_the_third_ballot_on():
    found = refuted("paxos", "adopt-any").counterexample
    sizes = {kind.word(): len(elements) for kind, elements in found.before.elements.items()}
    assert sizes == {"acceptor": 2, "majority": 1, "ballot": 3, "value": 2}
    assert found.step == "propose(b = b3, q = q1, m = b1, v = v1)"


@pytest.mark.slow
def test_goals_that_fail_come_first():
    found = proof("outbox", "acknowledge-first")
    assert [one.conjunct.name for one in found.refuted] == ["nothing-is-lost", "confirmed-is-kept"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "variant"), [("paxos", "adopt-any"), ("register", "half-quorum"), ("outbox", "delete-first")]
)
def test_no_tuple_can_be_removed_from_a_counterexample(name, variant):
    specification = theory_variant(THEOREMS[name].load(), variant, name).specification()
    found = refuted(name, variant).counterexample
    values = {v: e for v, (_, e) in zip(found.action.parameters, found.values, strict=True)}
    for relation, tuples in found.before.relations.items():
        for left_out in tuples:
            fewer = Structure(
                found.before.elements,
                {**found.before.relations, relation: tuples - {left_out}},
                found.before.functions,
            )
            with pytest.raises(Disagreement):
                confirm_counterexample(
                    specification, found.conjunct, fewer, found.action, values, specification.lemmas
                )


@pytest.mark.slow
def test_counterexamples_are_deterministic():
    specification = theory_variant(THEOREMS["paxos"].load(), "ignore-highest", "paxos").specification()
    again = prove(specification, SolverLimits(60.0)).refuted[0].counterexample
    first = refuted("paxos", "ignore-highest").counterexample
    assert (again.before, again.step, again.after) == (first.before, first.step, first.after)


def states(specification: Specification, elements: dict) -> list[Structure]:
    """Return every state over the given elements. This is feasible only for relations of arity 0 or 1."""
    rows = []
    for relation in specification.relations:
        tuples = list(itertools.product(*(elements[kind] for kind in relation.sorts)))
        rows.append([frozenset(c) for n in range(len(tuples) + 1) for c in itertools.combinations(tuples, n)])
    names = [relation.name for relation in specification.relations]
    return [Structure(elements, dict(zip(names, row, strict=True))) for row in itertools.product(*rows)]


@pytest.mark.slow
@pytest.mark.parametrize("variant", ["", *THEOREMS["outbox"].load().variants()])
def test_brute_force_finds_the_same_failures_for_one_message(variant):
    specification = theory_variant(THEOREMS["outbox"].load(), variant, "outbox").specification()
    found = set()
    for state in states(specification, {Message: ("m1",)}):
        if all(state.holds(lemma.formula) for lemma in specification.lemmas):
            for action, _, following in steps(specification, state):
                found |= {
                    (action.name, lemma.name)
                    for lemma in specification.lemmas
                    if not following.holds(lemma.formula)
                }
    failed = {
        (one.action.name, one.conjunct.name)
        for one in proof("outbox", variant).obligations
        if one.outcome is Outcome.REFUTED and one.part is Part.CONSECUTION
    }
    # Messages are independent, so one message is enough to show every failure.
    assert found == failed


def test_brute_force_finds_the_same_failures_for_one_resource_manager():
    specification = theory_variant(THEOREMS["2pc"].load(), "abort-after-yes", "2pc").specification()
    found = set()
    for state in states(specification, {Manager: ("r1",)}):
        if all(state.holds(lemma.formula) for lemma in specification.lemmas):
            for action, chosen, following in steps(specification, state):
                assert following == after(state, action, chosen)
                found |= {
                    (action.name, c.name) for c in specification.lemmas if not following.holds(c.formula)
                }
    assert found == {("choose-to-abort", "prepared-is-binding")}
