"""The commands ``everyway list`` and ``everyway show``, which describe models."""

from __future__ import annotations

import typer

from everyway.cli.command import command
from everyway.cli.description import print_list, print_model
from everyway.cli.options import ModelArgument, VariantOption
from everyway.cli.terminal import console


@command("list", examples=["everyway list"])
def list_models() -> None:
    """List the library's models."""
    print_list(console())


@command("show", examples=["everyway show 2pc", "everyway show 2pc --variant as-noted"])
def show(*, context: typer.Context, model: ModelArgument, variant: VariantOption = "") -> None:
    """Describe a model: its roles, messages, parameters, promises and variants."""
    from everyway.cli.preparation import options_of
    from everyway.cli.target import find_target

    from .check import check

    print_model(find_target(model, variant), model, console(), options_of(check))
