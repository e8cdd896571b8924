"""A snapshot of everything in the interpreter that a check might change for the code that runs after it."""

import contextlib
import copyreg
import faulthandler
import gc
import locale
import logging
import os
import random
import signal
import socket
import sys
import threading
import warnings
from types import FunctionType, ModuleType

import numpy
import psutil

from everyway.inspection.interception import Intercepted

_audit_hooks = []


def snapshot():
    """Return the settings of the process, by name."""
    process = psutil.Process()
    loggers = {"root": logging.root, **logging.root.manager.loggerDict}
    return {
        "audit hooks": len(_audit_hooks),
        "hooks": (sys.excepthook, sys.unraisablehook, sys.displayhook, threading.excepthook),
        "hooks of coroutines": (sys.get_asyncgen_hooks(), sys.get_coroutine_origin_tracking_depth()),
        "tracing": (sys.gettrace(), sys.getprofile(), threading.gettrace(), threading.getprofile()),
        "monitoring": [sys.monitoring.get_tool(number) for number in range(6)],
        "sys.path": list(sys.path),
        "finders": (list(sys.meta_path), list(sys.path_hooks), sys.dont_write_bytecode),
        "streams": (sys.stdin, sys.stdout, sys.stderr, sys.stdout.errors),
        "signal handlers": {number: signal.getsignal(number) for number in signal.valid_signals()},
        "alarm": hasattr(signal, "getitimer") and signal.getitimer(signal.ITIMER_REAL),
        "fault handler": faulthandler.is_enabled(),
        "warning filters": list(warnings.filters),
        "loggers": {name: _settings(one) for name, one in loggers.items() if _settings(one) != _DEFAULT},
        "disabled logging": logging.root.manager.disable,
        "gc": (
            gc.isenabled(),
            gc.get_threshold(),
            gc.get_debug(),
            gc.get_freeze_count() > 0,
            [*gc.callbacks],
        ),
        "limits": (sys.getrecursionlimit(), sys.getswitchinterval(), sys.get_int_max_str_digits()),
        "size of stacks": threading.stack_size(),
        "random state": hash(random.getstate()),
        "NumPy": _numpy_settings(),
        "environment": dict(os.environ),
        "current folder": os.getcwd(),
        "locale": locale.setlocale(locale.LC_ALL),
        "timeout of sockets": socket.getdefaulttimeout(),
        "pickling": [kind for kind in copyreg.dispatch_table if kind.__module__.startswith("everyway")],
        "threads": threading.enumerate(),
        "child processes": sorted(child.pid for child in process.children(recursive=True)),
        "open files": _open_files(),
        "classes of modules": sorted(
            name for name, module in sys.modules.items() if "everyway.inspection" in type(module).__module__
        ),
    }


def functions():
    """Return what can be called in the modules outside everyway and in their classes, and the functions' code."""
    found = {}
    for module_name, module in list(sys.modules.items()):
        if type(module) is ModuleType and not module_name.startswith("everyway"):
            for name, value in list(vars(module).items()):
                is_own_class = type(value) is type and value.__module__ == module_name
                members = {f"{name}.{key}": one for key, one in vars(value).items()} if is_own_class else {}
                for path, one in {name: value, **members}.items():
                    if callable(one):
                        found[f"{module_name}.{path}"] = one
                    if type(one) is FunctionType:
                        found[f"{module_name}.{path}.__code__"] = one.__code__
    return found


class Observer:
    """Compares the interpreter with its state at the previous comparison."""

    def __init__(self):
        # Python has no list of the audit hooks, but tells the older ones about a new one.
        sys.addaudithook(lambda event, _: _audit_hooks.append(event) if event == "sys.addaudithook" else None)
        self._settings, self._functions = snapshot(), functions()

    def changes(self):
        """Return a description of each change, by the name of the setting."""
        before, functions_before = self._settings, self._functions
        self._settings, self._functions = snapshot(), functions()
        changes = {
            name: f"{before[name]} -> {now}" for name, now in self._settings.items() if now != before[name]
        }
        replaced = [
            name
            for name, now in self._functions.items()
            if functions_before.get(name, now) is not now or type(now) is Intercepted
        ]
        return changes | ({"replaced functions": ", ".join(replaced)} if replaced else {})


_DEFAULT = (logging.NOTSET, [], [], True, False)


def _settings(logger):
    if isinstance(logger, logging.PlaceHolder):
        return _DEFAULT
    return logger.level, list(logger.handlers), list(logger.filters), logger.propagate, logger.disabled


def _numpy_settings():
    _, key, *rest = numpy.random.get_state()
    return hash((key.tobytes(), *rest)), numpy.geterr(), numpy.get_printoptions()


def _open_files():
    found = {}
    for descriptor in range(256):
        with contextlib.suppress(OSError):
            found[descriptor] = os.fstat(descriptor).st_ino
    return found
