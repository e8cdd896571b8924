"""What keeps a false "proved" away: the goals about exceptions, the exact range, and the audit."""

from ast import literal_eval

import pytest
import random_protocols
from attrs import Factory, field, frozen, validators
from party import Guest, Hello, Host, Party, attempt, party, whole, with_host

from everyway import Map, Network, Node, Protocol, always, choice, durable, on, parameter
from everyway.proofs.api import prove_protocol
from everyway.proofs.protocols import prover
from everyway.proofs.protocols.attempt import Subject
from everyway.proofs.protocols.audit.encoding import Mismatch
from everyway.proofs.protocols.prover import Settings
from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.interpreter import prelude
from everyway.proofs.protocols.trusted.interpreter.prelude import kernel
from everyway.proofs.protocols.trusted.paths import Paths
from everyway.proofs.protocols.trusted.translation import translation
from everyway.proofs.reports.protocol_proof import advice, headline


@pytest.fixture(autouse=True)
def _no_search(monkeypatch):
    """These proofs need no lemmas."""
    monkeypatch.setattr(prover.LemmaSearch, "run", lambda *_: {})
    monkeypatch.setattr(prover, "STAGES", prover.STAGES[:1])


def asserts(self, seen, guest):
    assert len(seen) < 12
    return False


def unpacks(self, seen, guest):
    _, _ = (1, 2) if len(seen) < 12 else (1, 2, 3)
    return False


def removes(self, seen, guest):
    answers = {True}
    answers.remove(len(seen) < 12)
    return False


