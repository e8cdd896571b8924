"""Proofs of plain Python protocols: what is proved, and above all what is not."""

import json
import typing
from dataclasses import InitVar, dataclass
from enum import StrEnum
from pathlib import Path
from typing import runtime_checkable

import pytest
from attrs import evolve, field, frozen
from party import Guest, Hello, Host, Party, attempt, nobody_greets, party, whole, with_host
from testkit.random_cases import CAMPAIGN

from everyway import Map, always, assume, durable, every_step, on, parameter, restart, volatile
from everyway.cli.target import find_target
from everyway.language import Network, Observer, UsageError, suspect
from everyway.proofs.api import ProofOutcome, faults_in, prove_protocol
from everyway.proofs.hints.paxos import HINTS
from everyway.proofs.protocols import prover
from everyway.proofs.protocols.attempt import Attempt
from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.translation.messages import Messages
from everyway.proofs.reports.protocol_proof import headline
from everyway.testing import AssumptionWarning, NotProved, PromiseViolated, assert_proved

HERE = Path(__file__).parent
FIRST_STAGE = prover.STAGES[0]

pytestmark = pytest.mark.usefixtures("short_walks", "without_growth_hint")


@pytest.fixture
def full_walks(short_walks, monkeypatch):
    """Restores the walks of the first stage, for a model of realistic size."""
    monkeypatch.setattr(prover, "STAGES", [FIRST_STAGE])


def test_a_correct_protocol_is_proved_for_all_sizes():
    proof = assert_proved(Party)
    (result,) = proof.promises
    assert repr(proof) == f"<proof of party: <{result.promise.name} proved>>"
    assert [(one.name, one.least, one.most) for one in result.attempt.ranges] == [("guests", 1, None)]


def counts_in_a_loop(self, seen, guest):
    count = 0
    for _ in seen:
        count += 1
    return count > 9


def changes_an_alias(self, seen, guest):
    found = set()
    alias = found
    alias |= seen
    return len(found) > 9


LARGE_BUGS = {
    "many seen": lambda self, seen, guest: len(seen) > 17,
    "one name": lambda self, seen, guest: guest == "g11",
    "the order of names": lambda self, seen, guest: "g1" < guest < "g2",
    "a method of names": lambda self, seen, guest: guest.endswith("9"),
    "the length of names": lambda self, seen, guest: len(guest) > 2,
    "a position": lambda self, seen, guest: sorted(seen)[-1] != max(seen, key=lambda one: int(one[1:])),
    "a remainder": lambda self, seen, guest: len(seen) % 12 == 0,
    "a counter": counts_in_a_loop,
    "an alias": changes_an_alias,
}


@pytest.mark.slow
@pytest.mark.parametrize("name", LARGE_BUGS)
def test_bugs_that_need_ten_nodes_or_more_are_not_proved(name):
    assert attempt(with_host(breaks=LARGE_BUGS[name])).obstacle in ("unreadable", "reachable", "undecided")


@dataclass(frozen=True)
class Scaled:
    number: int
    factor: InitVar[int]

    def __post_init__(self, factor):
        pass


@runtime_checkable
class HasSeen(typing.Protocol):
    seen: frozenset[str]


class Name(StrEnum):
    LATE = "g11"


def names_by_enum(self, _, guest):
    return self.become(is_broken=True).send(Name.LATE, Hello()) if len(self.guests) > 17 else None


def binds_late(self, seen, guest):
    tests = {k: lambda: len(seen) > 17 and k == 2 for k in (1, 2)}  # noqa: B023
    return tests[1]()


def stops_before_an_exception(self, seen, guest):
    small = [one for one in seen if one.endswith("9") and len(seen) < 9]
    return len(seen) > 17 and any(k == 0 or small[0] for k in (0, 1))


UNRAISED = {
    "an InitVar": {"breaks": lambda self, seen, guest: len(seen) > 17 and Scaled(1, 2).number == 1},
    "a structural type": {"breaks": lambda self, seen, guest: len(seen) > 17 and isinstance(self, HasSeen)},
    "an enum as a name": {"count": names_by_enum},
    "late binding": {"breaks": binds_late},
    "a lazy generator": {"breaks": stops_before_an_exception},
}


@pytest.mark.slow
@pytest.mark.parametrize("name", UNRAISED)
def test_no_path_that_python_takes_is_dropped(name):
    assert attempt(with_host(**UNRAISED[name])).obstacle in ("unreadable", "reachable", "undecided")


@always(name="whole")
def false(world):
    return False


def raises_when_large(world):
    assert len(world.nodes(Guest)) < 20
    return True


def one_odd_guest(self):
    return Party.nodes(self) | ({"g60": Host(frozenset())} if self.guests > 60 else {})


