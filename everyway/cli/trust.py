"""Decides what ``everyway resume`` may run. A checkpoint folder is untrusted input.

A file that it names is run, read or written only if the user also names it, or confirms. By itself, the folder can
select only a library model and the options of its check.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import typer
from attrs import frozen

from everyway.language import UsageError
from everyway.models.catalogue import library_name
from everyway.support.printable import printable
from everyway.support.shell import command_line
from everyway.support.spelling import is_python_file


@frozen
class Resumption:
    """What ``everyway resume`` passes to ``everyway check``."""

    kept: Path
    """The folder of the checkpoint."""
    place: str
    """The working directory of the original command."""
    given: str
    """The model that was named on the command line; empty if none was."""

    def located(self, named: str) -> str:
        """Return the model argument for the current directory, given the one stored in the checkpoint."""
        return self.given or (str(Path(self.place, named)) if _is_file(named) else named)

    def agreed(self, named: str) -> str:
        """Return the model to resume with, given the one stored in the checkpoint.

        Raises ``UsageError`` if it is not a library model and the user does not agree to run it.
        """
        if self.given or library_name(named):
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
            raise UsageError("the check was not resumed, and no code was run.")
        if os.path.isdir(self.place):
            os.chdir(self.place)  # the model may read files by relative paths
        return model


def _is_file(model: str) -> bool:
    return is_python_file(model.rpartition(":")[0]) or is_python_file(model)


def resume_command(folder: Path, model: str) -> str:
    """Return the command that resumes a check. It names the model unless that is a library model."""
    return command_line(["everyway", "resume", str(folder), *([] if library_name(model) else [model])])


@contextmanager
def suggesting_resume(command: str) -> Iterator[None]:
    """Add the resume command to the error for a checkpoint folder that is already in use."""
    if not command:
        yield
        return
    from everyway.explorer.provenance.provenance import FolderInUseError

    try:
        yield
    except FolderInUseError as error:
        raise FolderInUseError(error.folder, error.problem, command) from None


def is_interactive() -> bool:
    """Return whether stdin and stderr are terminals, so that the user can be prompted."""
    return sys.stdin.isatty() and sys.stderr.isatty()
