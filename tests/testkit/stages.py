"""A node for random protocols that send the same message repeatedly."""

from attrs import frozen

from everyway import Message, Node, choice, durable, on

NAMES = "ABCD"


class Note(Message):
    value: int


@frozen
class Stage(Node):
    rules: tuple
    """Each is (phase, value received or None, next phase, pairs of a receiver and a value)."""
    phase: int = durable(0)

    def react(self, received):
        for phase, trigger, after, sends in self.rules:
            if (phase, trigger) == (self.phase, received):
                step = self.become(phase=after)
                for to, value in sends:
                    step = step.send(to, Note(value))
                yield step

    @choice
    def act(self):
        return self.react(None)

    @on(Note)
    def hear(self, note):
        return self.react(note.value)
