"""The command ``everyway conform``: unit tests for an implementation, as JSON."""

from typing import Annotated

import typer

from everyway.cli.command import command
from everyway.cli.model_command import ModelCommand
from everyway.cli.options import EnvironmentOptions, MaxStatesOption, ModelOptions, option
from everyway.cli.preparation import environment_of, subject_of
from everyway.cli.terminal import print_json, wrap_for_stderr
from everyway.conforms import as_json
from everyway.explorer import Outcome
from everyway.recorded.conformance import DEFAULT_MAX_STATES, suite_of
from everyway.reports.exit_codes import exit_code_of


@command(
    "conform",
    cls=ModelCommand,
    more_words=True,
    examples=["everyway conform 2pc --role participant --crashes 1 --restarts 1 > participant.json"],
    notes=[
        "In Python, `everyway.testing.conforms` runs the same tests with pytest. See "
        "`everyway learn conformance`."
    ],
)
def conform(
    *,
    context: typer.Context,
    model: ModelOptions,
    role: Annotated[str, option("The role to test, or a node.")],
    environment: EnvironmentOptions,
    max_states: MaxStatesOption = None,
    json: Annotated[bool, typer.Option("--json", help="Print errors as JSON too.")] = False,
) -> int:
    """Print conformance tests for your implementation of one node of a model, as JSON.

    There is one test for each input in each state of the node, with the shortest run to it. Timeouts may fire at any
    time unless --timeouts says otherwise.
    """
    subject = subject_of(context, model)
    options = environment_of(environment)
    limit = DEFAULT_MAX_STATES if max_states is None else max_states
    suite = suite_of(subject, role, max_states=limit, **options)
    print_json(as_json(suite))
    if not suite.is_complete:
        typer.echo(
            wrap_for_stderr(f"undecided: {suite.gap}. Raise --max-states, or use fewer faults."), err=True
        )
    return exit_code_of(Outcome.HOLDS if suite.is_complete else Outcome.UNKNOWN)
