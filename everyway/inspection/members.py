"""Lists the attributes and items inside a variable by their paths, such as ``settings.retry.limit``.

Unlike a snapshot of ``contents.py``, this runs none of the user's code, and can name what has changed.
"""

from collections import deque
from collections.abc import Container, Iterable, Mapping
from functools import cached_property
from itertools import islice
from types import FunctionType, ModuleType
from typing import Any

from everyway.inspection.attributes import ATOMS, attributes_of
from everyway.inspection.contents import is_library_container
from everyway.inspection.interception import original
from everyway.inspection.ownership import Owner, owner_of_class

MAX_MEMBERS = 10_000
"""The number of members of one variable that are listed, the outermost first."""

Members = dict[str, tuple[int, object]]
"""The id and the value of each member. Two such pairs are compared without a call of the value's ``__eq__``."""


def members_in(
    name: str, value: object, *, keys: Container[str] | None = None, opaque: Container[int] = ()
) -> Members:
    """Return a variable and everything inside it.

    Args:
        name: the start of each path.
        value: the value of the variable.
        keys: if given, only the attributes and items with these names are followed.
        opaque: the ids of objects whose members are left out.
    """
    found: Members = {}
    seen: set[int] = set()
    pending = deque([(name, value)])
    while pending:
        path, value = pending.popleft()
        value = original(value)
        found[path] = id(value), value
        if type(value) in ATOMS or id(value) in seen or id(value) in opaque:
            continue
        seen.add(id(value))
        for key, member in list(islice(_direct_members(value), MAX_MEMBERS - len(found) - len(pending))):
            label = str(key) if type(key) in ATOMS else f"<{type(key).__name__} {id(key):#x}>"
            if not label.startswith("__") and (keys is None or label in keys):
                pending.append((f"{path}.{label}", member))
    return found


def changed_members(now: Mapping[str, object], then: Mapping[str, object]) -> list[str]:
    """Return the paths whose values were replaced, added or removed."""
    return sorted(path for path in now.keys() | then.keys() if now.get(path) != then.get(path))


def _is_library_descriptor(value: object) -> bool:
    """Return whether a value is like the attributes that an ORM adds to a class at its first use."""
    return hasattr(type(value), "__get__") and owner_of_class(type(value)) is Owner.LIBRARY


def _direct_members(value: Any) -> Iterable[tuple[object, object]]:
    kind = type(value)
    if issubclass(kind, type):
        bases = [base for base in reversed(value.__mro__) if owner_of_class(base) is Owner.USER]
        declared = {name: member for base in bases for name, member in vars(base).items()}
        declared.pop("_value2member_map_", None)  # an enum's cache
        return [(name, member) for name, member in declared.items() if not _is_library_descriptor(member)]
    if issubclass(kind, dict):
        return dict.items(value)
    if issubclass(kind, frozendict):
        return frozendict.items(value)
    if kind in (list, tuple, deque):
        return enumerate(value)
    if kind is set:
        return ((item, item) for item in value)
    if issubclass(kind, ModuleType):
        return ()
    declared = {name: member for base in reversed(kind.__mro__) for name, member in vars(base).items()}
    own = {name: one for name, one in attributes_of(value) if type(declared.get(name)) is not cached_property}
    if owner_of_class(kind) is Owner.USER or is_library_container(kind):
        return (dict(_direct_members(kind)) | own).items()
    if "__getattr__" in declared:  # a proxy, whose attributes are a cache
        return ()
    # Most attributes of a library's object change by themselves. Replaced methods and tables like app.config do not.
    return [
        (name, member)
        for name, member in own.items()
        if not name.startswith("_")
        and (issubclass(type(member), (dict, frozendict)) or type(declared.get(name)) is FunctionType)
    ]
