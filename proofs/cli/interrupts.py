"""The message for a proof that Ctrl-C has ended without a report."""

from collections.abc import Iterator
from contextlib import contextmanager

import typer

from everyway.explorer.control.interrupts import is_interrupted


@contextmanager
def announcing_interrupt() -> Iterator[None]:
    """Print a line if an interrupt ends the block. ctypes may have turned it into another exception."""
    try:
        yield
    except BaseException as error:
        if isinstance(error, KeyboardInterrupt) or is_interrupted():
            typer.echo("interrupted: nothing is proved.", err=True)
        raise
