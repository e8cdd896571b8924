"""Commands that take a model's parameters as options.

If a parameter has the name of one of the command's own options, the option wins, and ``--param`` sets the parameter.
"""

from collections.abc import Sequence
from typing import Any

import typer
from typer.core import TyperCommand

from everyway.language import EverywayError, Model, UsageError

from .parameters import parameter_of_option, parse_pair, settable_parameters
from .ranks import is_other_rank
from .target import find_target, may_be_target
from .terminal import console, warn

WORDS = "everyway.words"
"""The key in ``context.meta`` for the command's raw arguments."""


class ModelCommand(TyperCommand):
    """A command whose unknown options are parameters of the model. Its ``--help`` lists them too."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Parse the command's own options, and leave the parameters of the model in ``ctx.args``."""
        ctx.meta[WORDS] = list(args)  # --help is handled before the model argument is parsed
        return super().parse_args(ctx, args)

    def format_help(self, ctx: Any, formatter: Any) -> None:
        """Print the usual help, followed by the model's parameters."""
        super().format_help(ctx, formatter)
        self.print_model_parameters(ctx)

    def print_model_parameters(self, ctx: Any) -> None:
        """Print the parameters of the model on the command line, if there is one."""
        for word in ctx.meta.get(WORDS, []):
            if may_be_target(word):
                from .description import print_parameters

                try:
                    print_parameters(console(), find_target(word), options_of(self), f"of {word}")
                except EverywayError:
                    continue  # running the command reports the error
                return


def warn_of_clashes(context: typer.Context, kind: type, pairs: Sequence[str]) -> None:
    """Warn of each given option that has the name of a parameter which no ``--param`` sets."""
    if is_other_rank() or not issubclass(kind, Model):
        return
    named = {parse_pair(pair)[0] for pair in pairs}
    unset = {one.name: one for one in settable_parameters(kind) if one.name not in named}
    own = {flag for one in context.command.params for flag in (*one.opts, *one.secondary_opts)}
    for flag in dict.fromkeys(word.partition("=")[0] for word in context.meta[WORDS]):
        if flag in own and flag.startswith("--") and (parameter := parameter_of_option(flag, unset)):
            warn(f"{flag} sets the option; for the model's parameter, write --param {parameter.name}=VALUE")


def options_of(command: Any) -> list[str]:
    """Return the options of a command, e.g. ``--crashes``."""
    return [name for parameter in command.params for name in parameter.opts if name.startswith("--")]


def model_class(context: typer.Context, argument: str, variant: str) -> type:
    """Return the class that a command's model argument and ``--variant`` name."""
    model, _ = model_and_parameters(context, argument)
    if context.obj is not None:  # `everyway resume`: the arguments come from an untrusted folder
        model = context.obj.agreed(model)
    return find_target(model, variant)


def model_and_parameters(context: typer.Context, model: str) -> tuple[str, list[str]]:
    """Return the model argument and the arguments for its parameters, which may precede it."""
    words = list(context.args)
    if not model.startswith("-"):
        return model, words
    later = next((word for word in words if may_be_target(word)), None)
    if later is None:
        raise UsageError(
            f"no model is named: put it before '{model}', as in `everyway {context.info_name} 2pc {model}`."
        )
    words.remove(later)
    return later, [model, *words]
