"""Classifies modules as the user's code, an installed package, or part of the runtime."""

from __future__ import annotations

import os
import site
import sys
from collections.abc import Iterable, Mapping
from enum import Enum
from functools import cache
from pathlib import Path
from types import FrameType
from typing import Any

_TOOLS = frozenset(
    {"everyway", "attr", "attrs", "_pytest", "pytest", "pluggy", "hypothesis", "coverage", "debugpy"}
)
"""Packages that run the check. Their state is not part of the memory of a process under test."""


class Owner(Enum):
    """The origin of a module."""

    USER = "user"
    LIBRARY = "library"
    RUNTIME = "runtime"
    """The standard library, everyway and the test runner."""


def owner_of(namespace: Mapping[str, Any]) -> Owner:
    """Return the owner of a module, given its global variables."""
    return _owner(str(namespace.get("__name__")), namespace.get("__file__") or "")


def owner_of_class(kind: type) -> Owner:
    """Return the owner of the module that defines a class."""
    name = str(getattr(kind, "__module__", "builtins"))
    return _owner(name, getattr(sys.modules.get(name), "__dict__", {}).get("__file__") or "")


@cache
def _owner(name: str, file: str) -> Owner:
    package = name.partition(".")[0]
    if package in _TOOLS or (name.startswith("namedtuple_") and not file):
        return Owner.RUNTIME
    if file.startswith((*site.getsitepackages(), site.getusersitepackages())) or "site-packages" in file:
        return Owner.LIBRARY
    is_standard = not file.endswith(".py") or file.startswith(os.path.dirname(os.__file__))
    return Owner.RUNTIME if package in sys.stdlib_module_names and is_standard else Owner.USER


def place_of(frame: FrameType, line: int | None = None) -> str:
    """Return a frame's file and line as text."""
    return f"{Path(frame.f_code.co_filename).name}, line {line or frame.f_lineno}"


def calling_place(frame: FrameType | None) -> str:
    """Return the innermost line of the user's code on the stack of a running task; else that of a library."""
    frames = list(_task_frames(frame))
    for owner in (Owner.USER, Owner.LIBRARY):
        for one in frames:
            if owner_of(one.f_globals) is owner:
                return place_of(one)
    return "the code"


def calling_library(frame: FrameType | None) -> str:
    """Return the installed package that is running, if the innermost code under test is not the user's."""
    for one in _task_frames(frame):
        if (owner := owner_of(one.f_globals)) is not Owner.RUNTIME:
            return str(one.f_globals["__name__"]).partition(".")[0] if owner is Owner.LIBRARY else ""
    return ""


def _task_frames(frame: FrameType | None) -> Iterable[FrameType]:
    while frame is not None and frame.f_globals.get("__name__") != "everyway.language.behaviour":
        yield frame
        frame = frame.f_back
