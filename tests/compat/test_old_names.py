"""Each name of release 0.1 works, and warns at the line that uses it."""

import importlib
import json
import subprocess
import sys
import warnings

import attrs
import pytest
from attrs import frozen
from typer.testing import CliRunner

from everyway import Limits, Node, Protocol, Report, UsageError, always, check, explorer, parameter, simulate
from everyway.cli.program import app
from everyway.counterexamples import terminal, trace
from everyway.language.action import Kind
from everyway.models.gray_lamport import TwoPhase
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.proofs import language as theories
from everyway.support.moved_modules import ALIASES, CURRENT_PATHS
from everyway.testing import assert_holds

SMALL = TwoPhase(managers=1)


@pytest.fixture(scope="module")
def names():
    report, blocked = check(SMALL), check(TwoPhaseCommit(), "non-blocking", crashes=1)
    run = blocked.trace(blocked["non-blocking"])
    imported = {
        "attrs": attrs,
        "explorer": explorer,
        "terminal": terminal,
        "theories": theories,
        "trace": trace,
    }
    imported |= {one.__name__: one for one in (Limits, Report, assert_holds, check, simulate)}
    return imported | {
        "SMALL": SMALL,
        "report": report,
        "system": report.system,
        "statistics": report.statistics,
        "run": run,
    }


@pytest.mark.parametrize(
    ("old", "new", "advice"),
    [
        ("check(SMALL, threads=2).verdicts", "report.verdicts", "no effect"),
        ("check(SMALL, engine='plain').check.engine", "'auto'", "engine='auto'"),
        ("assert_holds(SMALL, engine='tables').statistics.states", "statistics.states", "engine='auto'"),
        ("simulate(SMALL, walks=3, threads=2).walks", "3", "no effect"),
        ("report.bounds", "report.check.bounds", "report.check.bounds"),
        ("report.limits", "Limits()", "report.check.limits"),
        ("report.fairness", "''", "report.check.fairness"),
        ("report.timing", "None", "report.check.timing"),
        ("report.search.told_limit", "''", "limit_description"),
        (
            "Report(system, report.verdicts, statistics, Limits(3), 'dfs', True)",
            "Report(attrs.evolve(report.check, limits=Limits(3), search='dfs'), report.verdicts, statistics, True)",
            "Check",
        ),
        ("statistics.deeds", "statistics.action_counts", "action_counts"),
        ("statistics.told_apart", "''", "asymmetry"),
        ("statistics.unkept", "''", "checkpoint_error"),
        ("explorer.Statistics(told_apart='why').asymmetry", "'why'", "asymmetry="),
        ("explorer.Deed", "explorer.CountedAction", "CountedAction"),
        ("explorer.Watcher", "explorer.ProgressCallback", "ProgressCallback"),
        ("explorer.explore(system, SMALL.promises()).verdicts()", "report.verdicts", "Check"),
        ("explorer.explore(system=system, limits=Limits(max_states=2)).stopped_by", "'max_states'", "Check"),
        ("explorer.Exploration(system, watcher=None).run().is_complete", "True", "on_progress="),
        ("theories.told(theories.TRUE)", "theories.format_formula(theories.TRUE)", "format_formula"),
        ("run.guilty[0].node", "'P1'", "the names themselves"),
        ("run.guilty[0].why", "str(run.states[-1]['P1'])", "Trace.blame"),
        ("trace.Guilt('P1', 'waits')", "'P1'", "Trace.guilty"),
        ("attrs.evolve(run, guilty=['C']).guilty", "('C',)", "blame="),
        ("run.steps[0].is_barrier", "False", "is_late"),
        ("attrs.evolve(run.steps[0], is_barrier=True)", "run.steps[0]", "no effect"),
        ("terminal.Glyphs('|', ':', deed='*').circle", "'*'", "circle="),
        ("terminal.PLAIN.arrow", "'->'", "written"),
    ],
)
def test_an_old_name_gives_what_its_replacement_gives(old, new, advice, names):
    with pytest.warns(DeprecationWarning, match=advice) as caught:
        value = eval(compile(old, "program.py", "eval"), names)
    assert [one.filename for one in caught] == ["program.py"]
    with warnings.catch_warnings(action="error"):
        assert value == eval(new, names)


@pytest.mark.parametrize("function", [check, simulate])
def test_a_watcher_is_the_progress_callback(function):
    def stop(statistics, left):
        raise KeyboardInterrupt

    # Neither ends before the callback is first called.
    endless = {"walks": 10**12} if function is simulate else {"symmetry": False}
    with pytest.warns(DeprecationWarning, match="on_progress="):
        assert function(TwoPhase(managers=12), watcher=stop, **endless).stopped_by == "interrupt"
    with pytest.raises(UsageError, match="only one of them"):
        function(SMALL, watcher=stop, on_progress=stop)


