"""The command line: ``everyway list``, ``show``, ``check``, ``simulate``, ``claims``, ``prove``, ``timing`` and others.

``program.py`` has the list of all commands. Those of this folder have files of their own, named after them; those about
proofs and claims stand with what they command. ``command.py`` makes a command of a function, ``options.py`` has the
options that it may take, ``preparation.py`` makes of their words what is asked of which system: ``target.py`` finds the
model that is meant, and ``parameters.py`` reads the options that it brings along. ``summary.py`` prints a report and
``description.py`` a model, ``progress.py`` shows a running search and ``interruption.py`` ends it.
"""

from __future__ import annotations

import gc
import io
import os
import signal
import sys
import warnings
from typing import Any


def main() -> None:
    """Run the command line; the entry point of the program ``everyway``."""
    from everyway.explorer.memory import reduced_gc

    with reduced_gc():  # also while modules are loaded, which makes many objects that stay
        try:
            _run()
        finally:
            gc.freeze()  # what is left ends with the program; to look through it again takes a tenth of a small check


def _show_deprecations() -> None:
    """Print everyway's deprecation warnings, which Python hides outside ``__main__``, as one line each."""
    if sys.warnoptions:
        return
    warnings.filterwarnings("default", message=r".* is deprecated: ", category=DeprecationWarning)
    default_format = warnings.formatwarning

    def format_warning(message: Warning | str, category: type[Warning], *place: Any, **more: Any) -> str:
        if category is DeprecationWarning:
            return f"warning: {message}\n"
        return default_format(message, category, *place, **more)

    warnings.formatwarning = format_warning


def _run() -> None:
    from everyway.api.signals import interrupt

    from .program import app
    from .terminal import discard_output

    # NumPy's linear algebra is hardly used here, and to start its threads takes a sixth of the time of a small check.
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
    if signal.getsignal(signal.SIGTERM) is signal.SIG_DFL:  # not if whoever started us ignores it
        signal.signal(signal.SIGTERM, interrupt)
    if (
        sys.platform == "win32"
    ):  # Ctrl-Break is the only signal that one can send to a single child process there
        signal.signal(signal.SIGBREAK, lambda *_: signal.raise_signal(signal.SIGINT))
    _show_deprecations()
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(
                errors="replace"
            )  # a model's own words may be in characters that it cannot show
    if sys.stdout is None:  # as in `everyway check 2pc >&-`, where only the exit code is wanted
        sys.stdout = open(os.devnull, "w", encoding="utf-8")  # noqa: SIM115
    try:
        app()
    finally:
        try:
            sys.stdout.flush()
        except BrokenPipeError:  # as in `everyway list | head -1`
            sys.exit(discard_output())
