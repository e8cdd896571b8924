"""Exercises and their grader.

An exercise is a model in ``docs/exercises``. Its docstring states the task, and the line that ends in ``# your turn``
is the gap to fill in. The student does not get the part below ``# For the judge.``: the faults under which the promises
must hold, a hint for each promise, and the lesson.
"""

import ast
from collections.abc import Iterator, Mapping
from functools import cached_property
from importlib import import_module, resources
from pathlib import Path
from typing import Any

from attrs import frozen

from everyway.api.check import run
from everyway.api.report import Report
from everyway.explorer import Check, Limits, Outcome
from everyway.explorer.control.check_limits import limiting_cpu
from everyway.language import UsageError, did_you_mean
lazy from everyway.explorer.resolvers.targets import find_target

ORDER = (
    "two-generals",
    "retry",
    "lost-update",
    "lock-order",
    "outbox",
    "quorum",
    "two-phase-commit",
    "lease",
    "mutex",
    "paxos-value",
    "raft-vote",
    "raft-commit",
)
"""All exercises, the easier ones first."""
LIMITS, MAX_CPU_SECONDS = Limits(max_states=50_000), 20.0
"""Far more than a solution needs. A model that reaches these limits probably has unbounded state."""
GAP = "# your turn"
_ANSWER_KEY_MARKER = "\n\n# For the judge."


@frozen(slots=False)
class Exercise:
    """One exercise."""

    name: str
    """E.g. ``"raft-vote"``."""

    @property
    def file(self) -> str:
        """The name of its file, e.g. ``"raft_vote.py"``."""
        return f"{self.name.replace('-', '_')}.py"

    @cached_property
    def text(self) -> str:
        """The source that the student receives."""
        source = resources.files("everyway.docs.exercises").joinpath(self.file).read_text(encoding="utf-8")
        return source.partition(_ANSWER_KEY_MARKER)[0].rstrip() + "\n"

    @property
    def title(self) -> str:
        """The first line of its docstring."""
        return (ast.get_docstring(ast.parse(self.text)) or "").partition("\n")[0]

    @property
    def faults(self) -> Mapping[str, str]:
        """The fault budgets as command-line values: ``{"losses": "1"}``."""
        return {kind: str(budget) for kind, budget in self._answer_key.FAULTS.items()}

    @property
    def lesson(self) -> str:
        """The lesson shown once the exercise is solved."""
        return str(self._answer_key.LESSON)

    def hint(self, promise: str) -> str:
        """Return the hint for a violated promise."""
        return str(self._answer_key.HINTS.get(promise, ""))

    @property
    def _answer_key(self) -> Any:
        return import_module(f"everyway.docs.exercises.{Path(self.file).stem}")


@frozen
class Grade:
    """The result of grading a solution."""

    exercise: Exercise
    report: Report

    @property
    def is_solved(self) -> bool:
        """Whether every promise holds."""
        return self.report.outcome is Outcome.HOLDS

    @property
    def hint(self) -> str:
        """The hint for the first violated promise that has one. If none is violated, says which part of the state keeps
        growing."""
        if not self.broken:
            return f"{self.report.growth or 'there are too many states'}. Does something go on forever?"
        return next(filter(None, map(self.exercise.hint, self.broken)), "")

    @property
    def broken(self) -> list[str]:
        """The promises that are broken; the one with the shortest counterexample comes first."""
        violated = [one for one in self.report.verdicts if one.outcome is Outcome.VIOLATED]
        violated.sort(key=lambda one: (one.path is None, one.length or 0))
        return [one.property.name for one in violated]


def exercises() -> dict[str, Exercise]:
    """Return all exercises by name, the easier ones first."""
    return {name: Exercise(name) for name in ORDER}


def exercise(name: str) -> Exercise:
    """Return the exercise with this name or file name.

    Raises ``UsageError`` if there is none.
    """
    wanted = Path(name).name.removesuffix(".py").replace("_", "-")
    if wanted not in ORDER:
        raise UsageError(
            f"there is no exercise '{name}'.{did_you_mean(wanted, ORDER)} `everyway exercises` lists them."
        )
    return Exercise(wanted)


def judge(asked: Exercise, path: Path) -> Grade:
    """Grade the solution in a file.

    Raises ``UsageError`` if the file cannot be run, or if more than the gap was changed.
    """
    from everyway.cli.parameters import faults

    changed = list(_changed(asked.text, path))
    if changed:
        raise UsageError(
            f"{path}: {', '.join(changed)} was changed. You may add code, and change only the definition with the "
            f"line '{GAP}'. For a fresh copy, move the file away and run `everyway exercises {asked.name}`."
        )
    kind: Any = find_target(str(path))
    with limiting_cpu(MAX_CPU_SECONDS):
        check = Check.of(kind(), faults=faults(dict(asked.faults)), limits=LIMITS, stop_when_decided=True)
        return Grade(asked, run(check))


def _changed(given: str, path: Path) -> Iterator[str]:
    """Yield the names of the definitions without the gap that the student has changed."""
    try:
        found = _definitions(path.read_text(encoding="utf-8"))
    except OSError, SyntaxError, UnicodeDecodeError:
        return  # importing the file will report the error
    for name, (definition, has_gap) in _definitions(given).items():
        if not has_gap and found.get(name, ("", False))[0] != definition:
            yield name


def _definitions(source: str) -> dict[str, tuple[str, bool]]:
    """Return the AST dump of each top-level definition by name, and whether it contains the gap."""
    gap = next((number for number, line in enumerate(source.splitlines(), 1) if GAP in line), 0)
    found = {}
    for one in ast.parse(source).body:
        if isinstance(one, (ast.FunctionDef, ast.ClassDef)):
            name = one.name
        elif isinstance(one, ast.Assign) and isinstance(one.targets[0], ast.Name):
            name = one.targets[0].id
        else:
            continue
        found[name] = (_dump_without_docstrings(one), one.lineno <= gap <= (one.end_lineno or 0))
    return found


def _dump_without_docstrings(definition: ast.AST) -> str:
    """Strip the docstrings from a definition and dump it. They differ between releases, and do not affect the grade."""
    for node in ast.walk(definition):
        if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)) and ast.get_docstring(
            node
        ):
            node.body = node.body[1:]
    return ast.dump(definition)