def test_the_old_package_of_the_language_warns_once_and_nothing_else_does():
    program = """
import warnings
warnings.simplefilter("error")
from everyway import *
from everyway.explorer import *
from everyway.proofs.language import *
from everyway.counterexamples.trace import *
Deed, told, Guilt
warnings.simplefilter("always")
from everyway.models.language.timing import Timing as OldTiming
from everyway.models.language.protocol import parameter as old_parameter
from everyway.models.language import Node as OldNode, faults
assert (OldTiming, OldNode, old_parameter, faults.Faults) == (Timing, Node, parameter, Faults)
import everyway.models.language.action
from everyway.models.language.duration import format_time, told_time
assert told_time is format_time
assert everyway.models.language.action is everyway.language.action is everyway.language.shared.action
"""
    done = subprocess.run([sys.executable, "-P", "-c", program], capture_output=True, text=True)
    assert done.stderr.splitlines()[0] == (
        "<string>:10: DeprecationWarning: everyway.models.language is deprecated: import from everyway.language, or "
        "from everyway."
    )
    assert (done.returncode, done.stderr.count("Warning")) == (0, 1)


def everyway(*words):
    return CliRunner().invoke(app, [*words, "--json"])


@pytest.mark.parametrize(("command", "code"), [(["check"], 0), (["simulate", "--walks", "2"], 3)])
@pytest.mark.parametrize("option", [["--threads", "2"], ["--engine", "plain"], ["--engine", "tables"]])
def test_an_option_without_a_meaning_is_accepted_and_says_so(command, code, option):
    done = everyway(*command, "gray-lamport", *option)
    assert done.exit_code == code
    assert done.stderr.startswith(f"warning: {option[0]} ")
    assert json.loads(done.stdout)["statistics"]["told_apart"] is None


@frozen
class Idle(Node):
    pass


@frozen
class Pool(Protocol):
    threads: int = parameter(1)
    strict: bool = parameter(False)

    def nodes(self):
        return {"A": Idle()}

    def promises(self):
        return [always(lambda world: True, name="fine")]


@pytest.mark.parametrize(
    ("words", "threads", "strict"),
    [
        (["--threads", "3"], 3, False),
        (["--strict"], 1, True),
        (["--strict", "--losses", "1", "--threads=2"], 2, True),
        (["--strict", "no"], 1, False),
        (["--strict=yes"], 1, True),
    ],
)
def test_a_parameter_of_a_model_keeps_its_option(words, threads, strict):
    done = everyway("check", f"{__file__}:Pool", *words)
    assert done.exit_code == 0
    assert all("sets the model's parameter" in line for line in done.stderr.splitlines())
    assert json.loads(done.stdout)["model"]["parameters"] == {"threads": threads, "strict": strict}


def test_a_parameter_called_threads_is_allowed_in_the_automatic_search():
    done = everyway("check", f"{__file__}:Pool", "--threads", "3", "--max-work", "0.1", "--on", "1")
    assert json.loads(done.stdout)["model"]["parameters"]["threads"] == 3


def test_the_old_word_for_a_timeout_resolves():
    with pytest.warns(DeprecationWarning, match="use Kind.TIMEOUT") as caught:
        assert Kind("time-out") is Kind.TIMEOUT
    assert caught[0].filename == __file__
    with pytest.raises(ValueError, match="not a valid Kind"):
        Kind("time out")


@pytest.mark.parametrize(("former", "current"), CURRENT_PATHS.items())
def test_a_moved_module_is_importable_from_its_former_path(former, current, monkeypatch):
    monkeypatch.delitem(sys.modules, former, raising=False)
    with pytest.warns(DeprecationWarning, match=f"import from {current}"):
        assert importlib.import_module(former) is importlib.import_module(current)


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize(("former", "current"), ALIASES.items())
def test_an_alias_of_a_module_gives_no_warning(former, current, monkeypatch):
    monkeypatch.delitem(sys.modules, former, raising=False)
    assert importlib.import_module(former) is importlib.import_module(current)


def test_a_module_of_a_moved_package_is_not_loaded_twice(monkeypatch):
    former = "everyway.explorer.frontier.frontier"
    monkeypatch.delitem(sys.modules, former, raising=False)
    with pytest.warns(DeprecationWarning, match="import from everyway.automatic.frontier"):
        assert importlib.import_module(former) is importlib.import_module(
            "everyway.automatic.frontier.frontier"
        )
