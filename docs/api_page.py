"""Generates ``reference/api.md`` from the signatures and docstrings of the public names."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
from typing import Any

import griffe

from .tables import table

WIDTH = 110
SECTIONS = [
    (
        "Nodes",
        "everyway",
        "Node Process NodeId Message Envelope Step Steps on choice timeout restart suspect durable "
        "volatile LATER",
    ),
    (
        "Protocols",
        "everyway",
        "Protocol parameter assume Network Timeouts Fairness Timing Observer Event REMOVED",
    ),
    ("Shared variables", "everyway", "Shared action each one_of Map"),
    (
        "Promises",
        "everyway",
        "World Action Kind Property always never every_step possible recoverable broken eventually "
        "leads_to always_eventually eventually_always until never_again implements",
    ),
    (
        "Checking",
        "everyway",
        "check Report Verdict Outcome System Faults at_most Limits climb strength compare simulate "
        "Simulation probability",
    ),
    ("Options of checks and assertions", "everyway.explorer", "CheckOptions"),
    ("Errors", "everyway", "EverywayError ModelError UsageError"),
    (
        "In tests",
        "everyway.testing",
        "assert_holds assert_violated assert_survives assert_kept assert_proved PromiseViolated "
        "NotProved assert_explained load_module CounterexampleFound NoticeWarning AssumptionWarning "
        "conforms.to",
    ),
    ("Production code", "everyway.code", "process client worker service pick sqlite postgres no_mistakes"),
    (
        "Real servers",
        "everyway.live",
        "Live LiveReport Progress Request Run UnsupportedError explanation.Conflict explanation.Pattern",
    ),
]
"""The title of each section, its module, and the names that it documents."""

INTRODUCTION = """\
# Python API

**This page defines the public API**, together with the commands, the [JSON schemas](json.md), the library's protocols
and the names that this manual imports. Every other module and name is internal and may change.
[Upgrading](../upgrading.md) lists deprecated names.

The page is generated from the docstrings. `help(Node.send)` prints the full text for a member."""

OTHER_MODULES = """\
## Other public modules

| module | exports |
|---|---|
| `everyway.language` | the modelling names above, and their supporting types |
| `everyway.invariants`, with `atomic_commit`, `consistency` and `quantified` | \
reusable promises, [consistency checkers](../applications/consistency.md) |
| `everyway.models.*` | the library's protocols and variants |
| `everyway.explorer` | `Check`, `explore`, `Statistics` |
| `everyway.counterexamples`, with `render`, `replay`, `terminal` and `trace` | traces and pictures |
| `everyway.proofs.language`, `induction`, `bridge`, `houdini`, `theories.*` | [theories](../how-to/theories.md) |
| `everyway.json_report` | `as_json`, `trace_as_json`, `exit_code` |
"""

_EXAMPLE = re.compile(r"^>>> .*(?:\n.+)*", re.M)
_SECTION = re.compile(r"^(Args|Attributes|Raises|Warns):\n((?:    .*\n?)+)", re.M)


def api_page() -> str:
    """Return the text of the page."""
    package = griffe.load(
        "everyway", search_paths=[Path(__file__).resolve().parents[1]], allow_inspection=False
    )
    documented = {name for _, _, names in SECTIONS for name in names.split()}
    blocks = [INTRODUCTION]
    for title, module, names in SECTIONS:
        blocks += [f"## {title}", f"From `{module}`."]
        for name in names.split():
            found = package[f"{module}.{name}".removeprefix("everyway.")]
            if found.is_module:  # griffe prefers a submodule to the function of the same name
                home = getattr(import_module(module), name).__module__
                found = package[f"{home}.{name}".removeprefix("everyway.")]
            if found.is_alias:
                found = found.final_target
            blocks += _entry(name, found, documented)
    return "\n\n".join([*blocks, OTHER_MODULES])


def _entry(name: str, found: Any, documented: set[str]) -> Iterator[str]:
    yield f"### `{name}`"
    if found.is_function:
        signature = textwrap.fill(_signature(found), WIDTH, subsequent_indent="    ")
        yield f"```py\n{signature}\n```"
    if found.docstring:
        yield _as_markdown(found.docstring.value)
    members = _members(found, documented) if found.is_class else []
    if fields := [member for member, meaning in members if not meaning]:
        yield textwrap.fill(f"Fields: {', '.join(fields)}.", WIDTH)
    if rows := [(member, meaning) for member, meaning in members if meaning]:
        yield table(("member", "meaning"), rows)


def _members(kind: Any, documented: set[str]) -> list[tuple[str, str]]:
    """Return the table rows of a class, with the members that it inherits from classes that have no entry."""
    members = dict(kind.members)
    for base in kind.mro():
        if base.name in documented:
            break
        members = base.members | members
    rows = []
    for name, member in members.items():
        if name.startswith("_") or member.is_alias:
            continue
        summary = member.docstring.value.partition("\n\n")[0] if member.docstring else ""
        if (summary or member.is_attribute) and not summary.startswith("Deprecated"):
            rows.append((f"`{_signature(member) if member.is_function else name}`", _as_markdown(summary)))
    return rows


def _signature(function: Any) -> str:
    """Return a signature with its defaults, but without annotations."""
    kinds = griffe.ParameterKind
    parts: list[str] = []
    for parameter in function.parameters:
        if parameter.kind is kinds.keyword_only and not any(part.startswith("*") for part in parts):
            parts.append("*")
        if parameter.kind is kinds.var_positional:
            parts.append(f"*{parameter.name}")
        elif parameter.kind is kinds.var_keyword:
            parts.append(f"**{parameter.name}")
        elif parameter.default is not None:
            parts.append(f"{parameter.name}={parameter.default}")
        elif parameter.name not in ("self", "cls"):
            parts.append(parameter.name)
    return f"{function.name}({', '.join(parts)})"


def _as_markdown(docstring: str) -> str:
    text = docstring.replace("``", "`").replace("::\n", ":\n")
    text = _SECTION.sub(_as_list, text)
    return _EXAMPLE.sub(r"```pycon\n\g<0>\n```", text)


def _as_list(section: re.Match[str]) -> str:
    title, body = section.groups()
    items = re.sub(r"^(\S[^:\n]*):", r"- `\1`:", textwrap.dedent(body), flags=re.M)
    return items if title == "Args" else f"{title}:\n\n{items}"
