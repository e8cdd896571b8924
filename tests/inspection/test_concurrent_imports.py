"""Loading a model tolerates another thread that imports a module meanwhile."""

import os
import sys
from types import ModuleType

from everyway.inspection.interception import intercepting


def test_a_module_may_gain_variables_while_it_is_searched_for_functions(monkeypatch):
    module = ModuleType("half_imported")
    module.first, module.listdir = object(), os.listdir
    monkeypatch.setitem(sys.modules, module.__name__, module)

    def continue_import(value):
        if value is module.first:
            module.later = 1
        return id(value)

    monkeypatch.setattr("everyway.inspection.interception.id", continue_import, raising=False)
    listed = []
    with intercepting({os.listdir: lambda frame, folder: listed.append(folder)}, []):
        module.listdir(".")
    assert (listed, module.later) == (["."], 1)
