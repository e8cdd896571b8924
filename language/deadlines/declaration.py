"""``deadline(...)``, by which a node class declares the name and the duration of its deadlines."""

from collections.abc import Callable
from inspect import Signature
from typing import NoReturn, Self

from everyway.inspection.name_clashes import HANDLER_MARK
from everyway.language.handler import After, Occasion, Trigger
from everyway.language.message import NodeId
from everyway.language.node import Node
from everyway.support.errors import ModelError

from .value import Deadline, how_to_declare


class DeadlineDeclaration:
    """The result of ``deadline``. Like a method, it is bound to the node through which it is read."""

    __signature__ = Signature()  # ``inspect`` would take it for a built-in method

    def __init__(self, after: After, name: str = "", maker: NodeId = "") -> None:
        self._after, self._name, self._maker = after, name, maker
        setattr(self, HANDLER_MARK, Trigger(Occasion.DEADLINE, after=after))

    def __set_name__(self, _: type, name: str) -> None:
        self._name = name

    def __get__(self, node: Node | None, _: type) -> Self:
        return self if node is None else type(self)(self._after, self._name, node.id)

    def __call__(self, reader: NodeId = "") -> Deadline:
        """Return a new deadline."""
        if not self._maker:
            self.refuse_as_value()
        return Deadline(self._name, self._maker, reader)

    def __getattr__(self, name: str) -> NoReturn:
        if name == "has_passed":
            self.refuse_as_value()
        raise AttributeError(name)

    def refuse_as_value(self) -> NoReturn:
        """Raise ``ModelError``, because the model uses the declaration in the place of a deadline."""
        raise ModelError(
            f"deadline(...) only declares a duration. {how_to_declare(self._name or 'lease')} Keep the result in a "
            "field that starts as PASSED."
        )


def deadline(after: After) -> Callable[..., Deadline]:
    """Declare a kind of deadline in a node class. With ``lease = deadline("10s")``, ``self.lease()`` is now + 10 s.

    ``after`` is as for ``@timeout``. ``self.lease(reader)`` makes a separate deadline for each node that it is given:
    with a range, they pass at different times, as one timestamp does on skewed clocks.
    """
    return DeadlineDeclaration(after)
