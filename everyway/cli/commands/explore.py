"""The command ``everyway explore``: walk through a protocol in the browser."""

import webbrowser
from typing import Annotated, cast

import typer

from everyway.api.check import run
from everyway.api.report import Report
from everyway.api.roles import under_default_faults
from everyway.cli.command import command
from everyway.cli.model_command import WORDS, ModelCommand
from everyway.cli.options import (
    EnvironmentOptions,
    MaxSecondsOption,
    MaxStatesOption,
    ModelOptions,
    PropertyOption,
)
from everyway.cli.preparation import check_of, environment_of, subject_of
from everyway.cli.progress import progress
from everyway.cli.terminal import results
from everyway.explorer import DEFAULT_MAX_STATES, CheckOptions, Limits
from everyway.language import Faults, Protocol
from everyway.support.shell import command_line

DEFAULT_SECONDS = 10.0
TIMED_LIMIT = "With time bounds you cannot choose steps: the page has only the check's runs."


@command(
    "explore",
    cls=ModelCommand,
    more_words=True,
    examples=["everyway explore 2pc --crashes 1", "everyway explore raft --variant no-up-to-date-check"],
    notes=[
        "The model, parameters, faults, timeouts and network are as for `everyway check`. Without any fault budget, "
        "one crash, restart and loss are offered; --crashes 0 offers none. Press Ctrl-C to stop."
    ],
)
def explore(
    *,
    context: typer.Context,
    model: ModelOptions,
    property: PropertyOption = [],  # noqa: B006
    environment: EnvironmentOptions,
    max_states: MaxStatesOption = None,
    max_seconds: MaxSecondsOption = None,
    port: Annotated[
        int, typer.Option(help="The port of the page; by default a free one.", min=0, max=65535)
    ] = 0,
    browser: Annotated[bool, typer.Option(help="Open the page in the browser.")] = True,
) -> int:
    """Step through a protocol in the browser: see what can happen next, and which promises each step endangers.

    The protocol is checked first, for 10 seconds or --max-seconds, so that the page can show where each step leads. The
    page is served on localhost only.
    """
    from everyway.cli.server import PageBackend, create_server, page_url

    limits = Limits(
        max_states=DEFAULT_MAX_STATES if max_states is None else max_states,
        max_seconds=DEFAULT_SECONDS if max_seconds is None else max_seconds,
    )
    subject = subject_of(context, model, Limits(max_seconds=max_seconds))
    options = cast(CheckOptions, environment_of(environment))
    options |= {"limits": limits}

    def search(faults: Faults | None) -> Report:
        asked = check_of(subject, property, None, {**options, "faults": faults})
        with progress(is_wanted=True) as show_progress:
            return run(asked, on_progress=show_progress)

    if options["faults"] is None and isinstance(subject, Protocol):
        found = under_default_faults(check_of(subject, property, None, options).system, search)
    else:
        found = search(options["faults"])
    words = [word for word in context.meta.get(WORDS, []) if word not in ("--browser", "--no-browser")]
    backend = PageBackend(found, command_line(["everyway", "explore", *words]))
    with create_server(backend, port) as server:
        address = page_url(backend, server)
        limit = f"{TIMED_LIMIT}\n" if found.check.time_mode.is_timed else ""
        typer.echo(f"{address}\n{limit}Press Ctrl-C to stop.", file=results())
        results().flush()
        if browser:
            webbrowser.open(address)
        server.serve_forever()
    return 0
