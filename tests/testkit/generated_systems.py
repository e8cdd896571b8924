"""Small random protocols, written in the ordinary language, for differential testing of the engines.

A ``Case`` is a protocol with its faults, timeouts and network. Its nodes are ``Actor``s that follow a ``Script``: rules
that a naive interpreter can also read. A case prints as the expression that creates it, so that a failing one can be
pasted into a test.

    @given(cases())
    def test_both_engines_agree(case):
        system = case.system()
        ...

Nearly all cases are finite and small. The others must be stopped by a limit (``SMALL``), not filtered out.
"""

from collections.abc import Iterable, Mapping
from functools import cache
from typing import Any, ClassVar

from attrs import evolve, field, frozen
from hypothesis import strategies as st

from everyway import (
    LATER,
    Envelope,
    Event,
    Fairness,
    Faults,
    Limits,
    Message,
    Network,
    Node,
    NodeId,
    Observer,
    Process,
    Protocol,
    Steps,
    System,
    Timeouts,
    at_most,
    choice,
    durable,
    each,
    on,
    one_of,
    restart,
    suspect,
    timeout,
    volatile,
)
from everyway.language import REMOVED, Budget

SMALL = Limits(max_states=1_200)
"""The state limit for a case; few cases exceed it."""


# The messages and the rules.


@frozen
class Note(Message):
    """The base of all messages of generated protocols."""

    number: int = 0


@frozen
class Ping(Note):
    """One class of messages."""


@frozen
class Pong(Note):
    """A second class of messages."""


@frozen
class Sending:
    """A message to one node (a name), to several in order (a tuple), or to several in any order (a set)."""

    to: NodeId | tuple[NodeId, ...] | frozenset[NodeId]
    note: Note


@frozen
class Reply:
    """One step that a rule offers."""

    memory: int | None = None
    """The new value; None keeps the old one."""
    disk: int | None = None
    sends: tuple[Sending, ...] = ()
    calls: tuple[Sending, ...] = ()
    """Requests, sent after the messages."""
    answer: Note | None = None
    """The answer to the current request, sent last; omitted if there is no request."""
    hangs_up: bool = False
    sends_first: bool = False
    writes: tuple[tuple[int, int], ...] = ()
    """Cells of the shared table, each with its new value."""
    only_sends: bool = False
    """Whether the step begins with the node's ``send``, rather than with ``become``."""


@frozen
class Rule:
    """A handler's result in certain states. The first matching rule applies; without one the handler returns None."""

    handler: str
    memory: int | None = None
    """Matches only if the volatile field has this value; None matches any."""
    disk: int | None = None
    about: int | NodeId | None = None
    """Matches only a message with this number or sender, or the suspicion of this node; None matches any."""
    replies: tuple[Reply, ...] | None = ()
    """The steps. An empty tuple discards a message, and None (for messages only) defers it."""
    cells: tuple[tuple[int, int], ...] = ()
    """Matches only if these cells of the shared table have these values."""

    def fits(self, handler: str, memory: int, disk: int, about: tuple[Any, ...]) -> bool:
        """Return whether the rule matches this handler call."""
        return (
            self.handler == handler
            and self.memory in (None, memory)
            and self.disk in (None, disk)
            and (self.about is None or self.about in about)
        )


@frozen
class Script:
    """How one node behaves."""

    rules: tuple[Rule, ...] = ()
    without: frozenset[str] = frozenset()
    """Handlers that the node's class does not have."""
    awaited: tuple[tuple[NodeId, ...], ...] = ()
    """The nodes that the timeout ``tire`` waits for, indexed by the volatile field; none beyond the end."""
    shares: bool = False
    """Whether it reads and writes the shared table."""
    can_crash: bool = True
    workers: int | None = None
    """The class attribute of a ``Caller``. With several, each request remembers the memory at its start."""
    shares_memory: bool = False
    """Whether the volatile field of a ``Caller`` is common to its workers."""

    def answer(
        self, handler: str, memory: int, disk: int, *about: Any, table: Any = ()
    ) -> tuple[Reply, ...] | None:
        """Return the replies of the first matching rule; None defers the message."""
        for rule in self.rules:
            if rule.fits(handler, memory, disk, about) and all(
                table[cell] == now for cell, now in rule.cells
            ):
                return rule.replies
        return ()

    def awaits(self, memory: int) -> tuple[NodeId, ...]:
        """Return the nodes that the timeout ``tire`` waits for."""
        return self.awaited[memory] if memory < len(self.awaited) else ()


