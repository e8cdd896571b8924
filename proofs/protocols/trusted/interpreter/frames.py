"""Local variables, local functions, and the ways to leave a block."""

import ast
from typing import Any

from attrs import Factory, frozen

from everyway.proofs.protocols.trusted.values import Opaque, Unbound, Value

Definition = ast.FunctionDef | ast.Lambda
YIELDED = "<yielded>"
"""The local variable that holds what a generator has yielded so far."""
SELF = "<self>"
"""The local variable that holds the first argument, for ``super()``."""


@frozen(eq=False)
class Frame:
    """The local variables of a call, or of a comprehension or a pattern if there is no ``definition``."""

    function: Any
    """The outermost enclosing Python function, which provides the globals and the closure."""
    definition: Definition | None = None
    parent: Frame | None = None
    names: dict[str, Value] = Factory(dict)

    def inner(self) -> Frame:
        """Return an empty scope inside this one."""
        return Frame(self.function, None, self)

    def is_bound(self, name: str) -> bool:
        """Return whether a variable of this scope certainly has a value."""
        return name in self.names and not isinstance(self.names[name], Unbound)

    def reset(self, names: dict[str, Value]) -> None:
        """Replace all variables. Closures keep seeing the current ones."""
        self.names.clear()
        self.names.update(names)


@frozen(eq=False)
class Closure(Opaque):
    """A function with the frame that defined it, and the values of its default arguments."""

    definition: Definition
    frame: Frame
    defaults: dict[str, Value]


class Jump(Exception):
    """A ``return``, ``break`` or ``continue``, by the class of the statement."""

    def __init__(self, statement: type[ast.stmt], value: Value = None) -> None:
        super().__init__()
        self.statement, self.value = statement, value
