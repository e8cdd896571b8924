"""A test for a string that the model never stores, or for a field that a class lacks, withholds the pass."""

import sys
from textwrap import indent

import pytest
from testkit.one_search import one_search

from everyway import Outcome, check, climb
from everyway.inspection.module_versions import noticing_settings
from everyway.testing import CounterexampleFound, assert_holds, load_module

COMMIT = '''\
import json
from collections import Counter
from enum import Enum, StrEnum, auto
from typing import Literal, NamedTuple
from attrs import evolve, frozen
from everyway import *

class Entry(NamedTuple):
    verb: str

class Decision(Message):
    outcome: str

@frozen
class Site(Node):
    """A site is "finished" once it has an outcome."""
    mode: str = "lenient"
    state: Literal["working", "committed", "finished"] = durable("working")
    heard: frozenset = durable(frozenset())
    log: tuple = durable(())
    note: str = durable("")
    detail: str = durable("")

    @choice
    def decide(self):
        if self.state == "working":
            return self.become(state="committed").send("site2", Decision("commit")).named("finished")

    @on(Decision)
    def obey(self, decision, sender):
        # handler
        return self.become(heard=self.heard | {decision.outcome}, log=(Entry("append"),))

    @restart
    def recover(self):
        return self.become(state="recovering")

    # site

@frozen
class Outcomes(Observer):
    seen: frozenset = frozenset()

    def observe(self, event):
        # observer
        return Outcomes(self.seen | {event.message.outcome}) if event.message else self

def condition(world, site):
    pass  # promise

@always
def safe(world):
    return condition(world, world["site1"]) or True

@frozen
class Commit(Protocol):
    sites: int = 2
    # protocol

    def nodes(self):
        return {f"site{number}": Site() for number in range(1, self.sites + 1)}

    def observers(self):
        return {"outcomes": Outcomes()}

    def promises(self):
        return [safe]

# module
'''
SHARED = """\
from attrs import frozen
from everyway import *

@frozen
class Mutex(Shared):
    strategy: str = "polite"

    def variables(self):
        return {"pc": each([0, 1], "idle"), "owner": "nobody"}

    @action(i=[0, 1], field=["heard"])
    def enter(self, now, i, field):
        # handler
        if now.pc[i] == "idle" and now.owner == "nobody":
            now.pc[i], now.owner = "critical", "somebody"

    def promises(self):
        return [safe]

@always
def safe(now):
    pass  # promise
    return True
"""
CODE = """\
from attrs import frozen
from everyway import *
from everyway.code import client, service, sqlite

class Bank:
    def __init__(self, mode="lenient"):
        self.mode, self.status, self.entries = mode, "open", []

    def pay(self, amount):
        # handler
        self.status = "paid" if amount else "refused"
        self.entries.append("debit")
        return self.status

class Orders:
    def __init__(self, connection):
        self.connection = connection

    def read(self):
        return self.connection.execute("SELECT 'pen' || 'ding'").fetchone()[0]

async def buy(bank):
    answer = await bank.pay(1)
    # client
    return answer

@always
def safe(world):
    pass  # promise
    return True

class Shop(Protocol):
    def nodes(self):
        nodes = {"user": client(buy, bank="bank"), "bank": service(Bank)}
        # nodes
        return nodes

    def promises(self):
        return [safe]
"""


@pytest.fixture
def load(tmp_path):
    """Return a function that loads a model, with code in place of the comments that are named as keywords."""

    def load(source=COMMIT, **parts):
        for name, code in parts.items():
            [line] = [line for line in source.splitlines() if line.endswith(f"# {name}")]
            source = source.replace(line, indent(code, line[: -len(line.lstrip())]))
        (tmp_path / "draft.py").write_text(source, encoding="utf-8")
        with noticing_settings(enabled=False):  # it is loaded only once
            return load_module(tmp_path / "draft.py")

    yield load
    sys.modules.pop("endings", None)


def slips_in(model, *promises):
    report = one_search(model, *promises, max_states=200)
    return [notice.text for notice in report.notices if notice.code == "slip-in-promise"]


def unknown_strings_in(model):
    return [text.partition(" tests for ")[2].partition(",")[0].strip("'") for text in slips_in(model)]


def case(subject, pattern):
    return f"match {subject}:\n    case {pattern}:\n        pass"


MISSPELT = 'return site.state == "comitted"'
NOTICE = (
    "draft.py, line 49, in the promise 'safe': `site.state == 'comitted'` tests for 'comitted', which the model "
    "never stores. Did you mean 'committed'?"
)


