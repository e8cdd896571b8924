"""Runs a design as a user would, reads a piece of advice from the output, and follows it."""

import itertools
import logging
import re
import shlex
import warnings
from pathlib import Path
from unittest import mock

from attrs import evolve, frozen
from typer.testing import CliRunner

from everyway import testing
from everyway.cli.program import app

FOLDER = Path(__file__).parent
HOLDS, VIOLATED, REFUSED, UNDECIDED = range(4)
"""The exit codes."""
QUICK_SEARCH = "--quick --on=1 --max-work=0.5"
_file_numbers = itertools.count()


@frozen
class Use:
    """What a user types and edits. The model is a subclass ``Design`` of one member of a pair."""

    command: str = ""
    """A command of everyway without its model, or an assertion such as ``assert_holds(crashes=1)``."""
    options: str = ""
    """Further options of the command, or keywords of the assertion."""
    body: str = ""
    """Lines of the class ``Design``. A later one overrides an earlier one."""
    edits: tuple[tuple[str, str], ...] = ()
    """Texts of the file, each with its replacement."""

    def then(self, other):
        """Return this use with the changes of another. A new command discards the earlier options."""
        options = other.options if other.command else f"{self.options} {other.options}"
        body = f"{self.body}\n{other.body}"
        return Use(other.command or self.command, options, body, self.edits + other.edits)

    def filled(self, match):
        """Return this use with the groups of a match in place of ``\\1``, ``\\2`` and so on."""
        texts = {name: match.expand(getattr(self, name)) for name in ("command", "options", "body")}
        edits = tuple((match.expand(old), match.expand(new)) for old, new in self.edits)
        return evolve(self, **texts, edits=edits)


def run(design, member, use, folder):
    """Return the exit code for a class of a file such as "pairs/sweeper", and the output as one line."""
    lines = ["def promises(self):", "    return promises", *use.body.splitlines()]
    source = (FOLDER / f"{design}.py").read_text(encoding="utf-8")
    source = source.replace("from everyway import", "from everyway import *\nfrom everyway import", 1)
    source += f"\n\nclass Design({member}):\n" + "".join(f"    {line}\n" for line in lines)
    for old, new in use.edits:
        assert old in source
        source = source.replace(old, new)
    file = folder / f"advised_{next(_file_numbers)}.py"
    file.write_text(source, encoding="utf-8")
    route = _call_assertion if use.command.startswith("assert_") else _run_command
    code, text = route(f"{file}:Design", use)
    return code, " ".join(text.split())


def _run_command(model, use):
    name, *options = shlex.split(f"{use.command} {use.options}")
    result = CliRunner().invoke(app, [name, model, *options], catch_exceptions=False)
    return result.exit_code, result.output


def _call_assertion(model, use):
    name, given = re.fullmatch(r"(\w+)\((.*)\)", use.command).groups()
    keywords = eval(f"dict({given})") | eval(f"dict({use.options})")
    with warnings.catch_warnings(), mock.patch.object(logging.getLogger("everyway"), "warning") as warn:
        warnings.simplefilter("ignore")
        try:
            getattr(testing, name)(model, **keywords)
            code, text = HOLDS, ""
        except testing.CounterexampleFound as failure:
            code, text = (
                (UNDECIDED if failure.trace is None else VIOLATED),
                "\n".join([str(failure), *getattr(failure, "__notes__", ())]),
            )
    return code, "\n".join([*(call.args[0] for call in warn.call_args_list), text])
