"""An annotation may use a name that only type checkers import."""

import queue
import uuid
from annotationlib import ForwardRef
from dataclasses import dataclass, field
from functools import partial, wraps
from types import MethodType
from typing import TYPE_CHECKING, ClassVar

import pytest
from attrs import frozen
from testkit.faulty_models import counterexample
from testkit.source_files import FILES

from everyway import Node, Outcome, Protocol, UsageError, always, check, choice, durable
from everyway.code import client, service
from everyway.inspection.type_hints import signature_of, type_hints
from everyway.testing import assert_holds

if TYPE_CHECKING:
    from collections.abc import Sequence
    from numbers import Integral
    from uuid import UUID

    from everyway import World

type Sizes = Sequence[int]


def test_reading_a_signature_evaluates_no_annotation():
    evaluated = []

    def function(first: evaluated.append(1), second: UUID = 2, *, third=3) -> queue.Absent: ...

    decorated = wraps(function)(lambda *arguments: None)
    callables = [function, decorated, MethodType(function, 1), partial(function, 1)]
    assert [str(signature_of(one)) for one in callables] == [
        *["(first, second=2, *, third=3)"] * 2,
        *["(second=2, *, third=3)"] * 2,
    ]
    assert str(signature_of(decorated, follow_wrapped=False)) == "(*arguments)"
    assert evaluated == []
    assert list(signature_of(Payment).parameters) == ["cents", "key"]


def test_only_one_function_reads_the_signatures_of_users():
    readers = {name for name, path in FILES.items() if "inspect.signature" in path.read_text("utf-8")}
    # The command line and the manual read everyway's own annotations.
    assert {name for name in readers if not name.startswith(("everyway.cli.", "everyway.docs."))} == {
        "everyway.inspection.type_hints"
    }


def test_an_unknown_type_leaves_the_other_annotations_readable():
    class Fields:
        known: int
        unknown: UUID
        quoted: "UUID"  # noqa: UP037
        alias: Sizes
        attribute: queue.Absent

    hints = type_hints(Fields)
    assert hints.pop("known") is int
    assert [type(hint) for hint in hints.values()] == [ForwardRef] * 4


@frozen
class Lamp(Node):
    limit: Integral
    presses: Integral = durable(0)

    @choice
    def press(self) -> Sequence[Lamp]:
        if self.presses < self.limit:
            return self.become(presses=self.presses + 1)


def is_small(lamp: Lamp, limit: Integral) -> bool:
    return lamp.presses + 1 < limit


@always
def rarely_pressed(world: World) -> bool:
    return is_small(world["lamp"], 3)


@frozen
class Room(Protocol):
    owner: ClassVar[UUID | None] = None
    limit: Integral = 1
    sizes: Sizes = ()

    def nodes(self):
        return {"lamp": Lamp(self.limit)}

    def promises(self):
        return [rarely_pressed]


def test_a_parameter_of_an_unknown_type_has_the_type_of_its_default():
    assert check(Room, crashes=0).outcome is Outcome.HOLDS
    assert check(Room, limit=2, crashes=0).outcome is Outcome.VIOLATED
    assert Room.configured(limit="2") == Room(2)
    with pytest.raises(UsageError, match=r"sizes .* cannot be given as text"):
        Room.configured(sizes="2")


def test_a_headline_shows_the_comparison_in_a_helper():
    assert counterexample(Room(2), rarely_pressed).sentence.startswith("lamp.presses + 1 < limit failed")


@dataclass(frozen=True)
class Payment:
    cents: int
    key: UUID = field(default_factory=uuid.uuid4)


def test_a_dataclass_whose_factory_does_not_run_is_accepted():
    class Bank:
        total = 0

        def debit(self, payment: Payment, key: UUID | None = None):
            self.total += payment.cents

    async def pay(bank: Sequence[Bank]):
        await bank.debit(Payment(5, uuid.UUID(int=1)))

    class Paying(Protocol):
        def nodes(self):
            return {"user": client(pay, bank="bank"), "bank": service(Bank)}

    assert_holds(Paying(), always(lambda world: world["bank"].total <= 5, name="once"), crashes=0)
