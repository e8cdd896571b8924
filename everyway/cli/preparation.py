"""Turns a command's arguments into a model and a ``Check``."""

from __future__ import annotations

import os
from collections.abc import Container, Sequence
from itertools import pairwise
from typing import Annotated, Any, cast, get_args

import typer
from typer.core import TyperCommand

from everyway.explorer import Check, CheckOptions
from everyway.explorer.check import Engine, OldEngine, SystemOptions
from everyway.explorer.control.building import build_within
from everyway.explorer.control.limits import Limits
from everyway.explorer.deprecated import THREADS_ADVICE
from everyway.language import EverywayError, Fairness, Model, UsageError
from everyway.language.fairness import declared_fairness
from everyway.language.faults import FAULTS
from everyway.support.quantity import parse_count, parse_duration, parse_size

from .options import SEARCH, EnvironmentOptions, FaultOptions, ModelOptions, Role, option
from .parameters import build, faults
from .target import find_target, may_be_target, warn_of_edited_copy
from .terminal import console

WORDS = "everyway.words"
"""The key in ``context.meta`` for the command's raw arguments."""
StrictOption = Annotated[
    bool,
    typer.Option("--strict", help="Fail (exit code 1) on a notice, such as a fault that cannot occur."),
    Role.NEUTRAL,
]
ThreadsOption = Annotated[str, option("Deprecated: has no effect.", "N", SEARCH), Role.SINGLE]
_SHARED_FLAGS = ("--strict", "--reduce", "--quick")
_SHARED_WITH_MODELS = (
    *_SHARED_FLAGS,
    "--threads",
    "--copies",
    *(f"--{one.name}" for one in FAULTS.values() if one.is_on_request),
)
"""Options that a model parameter of the same name overrides, for compatibility with existing models."""
_BOOLEANS = ("yes", "no", "true", "false")


class ModelCommand(TyperCommand):
    """A command whose ``--help`` also lists the parameters of the model on the command line."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Save the raw arguments, because ``--help`` is handled before the model argument is parsed."""
        ctx.meta[WORDS] = list(args)
        return super().parse_args(ctx, _without_values_of_flags(args))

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


def _without_values_of_flags(words: Sequence[str]) -> list[str]:
    """Rewrite ``--strict VALUE`` and the like as ``--param``. With a value, it can only be a model parameter."""
    rewritten: list[str] = []
    for word in words:
        if "=" in word and word.partition("=")[0] in _SHARED_FLAGS:
            rewritten += ["--param", word.removeprefix("--")]
        elif rewritten and rewritten[-1] in _SHARED_FLAGS and (word.lower() in _BOOLEANS or word.isdecimal()):
            rewritten[-1:] = ["--param", f"{rewritten[-1].removeprefix('--')}={word}"]
        else:
            rewritten.append(word)
    return rewritten


def warn_of_threads(threads: str) -> None:
    """Warn that ``--threads`` has no effect, if it was given."""
    if threads:
        typer.echo(f"warning: --threads is deprecated: {THREADS_ADVICE}.", err=True)


def engine_of(name: str) -> Engine:
    """Return the engine for a value of ``--engine``, with a warning if the value is deprecated."""
    if name not in get_args(OldEngine):
        return cast(Engine, name)  # Check refuses an unknown one
    typer.echo(
        f"warning: --engine {name} is deprecated: there is one table engine, so leave it out.", err=True
    )
    return "auto"


def options_of(command: Any) -> list[str]:
    """Return the options of a command, e.g. ``--crashes``."""
    return [name for parameter in command.params for name in parameter.opts if name.startswith("--")]


def subject_of(context: typer.Context, options: ModelOptions) -> Any:
    """Return the model named on the command line, constructed with its parameters.

    Raises ``UsageError`` for invalid arguments, and ``ModelError`` if the model breaks a rule of the language.
    """
    model, words = _model_and_parameters(context, options.model)
    if context.obj is not None:  # `everyway resume`: the arguments come from an untrusted folder
        model = context.obj.agreed(model)
    kind = find_target(model, options.variant)
    warn_of_edited_copy(model, kind)
    return subject_with_words(context, kind, words, options.param)


