"""Injects faults into everyway itself, to test that its audit and its oracles notice them."""

from collections.abc import Callable
from contextlib import contextmanager
from importlib import import_module
from unittest.mock import patch

from attrs import frozen

from everyway.explorer.automatic.frontier.checks import tasks


@frozen
class Fault:
    """A wrong version of a function of everyway, which is named by its module and its qualified name."""

    module: str
    function: str
    wrapper: Callable

    @contextmanager
    def injected(self):
        owner = import_module(f"everyway.{self.module}")
        *classes, name = self.function.split(".")
        for class_name in classes:
            owner = getattr(owner, class_name)
        original = getattr(owner, name)

        def faulty(*arguments, **named):
            return self.wrapper(original, *arguments, **named)

        tasks.clear_cache()
        try:
            with patch.object(owner, name, faulty):
                yield
        finally:
            tasks.clear_cache()


def fault(module, function):
    """Declare a wrapper of a function as a fault. It gets the original as its first argument."""
    return lambda wrapper: Fault(module, function, wrapper)
