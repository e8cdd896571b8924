"""What is explored: the actors, the check, the fault budgets and the limits."""

import inspect
import os
import re
import shutil
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any, TypedDict

from attrs import frozen

from everyway.inspection.type_hints import signature_of
from everyway.language import Budget, Faults, UsageError, at_most
from everyway.support.errors import did_you_mean
from everyway.support.naming import counted, enumerated
from everyway.support.quantity import Count, Duration, parse_count, parse_duration

from .search.schedule import CLOCK, Move, Option

Code = Callable[[], Any] | Sequence[str | os.PathLike[str]]
"""An actor: a function or async function without arguments, or a command as a list of words."""
Check = Callable[..., Any]
CHECK = "check"
"""The name of the process that runs the fakes and the check."""
_BUDGETS = {
    "crashes": (Move.CRASH, "crash", "crashes"),
    "restarts": (Move.RESTART, "restart", "restarts"),
    "losses": (Move.LOSS, "lost request or answer", "lost requests or answers"),
    "pauses": (Move.PAUSE, "pause", "pauses"),
    "premature": (Move.PREMATURE, "early timeout", "early timeouts"),
}


class LiveOptions(TypedDict, total=False):
    """The options of ``Live.verify``. A budget is a number, ``at_most(1, "relay")`` or ``"1:relay"``."""

    crashes: int | str | Budget
    """An actor is killed between two steps."""
    restarts: int | str | Budget
    """A crashed actor starts again from the beginning, with fresh memory."""
    losses: int | str | Budget
    """A connection breaks, either before a request is executed or before its answer arrives."""
    pauses: int | str | Budget
    """The time ``pause_for`` passes while an actor is about to send a request."""
    pause_for: Duration
    premature: int | str | Budget
    """The next timer fires although a request is pending."""
    forever: Collection[str]
    """The actors that never return, such as worker loops."""
    run_for: Duration
    """How much virtual time those get after the last fault and after the other actors have ended; by default 2 s.
    The tasks and daemon threads that an actor leaves get as much."""
    raises: type[BaseException] | tuple[type[BaseException], ...]
    """The exceptions with which an actor may end."""
    within: Duration
    """The limit on real time; by default 60 s."""
    max_schedules: Count
    max_steps: Count
    """The limit on the length of one schedule; by default 2,000."""
    on: int
    """The number of worker processes; by default one for each core."""
    interleave: bool
    """Whether to reorder the concurrent requests and answers of one actor's threads or tasks; by default false."""
    reduce: bool
    """Whether to use partial-order reduction; by default true."""
    cache: bool
    """Whether an actor's requests are reused when it gets the same answers again; by default true."""
    interpreters: bool
    """Whether the audit runs some schedules in new interpreters. By default ``EVERYWAY_INTERPRETERS`` (0 or 1) decides,
    or else the audit does so if the actors may depend on the hash seed or the import, or if the search was large."""
    ignore_files: Collection[str | os.PathLike[str]]
    """Files, folders or patterns that may change during the search although they are read, such as a cache."""
    ignore_memory: Collection[str]
    """Variables or attributes, such as ``app.templates``, that actors may change although the check reads them."""
    ignore_threads: Collection[str]
    """Names or patterns of the test's threads whose work may be lost, such as an exporter of metrics."""
    on_progress: Callable[[Any], None]
    """Called with a ``Progress`` several times a second."""


