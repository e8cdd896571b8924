"""The command ``everyway conform``: unit tests for an implementation, as JSON."""

from __future__ import annotations

from typing import Annotated, Any

import typer

from everyway.cli.command import command
from everyway.cli.options import EnvironmentOptions, MaxStatesOption, ModelOptions
from everyway.cli.preparation import ModelCommand, environment_of, subject_of
from everyway.cli.terminal import print_json
from everyway.conforms import as_json
from everyway.explorer.implementations.conformance import MOST_STATES, suite_of


@command(
    "conform",
    cls=ModelCommand,
    more_words=True,
    examples=["everyway conform 2pc --role participant --crashes 1 --restarts 1 > participant.json"],
    notes=[
        "In Python, `everyway.testing.conforms` makes pytest tests of them. docs/check-your-code.md has both."
    ],
)
def conform(
    *,
    context: typer.Context,
    model: ModelOptions,
    role: Annotated[str, typer.Option(help="The role to test, or a node.", show_default=False)],
    environment: EnvironmentOptions,
    max_states: MaxStatesOption = None,
    json: Annotated[bool, typer.Option("--json", help="Print errors as JSON too.")] = False,
) -> int:
    """Write the unit tests that your own code must pass to do what a node of the model does, as JSON.

    There is one test for each input in each state of the node, with the shortest way there. Timeouts may fire at any
    time unless --timeouts says otherwise.
    """
    options: Any = environment_of(environment)
    most = MOST_STATES if max_states is None else max_states
    print_json(as_json(suite_of(subject_of(context, model), role, max_states=most, **options)))
    return 0