def two_starts(self):
    first = Party.nodes(self)
    return [first, first | {"host": Host(first["host"].guests, is_broken=self.guests > 50)}]


def described_when_large(self):
    return [whole if self.guests < 50 else evolve(always(lambda world: False, name="whole"), promise="No.")]


LARGE_DECLARATIONS = {
    "an evolved promise": {"promises": described_when_large},
    "a failing list of promises": {"promises": lambda self: [whole][: 1 if self.guests < 50 else [][0]]},
    "a second start": {"nodes": two_starts},
    "a field": {"host": lambda self, names: Host(frozenset(names), is_broken=self.guests > 50)},
    "a cap": {"host": lambda self, names: Host(frozenset(names[:50]))},
    "a class": {"nodes": one_odd_guest},
    "a promise": {"promises": lambda self: [whole if self.guests < 50 else false]},
    "a closure": {"promises": lambda self: [always(lambda world: self.guests < 50, name="small")]},
    "an assertion": {"promises": lambda self: [always(raises_when_large)]},
    "the network": {"network": property(lambda self: Network.SET if self.guests > 50 else Network.BAG)},
}


@pytest.mark.slow
@pytest.mark.parametrize("name", LARGE_DECLARATIONS)
def test_declarations_that_change_at_large_sizes_are_not_proved(name):
    assert attempt(party(**LARGE_DECLARATIONS[name])).obstacle in ("unreadable", "undecided")


@pytest.mark.slow
def test_a_bug_of_a_large_size_is_shown_at_that_size():
    protocol = with_host(breaks=lambda self, seen, guest: len(self.guests) == 23)
    (result,) = prove_protocol(protocol).promises
    found = result.attempt
    assert (found.obstacle, found.action, found.parameters) == ("undecided", "Host.count", (("guests", 23),))
    assert ("host.is_broken", "False", "True") in found.step
    assert found.omits_nodes
    assert (result.outcome, result.violation.system.protocol.guests) == (ProofOutcome.VIOLATED, 23)


@pytest.mark.slow
@pytest.mark.campaign
def test_a_bug_of_a_large_size_is_also_checked_with_faults():
    is_up = always(lambda world: len(world.nodes(Guest)) < 12 or world.is_up("host"), name="up")
    (result,) = prove_protocol(Party(), [is_up]).promises
    assert (result.outcome, faults_in(result.violation)) == (ProofOutcome.VIOLATED, {"crashes": 1})


def test_a_parameter_is_raised_to_the_numbers_in_the_step():
    found = Attempt(step=(("n", "1", "1"), ("P.seq", "15", "16")), parameters=(("n", 1), ("k", 2)))
    assert found.sizes_to_check() == [{"n": 1, "k": 2}, {"n": 17, "k": 2}, {"n": 1, "k": 17}]


def test_a_hint_that_is_not_proved_is_named():
    hint = always(lambda world: len(world.nodes(Guest)) < 30, name="small")
    assert attempt(Party(), hints=[hint]).reason.endswith("that the hint 'small' holds at the start.")


def test_a_promise_that_is_listed_only_at_large_sizes_is_not_proved():
    protocol = party(promises=lambda self: [whole, nobody_greets] if self.guests > 12 else [whole])
    with pytest.raises(NotProved, match="lists 'nobody greets' only for other parameters"):
        assert_proved(protocol)
    assert assert_proved(protocol, "whole").outcome is ProofOutcome.PROVED


@frozen
class Counting(Host):
    def breaks(self, seen, guest):
        return guest in self.seen


@frozen
class Hasty(Guest):
    def greet(self):
        return (step := super().greet()) and step.sending_first()


@frozen
class Forgetful(Guest):
    has_greeted: bool = volatile(False)


@frozen
class Restarting(Guest):
    @restart
    def again(self):
        return self.send("host", Hello())


@frozen
class Suspicious(Guest):
    @suspect
    def again(self, other):
        return self.send("host", Hello())


@frozen
class Doubling(Guest):
    def greet(self):
        return (step := super().greet()) and step.send(["host"], Hello())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("guest", "without", "is_proved"),
    [
        (Guest, [], False),
        (Guest, ["duplicates"], True),
        (Doubling, ["duplicates"], False),
        (Hasty, ["duplicates"], False),
        (Hasty, ["duplicates", "crashes"], True),
        (Forgetful, ["duplicates"], False),
        (Forgetful, ["duplicates", "restarts"], True),
        (Restarting, ["duplicates"], False),
        (Suspicious, ["duplicates", "crashes"], False),
        (Suspicious, ["duplicates", "suspicions"], False),
        (Suspicious, ["duplicates", "suspicions", "crashes"], True),
    ],
)
def test_a_message_arrives_once_only_without_the_faults_that_repeat_it(guest, without, is_proved):
    found = attempt(party(host_class=Counting, guest_class=guest), without=without)
    assert found.obstacle == ("" if is_proved else "reachable")


