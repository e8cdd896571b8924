"""A run as the terminal shows it."""

from everyway.counterexamples.terminal import TerminalDiagram


def to_text(trace, width=80, ascii_only=False):
    """Return a trace as plain text without colours."""
    return TerminalDiagram(trace, width, ascii_only).as_text()
