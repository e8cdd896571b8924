"""The conditions that end a schedule early. Outside the audit, none of them can lead to the verdict "holds"."""

from everyway.language import UsageError


class UnsupportedError(UsageError):
    """The code under test does something that the scheduler cannot control or undo."""

    code = "unsupported"


class DivergedError(Exception):
    """The same schedule produced different requests, so an actor is not deterministic."""


class OutOfTimeError(Exception):
    """The time limit of the search passed in the middle of a schedule."""


class EndlessError(Exception):
    """A schedule exceeded the limit on steps."""


class LongWaitError(Exception):
    """Actors that seemed stuck went on after the clock had been moved far ahead, so the schedule must be run again."""


class NoInterpreterError(Exception):
    """The audit cannot run the actors in new interpreters. The message says why, for the verdict."""


class NeedsCopyError(Exception):
    """A schedule may change PostgreSQL's schema, so it must be run again on a copy of the test's server."""