def test_a_set_network_repeats_messages_whatever_is_assumed():
    protocol = party(host_class=Counting, links={("host", "Guest"): "set"}, assumes=(assume(duplicates=0),))
    assert attempt(protocol).obstacle == "reachable"


@always
def greeting_is_somewhere(world):
    flying = {one.sender for one in world.in_flight(Hello)}
    return all(one.id in flying | world["host"].seen for one in world.nodes(Guest) if one.has_greeted)


@every_step
def greetings_stay(before, action, after):
    return all(
        b.has_greeted for a, b in zip(before.nodes(Guest), after.nodes(Guest), strict=True) if a.has_greeted
    )


@frozen
class Crashes(Observer):
    has_seen_one: bool = False

    def observe(self, event):
        return evolve(self, has_seen_one=True) if event.action.crashed else self


@always
def no_step_is_cut(world):
    return not world.observer("crashes").has_seen_one


@pytest.mark.slow
@pytest.mark.parametrize(
    ("promise", "guest", "without", "is_proved"),
    [
        (greeting_is_somewhere, Guest, ["losses", "crashes", "duplicates"], True),
        (greeting_is_somewhere, Guest, ["crashes", "duplicates"], False),
        (greeting_is_somewhere, Guest, ["losses", "duplicates"], False),
        (greetings_stay, Guest, [], True),
        (greetings_stay, Forgetful, [], False),
        (nobody_greets, Guest, [], False),
        (no_step_is_cut, Guest, [], False),
        (no_step_is_cut, Guest, ["crashes"], True),
    ],
)
def test_promises_about_messages_steps_and_observers(promise, guest, without, is_proved):
    protocol = party(guest_class=guest, observers=lambda self: {"crashes": Crashes()})
    assert attempt(protocol, promise, without=without).obstacle == ("" if is_proved else "reachable")


def test_large_constants_do_not_overflow_in_the_search():
    assert not attempt(with_host(breaks=lambda self, seen, _: len(seen) % 65536 > 2**53)).obstacle


@frozen
class Tallying(Host):
    total: int = durable(0)
    table: Map = durable(Map())

    @on(Hello)
    def count(self, _, guest):
        if guest not in self.seen:
            return self.become(seen=self.seen | {guest}, total=self.total + 1, table=self.table.put(guest, 1))


TALLIES = {
    "a counter": lambda host: host.total < len(host.guests) or host.seen == host.guests,
    "the size of a map": lambda host: len(host.table) < len(host.guests) or set(host.table) == host.guests,
}


@pytest.mark.slow
@pytest.mark.parametrize("name", TALLIES)
def test_a_full_count_shows_that_everybody_was_heard(name):
    promise = always(lambda world: TALLIES[name](world["host"]), name=name)
    assert attempt(party(host_class=Tallying), promise).obstacle == ""


def chained(self):
    names = ["g%d" % k for k in range(self.guests)]  # noqa: UP031
    links = list(zip(names, [*names[1:], None], strict=True))
    return dict(host=self.host(names), **{name: Guest(has_greeted=after is None) for name, after in links})


@pytest.mark.slow
def test_the_start_is_read_exactly_for_every_size():
    protocol = party(nodes=chained)
    has_last = always(lambda world: world[f"g{len(world.nodes(Guest)) - 1}"].has_greeted, name="last")
    has_first = always(lambda world: len(world.nodes(Guest)) < 9 or world["g0"].has_greeted, name="first")
    assert attempt(protocol, has_last).obstacle == ""
    assert attempt(protocol, has_first).obstacle == "undecided"


@frozen
class Converting(Host):
    is_broken: bool = field(default=False, converter=bool)


def test_classes_that_change_how_values_behave_are_refused():
    assert "Converting.is_broken, a field with a converter" in attempt(party(host_class=Converting)).reason
    assert "Host, which has its own __len__" in attempt(with_host(__len__=lambda self: 0)).reason


def test_a_wrong_translation_is_caught_by_the_explorer(monkeypatch):
    monkeypatch.setattr(Messages, "transmit", lambda *_: {})
    assert attempt(party(host_class=Counting)).obstacle == "audit"


def test_a_wrong_search_proves_nothing(monkeypatch):
    monkeypatch.setattr(prover.LemmaSearch, "run", lambda *_: {terms.TRUE: []})
    assert attempt(party(host_class=Counting)).obstacle == "undecided"


