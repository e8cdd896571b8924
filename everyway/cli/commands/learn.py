"""The command ``everyway learn``."""

from typing import Annotated

import typer

from everyway.cli.command import command
from everyway.cli.manual import page, wrap_prose
from everyway.cli.terminal import console, results

_FIRST_PAGES = """
# Where to start

The text above has all rules of the language. If you are new, read these pages first:

- `everyway learn tutorial`: write and check your first model
- `everyway learn results`: read a report
- `everyway learn classics`: see how 2PC, 3PC, Paxos and Raft fail
- `everyway learn testing`: keep a check as a test
"""
"""Ends the long default text in a terminal, where only the last screen stays visible."""


@command("learn", examples=["everyway learn", "everyway learn liveness"])
def learn(
    *,
    name: Annotated[
        str,
        typer.Argument(
            help="A page of the manual to print instead of the tutorial.",
            metavar="[PAGE]",
            show_default=False,
        ),
    ] = "",
) -> None:
    """Learn to write models: print all rules of the language and three complete models, on one page.

    The output is Markdown, for programs that write models and for reading in a terminal.
    """
    text = page(name)
    if results().isatty():
        text = wrap_prose(text if name else text + _FIRST_PAGES, console().width)
    typer.echo(text, file=results())