MESSAGE_HANDLERS: Mapping[str, type[Note]] = {"hear_ping": Ping, "hear_pong": Pong, "hear_anything": Note}
CHOICES = ("act", "act_otherwise")
TIMEOUTS = ("tire", "lose_patience")
CALL_TIMEOUT = "hang_up"
HANDLERS = (*MESSAGE_HANDLERS, *CHOICES, *TIMEOUTS, CALL_TIMEOUT, "rise", "doubt")
_OPTIONAL = (["act"], ["act_otherwise"], ["tire"], ["act", "act_otherwise", "lose_patience"])
CELLS = (0, 1)
"""The keys of the shared table."""


# The nodes.


class Acting:
    """Does what its script says."""

    __slots__ = ()

    script: ClassVar[Script] = Script()

    @on(Ping)
    def hear_ping(self, note: Ping, sender: NodeId) -> Steps:
        return self._take("hear_ping", note.number, sender)

    @on(Pong)
    def hear_pong(self, note: Pong) -> Steps:
        return self._take("hear_pong", note.number)

    @on(Note)
    def hear_anything(self) -> Steps:
        return self._take("hear_anything")

    @choice
    def act(self) -> Steps:
        return self._take("act")

    @choice
    def act_otherwise(self) -> Steps:
        yield from self._steps("act_otherwise")

    @timeout(awaiting="awaited")
    def tire(self) -> Steps:
        return self._take("tire")

    @timeout
    def lose_patience(self) -> Steps:
        yield from self._steps("lose_patience")

    @restart
    def rise(self) -> Steps:
        return self._take("rise")

    @suspect
    def doubt(self, node: NodeId) -> Steps:
        return self._take("doubt", node)

    @property
    def awaited(self) -> tuple[NodeId, ...]:
        return self.script.awaits(self.memory)

    def _take(self, handler: str, *about: Any) -> Steps:
        steps = self._steps(handler, *about)
        if steps is LATER or len(steps) > 1:
            return steps
        return steps[0] if steps else None

    def _steps(self, handler: str, *about: Any) -> Any:
        replies = self.script.answer(handler, self.memory, self.disk, *about)
        return LATER if replies is None else [self._step(reply) for reply in replies]

    def _step(self, reply: Reply) -> Any:
        step = self.become(
            memory=self.memory if reply.memory is None else reply.memory,
            disk=self.disk if reply.disk is None else reply.disk,
        )
        if reply.only_sends:
            step = step.state.send((), Ping())
        for sending in reply.sends:
            step = step.send(sending.to, sending.note)
        for sending in reply.calls:
            step = step.call(sending.to, sending.note)
        if reply.answer and self.caller:
            step = step.answer(reply.answer)
        step = step.hang_up() if reply.hangs_up else step
        return step.sending_first() if reply.sends_first else step


@frozen
class Actor(Acting, Node):
    """A node that sends messages."""

    memory: int = volatile(0)
    disk: int = durable(0)


@frozen
class Caller(Acting, Process):
    """A node that calls others, too."""

    memory: int = volatile(0)
    disk: int = durable(0)

    @timeout(awaiting="calls")
    def hang_up(self, callee: NodeId) -> Steps:
        return self._take("hang_up", callee)


@frozen
class SharingCaller(Caller):
    """A caller whose workers share their memory."""

    memory: int = volatile(0, shared=True)
    disk: int = durable(0)


@frozen
class Pool(SharingCaller):
    """A caller with several workers. The number in an answer depends on a field of its own request."""

    scratch: int = volatile(0)

    def _step(self, reply: Reply) -> Any:
        scratch = (self.scratch or self.memory + 1) if self.caller else 0
        if reply.answer:
            reply, scratch = evolve(reply, answer=evolve(reply.answer, number=scratch % 2)), 0
        return Acting._step(evolve(self, scratch=scratch), reply)


