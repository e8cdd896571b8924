"""An origin server invalidates every cache, and waits for all of them, before it publishes a new version of a page."""

from attrs import frozen

from everyway import LATER, Message, Node, NodeId, Protocol, choice, durable, never, on, parameter, volatile


class Fetch(Message): ...


class Page(Message):
    version: int


class Invalidate(Message):
    version: int


class Invalidated(Message):
    version: int


@frozen
class Origin(Node):
    caches: frozenset[NodeId]
    version: int = durable(0)
    pending: frozenset[NodeId] = durable(frozenset())

    @on(Fetch)
    def serve(self, _, cache):
        return LATER if self.pending else self.send(cache, Page(self.version))

    @choice
    def edit(self):
        if not self.pending and self.version < 2:
            return self.become(pending=self.caches).send(self.caches, Invalidate(self.version))

    @on(Invalidated)
    def publish_when_done(self, ack, cache):
        if ack.version == self.version and cache in self.pending:
            rest = self.pending - {cache}
            return self.become(pending=rest, version=self.version if rest else self.version + 1)


@frozen
class Cache(Node):
    cached: int | None = volatile(None)
    fetching: bool = volatile(False)
    oldest_valid: int = durable(0)

    @choice
    def miss(self):
        if self.cached is None and not self.fetching:
            return self.become(fetching=True).send("origin", Fetch())

    @on(Page)
    def fill(self, page):
        return self.become(fetching=False, cached=page.version if page.version >= self.oldest_valid else None)

    @on(Invalidate)
    def drop(self, message, origin):
        oldest = max(self.oldest_valid, message.version + 1)
        return self.become(cached=None, oldest_valid=oldest).send(origin, Invalidated(message.version))


@never
def stale_page(world):
    return any(cache.cached not in (None, world["origin"].version) for cache in world.nodes(Cache))


@frozen
class CacheInvalidation(Protocol):
    caches: int = parameter(2, help="how many caches there are", at_least=1)

    def nodes(self):
        caches = {f"cache{i}": Cache() for i in range(self.caches)}
        return caches | {"origin": Origin(frozenset(caches))}

    def promises(self):
        return [stale_page]
