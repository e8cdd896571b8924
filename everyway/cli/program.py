"""The ``everyway`` program and its list of commands. Register new commands here.

The tables in this module are the only way in which the command line reaches the parts outside the core.
"""

from importlib import import_module
from typing import Annotated, Any

import typer
from typer.core import TyperGroup

lazy from everyway import __version__

lazy from .target import may_be_target

GROUPS = {
    "Check a model": {
        "check": "everyway.cli.commands.check:check",
        "compare": "everyway.cli.commands.compare:compare",
        "strength": "everyway.cli.commands.strength:strength",
        "simulate": "everyway.cli.commands.simulate:simulate",
        "explore": "everyway.cli.commands.explore:explore",
        "resume": "everyway.cli.commands.resume:resume",
    },
    "Library": {
        "list": "everyway.cli.commands.models:list_models",
        "show": "everyway.cli.commands.models:show",
    },
    "Prove": {
        "prove": "everyway.proofs.commands.prove:prove",
        "prove-cap": "everyway.proofs.commands.prove_cap:prove_cap",
        "bridge": "everyway.proofs.commands.bridge:bridge",
        "symbolic": "everyway.proofs.commands.symbolic:symbolic",
        "timing": "everyway.proofs.commands.timing:timing",
    },
    "Check a real system": {
        "explain": "everyway.recorded.commands.explain:explain",
        "history": "everyway.recorded.commands.history:history",
        "conform": "everyway.recorded.commands.conform:conform",
    },
    "Claims and exercises": {
        "claims": "everyway.claims.commands.claims:claims",
        "exercises": "everyway.claims.commands.exercises:exercises_command",
    },
    "Help": {
        "learn": "everyway.cli.commands.learn:learn",
        "mcp": "everyway.cli.commands.mcp:mcp",
        "doctor": "everyway.cli.commands.doctor:doctor",
    },
}
"""The commands under their headings in ``--help-all``. The commands of a part share a heading."""
COMMANDS = {name: place for group in GROUPS.values() for name, place in group.items()}
"""The module and function of each command, by name. Modules are imported on demand."""
_HEADINGS = {name: heading for heading, group in GROUPS.items() for name in group}
_HELP_ALL = "--help-all"
_WANTS_ALL = "everyway.help_all"
_SHORT_HELP = """\
Check a distributed protocol in every way it can go: every interleaving, loss,
crash and timeout.

Usage: everyway COMMAND [OPTIONS]    `everyway COMMAND --help` explains one

Commands:
  check      Check a model's promises, or find out which faults break them
  list       List the library's models
  show       Describe a model, or draw its roles as state machines
  explore    Step through a model in the browser
  compare    Find the faults that one model survives and another does not
  learn      Print a page of the manual
  exercises  Fill the gap in a small protocol, and see what breaks it

More commands, which --help-all explains:
  strength, simulate, resume, prove, bridge, symbolic, timing, explain,
  history, conform, claims, mcp, doctor

Options:
  -h, --help, --help-all, --version, --install-completion, --show-completion

Examples:
  everyway check 2pc --crashes 1
  everyway check path/to/model.py
  everyway learn tutorial

Without options, `check` tries all kinds of faults, which can take minutes.
To check an application with pytest, see `everyway learn races`."""
_OTHER_NAMES = {
    "--help": "help",
    "--version": "version",
    "check MODEL": "run verify test search model-check",
    "check MODEL --diagram run.svg": "draw diagram plot render visualize",
    "check MODEL --graph states.svg": "graph",
    "list": "ls models protocols invariants examples",
    "show MODEL": "describe info",
    "learn": "docs manual man",
    "learn tutorial": "tutorial init new",
}
"""For a command line, the words that people try as its command."""

SUGGESTIONS = {
    "proof": "everyway.proofs.cli.protocol:proof_suggestion",
    "timing": "everyway.proofs.timing.condition:condition",
}
"""The functions with which ``check`` finds out whether to suggest a command from outside the core."""
LIVE_REQUIREMENTS = "everyway.live.environment.requirements:list_requirements"
"""The function with which ``doctor`` looks for the programs that ``everyway.live`` needs."""


def load(place: str) -> Any:
    """Import and return the function at ``module:name``."""
    module, _, name = place.partition(":")
    return getattr(import_module(module), name)


def with_help_all_as_help(ctx: Any, args: list[str]) -> list[str]:
    """Return the arguments with ``--help`` in place of ``--help-all``, and remember which of them was given."""
    ctx.meta[_WANTS_ALL] = _HELP_ALL in args
    return ["--help" if word == _HELP_ALL else word for word in args]


def wants_all_help(ctx: Any) -> bool:
    """Return whether ``--help-all`` was given."""
    return bool(ctx.meta.get(_WANTS_ALL))


class Program(TyperGroup):
    """The group of all commands."""

    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self.commands = dict.fromkeys(COMMANDS)  # type: ignore[assignment]

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Parse the arguments. After the name of a command, ``--help-all`` belongs to that command."""
        return super().parse_args(ctx, with_help_all_as_help(ctx, args) if args[:1] == [_HELP_ALL] else args)

    def format_help(self, ctx: Any, formatter: Any) -> None:
        """Print the help that was asked for."""
        if wants_all_help(ctx):
            super().format_help(ctx, formatter)
        else:
            typer.echo(_SHORT_HELP)

    def get_command(self, ctx: Any, cmd_name: str) -> Any:
        """Return a command; None if there is none of that name."""
        if cmd_name not in COMMANDS:
            return None
        command = load(COMMANDS[cmd_name])
        command.rich_help_panel = _HEADINGS[cmd_name]
        return command

    def resolve_command(self, ctx: Any, args: list[str]) -> Any:
        """Return the command that the arguments begin with, or fail with a hint at the one that was meant."""
        if args[0] not in COMMANDS and not ctx.resilient_parsing:
            for meant, others in _OTHER_NAMES.items():
                if args[0] in others.split():
                    ctx.fail(f"No such command '{args[0]}'. Did you mean '{meant}'?")
            if may_be_target(args[0]):
                ctx.fail(f"No such command '{args[0]}'. Did you mean 'check {args[0]}'?")
        return super().resolve_command(ctx, args)


app = typer.Typer(
    name="everyway",
    cls=Program,
    help="Check a distributed protocol in every way it can go: every interleaving, loss, crash and timeout.",
    epilog=(
        "Examples:\n\n"
        "everyway check 2pc --crashes 1\n"
        "everyway check path/to/model.py\n"
        "everyway learn tutorial\n\n"
        "To check an application with pytest, see `everyway learn races` and `everyway learn live`."
    ),
    no_args_is_help=True,
    pretty_exceptions_enable=False,
    context_settings={"help_option_names": ["-h", "--help"]},
)


@app.callback(invoke_without_command=True)
def _everyway(
    version: Annotated[bool, typer.Option("--version", help="Print the version.")] = False,
) -> None:
    if version:
        typer.echo(f"everyway {__version__}")
        raise typer.Exit
