"""A primary commits an entry only once the backup has it. Its commit index is volatile."""

from attrs import frozen

from everyway import Message, Node, Protocol, choice, durable, on, timeout, volatile
from everyway.invariants import replicated_log


class Append(Message): ...


class Stored(Message): ...


@frozen
class Primary(Node):
    commits_first: bool
    has_written: bool = durable(False)
    committed_log: tuple = volatile(())

    @choice
    def write(self):
        if not self.has_written:
            log = ("x",) if self.commits_first else ()
            return self.become(has_written=True, committed_log=log).send("backup", Append())

    @on(Stored)
    def commit(self):
        return self.become(committed_log=("x",))


@frozen
class Backup(Node):
    can_crash = False
    answers: bool
    committed_log: tuple = durable(())

    @on(Append)
    def store(self):
        if not self.committed_log:
            step = self.become(committed_log=("x",))
            return step.send("primary", Stored()) if self.answers else step

    @timeout
    def take_over(self):
        if not self.committed_log:
            return self.become(committed_log=("y",))


class Right(Protocol):
    commits_first, answers = False, True

    def nodes(self):
        return {"primary": Primary(self.commits_first), "backup": Backup(self.answers)}


class CommitsFirst(Right):
    """Fails only if the crash interrupts the step that commits."""

    commits_first = True


class NeverAnswers(Right):
    answers = False


class KeepsAnOldLog(Right):
    def nodes(self):
        return {"primary": Primary(False, committed_log=("old",)), "backup": Backup(True)}


# Promises.

promises = [*replicated_log.promises]

# Verdicts.

FAULTS = {"crashes": 1}
BREAKS = {
    "CommitsFirst": "state machine safety",
    "NeverAnswers": "replicas can catch up",
    "KeepsAnOldLog": "state machine safety",
}
UNDECIDED = {"prove": "it does not read how the promises format values"}
