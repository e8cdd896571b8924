"""The names that mean an option even if the model has a parameter of the same name.

Every other option yields to such a parameter. These tables never grow, so a new option cannot break an existing model.
"""

from __future__ import annotations

_FAULTS = "losses duplicates crashes restarts partitions heals premature suspicions"
_TIME = "delay timeout_of drift"
_PROMISES = "property invariant"
_FORMAT = "json ascii"
_REPORT = f"{_FORMAT} brief quiet verbose"
_ANY_COMMAND = "variant param debug _strict _reduce _quick _threads _copies _cuts _wipes"
"""An option such as ``--copies`` yields to a parameter ``copies``, but not to a private one."""

_OPTIONS = {
    "check": f"""{_PROMISES} {_FAULTS} timeouts network {_TIME} fairness search max_depth max_states max_seconds memory
        engine symmetry no_symmetry checkpoint spill deadlock no_deadlock within on max_work climb diagram graph theme
        report as_test {_REPORT}""",
    "strength": f"{_PROMISES} {_FAULTS} timeouts network fairness within on memory {_REPORT}",
    "simulate": f"""{_PROMISES} {_FAULTS} timeouts network walks steps seed fault_rate max_seconds engine deadlock
        no_deadlock diagram graph theme {_REPORT}""",
    "explore": f"{_PROMISES} {_FAULTS} timeouts network max_states max_seconds port browser no_browser",
    "show": f"{_FAULTS} timeouts network diagram state_field max_states theme",
    "prove": f"""{_PROMISES} timeout bridge no_bridge find_invariant literals with_lemmas model hint without effort
        memory lemmas save_lemmas save_queries diagram theme verbose {_FORMAT}""",
    "bridge": f"{_FAULTS} timeouts network max_states max_seconds diagram theme quiet {_FORMAT}",
    "symbolic": f"{_PROMISES} timeouts network depth max_seconds verbose {_FORMAT}",
    "timing": f"{_PROMISES} {_FAULTS} network {_TIME} max_states max_decisions max_seconds {_FORMAT}",
    "explain": f"node field show_steps network max_seconds diagram report theme {_FORMAT}",
    "conform": f"role {_FAULTS} timeouts network max_states json",
}
_KEYWORDS = f"""variant faults {_FAULTS} cuts wipes timeouts network fairness copies timing deadlock search limits
    engine symmetry stop_when_decided spill strict reduce max_depth max_states max_seconds memory"""


def is_reserved_option(command: str, name: str) -> bool:
    """Return whether a command's option keeps its meaning for a model with a parameter of this name."""
    reserved = f"{_ANY_COMMAND} {_OPTIONS.get(command, '')}".split()
    return name in reserved or name.lstrip("_") in reserved


def is_reserved_keyword(name: str) -> bool:
    """Return whether a keyword of ``CheckOptions`` keeps its meaning for a model with a parameter of this name."""
    return name in _KEYWORDS.split()
