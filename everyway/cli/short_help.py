"""A short ``--help`` for newcomers, beside ``--help-all``, which prints the generated help."""

from __future__ import annotations

from typing import Any

HELP_ALL = "--help-all"
_WANTS_ALL = "everyway.help_all"


def with_help_all_as_help(ctx: Any, args: list[str]) -> list[str]:
    """Return the arguments with ``--help`` in place of ``--help-all``, and remember which of them was given."""
    ctx.meta[_WANTS_ALL] = HELP_ALL in args
    return ["--help" if word == HELP_ALL else word for word in args]


def wants_all_help(ctx: Any) -> bool:
    """Return whether ``--help-all`` was given."""
    return bool(ctx.meta.get(_WANTS_ALL))
