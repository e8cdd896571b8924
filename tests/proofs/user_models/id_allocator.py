"""An allocator hands out blocks of ids from a counter on disk. Each shard numbers its rows from its own block."""

from itertools import combinations

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, on, parameter

BLOCK_SIZE = 2


class NeedIds(Message): ...


class Block(Message):
    start: int
    stop: int


@frozen
class Allocator(Node):
    next_free: int = durable(1)

    @on(NeedIds)
    def allocate(self, _, shard):
        stop = self.next_free + BLOCK_SIZE
        return self.become(next_free=stop).send(shard, Block(start=self.next_free, stop=stop))


@frozen
class Shard(Node):
    asked: bool = durable(False)
    cursor: int = durable(0)
    limit: int = durable(0)
    rows: tuple[int, ...] = durable(())

    @choice
    def ask(self):
        if not self.asked:
            return self.become(asked=True).send("allocator", NeedIds())

    @on(Block)
    def accept(self, block):
        if block.start >= self.limit:
            return self.become(cursor=block.start, limit=block.stop)

    @choice
    def insert_row(self):
        if self.cursor < self.limit:
            return self.become(rows=(*self.rows, self.cursor), cursor=self.cursor + 1)


@always
def ids_are_unique(world):
    """No two shards use the same id."""
    return all(set(a.rows).isdisjoint(b.rows) for a, b in combinations(world.nodes(Shard), 2))


@frozen
class IdAllocation(Protocol):
    shards: int = parameter(2, help="how many shards need ids", at_least=1)

    def nodes(self):
        nodes = {"allocator": Allocator()}
        for number in range(1, self.shards + 1):
            nodes[f"shard{number}"] = Shard()
        return nodes

    def promises(self):
        return [ids_are_unique]
