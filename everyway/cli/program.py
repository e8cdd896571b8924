"""The ``everyway`` program and its list of commands. Register new commands here."""

from __future__ import annotations

from importlib import import_module
from typing import Annotated, Any

import typer
from typer.core import TyperGroup

COMMANDS = {
    "list": "everyway.cli.commands.models:list_models",
    "show": "everyway.cli.commands.models:show",
    "check": "everyway.cli.commands.check:check",
    "compare": "everyway.cli.commands.compare:compare",
    "strength": "everyway.cli.commands.strength:strength",
    "conform": "everyway.cli.commands.conform:conform",
    "explain": "everyway.cli.commands.explain:explain",
    "history": "everyway.cli.commands.history:history",
    "explore": "everyway.cli.commands.explore:explore",
    "simulate": "everyway.cli.commands.simulate:simulate",
    "resume": "everyway.cli.commands.resume:resume",
    "claims": "everyway.cli.commands.claims:claims",
    "prove": "everyway.proofs.commands.prove:prove",
    "prove-cap": "everyway.proofs.commands.prove_cap:prove_cap",
    "bridge": "everyway.proofs.commands.bridge:bridge",
    "symbolic": "everyway.proofs.commands.symbolic:symbolic",
    "timing": "everyway.proofs.commands.timing:timing",
    "learn": "everyway.cli.commands.learn:learn",
    "mcp": "everyway.cli.commands.mcp:mcp",
    "exercises": "everyway.cli.commands.exercises:exercises_command",
    "doctor": "everyway.cli.commands.doctor:doctor",
}
"""The module and function of each command, by name. Modules are imported on demand."""

SUGGESTIONS = {
    "proof": "everyway.proofs.cli.protocol:proof_suggestion",
    "timing": "everyway.proofs.timing.condition:condition",
}
"""The functions with which ``check`` finds out whether to suggest a command from outside the core."""


def load(place: str) -> Any:
    """Import and return the function at ``module:name``."""
    module, _, name = place.partition(":")
    return getattr(import_module(module), name)


class Program(TyperGroup):
    """The group of all commands."""

    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self.commands = dict.fromkeys(COMMANDS)  # type: ignore[assignment]

    def get_command(self, ctx: Any, cmd_name: str) -> Any:
        """Return a command; None if there is none of that name."""
        return load(COMMANDS[cmd_name]) if cmd_name in COMMANDS else None


app = typer.Typer(
    name="everyway",
    cls=Program,
    help="Check a distributed protocol in every way it can go: every interleaving, loss, crash and timeout.",
    no_args_is_help=True,
    pretty_exceptions_enable=False,
    context_settings={"help_option_names": ["-h", "--help"]},
)


@app.callback(invoke_without_command=True)
def _everyway(
    version: Annotated[bool, typer.Option("--version", help="Print the version.")] = False,
) -> None:
    if version:
        from everyway import __version__

        typer.echo(f"everyway {__version__}")
        raise typer.Exit
