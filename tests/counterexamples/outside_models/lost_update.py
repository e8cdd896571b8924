"""Two workers that increment a counter in a store by reading it and writing it back."""

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, on, volatile


class Get(Message): ...


class Value(Message):
    page_views: int


class Set(Message):
    page_views: int


@frozen
class Worker(Node):
    phase: str = volatile("idle")
    cached_page_views: int | None = volatile(None)

    @choice
    def first_read(self):
        if self.phase == "idle":
            return self.become(phase="reading").send("store", Get())

    @on(Value)
    def second_write(self, message):
        step = self.become(phase="done", cached_page_views=message.page_views)
        return step.send("store", Set(message.page_views + 1))


@frozen
class Store(Node):
    page_views: int = durable(0)
    writers_served: frozenset = durable(frozenset())

    @on(Get)
    def serve_read(self, message, worker):
        return self.send(worker, Value(self.page_views))

    @on(Set)
    def serve_write(self, message, worker):
        return self.become(page_views=message.page_views, writers_served=self.writers_served | {worker})


@always
def every_view_is_counted(world):
    return world["store"].page_views == len(world["store"].writers_served)


class Counter(Protocol):
    def nodes(self):
        return {"w1": Worker(), "store": Store(), "w2": Worker()}

    def promises(self):
        return [every_view_is_counted]
