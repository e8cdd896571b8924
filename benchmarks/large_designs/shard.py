"""Move one shard from A to B while two clients read and write it."""

from attrs import frozen

from everyway import (
    Fairness,
    Message,
    Process,
    Protocol,
    always,
    choice,
    durable,
    eventually_always,
    on,
    timeout,
)
from everyway.invariants import consistency
from everyway.invariants.consistency import Call, Invoked, Register, Returned


class Put(Message):
    value: int


class Get(Message): ...


class Ok(Message):
    value: int | None


class WrongShard(Message): ...


class Freeze(Message):
    epoch: int


class Snapshot(Message):
    value: int
    seen: frozenset


class Install(Message):
    epoch: int
    value: int
    seen: frozenset


class Installed(Message): ...


class Drop(Message): ...


class Dropped(Message): ...


@frozen
class Store(Process):
    state: str = durable("absent")  # absent, serving, frozen
    epoch: int = durable(0)
    value: int = durable(0)
    seen: frozenset = durable(frozenset())  # request ids (each value is written once)

    @on(Put)
    def put(self, message):
        if self.state != "serving":
            return self.answer(WrongShard())
        if message.value in self.seen:
            return self.answer(Ok(None))
        return self.become(value=message.value, seen=self.seen | {message.value}).answer(Ok(None))

    @on(Get)
    def get(self):
        return self.answer(Ok(self.value) if self.state == "serving" else WrongShard())

    @on(Freeze)
    def freeze(self, message):
        if message.epoch > self.epoch:
            return self.become(state="frozen", epoch=message.epoch).answer(Snapshot(self.value, self.seen))
        return self.answer(Snapshot(self.value, self.seen))

    @on(Install)
    def install(self, message):
        if message.epoch <= self.epoch:
            return self.answer(Installed())
        return self.become(
            state="serving", epoch=message.epoch, value=message.value, seen=message.seen
        ).answer(Installed())

    @on(Drop)
    def drop(self):
        return self.become(state="absent", value=0, seen=frozenset()).answer(Dropped())


@frozen
class Controller(Process):
    phase: str = durable("copy")  # copy, drop, done

    @choice
    def drive(self):
        if not self.calls:
            if self.phase == "copy":
                return self.call("A", Freeze(1))
            if self.phase == "drop":
                return self.call("A", Drop())

    @on(Snapshot)
    def forward(self, message):
        return self.call("B", Install(1, message.value, message.seen))

    @on(Installed)
    def flip(self, now):
        now.route = "B"
        return self.become(phase="drop")

    @on(Dropped)
    def finish(self):
        return self.become(phase="done")

    @timeout(awaiting="calls")
    def retry(self):
        return self.stay()


@frozen
class Client(Process):
    can_crash = False
    todo: tuple = durable(())
    route: str = durable("A")
    started: bool = durable(False)
    result: int | None = durable(None)

    @choice
    def ask(self):
        if self.todo and not self.calls:
            op = self.todo[0]
            return self.become(started=True).call(self.route, Get() if op == "get" else Put(op))

    @on(Ok)
    def ok(self, message):
        return self.become(todo=self.todo[1:], started=False, result=message.value)

    @on(WrongShard)
    def refresh(self, now):
        return self.become(route=now.route)

    @timeout(awaiting="calls")
    def retry(self, now):
        return self.become(route=now.route)


def calls(event):
    if isinstance(event.after, Client):
        before, after = event.before, event.after
        if after.started and not before.started:
            op = before.todo[0]
            yield Invoked(Call(event.node, "read") if op == "get" else Call(event.node, "write", op))
        if before.started and not after.started:
            yield Returned(event.node, after.result)


@always
def one_owner(world):
    return sum(s.state == "serving" for s in world.nodes(Store)) <= 1


@eventually_always
def all_done(world):
    return world["ctl"].phase == "done" and not any(c.todo for c in world.nodes(Client))


class ShardMove(Protocol):
    fairness = Fairness(restarts="weak", heals="weak")
    store = Store

    def variables(self):
        return {"route": "A"}

    def nodes(self):
        return {
            "c1": Client(todo=(1, "get")),
            "c2": Client(todo=(2, "get")),
            "A": self.store(state="serving"),
            "B": self.store(),
            "ctl": Controller(),
        }

    def observers(self):
        return {"register": consistency.Linearizability(Register(0), calls)}

    def promises(self):
        return [one_owner, consistency.is_linearizable("register"), all_done]


class ForgetfulStore(Store):
    def install(self, message):
        return self.become(state="serving", value=message.value, seen=message.seen).answer(Installed())


class NoEpochs(ShardMove):
    variant = "no-epochs"
    store = ForgetfulStore
