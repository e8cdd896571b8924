"""A handler that is not a pure function of its state and message is detected and named."""

import itertools
import random
import time
import weakref
from datetime import datetime
from functools import cache
from types import SimpleNamespace
from uuid import uuid4

import pytest
from attrs import field, frozen

from everyway import (
    Message,
    ModelError,
    Node,
    NodeId,
    Protocol,
    System,
    check,
    choice,
    on,
    volatile,
)
from everyway.language.purity.determinism import instrumented_code


@frozen
class Note(Message):
    text: str = "hello"


@frozen
class Talker(Node):
    peers: frozenset[NodeId] = frozenset({"A", "B", "C", "D"})
    said: int = volatile(0)


@frozen
class Four(Protocol):
    """Four nodes of one class."""

    kind: type = Talker

    def nodes(self):
        return {name: self.kind() for name in "ABCD"}


def complaint(kind):
    """Return the error message of a check on a node class."""
    with pytest.raises(ModelError) as caught:
        check(Four(kind))
    return str(caught.value)


def test_a_handler_that_assigns_to_self_gets_the_advice_to_use_become():
    class Assigning(Talker):
        @choice
        def speak(self):
            self.said = 1

    text = complaint(Assigning)
    assert "Assigning.speak (on choice, at node A)" in text
    assert "test_determinism.py" in text
    assert "self.become(" in text


def test_a_handler_that_mutates_its_state_is_reported_with_the_field():
    class Forcing(Talker):
        @choice
        def speak(self):
            object.__setattr__(self, "said", 7)

    text = complaint(Forcing)
    assert "Forcing.speak (on choice, at node A)" in text
    assert "field said: from 0 to 7" in text


def test_a_handler_that_changes_the_message_is_refused():
    class Forging(Talker):
        @choice
        def speak(self):
            if self.id == "A" and not self.said:
                return self.become(said=1).send("B", Note())

        @on(Note)
        def hear(self, note):
            object.__setattr__(note, "text", "forged")

    text = complaint(Forging)
    assert "Forging.hear (on Note, at node B)" in text
    assert "changed the message" in text


def test_a_random_handler_is_refused():
    dice = random.Random(1)

    class Gambling(Talker):
        @choice
        def speak(self):
            return self.become(said=dice.randrange(10**9))

    text = complaint(Gambling)
    assert "Gambling.speak (on choice, at node A)" in text
    assert "returned something else for the same arguments" in text
    assert "no randomness" in text


def test_a_handler_that_counts_its_calls_is_refused():
    calls = itertools.count()

    class Counting(Talker):
        @choice
        def speak(self):
            return self.send("B", Note(str(next(calls))))

    assert "returned something else" in complaint(Counting)


def test_a_handler_that_answers_only_once_is_refused():
    asked = []

    class Shy(Talker):
        @choice
        def speak(self):
            asked.append(self.id)
            return self.become(said=1) if len(asked) == 1 else None

    assert "returned something else" in complaint(Shy)


def test_a_handler_that_depends_on_identity_is_refused():
    class Vain(Talker):
        @choice
        def speak(self):
            return self.become(said=id(self))

    assert "no object identity" in complaint(Vain)


@frozen
class Choosing(Talker):
    @choice
    def speak(self):
        return self.send(next(iter(self.peers)), Note())


@frozen
class Offering(Talker):
    @choice
    def speak(self):
        for peer in self.peers:
            yield self.send(peer, Note())
            break


@frozen
class Listing(Talker):
    @choice
    def speak(self):
        return self.send(list(self.peers), Note())


@pytest.mark.parametrize("kind", [Choosing, Offering, Listing])
def test_a_handler_that_relies_on_the_order_of_a_set_is_refused_whatever_the_hash_seed(kind):
    # The second call reverses the order, so this does not depend on the strings' hashes.
    text = complaint(kind)
    assert f"{kind.__name__}.speak (on choice, at node A)" in text
    assert "no iteration over a set without sorting it" in text


def test_a_set_inside_a_tuple_or_a_message_is_reordered_too():
    @frozen
    class Crowd(Message):
        names: tuple[frozenset[str], int] = (frozenset({"x", "y"}), 1)

    class Nested(Talker):
        @choice
        def speak(self):
            if self.id == "A" and not self.said:
                return self.become(said=1).send("B", Crowd())

        @on(Crowd)
        def hear(self, crowd):
            return self.send("C", Note(next(iter(crowd.names[0]))))

    assert "Nested.hear (on Crowd, at node B)" in complaint(Nested)


SORTED = frozenset({"A", "B", "C", "D"})


def first_of(names):
    for name in names:
        return name
    return ""


def head(names):
    first, *_ = names
    return first


@pytest.mark.parametrize(
    "pick",
    [
        lambda self: next(iter(self.peers - {self.id})),
        lambda self: next(iter({"Z"} | self.peers)),
        lambda self: set(self.peers).pop(),
        lambda self: max(self.peers, key=len),
        lambda self: sorted(self.peers, key=len)[1],
        lambda self: list(self.peers)[2],
        lambda self: [*self.peers][1],
        lambda self: [peer for peer in self.peers if peer != "A"][1],
        lambda self: "".join({peer.lower() for peer in self.peers}),
        lambda self: f"{self.peers - {'A'}}",
        lambda self: next(iter(SORTED)),
        lambda self: next(iter(dict.fromkeys(sorted(self.peers)).keys() - {"A"})),
        lambda self: first_of(self.peers),
        lambda self: head(self.peers),
        lambda self: sorted(self.peers, key=hash)[0],
        lambda self: hash(self.id) % 1000,
    ],
)
def test_dependence_on_the_hash_seed_is_refused_under_every_seed(pick):
    class Picking(Talker):
        picked: object = volatile("")

        @choice
        def speak(self):
            return self.become(said=1).send("B", Note(str(pick(self)))) if not self.said else None

    assert "returned something else for the same arguments" in complaint(frozen(Picking))


