"""A condition that can never be true, or never false, gets a notice with its line. Other conditions get none."""

import json
from collections import Counter
from enum import Enum, IntEnum, StrEnum
from functools import cache
from inspect import unwrap
from typing import Any

import pytest
from attrs import frozen
from testkit.one_search import one_search
from typer.testing import CliRunner

import everyway as ew
from everyway import Map, Message, ModelError, Node, Protocol, Shared, UsageError, durable
from everyway.cli.program import app
from everyway.code import client, service
from everyway.invariants.machinery.property import claim_of
from everyway.invariants.quantified import every, every_pair
from everyway.testing import CounterexampleFound, assert_holds


class Phase(Enum):
    IDLE = "idle"
    WAITING = "waiting"
    INSIDE = "inside"


class Vote(Enum):
    YES = 1
    NO = 2


class Level(IntEnum):
    LOW = 0
    HIGH = 1


class Colour(StrEnum):
    RED = "red"


class Suit(StrEnum):
    CLUBS = "clubs"


class Request(Message): ...


class Grant(Message): ...


class Refusal(Message): ...


class Anything:
    def __eq__(self, other):
        return isinstance(other, Vote)

    __hash__ = object.__hash__


@frozen
class Client(Node):
    phase: Phase = durable(Phase.IDLE)
    is_inside: bool = durable(False)
    entries: int = durable(0)
    log: tuple[int, ...] = durable(())
    vote: Vote | None = durable(None)
    result: int | str = durable(0)
    ticket: int = durable(None)  # the annotation is wrong
    payload: Any = durable(0)
    level: Level = durable(Level.LOW)
    colour: Colour = durable(Colour.RED)
    rank: Level = durable(Level.LOW)

    @ew.choice
    def ask(self):
        if self.phase is Phase.IDLE:
            return self.become(phase=Phase.WAITING).send("server", Request())

    @ew.on(Grant)
    def enter(self):
        if self.entries > 5:
            return self.become(result="overflow", payload="overflow", level=None, rank=self.rank + 2)
        return self.become(
            phase=Phase.INSIDE, is_inside=True, ticket=1, entries=1, log=(1,), result=1, payload=1
        )

    def is_calm(self):
        return not self.is_inside

    def has_slip(self):
        return self.phase == "inside"


@frozen
class Server(Node):
    granted: frozenset[str] = durable(frozenset())
    holder: str | None = durable(None)
    counts: Map[str, int] = durable(Map(default=0))
    flags: frozendict[str, bool] = durable(frozendict(is_open=True))

    @ew.on(Request)
    def grant(self, request, sender):
        counts = self.counts.put(sender, 1)
        return self.become(granted=self.granted | {sender}, holder=sender, counts=counts).send(
            sender, Grant()
        )


@frozen
class Lock(Protocol):
    def nodes(self):
        return {"a": Client(), "b": Client(), "server": Server()}


DONE = "done"


@frozen
class Flags(Shared):
    def variables(self):
        return {
            "pc": ew.each([0, 1], Phase.IDLE),
            "place": ew.each(["p", "q"], "out"),
            "wants": ew.each(["p", "q"], False),
            "step": 0,
            "turn": 0,
            "queue": (),
            "owner": None,
            "last": None,
        }

    @ew.action(i=[0, 1])
    def enter(self, now, i):
        if now.pc[i] is Phase.IDLE:
            now.pc[i], now.turn, now.queue, now.step = Phase.INSIDE, i, (*now.queue, i), now.step + 1
            now.place["pq"[i]], now.wants["pq"[i]] = "critical", True
            now.last = Phase.INSIDE
        if now.turn == 7:
            now.turn = f"error {now.turn}"
            now.last = None
            now.step, now.owner, now.place["p"] = DONE, "p", -1


def clients(world):
    return world.nodes(Client)


def is_grant(message):
    return isinstance(message, Grant)


def is_alone(world):
    return sum(one.is_inside for one in clients(world)) <= 1


def with_reason(node):
    return not node.is_inside, "it is inside"


def true_or_reason(node):
    return not node.is_inside or "it is inside"


def negates_a_tuple(world):
    return not (world["a"].is_inside, "a is inside")


def uses_a_generator_by_name(world):
    inside = (one for one in clients(world) if one.is_inside)
    if inside:
        return True


def matches_an_envelope(world):
    for one in world.in_flight():
        match one:
            case Grant():
                return False