class Sharing(Acting):
    """Reads and writes the shared table, too."""

    __slots__ = ()

    def hear_ping(self, note: Ping, sender: NodeId, now: Any) -> Steps:
        return self._transact(now, "hear_ping", note.number, sender)

    def hear_pong(self, note: Pong, now: Any) -> Steps:
        return self._transact(now, "hear_pong", note.number)

    def hear_anything(self, now: Any) -> Steps:
        return self._transact(now, "hear_anything")

    def act(self, now: Any) -> Steps:
        return self._transact(now, "act")

    def tire(self, now: Any) -> Steps:
        return self._transact(now, "tire")

    def rise(self, now: Any) -> Steps:
        return self._transact(now, "rise")

    def doubt(self, node: NodeId, now: Any) -> Steps:
        return self._transact(now, "doubt", node)

    def _transact(self, now: Any, handler: str, *about: Any) -> Any:
        replies = self.script.answer(handler, self.memory, self.disk, *about, table=now.table)
        if replies is None:
            return LATER
        if any(reply.writes for reply in replies):
            reply = replies[now.pick(range(len(replies)))]
            for cell, value in reply.writes:
                now.table[cell] = value
            replies = (reply,)
        return [self._step(reply) for reply in replies]


SHARING = frozenset(HANDLERS) & vars(Sharing).keys()
"""The handlers that can use the shared table."""


@cache
def actor_class(base: type, name: NodeId, script: Script) -> type:
    """Return the class of one node: a variant of ``Actor`` or ``Caller`` with its script."""
    removed = dict.fromkeys(script.without, REMOVED)
    own = (Pool if (script.workers or 1) > 1 else SharingCaller) if script.shares_memory else base
    bases = (Sharing, own) if script.shares else (own,)
    workers = {"workers": script.workers} if script.workers else {}
    return type(
        f"{base.__name__}{name}",
        bases,
        {"__module__": __name__, "script": script, "can_crash": script.can_crash, **workers, **removed},
    )


@frozen
class Ledger(Observer):
    """Records who last wrote to its disk, how often messages vanished, and whether any node crashed."""

    writer: NodeId = ""
    vanished: int = 0
    struck: bool = False

    def observe(self, event: Event) -> Ledger:
        seen = self
        if event.before and event.after and event.before.disk != event.after.disk:
            seen = evolve(seen, writer=event.node)
        if event.kind.value in ("loss", "drop"):
            seen = evolve(seen, vanished=min(seen.vanished + 1, 2))
        if event.kind.value == "crash":
            seen = evolve(seen, struck=True)
        return seen


@frozen
class Scripted(Protocol):
    """A protocol of actors, or of callers."""

    scripts: tuple[tuple[NodeId, Script], ...]
    starts: tuple[tuple[tuple[int, int], ...], ...]
    """For each start, each node's memory and disk."""
    is_observed: bool = False
    has_calls: bool = False
    cables: tuple[tuple[tuple[NodeId, NodeId], Network], ...] = ()
    """The networks of single links."""

    table: tuple[int, ...] = ()
    """The possible initial values of the shared table's cells; empty if there is no table."""
    letters: tuple[tuple[NodeId, NodeId, Note], ...] = ()
    """The initial messages in flight, as (sender, receiver, message)."""
    optional: frozenset[str] = frozenset()
    """The choices and timeouts that need never happen."""

    @property
    def fairness(self):
        present = {name for name in self.optional for _, script in self.scripts if name not in script.without}
        return Fairness(exempt=present)

    @property
    def links(self):
        return dict(self.cables)

    @property
    def names(self) -> tuple[NodeId, ...]:
        return tuple(name for name, _ in self.scripts)

    def nodes(self):
        for start in self.starts:
            yield {
                name: actor_class(Caller if self.has_calls else Actor, name, script)(memory, disk)
                for (name, script), (memory, disk) in zip(self.scripts, start, strict=True)
            }

    def in_flight(self):
        return [Envelope(*letter) for letter in self.letters]

    def variables(self):
        return {"table": each(CELLS, one_of(*self.table))} if self.table else {}

    def observers(self):
        return {"ledger": Ledger()} if self.is_observed else {}