@pytest.mark.parametrize(
    ("ask", "words"),
    [
        (lambda: time.time() > 0, "time.time()"),
        (lambda: datetime.now().year > 0, "datetime.now()"),
        (lambda: random.random() < 2, "random.random()"),
        (lambda: bool(uuid4()), "uuid.uuid4()"),
    ],
)
def test_clocks_and_randomness_are_refused_even_if_the_result_repeats(ask, words):
    class Asking(Talker):
        @choice
        def speak(self):
            return self.become(said=1) if ask() else None

    assert f"test_determinism.py, line {ask.__code__.co_firstlineno}, calls {words}" in complaint(Asking)


class Lock:
    owner = ""


LOCK = Lock()
TABLE = {}


def around():
    owner = ""

    def take(name):
        nonlocal owner
        owner = owner or name
        return owner == name

    return take


def by_object(name):
    LOCK.owner = LOCK.owner or name
    return LOCK.owner == name


BOARD = SimpleNamespace(color="red", height=2, owner="")


def by_last_attribute(name):
    BOARD.owner = BOARD.owner or name
    return BOARD.owner == name


def by_default(name, owners=[]):  # noqa: B006
    owners.append(name)
    return owners[0] == name


def by_attribute(name):
    by_attribute.owner = getattr(by_attribute, "owner", name)
    return by_attribute.owner == name


@pytest.mark.parametrize(
    ("take", "words"),
    [
        (lambda name: TABLE.setdefault("owner", name) == name, "the global variable 'TABLE'"),
        (around(), "the variable 'owner' around"),
        (by_object, "the global variable 'LOCK'"),
        (by_last_attribute, "the global variable 'BOARD'"),
        (by_default, "the default of by_default's argument 'owners'"),
        (by_attribute, "an attribute of the function by_attribute"),
    ],
)
def test_mutable_data_outside_the_state_is_refused(take, words):
    # The first caller keeps the lock forever, so repeating any single call gives the same result.
    class Locking(Talker):
        @choice
        def speak(self):
            return self.become(said=1) if take(self.id) and not self.said else None

    text = complaint(Locking)
    assert words in text
    assert "must be part of the state" in text


def test_constants_and_pure_caches_are_allowed():
    peers_of = {name: tuple(sorted(set("ABCD") - {name})) for name in "ABCD"}

    @cache
    def next_of(name):
        return peers_of[name][0]

    class Looking(Talker):
        @choice
        def speak(self):
            if not self.said:
                return self.become(said=1).send(next_of(self.id), Note())

    assert check(Four(Looking)).is_complete


def test_a_weak_reference_to_a_value_is_not_a_change():
    @frozen
    class Manners:
        text: str = "hello"

    class Polite(Talker):
        manners = Manners()

        @choice
        def talk(self):
            if not self.said:
                return self.become(said=1).send(self.peers, Note(self.manners.text))

    system = System(Four(Polite))
    reference = weakref.ref(Polite.manners)
    assert list(system.steps(next(iter(system.initial()))))
    system.confirm()
    assert reference() is Polite.manners


def test_what_does_not_depend_on_the_order_of_a_set_is_allowed():
    class Careful(Talker):
        @choice
        def speak(self):
            if not self.said:
                others = self.peers - {self.id}
                first = min(others)
                sure = len(others) == 3 and all(peer in self.peers for peer in others) and max(others) > first
                return self.become(said=1).send(others, Note(",".join(sorted(others)))) if sure else None

    report = check(Four(Careful))
    assert report.statistics.states > 1
    assert report.is_complete


@pytest.mark.parametrize("order", list(itertools.permutations([0, 8, 16])))
def test_equal_sets_of_receivers_make_equal_steps_in_whatever_order_they_were_filled(order):
    # Small integers hash to themselves, so 0, 8 and 16 collide in a small set and keep their insertion order.
    class Number(int):
        def __repr__(self):
            return f"{int(self)}"

    talker = Talker(id="A")
    assert talker.send(set(map(Number, order)), Note()) == talker.send(
        {Number(0), Number(8), Number(16)}, Note()
    )


def test_a_generator_handler_is_run_to_its_end():
    class Lazy(Talker):
        @choice
        def speak(self):
            if not self.said:
                yield self.become(said=1)
                yield self.become(said=2)
                raise LookupError("the end")

    assert "raised LookupError: the end" in complaint(Lazy)


@frozen
class Private(Node):
    _hidden: int = field(default=3, alias="hidden")
    peers: frozenset[NodeId] = frozenset({"A", "B"})

    @choice
    def speak(self):
        if self._hidden:
            return self.send(self.peers, Note())


def test_private_fields_are_no_obstacle():
    system = System(Four(Private))
    assert len(list(system.steps(next(iter(system.initial()))))) == 4


def test_instrumentation_preserves_the_line_number_of_an_error(tmp_path):
    file = tmp_path / "chained.py"
    file.write_text(
        'def chained():\n    return (\n        "a"\n        .upper()\n        .index("b")\n    )\n'
    )
    space = {}
    exec(compile(file.read_text(), str(file), "exec"), space)
    chained, lines = space["chained"], []
    for code in (chained.__code__, instrumented_code(chained)):
        chained.__code__ = code
        with pytest.raises(ValueError, match="substring") as error:
            chained()
        lines.append(next(one.lineno for one in error.traceback if one.name == "chained"))
    assert lines[0] == lines[1] == 4  # pytest counts from 0