def test_the_notice_has_the_line_and_the_correction(load):
    report = check(load(promise=MISSPELT).Commit())
    assert (report.outcome, [notice.text for notice in report.notices]) == (Outcome.UNKNOWN, [NOTICE])


@pytest.mark.parametrize(
    "parts",
    [
        {"promise": 'return site.state != "typo"'},
        {"promise": 'return site.state in ("working", "typo")'},
        {"promise": "return site.state not in ENDS", "module": 'ENDS = frozenset({"committed", "typo"})'},
        {"promise": "return site.state == END", "module": 'END = "typo"'},
        {"promise": 'ends = ["typo"]\nends = [*ends, "working"]\nreturn site.state in ends'},
        {"promise": 'return "typo" in site.heard'},
        {"promise": 'states = {one.state for one in world}\nreturn states <= {"working", "typo"}'},
        {"promise": 'return {one.state for one in world} & {"typo"}'},
        {"promise": 'return {"typo"}.isdisjoint(site.heard)'},
        {"promise": 'return Counter(one.state for one in world)["typo"]'},
        {"promise": 'return [one.state for one in world].count("typo")'},
        {"promise": 'return (site.state, site.mode) == ("typo", "strict")'},
        {"promise": 'return any(site.state == end for end in ("working", "typo"))'},
        {"promise": 'return any(entry.verb == "typo" for entry in site.log)'},
        {"promise": 'return any(one.message.outcome == "typo" for one in world.in_flight())'},
        {"promise": 'return "typo" in world.observer("outcomes").seen'},
        {"promise": 'return is_in(site, "typo")', "module": "def is_in(site, end): return site.state == end"},
        {"promise": "return is_end(site.state)", "module": 'def is_end(state): return state == "typo"'},
        {"promise": 'return of(site) == "typo"', "module": "def of(site): return site.state"},
        {
            "promise": "return has_ended(site)",
            "module": 'def being(end): return lambda site: site.state == end\nhas_ended = being("typo")',
        },
        {"promise": case("site.state", '"working" | "typo"')},
        {"promise": case("site", 'Site(state="typo")')},
        {"promise": case("site.mode, site.state", '("strict", "typo")')},
        {"site": '@property\ndef has_ended(self): return self.state == "typo"'},
        {"site": 'ENDS = ("typo",)\ndef has_ended(self): return self.state in self.ENDS'},
        {"handler": 'if self.state == "typo": return None'},
        {"handler": 'if decision.outcome == "typo": return None'},
        {"handler": 'if self.state == "recovering" and self.state == "typo": return None'},
        {"handler": case("decision", 'Decision("typo")')},
        {"observer": 'if event.message and event.message.outcome == "typo": return self'},
        {"protocol": 'def is_final(self, world): return world["site1"].state != "typo"'},
        {"promise": 'return site.state == "typo"', "handler": "self = evolve(self, detail=str(sender))"},
        {"promise": 'return site.state == "typo"', "module": 'def test(): assert_violated(Commit(), "typo")'},
    ],
    ids=lambda parts: next(iter(parts.values())),
)
def test_a_string_that_is_never_stored_is_a_slip(load, parts):
    assert unknown_strings_in(load(**parts).Commit()) == ["typo"]


@pytest.mark.parametrize(
    ("code", "text"),
    [
        ('site.state == "finished"', "finished"),  # the annotation, a docstring and a label still have it
        ('site.state == "site"', "site"),
        ('"commi" in site.heard', "commi"),
    ],
)
def test_a_string_that_resembles_others_is_a_slip(load, code, text):
    assert unknown_strings_in(load(promise=f"return {code}").Commit()) == [text]


def test_a_handler_that_compares_an_enum_with_its_value_has_a_slip(load):
    model = load(
        COMMIT.replace("class Entry", 'class Phase(Enum):\n    OPEN = "open"\n\nclass Entry'),
        site="phase: Phase = durable(Phase.OPEN)",
        handler='if self.phase == "open": return None',
    )
    assert unknown_strings_in(model.Commit()) == ["open"]


def stores_later(value):
    """Return a handler that no check without faults runs."""
    return f"@suspect\ndef worry(self, other): return self.become(detail={value})"


LATER = 'return site.detail == "no reply"'


