"""The report on a draft with one slip shows the line to change."""

import json
import re

import pytest

from everyway import climb
from everyway.answer.answer import answer_of
from everyway.testing import CounterexampleFound, NoticeWarning, assert_holds, load_module

DRAFT = """\
from attrs import frozen
from everyway import *

class Acquire(Message): ...
class Grant(Message):
    token: int
class Release(Message):
    token: int

@frozen
class Worker(Node):
    state: str = durable("idle")

    @choice
    def ask(self):
        if self.state == "idle":
            return self.become(state="asking").send("lock", Acquire())

    @on(Grant)
    def work(self, grant):
        return self.become(state="done").send("lock", Release(grant.token))

@frozen
class Lock(Node):
    holder: str | None = durable(None)
    token: int = durable(40)

    @on(Acquire)
    def lend(self, message, sender):
        if self.holder is not None:
            return LATER
        return self.become(holder=sender, token=self.token + 1).send(sender, Grant(self.token + 1))

    @on(Release)
    def take_back(self, release):
        if release.token >= self.token:
            return self.become(holder=None)

@possible
def served(world):
    return all(worker.state == "done" for worker in world.nodes(Worker))

class Locking(Protocol):
    def nodes(self):
        return {"ann": Worker(), "lock": Lock(), "bob": Worker()}

    def promises(self):
        return [served]
"""
STRICT = DRAFT.replace(">=", ">")
MISTAKE = "release.token > self.token is false: 41 > 41"


@pytest.fixture
def report(tmp_path, monkeypatch, everyway):
    """Return a function that checks a draft, and returns the output in one line, without the lifelines."""
    monkeypatch.chdir(tmp_path)

    def check(source, *options, exit_code=1):
        (tmp_path / "draft.py").write_text(source)
        result = everyway("check", "draft.py", "--crashes", "0", *options)
        assert result.exit_code == exit_code, result.output
        return " ".join(re.sub("[\u2500-\u25ff]", " ", result.stdout).split())

    return check


@pytest.mark.parametrize("kind", ["@possible", "@eventually", "@recoverable"])
def test_a_stuck_run_shows_what_is_ignored_and_deferred_and_names_the_stuck_node(report, kind):
    text = report(STRICT.replace("@possible", kind))
    assert f":36 {MISTAKE}" in text
    assert "in flight acquire from bob to lock" in text
    assert "lock defers acquire from bob: (self.holder is not None) is true: ann (:30)" in text
    assert "bob.state = " in text


def test_a_choice_that_never_fires_has_its_condition(report):
    text = report(DRAFT.replace('== "idle"', '== "idel"'))
    assert "No step is possible at the start" in text
    assert 'ask is disabled: self.state == "idel" is false: idle == idel (draft.py:16)' in text
    assert "messages grant, acquire and release were never sent" in text


def test_the_notice_of_a_passing_check_has_the_condition(report):
    text = report(STRICT.replace("all(", "any("), exit_code=0)
    assert f"handler take_back never did anything; for example, draft.py:36 {MISTAKE}" in text


@pytest.mark.parametrize(
    ("guard", "result", "quoted"),
    [
        ("self.helper(release)", "release.token > self.token", "self.helper(release) is false"),
        ("not self.helper(release)", "release.token == self.token", "not self.helper(release) is false"),
        (
            "self.helper(release) > 1",
            "1 if release.token > 0 else 0",
            "self.helper(release) > 1 is false: 1 > 1",
        ),
    ],
)
def test_a_notice_quotes_the_guard_and_not_its_helper(report, guard, result, quoted):
    helper = f"    def helper(self, release):\n        return {result}\n\n@possible"
    draft = DRAFT.replace("release.token >= self.token", guard).replace("@possible", helper)
    text = report(draft.replace("all(", "any("), exit_code=0)
    assert f"handler take_back never did anything; for example, draft.py:36 {quoted} " in text
    assert "draft.py:40" not in text


def test_a_wrong_recipient_is_named(report):
    text = report(DRAFT.replace('"lock", Release', '"bob", Release'))
    assert "Worker has no handler for Release" in text
    assert "there is no handler for it in worker" in text


def test_the_run_to_a_missed_goal_does_not_take_an_early_exit(report):
    alternatives = 'yield self.become(state="gone")\n            yield self.become(state="asking")'
    assert MISTAKE in report(STRICT.replace('return self.become(state="asking")', alternatives), "--brief")


