"""Random models whose rules use shared sets and maps, which the table engine splits into cells."""

import random
from contextlib import suppress

from attrs import frozen

from everyway import Map, Shared, action, always, each, every_step, possible, recoverable

PEERS = ("A", "B")


@frozen
class Note:
    sender: str
    level: int


def tuples(now, kind):
    return [m for m in now.msgs if isinstance(m, tuple) and m[0] == kind]


def is_from(message, who):
    return isinstance(message, Note) and message.sender == who


def ping(now, who):
    now.msgs |= {("ping", who)}


def note(now, who):
    now.msgs = frozenset({Note(who, now.level[who])}) | now.msgs


def climb(now, who):
    if now.level[who] < 1:
        now.level[who] += 1


def pong(now, who):
    if ("ping", who) in now.msgs:
        now.msgs = now.msgs.difference([("ping", who)]).union([("pong", who)])


def take_any(now, who):
    message = now.pick(now.msgs)
    if is_from(message, who):
        now.msgs -= {message}
        now.box[who] |= {message.level}


def take_filtered(now, who):
    message = now.pick(m for m in now.msgs if is_from(m, who) and m.level <= now.level[who])
    now.level[who] = now.pick([0, message.level])


def pick_twice(now, who):
    level = now.pick([0, 1])
    if now.pick(now.msgs) == ("ping", who):
        now.level[who] = level


def pick_added(now, who):
    now.level[who] = now.pick(now.box[who] | {0})


def quorum(now, who):
    if len([m for m in now.msgs if isinstance(m, Note)]) >= 2:
        now.msgs |= {("quorum",)}


def count_ones(now, who):
    now.level[who] = sum(1 for m in now.msgs if is_from(m, who)) % 2


def count_truths(now, who):
    now.level[who] = sum(m == ("pong", who) for m in now.msgs)


def bounded(now, who):
    if len(now.msgs) < 2 and not now.box[who]:
        now.msgs |= {("few", who)}


def any_and_all(now, who):
    if any(is_from(m, who) for m in now.msgs) and all(m != ("pong", who) for m in now.msgs):
        now.box[who] |= {1}


def pairs(now, who):
    if any(a.level < b.level for a in now.msgs for b in now.msgs if is_from(a, who) and is_from(b, who)):
        now.msgs |= {("rose", who)}


def loop(now, who):
    for message in now.msgs:
        if not is_from(message, who):
            continue
        now.box[who] |= {message.level}


def through_a_helper(now, who):
    if len(tuples(now, "ping")) == 2:
        now.level[who] = 1


def purge(now, who):
    now.msgs = frozenset(m for m in now.msgs if not is_from(m, who))


def subtract(now, who):
    alias = now.msgs
    now.msgs = alias - {m for m in alias if m == ("ping", who)}


def intersect(now, who):
    if {("ping", who), ("pong", who)} & now.msgs:
        now.msgs &= {("ping", who), Note(who, 0)}


def compare(now, who):
    if {("ping", who)} <= now.msgs and now.box[who] != frozenset({0}) and {("pong", who)} - now.msgs:
        now.box[who] = frozenset({0})


def across_cells(now, who):
    [other] = set(PEERS) - {who}
    if not now.box[other].isdisjoint(now.box[who]) or now.box[who] <= now.box[other]:
        now.box[who] = now.box[other] - {1}


def clear(now, who):
    now.msgs = frozenset()


def put(now, who):
    now.table = now.table.put(who, now.level[who] + 1)


def get(now, who):
    if who in now.table and now.table[who] > now.table.get("nobody", 1):
        now.table = now.table.without(who)


def scan(now, who):
    if len(now.table) == 2 and [key for key, value in now.table.items() if value == 2] == [who]:
        now.table = now.table.merged({who: 0})


def top(now, who):
    now.level[who] = max(now.table.values(), default=0) // 2 if 1 not in now.table.values() else 0


# The following cannot be tracked by element, or only in part.


def nest(now, who):
    now.copy = (now.box[who], now.table == Map(default=0))


def other_type(now, who):
    now.spare = now.box[who] if now.spare is None else None


def exact_type(now, who):
    now.level[who] = int(type(now.msgs) is frozenset and isinstance(now.table, Map))


def in_place(now, who):
    seen = alias = set()
    seen |= now.box[who]
    now.level[who] = len(alias) % 2


def filter_with_an_effect(now, who):
    calls = []
    [m for m in now.box[who] if calls.append(m)]
    now.level[who] = len(calls) % 2


def filter_with_a_counter(now, who):
    count = 0

    def bump(_):
        nonlocal count
        count += 1

    [m for m in now.box[who] if bump(m)]
    now.level[who] = count % 2


