"""A counterexample under examination: its steps, its data flow, and the experiments on it."""

from collections.abc import Collection, Iterable, Sequence
from functools import cached_property
from typing import Any

from attrs import frozen

from everyway.counterexamples.runs.folding import causal_past
from everyway.counterexamples.runs.recording import Recording
from everyway.counterexamples.trace import Cause, TraceMessage, TraceStep
from everyway.counterexamples.values.parts import Location
from everyway.language.message import Envelope
from everyway.language.time.timing import Bounds

from .dataflow import Dataflow
from .experiments import Experiments


@frozen(eq=False, slots=False, repr=False)
class Run:
    """What the searches for causes share. Steps count from 1."""

    recording: Recording
    flow: Dataflow
    experiments: Experiments
    blame: Sequence[Cause]
    """The last writes of the wrong values."""
    read: Collection[Location]
    """The locations that the promise read."""
    bounds: Bounds | None = None
    """The time bounds, if the steps have times."""

    @property
    def steps(self) -> Sequence[TraceStep]:
        """The steps of the run."""
        return self.recording.steps

    @property
    def messages(self) -> Sequence[TraceMessage]:
        """The messages of the run."""
        return self.recording.messages

    def step(self, number: int) -> TraceStep:
        """Return the step with a number."""
        return self.steps[number - 1]

    def actor(self, number: int) -> str:
        """Return the subject of a sentence about a step: its node, or else its action."""
        return self.step(number).node or self.step(number).description

    def actions(self, numbers: Iterable[int]) -> list[Any]:
        """Return the actions of some steps."""
        return [self.step(number).action for number in numbers]

    def after(self, number: int) -> range:
        """Return the numbers of the steps that follow a step."""
        return range(number + 1, len(self.steps) + 1)

    def received(self, number: int) -> TraceMessage | None:
        """Return the message that a step delivered."""
        step = self.step(number)
        return (
            self.messages[step.message] if step.kind.effects.delivers and step.message is not None else None
        )

    def envelope(self, message: TraceMessage) -> Envelope:
        """Return a message that a node sent, as the model knows it."""
        sender = self.step(message.sent_by)
        envelope: Envelope = sender.action.sent[sender.sent.index(message.number)]
        return envelope

    def changed(self, number: int) -> list[Location]:
        """Return the locations that a step changed."""
        before, after = self.flow.values[number - 1 : number + 1]
        return [location for location in after if before.get(location) != after[location]]

    @cached_property
    def past(self) -> frozenset[int]:
        """The blamed steps and the last one, and those that happened before them."""
        return frozenset(causal_past(self.steps, [len(self.steps), *(cause.step for cause in self.blame)]))

    def lateness(self, number: int) -> tuple[int, str]:
        """Return a sort key for steps that is the same for every interleaving of the nodes' steps."""
        return self._depths[number], self.step(number).description

    @cached_property
    def _depths(self) -> list[int]:
        """For each step, the length of the longest chain of steps that happened before it."""
        depths = [0]
        for step in self.steps:
            depths.append(1 + max((depths[cause] for cause in step.causes), default=0))
        return depths


def name_of(message: TraceMessage) -> str:
    """Return a message's label in pictures."""
    return message.short_label or message.label
