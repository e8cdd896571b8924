"""A model that calls ``sys.exit(0)`` does not make a script look as if all promises held."""

import sys

import pytest
from attrs import frozen

from everyway import ModelError, Node, Protocol, check, choice, probability, simulate, volatile


@frozen
class Quitter(Node):
    """Ends the program."""

    has_quit: bool = volatile(False)

    @choice
    def quit(self):
        sys.exit(0)


class Quitting(Protocol):
    """Nothing but a quitter."""

    def nodes(self):
        return {"Q": Quitter()}


@pytest.mark.parametrize(
    "ask",
    [check, simulate, lambda subject: probability(subject, lambda world: False)],
    ids=["check", "simulate", "probability"],
)
def test_sys_exit_is_a_model_error_with_a_location(ask):
    with pytest.raises(
        ModelError, match=r"test_handler_exits.py, line 19, in Quitter.quit: .* \(SystemExit: 0\)"
    ):
        ask(Quitting())
