"""The run page of a single trace, for runs that have no state space around them."""

from __future__ import annotations

from fractions import Fraction
from typing import Any

from everyway.counterexamples.page import as_html
from everyway.counterexamples.trace import Trace
from everyway.support.duration import format_time

_UNKNOWN_DISTANCE, _VIOLATED = -2, 0


def trace_page(trace: Trace) -> str:
    """Return the page of a trace without messages, as self-contained HTML."""
    names = [lifeline.node for lifeline in trace.lifelines]
    local_states: dict[str, list[list[Any]]] = {name: [[trace.initial[name], "idle", [""]]] for name in names}
    is_up = dict.fromkeys(names, True)
    states: list[list[Any]] = []
    for number, step in enumerate([None, *trace.steps]):
        if step is not None and step.node is not None:
            is_up[step.node] = not step.crashed and (is_up[step.node] or step.kind.value == "restart")
            word = step.chip or local_states[step.node][-1][0]
            local_states[step.node].append([word, trace.tones.get(word, "idle"), [step.story]])
        is_last = number == len(trace.steps)
        current = [len(local_states[name]) - 1 for name in names]
        up = "".join(str(int(is_up[name])) for name in names)
        states.append([current, up, [], int(is_last), "", [] if is_last else [[number, number + 1]], 0])
    tab = {
        "name": trace.property,
        "kind": "always",
        "promised": trace.promise,
        "outcome": "violated",
        "title": trace.title,
        "summary": trace.summary,
        "start": 0,
        "taken": [0] * len(trace.steps),
        "rings": [list(ring) for ring in sorted(trace.rings)],
        "times": ["" if step.time is None else format_time(Fraction(step.time), "s") for step in trace.steps],
        "exitIsUnknown": False,
        "test": "",
        **dict.fromkeys(("loop", "mistake", "exit")),
        **{
            key: []
            for key in ("notes", "blamedWrites", "folds", "specification", "causes", "needs", "spare", "ways")
        },
    }
    actions: list[list[Any]] = [
        [
            step.kind.value,
            step.node,
            step.story,
            "" if step.node else step.story,
            step.is_fault,
            -1,
            [],
            step.crashed,
        ]
        for step in trace.steps
    ]
    return as_html(
        {
            "subject": trace.subject,
            "bounds": trace.summary,
            "nodes": [{"id": one.node, "role": one.role} for one in trace.lifelines],
            "tabs": [tab],
            "chosen": 0,
            "states": states,
            "locals": [{"fields": ["last step"], "states": local_states[name]} for name in names],
            "actions": actions,
            "distances": [[_UNKNOWN_DISTANCE], [_VIOLATED]],
            **dict.fromkeys(("about", "noticesHeading", "command"), ""),
            **{key: [] for key in ("assumptions", "notices", "strings", "messages")},
        }
    )
