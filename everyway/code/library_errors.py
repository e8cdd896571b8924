"""Reports the clauses for a library's error that nothing raises, so that the code in them was never checked.

A fault raises only the built-in ``ConnectionError``. What a library's class means, and how to build one, is unknown.
"""

import re
from collections.abc import Iterable
from pathlib import Path

from everyway.inspection.ownership import Owner, owner_of_class
from everyway.language import NodeId
from everyway.language.finding import ERROR_NEVER_RAISED, Finding

from .error_clauses import Clause

_NETWORK_MODULES = frozenset({"ftplib", "http", "imaplib", "poplib", "xmlrpc"})
"""The modules of the standard library whose network errors are not derived from ``OSError``."""
_NETWORK_NAME = re.compile("(Connect|Connection|Network|Transport)Error$")
_CONSTRAINT_ERRORS = frozenset({"IntegrityError", "IntegrityConstraintViolationError"})
"""The data causes these errors of database drivers. If no run raises one, it cannot occur."""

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

    def notices(self, id: NodeId, *, has_timers: bool) -> dict[Finding, bool]:
        """Return a notice for each such class of a clause, and whether a run has refuted it.

        A clause that a fault or a timeout can reach needs none.
        """
        of_faults = (ConnectionError, TimeoutError) if has_timers else (ConnectionError,)
        found: dict[Finding, bool] = {}
        for clause in sorted(self._clauses, key=lambda one: (one.file, one.line)):
            if clause.file and not any(issubclass(error, clause.classes) for error in of_faults):
                for kind in filter(_is_of_library, clause.classes):
                    found[_notice(id, clause, kind)] = self._has_reached(clause, kind)
        return found

    def _has_reached(self, clause: Clause, kind: type) -> bool:
        return any(
            file == clause.file and line in clause.guarded and issubclass(raised, kind)
            for file, line, raised in self._raised
        )


def _notice(id: NodeId, clause: Clause, kind: type) -> Finding:
    package = "" if owner_of_class(kind) is Owner.USER else f"{kind.__module__.partition('.')[0]}."
    name = package + kind.__name__
    text = (
        f"{id}: nothing raises the {name} that {Path(clause.file).name}, line {clause.line}, catches. If a broken "
        f"connection causes it, add the built-in ConnectionError to that clause; or let the fake raise it before and "
        f"after its effect: if pick(False, True): raise {name}(...)"
    )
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