@frozen
class Case:
    """A generated protocol with its bounds."""

    protocol: Scripted
    faults: Faults = field(factory=Faults)
    timeouts: Timeouts = Timeouts.LATE
    network: Network = Network.BAG
    withholds_requests: bool = False
    """Whether the check has ``copies=1``."""

    def system(self) -> System:
        """Return the case as a system."""
        copies = 1 if self.withholds_requests else None
        return System(self.protocol, self.faults, timeouts=self.timeouts, network=self.network, copies=copies)


# The strategies.


def cases(**fixed: Any) -> st.SearchStrategy[Case]:
    """Return a strategy for cases; ``network``, ``timeouts`` or ``faults`` may be given a strategy of their own."""
    return _cases(fixed)


@st.composite
def overlapping_cases(draw: Any, **fixed: Any) -> Case:
    """Draw a case in which the others call B, which calls the last node and may serve several requests at once."""
    case = draw(cases(has_calls=st.just(True), **fixed))
    names = case.protocol.names

    def adapted(script: Script, *rules: Rule, **changes: Any) -> Script:
        kept = draw(st.lists(_among(script.rules), max_size=2))  # all of them would make most cases too large
        without = (script.without - {rule.handler for rule in rules}) | changes.pop("without", set())
        return evolve(script, rules=(*rules, *kept), without=without, **changes)

    def service(script: Script) -> Script:
        relay = Reply(draw(_among([None, 1])), calls=(Sending("C" if "C" in names else "A", Pong(1)),))
        ending = Reply(disk=draw(_among([None, 1])), answer=Pong())
        rules = [Rule("hear_ping", replies=(relay,)), Rule("hear_pong", replies=(ending,))]
        rules += [Rule(CALL_TIMEOUT, replies=(draw(_among([relay, ending, ending])),))] * draw(st.booleans())
        workers = draw(_among([None, None, 2, 2, 3]))
        removed = {*CHOICES, *TIMEOUTS, "doubt"} if workers is None or draw(st.booleans()) else set()
        return adapted(script, *rules, without=removed, workers=workers, shares_memory=True)

    def client(script: Script, count: int) -> Script:
        asks = [Rule("act", n, replies=(Reply(n + 1, calls=(Sending("B", Ping()),)),)) for n in range(count)]
        answers = Rule("hear_pong", about=1, replies=(Reply(answer=Pong()),))
        return adapted(script, *asks, answers, workers=draw(_among([1, 2, 3])), shares_memory=True)

    counts = {"A": 2} if len(names) == 2 else dict(zip("AC", draw(_among([(1, 1), (2, 0)])), strict=True))
    scripts = tuple(
        (name, client(script, counts[name]) if name in counts else service(script))
        for name, script in case.protocol.scripts
    )
    return evolve(case, protocol=evolve(case.protocol, scripts=scripts, starts=(((0, 0),) * len(names),)))


def _among(values: Iterable[Any]) -> st.SearchStrategy[Any]:
    """Like ``sampled_from``, but cached, as are the strategies below: making one takes longer than drawing from it."""
    return _sampled_from(tuple(values))


_sampled_from = cache(st.sampled_from)


@st.composite
def _cases(draw: Any, fixed: dict[str, Any]) -> Case:
    names = draw(_among([("A", "B"), ("A", "B", "C")]))
    network = draw(fixed.get("network", _among(Network)))
    timeouts = draw(fixed.get("timeouts", _among(Timeouts)))
    has_calls = draw(fixed.get("has_calls", st.booleans()))
    table = draw(fixed.get("table", _among([(), (0,), (0, 1)])))
    scripts = tuple((name, draw(_scripts(name, names, has_calls, bool(table)))) for name in names)
    values = st.tuples(_among([0, 0, 0, 0, 1]), _among([0, 0, 0, 1]))
    starts = draw(st.lists(st.tuples(*[values] * len(names)), min_size=1, max_size=2))
    pairs = st.tuples(st.tuples(_among(names), _among(names)), _among(Network))
    cables = draw(fixed.get("cables", st.lists(pairs, max_size=2) if draw(st.booleans()) else st.just([])))
    letters = st.tuples(_among(names), _among(names), st.builds(Ping, st.integers(0, 1)))
    protocol = Scripted(
        scripts,
        tuple(starts),
        is_observed=draw(st.booleans()),
        has_calls=has_calls,
        cables=tuple(dict(cables).items()),
        table=table,
        letters=tuple(draw(st.lists(letters, max_size=2))) if draw(st.integers(0, 3)) == 0 else (),
        optional=draw(_among([frozenset()] * 6 + [frozenset(names) for names in _OPTIONAL])),
    )
    faults = draw(fixed["faults"] if "faults" in fixed else _faults(protocol, timeouts))
    return Case(protocol, faults, timeouts, network)