@frozen
class Scenario:
    """The validated arguments of ``Live.verify``; durations are in seconds."""

    actors: dict[str, Code]
    check: Check | None
    services: dict[str, Callable[..., Any]]
    budgets: dict[Move, Budget]
    pause_for: float
    forever: tuple[str, ...]
    run_for: float
    raises: tuple[type[BaseException], ...]
    within: float
    max_schedules: int | None
    max_steps: int
    on: int | None
    interleave: bool
    reduce: bool
    cache: bool
    check_takes_run: bool
    ignore_files: tuple[str, ...]
    ignore_memory: tuple[str, ...] = ()
    ignore_threads: tuple[str, ...] = ()
    interpreters: bool | None = False
    """None leaves the decision to the audit."""
    is_recorded: bool = False
    """Whether the actors repeat requests for ``pytest --races``, which compares them with the originals. They start no
    process, and it is no error if they send nothing, change a SQLite database or try to reach another address."""

    @classmethod
    def of(
        cls,
        actors: Mapping[str, Code],
        check: Check | None,
        services: Mapping[str, Callable[..., Any]],
        options: LiveOptions,
        saved: Sequence[str] = (),
    ) -> Scenario:
        """Validate the arguments, and allow what a ``saved`` schedule does. Raises ``UsageError`` for a wrong one."""
        for name in options.keys() - LiveOptions.__annotations__.keys():
            raise UsageError(f"there is no option '{name}'.{did_you_mean(name, LiveOptions.__annotations__)}")
        if not isinstance(actors, Mapping) or not actors:
            raise UsageError(f"actors must be a dict such as {{'a': add, 'b': add}}, not {actors!r}.")
        for name, code in actors.items():
            _validate_actor(name, code)
        if check is not None and not (_accepts(check, 0) or _accepts(check, 1)):
            raise UsageError(f"the check must be a function of no argument or of the run, not {check!r}.")
        forever = options.get("forever", ())
        forever = (forever,) if isinstance(forever, str) else tuple(forever)
        _validate_names("forever", forever, actors)
        raises: Any = options.get("raises", ())
        raises = tuple(raises) if isinstance(raises, (tuple, list)) else (raises,)
        if not all(isinstance(one, type) and issubclass(one, BaseException) for one in raises):
            raise UsageError(
                f"raises must be an exception class or a tuple of them, not {options['raises']!r}."
            )
        on = options.get("on")
        if on is not None and (not isinstance(on, int) or on < 1):
            raise UsageError(f"on must be a number of processes on this machine, not {on!r}.")
        return cls(
            dict(actors),
            check,
            dict(services),
            _parse_budgets(options, actors, saved),
            parse_duration(options.get("pause_for"), "pause_for") or 0,
            forever,
            parse_duration(options.get("run_for", 2), "run_for"),
            raises,
            parse_duration(options.get("within", 60), "within"),
            parse_count(options.get("max_schedules"), "max_schedules"),
            parse_count(options.get("max_steps", 2000), "max_steps"),
            on,
            options.get("interleave", False) or any(re.search(r" \(connection \d+\)$", one) for one in saved),
            options.get("reduce", True),
            options.get("cache", True),
            check is not None and not _accepts(check, 0),
            _parse_paths(options.get("ignore_files", ())),
            _parse_names(options.get("ignore_memory", ()), "ignore_memory"),
            _parse_names(options.get("ignore_threads", ()), "ignore_threads"),
            options.get("interpreters", _default_for_interpreters()),
        )

    @property
    def has_peers(self) -> bool:
        """Whether several processes run the application: several actors, or one and its restart."""
        return len(self.actors) > 1 or bool(self.budgets[Move.RESTART])

    def may_strike(self, move: Move, actor: str) -> bool:
        """Return whether a kind of fault applies to an actor at all."""
        budget = self.budgets[move]
        return bool(budget) and (not budget.only or actor in budget.only)

    def describe_faults(self, moves: Collection[Move] = tuple(Move)) -> str:
        """Return the budgets of some kinds of faults in words; empty if they are all 0."""
        return enumerated(
            [
                counted(budget.count, singular, plural)
                + (f" of {self.pause_for:g} s" if move is Move.PAUSE else "")
                + (f" ({', '.join(budget.only)} only)" if budget.only else "")
                for move, singular, plural in _BUDGETS.values()
                if move in moves and (budget := self.budgets[move])
            ]
            or [""]
        )


def _default_for_interpreters() -> bool | None:
    value = os.environ.get("EVERYWAY_INTERPRETERS", "")
    if value not in ("", "0", "1"):
        raise UsageError(f"EVERYWAY_INTERPRETERS must be 0, 1 or unset, not {value!r}.")
    return value == "1" if value else None