def filter_that_writes(now, who):
    def mark(level):
        now.level[who] = 1

    [m for m in now.box[who] if mark(m)]


def filter_that_raises(now, who):
    with suppress(AttributeError):
        now.level[who] = len([m for m in now.msgs if m.level]) % 2


def leaked_loop_variable(now, who):
    level = None
    for level in now.box[who] - {0}:
        if level > 5:
            return
    now.level[who] = level or 0


def pick_sorted(now, who):
    now.level[who] = now.pick(sorted(now.box[who]))
    now.msgs -= {now.pick(list(m for m in now.msgs if is_from(m, who)))}  # noqa: C400


def loop_sorted(now, who):
    for level in sorted(now.box[who]):
        if level <= now.level[who]:
            now.level[who] = level
    now.copy = tuple(m for m in sorted(frozenset(tuples(now, "ping"))) if m[1] == who)


def sorted_sets(now, who):
    """The possible elements are only partially ordered, but the present ones form a chain."""
    now.spare = frozenset({frozenset(), frozenset({who}), frozenset(PEERS)})
    now.level[who] = [len(some) for some in sorted(now.spare)][1]


def unpack(now, who):
    now.msgs = frozenset({*now.msgs, ("pong", who)})
    now.box[who] = frozenset([*now.box[who], now.level[who], *now.box[who]])


def post(now, who):
    now.inbox = now.inbox.put(who, now.inbox[who] | {now.level[who]})


def fetch(now, who):
    level = now.pick(now.inbox.get(who) or ())
    now.inbox = now.inbox.put(who, now.inbox[who] - {level}).merged({"log": frozenset({level})})


def forward(now, who):
    other = now.pick(PEERS)
    now.inbox = now.inbox.put(who, now.box[who] | {0}).put(other, now.inbox[who]).without("log")
    now.box[who] = now.inbox[other]


def survey(now, who):
    if who in now.inbox and len(now.inbox) < 3:
        now.level[who] = max(len(some) for key, some in now.inbox.items() if key in list(now.inbox)) % 2
        now.inbox = now.inbox.put("log", (who,))


def post_without_a_default(now, who):
    """Here an empty set is an entry."""
    old = now.queues[who]
    now.queues = now.queues.put(who, frozenset() if old is None else old | {now.level[who]})
    if old and 1 in old:
        now.queues = now.queues.without(who) if len(old) == 1 else now.queues.put(who, old - {0})


GROWING = (ping, note, climb, put, take_any)
RULES = (
    *(
        pong,
        take_filtered,
        pick_twice,
        pick_added,
        quorum,
        count_ones,
        count_truths,
        bounded,
        any_and_all,
        pairs,
    ),
    *(loop, through_a_helper, purge, subtract, intersect, compare, across_cells, clear, get, scan, top),
    *(
        nest,
        other_type,
        exact_type,
        in_place,
        filter_with_an_effect,
        filter_with_a_counter,
        filter_that_writes,
    ),
    *(filter_that_raises, leaked_loop_variable),
)
MORE_RULES = (pick_sorted, loop_sorted, sorted_sets, unpack)
RULES_ON_MAPS_OF_SETS = (post, fetch, forward, survey, post_without_a_default)


@frozen
class Mixed(Shared):
    rules: tuple

    def variables(self):
        sets = {"msgs": frozenset(), "box": each(PEERS, frozenset()), "spare": frozenset()}
        maps = {"inbox": Map(default=frozenset()), "queues": Map()}
        return {
            "level": each(PEERS, 0),
            **sets,
            "table": Map(default=0),
            **maps,
            "copy": (),
        }

    def interchangeable(self):
        return [PEERS]

    @action(rule="numbers", who=PEERS)
    def follow(self, now, rule, who):
        self.rules[rule](now, who)

    @property
    def numbers(self):
        return range(len(self.rules))


PROPERTIES = [
    always(lambda s: len(s.msgs) < 5, name="few"),
    always(lambda s: all(m.level <= s.level[m.sender] for m in s.msgs if isinstance(m, Note)), name="honest"),
    possible(lambda s: ("quorum",) in s.msgs or sum(s.table.values()) == 4, name="far"),
    possible(lambda s: len({s.box[peer] for peer in PEERS}) == 2, name="boxes differ"),
    recoverable(lambda s: not s.msgs, name="empty again"),
    every_step(lambda before, _, after: before.msgs <= after.msgs, name="only grows"),
]


def drawn(seed):
    rng = random.Random(seed)
    if seed % 4 == 2:
        return Mixed((post, climb, *rng.sample(RULES_ON_MAPS_OF_SETS[1:], 2), rng.choice(MORE_RULES[2:])))
    return Mixed((ping, *rng.sample(GROWING[1:], 2), *rng.sample(RULES, 3)))
