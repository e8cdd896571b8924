"""Trust: the folder of a checkpoint may come from anybody.

So nothing that it names is run, read or written unless whoever types the command names it as well, or agrees: it may
only say which model of the library to check, and how.
"""

from __future__ import annotations

import os
import shlex
import sys
from pathlib import Path

import typer
from attrs import frozen

from everyway.language import UsageError
from everyway.language.printable import printable
from everyway.language.spelling import is_python_file
from everyway.models.catalogue import PLACES


@frozen
class Resumption:
    """What ``everyway check`` must know of a check that it goes on with."""

    kept: Path
    """The folder of the checkpoint."""
    place: str
    """Where the check was started."""
    given: str
    """The model that was named on the command line; empty if none was."""

    def located(self, named: str) -> str:
        """Return the model as it is named from here, given the name that the folder has for it."""
        return self.given or (str(Path(self.place, named)) if _is_file(named) else named)

    def agreed(self, named: str) -> str:
        """Return the model to go on with, in place of the one that the folder names.

        Raises ``UsageError`` if that one is none of the library, and nobody agrees to run it.
        """
        if self.given or named.lower() in PLACES:
            return self.given or named
        model = self.located(named)
        where = "" if _is_file(named) else f", from {self.place}"
        if not is_interactive():
            raise UsageError(
                f"{self.kept} holds a check of {model}{where}, which is code that would be run. If you trust it, name "
                f"it:\n{resume_command(self.kept, model)}"
            )
        typer.echo(printable(f"{self.kept} holds a check of {model}{where}."), err=True)
        try:
            is_trusted = typer.confirm("Run this code?", err=True)
        except typer.Abort:  # Ctrl-C
            is_trusted = False
        if not is_trusted:
            raise UsageError("the check does not go on, and nothing was run.")
        if os.path.isdir(self.place):
            os.chdir(self.place)  # where the model found whatever it reads
        return model


def _is_file(model: str) -> bool:
    return is_python_file(model.rpartition(":")[0]) or is_python_file(model)


def resume_command(folder: Path, model: str) -> str:
    """Return the command that continues a check; it names the model, unless that is one of the library."""
    return shlex.join(["everyway", "resume", str(folder), *([] if model.lower() in PLACES else [model])])


def is_interactive() -> bool:
    """Return whether a question would be seen and answered."""
    return sys.stdin.isatty() and sys.stderr.isatty()
