"""Compare-and-set. Wrong: a restarted database never leaves recovery, and answers each save with a conflict."""

from attrs import frozen

from everyway import (
    Fairness,
    Message,
    Process,
    Protocol,
    always_eventually,
    choice,
    durable,
    on,
    restart,
    timeout,
    volatile,
)


class Save(Message):
    version: int


class Saved(Message):
    version: int


class Conflict(Message):
    version: int


@frozen
class Editor(Process):
    version: int = volatile(0)
    dirty: bool = durable(False)

    @choice
    def edit(self):
        if not self.dirty:
            return self.become(dirty=True)

    @choice
    def save(self):
        if self.dirty and not self.calls:
            return self.call("db", Save(self.version))

    @on(Saved)
    def saved(self, saved):
        return self.become(version=saved.version, dirty=False)

    @on(Conflict)
    def conflict(self, conflict):
        return self.become(version=conflict.version)

    @timeout(awaiting="calls")
    def give_up(self):
        return self.stay()


@frozen
class Db(Process):
    fixed: bool
    version: int = durable(0)
    is_recovering: bool = durable(False)

    @restart
    def recover(self):
        return self.become(is_recovering=True)

    @on(Save)
    def save(self, save):
        if save.version != self.version:
            return self.answer(Conflict(self.version))
        step = self.become(version=self.version + 1, is_recovering=self.is_recovering and not self.fixed)
        return step.answer((Conflict if self.is_recovering else Saved)(self.version + 1))


@always_eventually
def edits_get_saved(world):
    return not world["editor"].dirty


class Right(Protocol):
    fixed = True
    fairness = Fairness(restarts="weak", heals="weak")

    def nodes(self):
        return {"editor": Editor(), "db": Db(self.fixed)}

    def promises(self):
        return [edits_get_saved]


class Wrong(Right):
    fixed = False


# Verdicts.
FAULTS = {"crashes": 1, "restarts": 1}
BOUND = {"db.version": 4}
STALLS = "edits get saved"
