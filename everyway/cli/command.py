"""What all commands share: how one is declared, how its options are grouped, and how mistakes are reported."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from typing import Annotated, Any, get_type_hints

import attrs
import typer
from typer.core import TyperCommand

from everyway.language import EverywayError
from everyway.language.errors import forbid_exit, place_in_model
from everyway.language.printable import printable_lines
from everyway.reports.exit_codes import USAGE_ERROR

from .options import normalize_choices, validate_options
from .quantities import as_quantity
from .terminal import discard_output, model_output_to_stderr, print_json

_DEBUG = Annotated[bool, typer.Option("--debug", help="Show tracebacks.")]


def command(
    name: str,
    *,
    examples: Sequence[str] = (),
    notes: Sequence[str] = (),
    cls: type[TyperCommand] = TyperCommand,
    more_words: bool = False,
    hidden: bool = False,
) -> Callable[[Callable[..., int | None]], Any]:
    """Make a command of a function that returns the exit code.

    A parameter whose type is an attrs class of ``options.py`` stands for all options in it.

    Args:
        name: what is typed after ``everyway``.
        examples: command lines, for the help.
        notes: paragraphs below them, such as what the exit codes mean.
        cls: the class of the command.
        more_words: let it have words that are no options of its own: parameters of the model.
        hidden: leave it out of the list of commands.
    """
    epilog = "\n".join(["Examples:", "", *examples, ""] if examples else [])
    epilog += "\n".join(f"\n{note}" for note in notes)
    settings = {"allow_extra_args": True, "ignore_unknown_options": True} if more_words else {}

    def made(function: Callable[..., int | None]) -> Any:
        paragraphs = (inspect.getdoc(function) or "").split("\n\n")
        text = "\n\n".join(
            " ".join(each.split()) for each in paragraphs
        )  # Typer would keep the ends of lines
        single = typer.Typer(add_completion=False, pretty_exceptions_enable=False)
        declared = single.command(
            name, cls=cls, help=text, context_settings=settings, epilog=epilog, hidden=hidden
        )
        declared(_reporting_mistakes(_ungrouped(function)))
        return typer.main.get_command(single)

    return made


def _ungrouped(function: Callable[..., int | None]) -> Callable[..., int | None]:
    """Return a function that takes each option by itself, as Typer needs it, and makes the groups of them."""
    hints = get_type_hints(function, include_extras=True)
    groups: dict[str, Any] = {}
    parameters: list[inspect.Parameter] = []
    for parameter in inspect.signature(function).parameters.values():
        kind = hints[parameter.name]
        if not (isinstance(kind, type) and attrs.has(kind)):
            parameters.append(parameter.replace(annotation=kind, kind=parameter.KEYWORD_ONLY))
            continue
        groups[parameter.name] = kind
        types = get_type_hints(kind, include_extras=True)
        for option in attrs.fields(kind):
            default: Any = option.default
            if default is attrs.NOTHING:
                default = inspect.Parameter.empty
            elif isinstance(default, attrs.Factory):  # type: ignore[arg-type]
                default = default.factory()
            parameters.append(
                inspect.Parameter(
                    option.name, parameter.KEYWORD_ONLY, default=default, annotation=types[option.name]
                )
            )

    @functools.wraps(function)
    def run(**options: Any) -> int | None:
        made = {
            name: kind(**{option.name: options.pop(option.name) for option in attrs.fields(kind)})
            for name, kind in groups.items()
        }
        return function(**options, **made)

    _declare(run, parameters)
    return run


def _declare(function: Any, parameters: Sequence[inspect.Parameter]) -> None:
    function.__signature__ = inspect.Signature(list(parameters))
    function.__annotations__ = {parameter.name: parameter.annotation for parameter in parameters}


def _reporting_mistakes(function: Callable[..., int | None]) -> Callable[..., None]:
    """Report a user's mistake in a sentence and exit with code 2; tracebacks are for ``--debug``."""
    own = [as_quantity(parameter) for parameter in inspect.signature(function).parameters.values()]
    parsers = {parameter.name: parse for parameter, parse in own}

    @functools.wraps(function)
    def run(*, debug: bool, **options: Any) -> None:
        try:
            with forbid_exit(), model_output_to_stderr(), _recording_if_stored(options):
                options = {name: parsers[name](value) for name, value in normalize_choices(options).items()}
                validate_options(options)
                code = function(**options)
        except (typer.Exit, typer.Abort):
            raise
        except BrokenPipeError:
            code = discard_output()
        except Exception as error:
            if debug:
                raise
            _tell(error, as_json=bool(options.get("json") or options.get("brief")))
            code = USAGE_ERROR
        raise typer.Exit(code or 0)

    debug = inspect.Parameter("debug", inspect.Parameter.KEYWORD_ONLY, default=False, annotation=_DEBUG)
    _declare(run, [*(parameter for parameter, _ in own), debug])
    return run


def _recording_if_stored(options: Mapping[str, Any]) -> AbstractContextManager[object]:
    """For a search with checkpoints, record the files that the model reads from its import on."""
    if options.get("checkpoint") is None:
        return nullcontext()
    from everyway.explorer.inputs import recording_inputs

    return recording_inputs()


def _tell(error: Exception, *, as_json: bool) -> None:
    """Print what was wrong: to a person on stderr, to a program as JSON on stdout."""
    words = printable_lines(_explained(error))
    if as_json:
        from everyway.reports.error_json import error_as_json

        print_json(error_as_json(error, words))
        return
    typer.secho("error: ", fg="red", bold=True, err=True, nl=False)
    typer.echo(words, err=True)


def _explained(error: Exception) -> str:
    if isinstance(error, EverywayError):
        return str(error)
    if isinstance(error, OSError):
        return f"{error.filename or 'the output'}: {error.strerror or error}"
    text, place = f"{type(error).__name__}: {error}", place_in_model(error)
    if place:
        return f"{text} ({place})\nRun again with --debug for the traceback."
    return (
        f"internal error, which is a bug in everyway: {text}\n"
        f"Run again with --debug for the traceback, and please report it."
    )
