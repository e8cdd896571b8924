"""A seeded generator of small timed protocols in which it matters when timers restart.

Node A has deadlines, and its peers B and C do things that may or may not restart them: they send heartbeats, answer
calls, or renew a lease. Node W, if present, counts the first seconds. The reachable worlds then show when a timeout
can fire, and not only whether it can.

``random_extended_case`` adds durations that change, faults with a length and promises with a deadline. It has a
generator and seeds of its own, so the cases of the other two functions do not depend on it.
"""

import itertools
import random
import re
from typing import Any

from attrs import evolve

from testkit.timed_cases import ANY, INSTANT, Bounds, HandlerSpec, PromiseSpec, TimedCase, fields_of

PERIODS = [Bounds(1, 1)] * 3 + [Bounds(2, 2)] * 4 + [Bounds(1, 2), Bounds(1, 2), Bounds(2, 3), Bounds(3, 3)]
DEADLINES = [Bounds(2, 2), Bounds(3, 3), Bounds(3, 3), Bounds(4, 4), Bounds(4, 4), Bounds(2, 3), Bounds(3, 4)]
OPEN_BOUNDS = [ANY, Bounds(1, None), Bounds(2, None), Bounds(3, None), Bounds(0, 2)]
DELAYS = (
    [INSTANT] * 4 + [Bounds(0, 1)] * 3 + [Bounds(1, 1)] * 3 + [Bounds(1, 2), Bounds(2, 2), Bounds(1, None)]
)
MAX_SIZE = 5
STOPWATCH_SECONDS = 5
TOGGLE = "self.become(phase=1 - self.phase)"
REPAIRED = "all(world.up) and not world.is_partitioned and not world.cut_links"

FEATURES = ("varying", "lasting", "within")
FEATURE_SETS = [set(some) for count in (1, 2, 3) for some in itertools.combinations(FEATURES, count)]
VARYING_DURATIONS = [Bounds(1, 1), Bounds(2, 2), Bounds(3, 3), Bounds(4, 4)] * 2 + [
    Bounds(1, 2),
    Bounds(2, 4),
]
MAXIMAL_LENGTHS = [Bounds(0, 1), Bounds(0, 2), Bounds(0, 2), Bounds(0, 3), Bounds(0, 4)]
LENGTH_RANGES = [Bounds(1, 2), Bounds(1, 3), Bounds(2, 2), Bounds(2, 3), Bounds(3, 4)]
MAX_EXTENDED_SIZE = 4


def random_case(seed: int) -> TimedCase:
    """Return a case with safety promises and goals. It has either ``after=`` or a ``Timing``, and any delays."""
    return _small_case(seed, is_for_liveness=False)


def random_liveness_case(seed: int) -> TimedCase:
    """Return a case with ``after=`` and without delays, whose promises are temporal or ``recoverable``."""
    return _small_case(seed, is_for_liveness=True)


def random_delayed_liveness_case(seed: int) -> TimedCase:
    """Return a ``random_liveness_case`` whose messages take time."""
    delay = random.Random(seed).choice([(0, 1), (1, 1), (1, 2), (0, 2), (2, 3), (1, None), (0, None)])
    return evolve(random_liveness_case(seed), delay=Bounds(*delay))


def random_extended_case(seed: int) -> TimedCase:
    """Return a case with durations that change, faults with a length, promises with a deadline, or several of these.

    Seven consecutive seeds have the seven combinations. The other promises are those of ``random_liveness_case`` in
    about two cases of five, and otherwise those of ``random_case``.
    """
    source = random.Random(f"{seed} extended")
    features = FEATURE_SETS[seed % len(FEATURE_SETS)]
    is_for_liveness = source.random() < 0.4
    while True:
        case = _ExtendedGenerator(source, is_for_liveness, features).case()
        if _extended_size(case) <= MAX_EXTENDED_SIZE and features_of(case) == features:
            return _with_fitting_heals(case)


def _with_fitting_heals(case: TimedCase) -> TimedCase:
    """Forbid the healing of a partition without a length, beside a crash that has one.

    The checker refuses a budget of heals for two kinds of faults that heal, if only one of them has a length.
    """
    kinds = {"partitions", "cuts"}
    if "partitions" in case.faults and case.lasting.keys() == {"crashes"}:
        return evolve(case, faults={**case.faults, "heals": 0})
    if kinds <= case.faults.keys() and len(kinds & case.lasting.keys()) == 1:
        return evolve(case, faults={kind: count for kind, count in case.faults.items() if kind != "heals"})
    return case


