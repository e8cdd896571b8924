"""The implicit property, included in every check, that production code raises no programming errors."""

from typing import Any, Self

from everyway.invariants.machinery.property import Broken, Property, broken, every_step
from everyway.language import Action, UsageError, World
from everyway.language.copying import with_fields
from everyway.language.node import Server

from .messages import Failure


class ReportsErrors:
    """Mixin for nodes that run code. Their field ``_expected`` lists the programming errors raised on purpose."""

    __slots__ = ()

    def may_raise(self, *errors: type[BaseException]) -> Self:
        """Return a copy of this node that may raise these exceptions without violating ``no_mistakes``.

        For example, ``process(parse).may_raise(TypeError)`` is for code that rejects bad input with a ``TypeError``.
        """
        for error in errors:
            if not (isinstance(error, type) and issubclass(error, BaseException)):
                raise UsageError(f"may_raise takes classes of exceptions, such as TypeError, not {error!r}.")
        node: Any = self
        changed: Self = with_fields(node, {"_expected": (*node._expected, *errors)})
        return changed

    def _implicit_promises(self) -> tuple[Property]:
        return (no_mistakes,)


@every_step
def no_mistakes(_before: World, action: Action, after: World) -> bool | Broken:
    """No code raises a programming error, such as an AttributeError, unless it catches that error by name."""
    if action.node is None:
        return True
    node = after[action.node]
    if isinstance(node, Server):
        mistakes = getattr(node, "mistakes", ())
    else:  # a service or a database
        failures = [one.message for one in action.sent if isinstance(one.message, Failure)]
        mistakes = [(failure.kind, failure.traceback) for failure in failures if failure.traceback]
    for kind, text in mistakes:
        if not issubclass(kind, node._expected if isinstance(node, ReportsErrors) else ()):  # type: ignore[attr-defined]
            return broken(text, action.node)
    return True
