"""The options of the commands, each declared once; those that commands share are grouped in classes."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path
from typing import Annotated, Any

import typer
from attrs import field, frozen

from everyway.language import UsageError, did_you_mean
from everyway.language.spelling import match_case

_FAULTS, _TIME, _SEARCH, _OUTPUT = "Faults", "Time bounds", "Search", "Output"


def fault(what: str) -> Any:
    """Return an option that gives a fault a budget."""
    return typer.Option(help=what, metavar="N[:NAMES]", show_default=False, rich_help_panel=_FAULTS)


def limit(what: str) -> Any:
    """Return an option that bounds a search."""
    return typer.Option(help=what, show_default=False, rich_help_panel=_SEARCH)


# What completes a word that is being typed.


def _models(incomplete: str) -> list[str]:
    from everyway.models.catalogue import PLACES

    return [name for name in PLACES if name.startswith(incomplete)]


def _variants(context: typer.Context, incomplete: str) -> list[str]:
    return [name for name in _of_model(context, "variants") if name.startswith(incomplete)]


def properties(context: typer.Context, incomplete: str) -> list[str]:
    """Return the promises of the model that was typed already which begin like this."""
    return [name for name in _of_model(context, "promises") if name.startswith(incomplete)]


def _of_model(context: typer.Context, what: str) -> list[str]:
    """Return what completion needs of the model that was typed already; nothing if that is no model yet."""
    from everyway.explorer.check import as_system, promised

    from .target import find_target, may_be_target

    # While the last option still lacks its value, the words before it may not have been told apart yet.
    words = [context.params.get("model"), *context.args]
    word = next((word for word in words if word and may_be_target(word)), None)
    if word is None:
        return []
    try:
        with open(os.devnull, "w") as nowhere, redirect_stdout(nowhere), redirect_stderr(nowhere):
            kind: Any = find_target(word)
            if what == "variants":
                return list(kind.variants()) if hasattr(kind, "variants") else []
            return [prop.name.replace(" ", "-") for prop in promised(as_system(kind))]
    except Exception:  # completion must never disturb a user who is typing
        return []


# The model, and what may happen to it.

ModelArgument = Annotated[
    str,
    typer.Argument(
        help="A model of `everyway list`, or path/to/file.py:Class, or package.module:Class.",
        autocompletion=_models,
        show_default=False,
        metavar="MODEL",
    ),
]
VariantOption = Annotated[
    str,
    typer.Option(
        "--variant",
        help="A named deviation of the model; `everyway show` lists them.",
        autocompletion=_variants,
    ),
]


@frozen
class ModelOptions:
    """Which model."""

    model: ModelArgument
    variant: VariantOption = ""
    param: Annotated[
        list[str], typer.Option("--param", help="A parameter of the model as name=value; may be repeated.")
    ] = field(factory=list)


PropertyOption = Annotated[
    list[str],
    typer.Option(
        "--property", "-p", help="Decide only this promise; may be repeated.", autocompletion=properties
    ),
]


@frozen
class FaultOptions:
    """What may go wrong, and how often."""

    losses: Annotated[str | None, fault("Messages that the network may lose.")] = None
    duplicates: Annotated[str | None, fault("Messages that the network may deliver twice.")] = None
    crashes: Annotated[str | None, fault("Nodes that may crash, also between two sends.")] = None
    restarts: Annotated[str | None, fault("Crashed nodes that may come up again.")] = None
    partitions: Annotated[str | None, fault("Times that the network may split in two.")] = None
    heals: Annotated[str | None, fault("Partitions that may end; by default all.")] = None
    suspicions: Annotated[str | None, fault("Wrong suspicions by failure detectors.")] = None
    premature: Annotated[
        str | None, fault("Timeouts that fire too soon, though something else can happen.")
    ] = None


@frozen
class EnvironmentOptions(FaultOptions):
    """Faults, timeouts and the network."""

    timeouts: Annotated[
        str,
        typer.Option(
            help="When they fire: late, when nothing else can happen; early, at any moment; or never.",
            metavar="late|early|never",
            show_default=False,
        ),
    ] = ""
    network: Annotated[
        str,
        typer.Option(
            help="bag: in any order; set: in any order and any number of times; fifo: in the order of sending; "
            "connection: likewise, and nothing repeated; at-least-once: a bag that also duplicates calls.",
            metavar="bag|set|fifo|...",
            show_default=False,
        ),
    ] = ""


@frozen
class TimeOptions:
    """How long messages and timeouts take."""

    delay: Annotated[
        list[str],
        typer.Option(
            "--delay",
            help="How long messages take: 1..10ms, or NAME=1..10ms for those of a class, of a sender or receiver, or "
            "from one to another as in C:P1. May be repeated.",
            metavar="[NAME=]TIME",
            show_default=False,
            rich_help_panel=_TIME,
        ),
    ] = field(factory=list)
    timeout_of: Annotated[
        list[str],
        typer.Option(
            "--timeout-of",
            help="How long a role, a node or one of its timeouts waits: participant=50ms, P1=50..60ms, "
            "P1.stop-waiting=50ms. May be repeated.",
            metavar="NAME=TIME",
            show_default=False,
            rich_help_panel=_TIME,
        ),
    ] = field(factory=list)
    drift: Annotated[
        str,
        typer.Option(
            "--drift",
            help="By how much the clocks behind timeouts may be fast or slow, e.g. 1%.",
            metavar="SHARE",
            show_default=False,
            rich_help_panel=_TIME,
        ),
    ] = ""


# How to search.

MaxStatesOption = Annotated[
    int | None, limit("Most states to visit, e.g. 1M (default 20,000,000; none with --spill or MPI).")
]
MaxSecondsOption = Annotated[float | None, limit("Longest time to search, e.g. 90 or 5min.")]
SpillOption = Annotated[
    Path | None,
    typer.Option(
        help="Keep the states in this folder, for searches that outgrow the memory.",
        metavar="DIR",
        show_default=False,
        rich_help_panel="Search",
    ),
]
MemoryOption = Annotated[
    str,
    typer.Option(
        help="Most memory to take, e.g. 4G (default: most of what is free).",
        metavar="SIZE",
        show_default=False,
        rich_help_panel=_SEARCH,
    ),
]
EngineOption = Annotated[
    str,
    typer.Option(
        help="reference: the plain semantics, state by state; auto: the same from tables, many states at once.",
        metavar="auto|reference",
        rich_help_panel=_SEARCH,
    ),
]
DeadlockOption = Annotated[
    bool | None,
    typer.Option(
        help="Look for deadlocks; by default if the model defines is_final.", rich_help_panel=_SEARCH
    ),
]

# What to print and to draw.

DiagramOption = Annotated[
    Path | None,
    typer.Option(
        help="Save the counterexample as .svg, .png, .pdf or .gv.",
        show_default=False,
        rich_help_panel=_OUTPUT,
    ),
]
GraphOption = Annotated[
    Path | None,
    typer.Option(
        help="Save the state graph around it, likewise.", show_default=False, rich_help_panel=_OUTPUT
    ),
]
PageOption = Annotated[
    Path | None,
    typer.Option(
        "--report",
        help="Save everything as an HTML page: each run to step through, and what could have happened instead.",
        metavar="FILE.html",
        show_default=False,
        rich_help_panel=_OUTPUT,
    ),
]
TestOption = Annotated[
    Path | None,
    typer.Option(
        "--as-test",
        help="Write a pytest test that replays the counterexample: it fails until the protocol is mended.",
        metavar="FILE.py",
        show_default=False,
        rich_help_panel=_OUTPUT,
    ),
]
ThemeOption = Annotated[
    str,
    typer.Option(
        help="Colours of pictures; auto follows the browser (SVG only).",
        metavar="light|dark|auto",
        rich_help_panel=_OUTPUT,
    ),
]
QuietOption = Annotated[
    bool, typer.Option("--quiet", "-q", help="Do not draw counterexamples.", rich_help_panel=_OUTPUT)
]


@frozen
class FormatOptions:
    """As what to print results."""

    json: Annotated[bool, typer.Option("--json", help="Print it all as JSON.", rich_help_panel=_OUTPUT)] = (
        False
    )
    ascii: Annotated[
        bool,
        typer.Option("--ascii", help="Write and draw with ASCII characters only.", rich_help_panel=_OUTPUT),
    ] = False


@frozen
class ReportOptions(FormatOptions):
    """How to print the report of a search."""

    brief: Annotated[
        bool,
        typer.Option(
            "--brief",
            help="Print only what matters, as short JSON for programs: `everyway learn` explains it.",
            rich_help_panel=_OUTPUT,
        ),
    ] = False
    quiet: QuietOption = False
    verbose: Annotated[
        bool,
        typer.Option("--verbose", "-v", help="Print how often each step was taken.", rich_help_panel=_OUTPUT),
    ] = False

    def __attrs_post_init__(self) -> None:
        """Take short JSON for JSON."""
        object.__setattr__(self, "json", self.json or self.brief)


@frozen
class PictureOptions:
    """Which pictures to save."""

    diagram: DiagramOption = None
    graph: GraphOption = None
    theme: ThemeOption = "light"


# What makes no sense, whatever the command.

_CHOICES = {
    "timeouts": ("", "late", "early", "never"),
    "network": ("", "bag", "set", "fifo", "connection", "at-least-once"),
    "search": ("bfs", "dfs"),
    "theme": ("light", "dark", "auto"),
}
"""The options that take one of a few words. Those with an empty one need not be given."""
_LEAST = {
    "depth": 0,
    "literals": 0,
    "max_depth": 0,
    "max_rounds": 1,
    "max_seconds": 0,
    "max_states": 0,
    "messages": 1,
    "processes": 1,
    "seed": 0,
    "states": 1,
    "steps": 1,
    "walks": 1,
}
"""The options that take a number, and the least that makes sense."""


def normalize_choices(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options with choices such as ``FIFO`` in their own letter case."""
    choices = {**_CHOICES, "engine": ("auto", "reference")}
    return {
        name: match_case(value, choices[name]) if name in choices and isinstance(value, str) else value
        for name, value in options.items()
    }


def validate_options(options: Mapping[str, Any]) -> None:
    """Complain of values that make no sense, and of pictures that could not be saved in the end.

    Raises ``UsageError``.
    """
    for name, allowed in _CHOICES.items():
        if options.get(name) is not None:
            _one_of(_spelled(name), options[name], allowed)
    for name, least in _LEAST.items():
        number = options.get(name)
        if number is not None and not number >= least:
            raise UsageError(f"{_spelled(name)} must be {least} or more, not {number:g}.")
    rate = options.get("fault_rate", 0)
    if not 0 <= rate <= 1:
        raise UsageError(f"--fault-rate must be from 0 to 1, not {rate:g}.")
    pictures = [Path(options[name]) for name in ("diagram", "graph") if options.get(name) is not None]
    if len(pictures) != len(set(pictures)):
        raise UsageError(
            f"--diagram and --graph are two pictures, and cannot both be saved as {pictures[0]}."
        )


def _one_of(option: str, value: str, allowed: Sequence[str]) -> None:
    if value not in allowed:
        words = [word for word in allowed if word]
        raise UsageError(f"{option} is one of {', '.join(words)}, not '{value}'.{did_you_mean(value, words)}")


def _spelled(name: str) -> str:
    return f"--{name.replace('_', '-')}"