@pytest.mark.parametrize(
    "parts",
    [
        {"promise": 'return site.state == "recovering"'},
        {"promise": 'return site.mode == "strict" or site.state == ""'},
        {"promise": 'return "cover" in site.state or site.state in "working or not"'},
        {"promise": 'return site.state < "x" and site.state[0] == "r" and site.state[:3] == "rec"'},
        {"promise": 'return site.state.upper() == "RECOVERING"'},
        {"promise": 'return {"a": 1}.get(site.state, "none") == "none"'},
        {"promise": 'return TITLES.get(site.state) == "Over"', "module": 'TITLES = {"recovering": "Over"}'},
        {"promise": 'return ("first", "second")[len(site.log)]'},
        {
            "promise": 'return is_set("heard")',
            "module": 'def is_set(field): return field in ("heard", "orders")',
        },
        {"promise": 'return LAST.state == "unset"', "module": "LAST = Site()"},
        {"promise": 'return site.detail == "site7"', "site": stores_later("other")},
        {"promise": LATER, "site": stores_later('f"no {other}"')},
        {"promise": LATER, "site": stores_later('"no " + other')},
        {"promise": LATER, "site": stores_later('"no %s" % other')},
        {"promise": LATER, "site": stores_later('" ".join(self.heard)')},
        {"promise": LATER, "site": stores_later("json.dumps(other)")},
        {"promise": LATER, "site": stores_later("reason()"), "module": 'def reason(): return "no reply"'},
        {"promise": LATER, "site": stores_later("REASONS.get(other)"), "module": 'REASONS = {1: "no reply"}'},
        {"promise": LATER, "site": stores_later("self.REASON") + '\nREASON = "no reply"'},
        {
            "promise": LATER,
            "site": stores_later("Reason.SILENCE.value"),
            "module": 'class Reason(Enum):\n    SILENCE = "no reply"',
        },
        {
            "promise": 'return site.detail == "silence"',
            "module": "class Reason(StrEnum):\n    SILENCE = auto()",
        },
        {
            "promise": LATER,
            "module": "class Worried(Site):\n" + indent(stores_later('"no reply"'), "    "),
        },
        {"promise": LATER, "module": 'def test(): check(Commit(), Site(detail="no reply"))'},
        {
            "promise": LATER,
            "protocol": 'reason: str = "none"\ndef spare(self): return Site(mode=self.reason)',
            "site": stores_later("self.mode"),
        },
        {"promise": 'return "giro" in site.detail', "site": stores_later("frozendict(giro=1)")},
        {
            "promise": 'return site.detail == "anything"',
            "module": "class Wildcard:\n    def __eq__(self, other): return True",
        },
    ],
    ids=lambda parts: " ".join(parts.values()),
)
def test_a_string_that_may_be_stored_or_is_not_compared_with_the_state_is_none(load, parts):
    assert slips_in(load(**parts).Commit()) == []


def test_the_value_of_an_enum_of_everyway_is_none(load):
    source = COMMIT.replace(
        "import *", "import Message, Node, Observer, Protocol, always, choice, durable, on, restart"
    )
    model = load(
        source, site="kind: int = durable(0)", observer='if event.kind.value == "crash": return self'
    )
    assert slips_in(model.Commit()) == []


def test_a_string_of_an_imported_module_is_none(load, tmp_path, monkeypatch):
    (tmp_path / "endings.py").write_text('def end(site): return site.become(state="expired")')
    monkeypatch.syspath_prepend(tmp_path)
    assert slips_in(load(promise='return site.state == "expired"', module="import endings").Commit()) == []


@pytest.mark.parametrize(
    ("source", "parts", "unknown"),
    [
        (SHARED, {"promise": 'if now.pc[0] == "critcal": pass'}, ["critcal"]),
        (SHARED, {"promise": 'if "critcal" in now.pc.values(): pass'}, ["critcal"]),
        (SHARED, {"handler": 'if now.owner == "noone": return'}, ["noone"]),
        (SHARED, {"handler": 'if self.strategy == "rude" or field == "orders": return'}, []),
        (CODE, {"promise": 'if world["bank"].status == "payed": pass'}, ["payed"]),
        (CODE, {"promise": 'if "debt" in world["bank"].entries: pass'}, ["debt"]),
        (CODE, {"promise": 'if world["user"].results["buy"] == "payed": pass'}, ["payed"]),
        (CODE, {"promise": 'if world["user"].results["bye"] == "paid": pass'}, ["bye"]),
        (CODE, {"handler": 'if self.status == "payed": return'}, ["payed"]),
        (CODE, {"client": 'if answer == "payed": return'}, ["payed"]),
        (CODE, {"promise": 'if world["bank"].status == "refused": pass'}, []),
        (CODE, {"handler": 'if self.mode == "strict": return'}, []),
        (
            CODE,
            {
                "promise": 'if world["user"].results["buy"] == "pending": pass',
                "nodes": 'nodes["db"] = sqlite(Orders, "")',
            },
            [],
        ),
    ],
    ids=lambda one: next(iter(one.values())) if isinstance(one, dict) else "",
)
def test_shared_variables_and_fakes_are_state(load, source, parts, unknown):
    module = load(source, **parts)
    assert unknown_strings_in(module.Mutex() if source is SHARED else module.Shop()) == unknown