def matches_a_string(world):
    match world["a"].phase:
        case "waiting":
            return False


def matches_a_pair(world):
    match world["a"].phase, world["b"].phase:
        case ("inside", _):
            return False


def matches_a_keyword(world):
    match world["a"]:
        case Client(phase="inside"):
            return False


@cache
def is_anybody_inside(world):
    return any(one.phase == "inside" for one in clients(world))


def count_in(world, phase):
    return sum(one.phase is phase for one in clients(world))


def name_of(node):
    return node.id if isinstance(node, Node) else node


def with_optional_function(world, extra=is_alone):
    return extra(world) if extra else True


def matches_messages(world):
    for one in world.in_flight():
        match one.message:
            case Refusal() | Grant():
                return one.to[:1], "x"[0:1]


def flags_of_live_clients(world):
    return [one.is_inside for one in world.live(Client)]


def removes_the_flags(world):
    flags = [one.is_inside for one in clients(world)]
    while not world.is_up("a") and any(flags):
        flags.pop()
    return not flags


def promise_with(condition):
    """Return a promise that holds whatever the condition returns. It is named after the condition's line."""
    code = unwrap(condition).__code__
    kind = ew.always if code.co_argcount == 1 else ew.every_step
    return kind(lambda *states: (condition(*states), True)[1], name=f"at {code.co_firstlineno}")


def slips_by_condition(model, conditions):
    """Return the notices about each of some conditions."""
    promises = {condition: promise_with(condition) for condition in conditions}
    notices = [
        one for one in one_search(model, [*promises.values()]).notices if one.code == "slip-in-promise"
    ]
    return {
        condition: [one.text for one in notices if one.promises is None or promise.name in one.promises]
        for condition, promise in promises.items()
    }


def slips_of(model, condition):
    return slips_by_condition(model, [condition])[condition]


