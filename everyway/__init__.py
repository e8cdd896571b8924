"""everyway: check a distributed protocol in every way it can go.

Write the protocol as frozen attrs classes with pure handlers, say what it promises, and ``check`` it: every
interleaving, loss, duplication, crash, restart, partition and timeout up to stated bounds.
"""

import sys as _sys

from everyway.support.import_finder import import_finder as _import_finder

# pytest imports this package for its plugins in every project, so the names are loaded at their first use.
lazy from everyway.api.check import check, probability
lazy from everyway.api.compare import compare
lazy from everyway.api.frontier import climb, strength
lazy from everyway.api.report import Report
lazy from everyway.api.roles import role_diagram
lazy from everyway.api.simulate import Simulation, simulate
lazy from everyway.counterexamples.drawing.role_diagram import RoleDiagram
lazy from everyway.explorer import Limits, Outcome, Verdict
lazy from everyway.invariants.machinery.property import (
    Property,
    always,
    broken,
    every_step,
    never,
    possible,
    recoverable,
)
lazy from everyway.invariants.machinery.refinement import implements
lazy from everyway.invariants.machinery.temporal import (
    always_eventually,
    eventually,
    eventually_always,
    leads_to,
    never_again,
    until,
)
lazy from everyway.language import (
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

_sys.meta_path.insert(0, _import_finder)

__version__ = "0.20.0"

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
