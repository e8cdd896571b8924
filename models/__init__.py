"""The library of protocol models, one protocol family per file.

``everyway/support/catalogue.py`` maps command-line names to models, and ``specifications.py`` holds the abstract
specifications that they refine. ``deprecated.py`` and ``language/`` keep the names of earlier releases working.
"""

import sys
from types import ModuleType


class _Library(ModuleType):
    """This package. Python assigns each submodule to it after loading it, and before the importer sees it."""

    def __setattr__(self, name: str, value: object) -> None:
        super().__setattr__(name, value)
        if (
            isinstance(value, ModuleType) and name != "catalogue"
        ):  # listing the models must not load the language
            from .deprecated import attach_former_names

            attach_former_names(name, value)


sys.modules[__name__].__class__ = _Library