def features_of(case: TimedCase) -> set[str]:
    """Return those of the ``FEATURES`` that a case has."""
    is_present = {
        "varying": any(handler.durations for handler in case.handlers),
        "lasting": bool(case.lasting),
        "within": any(promise.within for promise in case.promises.values()),
    }
    return {feature for feature in FEATURES if is_present[feature]}


def _small_case(seed: int, is_for_liveness: bool) -> TimedCase:
    source = random.Random(f"{seed} {is_for_liveness}")
    while True:
        case = _Generator(source, is_for_liveness).case()
        if _size(case) <= MAX_SIZE:
            return case


def _size(case: TimedCase) -> int:
    """Count the features that multiply the number of states: timers, choices, broadcasts, faults and delays."""
    size = bool(case.faults) + (case.delay != INSTANT or bool(case.delays))
    for handler in case.handlers:
        size += handler.trigger in ("timeout", "choice")
        size += "['B', 'C']" in handler.result
    return size


def _extended_size(case: TimedCase) -> int:
    """Like ``_size``, but count a second fault beside messages, and not node W, which shows how long a fault lasts."""
    budgets = [str(case.faults.get(kind, 0)) for kind in ("crashes", "partitions", "cuts", "wipes")]
    has_second_fault = sum(int(budget.partition(":")[0]) for budget in budgets) > 1
    has_messages = any(handler.trigger[0].isupper() for handler in case.handlers)
    return (
        _size(case)
        + (has_second_fault and has_messages)
        - any(handler.node == "W" for handler in case.handlers)
    )


