"""Each notice is given by each command that can meet its mistake, and fails it under --strict."""

import json
import warnings
from functools import cache

import pytest
from testkit.finding_codes import finding_codes
from typer.testing import CliRunner

from everyway import check
from everyway.cli.program import app
from everyway.language.finding_kinds import kind_of
from everyway.testing import assert_holds, assert_proved, assert_survives, load_module

MODEL = """
from attrs import frozen
from everyway import *
from everyway.invariants import mutual_exclusion

class Ask(Message): ...
class Other(Message): ...

@frozen
class Client(Node):
    can_fail = False
    is_eager: bool = durable(False)
    asked: bool = durable(False)

    @choice
    def ask(self):
        if not self.asked:
            return self.become(asked=True).send("S", Ask())
    # client

@frozen
class Server(Node):
    can_fail = False
    is_eager: bool = durable(False)
    heard: bool = durable(False)

    @on(Ask)
    def hear(self):
        return self.become(heard=True)
    # server

def safe(world):
    return world["C"].asked or not world["S"].heard
# module

@frozen
class Pair(Protocol):
    is_eager: bool = False
    timeouts = "early"

    def nodes(self):
        return {"C": Client(self.is_eager), "S": Server(self.is_eager)}

    def promises(self):
        return [always(safe)]
    # protocol
"""
SHARED = """
from attrs import frozen
from everyway import *

@frozen
class Pair(Shared):
    is_eager: bool = False

    def variables(self):
        return {"count": int(self.is_eager)}

    @action
    def lower(self, now):
        if now.count:
            now.count -= 1

    def promises(self):
        return [always(lambda now: now.count >= 0, name="safe")]
"""
SEND_OTHER = {'.send("S", Ask())': '.send("S", Ask()).send("S", Other())'}
IF_EAGER = "\n    def relax(self):\n        if self.is_eager:\n            return self.become(is_eager=False)"
MISTAKES = {
    "promise-never-used": {"# module": "@always\ndef forgotten(world):\n    return not world['S'].heard"},
    "premise-never-true": {"always(safe)": "always(safe, when=lambda world: world['C'].is_eager)"},
    "handler-never-ran": {"# client": "@choice" + IF_EAGER},
    "timeouts-never-fired": {"# client": "@timeout" + IF_EAGER},
    "message-never-sent": {
        '.send("S", Ask())': '.send("S", Other() if self.is_eager else Ask())',
        "# server": "@on(Other)\n    def note(self):\n        return self.stay()",
    },
    "message-without-handler": SEND_OTHER,
    "message-always-ignored": SEND_OTHER
    | {"# server": "@on(Other)\n    def note(self):\n        return None"},
    "message-never-received": SEND_OTHER
    | {"# server": "@on(Other)\n    def note(self):\n        return self.stay() if self.is_eager else LATER"},
    "unread-setting": {"# server": "can_crash: bool = False"},
    "misspelt-name": {"# protocol": "def is_finall(self, world):\n        return True"},
    "ineffective-code": {"return self.become(heard": "self.heard == True\n        return self.become(heard"},
    "handler-without-decorator": {"# server": "def forget(self):\n        return self.become(heard=False)"},
    "method-not-called": {
        "if not self.asked": "if self.is_ready and not self.asked",
        "# client": "def is_ready(self):\n        return True",
    },
    "slip-in-promise": {'return world["C"].asked': 'return world["C"].asked == "yes" or world["C"].asked'},
    "promise-saw-nothing": {
        "# client": "holds_lock: bool = durable(False)",
        "always(safe)": "exclusion",
        "# module": "exclusion = evolve(mutual_exclusion.mutual_exclusion, name='safe')",
        "import frozen": "import evolve, frozen",
    },
    "start-outside-boundary": {"# protocol": "def within_boundary(self, world):\n        return False"},
    "action-never-happened": {MODEL: SHARED},
    "nothing-promised": {"always(safe)": ""},
}
"""For each code, the replacements in the model. The unused parts are used with ``is_eager``, so they are not dead."""
TESTED_ELSEWHERE = {
    "engine-fault": "it needs a faulty engine: safeguards/test_audit.py",
    "fault-never-spent": "it is about the options: api/test_findings.py",
    "faults-beyond-bound": "it is about the options: conclusion/test_fitted_faults.py",
    "satisfied-by-fault": "it needs liveness under faults: automatic/frontier/test_repairs.py",
    "unlimited-losses-outlasted": "it is about the options: designs/test_withheld_passes.py",
    "dead-part": "it is a rule for whole designs: designs/test_hidden_runs.py",
    "promise-empty": "it is a rule for whole designs: designs/test_finding_kinds.py",
    "goal-needs-duplicate": "only the automatic search adds duplicates by itself",
    "goal-needs-excluded-fault": "only the automatic search exceeds the assumptions by itself",
    "fault-not-tried": "it is about the options: designs/test_hidden_runs.py",
    "workers-unknown": "it needs calls: designs/test_withheld_passes.py",
    "skew-not-checked": "it needs deadlines: engines/timed/test_deadline_values.py",
    "crashes-not-tried": "only the automatic search adds crashes by itself",
    "tuple-of-steps": "it needs a step that sends without a change: designs/test_withheld_passes.py",
    "retries-excluded": "only the automatic search chooses a bound",
    "source-differs": "it needs a file that changes after its import: designs/test_finding_kinds.py",
    "bound-lowered": "only the automatic search chooses a bound",
    "check-failed": "only the automatic search goes on after an error",
}
COMMANDS = {
    "check": "check MODEL --strict",
    "plain check": "check MODEL --on 1 --max-work 0.3 --strict",
    "simulate": "simulate MODEL --walks 20 --strict",
    "compare": "compare MODEL MODEL --on 1",
    "prove": "prove MODEL --strict",
    "symbolic": "symbolic MODEL",
    "timing": "timing MODEL -p safe",
}
ASSERTIONS = {function.__name__: function for function in (assert_holds, assert_survives, assert_proved)}
OF_SHARED_VARIABLES = "action-never-happened"
"""Its model refuses a fault budget."""
SOLVERS = {"prove", "symbolic", "timing", "assert_proved"}
QUICK_ROUTES = {"check", "plain check", "simulate", "assert_holds"}
REFUSED = {
    OF_SHARED_VARIABLES: {*SOLVERS, "assert_survives"},  # they take only protocols
    "nothing-promised": {*SOLVERS, "assert_holds", "compare"},
}