RAISING = [
    ("AssertionError", asserts),
    ("ValueError", unpacks),
    ("KeyError", removes),
    ("IndexError", lambda self, seen, guest: range(100)[len(seen)] < 0),
    ("ZeroDivisionError", lambda self, seen, guest: [1 // (len(seen) - 12)] == []),
    ("TypeError", lambda self, seen, guest: (1 if len(seen) < 12 else None) < 0),
]


@pytest.mark.parametrize(("exception", "breaks"), RAISING, ids=[name for name, _ in RAISING])
def test_a_step_that_raises_at_a_large_size_is_not_proved(exception, breaks):
    found = attempt(with_host(breaks=breaks))
    assert found.subject is Subject.EXCEPTION
    assert f"Host.count cannot raise {exception} (test_fail_closed.py, line " in found.reason


def test_an_exception_that_the_interpreter_lacks_is_found_by_the_audit(monkeypatch):
    monkeypatch.setattr(Paths, "may_raise", lambda *_: None)
    found = attempt(with_host(breaks=lambda self, seen, guest: len(seen) > 11 and [seen | [guest]] == []))
    assert found.obstacle == "raises"


UNMODELLED = {
    "a divisor": lambda self, seen, guest: [100 // (len(seen) * len(seen) - 49)] == [],
    "a substring": lambda self, seen, guest: ["g0 g1 g2 g3".index(guest)] == [],
    "a conversion": lambda self, seen, guest: [int(guest[1:])] == [],
    "a format": lambda self, seen, guest: [f"{len(seen) if len(seen) < 70 else None:d}"] == [],
    "a join": lambda self, seen, guest: [",".join([guest if len(seen) < 70 else None])] == [],
    "an order": lambda self, seen, guest: [sorted([*seen, guest if len(seen) < 70 else None])] == [],
    "a sum": lambda self, seen, guest: [sum(2 if len(seen) < 70 else None for _ in seen)] == [],
}


@pytest.mark.parametrize("name", UNMODELLED)
def test_an_unmodelled_operation_that_may_raise_is_not_proved(name):
    found = attempt(with_host(breaks=UNMODELLED[name]))
    assert found.obstacle == "unchecked"
    assert f"test_fail_closed.py, line {UNMODELLED[name].__code__.co_firstlineno}." in found.reason


def makes_labels(self, seen, guest):
    area = len(seen) * len(seen) + 1
    return [f"{area // 2:03d} {seen!r}" + ", ".join(sorted(seen)).upper()] == []


def raises_on_no_path(self, seen, guest):
    return len(seen) < 1 and ["abc".index(guest)] == []


@pytest.mark.slow
@pytest.mark.parametrize("breaks", [makes_labels, raises_on_no_path])
def test_unmodelled_operations_that_cannot_raise_leave_no_condition(breaks):
    found = attempt(with_host(breaks=breaks))
    assert (found.obstacle, found.unchecked) == ("", ())


@frozen
class Listing(Host):
    order: tuple = durable(())

    @on(Hello)
    def count(self, _, guest):
        if guest not in self.seen:
            order = (*self.order, guest)
            return self.become(seen=self.seen | {guest}, order=order, is_broken=self.breaks(order, guest))


def asserts_on_several_lines(self, order, guest):
    assert len(order) != max(
        3,
        2,
    )
    return False


def test_a_step_that_may_raise_has_the_line_of_the_operation_and_shows_tuples():
    host = type("Listing", (Listing,), {"__slots__": (), "breaks": asserts_on_several_lines})
    found = attempt(party(host_class=host))
    assert f"line {asserts_on_several_lines.__code__.co_firstlineno + 1})" in found.reason
    (order,) = [literal_eval(after) for name, _, after in found.step if name == "host.order"]
    assert (type(order), len(order)) == (tuple, 2)


def with_forgotten_list(monkeypatch, breaks):
    monkeypatch.setattr(translation, "_WORK_PER_STEP", 0)
    return party(host_class=type("Listing", (Listing,), {"__slots__": (), "breaks": breaks}))


def holds_by_raising(self, order, guest):
    if len(self.seen) > 70:
        return order[len(order)] != guest
    return False


def test_a_line_that_is_left_open_cannot_keep_a_promise_by_raising(monkeypatch):
    found = attempt(with_forgotten_list(monkeypatch, holds_by_raising))
    assert found.reason == "z3 could not show for all sizes that the promise holds after Listing.count."


def test_a_line_that_raises_in_a_random_run_is_not_left_open(monkeypatch):
    protocol = with_forgotten_list(monkeypatch, lambda self, order, guest: ["abc"[len(order)]] == [])
    assert attempt(protocol).obstacle == "raises"


@frozen
class Validating(Host):
    total: int = field(default=0, validator=validators.le(11))


def test_a_validator_that_may_reject_a_value_is_refused():
    assert "Validating.total, a field with a validator" in attempt(party(host_class=Validating)).reason


@frozen
class Idle(Node):
    label: object = None

    @choice
    def wait(self):
        return self.stay()


@always
def trivial(world):
    return True


@frozen
class Sized(Protocol):
    size: int = parameter(2)
    spare: int = parameter(1, at_least=0, no_more_than=5)

    def nodes(self):
        return {f"n{k}": Idle(self.label(k)) for k in range(self.size)}

    def label(self, k):
        return k

    def promises(self):
        return [trivial]


def needs_spares(self, k):
    assert self.spare < self.size


@pytest.mark.parametrize(
    ("label", "scope"),
    [
        (lambda self, k: k, "size ≥ 1 and 0 ≤ spare ≤ 5"),
        (lambda self, k: (7, 8, 9, 6)[k], "1 ≤ size ≤ 4 and 0 ≤ spare ≤ 5"),
        (needs_spares, "size ≥ 1 and 0 ≤ spare ≤ 5, where spare < size"),
        (lambda self, k: "abcd"[k], "size ≥ 1 and 0 ≤ spare ≤ 5, where nodes() succeeds"),
    ],
)
def test_the_headline_has_the_exact_range(label, scope):
    (result,) = prove_protocol(type("Sized", (Sized,), {"label": label})(), checks_first=False).promises
    assert headline(result) == f"proved for {scope}, without lemmas"


def test_observers_that_fail_at_a_large_size_are_refused():
    found = attempt(party(observers=lambda self: {} if self.guests < 70 else 1 // 0))
    assert "observers(), which may raise for some parameters" in found.reason


@frozen
class Named(Party):
    names: tuple = Factory(lambda self: tuple(f"g{k}" for k in range(self.guests)), takes_self=True)


def test_a_default_that_is_computed_from_a_parameter_is_refused():
    assert "names, whose default is computed from the parameters" in attempt(Named()).reason
    assert prove_protocol(Named(), settings=Settings(fixed=["guests"])).promises[0].attempt.ranges == ()


@frozen
class Quorate(Party):
    quorum: int = Factory(lambda self: self.guests, takes_self=True)

    def promises(self):
        return [always(lambda world: len(world["host"].seen) <= self.quorum, name="bounded")]


def test_small_checks_compute_an_integer_default_again():
    (result,) = prove_protocol(Quorate()).promises
    assert result.violation is None
    assert "quorum, whose default is computed from the parameters" in result.attempt.reason
    (result,) = prove_protocol(Quorate(quorum=1), settings=Settings(fixed=["quorum"])).promises
    assert result.violation.system.protocol == Quorate(guests=2, quorum=1)


def is_never_compared(self, seen, guest):
    if guest.endswith("123456"):
        return bool(seen - seen)
    return False


@pytest.mark.slow
def test_a_proof_is_withheld_while_a_line_has_not_been_compared(monkeypatch):
    monkeypatch.setattr("everyway.proofs.protocols.audit.campaign._PATIENCE_FOR_MISSING_LINES", 20)
    found = attempt(with_host(breaks=is_never_compared))
    assert (found.obstacle, found.source) == ("uncompared", "return bool(seen - seen)")


@frozen
class Ticketing(Host):
    tickets: Map = durable(Map(default=0))

    @on(Hello)
    def count(self, _, guest):
        is_broken = len(self.tickets) > 6 and dict(self.tickets) == dict(self.tickets.items())
        return self.become(tickets=self.tickets.put(guest, 1), is_broken=is_broken)


def joined(xs):
    return sum([[x] for x in xs], [])  # noqa: RUF017


def adds_a_count(xs, start=0):
    return start + len([0 for x in xs if x])


def test_the_audit_catches_a_dict_that_keeps_the_default_of_a_map(monkeypatch):
    def faulty(entries):
        if kernel.kind(entries) is Map:
            return kernel.shuffled(entries.items(), dict, entries.default)
        return prelude._dict(entries)

    assert attempt(party(host_class=Ticketing)).obstacle == "undecided"
    monkeypatch.setitem(prelude.FUNCTIONS, dict, faulty)
    assert attempt(party(host_class=Ticketing)).obstacle == "audit"


def test_the_audit_catches_items_of_a_map_without_the_default(monkeypatch, tmp_path):
    module = random_protocols.load("(a, 0) in table.items() and a not in table", tmp_path / "map_items.py")
    assert random_protocols.is_wrong(module)
    assert random_protocols.answer(module) == "not proved"
    monkeypatch.setitem(prelude.METHODS, (Map, "items"), lambda table: kernel.shuffled(kernel.pairs(table)))
    with pytest.raises(Mismatch, match="is missing in the state"):
        random_protocols.answer(module)


def test_an_exception_of_a_faulty_builtin_proves_nothing(monkeypatch):
    monkeypatch.setitem(prelude.FUNCTIONS, sum, adds_a_count)
    found = attempt(with_host(breaks=lambda self, seen, _: len(seen) > 11 and bool(joined(seen))))
    assert found.reason == "z3 could not show for all sizes that the promise holds after Host.count."


@pytest.mark.campaign
@pytest.mark.slow
def test_no_random_protocol_with_a_bug_above_a_size_is_proved(tmp_path):
    results = list(random_protocols.results(5, 1, tmp_path))
    assert [condition for condition, is_wrong, answer in results if is_wrong and answer == "proved"] == []
    assert {(is_wrong, answer) for _, is_wrong, answer in results} >= {
        (True, "not proved"),
        (False, "proved"),
    }


def test_a_failed_lemma_of_the_prover_casts_no_doubt_on_the_promise(monkeypatch):
    lemma = terms.size("Guest g#") < 30
    monkeypatch.setattr(prover.LemmaSearch, "run", lambda *_: {lemma: []})
    (result,) = prove_protocol(Party(), checks_first=False).promises
    assert result.attempt.reason == (
        "z3 could not show for all sizes that the prover's own lemma `#Guest < 30` holds at the start."
    )
    assert advice(Party(), result)[0].endswith("so this says nothing against the promise.")


@frozen
class Writer(Node):
    limit: int
    is_broken: bool = durable(False)

    @choice
    def write(self):
        return self.become(is_broken=self.limit == 1400)


@frozen
class Writing(Protocol):
    network = Network.FIFO
    limit: int = parameter(2)

    def nodes(self):
        return {"host": Writer(self.limit)}

    def promises(self):
        return [whole, always(lambda world: world["host"].limit != 1400, name="usual")]


def test_a_large_parameter_that_adds_no_nodes_is_checked():
    (result,) = prove_protocol(Writing(), ["whole"]).promises
    assert result.violation.system.protocol == Writing(limit=1400)
    assert not result.attempt.omits_nodes


def test_the_advice_for_a_broken_start_asks_for_no_lemma():
    (result,) = prove_protocol(Writing(), ["usual"], checks_first=False).promises
    assert advice(Writing(), result) == [
        "No lemma can help. To look for such a start, try `everyway check` with --limit 1400, and at larger sizes."
    ]


@always
def guests_exist(world):
    return bool(world.nodes(Guest))


def test_a_promise_that_no_step_affects_is_proved():
    assert attempt(Party(), guests_exist).obstacle == ""


@always
def asserts_wholeness(world):
    assert not world["host"].is_broken


def asserting_closure(self):
    def stays_whole(world):
        assert not world["host"].is_broken

    return [always(stays_whole)]


@pytest.mark.parametrize("promises", [lambda self: [asserts_wholeness], asserting_closure])
@pytest.mark.parametrize(
    ("breaks", "obstacle"),
    [(lambda self, seen, _: False, ""), (lambda self, seen, _: len(seen) > 70, "undecided")],
)
def test_a_promise_of_asserts_is_proved_only_if_none_fails(promises, breaks, obstacle):
    assert (
        attempt(party(host_class=with_host(breaks=breaks).host_class, promises=promises)).obstacle == obstacle
    )
