"""Decides what ``everyway resume`` may run. A checkpoint folder is untrusted input.

A file that it names is run, read or written only if the user also names it, or confirms. By itself, the folder can
select only a library model, shipped promises and the options of its check.
"""

import os
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import typer
from attrs import Factory, frozen

from everyway.explorer.resolvers.promises import SHIPPED, may_name_a_module, names_a_module
from everyway.explorer.resolvers.targets import split_target
from everyway.language import UsageError
from everyway.language.transition_system import TransitionSystem
from everyway.support.catalogue import library_name
from everyway.support.printable import printable
from everyway.support.shell import command_line
from everyway.support.spelling import is_python_file


@frozen(eq=False, repr=False)
class Resumption:
    """What ``everyway resume`` passes to ``everyway check``."""

    kept: Path
    """The folder of the checkpoint."""
    place: str
    """The working directory of the original command."""
    given: str
    """The model that was named on the command line; empty if none was."""
    given_promises: tuple[str, ...] = ()
    """The files and modules of promises that were named on the command line."""
    is_single_check: bool = False
    """Whether the folder holds a single check. That stays one, whatever its options select in this release."""
    _confirmed: set[str] = Factory(set)
    """The code that the user has agreed to run."""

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
        self._confirm(model, resume_command(self.kept, model, self.given_promises))
        return model

    def located_promises(self, stored: Sequence[str]) -> list[str]:
        """Return the stored words of ``--invariant`` for the current directory. A given file replaces its namesake."""
        given = {Path(place).name: place for place in self.given_promises}
        located = []
        for word in stored:
            place, _ = split_target(word)
            found = (
                given.get(Path(place).name, str(Path(self.place, place))) if is_python_file(place) else place
            )
            located.append(found + word.removeprefix(place))
        return located

    def confirm_promises(self, words: Sequence[str], model: TransitionSystem, command: str) -> None:
        """Raise ``UsageError``, which suggests the command, unless the user agrees to import what the words name."""
        for place in _untrusted_places([word for word in words if names_a_module(model, word)]):
            if place not in self.given_promises:
                self._confirm(place, command)

    def _confirm(self, code: str, command: str) -> None:
        if code in self._confirmed:
            return
        where = "" if _is_file(code) else f", from {self.place}"
        if not is_interactive():
            raise UsageError(
                f"{self.kept} holds a check of {code}{where}, which is code that would be run. If you trust it, name "
                f"it:\n{command}"
            )
        typer.echo(printable(f"{self.kept} holds a check of {code}{where}."), err=True)
        try:
            is_trusted = typer.confirm("Run this code?", err=True)
        except typer.Abort:  # Ctrl-C
            is_trusted = False
        if not is_trusted:
            raise UsageError("the check was not resumed, and no code was run.")
        self._confirmed.add(code)
        if os.path.isdir(self.place):
            os.chdir(self.place)  # the code may read files by relative paths


def _is_file(model: str) -> bool:
    return is_python_file(model.rpartition(":")[0]) or is_python_file(model)


def _untrusted_places(promises: Sequence[str]) -> list[str]:
    """Return the files and modules in some words of ``--invariant``, except the shipped modules."""
    places = dict.fromkeys(split_target(word)[0] for word in promises if may_name_a_module(word))
    return [place for place in places if place not in SHIPPED]


def resume_command(folder: Path, model: str, promises: Sequence[str] = ()) -> str:
    """Return the command that resumes a check. It names the model and the promises that are the user's code."""
    words = [] if library_name(model) else [model]
    for place in _untrusted_places(promises):
        words += ["-p", place]
    return command_line(["everyway", "resume", str(folder), *words])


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
