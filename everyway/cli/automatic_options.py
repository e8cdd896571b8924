"""The options of the automatic search, and whether a command line selects it or a single check."""

from __future__ import annotations

import inspect
from typing import Annotated, Any, get_args

import typer
from attrs import frozen

from everyway.automatic.frontier.checks.work import DEFAULT_WORK
from everyway.language import FAULT_KINDS, Model, Protocol, System, UsageError
from everyway.language.transition_system import TransitionSystem
from everyway.support.naming import enumerated

from .options import Role, option

_PANEL = "Without bounds"
WithinOption = Annotated[
    str,
    option(
        "Wall-clock time to search, e.g. 10s or 5m. By default a work budget ends the search.", "TIME", _PANEL
    ),
    Role.NEUTRAL,
]
MaxWorkOption = Annotated[
    float | None,
    option(
        f"Work budget, in units of about one CPU second (default {DEFAULT_WORK:g}). Unlike --within, it gives "
        "the same verdict on every machine.",
        "N",
        _PANEL,
    ),
    Role.NEUTRAL,
]
OnOption = Annotated[
    str,
    option(
        "Where the checks run (default: on all cores): a number of processes, dask://host:port, or mpi. "
        "mpi:4 splits a single check over 4 processes.",
        "PLACE",
        _PANEL,
    ),
    Role.NEUTRAL,
]
QuickOption = Annotated[
    bool,
    option(
        "End when the table of faults is final, without larger sizes and deep bugs.",
        panel=_PANEL,
        flag="--quick",
    ),
    Role.NEUTRAL,
]
ClimbOption = Annotated[
    bool,
    option("Search automatically, starting at the given bounds.", panel=_PANEL, flag="--climb"),
    Role.NEUTRAL,
]


@frozen(eq=False, repr=False)
class RunOptions:
    """How long an automatic search runs, and where."""

    within: WithinOption = ""
    on: OnOption = ""


def wants_automatic_search(context: typer.Context, subject: Any, *, is_asked: bool) -> bool:
    """Return whether a command line selects the automatic search; ``is_asked`` if it has an option such as --climb.

    Raises ``UsageError`` if it requests one together with an option that only a single check has.
    """
    if is_asked:
        if others := sorted(_given_options(context, Role.SINGLE)):
            flag = others[0].replace("_", "-")
            raise UsageError(
                f"--{flag} is for a single check; leave it out, or leave out\n"
                "--quick, --climb, --within, --max-work and --on."
            )
        return True
    if {"verbose", "json"} <= _given_options(context, Role.NEUTRAL):
        return False  # programs rely on this, which selected a single check up to release 0.3
    return not (_given_options(context, Role.BOUND, Role.SINGLE) or context.args) and isinstance(
        subject, Protocol
    )


def untried_faults(context: typer.Context, system: TransitionSystem) -> str:
    """If options that say nothing about faults have selected a check without any, say so and what to type instead."""
    bounds, single_only = _given_options(context, Role.BOUND), _given_options(context, Role.SINGLE)
    if not isinstance(system, System) or not any(kind.can_fail for kind in system.node_classes):
        return ""
    if bounds.intersection(FAULT_KINDS) or any(budget for _, budget in system.faults):
        return ""
    if not single_only:
        advice = "To search for faults, add --climb"
    elif single_only == {"max_seconds"}:
        advice = "To search for faults, use --within in place of --max-seconds"
    else:
        advice = "Name the faults too, such as --crashes 1 --losses 1 --duplicates 1"
    causes = [_flag(context, name) for name in sorted(single_only or bounds)]
    if not causes and not context.args:
        return ""  # the file defines a system, with its own fault budgets
    verb = "select" if len(causes) > 1 else "selects"
    return f"no fault was tried: {enumerated(causes or ['a model parameter'])} {verb} one check. {advice}"


def _flag(context: typer.Context, name: str) -> str:
    """Return how a given option is spelt, such as "--no-symmetry"."""
    found = next(one for one in context.command.params if one.name == name)
    is_negated = context.params[name] is False and found.secondary_opts
    return max(found.secondary_opts if is_negated else found.opts, key=len)


def untried_parameters(context: typer.Context, subject: Any) -> str:
    """Return a hint if a command line without bounds has checked a model only with its default parameters."""
    if _given_options(context, Role.BOUND, Role.SINGLE) or context.args or not isinstance(subject, Model):
        return ""
    from everyway.automatic.frontier.space.axes import axes_of

    has_parameters = any(axis.usual < axis.highest for axis in axes_of(subject))
    return "larger parameters were not tried: --climb raises them" if has_parameters else ""


def _given_options(context: typer.Context, *roles: Role) -> set[str]:
    """Return the options on the command line that have one of these roles."""
    assert context.command.callback is not None
    parameters, given = inspect.signature(context.command.callback).parameters, set()
    for name in context.params:  # all options, so that one without a role fails in every test
        *_, role = get_args(parameters[name].annotation)
        assert isinstance(role, Role), f"the annotation of the option '{name}' must end with its Role"
        source = context.get_parameter_source(name)
        if role in roles and source is not None and source.name == "COMMANDLINE":
            given.add(name)
    return given


def parse_workers(on: str) -> str | int | None:
    """Return the value of ``--on`` as the ``workers`` argument of ``climb``."""
    return int(on) if on.isdecimal() and int(on) else on or None
