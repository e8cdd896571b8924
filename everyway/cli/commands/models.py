"""The commands ``everyway list`` and ``everyway show``, which describe models."""

from pathlib import Path
from typing import Annotated, Any

import typer

from everyway.cli.command import command
from everyway.cli.description import print_list, print_model
from everyway.cli.model_command import WORDS, ModelCommand, options_of
from everyway.cli.options import EnvironmentOptions, ModelOptions, PictureOptions, ThemeOption, option
from everyway.cli.preparation import environment_of, subject_of
from everyway.cli.target import find_target
from everyway.cli.terminal import console, results, say
from everyway.language import UsageError, did_you_mean
from everyway.support.naming import enumerated
lazy from everyway.api.roles import role_diagram
lazy from everyway.cli.pictures import validate_picture_paths
lazy from everyway.cli.progress import print_note
lazy from everyway.explorer.check import as_system
lazy from everyway.explorer.growth.probe import GrowthWatch


@command("list", more_words=True, examples=["everyway list"])
def list_models(*, context: typer.Context) -> None:
    """List the library's models."""
    if context.args:
        raise UsageError(
            f"unexpected '{context.args[0]}': `everyway list` prints all models and invariant modules. "
            "For the promises and variants of one model, use `everyway show MODEL`."
        )
    print_list(console(), repeats_classics=results().isatty())


@command(
    "show",
    cls=ModelCommand,
    more_words=True,
    examples=["everyway show 2pc", "everyway show 3pc --variant textbook --diagram roles.svg"],
    notes=[
        "Parameters and faults apply to --diagram. Without any budget, it allows one crash, restart and loss."
    ],
)
def show(
    *,
    context: typer.Context,
    model: ModelOptions,
    diagram: Annotated[
        list[Path], option("Draw each role as a state machine, in a .svg, .png, .pdf or .gv file.")
    ] = [],  # noqa: B006
    state_field: Annotated[
        list[str], option("The field whose values are a role's states; may be repeated.", "[ROLE.]FIELD")
    ] = [],  # noqa: B006
    max_states: Annotated[int | None, option("State limit (default: a search of a few seconds).")] = None,
    theme: ThemeOption = "light",
    environment: EnvironmentOptions,
) -> None:
    """Describe a model, or draw its roles as state machines."""
    if not diagram:
        from .check import check

        _refuse_diagram_options(context)
        print_model(find_target(model.model, model.variant), model.model, console(), options_of(check))
        return
    validate_picture_paths(PictureOptions(graph=diagram))  # state machines have the formats of a graph
    subject = subject_of(context, model)
    options = environment_of(environment)
    roles = role_diagram(subject, state_field=state_field, max_states=max_states, **options)
    theme_name: Any = theme  # validate_options has checked it
    for path in diagram:
        roles.save(path, theme_name)
        say(console(), f"saved {path}: {enumerated([machine.role for machine in roles.machines])}")
    say(console(), roles.scope, "dim")
    if roles.is_complete:
        return
    if growth := GrowthWatch().probe(as_system(subject, **options)):
        print_note(f"{growth.name} keeps growing, so no search can finish")
    else:
        say(console(), "To search further, raise --max-states.", "dim")


def _refuse_diagram_options(context: typer.Context) -> None:
    """Raise ``UsageError`` for an argument that would have no effect on the description."""
    known = options_of(context.command)
    flags = [word.partition("=")[0] for word in context.meta[WORDS] if word.startswith("-")]
    for word in [*flags, *context.args]:
        if word not in ("--variant", "--debug", "--"):
            suggestion = "" if word in known else did_you_mean(word, known)
            raise UsageError(
                f"without --diagram FILE, `everyway show` takes only a model and --variant, not {word}.{suggestion}"
            )
