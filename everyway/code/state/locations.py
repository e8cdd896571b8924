"""Locations: the mutable parts of objects that exist before a process starts, and how to read and restore them.

Objects are never replaced by copies, because code may compare them by identity. Their content is restored in place.
"""

import gc
import io
import random
import threading
from collections import OrderedDict, defaultdict, deque
from collections.abc import Collection, Iterator
from contextlib import suppress
from itertools import chain
from operator import is_
from types import CellType, FunctionType, MemberDescriptorType
from typing import Any

from everyway.inspection.attributes import (
    UNSET,
    CachedFunction,
    cache_entries,
    instance_dict,
    is_immutable,
    native_base,
    native_fields,
    read_slot,
    slots_of,
)
from everyway.inspection.interception import original

from .snapshot import ValueSnapshot, is_known_type


class Location:
    """One mutable part of an object."""

    can_restore = True
    where = ""
    """The variable through which it was reached, for messages."""
    is_users = False
    """Whether it is the user's own data, rather than a library's internal state."""
    name: Any = None
    """Identifies it in snapshots."""

    def __init__(self, owner: Any) -> None:
        self.owner = owner
        self.initial = self.read()

    def read(self) -> list[Any]:
        """Return the objects that the location holds now."""
        raise NotImplementedError

    def write(self) -> None:
        """Restore the initial content."""

    def views(self) -> tuple[Collection[Any], ...]:
        """Return live views whose items, in order, are the result of ``read``; none if there are no such views."""
        return ()

    def has_changed(self) -> bool:
        """Return whether the location's content differs from its initial content, compared by identity."""
        now = self.read()
        return len(now) != len(self.initial) or not all(map(is_, now, self.initial, strict=True))

    def change(self) -> Any:
        """Return the value that a snapshot compares once the location has changed."""
        return tuple(self.read())

    def children(self) -> list[Any]:
        """Return the contained objects that may have locations of their own."""
        return self.initial


class Items(Location):
    """The items of a list, a deque or a bytearray."""

    def read(self) -> list[Any]:
        """Return the items."""
        self._base: Any = native_base(type(self.owner))
        return list(self._base.__iter__(self.owner))

    def write(self) -> None:
        """Restore the initial items."""
        self._base.clear(self.owner)
        self._base.extend(self.owner, self.initial)

    def views(self) -> tuple[Collection[Any], ...]:
        """Return the container as a 1-tuple; an empty tuple for a subclass, which may override iteration."""
        return (self.owner,) if type(self.owner) is self._base else ()


class Members(Items):
    """The items of a set."""

    def write(self) -> None:
        """Restore the initial items."""
        set.clear(self.owner)
        set.update(self.owner, self.initial)

    def has_changed(self) -> bool:
        """Return whether the items differ from the initial ones, ignoring order."""
        return set(map(id, self.read())) != set(map(id, self.initial))

    def change(self) -> Any:
        """Return a copy of the current set."""
        return set(self.read())


class Entries(Location):
    """The keys and values of a dictionary."""

    def views(self) -> tuple[Collection[Any], ...]:
        """Return the keys and the values."""
        base = self._base()
        return base.keys(self.owner), base.values(self.owner)

    def _base(self) -> Any:
        return OrderedDict if isinstance(self.owner, OrderedDict) else dict

    def read(self) -> list[Any]:
        """Return the keys, and then the values."""
        keys, values = self.views()
        return [*keys, *values]

    def initial_entries(self) -> dict[Any, Any]:
        """Return the initial content."""
        half = len(self.initial) // 2
        return dict(zip(self.initial[:half], self.initial[half:], strict=True))

    def write(self) -> None:
        """Restore the initial entries, bypassing the methods of a subclass such as ``Counter``."""
        base = self._base()
        base.clear(self.owner)
        for key, value in self.initial_entries().items():
            base.__setitem__(self.owner, key, value)


