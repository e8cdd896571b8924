"""The command ``everyway explain``, which checks recorded logs against a model."""

from collections.abc import Iterator
from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

from everyway.api.views.captions import MARKS
from everyway.cli.command import command
from everyway.cli.model_command import WORDS, ModelCommand
from everyway.cli.options import (
    DiagramOption,
    FormatOptions,
    MaxSecondsOption,
    ModelOptions,
    PageOption,
    PictureOptions,
    ThemeOption,
)
from everyway.cli.pictures import save_as_page, validate_page_paths, validate_picture_paths
from everyway.cli.preparation import subject_of
from everyway.cli.summary import STYLES, print_run, print_section
from everyway.cli.terminal import console, print_json, results, say
from everyway.counterexamples.wording.sentences import told
from everyway.explorer import Limits, Outcome
from everyway.language import Protocol, UsageError
from everyway.recorded.reports.logs import describe_alternatives, logs_as_json
from everyway.recorded.trace_validation import LogReport, explain_logs
from everyway.reports.exit_codes import exit_code_of
from everyway.support.naming import counted
from everyway.support.printable import printable

DEFAULT_MAX_SECONDS = 60.0
MAX_ALTERNATIVES = 6
"""The maximum number of alternative steps listed for an unmatched line."""


@command(
    "explain",
    cls=ModelCommand,
    more_words=True,
    examples=[
        "everyway explain 2pc C.jsonl P1.jsonl P2.jsonl",
        "everyway explain my_raft.py spans.jsonl --node orders-7f9c=S1 --diagram where.svg",
    ],
    notes=[
        'A log has one JSON object for each step of a node, such as {"node": "P1", "event": "receive", '
        '"message": "commit", "from": "C"}. `everyway learn logs` lists the formats, among them logfmt, OpenTelemetry '
        "and the exports of CloudWatch, Loki and Google Cloud.",
        "Exit codes: 0 explained, 1 no run matches, 2 bad input, 3 undecided (time limit, unreadable lines or unclear "
        "order).",
    ],
)
def explain(
    *,
    context: typer.Context,
    model: ModelOptions,
    logs: Annotated[
        list[str], typer.Argument(metavar="LOG...", help="Log files or folders; - is standard input.")
    ],
    node: Annotated[
        list[str],
        typer.Option("--node", help="Map a name in the logs to a node.", metavar="NAME=NODE"),
    ] = [],  # noqa: B006
    field: Annotated[
        list[str],
        typer.Option(
            "--field",
            help="Read a key from another place, e.g. event=msg.action, or whole records: record=items.body.",
            metavar="KEY=PATH",
        ),
    ] = [],  # noqa: B006
    show_steps: Annotated[bool, typer.Option("--show-steps", help="Print how each line was read.")] = False,
    network: Annotated[str, typer.Option(help="bag, set, fifo or connection, as for `everyway check`.")] = "",
    max_seconds: MaxSecondsOption = None,
    diagram: DiagramOption = [],  # noqa: B006
    page: PageOption = [],  # noqa: B006
    theme: ThemeOption = "light",
    output: FormatOptions,
) -> int:
    """Check that a real system's logs match a run of the model.

    Only the order within each node's log matters, so clocks need not agree. If no run matches, the output shows the
    first unmatched line, the run up to it, and the steps that the model allows there.
    """
    validate_picture_paths(PictureOptions(diagram=diagram))
    validate_page_paths(page)
    files = [word for word in logs if _is_log(word)]
    if not files:
        raise UsageError(
            "no log file found. Pass existing files, as in `everyway explain 2pc C.jsonl P1.jsonl`."
        )
    context.args = [*context.args, *(word for word in logs if word not in files)]  # parameters of the model
    protocol = subject_of(context, model, Limits(max_seconds=max_seconds))
    if not isinstance(protocol, Protocol):
        raise UsageError("this model has no nodes. Logs can only be checked against a Protocol.")
    result = explain_logs(
        protocol,
        files,
        names=dict(map(_parse_pair, node)),
        fields=dict(map(_parse_pair, field)),
        network=network or None,
        max_seconds=DEFAULT_MAX_SECONDS if max_seconds is None else max_seconds,
    )
    if show_steps:
        for record, reading in sorted(result.reader.readings, key=lambda one: (one[0].file, one[0].position)):
            typer.echo(
                printable(f"{record.place}: {reading}"),
                file=None if output.json else results(),
                err=output.json,
            )
    if output.json:
        print_json(logs_as_json(result), ascii_only=output.ascii)
    else:
        _print(result, console(ascii_only=output.ascii))
    for path in diagram:
        from everyway.counterexamples.drawing.render import save

        save(result.trace(), path, theme)  # type: ignore[arg-type]
        if not output.json:
            typer.echo(f"saved {path}", file=results())
    if page:
        from everyway.api.views.run_page import run_page

        save_as_page(
            lambda command: run_page(result.report(), command=command),
            page,
            context.meta.get(WORDS, []),
            silent=output.json,
            command="explain",
        )
    return exit_code_of(result.outcome)