def subject_with_words(context: typer.Context, kind: type, words: Sequence[str], pairs: Sequence[str]) -> Any:
    """Construct a model with its parameters.

    A parameter named like one of ``_SHARED_WITH_MODELS`` takes that option's value, which is then removed from
    ``context.params``. Commands must therefore read these options from ``context.params``.
    """
    own = {f"--{one.name}" for one in kind.parameters()} if issubclass(kind, Model) else set()
    for flag in own.intersection(_SHARED_WITH_MODELS):
        if value := context.params.get(flag[2:]):
            following = dict(pairwise(context.meta.get(WORDS, []))).get(flag, "--")
            if value is True and following in words and not following.startswith("--"):
                # The parser has taken the option for a flag, and left its value over.
                value, words = following, list(words)
                words.remove(following)
            word = flag if value is True else f"{flag}={value}"
            words, context.args = [*words, word], [*context.args, word]
            del context.params[flag[2:]]
    warn_of_threads(context.params.get("threads") or "")
    return build_within(limits_of(context), lambda: build(kind, words, pairs, options_of(context.command)))


def limits_of(context: typer.Context) -> Limits:
    """Return the limits on time and memory that a command was given."""
    seconds = parse_duration(context.params.get("within") or None, "--within")
    if seconds is None:
        seconds = parse_duration(context.params.get("max_seconds"), "--max-seconds")
    return Limits(max_seconds=seconds, max_memory=memory_of(context.params.get("memory") or ""))


def named_model(context: typer.Context, options: ModelOptions) -> str:
    """Return the model argument to use in a suggested command."""
    named, _ = _model_and_parameters(context, options.model)
    return named if context.obj is None else str(context.obj.located(named))


def request_of(context: typer.Context) -> dict[str, Any]:
    """Return the command's arguments and working directory, to be stored with a checkpoint."""
    place = os.getcwd() if context.obj is None else context.obj.place
    return {"words": context.meta.get(WORDS, []), "folder": place}


def words_of(context: typer.Context, model: ModelOptions) -> list[str]:
    """Return the model as it was named: the word itself, and its variant."""
    words = context.meta.get(WORDS, [])
    named = [word for word in words if word == model.model] or [model.model]
    return [*named[:1], *(["--variant", model.variant] if model.variant else [])]


def environment_of(context: typer.Context, options: EnvironmentOptions) -> SystemOptions:
    """Return the faults, the timeouts and the network, as ``Check.of`` takes them. Call it after ``subject_of``.

    Raises ``UsageError`` for an invalid budget.
    """
    return {
        "faults": faults_of(options, context.params),
        "timeouts": options.timeouts or None,
        "network": options.network or None,
        "copies": copies_of(context),
    }


def copies_of(context: typer.Context) -> int | None:
    """Return the value of ``--copies``; None if it is missing, or a parameter of the model has taken it."""
    return parse_count(context.params.get("copies") or None, "--copies")


def faults_of(options: FaultOptions, kinds: Container[str] = FAULTS) -> Any:
    """Return the fault budgets; None if there are none. ``kinds`` lacks options that a parameter has taken."""
    return faults({kind: getattr(options, kind) for kind in FAULTS if kind in kinds})


def check_of(subject: Any, properties: Sequence[str], deadlock: bool | None, options: CheckOptions) -> Check:
    """Return the check of all promises, or of only the named ones. The latter stops as soon as they are decided.

    Raises ``UsageError`` for a promise that the model does not make.
    """
    options["deadlock"] = False if properties and deadlock is None else deadlock
    options["stop_when_decided"] = bool(properties)
    return Check.of(subject, properties or None, **options)


def fairness_of(subject: Any, words: str) -> Fairness | None:
    """Return the model's fairness with the changes that ``--fairness`` names; None without that option."""
    return declared_fairness(subject).updated(words) if words else None


def memory_of(words: str) -> int | None:
    """Return the memory that ``--memory`` allows, in bytes.

    Raises ``UsageError`` if the value is not a size.
    """
    return parse_size(words or None, "--memory")


def _model_and_parameters(context: typer.Context, model: str) -> tuple[str, list[str]]:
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
