"""Records what a module reads from outside Python while it is imported, so that a change makes it run again.

``inputs.py`` sees the files that are opened and the environment variables that are looked up. Some queries raise no
audit event, such as whether a file exists. Their functions are wrapped while a module is imported.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial, wraps
from pathlib import Path

from everyway.inspection.inputs import digest_input, is_model_reading, recording_inputs

Query = Callable[[], object]
Settings = dict[Query, object]
"""The answer that each query had when the import ended."""

_UNAUDITED = (
    (os, "getcwd"),
    (os, "access"),
    (os, "readlink"),
    (os.path, "realpath"),
    (os.path, "getsize"),
    (os.path, "getmtime"),
    (os.path, "exists"),
    (os.path, "lexists"),
    (os.path, "islink"),
    (os.path, "isfile"),
    (os.path, "isdir"),
    (Path, "stat"),
    (Path, "exists"),
    (Path, "is_file"),
    (Path, "is_dir"),
    (type(os.environ), "__iter__"),
)
_queries: list[list[Query]] = []
"""The queries of each running import, the innermost last."""
_is_enabled = True


@contextmanager
def ignoring_settings() -> Iterator[None]:
    """Record nothing in a command, which loads its models once. The audit hook slows down each call of ``id``."""
    global _is_enabled
    _is_enabled = False
    try:
        yield
    finally:
        _is_enabled = True


@contextmanager
def recording_settings(settings: Settings) -> Iterator[None]:
    """Add what the user's code reads in the context to ``settings``."""
    if not _is_enabled:
        yield
        return
    queries: list[Query] = []
    with ExitStack() as stack:
        inputs = stack.enter_context(recording_inputs())
        inputs.clear()  # these belong to an enclosing recording
        if not _queries:
            for owner, name in _UNAUDITED:
                function = getattr(owner, name)
                stack.callback(setattr, owner, name, function)
                setattr(owner, name, _recorded(function))
        _queries.append(queries)
        stack.callback(_queries.pop)
        yield
    queries += [partial(digest_input, name) for name in inputs]
    queries += [partial(_subfolders, name) for name in inputs if os.path.isdir(name)]
    # The answers are taken afterwards, so that the module's own writes, as by os.environ.setdefault, are no change.
    settings.update({query: _answer(query) for query in queries})


def record_query(query: Query) -> None:
    """Make the module that is being imported depend on the answer to a query."""
    if _queries:
        _queries[-1].append(query)


def have_changed(settings: Settings) -> bool:
    """Return whether some query has another answer now."""
    return any(_answer(query) != answer for query, answer in settings.items())


def _subfolders(folder: str) -> set[str]:
    """Return the names of a folder's subfolders, which its digest omits."""
    return {entry.name for entry in Path(folder).iterdir() if entry.is_dir()} - {"__pycache__"}


def _answer(query: Query) -> object:
    try:
        return query()
    except (OSError, TypeError, ValueError):  # the module has caught the same error
        return None


def _recorded(function: Callable[..., object]) -> Callable[..., object]:
    @wraps(function)
    def record(*arguments: object, **named: object) -> object:
        if _queries and is_model_reading(sys._getframe(1)):
            lists_environment = bool(arguments) and isinstance(arguments[0], type(os.environ))
            _queries[-1].append(
                os.environ.copy if lists_environment else partial(function, *arguments, **named)
            )
        return function(*arguments, **named)

    return record
