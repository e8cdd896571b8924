"""A clock behind a default factory is as impure as one that a handler calls."""

import dataclasses
import datetime
import random
import time
import uuid
from functools import partial

import pytest
from attrs import field, frozen

from everyway import ModelError, Node, Protocol, check, choice, durable


@frozen
class Lease:
    at: float = field(factory=time.time)


@frozen
class Renewed(Lease):
    pass


@frozen
class Holder:
    lease: Lease = field(factory=Lease)


@frozen
class Roll:
    _eyes: int = field(factory=partial(random.randint, 1, 6))


@dataclasses.dataclass
class Stamp:
    at: object = dataclasses.field(default_factory=datetime.datetime.now)


@dataclasses.dataclass
class Ticket:
    key: object = dataclasses.field(default_factory=uuid.uuid4, init=False)


@dataclasses.dataclass
class Wrapped:
    at: float = dataclasses.field(default_factory=lambda: time.time() + 1)


@dataclasses.dataclass
class Basket:
    items: list = dataclasses.field(default_factory=list)


def check_calling(make):
    @frozen
    class Maker(Node):
        done: bool = durable(False)

        @choice
        def go(self):
            return self.become(done=make() is not None)

    class Making(Protocol):
        def nodes(self):
            return {"a": Maker()}

    return check(Making())


@pytest.mark.parametrize(
    ("make", "complaint"),
    [
        (Lease, r"calls time.time\(\) for the default of Lease.at,"),
        (Renewed, "Renewed.at"),
        (Holder, "Holder.lease"),
        (Roll, "randint"),
        (Stamp, "datetime.now"),
        (Ticket, "uuid4"),
        (Wrapped, "time.time"),
        (partial(Lease), "Lease.at"),
    ],
)
def test_a_nondeterministic_default_is_refused(make, complaint):
    with pytest.raises(ModelError, match=complaint) as raised:
        check_calling(make)
    assert raised.value.code == "impure"


@pytest.mark.parametrize(
    "make", [lambda: Lease(1.0), lambda: Stamp(at=1), lambda: Roll(eyes=3), partial(Lease, 1.0), Basket]
)
def test_a_default_that_is_replaced_or_pure_is_accepted(make):
    assert check_calling(make).statistics.states == 2
