"""Commands that take a model's parameters as options, and the rule for a name that is both.

A reserved option (``support/reserved_names.py``) keeps its meaning. Any other option yields to the parameter, unless
``--param`` sets that. In both cases a warning says which of the two was set.
"""

from __future__ import annotations

import copy
from collections.abc import Collection, Mapping, Sequence
from typing import Any

import typer
from typer.core import TyperCommand

from everyway.language import EverywayError, Model, Parameter, UsageError
from everyway.support.reserved_names import is_reserved_option

from .parameters import parameter_of_option, parse_pair, settable_parameters
from .ranks import is_other_rank
from .target import find_target, may_be_target
from .terminal import console, warn

WORDS = "everyway.words"
"""The key in ``context.meta`` for the command's raw arguments."""
_BOOLEANS = ("yes", "no", "true", "false")


class ModelCommand(TyperCommand):
    """A command whose unknown options are parameters of the model. Its ``--help`` lists them too."""

    _yielded: Mapping[str, Parameter] | None = None
    """The options that set a parameter of the model; None until the model is known."""
    _leftovers: Collection[str] = ()
    """The words for which the parser had no use before the model was known."""

    def find_model(self, ctx: typer.Context, values: Mapping[str, Any]) -> type | None:
        """Return the class of the model that the parsed arguments name; None if they name none."""
        return model_class(ctx, values["model"], values["variant"])

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Parse the command's own options, and leave the parameters of the model in ``ctx.args``."""
        ctx.meta[WORDS] = list(args)  # --help is handled before the model argument is parsed
        own, parameters = self._split_off_parameters(args)
        ctx.args = [*super().parse_args(ctx, own), *parameters]
        return list(ctx.args)

    def yield_to_parameters(self, ctx: typer.Context, values: Mapping[str, Any]) -> None:
        """If a given option belongs to a parameter of the model, run the command without that option, and exit.

        The model is known only after the arguments have been parsed, so they are then parsed a second time.
        """
        contested = [flag for flag in self._given_flags(ctx) if self._may_yield(flag)]
        if self._yielded is not None or not contested:
            return
        clashes = self.clashes(ctx, self.find_model(ctx, values), values.get("param") or ())
        yielded = {flag: one for flag, one in clashes.items() if not self.is_reserved(one.name)}
        self._refuse_misused(ctx.meta[WORDS], [flag for flag in contested if flag not in yielded])
        if yielded:
            again = copy.copy(self)
            again._yielded, again._leftovers = yielded, ctx.args
            again.main(ctx.meta[WORDS], ctx.info_name, parent=ctx.parent, obj=ctx.obj, help_option_names=[])

    def clashes(self, ctx: typer.Context, kind: type | None, pairs: Sequence[str]) -> dict[str, Parameter]:
        """Return the given options that could also mean a parameter which no ``--param`` sets."""
        if kind is None or not issubclass(kind, Model):
            return {}
        named = {parse_pair(pair)[0] for pair in pairs}
        unset = {one.name: one for one in settable_parameters(kind) if one.name not in named}
        found = {flag: parameter_of_option(flag, unset) for flag in self._given_flags(ctx)}
        return {flag: parameter for flag, parameter in found.items() if parameter is not None}

    def is_reserved(self, name: str) -> bool:
        """Return whether an option keeps its meaning for a model with a parameter of this name."""
        return is_reserved_option(self.name or "", name)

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

    def _option(self, flag: str) -> Any:
        """Return the declaration of an option; None if the command has no such option."""
        return next((one for one in self.params if flag in (*one.opts, *one.secondary_opts)), None)

    def _given_flags(self, ctx: typer.Context) -> list[str]:
        """Return the command's long options that are on the command line, as they are spelt there."""
        flags = dict.fromkeys(word.partition("=")[0] for word in ctx.meta[WORDS])
        return [flag for flag in flags if flag.startswith("--") and self._option(flag) is not None]

    def _may_yield(self, flag: str) -> bool:
        """Return whether a word is an option of the command that a parameter of the same name would take."""
        if not flag.startswith("--") or self._option(flag) is None:
            return False
        return not self.is_reserved(flag.removeprefix("--").replace("-", "_"))

    def _split_off_parameters(self, words: Sequence[str]) -> tuple[list[str], list[str]]:
        """Return the words for the parser, and those that set a parameter although they look like an option."""
        own: list[str] = []
        parameters: list[str] = []
        remaining = list(words)
        while remaining:
            word = remaining.pop(0)
            following = remaining[0] if remaining else None
            flag = word.partition("=")[0]
            if flag not in (self._yielded or ()) and not self._is_misused(word, following):
                own.append(word)
            elif word == flag and following is not None and self._is_value(following, flag):
                parameters.append(f"{flag}={remaining.pop(0)}")
            else:
                parameters.append(word)
        return own, parameters

    def _is_value(self, word: str, flag: str) -> bool:
        """Return whether the word after an option is the value of the parameter that takes this option."""
        if _is_option(word):
            return False
        if not self._option(flag).is_flag:
            return True
        return _is_literal(word) or word in self._leftovers

    def _is_misused(self, word: str, following: str | None) -> bool:
        """Return whether an option that may yield has a form that only a parameter can have, as in ``--strict 2``."""
        flag, equals, _ = word.partition("=")
        if not self._may_yield(flag):
            return False
        if self._option(flag).is_flag:
            return bool(equals) or (following is not None and _is_literal(following))
        return not equals and (following is None or _is_option(following))

    def _refuse_misused(self, words: Sequence[str], flags: Collection[str]) -> None:
        """Raise ``UsageError`` if one of these options, which no parameter takes, has a parameter's form."""
        for word, following in zip(words, [*words[1:], None], strict=True):
            flag = word.partition("=")[0]
            if flag in flags and self._is_misused(word, following):
                problem = "takes no value" if self._option(flag).is_flag else "needs a value"
                raise UsageError(f"option '{flag}' {problem}.")


def _is_literal(word: str) -> bool:
    return word.lower() in _BOOLEANS or word.isdecimal()


def _is_option(word: str) -> bool:
    """Return whether a word is an option, and not a value such as ``-1``."""
    return word.startswith("--") or (word.startswith("-") and word[1:2].isalpha())


def warn_of_clashes(context: typer.Context, kind: type, pairs: Sequence[str]) -> None:
    """For each given option that has the name of a parameter, say which was set and how to set the other."""
    command = context.command
    assert isinstance(command, ModelCommand)
    if is_other_rank():
        return
    for flag, parameter in command.clashes(context, kind, pairs).items():
        pair = f"--param {parameter.name}=VALUE"
        if command.is_reserved(parameter.name):
            warn(f"{flag} sets the option; for the model's parameter, write {pair}")
        else:
            warn(f"{flag} sets the model's parameter; to make it set the option, also write {pair}")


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
