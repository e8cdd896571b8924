"""Reads the designs in ``pairs/``, which are written as a user would write them.

A file has three sections. The first has the model ``Right`` and its wrong subclasses, none with a ``promises()``. The
second begins with "# Promises." and ends with the list ``promises``. The third begins with "# Verdicts." and defines:

- ``FAULTS``: the budgets under which ``Right`` keeps all promises, and each bug shows. Other faults are assumed away.
- ``BREAKS``: for the name of each wrong class, the name of a promise that it breaks.
- ``NOT_ASSUMED`` (optional): further kinds of faults that are not assumed away, such as those that a partition causes.
- ``NUMBERED`` (optional): the wrong classes whose bug needs a timeout beside numbered traffic.
- ``UNDECIDED`` (optional): the routes that may give up or refuse the design, each with the reason.
- ``SENSITIVE_TO`` (optional): the changes of ``projects.py`` that rightly affect the verdict, each with the reason.

Write the names of nodes as string literals, so that they can be replaced. Promises must tolerate further nodes.
"""

import runpy
from pathlib import Path

from attrs import field, frozen

from everyway import Protocol
from everyway.invariants.machinery.property import PropertyKind

RIGHT = "Right"
SAFETY = (PropertyKind.ALWAYS, PropertyKind.NEVER, PropertyKind.EVERY_STEP)


@frozen(eq=False)
class Design:
    name: str
    model_source: str = field(repr=False)
    promise_source: str = field(repr=False)
    variables: dict = field(repr=False)

    @classmethod
    def read(cls, path):
        model, rest = path.read_text(encoding="utf-8").split("# Promises.\n")
        promises, _ = rest.split("# Verdicts.\n")
        return cls(path.stem, model, promises, runpy.run_path(str(path)))

    @property
    def faults(self):
        return self.variables["FAULTS"] or ({"crashes": 0} if self.node_names else {})

    @property
    def breaks(self):
        return self.variables["BREAKS"]

    @property
    def not_assumed(self):
        return self.variables.get("NOT_ASSUMED", [])

    @property
    def numbered(self):
        return self.variables.get("NUMBERED", [])

    @property
    def undecided(self):
        return self.variables.get("UNDECIDED", {})

    @property
    def sensitive_to(self):
        return self.variables.get("SENSITIVE_TO", {})

    @property
    def node_names(self):
        model = self.variables[RIGHT]()
        return sorted(model.nodes()) if isinstance(model, Protocol) else []

    @property
    def safety_promises(self):
        return [promise.name for promise in self.variables["promises"] if promise.kind in SAFETY]


DESIGNS = {path.stem: Design.read(path) for path in sorted(Path(__file__).with_name("pairs").glob("*.py"))}
