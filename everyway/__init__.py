"""everyway: check a distributed protocol in every way it can go.

Write the protocol as frozen attrs classes with pure handlers, say what it promises, and ``check`` it: every
interleaving, loss, duplication, crash, restart, partition and timeout up to stated bounds.
"""

import importlib as _importlib
import sys as _sys
import typing as _typing

from everyway.support.import_finder import import_finder as _import_finder

# pytest imports this package for its plugins in every project, so the names are loaded at their first use.
_SOURCES = (
    *(
        "language",
        "invariants.machinery.property",
        "invariants.machinery.refinement",
        "invariants.machinery.temporal",
    ),
    *("api.check", "api.compare", "api.frontier", "api.report", "api.simulate", "explorer", "api.roles"),
)
"""The modules of the public names. Of those that have a name, the first one counts."""

if _typing.TYPE_CHECKING:
    from everyway.api.check import check, probability
    from everyway.api.compare import compare
    from everyway.api.frontier import climb, strength
    from everyway.api.report import Report
    from everyway.api.roles import role_diagram
    from everyway.api.simulate import Simulation, simulate
    from everyway.counterexamples.drawing.role_diagram import RoleDiagram
    from everyway.explorer import Limits, Outcome, Verdict
    from everyway.invariants.machinery.property import (
        Property,
        always,
        broken,
        every_step,
        never,
        possible,
        recoverable,
    )
    from everyway.invariants.machinery.refinement import implements
    from everyway.invariants.machinery.temporal import (
        always_eventually,
        eventually,
        eventually_always,
        leads_to,
        never_again,
        until,
    )
    from everyway.language import (
        LATER,
        PASSED,
        REMOVED,
        Action,
        Deadline,
        Envelope,
        Event,
        EverywayError,
        Fairness,
        Faults,
        Kind,
        Map,
        Message,
        ModelError,
        Network,
        Node,
        NodeId,
        Observer,
        Process,
        Protocol,
        Shared,
        Step,
        Steps,
        System,
        Timeouts,
        Timing,
        UsageError,
        World,
        action,
        assume,
        at_most,
        choice,
        deadline,
        durable,
        each,
        on,
        one_of,
        parameter,
        restart,
        suspect,
        timeout,
        volatile,
    )
else:

    def __getattr__(name):
        if name in ("api", "explorer", "invariants", "language"):
            return _importlib.import_module(f"{__name__}.{name}")
        if name not in __all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        for source in _SOURCES:
            defined = vars(_importlib.import_module(f"{__name__}.{source}"))
            for public in defined.keys() & __all__:
                globals().setdefault(public, defined[public])
            if name in globals():  # a model needs only the language, not the searches
                break
        return globals()[name]

    def __dir__():
        return sorted({*globals(), *__all__})


_sys.meta_path.insert(0, _import_finder)

__version__ = "0.19.0"

__all__ = [
    "LATER",
    "PASSED",
    "REMOVED",
    "Action",
    "Deadline",
    "Envelope",
    "Event",
    "EverywayError",
    "Fairness",
    "Faults",
    "Kind",
    "Limits",
    "Map",
    "Message",
    "ModelError",
    "Network",
    "Node",
    "NodeId",
    "Observer",
    "Outcome",
    "Process",
    "Property",
    "Protocol",
    "Report",
    "RoleDiagram",
    "Shared",
    "Simulation",
    "Step",
    "Steps",
    "System",
    "Timeouts",
    "Timing",
    "UsageError",
    "Verdict",
    "World",
    "action",
    "always",
    "always_eventually",
    "assume",
    "at_most",
    "broken",
    "check",
    "choice",
    "climb",
    "compare",
    "deadline",
    "durable",
    "each",
    "eventually",
    "eventually_always",
    "every_step",
    "implements",
    "leads_to",
    "never",
    "never_again",
    "on",
    "one_of",
    "parameter",
    "possible",
    "probability",
    "recoverable",
    "restart",
    "role_diagram",
    "simulate",
    "strength",
    "suspect",
    "timeout",
    "until",
    "volatile",
]