def _is_log(word: str) -> bool:
    path = Path(word)
    return word == "-" or (
        not word.startswith("-")
        and (path.exists() or path.suffix.lower() in (".json", ".jsonl", ".log", ".ndjson", ".csv", ".gz"))
    )


def _parse_pair(words: str) -> tuple[str, str]:
    name, equals, node = words.partition("=")
    if not equals:
        raise UsageError(f"--node and --field need NAME=VALUE, such as orders-7f9c=S1, not '{words}'.")
    return name, node


def _print(result: LogReport, out: Console) -> None:
    if result.obstacle is None:
        mark = MARKS[result.outcome]
        say(out, str(result.system), "bold")
        say(out, result.system.bounds, "dim")
        out.print()
        steps = counted(len(result.run) - 1, "step")
        words = f"{mark} all {counted(result.lines, 'line')} explained by a run of {steps}"
        if result.outcome is Outcome.UNKNOWN:
            words = f"{mark} undecided: some lines look like steps but could not be read"
        say(out, words, STYLES[result.outcome])
    else:
        print_run(out, result.trace())
    out.print()
    for lead, lines in _sections(result):
        print_section(out, lead, lines, "yellow" if lead in ("vague", "left out") else "")


def _sections(result: LogReport) -> Iterator[tuple[str, list[str]]]:
    """Yield the heading and lines of each section: alternatives, coverage, and how the logs were read."""
    if result.obstacle is not None:
        ways = describe_alternatives(result) or [f"{result.obstacle.line.node} has no enabled step"]
        more = [f"and {len(ways) - MAX_ALTERNATIVES} more"] if len(ways) > MAX_ALTERNATIVES else []
        yield "instead", [*ways[:MAX_ALTERNATIVES], *more]
    unlogged = result.unlogged()
    if unlogged:
        steps = "; ".join(map(told, unlogged))
        lead = "unless" if result.obstacle else "if"
        yield lead, [f"these steps happened but were not logged: {steps}"]
    reached = []
    for what, are_reached in result.reached().items():
        missing = [name for name, is_reached in are_reached.items() if not is_reached]
        never = f"; never: {', '.join(missing)}" if missing else ""
        reached.append(f"{len(are_reached) - len(missing)} of {len(are_reached)} {what}{never}")
    yield "reached", reached
    if result.vague:
        yield (
            "vague",
            [
                f"{counted(result.vague, 'line')} matched several steps. For a stricter check, log the message "
                f"with its content and its sender (message, from), and the node's state after it (state)"
            ],
        )
    reader = result.reader
    ignored = [key for key in reader.keys if not reader.is_used(key)][:8]
    used = ", ".join(filter(reader.is_used, reader.keys))
    yield (
        "read",
        [
            f"{counted(result.lines, 'line')}; keys: {used}"
            + (f"; ignored: {', '.join(ignored)}" if ignored else "")
        ],
    )
    reasons = [f"{counted(number, 'line')}: {what}" for what, number in reader.left_out.most_common()]
    for lead, items in (("left out", reasons), ("unread", reader.unreadable), ("order", reader.doubts[:1])):
        yield lead, items[:2] + ([f"and {len(items) - 2:,} more; see --show-steps"] if len(items) > 2 else [])
