"""``never ran`` names the conditions of promises that no state evaluates."""

import subprocess
import sys

import pytest
from attrs import frozen

from everyway import (
    Node,
    Protocol,
    Shared,
    System,
    action,
    always,
    broken,
    check,
    choice,
    climb,
    durable,
    every_step,
)
from everyway.answer.answer import answer_of
from everyway.counterexamples.conditions import promise_coverage
from everyway.reports.brief_json import report_in_brief
from everyway.testing import assert_holds, assert_survives


@frozen
class Worker(Node):
    state: str = durable("busy")
    rows: int = durable(0)

    @choice
    def work(self):
        if self.state == "busy":
            return self.become(rows=self.rows + 1, state="done" if self.rows == 14 else "busy")


class Job(Protocol):
    def nodes(self):
        return {"worker": Worker()}


def statement(worker, done):
    if worker.state == done:
        return worker.rows == 15
    return True


def early_return(worker, done):
    if worker.state == done and worker.rows < 15:
        missing = [row for row in range(15) if row >= worker.rows]
        return broken(f"{missing} {'are' if len(missing) > 1 else 'is'} missing")
    return True


def implication(worker, done):
    return worker.state != done or worker.rows == 15 or "it has only " + str(worker.rows)


def filtered(worker, done):
    return all(one.rows == 15 for one in [worker] if one.state == done)


def counted(worker, done):
    finished = [one.id for one in [worker] if one.state == done]
    return len(finished) <= 1


def offenders(worker, done):
    hasty = [one.id for one in [worker] if one.state == done if one.rows < 15]
    if len(hasty) > 0:
        if worker.rows == 0:
            return "nothing was done"
        return f"{hasty} ended early" if len(hasty) > 1 else "one ended early"
    return True


def promise(rule, done):
    return always(lambda world: rule(world["worker"], done), name="complete")


def line_of(rule, offset):
    return f"part of a promise at test_promise_coverage.py:{rule.__code__.co_firstlineno + offset}"


@pytest.mark.parametrize(
    ("rule", "offset"),
    [(statement, 2), (early_return, 1), (implication, 1), (filtered, 1), (counted, 1), (offenders, 1)],
)
def test_only_a_misspelt_premise_leaves_a_condition_unevaluated(rule, offset):
    assert answer_of(check(Job(), promise(rule, "Done"))).unreached.describe() == [line_of(rule, offset)]
    assert answer_of(check(Job(), promise(rule, "done"))).unreached.describe() == []


def test_the_brief_report_has_the_line_too():
    report = check(Job(), promise(statement, "Done"))
    assert report_in_brief(report, ["job.py"])["never_ran"] == [line_of(statement, 2)]


def test_a_promise_on_steps_is_covered_after_its_premise_is_first_met():
    last_step = every_step(
        lambda before, action, after: statement(after["worker"], "Done"),
        when=lambda before, action, after: after["worker"].rows == 15,
    )
    assert answer_of(check(Job(), last_step)).unreached.describe() == [line_of(statement, 2)]


def test_a_promise_on_shared_variables_is_covered():
    class SharedJob(Shared):
        def variables(self):
            return {"state": "busy", "rows": 15}

        @action
        def finish(self, now):
            now.state = "done"

    report = check(SharedJob(), always(lambda now: statement(now, "Done")))
    assert [one.line for one in answer_of(report).unreached.conditions] == [
        statement.__code__.co_firstlineno + 2
    ]


@pytest.mark.parametrize(("max_states", "searched_states"), [(5, 5), (100, 17)])
def test_nothing_is_named_unless_all_states_were_visited_again(max_states, searched_states, monkeypatch):
    monkeypatch.setattr(promise_coverage, "MAX_STATES", max_states)
    promises = [promise(statement, "Done")]
    assert promise_coverage.conditions_never_run(System(Job()), promises, searched_states) == ()


@pytest.mark.slow
def test_the_automatic_search_names_only_the_conditions_that_no_single_fault_reaches():
    after_crash = always(lambda world: world.is_up("worker") or world["worker"].rows <= 15)
    frontier = climb(Job(), [promise(statement, "Done"), after_crash], max_work=1, workers=1, quick=True)
    assert answer_of(frontier).unreached.describe() == [
        f"{line_of(statement, 2)}, at this size with one fault at a time"
    ]


@pytest.mark.parametrize("assertion", [assert_holds, assert_survives])
def test_an_assertion_logs_the_conditions_that_none_of_its_faults_reaches(assertion, monkeypatch, caplog):
    monkeypatch.setattr("everyway.testing.printers", [])  # as without the plugin
    after_crash = always(lambda world: world.is_up("worker") or world["worker"].rows <= 15)
    assertion(Job(), [promise(statement, "Done"), after_crash], crashes=1, strict=True)
    assert caplog.messages == [f"{line_of(statement, 2)} never ran"]


@pytest.mark.slow
def test_pytest_names_the_line_once_and_fails_no_test(tmp_path):
    (tmp_path / "test_it.py").write_text(
        "from everyway.testing import assert_holds, load_module\n"
        "import logging.config\n"
        "logging.config.dictConfig({'version': 1})\n"  # this disables all loggers
        "logging.disable()\n"
        f"job = load_module({__file__!r})\n"
        "def test_a(): assert_holds(job.Job(), job.promise(job.statement, 'done'), crashes=0)\n"
        "def test_b(): assert_holds(job.Job(), job.promise(job.statement, 'Done'), crashes=0)\n"
        "def test_c(): test_b()\n"
    )
    command = [sys.executable, "-m", "pytest", "-q", "-W", "error", "-o", "markers=slow"]
    output = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=True).stdout
    assert [line for line in output.splitlines() if "never ran" in line] == [
        f"everyway: {line_of(statement, 2)} never ran in test_b"
    ]
