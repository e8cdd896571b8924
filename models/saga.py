"""A saga: a long transaction split into local steps, each with a compensating action.

An orchestrator asks each service in turn to perform its step. If one refuses, the completed steps are
compensated in reverse order. Eventually either all steps are done or none is, but intermediate results are
visible: a saga is eventually atomic, and not isolated.

Garcia-Molina & Salem, "Sagas" (1987), sections 2 and 5 (backward recovery; the log of the saga is on disk).
"""

from collections.abc import Iterable
from enum import Enum
from itertools import pairwise
from typing import Any, ClassVar

from attrs import frozen

from everyway.invariants import (
    NODE_DOWN,
    PARTITIONED,
    Property,
    always,
    broken,
    eventually_always,
    needs,
    possible,
)
from everyway.language import (
    REMOVED,
    Message,
    Node,
    NodeId,
    Protocol,
    Step,
    Steps,
    World,
    choice,
    durable,
    on,
    parameter,
    restart,
    timeout,
    volatile,
)


class Do(Message):
    """Asks a service to perform its step."""


class Done(Message):
    """The step is done."""


class Refused(Message):
    """The service cannot perform its step."""


class Undo(Message):
    """Asks a service to compensate its step."""


class Undone(Message):
    """The step is compensated."""


class State(Enum):
    """The state of a service's step."""

    NOTHING = "nothing"
    DONE = "done"
    REFUSED = "refused"
    TAKEN_BACK = "taken back"


@frozen
class Service(Node):
    """Performs or refuses one step. A repeated request gets the same reply."""

    state: State = durable(State.NOTHING)
    times: int = durable(0, survives_wipes=True)
    """How often the step was done. Only the properties read it."""

    @on(Do)
    def do(self, _: Do, orchestrator: NodeId) -> Steps:
        if self.state is State.NOTHING:
            yield self.become(state=State.DONE, times=self.times + 1).send(orchestrator, Done())
            yield self.become(state=State.REFUSED).send(orchestrator, Refused()).named("refuse")
        elif self.state is State.DONE:
            yield self.again(orchestrator)
        elif self.state is State.REFUSED:
            yield self.send(orchestrator, Refused()).named("refuse again")

    def again(self, orchestrator: NodeId) -> Step:
        """Return the step of a service that has done its step already."""
        return self.send(orchestrator, Done()).named("answer again")

    @on(Undo)
    def undo(self, _: Undo, orchestrator: NodeId) -> Steps:
        """Compensate the step. A compensation must eventually succeed."""
        return self.become(state=State.TAKEN_BACK).send(orchestrator, Undone())


class Phase(Enum):
    """The phase of the saga."""

    IDLE = "idle"
    FORWARD = "forward"
    BACKWARD = "backward"
    COMPLETED = "completed"
    GIVEN_UP = "given up"


@frozen
class Orchestrator(Node):
    """Runs the steps in order, and compensates them if one is refused. Its progress is on disk."""

    services: tuple[NodeId, ...]
    phase: Phase = durable(Phase.IDLE)
    at: int = durable(0)
    """Which step it is at, counting from 0."""

    @choice
    def begin(self) -> Steps:
        if self.phase is Phase.IDLE:
            return self.ask(Phase.FORWARD, 0)

    @on(Done)
    def go_on(self, _: Done, service: NodeId) -> Steps:
        if self.phase is Phase.FORWARD and service == self.services[self.at]:
            if self.at + 1 == len(self.services):
                return self.become(phase=Phase.COMPLETED)
            return self.ask(Phase.FORWARD, self.at + 1)

    @on(Refused)
    def turn_back(self, _: Refused, service: NodeId) -> Steps:
        if self.phase is Phase.FORWARD and service == self.services[self.at]:
            return self.go_back(self.at)

    @on(Undone)
    def go_on_back(self, _: Undone, service: NodeId) -> Steps:
        if self.phase is Phase.BACKWARD and service == self.services[self.at]:
            return self.go_back(self.at)

    def go_back(self, done: int) -> Steps:
        """Compensate the last of the first ``done`` steps, or give up if there is none."""
        return self.ask(Phase.BACKWARD, done - 1) if done else self.become(phase=Phase.GIVEN_UP)

    def ask(self, phase: Phase, at: int) -> Step:
        """Return the step that asks a service to perform or compensate its step."""
        asking = self.become(phase=phase, at=at)
        return asking.send(self.services[at], Do() if phase is Phase.FORWARD else Undo())

    @timeout(awaiting="services")
    def ask_again(self) -> Steps:
        if self.phase in (Phase.FORWARD, Phase.BACKWARD):
            return self.ask(self.phase, self.at)

    @restart
    def resume(self) -> Steps:
        if self.phase in (Phase.FORWARD, Phase.BACKWARD):
            return self.ask(self.phase, self.at)


# Properties.


def orchestrator(world: World) -> Orchestrator:
    """Return the orchestrator."""
    return world.nodes(Orchestrator)[0]


@always
def all_or_none(world: World) -> Any:
    """When the saga is completed all steps are done, and when it is given up none is."""
    phase = orchestrator(world).phase
    for service in world.nodes(Service):
        is_done = service.state is State.DONE
        if (phase is Phase.COMPLETED and not is_done) or (phase is Phase.GIVEN_UP and is_done):
            return broken(f"the saga is {phase.value}, and {service.id} is {service.state.value}", service)
    return True


