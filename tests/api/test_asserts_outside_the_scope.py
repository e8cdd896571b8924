"""An ``assert`` of the model is no error where the asked sizes or time bounds exclude its failure."""

import pytest
from attrs import frozen
from typer.testing import CliRunner

from everyway import (
    Envelope,
    Message,
    Node,
    Outcome,
    Protocol,
    always,
    climb,
    durable,
    on,
    parameter,
    timeout,
)
from everyway.cli.program import app


class Reply(Message): ...


@frozen
class Client(Node):
    phase: str = durable("waiting")

    @timeout
    def give_up(self):
        if self.phase == "waiting":
            return self.become(phase="failed")

    @on(Reply)
    def finish(self):
        assert self.phase == "waiting"
        return self.become(phase="done")


@frozen
class Server(Node):
    ticks: int = durable(0)

    @timeout
    def tick(self):
        if not self.ticks:
            return self.become(ticks=1)


@always
def in_order(world):
    return not world["S"].ticks or world["C"].phase != "waiting"


class Call(Protocol):
    def nodes(self):
        return {"C": Client(), "S": Server()}

    def in_flight(self):
        return [Envelope("S", "C", Reply())]

    def promises(self):
        return [in_order]


@pytest.mark.parametrize(("patience", "code"), [("10ms", 0), ("2ms", 2)])
@pytest.mark.parametrize("command", ["timing", "check --crashes 0 --timeout-of server=5ms"])
def test_an_assert_fails_only_within_the_time_bounds(command, patience, code):
    name, *options = f"{command} -p in-order --delay 1..3ms --timeout-of client={patience}".split()
    result = CliRunner().invoke(app, [name, f"{__file__}:Call", *options])
    assert (result.exit_code, "AssertionError" in result.output) == (code, code == 2), result.output


def test_the_automatic_search_skips_a_size_that_the_constructor_rejects():
    @frozen
    class Servers(Protocol):
        servers: int = parameter(1, at_least=1)

        def __attrs_post_init__(self):
            assert self.servers <= 2

        def nodes(self):
            return {f"S{number}": Server() for number in range(self.servers)}

    found = climb(Servers, always(lambda world: world["S0"].ticks <= 1, name="once"), workers=1, max_work=2)
    assert (found.outcome, found.grown) == (Outcome.HOLDS, {"servers": 2})