def cases(routes):
    """Return each notice by each route. CI runs a sample of the cases outside ``QUICK_ROUTES``."""
    return [
        pytest.param(code, route, marks=() if route in QUICK_ROUTES else pytest.mark.slow)
        for code in MISTAKES
        for route in routes
        if route not in REFUSED.get(code, ())
    ]


def write_model(folder, replacements):
    source = MODEL
    for old, new in replacements.items():
        assert old in source
        source = source.replace(old, new)
    (folder / "pair.py").write_text(source)
    return str(folder / "pair.py")


@pytest.fixture(scope="module")
def model_with(tmp_path_factory):
    """Return a function that writes the model with a mistake once, and returns its path and the text of its notice."""

    @cache
    def write(code):
        path = write_model(tmp_path_factory.mktemp(code), MISTAKES[code])
        return path, next(notice.text for notice in check(path).notices if notice.code == code)

    return write


def run(route, path, *more, has_faults=True):
    words = [word.replace("MODEL", path) for word in COMMANDS[route].split()]
    budget = ["--crashes", "0"] if route == "check" and has_faults else []
    return CliRunner().invoke(app, [*words, *budget, *more])


def test_every_code_of_a_notice_has_a_case():
    codes = {code for code, is_assumption in finding_codes().items() if not is_assumption}
    assert codes == {*MISTAKES, *TESTED_ELSEWHERE}


@pytest.mark.parametrize("route", COMMANDS)
def test_the_model_without_a_mistake_gets_no_notice(tmp_path, route):
    result = run(route, write_model(tmp_path, {}))
    assert result.exit_code == (3 if route == "simulate" else 0), result.output
    assert "notice" not in result.output


@pytest.mark.sampled(10)
@pytest.mark.parametrize(("code", "route"), cases(COMMANDS))
def test_a_command_prints_the_notice(model_with, code, route):
    path, text = model_with(code)
    result = run(route, path, has_faults=code != OF_SHARED_VARIABLES)
    assert text.partition(", so ")[0] in " ".join(result.output.split()), result.output
    if "--strict" in COMMANDS[route]:
        assert result.exit_code == 1, result.output


@pytest.mark.sampled(6)
@pytest.mark.parametrize(("code", "route"), cases(ASSERTIONS))
def test_an_assertion_fails_or_warns_about_the_notice(model_with, code, route):
    path, _ = model_with(code)
    model = load_module(path).Pair
    budget = {} if route in SOLVERS or code == OF_SHARED_VARIABLES else {"crashes": 0}
    ignores_boundary = (code, route) == ("start-outside-boundary", "assert_proved")  # it covers all states
    if kind_of(code).withholds_pass and not ignores_boundary:
        with pytest.raises(AssertionError, match=r"[uU]ndecided|not proved"):
            ASSERTIONS[route](model, **budget)
        return
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        ASSERTIONS[route](model, **budget)
    assert code in [warning.message.finding.code for warning in caught]


def test_a_proof_does_not_call_a_handler_unused_that_needs_two_faults(tmp_path):
    handlers = """
    copies: int = durable(0)

    @choice
    def complain(self):
        if self.copies == 3 or self.is_eager:
            return self.become(copies=0, is_eager=False)
    """
    counting = {"can_fail = False": "can_crash = False", "heard=True": "heard=True, copies=self.copies + 1"}
    path = write_model(tmp_path, counting | {"# server": handlers})
    assert [notice.code for notice in check(path, duplicates=1).notices] == ["handler-never-ran"]
    assert assert_proved(load_module(path).Pair).notices == ()


def test_a_search_that_a_violation_ends_keeps_only_the_notices_that_need_no_complete_search(tmp_path):
    broken = {'world["C"].asked or not world["S"].heard': 'not world["C"].asked'}
    path = write_model(tmp_path, MISTAKES["ineffective-code"] | MISTAKES["handler-never-ran"] | broken)
    values = json.loads(run("check", path, "-p", "safe", "--json", "--engine", "reference").stdout)
    assert values["stopped_by"] == "decided"
    assert [(finding["code"], finding["rests_on"]) for finding in values["findings"]] == [
        ("ineffective-code", "source")
    ]
