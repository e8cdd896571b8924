"""Names the step that a timed violation overtakes: a timer that is due at the same instant, or a slow detector.

Each candidate is tested. The run is repeated with that step put first, and the step is named only if the promise is
then kept. That says nothing about other runs, so the sentences speak of this one.
"""

from collections import deque
from collections.abc import Iterator, Sequence
from contextlib import suppress
from fractions import Fraction
from itertools import islice

from everyway.counterexamples.runs.spans import Span
from everyway.counterexamples.trace import Trace
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.action import Action
from everyway.language.semantics.runs import similarity
from everyway.language.time.clocks import Clocks
from everyway.language.time.detectors import detector_of
from everyway.language.time.timers import expiring_in
from everyway.language.time.timing import AnyTimer
from everyway.language.world import Timer, World
from everyway.support.errors import EverywayError

from .idle_handlers import UNTIMED_DETECTOR, event_of, untimed_steps

MAX_CANDIDATES = 8
"""How many timers, and how many detectors, are tested. Those nearest to the end of the run come first."""
MAX_REPEATED_STEPS = 200
"""A step is not tested if more steps than this follow it."""
MAX_DELIVERIES = 20
"""How many of the messages that follow from the tested step are delivered."""


class OvertakenSteps:
    """Tests which steps a run needs to be late. The run must end with its violation, not in a loop or a trap."""

    def __init__(self, clocks: Clocks, trace: Trace, spans: Sequence[Span], prop: Property) -> None:
        self._clocks, self._trace, self._spans, self._prop = clocks, trace, spans, prop
        self._actions: list[Action] = [step.action for step in trace.steps]

    def describe_tie(self) -> str:
        """Return a sentence on a timer that would keep the promise if it fired first among the steps of its instant."""
        ties = sorted(self._ties(), key=lambda tie: -tie[0])
        for position, timer, due in ties[:MAX_CANDIDATES]:
            if self._keeps_promise(position, timer, due):
                return (
                    f"This run has a tie: {timer.handler} of {timer.node} is also due at "
                    f"{self._trace.time_format(due)}, but another step comes first."
                )
        return ""

    def describe_slow_detector(self) -> str:
        """Return sentences on a detector without a duration that would keep the promise if it reported at once."""
        times = self._trace.times
        for detector, (first, last) in islice(self._detector_delays().items(), MAX_CANDIDATES):
            if self._keeps_promise(first, detector, times[first]):
                silence = self._trace.time_format(times[last] - times[first])
                return (
                    f"This run needs a slow detector: {detector.handler} of {detector.node} does not suspect "
                    f"{detector.callee} for {silence}. {UNTIMED_DETECTOR}"
                )
        return ""

    def _ties(self) -> Iterator[tuple[int, Timer, Fraction]]:
        """Yield each timer that is due but does not fire, with that time and the number of steps that precede it."""
        times = self._trace.times
        for span in self._spans:
            if not isinstance(span.clock, Timer) or span.most is None:
                continue
            meanwhile, due = self._actions[span.first : span.last], times[span.first] + span.most
            tied = [at for at in range(span.first, span.first + len(meanwhile)) if times[at + 1] == due]
            if tied and not _fires(span.clock, meanwhile[-1]):
                yield tied[0], span.clock, due

    def _detector_delays(self) -> dict[Timer, tuple[int, int]]:
        """Return the detectors that could report while time passes, each with the first and last state of that wait."""
        times, delays = self._trace.times, dict[Timer, tuple[int, int]]()
        for at in reversed(range(len(self._actions))[-MAX_REPEATED_STEPS:]):
            if times[at] < times[at + 1]:
                for detector in filter(None, map(detector_of, untimed_steps(self._clocks, self._trace, at))):
                    first, last = delays.get(detector, (at + 1, at + 1))
                    if times[first] == times[at + 1]:  # otherwise this is an earlier, separate wait
                        delays[detector] = at, last
        return delays

    def _keeps_promise(self, position: int, timer: Timer, now: Fraction) -> bool:
        """Return whether the promise is kept if a timer fires ``now``, after ``position`` steps of the run."""
        if len(self._actions) - position > MAX_REPEATED_STEPS:
            return False
        with suppress(EverywayError):  # the model may fail in a state that the check has not visited
            world = self._trace.states[position]
            inserted = list(self._step_with_deliveries(world, timer, self._trace.times[-1] - now))
            reset: set[AnyTimer] = set()
            for action, after in inserted:
                if self._is_violated(world, action, after):
                    return False
                reset.update(self._clocks.timers.ended_by(world, action, after))
                world = after
            # A timer that has been running cannot fire at its old time after a reset.
            postponed = {
                span.last
                for span in self._spans
                if span.clock in reset and span.first <= position < span.last
                if span.least and self._trace.times[span.first] < now
            }
            rest = [
                action
                for number, action in enumerate(self._actions, 1)
                if number > position and number not in postponed
            ]
            return bool(inserted) and not self._still_breaks(world, rest)
        return False

    def _step_with_deliveries(
        self, world: World, timer: Timer, seconds: Fraction
    ) -> Iterator[tuple[Action, World]]:
        """Yield the step of a timer, and the deliveries that follow from it and must happen within some time."""
        steps = self._clocks.situation(world).steps
        step = next((one for one in steps if _fires(timer, one[0]) and not one[0].crashed), None)
        if step is None:
            return
        yield step
        world, sent = step[1], deque(step[0].sent)
        for _ in range(MAX_DELIVERIES):
            if not sent:
                return
            envelope = sent.popleft()
            most = self._clocks.bounds.delay_rule(envelope).takes.high
            for action, after in self._clocks.situation(world).steps:
                is_arrival = (
                    action.envelope == envelope and action.kind.effects.arrives and not action.is_fault
                )
                if is_arrival and most is not None and most <= seconds:
                    yield action, after
                    world = after
                    sent += action.sent
                    break

    def _still_breaks(self, world: World, actions: Sequence[Action]) -> bool:
        """Return whether the same events violate the promise from a world on. Those that are disabled are skipped."""
        for wanted in actions:
            alike = [
                one for one in self._clocks.situation(world).steps if event_of(one[0]) == event_of(wanted)
            ]
            if alike:
                action, after = max(alike, key=lambda step: similarity(step[0], wanted))
                if self._is_violated(world, action, after):
                    return True
                world = after
        return False

    def _is_violated(self, before: World, action: Action, after: World) -> bool:
        arguments = (before, action, after) if self._prop.kind is PropertyKind.EVERY_STEP else (after,)
        return self._prop.judge(*arguments) is not None


def _fires(timer: Timer, action: Action) -> bool:
    return timer in (expiring_in(action), detector_of(action))
