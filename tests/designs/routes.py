"""The ways to ask for a verdict. Each returns the outcome, and the text that a user would see."""

import importlib
import multiprocessing
import os
import runpy
import sys
import tempfile
import time
import warnings
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from pathlib import Path

from designs.design import DESIGNS
from designs.projects import module_name, save_project
from testkit.fast_clock import fast_clock
from testkit.work_limit import add_work_of_another_process, counting_work
from typer.testing import CliRunner

from everyway.cli.program import app
from everyway.testing import CounterexampleFound, assert_holds, assert_survives, assert_violated

PRELOADED = [
    "psutil",
    "pytest",
    "sqlite3",
    "scipy.sparse.csgraph",
    "typer.testing",
    "typer._adapters",  # imports pydantic, which is a quarter of a small check
    "everyway.testing",
    "everyway.cli.commands.check",
    "everyway.cli.automatic_search",
    "everyway.cli.program",
    "everyway.cli.single_check",
    "everyway.json_report",
    "everyway.reports.brief_json",
    "everyway.answer.explanation",
    "everyway.api.frontier",
    "everyway.api.simulate",
    "everyway.answer.traces",
    "everyway.counterexamples.conditions.promise_coverage",
    "everyway.explorer.automatic.frontier.climb",
    "everyway.explorer.mistakes.slips.detection",
    "everyway.explorer.mistakes.slips.comparisons",
    "everyway.explorer.mistakes.slips.patterns",
    "everyway.explorer.mistakes.slips.unknown_names",
    "everyway.explorer.engines.timed.runner",
    "everyway.explorer.engines.tables.search",
    "everyway.explorer.engines.reduction.search",
    "everyway.counterexamples.replaying.replay",
    "everyway.counterexamples.terminal",
]
OUTCOMES = {0: "holds", 1: "violated", 2: "refused", 3: "undecided"}
MAX_WORK = 1
"""The work budget of the automatic search, which covers the faults of each design."""


def _refer_to(file, naming):
    if naming == "object":
        return importlib.import_module(module_name(file))
    return file if naming == "file" else module_name(file)


def _model(project):
    place = _refer_to(project.model_file, project.model_naming)
    return place.Design() if project.model_naming == "object" else f"{place}:Design"


def _promises(project):
    if project.promise_file is None:
        return None
    place = _refer_to(project.promise_file, project.promise_naming)
    return "rules:promises" if place == "rules" else place  # a bare word is the name of a promise


def _promise_options(project):
    if project.promise_file is None:
        return []
    options = [f"--invariant={_promises(project)}"]
    if "def is_final" in Path(project.model_file).read_text(encoding="utf-8"):
        options.append("--invariant=no-deadlock")  # a command checks only what is named
    return options


def _safety_options(project):
    prefix = f"{_refer_to(project.promise_file, project.promise_naming)}:" if project.promise_file else ""
    return [f"--property={prefix}{name}" for name in project.safety_promises]


def _fault_options(project):
    return [f"--{kind}={count}" for kind, count in project.faults.items()]


def _run(*words):
    result = CliRunner().invoke(app, list(words), catch_exceptions=False)
    text = f"$ everyway {' '.join(words)}\n{result.output}"
    assert "internal error" not in text, text
    return OUTCOMES[result.exit_code], text


def check_once(project, *options):
    return _run("check", _model(project), *_promise_options(project), *_fault_options(project), *options)


def check_without_budget(project, *options):
    return _run("check", _model(project), *_promise_options(project), *options)


def check_automatically(processes, project, *switches):
    options = [f"--on={processes}", f"--max-work={MAX_WORK}", *switches]
    return _run("check", _model(project), *_promise_options(project), *options)


def call_assertion(assertion, project, *, has_budget=True):
    try:
        assertion(_model(project), _promises(project), **(project.faults if has_budget else {}))
    except CounterexampleFound as failure:
        is_violation = any(word in str(failure) for word in (" violated", " is broken ", " is not possible"))
        headline = str(failure).splitlines()[0].removesuffix("left undecided")  # a reason of consensus
        is_undecided = "undecided" in headline or not is_violation
        return "undecided" if is_undecided else "violated", str(failure)
    return "holds", ""


