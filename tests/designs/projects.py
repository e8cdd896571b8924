"""Saves a design as a user's project, in one of several layouts, and with a change that should not matter."""

import re
from pathlib import Path

from attrs import frozen

LAYOUTS = {
    "inline": ("spec.py", None),
    "sibling": ("spec.py", "rules.py"),
    "folders": ("models/spec.py", "invariants/rules.py"),
    "namesakes": ("models/spec.py", "invariants/spec.py"),
}
"""The files of the model and of its promises."""
NAMINGS = ("file", "dotted", "object")
CHANGES = ("unchanged", "heartbeat", "boundary", "names", "durable")
DEFAULT_FAULTS = ("losses", "duplicates", "crashes", "restarts", "partitions", "premature", "suspicions")

HEARTBEAT_CLASSES = """
class Pulse(everyway.Message): ...


class Beacon(everyway.Node):
    can_fail = False

    @everyway.timeout
    def pulse(self):
        return self.send("monitor", Pulse())


class Monitor(everyway.Node):
    can_fail = False

    @everyway.on(Pulse)
    def listen(self):
        return self.stay()
"""
HEARTBEAT_METHOD = """
    def nodes(self):
        return super().nodes() | {"beacon": Beacon(), "monitor": Monitor()}
"""
BOUNDARY_METHOD = """
    def within_boundary(self, world):
        return len(world.in_flight()) <= 20
"""
PROMISES_METHOD = """
    def promises(self):
        return promises
"""


@frozen
class Project:
    """The saved files, and how a route refers to them."""

    folder: Path
    model_file: str
    promise_file: str | None
    model_naming: str
    promise_naming: str
    faults: dict
    safety_promises: list


def module_name(file):
    return file.removesuffix(".py").replace("/", ".")


def is_irrelevant(change, design):
    """Return whether a change applies to a design, and must leave its verdicts alone."""
    if change == "unchanged":
        return True
    if change in design.sensitive_to or not design.node_names:
        return False
    if change == "boundary":
        return "within_boundary" not in design.model_source
    if change == "durable":
        return "volatile(" in design.model_source and design.faults.keys().isdisjoint({"restarts", "wipes"})
    return True


def save_project(folder, design, case):
    model_file, promise_file = LAYOUTS[case.layout]
    model = design.model_source + _final_class(design, case)
    if promise_file is None:
        sources = {model_file: model + PROMISES_METHOD + design.promise_source}
    else:
        rules = f"from {module_name(model_file)} import *\n{design.promise_source}"
        sources = {model_file: model, promise_file: rules}
    for file, source in sources.items():
        if case.change == "durable":
            source = "import everyway\n" + source.replace("volatile(", "everyway.durable(")
        if case.change == "names":
            source = _rename_nodes(source, design.node_names)
        (folder / file).parent.mkdir(parents=True, exist_ok=True)
        (folder / file).write_text(source, encoding="utf-8")
    namings = case.model_naming, case.promise_naming
    return Project(folder, model_file, promise_file, *namings, design.faults, design.safety_promises)


def _final_class(design, case):
    """Return the source of the class ``Design``, which the routes check."""
    parts = ["import everyway"]
    if case.change == "heartbeat":
        is_timed = "after=" in design.model_source or "deadline(" in design.model_source
        duration = '(after="60s")' if is_timed else ""
        parts.append(HEARTBEAT_CLASSES.replace("@everyway.timeout", f"@everyway.timeout{duration}"))
    parts.append(f'class Design({case.version}):\n    """The design under test."""')
    if design.node_names:
        tried = [*DEFAULT_FAULTS, *(["pauses"] if "deadline(" in design.model_source else [])]
        budgets = {kind: 0 for kind in tried if kind not in design.not_assumed} | design.faults
        parts.append(f"    assumes = (everyway.assume(**{budgets}),)")
    if case.change == "heartbeat":
        parts.append(HEARTBEAT_METHOD)
    if case.change == "boundary":
        parts.append(BOUNDARY_METHOD)
    return "\n".join(parts) + "\n"


def _rename_nodes(source, names):
    """Give the nodes names that sort in the opposite order."""
    renamed = {f'"{name}"': f'"{chr(ord("z") - rank)}é{name}"' for rank, name in enumerate(names)}
    return re.sub("|".join(map(re.escape, renamed)), lambda match: renamed[match[0]], source)
