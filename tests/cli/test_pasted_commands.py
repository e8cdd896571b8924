"""A shell reads a printed command as it was meant, at any width and in any encoding."""

import io
import subprocess
import sys

import pytest

from everyway.cli.summary import print_section
from everyway.cli.terminal import console
from everyway.support.shell import command_line

WORDS = ["check", "my 模型's 100%.py", "-p", "election-safety", "-p", "log matching", "--bound", "term ≤ 3"]


@pytest.mark.skipif(sys.platform == "win32", reason="it needs a POSIX shell")
@pytest.mark.parametrize("ascii_only", [False, True])
@pytest.mark.parametrize("width", [40, 100])
def test_a_command_in_a_section_can_be_pasted(width, ascii_only):
    screen = io.StringIO()
    out = console(screen, ascii_only=ascii_only)
    out.width = width
    print_section(out, "try", [command_line(["printf", r"%s\n", *WORDS])])
    pasted = screen.getvalue().removeprefix("try")
    assert pasted.isascii() == ascii_only
    assert subprocess.check_output(["sh"], input=pasted, encoding="utf-8").splitlines() == WORDS