def test_a_run_that_circles_has_its_loop(report):
    source = DRAFT.replace('state="done"', 'state="idle"').replace("self.token + 1", "self.token")
    assert re.search(r"never reached. In this run, steps \d+ to \d+ repeat forever", report(source))


def test_a_missed_goal_has_a_timed_run_under_its_own_key(report):
    [verdict] = json.loads(report(STRICT, "--delay", "2..3ms", "--json"))["verdicts"]
    assert (verdict["trace"], verdict["length"]) == (None, None)
    [ignored] = [step for step in verdict["closest_run"]["steps"] if step["note"] == "ignored"]
    assert ignored["time"] == 0.006
    assert ignored["conditions"] == [
        {
            "file": "draft.py",
            "line": 36,
            "source": "release.token > self.token",
            "is_true": False,
            "values": "41 > 41",
            "is_deciding": True,
        }
    ]


def test_the_run_of_a_missed_goal_is_drawn_but_is_no_regression_test(report, tmp_path):
    report(
        STRICT,
        "--diagram",
        "run.svg",
        "--graph",
        "states.svg",
        "--report",
        "run.html",
        "--as-test",
        "test.py",
    )
    assert "release.token &gt; self.token" in (tmp_path / "run.svg").read_text(encoding="utf-8")
    assert not (tmp_path / "test.py").exists()


def test_the_run_to_a_goal_is_printed_if_that_is_the_only_promise(report):
    text = report(DRAFT, exit_code=0)
    assert "served: reached in 7 steps" in text
    assert "lock receives release" in text
    two_promises = DRAFT.replace("[served]", "[served, always(lambda world: world['lock'].token < 50)]")
    assert "-v prints the run to each goal; everyway explore" in report(two_promises, exit_code=0)
    assert "release.token >= self.token is true: 41 >= 41" in report(DRAFT, "-v", exit_code=0)


def test_a_goal_that_is_missed_within_a_boundary_stays_undecided_but_has_a_run(report):
    boundary = "    def within_boundary(self, world):\n        return world['lock'].holder != 'bob'\n"
    text = report(STRICT + boundary, exit_code=3)
    assert "? served: undecided: not reached within the boundary" in text
    assert f":36 {MISTAKE}" in text


def test_assertions_show_the_same_facts(tmp_path):
    (tmp_path / "draft.py").write_text(STRICT)
    draft = load_module(tmp_path / "draft.py")
    with pytest.raises(CounterexampleFound, match=MISTAKE):
        assert_holds(draft.Locking(), crashes=0)
    with pytest.raises(CounterexampleFound, match="undecided: lock: handler take_back never did anything"):
        assert_holds(draft.Locking(), draft.always(lambda world: world["lock"].token < 50), crashes=0)
    is_lent = draft.possible(lambda world: world["lock"].token > 40)
    with pytest.warns(NoticeWarning) as notices:
        assert_holds(draft.Locking(), is_lent, crashes=0, stop_when_decided=False)
    assert any(MISTAKE in str(notice.message) for notice in notices)


def test_a_reason_with_a_large_value_is_abbreviated(report):
    source = DRAFT.replace("@possible", "@always").replace(
        "(Worker))", "(Worker)) or broken(str([7] * 3000))"
    )
    assert len(report(source)) < 1000


def test_a_choice_that_has_done_its_work_is_not_blocked(report):
    source = DRAFT.replace("return all(", "return world['lock'].token > 42 and all(")
    assert "self.state" not in report(source)


UNDECORATED = DRAFT.replace(
    "@possible", "    def expire(self):\n        return self.become(holder=None)\n\n@possible"
)


def test_a_handler_without_its_decorator_is_named(report):
    assert "draft.py, line 39: expire builds a step, but never runs" in report(UNDECORATED, "--strict")


@pytest.mark.parametrize(
    "source",
    [
        UNDECORATED.replace("expire", "_expire"),
        UNDECORATED.replace("self.become(holder=None)", "self.expire()", 1),
        UNDECORATED.replace("self.become(holder=None)", "getattr(self, 'EXPIRE'.lower())()", 1),
        UNDECORATED + "class Lease(Lock):\n    run_out = timeout(lambda self: self.expire())\n",
    ],
    ids=["private", "called", "looked up", "used by a variant"],
)
def test_a_helper_that_builds_a_step_is_no_handler(report, source):
    assert "notice" not in report(source, "--strict", exit_code=0)


