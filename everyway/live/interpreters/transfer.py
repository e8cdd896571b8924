"""Carries the actors, Django's settings and the test's patches to a new interpreter.

The copy need not be faithful, because the audit compares only new interpreters with each other.
"""

import gc
import inspect
import pickle
import sys
from collections.abc import Iterator
from importlib import import_module
from typing import Any

from attrs import evolve, frozen

from everyway.inspection.attributes import UNSET

from ..actors.user_globals import find_user_globals
from ..errors import NoInterpreterError
from ..scenario import Scenario
from ..serial.calls import is_test_file


@frozen
class Transfer:
    """What an interpreter needs to run the actors. It can be unpickled without importing the user's code."""

    test_files: frozenset[str]
    _django_settings: bytes
    _scenario: bytes

    @classmethod
    def of(cls, scenario: Scenario) -> Transfer:
        """Pickle a scenario without its check and its fakes. Raises ``NoInterpreterError`` if that is not possible."""
        namespaces, patches = find_user_globals(scenario), list(_find_patches())
        test_files = frozenset(
            namespace["__file__"]
            for namespace in namespaces
            if is_test_file(namespace["__file__"]) or "@pytest_ar" in namespace  # rewritten by pytest
        )
        try:
            from .pickling import dumps  # the extra of 0.4 lacks cloudpickle

            settings = dumps(_read_django_settings())
            replacements = [value for _, _, value in patches]
            content = dumps((patches, evolve(scenario, check=None, services={})), namespaces, replacements)
        except Exception as error:  # an object's own methods may raise anything
            raise NoInterpreterError(f"an actor or a patch cannot be pickled ({error})") from None
        return cls(test_files, settings, content)

    def load(self) -> Scenario:
        """Import the application, and return the scenario."""
        if settings := pickle.loads(self._django_settings):
            import_module("django.conf").settings.configure(**settings)
            import_module("django").setup()
        patches, scenario = pickle.loads(self._scenario)
        assert isinstance(scenario, Scenario)
        for target, name, value in patches:
            setattr(target, name, value)
        return scenario


def _read_django_settings() -> dict[str, Any]:
    """Return the settings as the test has them, with the name of its database."""
    module = sys.modules.get("django.conf")
    if module is None or not module.settings.configured:
        return {}
    settings = module.settings._wrapped
    return {
        name: getattr(settings, name)
        for name in dir(settings)
        if name.isupper() and settings.is_overridden(name)
    }


def _find_patches() -> Iterator[tuple[Any, str, Any]]:
    """Yield what ``monkeypatch`` and ``mock.patch`` have set, as object, attribute and value."""
    replaced: list[tuple[Any, str]] = []
    for patcher in gc.get_objects():
        kind = type(patcher)
        if kind.__name__ == "MonkeyPatch" and kind.__module__ == "_pytest.monkeypatch":
            replaced += [(target, name) for target, name, _ in patcher._setattr]
        elif kind.__name__ == "_patch" and kind.__module__.endswith(".mock") and hasattr(patcher, "target"):
            replaced.append((patcher.target, patcher.attribute))
    for target, name in replaced:
        kind = target if inspect.isclass(target) else type(target)
        value = inspect.getattr_static(target, name, UNSET)
        # pytest patches its own objects, and Django's test cases forbid connections to other databases.
        is_pytest = str(kind.__module__).startswith("_pytest.")
        is_django = inspect.isfunction(value) and str(value.__module__).startswith("django.test.")
        if not (is_pytest or is_django or value is UNSET):
            yield target, name, value