class _Generator:
    def __init__(self, source: random.Random, is_for_liveness: bool) -> None:
        self.random = source
        self.is_for_liveness = is_for_liveness
        self.peers = self.pick(["B"], ["B", "C"], ["B", "C"])
        self.handlers: list[HandlerSpec] = []
        self.variables: dict[str, str | None] = {}

    def pick[T](self, *options: T) -> T:
        return self.random.choice(options)

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def case(self) -> TimedCase:
        self.add_patterns()
        if self.is_for_liveness and self.chance(0.25):
            # If the phase keeps changing, only strong fairness forces this choice.
            self.add("A", "finish", "choice", "self.become(count=2)", "self.phase == 1 and self.count < 2")
            self.add_timer("A", "switch", TOGGLE, "", PERIODS)
        self.add_phase_change()
        self.add_idle_peers()
        faults = self.faults()
        if not self.is_for_liveness and self.chance(0.75):
            guard = f"self.count < {STOPWATCH_SECONDS}"
            self.add("W", "tick", "timeout", "self.become(count=self.count + 1)", guard, bounds=Bounds(1, 1))
        case = TimedCase(
            tuple(self.handlers),
            has_durations=self.is_for_liveness or self.chance(0.5),
            network=self.pick("bag", "fifo"),
            faults=faults,
            variables=self.variables,
            promises=self.promises(),
        )
        return self.with_fairness(case) if self.is_for_liveness else self.with_delays(case)

    # Handlers.

    def add_patterns(self) -> None:
        patterns = [self.add_heartbeats, self.add_calls, self.add_lease, self.add_retries, self.add_token]
        weights = [7, 11, 4, 1, 3 if self.is_for_liveness else 1]
        for add in dict.fromkeys(self.random.choices(patterns, weights, k=self.pick(1, 1, 1, 1, 2))):
            add()

    def add(self, node: str, name: str, trigger: str, result: str, guard: str = "", **details: Any) -> None:
        """Add a handler, unless its node has one of that name."""
        if not any((one.node, one.name) == (node, name) for one in self.handlers):
            self.handlers.append(HandlerSpec(node, name, trigger, result, guard, **details))

    def add_timer(
        self, node: str, name: str, result: str, guard: str, usual_bounds: list[Bounds], **details: Any
    ) -> None:
        is_open = self.chance(0.2 if self.is_for_liveness else 0.06)
        details["bounds"] = self.pick(*(OPEN_BOUNDS if is_open else usual_bounds))
        self.add(node, name, "timeout", result, guard, has_computed_duration=self.chance(0.1), **details)

    def add_repeated(self, node: str, name: str, effect: str, guard: str = "", write: str = "") -> None:
        """Add a timer or a choice with an effect such as ``.send(...)``, which happens forever or a few times."""
        result = f"self{effect or '.stay()'}"
        if self.chance(0.35):
            result = f"self.become(count=self.count + 1){effect}"
            guard = _conjunction(guard, f"self.count < {self.pick(1, 2, 2)}")
        if self.chance(0.15):
            self.add(node, name, "choice", result, guard, write=write)
        else:
            awaiting = "[self.id]" if self.chance(0.3) else ""
            self.add_timer(node, name, result, guard, PERIODS, write=write, awaiting=awaiting)

    def restart_condition(self, awaits: bool) -> dict[str, Any]:
        """Return the ``since`` and ``awaiting`` of a deadline. With ``awaits``, only ``awaiting`` restarts it."""
        fixed = str(self.pick(["B"], self.peers[-1:], self.peers))
        sets = [[], ["A"], ["B"], ["A", "B"], self.peers[-1:], ["A", *self.peers]]
        changing = "{} if self.phase else {}".format(*self.random.sample(sets, 2))
        options: list[dict[str, Any]] = [
            {"awaiting": fixed},
            {"awaiting": fixed},
            {"awaiting": self.pick("[]", "[]", "[self.id]")},
            {"awaiting": changing},
            {"awaiting": changing},
            {"awaiting": self.pick(str(self.peers), changing), "is_per_peer": True},
            {"awaiting": str(self.peers), "is_per_peer": True},
        ]
        if awaits:
            return self.pick(*options)
        since = {"since": self.pick("phase", "phase", "phase", "id")}
        return self.pick({}, {}, since, since | self.pick(*options))

    def add_deadline(self, name: str, guard: str = "", write: str = "", awaiting_share: float = 0.5) -> None:
        """Add a timer to A, with any of the restart conditions."""
        details = self.restart_condition(self.chance(awaiting_share))
        if "now.owner" in guard and self.chance(0.25):
            details = {"awaiting": "[now.owner] if now.owner else []"}
        if details.get("is_per_peer"):
            result, running = "self.become(expired=self.expired | {peer})", "peer not in self.expired"
        elif self.is_for_liveness and self.chance(0.3):
            result, running = "self.become(alarms=1 - self.alarms)", ""
        else:
            result, running = "self.become(alarms=self.alarms + 1)", f"self.alarms < {self.pick(1, 1, 2)}"
        in_phase = f"self.phase == {self.pick(0, 1)}" if self.chance(0.15) else ""
        guard = _conjunction(running, guard, in_phase)
        self.add_timer("A", name, result, guard, DEADLINES, write=write, **details)

    def add_receiver(self, message: str, reply: str) -> None:
        """Let A handle a message with a sign of life or a mere reply. In one phase it may ignore or defer it."""
        result = self.pick(
            "self.stay()",
            "self.stay()",
            f"self{reply}",
            f"self{reply}",
            f"self.stay(){reply}",
            "self.become(phase=1)",
            TOGGLE,
            "None",
            "self.become(alarms=0, expired=frozenset())",
        )
        guard = self.pick("", "", "", "self.phase == 0", "self.phase == 1")
        self.add("A", f"on_{message.lower()}", message, result, guard)
        if guard and self.chance(0.4):
            self.add("A", f"defer_{message.lower()}", message, "LATER", f"not {guard}")

    def add_heartbeats(self) -> None:
        for peer in self.peers:
            if peer == "B" or self.chance(0.6):
                self.add_repeated(peer, "beat", ".send('A', Beat())")
            self.add(peer, "on_ack", "Ack", self.pick("None", "None", "self.stay()"))
        self.add_receiver("Beat", ".send(sender, Ack())")
        self.add_deadline("expire")

    def add_retries(self) -> None:
        self.add_repeated("A", "resend", f".send({self.peers}, Beat())", "self.phase == 0")
        for peer in self.peers:
            self.add(peer, "on_beat", "Beat", "self.send(sender, Ack())")
        self.add("A", "on_ack", "Ack", self.pick("self.become(phase=1)", "self.stay()"))
        self.add_deadline("give_up")

    def add_token(self) -> None:
        """Add a message that A and B pass back and forth. Without delays, that is a cycle of deliveries."""
        serve = "self.become(phase=1).send('A', Token())"
        if self.chance(0.5):
            self.add_timer("B", "serve", serve, "self.phase == 0", PERIODS)
        else:
            self.add("B", "serve", "choice", serve, "self.phase == 0")
        back = ".send(sender, Token())"
        self.add("B", "on_token", "Token", f"self{back}")
        result = self.pick("self", "self.stay()", "self.stay()", TOGGLE) + back
        self.add("A", "on_token", "Token", result, self.pick("", "", "self.alarms == 0"))
        self.add_deadline("miss_token")

    def add_calls(self) -> None:
        if self.chance(0.2):
            self.add_repeated("B", "ask", ".call('A', Request())")
            self.add("B", "on_reply", "Reply", "self.stay()")
            self.add("A", "on_request", "Request", self.pick("self", "self.stay()") + ".answer(Reply())")
            self.add_deadline("miss_client")
            return
        self.add_repeated("A", "ask", f".call({self.peers}, Request())", self.pick("", "", "not self.calls"))
        for peer in self.peers:
            self.add_server(peer)
        mere_replies = [
            "self.call(sender, Request())",
            "self.send(sender, Ack())",
            "self.send(sender, Ack())",
        ]
        self.add(
            "A", "on_reply", "Reply", self.pick("self.stay()", TOGGLE, "self.stay().hang_up()", *mere_replies)
        )
        result = self.pick(
            "self.call(peer, Request())",
            "self.become(alarms=1).call(peer, Request())",
            "self.become(expired=self.expired | {peer})",
            "self.become(alarms=1)",
        )
        since = "phase" if self.chance(0.1) else ""
        details = {"awaiting": "calls", "is_per_peer": "peer" in result, "since": since}
        self.add_timer("A", "call_fails", result, "", PERIODS + DEADLINES, **details)
        if self.chance(0.6):
            self.add_deadline("miss_server", awaiting_share=0.85)

    def add_server(self, node: str) -> None:
        """Let a node answer requests at once, after some work, or never."""
        result = self.pick(
            "self.answer(Reply())", "self.answer(Reply())", "self.stay()", "self.stay()", "None"
        )
        self.add(node, "on_request", "Request", result)
        if result == "self.stay()":
            self.add_timer(node, "work", "self.answer(Reply())", "self.caller", PERIODS + DEADLINES)

    def add_lease(self) -> None:
        self.variables = {"owner": self.pick("B", "B", None), "other": None}
        for peer in self.peers:
            if peer == "B" or self.chance(0.6):
                variable = self.pick("owner", "owner", "other")
                guard = self.pick("", "now.owner in (None, self.id)")
                self.add_repeated(peer, "renew", "", guard, write=f"now.{variable} = self.id")
        if self.chance(0.2):
            self.add_repeated("A", "renew", "", write="now.owner = now.owner")
        guard, write = self.pick(
            ("now.owner is not None", "now.owner = None"),
            ("now.owner is not None", ""),
            ("", "now.owner = None"),
        )
        self.add_deadline("revoke", guard, write, awaiting_share=0.85)

    def add_phase_change(self) -> None:
        """Give A a step of its own that changes its phase, usually if some handler depends on the phase."""
        if not self.chance(0.95 if "phase" in fields_of(tuple(self.handlers), "A") else 0.15):
            return
        result, guard = self.pick((TOGGLE, ""), ("self.become(phase=1)", "self.phase == 0"))
        if self.chance(0.4):
            self.add("A", "switch", "choice", result, guard)
        else:
            self.add_timer("A", "switch", result, guard, PERIODS, since=self.pick("", "id"))

    def add_idle_peers(self) -> None:
        """Give each peer without handlers one that does nothing, because only nodes with handlers exist."""
        for peer in self.peers:
            if not any(one.node == peer for one in self.handlers):
                self.add(peer, "idle", "restart", "None")

    # The environment.

    def faults(self) -> dict[str, int | str]:
        one = f"1:{self.pick('A', 'B')}"
        options: list[dict[str, int | str]] = [{}, {}, {}, {"crashes": "1:B"}]
        options += [{"crashes": one, "restarts": 1}, {"wipes": "1:A"}] * 2
        if any(one.trigger[0].isupper() for one in self.handlers):
            options += [{"losses": 1}, {"losses": self.pick(2, "any")}, {"partitions": "1:B"}]
            options.append(self.pick({"partitions": "1:B"}, {"duplicates": 1}, {"cuts": "1:B"}))
        faults = self.pick(*options)
        if "crashes" in faults and self.chance(0.3):
            self.add("A", "doubt", "suspect", "self.become(phase=1)", "self.phase == 0")
        if ("restarts" in faults or "wipes" in faults) and self.chance(0.3):
            self.add("A", "recover", "restart", "self.become(phase=1)")
        return faults

    def with_delays(self, case: TimedCase) -> TimedCase:
        messages = sorted({one.trigger for one in self.handlers if one.trigger[0].isupper()})
        delays = {self.pick(*messages): self.pick(*DELAYS)} if messages and self.chance(0.15) else {}
        return evolve(case, delay=self.pick(*DELAYS), delays=delays)

    def with_fairness(self, case: TimedCase) -> TimedCase:
        fairness = {
            "choices": self.pick("", "", "", "strong", "strong", "strong", "none"),
            "timeouts": self.pick("", "", "", "", "strong", "none"),
            "restarts": self.pick("", "weak"),
            "heals": self.pick("", "weak"),
        }
        exempt = {
            one.name
            for one in self.handlers
            if one.trigger in ("choice", "timeout") and self.chance(0.3 if one.bounds.high is None else 0.1)
        }
        strengths = {kind: strength for kind, strength in fairness.items() if strength}
        return evolve(case, fairness=strengths, exempt=tuple(sorted(exempt)))

    # Promises.

    def conditions(self) -> list[str]:
        """Return conditions that are false at first. Those on the results of deadlines occur several times."""
        found = [f"world.{name} != {value!r}" for name, value in self.variables.items() if name == "owner"]
        for node in ("A", *self.peers):
            results = " ".join(one.result for one in self.handlers if one.node == node)
            for name in sorted(set(re.findall(r"(\w+)=(?:1|2|self)", results))):
                condition = f"bool(world[{node!r}].{name})"
                found += [condition] * 3 if name in ("alarms", "expired") else [condition]
        return found or ["not world.is_up('A')"]

    def promises(self) -> dict[str, PromiseSpec]:
        conditions = self.conditions()

        def literal() -> str:
            return self.pick("", "", "not ") + self.pick(*conditions)

        if self.is_for_liveness:
            promises = [
                PromiseSpec("eventually", (self.pick(*conditions),)),
                PromiseSpec("eventually_always", (literal(),)),
                PromiseSpec("always_eventually", (literal(),)),
                PromiseSpec("always_eventually", (self.pick(literal(), REPAIRED),)),
                PromiseSpec("leads_to", (literal(), literal())),
                PromiseSpec("recoverable", (literal(),), repairs=self.chance(0.7)),
            ]
        else:
            has_stopwatch = any(one.node == "W" for one in self.handlers)
            times = [f"world['W'].count == {second}" for second in range(STOPWATCH_SECONDS) if has_stopwatch]

            def situation() -> str:
                return f"{self.pick(*conditions)} and {self.pick(literal(), *times)}"

            promises = [PromiseSpec("always", (f"not ({situation()})",)) for _ in range(2)]
            promises += [PromiseSpec("possible", (situation(),)) for _ in range(2)]
        return {f"{promise.kind}_{number}": promise for number, promise in enumerate(promises)}