class Namespace(Entries):
    """The variables of a module, or the attributes of a class."""

    def _variables(self) -> Any:
        return vars(self.owner) if isinstance(self.owner, type) else self.owner

    def views(self) -> tuple[Collection[Any], ...]:
        """Return the names and the values."""
        return self._variables().keys(), self._variables().values()

    def differences(self) -> dict[str, Any]:
        """Return the variables that differ from their initial values, ignoring Python's own caches."""
        first, now = self.initial_entries(), self._variables()
        values = {name: now.get(name, UNSET) for name in {**first, **now} if not _is_bookkeeping(name)}
        return {
            name: value
            for name, value in values.items()
            if value is not first.get(name, UNSET) and original(value) is not original(first.get(name, UNSET))
        }

    def has_changed(self) -> bool:
        """Return whether a variable has changed."""
        return super().has_changed() and bool(self.differences())

    def change(self) -> Any:
        """Return the changed variables."""
        return tuple(
            (name,) if one is UNSET else (name, one) for name, one in sorted(self.differences().items())
        )

    def write(self) -> None:
        """Restore the initial values."""
        first, is_class = self.initial_entries(), isinstance(self.owner, type)
        for name in self.differences():
            if is_class and name in first:
                type.__setattr__(self.owner, name, first[name])
            elif is_class:
                type.__delattr__(self.owner, name)
            elif name in first:
                self.owner[name] = first[name]
            else:
                del self.owner[name]

    def children(self) -> list[Any]:
        """Return the attributes of a class. A module's variables count only when code names them."""
        if not isinstance(self.owner, type):
            return []
        entries = self.initial_entries().items()
        return [value for name, value in entries if not name.startswith("__") or callable(value)]


def _is_bookkeeping(name: Any) -> bool:
    return str(name).startswith(("__everyway", "__warningregistry__", "__slotnames__", "__annotat"))


class Slots(Location):
    """The slots of an object, the content of a closure's cell, or the links of an exception."""

    def __init__(self, owner: Any, slots: tuple[Any, ...]) -> None:
        self._slots: tuple[MemberDescriptorType, ...] = slots
        super().__init__(owner)

    def read(self) -> list[Any]:
        """Return the values."""
        return [read_slot(slot, self.owner) for slot in self._slots]

    def write(self) -> None:
        """Restore the initial values."""
        for slot, now, first in zip(self._slots, self.read(), self.initial, strict=True):
            if now is not first and first is UNSET:
                slot.__delete__(self.owner)
            elif now is not first:
                slot.__set__(self.owner, first)

    def change(self) -> Any:
        """Return the values, with an empty tuple for a slot that has none."""
        return tuple(() if one is UNSET else (one,) for one in self.read())


class Cache(Location):
    """The entries of a ``functools.lru_cache``. Only an empty cache can be restored, so it is cleared first if safe."""

    def __init__(self, owner: Any, *, is_users: bool) -> None:
        entries = cache_entries(owner)
        is_singleton = len(entries) == 2 and entries[0] == ()
        if all(map(is_immutable, entries[1::2])) or not (is_users or is_singleton):
            owner.cache_clear()
        super().__init__(owner)
        self.can_restore = not self.initial

    def read(self) -> list[Any]:
        """Return keys and results."""
        return cache_entries(self.owner) if self.owner.cache_info().currsize else []

    def write(self) -> None:
        """Empty the cache."""
        self.owner.cache_clear()

    def has_changed(self) -> bool:
        """Return whether the entries differ from the initial ones, ignoring order."""
        return set(map(id, self.read())) != set(map(id, self.initial))


class Fingerprint(Location):
    """The state of an object that can be compared but not restored, such as an iterator."""

    can_restore = False

    def read(self) -> list[Any]:
        """Return a value that changes with the object."""
        if isinstance(self.owner, io.IOBase):
            with suppress(OSError, ValueError):
                return [self.owner.tell(), getattr(self.owner, "getvalue", str)()]
        elif type(self.owner).__module__ == "itertools":
            sources = [one for one in gc.get_referents(self.owner) if isinstance(one, Iterator)]
            return [native_fields(self.owner), *(Fingerprint(one).initial for one in sources)]
        else:
            return [ValueSnapshot({}, None).of(self.owner)]
        return []

    def has_changed(self) -> bool:
        """Return whether the object's state has changed."""
        return self.read() != self.initial

    def children(self) -> list[Any]:
        """Return no children, because the fingerprint already covers the object's content."""
        return []