@always
def in_reverse_order(world: World) -> Any:
    """The completed steps always form a prefix: compensation runs in reverse order."""
    for earlier, later in pairwise(world.nodes(Service)):
        if later.state is State.DONE and earlier.state is not State.DONE:
            if earlier.state is State.TAKEN_BACK:
                return "an earlier step was compensated before a later one"
            return f"{later.id} has done its step, but the step of {earlier.id} is not in effect"
    return True


@always
def once(world: World) -> Any:
    """No step is done twice."""
    twice = [service for service in world.nodes(Service) if service.times > 1]
    return not twice or broken(f"{twice[0].id} has done its step twice", twice)


@eventually_always
@needs(NODE_DOWN, PARTITIONED)
def ends(world: World) -> Any:
    """The saga ends with all steps done or none, unless a node stays down or the network stays partitioned."""
    if len(world.live()) < len(tuple(world)) or world.is_partitioned or world.cut_links:
        return True
    done = [service for service in world.nodes(Service) if service.state is State.DONE]
    if len(done) not in (0, len(world.nodes(Service))):
        return broken("the saga stays half done", done)
    node = orchestrator(world)
    has_begun = any(service.state is not State.NOTHING for service in world.nodes(Service))
    if node.phase in (Phase.COMPLETED, Phase.GIVEN_UP) or (node.phase is Phase.IDLE and not has_begun):
        return True
    return broken(f"{node.id} never ends the saga", node)


@possible
def it_is_completed(world: World) -> bool:
    """All steps can be done."""
    return orchestrator(world).phase is Phase.COMPLETED


@possible
def what_was_seen_is_taken_back(world: World) -> bool:
    """A step can be visible and later compensated: a saga is not isolated."""
    return any(service.state is State.TAKEN_BACK and service.times for service in world.nodes(Service))


@frozen
class Saga(Protocol):
    """A saga: steps at several services, compensated if one is refused. Eventually atomic, but not isolated."""

    tones: ClassVar[dict[str, str]] = {
        "IDLE": "idle",
        "NOTHING": "idle",
        "FORWARD": "wait",
        "BACKWARD": "near",
        "DONE": "good",
        "COMPLETED": "good",
        "REFUSED": "stop",
        "TAKEN_BACK": "stop",
        "GIVEN_UP": "stop",
    }
    orchestrator_class: ClassVar[type[Orchestrator]] = Orchestrator
    service_class: ClassVar[type[Service]] = Service
    may_be_unused = ("timeouts",)

    steps: int = parameter(3, help="number of steps, each at a service of its own", at_least=1)

    def nodes(self) -> dict[NodeId, Node]:
        names = tuple(f"S{k}" for k in range(1, self.steps + 1))
        return {"O": self.orchestrator_class(names)} | {name: self.service_class() for name in names}

    def promises(self) -> Iterable[Property]:
        return [all_or_none, in_reverse_order, once, ends, it_is_completed, what_was_seen_is_taken_back]


# Variants. Each changes one thing in the protocol above.


class Hasty(Orchestrator):
    """Does not wait for compensations."""

    def go_back(self, done: int) -> Steps:
        given_up = self.become(phase=Phase.GIVEN_UP)
        return given_up.send(frozenset(self.services[:done]), Undo()) if done else given_up


class FireAndForget(Saga):
    """Wrong: compensations are sent once without acknowledgement, so a lost one leaves a step done (1 loss)."""

    variant = "fire-and-forget"
    orchestrator_class = Hasty

    def promises(self) -> Iterable[Property]:
        return [once, ends, it_is_completed, what_was_seen_is_taken_back]


class Forwards(Orchestrator):
    """Compensates the steps in their original order."""

    @on(Refused)
    def turn_back(self, _: Refused, service: NodeId) -> Steps:
        if self.phase is Phase.FORWARD and service == self.services[self.at]:
            return self.ask(Phase.BACKWARD, 0) if self.at else self.become(phase=Phase.GIVEN_UP)

    @on(Undone)
    def go_on_back(self, _: Undone, service: NodeId) -> Steps:
        if self.phase is Phase.BACKWARD and service == self.services[self.at]:
            last = self.at + 2 == len(self.services)
            return self.become(phase=Phase.GIVEN_UP) if last else self.ask(Phase.BACKWARD, self.at + 1)


class ForwardCompensation(Saga):
    """Wrong: steps are compensated in their original order, while later steps still depend on them."""

    variant = "forward-compensation"
    orchestrator_class = Forwards


@frozen
class Forgetful(Orchestrator):
    """Keeps its progress in memory. After a crash it knows only that the saga had started."""

    phase: Phase = volatile(Phase.IDLE)
    at: int = volatile(0)
    has_begun: bool = durable(False)

    @choice
    def begin(self) -> Steps:
        if not self.has_begun:
            return self.become(phase=Phase.FORWARD, has_begun=True).send(self.services[0], Do())

    resume = REMOVED


class VolatileLog(Saga):
    """Wrong: the saga's progress is not on disk, so it is never resumed after a crash (1 crash and restart)."""

    variant = "volatile-log"
    orchestrator_class = Forgetful


class Repeating(Service):
    """Does its step whenever it is asked."""

    def again(self, orchestrator: NodeId) -> Step:
        return self.become(times=self.times + 1).send(orchestrator, Done()).named("do again")


class NotIdempotent(Saga):
    """Wrong: a service performs its step again when the request is retried (1 loss)."""

    variant = "not-idempotent"
    service_class = Repeating
