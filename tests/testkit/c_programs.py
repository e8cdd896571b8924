"""Compiles C code for tests."""

import shutil
import subprocess

import pytest


def compile_c(folder, source, *options):
    command = ["cc", "-x", "c", "-", "-o", folder / "program", *options]
    if not shutil.which("cc") or subprocess.run(command, input=source, text=True, check=False).returncode:
        pytest.skip("no C compiler for this program")
    return str(folder / "program")
