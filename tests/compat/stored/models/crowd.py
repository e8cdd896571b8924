"""Five interchangeable nodes. Stored searches hold the digest of this file: do not edit it."""

from attrs import frozen

from everyway import Node, Protocol, always, choice, volatile


@frozen
class Person(Node):
    stands: bool = volatile(False)

    @choice
    def rise(self):
        if not self.stands:
            return self.become(stands=True)


@frozen
class Crowd(Protocol):
    def nodes(self):
        return {name: Person() for name in "ABCDE"}

    def interchangeable(self):
        return [list("ABCDE")]

    def promises(self):
        return [always(lambda world: sum(person.stands for person in world) <= 5, name="five")]
