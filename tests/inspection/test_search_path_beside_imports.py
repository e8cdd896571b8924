"""Another thread, such as the watchdog, may import a module while a model is loaded."""

import sys
from types import ModuleType

from everyway.inspection.search_path import searching


def test_a_module_may_appear_while_the_new_ones_are_examined(monkeypatch, tmp_path):
    class Interrupted(str):
        """Stands for a switch to the other thread, at the moment when this name is examined."""

        def __contains__(self, part):
            monkeypatch.setitem(sys.modules, "imported_meanwhile", ModuleType("imported_meanwhile"))
            return super().__contains__(part)

    with searching([tmp_path], []):
        monkeypatch.setitem(sys.modules, Interrupted("new_module"), ModuleType("new_module"))
    assert "imported_meanwhile" in sys.modules