OF_NODES = [
    (lambda w: w["a"].phase == "inside", "never true: it compares a Phase with a string. Write Phase.INSIDE"),
    (
        lambda w: w["a"].phase != "INSIDE",
        "always true: it compares a Phase with a string. Write Phase.INSIDE",
    ),
    (lambda w: w["a"].phase == "critical", "Compare with a member, such as Phase.IDLE"),
    (lambda w: w["a"].phase is Vote.YES, "compares a Phase with a Vote"),
    (lambda w: w["a"].phase == 2, "compares a Phase with an int"),
    (lambda w: w["a"].phase == Phase.INSIDE.value, "Write Phase.INSIDE"),
    (lambda w: w["a"].phase.name == Phase.INSIDE, "compares a string with a Phase"),
    (lambda w: w["a"].vote == "yes", "Write Vote.YES"),
    (lambda w: w["a"].colour != "RED", "always true: no member of Colour equals 'RED'. Write Colour.RED"),
    (lambda w: w["a"].colour in ("blue", "green"), "Compare with a member, such as Colour.RED"),
    (lambda w: "RED" in {one.colour for one in clients(w)}, "Write Colour.RED"),
    (lambda w: w["a"].colour == Suit.CLUBS, "no member of Colour equals"),
    (lambda w: w["a"].level == 5, "never true: no member of Level equals 5"),
    (lambda w: all(w["server"].flags), "tests the keys, not the values"),
    (lambda w: all(w["server"].flags.items()), "tests pairs, which are always true"),
    (lambda w: w["a"].phase == w["b"].phase == "inside", "Write Phase.INSIDE"),
    (lambda w: w["a"].phase in ("waiting", "inside"), "compares a Phase with a string"),
    (lambda w: "inside" in {one.phase for one in clients(w)}, "Write Phase.INSIDE"),
    (lambda w: "inside" not in (one.phase for one in clients(w)), "Write Phase.INSIDE"),
    (lambda w: "crit" in [one.phase for one in clients(w)], "Compare with a member"),
    (lambda w: [one.phase for one in clients(w)].count("inside") <= 1, "never finds anything"),
    (lambda w: Counter(one.phase for one in clients(w))["inside"] <= 1, "never finds anything"),
    (lambda w: (w["a"].phase, w["b"].phase) != ("inside", "inside"), "Write Phase.INSIDE"),
    (lambda w: [one.phase for one in clients(w)] != ["inside", "inside"], "Write Phase.INSIDE"),
    (lambda w: {one.phase for one in clients(w)} >= {"idle", "inside"}, "never finds an item on both sides"),
    (lambda w: {one.phase for one in clients(w)} & {"inside"}, "never finds an item on both sides"),
    (lambda w: w["a"].is_inside == "True", "compares a bool with a string"),
    (lambda w: w["a"].entries == "2", "compares an int with a string"),
    (lambda w: w["a"].log == [1], "compares a tuple with a list. Convert one side"),
    (lambda w: w["server"].granted == {}, "compares a frozenset with a dict"),
    (lambda w: w["server"].granted == ("a", "b"), "compares a frozenset with a tuple"),
    (lambda w: w["server"].granted == 2, "Use len(...)"),
    (lambda w: w["server"].granted == "a", "Use 'in'"),
    (lambda w: w["server"].holder == 1, "compares a string with an int"),
    (lambda w: w["server"].holder == w["a"], "A node's name is node.id"),
    (lambda w: any(one in w["server"].granted for one in w), "A node's name is node.id"),
    (lambda w: any(one == "a" for one in w), "A node's name is node.id"),
    (lambda w: w["server"].counts[w["a"]], "never finds anything"),
    (lambda w: "b" not in w, "always true: it compares a string with a Client node"),
    (lambda w: "b" in w.live(), "A node's name is node.id"),
    (lambda w: Grant() not in w.in_flight(), "An envelope has .message"),
    (lambda w: Grant in w.in_flight(), "compares the class Grant with an envelope"),
    (lambda w: any(one == Grant() for one in w.in_flight()), "An envelope has .message"),
    (lambda w: any(one.message == Grant for one in w.in_flight()), "Write isinstance(..., Grant)"),
    (lambda w: any(one.message == Refusal for one in w.in_flight()), "Write isinstance(..., Refusal)"),
    (lambda w: any(one.message == "grant" for one in w.in_flight()), "Write isinstance"),
    (lambda w: any(one.message is Grant() for one in w.in_flight()), "Compare with =="),
    (lambda w: any(one.to == w["a"] for one in w.in_flight()), "A node's name is node.id"),
    (lambda w: any(isinstance(one, Grant) for one in w.in_flight()), "an envelope is never a Grant message"),
    (lambda w: any(type(one) is Grant for one in w.in_flight()), "an envelope is never a Grant message"),
    (lambda w: any(isinstance(one.message, Client) for one in w.in_flight()), "is never a Client node"),
    (lambda w: any(isinstance(one.sender, Client) for one in w.in_flight()), "world[name] is the node"),
    (lambda w: any(isinstance(one, Grant | Request) for one in w), "is never a Grant message"),
    (lambda w: isinstance(w["a"].phase, str), "a Phase is never a string"),
    (lambda w: w.in_flight(Grant) is None, "compares a tuple with None"),
    (lambda w: w.in_flight(Grant) != [], "compares a tuple with a list"),
    (lambda w: w.in_flight(Grant) == 0, "Use len(...)"),
    (lambda w: w["a"].is_calm == False, "Call it"),  # noqa: E712
    (lambda w: Grant in [type(one) for one in w.in_flight()], "an envelope is never a Grant message"),
    (lambda w: w["a"] is Client, "Write isinstance(..., Client)"),
    (lambda w: list(filter(lambda one: one.is_calm, clients(w))), "it is a method"),
    (lambda w: w.nodes(Grant), "Write world.in_flight(Grant)"),
    (lambda w: w.live(Grant), "Grant is a class of messages, not of nodes"),
    (lambda w: w.nodes(kind=Grant), "Grant is a class of messages, not of nodes"),
    (lambda w: w.nodes(Lock), "Lock is not a class of nodes"),
    (lambda w: w.in_flight(Client), "Client is a class of nodes, not of messages"),
    (lambda w: w.in_flight(ew.Envelope), "Envelope is not a class of messages"),
    (
        lambda w: all(one.is_calm for one in clients(w)),
        "`one.is_calm` is always true: it is a method. Call it",
    ),
    (lambda w: w["a"].is_calm or w["b"].is_calm(), "it is a method"),
    (lambda w: all([w["a"].is_calm, w["b"].is_calm]), "tests a method"),
    (lambda w: not w.in_flight, "it is a method"),
    (lambda w: [one for one in w if w.is_up], "it is a method"),
    (lambda w: is_alone and True, "it is a function"),
    (lambda w: not (one.is_inside for one in clients(w)), "it is a generator. Apply any(...) or all(...)"),
    (lambda w: bool(filter(Client.is_calm, clients(w))), "it is an iterator"),
    (lambda w: all((x is y or x.is_calm() for x in clients(w)) for y in w), "it is a generator"),
    (lambda w: all([x.is_calm() for x in clients(w)] for _ in w), "it is a list"),
    (lambda w: any((c.is_calm(), c.id) for c in clients(w) if c.entries < 1), "Look for a stray comma"),
    (lambda w: any(c.is_calm for c in clients(w) if c.entries < 1), "is always true"),
    (lambda w: all((one.is_calm(), one.entries < 1) for one in clients(w)), "Look for a stray comma"),
    (lambda w: all(with_reason(one) for one in clients(w)), "it is a tuple"),
    (lambda w: all(true_or_reason(one) for one in clients(w)), "Return broken(reason)"),
    (lambda w: all(one.phase for one in clients(w)), "it is a Phase"),
    (lambda w: all(w.nodes(Client)), "tests a Client node"),
    (lambda w: not w["a"], "Test one of its fields"),
    (lambda w: all(~one.is_inside for one in clients(w)), "Write 'not'"),
    (lambda w: all(one.id == "a" or "b" for one in w), "`'b'` is always true"),
    (lambda w: w["a"].phase == Phase.IDLE or Phase.WAITING, "in (Phase.IDLE, Phase.WAITING)"),
    (
        lambda w: all(x.phase == Phase.IDLE or Phase.WAITING for x in clients(w)),
        "in (Phase.IDLE, Phase.WAITING)",
    ),
    (lambda w: w["a"].phase != Phase.IDLE or w["a"].phase != Phase.INSIDE, "Write 'and'"),
    (lambda w: all(x.entries == x.entries for x in clients(w)), "compares a value with itself"),
    (
        lambda w: any(Client.phase is Phase.INSIDE for _ in w),
        "a field with a Phase. Read it from an instance",
    ),
    (lambda w: Server.holder in ("a", "b"), "Read it from an instance"),
    (lambda w: Server.holder is None, "Read it from an instance"),
    (lambda w: "a" in {Server.holder for _ in w}, "Read it from an instance"),
    (lambda w: not Client.is_inside, "always true: it is the declaration of a field"),
    (lambda w: w["server"].granted is frozenset({"a"}), "Compare with =="),
    (lambda w: w["a"].phase is None, "compares a Phase with None"),
    (lambda w: w["a"].entries > 0 and w["a"].entries < 0, "is never true"),
    (lambda w: w["a"].entries >= w["b"].entries or w["a"].entries < w["b"].entries, "is always true"),
    (lambda w: w["a"].is_calm() and not w["a"].is_calm(), "is never true"),
    (lambda w: len(w.in_flight()) >= 0, "a length is never negative"),
]
OF_VARIABLES = [
    (lambda s: s.pc[0] == "inside", "Write Phase.INSIDE"),
    (lambda s: s.pc[0] == "cs", "Compare with a member"),
    (lambda s: s.pc[0] == Vote.YES, "compares a Phase with a Vote"),
    (lambda s: s.pc[0] == 1, "compares a Phase with an int"),
    (lambda s: s.place["p"] == Vote.YES, "compares a string with a Vote"),
    (lambda s: sum(one == "critical" for one in s.place) <= 1, "Write s.place.values()"),
    (lambda s: s.pc == Phase.INSIDE, "Select a key with [...]"),
    (lambda s: Phase.INSIDE in s.pc, "Write s.pc.values()"),
    (lambda s: "critical" not in s.place, "Write s.place.values()"),
    (lambda s: sum(one == Phase.INSIDE for one in s.pc) <= 1, "Write s.pc.values()"),
    (lambda s: s.wants.values() == [True, True], "Apply set(...) or list(...)"),
    (lambda s: s.turn == "1", "compares an int with a string"),
    (lambda s: s.queue == [0, 1], "compares a tuple with a list"),
    (lambda s: s.queue == 2, "Use len(...)"),
    (lambda s: "0" in s.queue, "compares a string with an int"),
    (lambda s: s.wants["p"] == "yes", "compares a bool with a string"),
    (lambda s: not [wish for wish in s.wants.values()], "it is a list"),  # noqa: C416
    (lambda s: all(s.wants), "tests the keys, not the values. Write s.wants.values()"),
    (lambda s: all(s.wants.items()), "tests pairs, which are always true. Write s.wants.values()"),
    (lambda s: all(zip(s.wants.values(), s.pc, strict=True)), "tests the tuples of zip"),
    (lambda s: bool(s.pc[0]), "it is a Phase"),
    (lambda s: not s.wants, "a variable with one value per key"),
    (lambda s: not s.wants.values(), "Apply any(...) or all(...)"),
    (lambda s: not s.pc[0], "it is a Phase"),
    (lambda s: s.turn is None, "compares an int with None"),
]
OF_STEPS = [
    (Lock, lambda before, action, after: action.handler == "entter", "Write 'enter'"),
    (Lock, lambda before, action, after: action.node in ("a", "sever"), "Write 'server'"),
    (Lock, lambda before, action, after: ("a", "B") in after.cut_links, "Write 'b'"),
    (Lock, lambda before, action, after: any(one.id != "A" for one in after), "Write 'a'"),
    (
        Lock,
        lambda before, action, after: any(one.to == "Server" for one in after.in_flight()),
        "Write 'server'",
    ),
    (Flags, lambda before, action, after: action.name == "Enter", "Write 'enter'"),
    (Lock, lambda before, action, after: action.kind == "crash", "Write Kind.CRASH"),
    (Lock, lambda before, action, after: action == "enter", "An action has .kind"),
    (Lock, lambda before, action, after: isinstance(action, Grant), "An action has .kind"),
    (Lock, lambda before, action, after: action.envelope == Grant(), "An envelope has .message"),
    (Lock, lambda before, action, after: action.node == after["a"], "node.id"),
    (Lock, lambda before, action, after: action.handler == Client.enter, "compare with its name"),
    (Flags, lambda before, action, after: action == "enter", "An action has .name"),
    (Flags, lambda before, action, after: action.arguments == 0, "compares a tuple with an int"),
]


