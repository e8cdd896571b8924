"""A suggested bound leaves room for a step that raises a counter by much."""

import itertools

import pytest
from attrs import frozen

from everyway import Faults, Message, Node, Protocol, System, choice, durable, on, restart
from everyway.explorer.growth.jumps import longest_jump
from everyway.explorer.growth.parts import GrowingPart, Growth
from everyway.explorer.growth.probe import describe_growth, probe_growth, with_room_for_jumps
from everyway.explorer.growth.retries import excluded_retries
from everyway.language.semantics.bound import Bound
from everyway.language.transition_system import with_bound

BY_ONE = GrowingPart("A.number", (0, 1, 2, 3))
RESTART = Faults(crashes=1, restarts=1)


@frozen
class Issuer(Node):
    block: int
    number: int = durable(0)

    @choice
    def issue(self):
        return self.become(number=self.number + 1)

    @restart
    def skip(self):
        return self.become(number=self.number + self.block)


@frozen
class Issuing(Protocol):
    block: int

    def nodes(self):
        return {"A": Issuer(self.block)}


@pytest.mark.parametrize("sizes", [(0, 1, 2), (1, 2, 4, 8), (5, 7, 100, 101), (0.0, 0.5)])
def test_rises_to_is_the_inverse_of_size_after(sizes):
    part = GrowingPart("n", sizes)
    for size in range(130):
        assert part.rises_to(size) == next(
            rises for rises in itertools.count() if part.size_after(rises) >= size
        )


@pytest.mark.parametrize(
    ("block", "faults", "jump"), [(1000, RESTART, 1000), (1000, Faults(), 0), (3, RESTART, 0)]
)
def test_a_jump_is_found_only_under_its_fault_and_if_it_is_long(block, faults, jump):
    assert longest_jump(System(Issuing(block), faults), [BY_ONE]) == jump


def test_a_step_that_doubles_the_part_as_usual_is_no_jump():
    doubling = GrowingPart("A.number", (0, 1, 2, 1000, 2000))
    assert longest_jump(System(Issuing(1000), RESTART), [doubling]) == 0


def test_the_suggested_bound_allows_steps_after_the_jump():
    [(_, limit)] = probe_growth(System(Issuing(50), RESTART)).bound.limits
    assert limit > 50


def test_the_advice_says_that_its_bound_excludes_a_far_jump():
    system = System(Issuing(10_000), RESTART)
    growth = with_room_for_jumps(Growth("A.number", 4, "3", parts=(BY_ONE,)), system)
    assert describe_growth(growth, system).endswith(
        "add --bound A.number=3. One step raises it by very much, so a bound may exclude everything after that step"
    )


def test_a_bound_that_was_given_is_not_advised_again():
    system = System(Issuing(1), bound=Bound.parse("A.number=3"))
    assert "--bound" not in describe_growth(Growth("A.number", 4, "3", parts=(BY_ONE,)), system)


class Announce(Message):
    number: int


@frozen
class Announcer(Node):
    step: int
    number: int = durable(0)

    @choice
    def announce(self):
        return self.become(number=self.number + self.step).send("B", Announce(self.number + self.step))


@frozen
class Adopter(Node):
    latest: int = durable(0)

    @on(Announce)
    def adopt(self, message):
        return self.become(latest=max(self.latest, message.number))


@frozen
class Announcing(Protocol):
    step: int

    def nodes(self):
        return {"A": Announcer(self.step), "B": Adopter()}


@pytest.mark.parametrize(("step", "jump"), [(1, 0), (50, 50)])
def test_a_copied_number_jumps_only_as_far_as_its_source(step, jump):
    assert longest_jump(System(Announcing(step)), [GrowingPart("B.latest", (0, 1, 2, 3))]) == jump


@pytest.mark.parametrize(
    ("limits", "excluded"),
    [
        ({"A.number": 2, "B.latest": 1}, ["Announce"]),
        ({"A.number": 1}, ["Announce"]),
        ({"A.number": 2, "B.latest": 2}, []),
    ],
)
def test_a_bound_excludes_the_retries_that_cannot_be_sent_or_received(limits, excluded):
    system = with_bound(System(Announcing(1)), Bound(tuple(limits.items())))
    assert excluded_retries(system) == excluded
