"""The shared memory of ``multiprocessing`` that actors inherit from the test: ``Value``, ``Array``, ``SharedMemory``.

Accesses to it are no steps, and a write would reach all later schedules. So an actor may only read it.
"""

import gc
import sys
from mmap import mmap

_OWNERS = {
    "multiprocessing.heap": ("Arena", "buffer"),
    "multiprocessing.shared_memory": ("SharedMemory", "_mmap"),
}
"""For each module, the class that owns a mapping, and its attribute for that."""


class InheritedValues:
    """Create it in the fork server, and call ``remember`` in the actor."""

    def __init__(self) -> None:
        self._mappings: list[mmap] = []
        self._contents: list[bytes] = []
        for name, (class_name, attribute) in _OWNERS.items():
            if module := sys.modules.get(name):
                kind = getattr(module, class_name)
                owners = [value for value in gc.get_objects() if issubclass(type(value), kind)]
                self._mappings += filter(None, (getattr(owner, attribute, None) for owner in owners))

    def __bool__(self) -> bool:
        return bool(self._mappings)

    def remember(self) -> None:
        """Copy the present contents."""
        self._contents = [mapping[:] for mapping in self._mappings]

    def has_changed(self) -> bool:
        """Return whether a mapping that is still open differs from its copy."""
        pairs = zip(self._mappings, self._contents, strict=False)  # there are no copies before ``remember``
        return any(not mapping.closed and mapping[:] != content for mapping, content in pairs)
