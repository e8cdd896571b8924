"""The command ``everyway learn``."""

from __future__ import annotations

from typing import Annotated

import typer

from everyway.cli.command import command
from everyway.cli.manual import page, pages
from everyway.cli.terminal import results


def _pages(incomplete: str) -> list[str]:
    return [name for name in pages() if name.startswith(incomplete)]


@command("learn", examples=["everyway learn", "everyway learn liveness"])
def learn(
    *,
    name: Annotated[
        str,
        typer.Argument(
            help="Another page of the documentation.",
            metavar="[PAGE]",
            autocompletion=_pages,
            show_default=False,
        ),
    ] = "",
) -> None:
    """Learn to write models: print all rules of the language and three complete models, on one page.

    It is made for programs that write models, and for people without a browser.
    """
    typer.echo(page(name), file=results())
