"""What a model sees of a node that runs code.

``world["db"].state`` must be the attribute of the user's fake, although the node has a member of that name. Promises,
observers and tests get the same node objects as the engines, by many routes. So the node itself tells who is reading:
once a system has given it a name, its members are visible only to everyway, and any other code gets ``_read``.
"""

import sys
from functools import cache
from types import FrameType
from typing import TYPE_CHECKING, Any

from everyway.language.purity import determinism

_OWN_PACKAGES = frozenset({"everyway", "attr"})
_PROMISE_PACKAGES = ("everyway.invariants.", "everyway.models.")
"""The library's promises read the user's attributes, but need each node's own ``id``."""
_SELECTS_BY_CLASS = frozenset({"everyway.language.world", "everyway.language.recording"})
"""The modules that implement ``world.nodes(Fake)``."""
_INTERNAL_NAMES = frozenset({"_attrs_cached_hash", "_watch"})
"""The most frequent reads. No model makes them, so the reader's frame is not inspected."""


class Facade:
    """Mixin for a node that stands for an object of the user's. Each read costs a call, so cache the node's hash."""

    __slots__ = ()

    def _read(self, name: str) -> Any:
        """Return an attribute as a model sees it. Raises ``AttributeError``, with advice, if there is none."""
        raise NotImplementedError

    def __reduce_ex__(self, protocol: Any) -> Any:
        # The default makes pickle compare ``__class__``, which may be the user's class, with the node's type.
        return object.__new__, (type(self),), self.__getstate__()

    if not TYPE_CHECKING:  # type checkers would otherwise accept any attribute

        def __getattribute__(self, name):
            if name not in _INTERNAL_NAMES:
                reader = sys._getframe(1)
                is_model = _may_be_model(reader.f_globals.get("__name__"), name) and _is_model(reader, name)
                if is_model and getattr(self, "id", ""):
                    return type(self)._read(self, name)
            return object.__getattribute__(self, name)

        def __getattr__(self, name):
            if _is_model(sys._getframe(1), name):
                return self._read(name)
            return super().__getattr__(name)  # such as a field that a recording copy has not loaded yet


def _is_model(reader: FrameType, name: str) -> bool:
    """Return whether a frame means the user's object when it reads an attribute of a node."""
    module = reader.f_globals.get("__name__")
    if module == determinism.__name__ and reader.f_code is not determinism.call.__code__:
        return False
    return _may_be_model(module, name)


@cache
def _may_be_model(module: str | None, name: str) -> bool:
    # Instrumented code of the model calls built-in functions, such as getattr, through ``determinism.call``.
    is_own = str(module).partition(".")[0] in _OWN_PACKAGES and module != determinism.__name__
    if name.startswith("__"):
        return name == "__class__" and (module in _SELECTS_BY_CLASS or not is_own)
    if str(module).startswith(_PROMISE_PACKAGES):
        return name != "id" and not name.startswith("_")
    return not is_own