def _accepts(function: Any, count: int) -> bool:
    try:
        signature_of(function, follow_wrapped=False).bind(*[None] * count)
    except TypeError:
        return False
    except ValueError:  # a built-in without a signature
        return count == 0
    return True


def _validate_actor(name: Any, code: Any) -> None:
    if not isinstance(name, str) or not name.isprintable() or not name or name in (CLOCK, CHECK):
        raise UsageError(f"an actor cannot be named {name!r}. Use a word other than '{CLOCK}' and '{CHECK}'.")
    if (
        isinstance(code, (list, tuple))
        and code
        and all(isinstance(word, (str, os.PathLike)) for word in code)
    ):
        if shutil.which(code[0]) is None:
            raise UsageError(f"the program '{code[0]}' of the actor {name} was not found.")
    elif not _accepts(code, 0) or inspect.isgeneratorfunction(code) or inspect.isasyncgenfunction(code):
        raise UsageError(
            f"the actor {name} must be a function without arguments, or a command such as ['node', 'job.js'], not "
            f"{code!r}. To pass arguments, use a lambda."
        )


def _validate_names(option: str, names: Sequence[str], actors: Collection[str]) -> None:
    for name in names:
        if name not in actors:
            raise UsageError(f"{option} names {name!r}, but the actors are {enumerated(list(actors))}.")


def _parse_paths(paths: Any) -> tuple[str, ...]:
    try:
        return tuple(map(os.fsdecode, [paths] if isinstance(paths, (str, os.PathLike)) else paths))
    except TypeError:
        raise UsageError(f"ignore_files must be a list of paths or patterns, not {paths!r}.") from None


def _parse_names(names: Any, option: str) -> tuple[str, ...]:
    names = [names] if isinstance(names, str) else names
    if not isinstance(names, (list, tuple, set, frozenset)) or not all(isinstance(one, str) for one in names):
        raise UsageError(f"{option} must be a list of names, as the error message shows them, not {names!r}.")
    return tuple(names)


def _widen_budget(budget: Budget, move: Move, actors: Collection[str], saved: Sequence[str]) -> Budget:
    """Return a budget that also allows the faults of one kind in a saved schedule, whose actors may be renamed."""
    moves = "|".join(other for other in Move if other.budget is move)
    pattern = re.compile(rf"({'|'.join(map(re.escape, actors))}|[^:]+) \[({moves})\](: |$)")
    struck = [found[1] for found in map(pattern.match, saved) if found]
    only = (*budget.only, *(name for name in struck if name in actors)) if budget.only else ()
    return at_most(max(budget.count, len(struck)), *dict.fromkeys(only)) if struck else budget


def _parse_budgets(
    options: Mapping[str, Any], actors: Collection[str], saved: Sequence[str]
) -> dict[Move, Budget]:
    budgets = {}
    for option, (move, _, _) in _BUDGETS.items():
        try:
            budgets[move] = Faults(crashes=options.get(option, 0)).crashes
            if budgets[move].is_unlimited:
                raise UsageError("each schedule must end")
        except UsageError:
            raise UsageError(
                f"{option} must be a number, at_most(1, 'actor') or '1:actor', not {options[option]!r}."
            ) from None
        _validate_names(option, budgets[move].only, actors)
        budgets[move] = _widen_budget(budgets[move], move, actors, saved)
    if str(Option(CLOCK, Move.PAUSE)) in saved and not options.get("pause_for"):
        raise UsageError(
            "the schedule has a pause, but not its length. Pass the pause_for= of the original search."
        )
    if budgets[Move.RESTART] and not budgets[Move.CRASH]:
        raise UsageError("restarts has no effect without crashes. Add crashes=1.")
    if bool(budgets[Move.PAUSE]) != bool(options.get("pause_for")):
        raise UsageError("pauses and pause_for go together, as in pauses=1, pause_for='31s'.")
    return budgets
