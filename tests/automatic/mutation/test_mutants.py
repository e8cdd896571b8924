"""The mutants of a model, and which of them its promises detect."""

from typing import Any

import pytest
from attrs import frozen
from testkit.transfer import Careful, Transfer

from everyway import Node, Protocol, System, choice, durable, strength
from everyway.code import client, process, service
from everyway.explorer.automatic.mutation.mutants import mutants_of
from everyway.models.job_table import JobTable

CHANGES = {
    ("Account.transfer", "takes 'self.euros > 0' for true"),
    ("Account.transfer", "takes 'self.euros > 0' for false"),
    ("Account.transfer", "compares 'self.euros >= 0' instead of 'self.euros > 0'"),
    ("Account.transfer", "takes 'self.euros' for 'self.euros - 1'"),
    ("Account.transfer", "does not write euros"),
    ("Account.transfer", "does not send 'Deposit()'"),
    ("Account.receive", "takes 'self.euros' for 'self.euros + 1'"),
    ("Account.receive", "does not write euros"),
    ("Account", "loses euros in a crash"),
}


def test_every_kind_of_mutation_is_generated() -> None:
    assert {(one.method, one.words) for one in mutants_of(Transfer())} == CHANGES


def test_a_mutation_is_undone_when_its_context_ends() -> None:
    def euros() -> list[int]:
        system = System(Transfer())
        (start,) = system.initial()
        return [after["ann"].euros for _, after in system.steps(start)]

    generous = next(one for one in mutants_of(Transfer()) if one.words.startswith("takes 'self.euros' for"))
    with generous.applied() as is_applied:
        assert is_applied
        assert euros() == [1, 1]
    assert euros() == [0, 1]


def test_actions_on_shared_variables_have_mutants_too() -> None:
    found = {one.words for one in mutants_of(JobTable())}
    assert {"does not write 'now.table[job]'", "does not write 'now.done[job]'"} <= found


async def ship(order: str, shop: Any) -> None:
    if await shop.is_paid(order):
        await shop.send(order)


async def ask(api: Any) -> None:
    if api:
        await api.ship("book")


class Shipping(Protocol):
    """Production code between a customer and a fake."""

    def nodes(self) -> dict[str, Node]:
        return {
            "customer": client(ask, api="api"),
            "api": process(ship, shop="shop"),
            "shop": service(object()),
        }


def test_production_code_is_mutated_but_its_clients_and_fakes_are_not() -> None:
    assert {(one.method, one.words) for one in mutants_of(Shipping())} == {
        ("ship", "takes 'await shop.is_paid(order)' for true"),
        ("ship", "takes 'await shop.is_paid(order)' for false"),
        ("ship", "leaves out 'shop.send(order)'"),
    }


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("workers", [1, 2])
def test_an_undetected_mutant_comes_with_a_run_that_shows_the_difference(workers: int) -> None:
    found = strength(Careful(), within="300s", workers=workers)
    assert {one.words: (one.noticed_by, str(one.combination), one.length) for one in found.noticed} == {
        "loses euros in a crash": ("no money from nowhere", "1 crash", 3),
        "does not write euros": ("no money from nowhere", "nothing failing", 2),
        "takes 'self.euros' for 'self.euros - 1'": ("no money from nowhere", "nothing failing", 2),
    }
    overdrawn = next(one for one in found.unnoticed if one.words == "takes 'self.euros > 0' for true")
    assert overdrawn.difference is not None
    assert overdrawn.difference.steps == ("ann: transfer",)
    assert overdrawn.difference.words == "ann: transfer, which should not happen there"
    assert len(found.noticed) + len(found.unnoticed) == len(found.attempts) == len(CHANGES)


def test_a_model_that_violates_all_its_promises_is_not_mutated() -> None:
    found = strength(Transfer(), within="300s", workers=1)
    assert found.broken == ("no money from nowhere",)
    assert (found.attempts, found.left) == ((), len(CHANGES))


def test_a_mutation_is_undone_if_a_time_limit_aborts_its_preparation(monkeypatch):
    def abort(file):
        monkeypatch.undo()
        raise KeyboardInterrupt

    generous = next(
        mutant for mutant in mutants_of(Transfer()) if mutant.words.startswith("takes 'self.euros' for")
    )
    monkeypatch.setattr("everyway.explorer.automatic.mutation.mutants._clear_caches", abort)
    with pytest.raises(KeyboardInterrupt), generous.applied():
        pass
    system = System(Transfer())
    assert [after["ann"].euros for _, after in system.steps(next(system.initial()))] == [0, 1]


DRY_RUN, LEVEL = True, 0


@frozen
class Logger(Node):
    DEBUG = False
    count: int = durable(0)

    @choice
    def log(self):
        if self.count and not DRY_RUN:
            raise AssertionError
        if LEVEL > 0 or self.DEBUG:
            raise AssertionError


class Logging(Protocol):
    def nodes(self):
        return {"logger": Logger()}


def test_no_mutant_runs_code_that_is_switched_off() -> None:
    changes = {one.words for one in mutants_of(Logging()) if one.method == "Logger.log"}
    assert changes == {"takes 'self.count' for true"}