SLIPS = [*((Lock, *one) for one in OF_NODES), *((Flags, *one) for one in OF_VARIABLES), *OF_STEPS]


@cache
def slips_in_table(model):
    return slips_by_condition(model(), [condition for own, condition, _ in SLIPS if own is model])


@pytest.mark.parametrize(
    ("model", "condition", "words"),
    SLIPS,
    ids=lambda one: f"line {one.__code__.co_firstlineno}" if hasattr(one, "__code__") else "",
)
def test_a_slip_gets_one_notice_with_its_line(model, condition, words):
    line = condition.__code__.co_firstlineno
    # A constant in another promise of the shared search may count as a stored value, and so withhold the notice.
    (notice,) = slips_in_table(model)[condition] or slips_of(model(), condition)
    assert notice.startswith(f"test_slips.py, line {line}, in the promise 'at {line}': `")
    assert words in notice


@pytest.mark.parametrize(
    ("condition", "function", "offset", "words"),
    [
        (lambda w: any(map(is_grant, w.in_flight())), is_grant, 1, "an envelope is never a Grant message"),
        (lambda w: w["a"].has_slip(), Client.has_slip, 1, "Write Phase.INSIDE"),
        (negates_a_tuple, negates_a_tuple, 1, "Look for a stray comma"),
        (uses_a_generator_by_name, uses_a_generator_by_name, 2, "`inside` is always true"),
        (matches_an_envelope, matches_an_envelope, 3, "`Grant()` never matches"),
        (matches_a_pair, matches_a_pair, 2, "Write Phase.INSIDE"),
        (matches_a_keyword, matches_a_keyword, 2, "Write Phase.INSIDE"),
        (lambda w: count_in(w, "critical"), count_in, 1, "compares a Phase with a string"),
        (lambda w: count_in(w, Vote.YES), count_in, 1, "compares a Phase with a Vote"),
        (is_anybody_inside, is_anybody_inside.__wrapped__, 2, "Write Phase.INSIDE"),
        (matches_a_string, matches_a_string, 2, "Write Phase.WAITING"),
    ],
)
def test_a_slip_in_a_helper_is_reported_at_its_own_line(condition, function, offset, words):
    (notice,) = slips_of(Lock(), condition)
    assert f"line {function.__code__.co_firstlineno + offset}," in notice
    assert words in notice