@pytest.mark.parametrize(
    "formula",
    [
        ["const", False, "Bool"],
        ["var", "x", "Bool"],
        ["app", "x) (assert false", "Bool"],
        "__import__('os')",
        [],
    ],
)
def test_saved_lemmas_are_not_trusted(formula):
    entry = json.loads(json.dumps({"needs": [[1], [1]], "lemmas": [{"formula": formula}]}))
    assert attempt(party(host_class=Counting), saved={"whole": entry}).obstacle == "reachable"


def test_a_size_without_nodes_of_a_class_is_not_claimed():
    @frozen
    class Optional(Party):
        guests: int = parameter(2, at_least=0)

    assert [(one.least, one.excluded) for one in attempt(Optional()).ranges] == [(1, (0,))]


def test_assert_proved_raises_with_the_counterexample():
    with pytest.raises(PromiseViolated, match="'whole' is violated with 1 duplicate") as failure:
        assert_proved(party(host_class=Counting))
    assert len(failure.value.trace.steps) == 4
    with pytest.raises(PromiseViolated, match="'nobody greets' is violated"):
        assert_proved(Party, "nobody-greets", without="crashes")
    with pytest.raises(UsageError, match="lists another promise called 'whole'"):
        assert_proved(Party, false)


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "promises"),
    [
        ("2pc", ["agreement"]),
        ("gray-lamport", []),
        *(
            (str(HERE / f"user_models/{name}.py"), [])
            for name in ("token_ring", "log_shipping", "cache_invalidation")
        ),
    ],
    ids=lambda value: Path(value).stem if isinstance(value, str) else "",
)
@pytest.mark.usefixtures("full_walks")
def test_unmodified_models_are_proved(name, promises):
    assert assert_proved(find_target(name), *promises).outcome is ProofOutcome.PROVED


@pytest.mark.slow
@pytest.mark.parametrize(
    "variant", ["commit-on-majority", pytest.param("participant-log-lost", marks=CAMPAIGN)]
)
@pytest.mark.usefixtures("full_walks")
def test_wrong_variants_are_not_proved(variant):
    assert attempt(find_target("2pc", variant)(), "agreement").obstacle == "reachable"


@pytest.mark.slow
@pytest.mark.campaign
def test_rafts_election_safety_is_proved_from_saved_lemmas(monkeypatch):
    monkeypatch.setattr(prover, "STAGES", ())
    with pytest.warns(
        AssumptionWarning,
        match=r"saved lemmas, unless line \d+ raises \(raft.py\) or line [\d, ]+ or \d+ raises \(raft_server.py\)",
    ):
        proof = assert_proved(find_target("raft"), "election safety", lemmas=HERE / "raft_lemmas.json")
    attempt = proof.promises[0].attempt
    assert attempt.is_repeated
    assert {Path(file).name for file, _ in attempt.unchecked} == {"raft.py", "raft_server.py"}


@pytest.mark.slow
@pytest.mark.campaign
def test_paxos_agrees_with_the_supplied_hints(monkeypatch):
    monkeypatch.setattr(prover, "STAGES", ())
    (result,) = assert_proved(find_target("paxos"), "agreement").promises
    assert (
        headline(result) == "proved for acceptors ≥ 1, proposers ≥ 1 and learners ≥ 1, with 10 supplied hints"
    )


@pytest.mark.campaign
@pytest.mark.slow
def test_the_hints_of_paxos_do_not_prove_a_wrong_variant(monkeypatch):
    monkeypatch.setattr(prover, "STAGES", ())
    protocol = find_target("paxos", "promise-not-stored")()
    # With less than the default effort, z3 may fail to show that the promise follows from its hints.
    proof = prove_protocol(protocol, ["agreement"], hints=HINTS["agreement"], checks_first=False)
    found = proof.promises[0].attempt
    assert found.reason.endswith("the hint 'promises are kept' holds after CarelessAcceptor.promise.")


@always
def greeting_was_sent(world):
    senders = {sent.sender for sent in world.in_flight(Hello)}
    return all(guest.id in senders for guest in world.nodes(Guest) if guest.has_greeted)


@frozen
class Choosy(Guest):
    def greet(self):
        return self.become(has_greeted=True).send([name for name in ["host"] if len(self.id) < 3], Hello())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("network", "guest", "without", "is_proved"),
    [
        (Network.SET, Guest, ["crashes"], True),
        (Network.SET, Guest, [], False),
        (Network.SET, Choosy, ["crashes"], False),
        (Network.BAG, Guest, ["crashes", "losses"], False),
    ],
)
def test_a_promise_can_require_a_message_only_where_none_is_lost(network, guest, without, is_proved):
    protocol = party(network=network, guest_class=guest)
    assert (attempt(protocol, greeting_was_sent, without=without).obstacle == "") == is_proved


def test_in_a_hint_every_message_that_was_sent_is_in_flight():
    assert attempt(Party(), hints=[greeting_was_sent]).obstacle == ""
