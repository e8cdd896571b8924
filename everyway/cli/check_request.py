"""What ``everyway check`` hands to a single check or to the automatic search."""

from pathlib import Path
from typing import Any

from attrs import frozen

from everyway.api.frontier import ClimbOptions

from .automatic_options import GivenOptions
from .options import PictureOptions, ReportOptions


@frozen(eq=False, repr=False)
class Checkpointing:
    """Where a search is saved, and how it is resumed."""

    folder: Path | None
    resumes: bool
    """Whether the search continues from the folder."""
    stored_request: dict[str, Any]
    """The command's arguments and working directory."""
    resume_command: str
    """Empty without a folder."""


@frozen(eq=False, repr=False)
class CheckRequest:
    """The model, and the options that both kinds of search take."""

    subject: Any
    """The model, constructed with its parameters."""
    model_words: list[str]
    """The model and its variant, as they are named in a suggested command."""
    properties: list[str]
    """The promises that were named; empty for all."""
    options: ClimbOptions
    """The faults and the other options of every check."""
    max_memory: int | None
    strict: bool
    checkpointing: Checkpointing
    pictures: PictureOptions
    pages: list[Path]
    report: ReportOptions
    given: GivenOptions
    words: list[str]
    """The command's arguments."""
