"""Reports the clauses around a call for a failure that nothing raises, so that the code in them was never checked.

A fault raises only the built-in ``ConnectionError``. What another class means, and how to build one, is unknown.
"""

import ast
import re
from collections.abc import Collection, Iterable
from functools import lru_cache
from pathlib import Path
from types import CodeType
from typing import Any

from everyway.inspection.classes import with_subclasses
from everyway.inspection.ownership import Owner, owner_of_class
from everyway.inspection.source import definition_of
from everyway.language import NodeId
from everyway.language.finding import ERROR_NEVER_RAISED, Finding
from everyway.language.purity.model_code import ModelCode

from .error_clauses import Clause

_NETWORK_MODULES = frozenset({"ftplib", "http", "imaplib", "poplib", "xmlrpc"})
"""The modules of the standard library whose network errors are not derived from ``OSError``."""
_NETWORK_NAME = re.compile("(Connect|Connection|Network|Transport)Error$")
_CONSTRAINT_ERRORS = frozenset({"IntegrityError", "IntegrityConstraintViolationError"})
"""The data causes these errors of database drivers. If no run raises one, it cannot occur."""
_TIME_LIMITS = frozenset({"timeout", "timeout_at", "wait_for", "fail_after", "retry"})
"""The functions of asyncio, anyio and everyway that may raise ``TimeoutError``."""

Raise = tuple[str, int, type]
"""A file and a line, with the class of an exception that has reached it."""


class LibraryErrors:
    """The clauses around the calls of one node in all runs so far, and the exceptions that its code has seen."""

    def __init__(self) -> None:
        self._clauses: set[Clause] = set()
        self._raised: set[Raise] = set()

    def record(self, clauses: Iterable[Clause], raised: Iterable[Raise]) -> None:
        """Record the clauses around the open calls of a run, and its exceptions."""
        self._clauses.update(clauses)
        self._raised.update(raised)

    def notices(
        self, id: NodeId, code: Iterable[Any], *, has_timers: bool, has_retries: bool
    ) -> dict[Finding, bool]:
        """Return a notice for each such class of a clause, and whether a run has refuted it.

        A clause that a fault or a timeout can reach needs none.

        Args:
            id: the node.
            code: the functions and classes that all nodes run.
            has_timers: whether the node has ever started a timer.
            has_retries: whether any node is ``retrying``, which gives its calls a time limit.
        """
        if not self._clauses:
            return {}
        used = {name for one in ModelCode(list(code)).functions for name in _called_or_raised(one.__code__)}
        if has_retries or used & _TIME_LIMITS:
            used.add(TimeoutError.__name__)
        may_time_out = has_timers and TimeoutError.__name__ in used
        of_faults = (ConnectionError, TimeoutError) if may_time_out else (ConnectionError,)
        found: dict[Finding, bool] = {}
        for clause in sorted(self._clauses, key=lambda one: (one.file, one.line)):
            if clause.file and not any(issubclass(error, clause.classes) for error in of_faults):
                for kind in clause.classes:
                    if _is_of_library(kind) or _is_left_out(kind, clause, used):
                        found[_notice(id, clause, kind)] = self._has_reached(clause, kind)
        return found

    def _has_reached(self, clause: Clause, kind: type) -> bool:
        """Return whether a run has raised the class there. If that covers network errors, no other subclass counts."""
        failures = tuple(one for one in with_subclasses(kind) if _NETWORK_NAME.search(one.__name__)) or kind
        return any(
            file == clause.file
            and line in clause.guarded
            and (raised is kind or issubclass(raised, failures))
            for file, line, raised in self._raised
        )


def _notice(id: NodeId, clause: Clause, kind: type) -> Finding:
    is_qualified = owner_of_class(kind) is not Owner.USER and kind.__module__ != "builtins"
    name = f"{kind.__module__.partition('.')[0]}.{kind.__name__}" if is_qualified else kind.__name__
    if kind is TimeoutError:
        remedy = "Give the call a time limit, as with asyncio.timeout or retry"
    else:
        remedy = (
            "If a broken connection causes it, add builtins.ConnectionError to that clause; or let the fake raise it "
            f"before and after its effect: if pick(False, True): raise {name}(...)"
        )
    text = f"{id}: nothing raises the {name} that {Path(clause.file).name}, line {clause.line}, catches. {remedy}"
    return Finding(ERROR_NEVER_RAISED, text, subject=kind.__name__, role=id)


def _is_of_library(kind: type) -> bool:
    """Return whether an exception class is a library's or stands for a network failure, unlike a business error."""
    if kind.__module__ == "builtins" or any(base.__name__ in _CONSTRAINT_ERRORS for base in kind.__mro__):
        return False
    return (
        owner_of_class(kind) is Owner.LIBRARY
        or issubclass(kind, OSError)
        or kind.__module__.partition(".")[0] in _NETWORK_MODULES
        or any(_NETWORK_NAME.search(base.__name__) for base in kind.__mro__)
    )


def _is_left_out(kind: type, clause: Clause, used: Collection[str]) -> bool:
    """Return whether a clause is for a timeout, or retries after an error of the user's, that no code can raise."""
    is_retried = clause.calls_again and owner_of_class(kind) is Owner.USER
    return (kind is TimeoutError or is_retried) and all(
        one.__name__ not in used for one in with_subclasses(kind)
    )


@lru_cache(maxsize=1 << 10)
def _called_or_raised(code: CodeType) -> set[str]:
    """Return the last part of each name that a function calls or raises."""
    definition = definition_of(code)
    names = set()
    for node in ast.walk(definition) if definition else ():
        match node:
            case ast.Call(target) | ast.Raise(ast.expr() as target):
                names.add(ast.unparse(target).rpartition(".")[2])
    return names