@cache
@st.composite
def _scripts(draw: Any, name: NodeId, names: tuple[NodeId, ...], has_calls: bool, has_table: bool) -> Script:
    # Without a starting rule and replies nothing would happen, and the case would test nothing.
    first = draw(_among((*TIMEOUTS, "tire", *CHOICES))) if name != names[0] else draw(_among(CHOICES))
    known = [handler for handler in HANDLERS if has_calls or handler != CALL_TIMEOUT]
    rules = [Rule(first, 0, None, None, (draw(_replies(name, names, has_calls, 0, False)),))]
    rules += draw(st.lists(_rules(name, names, has_calls, (*MESSAGE_HANDLERS,)), min_size=2, max_size=4))
    rules += draw(st.lists(_rules(name, names, has_calls, (*known, "doubt", "rise")), max_size=4))
    if has_calls:  # otherwise most calls would be ignored
        if draw(st.integers(0, 3)) > 0:
            rules.append(Rule("hear_anything", replies=(Reply(answer=draw(_notes())),)))
        if draw(st.booleans()):
            rules.append(Rule(CALL_TIMEOUT, replies=(draw(_replies(name, names, has_calls, None, True)),)))
    without = draw(st.frozensets(_among(known), max_size=2)) - {first}
    some = _among([(), *[(other,) for other in names if other != name], (name,), names])
    awaited = draw(st.lists(some, max_size=3))
    shares = has_table and draw(st.integers(0, 3)) > 0
    if shares:
        rules = [draw(_sharing(rule)) for rule in rules]
        if draw(st.booleans()):  # renew a lease
            held = (draw(_among(CELLS)), draw(st.integers(0, 1)))
            rules.append(Rule("act", replies=(Reply(writes=(held,)),), cells=(held,)))
    return Script(tuple(rules), without, tuple(awaited), shares, can_crash=draw(_among([True] * 7 + [False])))


_CELL_VALUES = st.lists(st.tuples(_among(CELLS), st.integers(0, 1)), max_size=2).map(tuple)


@st.composite
def _sharing(draw: Any, rule: Rule) -> Rule:
    """Draw a rule that also reads and writes the shared table, if its handler can."""
    if rule.handler not in SHARING:
        return rule
    cells = draw(_CELL_VALUES)

    def writing(reply: Reply) -> Reply:
        # A step that only sends and changes the table could repeat without bound.
        makes_progress = rule.memory is not None and (reply.memory or 0) > rule.memory
        is_free = makes_progress or not reply.sends
        return evolve(reply, writes=draw(_CELL_VALUES) if is_free else cells[: draw(st.integers(0, 1))])

    return evolve(rule, cells=cells, replies=rule.replies and tuple(map(writing, rule.replies)))


@cache
@st.composite
def _rules(
    draw: Any, name: NodeId, names: tuple[NodeId, ...], has_calls: bool, handlers: tuple[str, ...]
) -> Rule:
    """Draw a rule.

    A spontaneous step that sends messages also makes progress, and a reply sends at most one message unless it makes
    progress. This keeps most cases finite.
    """
    handler = draw(_among(handlers))
    is_answer = handler in MESSAGE_HANDLERS
    is_reaction = is_answer or handler in ("rise", CALL_TIMEOUT)
    memory = draw(_among([None, None, None, 0, 1, 2] if is_reaction else [0, 0, 0, 1, None]))
    disk = draw(_among([None, None, None, None, 0, 1]))
    about = None
    if (is_answer or handler in ("doubt", CALL_TIMEOUT)) and draw(st.integers(0, 2)) == 0:
        about = draw(_among([0, 1, *names]))
    if is_answer and draw(st.integers(0, 7)) == 0:
        return Rule(handler, memory, disk, about, None)
    replies = [
        draw(_replies(name, names, has_calls, memory, is_reaction))
        for _ in range(draw(_among([1, 1, 1, 1, 2, 0])))
    ]
    return Rule(handler, memory, disk, about, tuple(replies))