SOUND_OF_NODES = [
    lambda w: any((p, q) for p in clients(w) for q in clients(w) if p.entries == q.entries),
    lambda w: any(client for client in w.nodes(Client) if client.entries < 1),
    lambda w: any([client.id] for client in clients(w) if client.entries < 1),
    lambda w: any(one.id in ("c", "server2") for one in w),
    lambda w: w["a"].vote is Vote.NO or w["a"].vote is None or w["a"].vote,
    lambda w: w["a"].vote == w["b"].vote and w["server"].holder == "c",
    lambda w: w["a"].result == "overflow" or w["a"].result == "other" or isinstance(w["a"].result, str),
    lambda w: "other" in {one.result for one in clients(w)},
    lambda w: w["a"].payload == "overflow" or w["a"].payload is None or isinstance(w["a"].payload, str),
    lambda w: w["a"].level == 1 or w["a"].level or w["a"].colour == "red" or w["a"].entries == 2.0,
    lambda w: w["a"].entries == True or w["server"].granted == set() or w["server"].counts == {},  # noqa: E712
    lambda w: any(isinstance(one.message, Refusal) or one.message == Refusal() for one in w.in_flight()),
    lambda w: any(type(one.message) is Refusal for one in w.in_flight()),
    lambda w: w.in_flight(Refusal) or w.in_flight(str) or not w.nodes(Server) or not w.live(),
    lambda w: isinstance(w["a"], Server) or w["a"] == w["server"] or w["a"] in w.live(),
    lambda w: not next((one for one in w if w.is_up(one)), None),
    lambda w: w["server"].counts.get("a", 0) is None or not w["a"].log or w["a"].log == (),
    lambda w: [one for one in clients(w) if one.entries < 9] and w["a"].id and "a" in w["a"].id,
    lambda w: (w["a"].is_inside and "in") or "out",
    lambda w: w["a"].is_inside and "in" or "out",  # noqa: RUF021
    lambda w: w["a"].phase == Anything() or w["a"].phase in (Phase.INSIDE, None),
    lambda w: name_of("a") == "b" or with_optional_function(w),
    lambda w: all(x is y or x != y for x in w for y in w),
    lambda w: ("vote", 7) in {("ack", one.id) for one in w},
    lambda w: w["a"].is_inside and w["a"].ticket is not None,
    lambda w: not [one.is_inside for one in clients(w) if one.entries < 9],
    lambda w: w["a"].vote is not None or w["server"].holder is not None or w["a"].level is None,
    lambda w: (w["a"].entries >= 0 and w["a"].entries <= 0) or w["a"].entries > 1 or w["a"].entries < 1,
    lambda w: w["a"].entries <= w["b"].entries and w["a"].entries > 0,
    matches_messages,
    lambda w: bool([one.is_inside for one in w.live(Client)]),
    lambda w: not tuple(one.is_inside for one in w.live(Client) if one.id == "a"),
    lambda w: not flags_of_live_clients(w),
    lambda w: {"a": w["a"].entries, "b": 7}.get(w["a"].id, "missing") == "missing",
    lambda w: next((one for one in w if w.is_up(one)), "nobody") != "nobody",
    lambda w: next((one for one in w if w.is_up(one)), False) is False,
    lambda w: (entries := iter(one.entries for one in clients(w)), next(entries) == next(entries))[1],
    lambda w: None not in w["a"].log,
    lambda w: w["a"].rank == 2 or w["a"].level in (1, 5) or w["a"].level == len(w.nodes()),
    removes_the_flags,
]
SOUND_OF_VARIABLES = [
    lambda s: s.step > 0 and s.last is not None and s.last,
    lambda s: s.turn == "error 7",
    lambda s: s.step == "done" or s.step == DONE or s.step in (DONE,) or isinstance(s.step, str),
    lambda s: s.owner == "q" or s.owner == 3 or s.owner is not None or s.owner,
    lambda s: s.place["p"] == -1 or "r" in s.place or 5 in s.pc,
    lambda s: s.wants == {"p": True, "q": True} or s.wants.keys() == {"p"} or any(s.wants.values()),
    lambda s: not s.queue or s.queue[0] == 3 or all(s.queue) or s["turn"] == 9,
]


