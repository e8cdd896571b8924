"""The global variables of the user's code, which every actor inherits from the test's process."""

import sys
from typing import Any

from everyway.inspection.attributes import instance_dict

from ..scenario import Scenario
from .source_lines import is_user_code


def find_user_globals(scenario: Scenario) -> list[dict[str, Any]]:
    """Return the namespace of each of the user's modules."""
    namespaces = [instance_dict(module) or {} for module in list(sys.modules.values())]
    namespaces += [getattr(code, "__globals__", {}) for code in scenario.actors.values()]
    found = {
        id(namespace): namespace
        for namespace in namespaces
        if isinstance(path := namespace.get("__file__"), str) and is_user_code(path)
    }
    return list(found.values())