def expect_violation(project):
    try:
        assert_violated(_model(project), _promises(project))
    except AssertionError as failure:
        return "not violated", str(failure)
    return "violated", ""


def prove(project):
    return _run("prove", "--model", _model(project), *_safety_options(project))


def check_symbolically(project):
    return _run("symbolic", _model(project), *_safety_options(project), "--timeouts=early")


def simulate(project):
    options = [*_promise_options(project), *_fault_options(project), "--walks=300", "--seed=1"]
    return _run("simulate", _model(project), *options)


def resume(project):
    folder = tempfile.mkdtemp(dir=project.folder)
    outcome, text = check_once(project, "--max-states=2", f"--checkpoint={folder}")
    if outcome != "undecided":
        return outcome, text
    return _run("resume", folder, _model(project), *_promise_options(project), "--max-states=1M")


def run_written_test(project):
    file = Path(tempfile.mkdtemp(dir=project.folder), "test_bug.py")
    outcome, text = check_once(project, f"--as-test={file}")
    if outcome != "violated":
        assert not file.exists(), text
        return outcome, text
    if not file.exists():
        return "refused", text
    [test] = [value for name, value in runpy.run_path(str(file)).items() if name.startswith("test_")]
    try:
        test()
    except CounterexampleFound as failure:
        return "violated", str(failure)
    return "holds", file.read_text(encoding="utf-8")


ROUTES = {
    "check": check_once,
    "reduce": lambda project: check_once(project, "--reduce"),
    "plain": partial(check_automatically, 1),
    "parallel": partial(check_automatically, 2),
    "quick": lambda project, *options: check_automatically(1, project, "--quick", *options),
    "assert_holds": partial(call_assertion, assert_holds),
    "assert_survives": partial(call_assertion, assert_survives),
    "prove": prove,
    "symbolic": check_symbolically,
    "simulate": simulate,
    "resume": resume,
    "as_test": run_written_test,
}
ROUTES_WITHOUT_BUDGET = {
    "without_budget": check_without_budget,
    "holds_without_budget": partial(call_assertion, assert_holds, has_budget=False),
    "violated_without_budget": expect_violation,
}
PYTHON_ROUTES = ("assert_holds", "assert_survives")
SAFETY_ROUTES = ("prove", "symbolic")


def ask(project, route, times=1, options=()):
    """Return the answers of a route. This changes the folder and the import path, so it needs a process of its own."""
    os.chdir(project.folder)
    # The checkout and its tests have folders called models and invariants too.
    tests = Path(__file__).resolve().parent.parent
    sys.path[:] = [entry for entry in sys.path if entry and Path(entry) not in (tests, tests.parent)]
    if route in PYTHON_ROUTES:
        sys.path.insert(0, str(project.folder))
    warnings.simplefilter("ignore")
    routes = ROUTES | ROUTES_WITHOUT_BUDGET
    return [routes[route](project, *options) for _ in range(times)]


def _ask_and_count(*arguments):
    with counting_work() as meter:
        return ask(*arguments), meter.work


def _set_clock_speed(factor):
    if factor != 1:
        time.monotonic = fast_clock(factor)


def answers_in_new_process(case, folder, *options, design=None, clock_speed=1):
    if "forkserver" in multiprocessing.get_all_start_methods():
        context = multiprocessing.get_context("forkserver")
        context.set_forkserver_preload(PRELOADED)
    else:
        context = multiprocessing.get_context("spawn")
    project = save_project(folder, design or DESIGNS[case.design], case)
    with ProcessPoolExecutor(1, context, _set_clock_speed, (clock_speed,)) as pool:
        answers, work = pool.submit(_ask_and_count, project, case.route, case.times, options).result()
    add_work_of_another_process(work)
    return answers
