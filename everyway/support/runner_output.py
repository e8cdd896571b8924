"""Output through a test runner. It bypasses the log, which the project under test may have switched off."""

from collections.abc import Callable

printers: list[Callable[[str], None]] = []
"""For each pytest session that is running, innermost last: a function that prints a note at once."""