class _ExtendedGenerator(_Generator):
    """Adds some of the ``FEATURES`` to a case."""

    def __init__(self, source: random.Random, is_for_liveness: bool, features: set[str]) -> None:
        super().__init__(source, is_for_liveness)
        self.features = features
        self.lasting: dict[str, Bounds] = {}

    def case(self) -> TimedCase:
        case = super().case()
        case = evolve(case, lasting=self.lasting)
        if "varying" in self.features:
            handlers = tuple(map(self.with_varying_duration, case.handlers))
            case = evolve(case, handlers=handlers, has_durations=True)
        if "within" in self.features:
            deadlines = {f"deadline_{number}": self.deadline(case) for number in range(self.pick(1, 2, 2))}
            case = evolve(case, promises={**case.promises, **deadlines})
        return case

    def add_patterns(self) -> None:
        if self.chance(0.06):
            self.add_own_messages()
        else:
            super().add_patterns()

    def add_own_messages(self) -> None:
        """Let A send messages to itself, beside a timer that awaits A."""
        self.add_repeated("A", "remind", ".send('A', Token())")
        self.add("A", "on_token", "Token", "self.stay()")
        awaiting = self.pick("[self.id]", "['A']", "['A', 'B']", "['A', 'B']", "[]")
        result = "self.become(alarms=self.alarms + 1)"
        self.add_timer("A", "expire", result, "self.alarms < 1", DEADLINES, awaiting=awaiting)

    def with_varying_duration(self, handler: HandlerSpec) -> HandlerSpec:
        """Usually let the duration of a timer depend on a field that its node changes."""
        results = " ".join(one.result for one in self.handlers if one.node == handler.node)
        names = [name for name in ("phase", "alarms", "count") if f"{name}=" in results]
        if handler.trigger != "timeout" or handler.node == "W" or not names or self.chance(0.3):
            return handler
        first = self.pick(*VARYING_DURATIONS)
        others = [bounds for bounds in VARYING_DURATIONS if bounds != first]
        durations = (first, *self.random.sample(others, self.pick(1, 1, 2)))
        return evolve(handler, duration_field=self.pick(*names), durations=durations)

    def faults(self) -> dict[str, int | str]:
        if "lasting" not in self.features:
            return super().faults()
        has_messages = any(one.trigger[0].isupper() for one in self.handlers)
        faults = self.link_faults() if has_messages and self.chance(0.75) else self.crashes()
        kinds = [kind for kind in ("crashes", "partitions", "cuts") if kind in faults]
        for kind in self.random.sample(kinds, self.pick(1, 1, len(kinds))):
            is_open = self.chance(0.2 if self.is_for_liveness else 0.05)
            lengths = [Bounds(2, None)] if is_open else self.pick(MAXIMAL_LENGTHS, LENGTH_RANGES)
            self.lasting[kind] = self.pick(*lengths)
        return faults

    def link_faults(self) -> dict[str, int | str]:
        kind = self.pick("partitions", "cuts")
        return self.pick(
            {kind: "1:B"},
            {kind: "1:B"},
            {kind: "1:B", "heals": 0},
            {kind: "2:B"},
            {"partitions": "1:B", "crashes": "1:B"},
            {"partitions": "1:B", "cuts": "1:B", "heals": 0},
        )

    def crashes(self) -> dict[str, int | str]:
        node, other = self.random.sample("AB", 2)
        faults: dict[str, int | str] = self.pick(
            {"crashes": f"1:{node}"},
            {"crashes": f"1:{node}", "restarts": 1},
            {"crashes": f"2:{node}"},
            {"crashes": "2:A,B"},
            {"crashes": "2:A,B"},
            {"crashes": f"1:{node}", "wipes": f"1:{node}"},
        )
        if self.chance(0.2):
            self.add("A", "doubt", "suspect", "self.become(phase=1)", "self.phase == 0")
        if faults["crashes"] == f"2:{node}":  # the second crash can interrupt a restart that sends
            self.add(node, "recover", "restart", f"self.become(count=2).send({other!r}, Ack())")
        elif self.chance(0.4):
            self.add(node, "recover", "restart", "self.become(phase=1)")
        return faults

    def deadline(self, case: TimedCase) -> PromiseSpec:
        """Return a promise with a deadline. Its goal is often one that a timer or a repair brings about."""
        conditions = self.conditions()
        if any(one.node == "W" for one in self.handlers):
            conditions.append(f"world['W'].count >= {self.pick(2, 3, 4)}")
        goal = self.pick("", "", "", "not ") + self.pick(*conditions)
        premises = [f"{negation}{condition}" for condition in conditions for negation in ("", "not ")]
        premise = self.pick(*(one for one in premises if one != goal))
        options = [
            PromiseSpec("eventually", (self.pick(*conditions),)),
            PromiseSpec("eventually", (self.pick(*conditions),)),
            PromiseSpec("always_eventually", (goal,)),
            PromiseSpec("leads_to", (premise, goal)),
        ]
        if case.faults.keys() & {"crashes", "partitions", "cuts"}:
            options.append(PromiseSpec("leads_to", (f"not ({REPAIRED})", goal)))
        if case.lasting:
            # With two faults, the end of one differs from the end of all.
            ends = {
                "crashes": f"world.is_up({self.pick('A', 'B')!r})",
                "partitions": "not world.is_partitioned",
                "cuts": "('B', 'A') not in world.cut_links",
            }
            options.append(PromiseSpec("always_eventually", (ends[self.pick(*case.lasting)],)))
            options.append(PromiseSpec("always_eventually", (REPAIRED,)))
        if case.delay != INSTANT:
            options.append(PromiseSpec("always_eventually", ("not world.in_flight()",)))
        return self.pick(*options)._replace(within=self.random.randint(2, 10))


def _conjunction(*conditions: str) -> str:
    return " and ".join(filter(None, conditions))
