"""Options, schedules, and the policies that choose among options while a schedule runs."""

import random
from collections.abc import Mapping, Sequence
from enum import StrEnum
from typing import NamedTuple, Protocol

from attrs import frozen

from ..errors import DivergedError
from .footprint import Footprint, conflict

CLOCK = "clock"
"""The name under which the passing of time is scheduled like an actor."""


class Move(StrEnum):
    """What an option does."""

    STEP = "step"
    LOSS = "loss"
    """The same step, but its answer is lost."""
    DROP = "drop"
    """The connection breaks before the request is executed. It uses the budget of ``LOSS``."""
    CRASH = "crash"
    RESTART = "restart"
    WAIT = "wait"
    """Time passes because nothing else can happen."""
    PAUSE = "pause"
    PREMATURE = "premature"
    """Time passes up to the next timer although a request is pending."""
    TICK = "tick"
    """From here on the clock advances with every step. Only a schedule's first step can be this one."""

    @property
    def budget(self) -> Move:
        """The move under which the budget of this one is kept."""
        return Move.LOSS if self is Move.DROP else self


FAULTS = frozenset({Move.LOSS, Move.DROP, Move.CRASH, Move.PAUSE, Move.PREMATURE, Move.TICK})


class Option(NamedTuple):
    """Something that can happen next."""

    actor: str
    move: Move
    label: str = ""
    link: int = 0
    """Which of the actor's connections it concerns."""
    digest: int = 0
    """A checksum of the request, by which a replay that sends other values is detected."""

    def __str__(self) -> str:
        """Return the option as a line of a saved schedule."""
        if self.move is Move.STEP:
            return f"{self.actor}: {self.label}"
        return f"{self.actor} [{self.move}]" + (f": {self.label}" if self.label else "")


Options = tuple[Option, ...]
TICK = Option(CLOCK, Move.TICK)


@frozen
class Taken:
    """One step of a schedule that has run."""

    options: Options
    choice: Option
    footprint: Footprint


class Policy(Protocol):
    """Chooses the steps of one schedule."""

    ticks: bool
    """Whether the schedule begins with ``TICK``, which is then not part of the history."""

    def choose(self, history: Sequence[Taken], options: Options) -> Option | None:
        """Return the next step, or None to abandon the schedule. It is also called at the end, without options."""


def default_choice(history: Sequence[Taken], options: Sequence[Option]) -> Option | None:
    """Return the option that needs no fault and, if possible, no preemption."""
    last = history[-1].choice.actor if history else None
    return min(options, key=lambda one: (one.move in FAULTS, one.actor != last), default=None)


def is_preemption(previous: Option | None, options: Options, choice: Option) -> bool:
    """Return whether a choice switches away from an actor that could have continued."""
    return (
        previous is not None
        and previous.actor not in (choice.actor, CLOCK)
        and any(one.actor == previous.actor for one in options)
    )


def still_asleep(asleep: Mapping[str, Footprint], taken: Taken) -> dict[str, Footprint]:
    """Return the part of a sleep set that commutes with a step."""
    return {
        actor: footprint
        for actor, footprint in asleep.items()
        if actor != taken.choice.actor and not conflict(footprint, taken.footprint)
    }


@frozen
class Branch:
    """A schedule to run: a prefix that is replayed exactly, and then default choices outside the sleep set."""

    prefix: tuple[tuple[Options, Option], ...] = ()
    asleep: Mapping[str, Footprint] = {}
    """The actors whose next steps are covered by other branches, before the last step of the prefix."""
    ticks: bool = False


class FollowBranch:
    """The policy for a ``Branch``. Raises ``DivergedError`` if the prefix offers other options than before."""

    def __init__(self, branch: Branch) -> None:
        self._prefix, self._asleep, self.ticks = branch.prefix, branch.asleep, branch.ticks

    def choose(self, history: Sequence[Taken], options: Options) -> Option | None:
        """See ``Policy``."""
        if len(history) < len(self._prefix):
            expected, choice = self._prefix[len(history)]
            if options != expected:
                raise DivergedError(
                    f"other steps were possible before step {len(history) + 1} than the first time"
                )
            return choice
        if history:
            self._asleep = still_asleep(self._asleep, history[-1])
        return default_choice(history, [one for one in options if one.actor not in self._asleep])


class FollowLoosely:
    """Takes the given steps where they are possible, skips the others, and ends with default choices."""

    def __init__(self, steps: Sequence[Option]) -> None:
        self._steps, self._position, self.ticks = steps, 0, TICK in steps

    def choose(self, history: Sequence[Taken], options: Options) -> Option | None:
        """See ``Policy``."""
        while self._position < len(self._steps):
            wanted = self._steps[self._position]
            self._position += 1
            fitting = [one for one in options if (one.actor, one.move) == (wanted.actor, wanted.move)]
            if fitting:
                return min(fitting, key=lambda one: one.link != wanted.link)
        return default_choice(history, options)


class FollowSaved:
    """Takes the steps of a saved schedule, and abandons it at the first that is not possible."""

    def __init__(self, lines: Sequence[str]) -> None:
        self.ticks = list(lines[:1]) == [str(TICK)]
        self._lines = [line.rstrip() for line in lines[self.ticks :]]

    def choose(self, history: Sequence[Taken], options: Options) -> Option | None:
        """See ``Policy``."""
        line = self._lines[len(history)] if len(history) < len(self._lines) else None
        return next((one for one in options if str(one).rstrip() == line), None)


class FollowRandomly:
    """Takes random steps. About one fault strikes in each ``length`` steps, as far as the budgets allow."""

    ticks = False

    def __init__(self, seed: int, length: int) -> None:
        self._seed, self._length = seed, length

    def choose(self, history: Sequence[Taken], options: Options) -> Option | None:
        """See ``Policy``."""
        generator = random.Random(self._seed << 32 | len(history))
        faults = [one for one in options if one.move in FAULTS]
        others = [one for one in options if one.move not in FAULTS]
        if faults and (not others or generator.random() * self._length < 1):
            return generator.choice(faults)
        # The search itself prefers the default, so the first schedule avoids it. Later ones preempt less or more.
        default = default_choice(history, others)
        if generator.random() < (0, 0.75, 0.5, 0.9, 0.25)[self._seed % 5]:
            return default
        return generator.choice([one for one in others if one != default] or [default])