@pytest.mark.parametrize(
    ("model", "condition"),
    [*((Lock, one) for one in SOUND_OF_NODES), *((Flags, one) for one in SOUND_OF_VARIABLES)],
    ids=lambda one: f"line {one.__code__.co_firstlineno}" if hasattr(one, "__code__") else "",
)
def test_a_condition_that_another_protocol_could_change_is_no_slip(model, condition):
    assert slips_of(model(), condition) == []


class Found(Message):
    number: int


@frozen
class Reader(Node):
    table: Map[str, int] = durable(Map({"key": 1}))
    found: int = durable(0)
    phase: Phase = durable(Phase.IDLE)

    @ew.choice
    def read(self):
        if not self.found:
            step = self.become(found=self.table.get("key"), phase={1: Phase.INSIDE}.get(self.found + 1))
            return step.send(self.id, Found(self.table.get("key")))

    @ew.on(Found)
    def ignore(self):
        return self.stay()


@frozen
class Reading(Protocol):
    def nodes(self):
        return {"reader": Reader()}


@frozen
class Lookup(Shared):
    def variables(self):
        return {"table": Map({"key": 1}), "found": 0, "copy": 0, "phase": Phase.IDLE, "result": 0}

    @ew.action
    def read(self, now):
        now.found = now.table.get("key")
        now.copy, now.result = now.found, 1
        now.phase = Phase.INSIDE if now.found else ()
        if now.found > 1:
            now.result = str(now.found)


