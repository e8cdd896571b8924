"""A run as plain text, for a traceback or a log."""

from __future__ import annotations

import random
from typing import TYPE_CHECKING

from everyway.support.glyphs import has_symbols, runner_encoding

if TYPE_CHECKING:
    from everyway.counterexamples.trace import Trace

COLUMNS = 72
"""Leaves room for pytest's prefix in 80 columns."""


def plain_diagram(trace: Trace, message: str = "") -> str:
    """Return a run as ``everyway check`` prints it. Its caption is left out if the ``message`` above it has that."""
    state = random.getstate()
    from everyway.counterexamples.terminal import Caption, TerminalDiagram

    random.setstate(state)  # importing rich draws a number, which would change those of later tests
    encoding = runner_encoding()
    ascii_only = not has_symbols(encoding)
    is_told = trace.sentence.rstrip(".").lower() in message.lower()
    caption = Caption("" if is_told else trace.with_faults(trace.sentence))
    return TerminalDiagram(trace, COLUMNS, ascii_only, encoding=encoding, caption=caption).as_text().rstrip()