@cache
@st.composite
def _replies(
    draw: Any, name: NodeId, names: tuple[NodeId, ...], has_calls: bool, memory: int | None, is_reaction: bool
) -> Reply:
    if memory is not None and memory < 2 and draw(st.integers(0, 5)) > 0:
        after, fewest, most = draw(st.integers(memory + 1, 2)), draw(_among([1, 1, 1, 1, 0])), 2
    elif is_reaction:
        # Going back lets the node start over with more messages in flight each time, so it is drawn rarely.
        anywhere = [None, None, 2, 2, memory or 2] * 4 + [0, 1]
        after, fewest, most = draw(_among(anywhere)), 0, 1
    else:
        after, fewest, most = draw(_among([None] * 7 + [0])), 0, 0
    sends = tuple(draw(st.lists(_sendings(names, most > 1), min_size=fewest, max_size=most)))
    calls, answer = (), None
    if has_calls:
        others = tuple(other for other in names if other != name)
        if most and draw(st.integers(0, 2)) > 0:
            sends, calls = sends[1:], (draw(_sendings(others, most > 1)),)
        if is_reaction and draw(st.integers(0, 2)) > 0:
            answer = draw(_notes())
    disk = draw(_among([None, None, None, 1, 1, 0])) if most else None
    is_sending = bool(sends or calls or answer)
    hangs_up = has_calls and draw(st.integers(0, 4)) == 0
    sends_first, only_sends = (is_sending and draw(st.integers(0, odds)) == 0 for odds in (3, 1))
    return Reply(after, disk, sends, calls, answer, hangs_up, sends_first, only_sends=only_sends)


@cache
def _notes() -> st.SearchStrategy[Note]:
    return st.builds(lambda kind, number: kind(number), _among([Ping, Pong]), st.integers(0, 1))


@cache
def _sendings(names: tuple[NodeId, ...], to_several: bool) -> st.SearchStrategy[Sending]:
    one = _among(names)
    several = st.one_of(
        one,
        st.lists(one, max_size=2).map(tuple),
        st.frozensets(one, min_size=1, max_size=2),
    )
    return st.builds(Sending, several if to_several else one, _notes())


@st.composite
def _faults(draw: Any, protocol: Scripted, timeouts: Timeouts) -> Faults:
    known = ["crashes", "losses", "duplicates", "restarts", "partitions", "suspicions", "cuts", "wipes"]
    known += ["premature"] * timeouts.is_late
    kinds = {draw(_among(known)) for _ in range(draw(_among([1, 2, 2, 3, 0])))}
    if "restarts" in kinds:
        kinds.add("crashes")
    budgets: dict[str, Any] = {kind: draw(_budgets(protocol, kind)) for kind in sorted(kinds)}
    if kinds & {"partitions", "cuts"}:
        budgets["heals"] = draw(_among([None, 0, 1]))
    return Faults(**budgets)


@st.composite
def _budgets(draw: Any, protocol: Scripted, kind: str) -> Budget:
    base = "Caller" if protocol.has_calls else "Actor"
    words = [*protocol.names, base.lower(), base, f"{base}{protocol.names[-1]}"]
    if kind in ("losses", "duplicates"):
        for handler, message in MESSAGE_HANDLERS.items():
            if any(handler not in script.without for _, script in protocol.scripts):
                words += [message.__name__, message.__name__.lower()]
    unlimited = [] if kind in ("duplicates", "wipes") else ["any"]  # these would make most cases infinite
    count = draw(_among([1, 1, 2, *unlimited]))
    return at_most(count, *draw(st.lists(_among(words), max_size=2 if draw(st.booleans()) else 0)))