def test_a_nested_list_of_promises_gets_the_remedy(tmp_path, everyway):
    (tmp_path / "draft.py").write_text(DRAFT.replace("[served]", "[(served,)]"))
    result = everyway("check", str(tmp_path / "draft.py"))
    assert result.exit_code == 2
    assert "contains another list. Unpack it with *" in result.stderr


LAMP = """\
from everyway import *

class Lamp(Shared):
    def variables(self):
        return {"level": 0}

    @action
    def dim(self, now):
        now.level = 0

    def brighten(self, now):
        now.level += 1

    def promises(self):
        return [always(lambda now: now.level < 2, name="dark")]
"""


def test_an_action_without_its_decorator_is_named(tmp_path):
    (tmp_path / "lamp.py").write_text(LAMP)
    with pytest.raises(AssertionError, match=r"(?s)line 11: brighten builds a step, but never runs.*@action"):
        assert_holds(load_module(tmp_path / "lamp.py").Lamp())


MISDIRECTED = DRAFT.replace('send("lock", Acquire())', 'send(["lock", "bob"], Acquire())')


def test_a_wrong_recipient_is_named_although_other_copies_are_handled(report):
    assert "message acquire reached worker, which has no handler for it" in report(MISDIRECTED, "--strict")


def test_a_message_may_be_meant_for_only_some_of_its_recipients(report):
    report(MISDIRECTED + "    may_be_unused = (Acquire,)\n", "--strict", exit_code=0)


def with_guard(guard):
    method = "    def is_ok(self): return True\n"
    source = DRAFT.replace("release.token >= self.token", guard)
    source = source.replace("    token: int\n\n", f"    token: int\n{method}")
    members = f"    last: Release = Release(0)\n    has_token = property(lambda self: True)\n{method}"
    return source.replace("durable(40)\n", f"durable(40)\n{members}")


@pytest.mark.parametrize(
    ("guard", "method"),
    [
        ("{}", "self.is_ok"),
        ("self.holder and {}", "release.is_ok"),
        ("not {} or self.holder", "self.last.is_ok"),
    ],
)
def test_a_guard_that_does_not_call_its_method_is_named(report, guard, method):
    assert f"line 39: `{method}` is a method" in report(with_guard(guard.format(method)), "--strict")


@pytest.mark.parametrize("guard", ["self.is_ok()", "self.has_token", "release.token", "not self.last.token"])
def test_a_call_a_property_and_a_field_are_proper_guards(report, guard):
    report(with_guard(guard), "--strict", exit_code=0)


DEAD_BRANCH = DRAFT.replace("(holder=None)\n", "(holder=None)\n        return self.stay()\n")


@pytest.mark.parametrize(
    "options",
    [[], ["--engine", "reference"], ["--engine", "diagrams"], ["--search", "dfs"], ["--delay", "1..2ms"]],
    ids=" ".join,
)
def test_a_step_that_never_ran_is_scope_and_no_notice(report, options):
    assert "never ran the step at draft.py:38 " in report(DEAD_BRANCH, "--strict", *options, exit_code=0)


def test_a_step_that_only_a_fault_runs_is_covered_under_that_fault(report):
    for duplicates, lines in [("0", [{"file": "draft.py", "line": 38}]), ("1", [])]:
        text = report(DEAD_BRANCH, "--duplicates", duplicates, "--json", exit_code=0)
        assert json.loads(text)["never_ran"] == lines


def test_an_incomplete_search_calls_no_step_unreached(report):
    assert json.loads(report(DEAD_BRANCH, "--max-depth", "2", "--json", exit_code=3))["never_ran"] == []


def test_an_assignment_of_an_action_that_never_ran_is_named(tmp_path, everyway):
    (tmp_path / "lamp.py").write_text(LAMP.replace("def brighten(self, now):\n", "    if now.level:\n    "))
    assert "the step at lamp.py:12\n" in everyway("check", tmp_path / "lamp.py", "--max-depth", 9).stdout


@pytest.mark.slow
def test_the_automatic_search_names_only_the_steps_that_no_single_fault_runs(tmp_path):
    dead = "        if release.token < 0:\n            return self.stay()\n"
    (tmp_path / "draft.py").write_text(DEAD_BRANCH.replace("(holder=None)\n", f"(holder=None)\n{dead}"))
    draft = load_module(tmp_path / "draft.py")
    positive = draft.always(lambda world: world["lock"].token > 0)
    frontier = climb(draft.Locking(), positive, max_work=1, workers=1)
    assert answer_of(frontier).unreached.describe() == [
        "the step at draft.py:39, at this size with one fault at a time"
    ]