class Generator(Fingerprint):
    """The state of a seeded random number generator."""

    can_restore = True

    def read(self) -> list[Any]:
        """Return the state."""
        return [self.owner.getstate()]

    def write(self) -> None:
        """Restore the initial state."""
        self.owner.setstate(self.initial[0])


_EXCEPTION_LINKS = tuple(
    vars(BaseException)[name] for name in ("__traceback__", "__context__", "__cause__", "args")
)
_CELL = (vars(CellType)["cell_contents"],)
_STATEFUL = ("_io", "_thread", "_asyncio", "array", "numpy", "itertools")
"""Modules whose known types have state that cannot be restored."""


def locations_of(value: Any, *, is_users: bool) -> Iterator[Location]:
    """Yield the mutable parts of an object other than a class or a module."""
    kind = type(value)
    base = native_base(kind)
    if base in (list, deque, bytearray):
        yield Items(value)
    elif base is set:
        yield Members(value)
    elif base in (dict, OrderedDict, defaultdict):
        yield Entries(value)
    elif base is CellType:
        yield Slots(value, _CELL)
    elif base is CachedFunction:
        yield Cache(value, is_users=is_users)
    elif base is threading.local:
        yield Entries(vars(value))
        return
    elif issubclass(base, BaseException):
        yield Slots(value, _EXCEPTION_LINKS)
    elif issubclass(kind, random.Random):
        if not issubclass(kind, random.SystemRandom) and value is not vars(random)["_inst"]:
            yield Generator(value)
        return
    elif issubclass(kind, io.IOBase) or (
        is_known_type(kind) and (hasattr(base, "__next__") or base.__module__ in _STATEFUL)
    ):
        yield Fingerprint(value)
        return
    attributes = instance_dict(value)
    if attributes is not None and (
        attributes or is_users or kind is not FunctionType
    ):  # skip the many library functions without attributes
        yield Entries(attributes)
    if slots := slots_of(kind):
        yield Slots(value, slots)


class Locations:
    """A large set of locations of which few change. They are compared in batches, by loops that run in C."""

    BATCH = 48

    def __init__(self) -> None:
        self._batches: list[_Batch] = []
        self._others: list[Location] = []

    def append(self, location: Location) -> None:
        """Add a location."""
        if not location.views() and not isinstance(location, Slots):
            self._others.append(location)
            return
        if not self._batches or len(self._batches[-1].locations) == self.BATCH:
            self._batches.append(_Batch())
        self._batches[-1].append(location)

    def forget_unchanged(self) -> None:
        """Invalidate the cached comparisons, because a location has new initial content."""
        for batch in self._batches:
            batch.unchanged = None

    def changed(self) -> list[Location]:
        """Return the locations whose content is not the initial one."""
        found = [one for one in self._others if one.has_changed()]
        for batch in self._batches:
            found += batch.changed()
        return found


class _Batch:
    def __init__(self) -> None:
        self.locations: list[Location] = []
        self._views: list[Collection[Any]] = []
        self._holders: list[Any] = []
        self.unchanged: tuple[list[int], list[Any]] | None = None
        """The lengths and the objects of all locations, when they last had their initial content."""

    def append(self, location: Location) -> None:
        self.locations.append(location)
        self._views += location.views()
        self._holders += [location.owner] if isinstance(location, Slots) else []
        self.unchanged = None

    def changed(self) -> list[Location]:
        lengths = list(map(len, self._views))
        objects = [*chain.from_iterable(self._views), *gc.get_referents(*self._holders)]
        if self.unchanged is not None:
            old_lengths, old = self.unchanged
            if (
                lengths == old_lengths
                and len(objects) == len(old)
                and all(map(is_, objects, old, strict=True))
            ):
                return []
        found = [one for one in self.locations if one.has_changed()]
        if not found:
            self.unchanged = lengths, objects
        return found