@pytest.mark.parametrize(
    ("model", "condition"),
    [
        (Lookup, lambda s: s.found is not None and s.copy is not None and s.phase and s.result != "two"),
        (Reading, lambda w: w["reader"].found is not None and w["reader"].phase and True),
        (Reading, lambda w: all(one.message.number is not None for one in w.in_flight(Found))),
    ],
)
def test_a_value_that_the_code_can_compute_is_no_slip_although_no_state_has_it(model, condition):
    assert slips_of(model(), condition) == []


class Tally:
    count = 0

    def increment(self):
        self.count += 1
        return self.count


async def first(counter):
    return await counter.increment()


async def second(counter):
    count = await counter.increment()
    return count if count < 5 else str(count).upper()


@frozen
class Counting(Protocol):
    def nodes(self):
        return {"user": client(first, second, counter="counter"), "counter": service(Tally)}


def test_production_code_may_return_anything():
    assert slips_of(Counting(), lambda w: w["user"].results["second"] in ("many", None, RuntimeError)) == []
    (notice,) = slips_of(Counting(), lambda w: w["counter"].count == "2")
    assert "compares an int with a string" in notice


def is_inside(world):
    return world["a"].phase == "inside"


@pytest.mark.parametrize(
    "promise",
    [
        ew.never(is_inside),
        ew.possible(is_inside),
        ew.recoverable(is_inside),
        ew.always(is_alone, when=is_inside),
        ew.eventually(is_inside),
        ew.leads_to(is_inside, is_alone),
        every(Client, name="each")(lambda one: one.phase != "inside"),
        every_pair(Client, name="pair")(lambda one, other: "inside" not in (one.phase, other.phase)),
    ],
    ids=str,
)
@pytest.mark.parametrize("engine", ["auto", "reference"])
def test_every_kind_of_promise_is_examined(promise, engine):
    (notice,) = [one for one in one_search(Lock(), promise, engine=engine).notices if "Phase" in one.text]
    assert f"in the promise '{claim_of(promise)}'" in notice.text


@frozen
class SlippedLock(Lock):
    def promises(self):
        return [ew.never(is_inside)]


NOTICE = (
    f"test_slips.py, line {is_inside.__code__.co_firstlineno + 1}, in the promise 'never is inside': "
    f"`world['a'].phase == 'inside'` is never true: it compares a Phase with a string. Write Phase.INSIDE"
)


def test_the_functions_get_their_own_code_back():
    code = is_inside.__code__
    assert [one.text for one in ew.check(SlippedLock()).notices] == [NOTICE]
    assert is_inside.__code__ is code


def test_an_assertion_fails_with_the_correction():
    with pytest.raises(CounterexampleFound, match=r"Write Phase.INSIDE"):
        assert_holds(SlippedLock(), crashes=0)


@pytest.mark.slow
@pytest.mark.parametrize(
    "options", [["--crashes", "0"], ["--on", "1", "--max-work", "0.1"]], ids=["explicit", "automatic"]
)
def test_the_command_prints_the_notice(options):
    command = ["check", f"{__file__}:SlippedLock", *options]
    assert NOTICE in " ".join(CliRunner().invoke(app, command).stdout.split())
    assert NOTICE in json.loads(CliRunner().invoke(app, [*command, "--json"]).stdout)["notices"]


