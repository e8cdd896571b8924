"""Deprecated alias of ``everyway.language`` and its submodules, as they were named in release 0.1."""

import importlib
import sys
from types import ModuleType

from everyway import language
from everyway.language import *  # noqa: F403
from everyway.support.deprecation import warn
from everyway.support.moved_modules import CURRENT_PATHS

_MODULES = (
    *("action", "behaviour", "declaration", "duration", "errors", "fairness", "faults", "handler", "message"),
    *(
        "naming",
        "network",
        "node",
        "observer",
        "protocol",
        "step",
        "system",
        "timed_system",
        "timing",
        "world",
    ),
)
_MOVED = {
    "duration": {"told_time": ("duration", "format_time")},
    "fairness": {"told_fairness": ("fairness", "describe_fairness")},
    "protocol": {"Parameter": ("model", "Parameter"), "parameter": ("model", "parameter")},
}
"""For each module, its former names, mapped to their current module and name."""

__all__ = list(language.__all__)


def _current_module(name: str) -> ModuleType:
    path = f"{language.__name__}.{name}"
    return importlib.import_module(CURRENT_PATHS.get(path, path))


def _old_module(name: str) -> ModuleType:
    """Return a copy of a submodule of ``everyway.language`` that also has its former names."""
    current = _current_module(name)
    module = ModuleType(f"{__name__}.{name}", f"Deprecated: use ``{current.__name__}``.")
    vars(module).update({key: value for key, value in vars(current).items() if not key.startswith("_")})
    for old, (home, new) in _MOVED.get(name, {}).items():
        setattr(module, old, getattr(_current_module(home), new))
    return module


warn("everyway.models.language is deprecated: import from everyway.language, or from everyway.")
for _name in _MODULES:
    sys.modules[f"{__name__}.{_name}"] = _old_module(_name)
    globals().setdefault(_name, sys.modules[f"{__name__}.{_name}"])