OTHER = """
def is_in(world, state): return world["site1"].state == state
mistaken = always(lambda world: not is_in(world, "typo"), name="mistaken")
right = always(lambda world: not is_in(world, "recovering"), name="right")
goal = possible(lambda world: not is_in(world, "typo"), name="goal")
premise = always(lambda world: True, when=lambda world: not is_in(world, "typo"), name="premise")
"""


@pytest.mark.parametrize(
    ("names", "outcomes"),
    [
        (["right"], [Outcome.HOLDS]),
        (["right", "mistaken"], [Outcome.HOLDS, Outcome.UNKNOWN]),
        (["right", "premise"], [Outcome.HOLDS, Outcome.UNKNOWN]),
        (["right", "goal"], [Outcome.UNKNOWN, Outcome.UNKNOWN]),
    ],
)
def test_only_the_promises_that_are_checked_count(load, names, outcomes):
    module = load(module=OTHER)
    report = check(module.Commit(), [vars(module)[name] for name in names])
    assert [verdict.outcome for verdict in report.verdicts] == outcomes


@pytest.mark.parametrize(
    ("body", "unknown"), [("return None", []), ("return Site.obey(self, *given)", ["typo"])]
)
def test_an_overridden_handler_counts_only_if_it_is_called(load, body, unknown):
    fixed = (
        f"class Fixed(Site):\n    @on(Decision)\n    def obey(self, *given): {body}\n"
        "class Right(Commit):\n    def nodes(self): return {'site1': Fixed(), 'site2': Fixed()}"
    )
    model = load(handler='if self.state == "typo": return None', module=fixed)
    assert unknown_strings_in(model.Right()) == unknown


@pytest.mark.parametrize(
    ("parts", "text"),
    [
        (
            {"promise": case("site", "Site(stat='working')")},
            "line 50, in the promise 'safe': `Site(stat='working')` never matches: Site has no attribute 'stat'. "
            "Did you mean 'state'?",
        ),
        (
            {"promise": case("world.in_flight()", "[Envelope(message=Decision(result=_)), *_]")},
            "line 50, in the promise 'safe': `Decision(result=_)` never matches: Decision has no attribute 'result'",
        ),
        (
            {"handler": case("decision, self.log", "(Decision(), (Entry(word=_),)) | None")},
            "line 32: `Entry(word=_)` never matches: Entry has no attribute 'word'",
        ),
    ],
)
def test_a_pattern_with_an_unknown_field_is_a_slip(load, parts, text):
    assert slips_in(load(**parts).Commit()) == [f"draft.py, {text}"]


@pytest.mark.parametrize(
    ("pattern", "module"),
    [
        ("Site(id=_, state=_) | Node(heard=_) | Decision(outcome=_)", ""),
        ("Site(size=_)", "class Large(Site):\n    @property\n    def size(self): return 1"),
        ("Plain(size=_)", "class Plain:\n    def __init__(self): self.size = 1"),
        ("Loose(size=_)", "import attrs\n@attrs.define(slots=False)\nclass Loose: ...\nLoose().size = 1"),
        ("json.JSONDecodeError(msg=_)", ""),
        ("Open(size=_)", "@frozen\nclass Open:\n    def __getattr__(self, name): return 1"),
    ],
)
def test_a_pattern_with_a_field_that_some_instance_may_have_is_none(load, pattern, module):
    assert slips_in(load(handler=case("self", pattern), module=module).Commit()) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    "parts", [{"promise": MISSPELT}, {"handler": case("decision", "Decision(result=_)")}]
)
def test_every_route_withholds_the_pass(load, parts):
    model = load(**parts).Commit()
    [notice] = slips_in(model)
    assert check(model, reduce=True).outcome is Outcome.UNKNOWN
    result = climb(model, max_work=0.3, workers=1)
    assert (result.outcome, result.notices.count(notice)) == (Outcome.UNKNOWN, 1)
    with pytest.raises(CounterexampleFound, match=r"draft\.py, line"):
        assert_holds(model, crashes=0)


def test_the_automatic_search_examines_a_goal_that_it_reaches_at_once(load):
    module = load(module=OTHER)
    notices = climb(module.Commit(), module.goal, max_work=0.3, workers=1).notices
    assert sum("tests for 'typo'" in notice for notice in notices) == 1