@pytest.mark.slow
def test_the_automatic_search_finds_a_slip_that_only_a_crash_reaches():
    promise = ew.always(lambda world: world.is_up("a") or not is_inside(world), name="never is inside")
    assert NOTICE in ew.climb(Lock(), promise, max_work=0.5, workers=1).notices


@pytest.mark.parametrize("decorator", [every, every_pair])
def test_a_promise_about_every_message_is_refused(decorator):
    with pytest.raises(ModelError, match=r"Grant is a class of messages.\n.*world.in_flight\(Grant\)"):
        decorator(Grant)


alone = ew.always(is_alone, name="mutual exclusion")


def assuming(declared):
    @frozen
    class Assuming(Lock):
        is_strict: bool = False
        assumes = declared

        def promises(self):
            return [alone, ew.never(is_alone, name="crowded")] if self.is_strict else [alone]

    return Assuming()


def test_a_name_in_assume_that_is_no_promise_gets_a_notice():
    model = assuming((ew.assume("mutual exclusoin", losses=0),))
    line = test_a_name_in_assume_that_is_no_promise_gets_a_notice.__code__.co_firstlineno + 1
    assert [one.text for one in ew.check(model).notices] == [
        f"test_slips.py, line {line}: assume(...) names 'mutual exclusoin', which is no promise, so the assumption "
        f"has no effect on it. Did you mean 'mutual exclusion'?"
    ]


@pytest.mark.parametrize(
    "promise", ["mutual exclusion", "Mutual_exclusion", "crowded", "no-deadlock", alone], ids=str
)
def test_assume_takes_any_promise_of_the_protocol_and_needs_no_tuple(promise):
    model = assuming(ew.assume(promise, losses=0))
    assert ew.check(model).notices == ()
    assert [one.promises for one in model.assumes] == [(str(promise),)]


@pytest.mark.parametrize("declared", [{"losses": 0}, ("losses",), ew.assume, None])
def test_other_values_of_assumes_are_refused(declared):
    with pytest.raises(ModelError, match=r"Assuming.assumes must .* assumes = \(assume\(losses=0\),\)"):
        ew.check(assuming(declared))


def test_assume_refuses_arguments_of_other_types():
    with pytest.raises(UsageError, match="as an argument of its own"):
        ew.assume(["safe"], losses=0)
    with pytest.raises(UsageError, match="losses must be the maximum number"):
        ew.assume(losses="none")


@pytest.mark.parametrize("limit", [-1, float("nan")])
def test_assume_refuses_a_limit_that_would_excuse_every_bug(limit):
    with pytest.raises(UsageError, match=f"losses must be the maximum number of such faults, not {limit}"):
        ew.assume(losses=limit)


@pytest.mark.parametrize("search", [ew.check, ew.simulate])
def test_a_promise_that_compares_nodes_by_identity_is_a_model_error(search):
    one_changes = ew.every_step(
        lambda before, action, after: sum(x is not y for x, y in zip(before, after, strict=True)) <= 1,
        name="one",
    )
    with pytest.raises(ModelError, match="Compare nodes and messages with == or !="):
        search(Lock(), one_changes)


def misspellings_in(model):
    report = one_search(model, ew.always(lambda state: True, name="safe"))
    return [one.text for one in report.notices if one.code == "misspelt-name"]


def test_a_misspelt_declaration_gets_a_notice():
    class Store(Server):
        can_fial = False

    class Typed(Lock):
        netwrok = ew.Network.SET

        def nodes(self):
            return {"server": Store()}

    class Done(Flags):
        def is_finale(self, state):
            return False

    assert misspellings_in(Typed()) + misspellings_in(Done()) == [
        "the name netwrok in Typed has no effect. Rename it to 'network'",
        "the name can_fial in Store has no effect. Rename it to 'can_fail'",
        "the name is_finale in Done has no effect. Rename it to 'is_final'",
    ]


def test_a_similar_name_that_is_used_gets_no_notice():
    @frozen
    class Slow(Flags):
        variable: int = 3

        def is_finals(self):
            return True

        @ew.action
        def promise(self, now):
            now.owner = self.is_finals()

    assert misspellings_in(Slow()) == []
