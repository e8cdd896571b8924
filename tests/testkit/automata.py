"""Small systems whose nodes are tables of transitions, and runs that are written as lists of steps.

A transition is ``(phase, trigger, next phase, *messages)``, and every node starts in phase 0.

- The trigger is a message ("x", "y" or "z"), "choice", "optional" for a choice that need never happen, "timeout",
  "restart" or "suspicion". A message without a transition is ignored.
- Instead of a next phase, ``LATER`` defers the message, ``REPLY`` only sends, and ``RAISE`` raises an error.
- "B!x" sends x to the node B.

A step is named by its node and its trigger or kind, as in "B x" and "A crash". The network's steps are like "loss x".
"""

from attrs import frozen

from everyway import (
    LATER,
    Fairness,
    Faults,
    Kind,
    Message,
    Node,
    Protocol,
    System,
    choice,
    durable,
    on,
    restart,
    suspect,
    timeout,
)
from everyway.explorer.verdict import Visit

REPLY, RAISE = "reply", "raise"


class X(Message): ...


class Y(Message): ...


class Z(Message): ...


MESSAGES = {"x": X(), "y": Y(), "z": Z()}


@frozen
class Automaton(Node):
    transitions: tuple = ()
    awaited: tuple = ()
    phase: int = durable(0)

    def react(self, trigger):
        steps = []
        for phase, own_trigger, target, *messages in self.transitions:
            if (phase, own_trigger) != (self.phase, trigger):
                continue
            if target is LATER:
                return LATER
            if target == RAISE:
                raise ValueError(f"{trigger} in phase {phase}")
            step = self if target == REPLY else self.become(phase=target)
            for message in messages:
                receiver, name = message.split("!")
                step = step.send(receiver, MESSAGES[name])
            steps.append(step)
        return steps or None

    @on(X, Y, Z)
    def receive(self, message):
        return self.react(str(message))

    @choice
    def choose(self):
        return self.react("choice")

    @choice
    def optional(self):
        return self.react("optional")

    @timeout(awaiting="awaited")
    def expire(self):
        return self.react("timeout")

    @restart
    def recover(self):
        return self.react("restart")

    @suspect
    def notice(self):
        return self.react("suspicion")


@frozen
class Automata(Protocol):
    fairness = Fairness(exempt="optional")
    members: tuple = ()

    def nodes(self):
        return dict(zip("ABCD", self.members, strict=False))


def awaiting(names, *transitions):
    """Return a node whose timeout awaits some others."""
    return Automaton(transitions, tuple(names))


def automata(*nodes, protocol=Automata, network=None, timeouts=None, fairness=None, copies=None, **budgets):
    """Return the system of the nodes A, B, ..., each given as a node or as a list of transitions."""
    members = tuple(node if isinstance(node, Node) else Automaton(tuple(node)) for node in nodes)
    settings = {"network": network, "timeouts": timeouts, "fairness": fairness, "copies": copies}
    return System(protocol(members), Faults(**budgets), **settings)


def name_of(action):
    """Return the name of a step."""
    words = [action.node] if action.node else []
    if action.is_false:
        words.append("false")
    if action.kind is not Kind.DELIVERY:
        words.append("optional" if action.handler == "optional" else action.kind.value)
    if action.envelope:
        words.append(str(action.envelope.message))
    if action.link:
        words.append("".join(action.link))
    if action.crashed:
        words.append("interrupted")
    return " ".join(words)


def run_of(system, steps=""):
    """Return the path through some steps, whose names are separated by commas."""
    [start] = system.initial()
    path = [Visit(None, start)]
    for name in filter(None, steps.split(", ")):
        matching = [Visit(*step) for step in system.steps(path[-1].state) if name_of(step[0]) == name]
        assert matching, f"step {len(path)}, '{name}', is not enabled"
        path.append(matching[0])
    return tuple(path)


def world_after(system, steps=""):
    """Return the last state of a run."""
    return run_of(system, steps)[-1].state


def enabled_after(system, steps=""):
    """Return the names of the steps that may continue a run."""
    return [name_of(action) for action, _ in system.steps(world_after(system, steps))]


def names_in(path):
    """Return a path in the notation of ``run_of``."""
    return ", ".join(name_of(visit.action) for visit in path[1:])


def in_phase(name, phase):
    """Return the predicate that a node is in a phase."""
    return lambda world: world[name].phase == phase
