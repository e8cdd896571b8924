"""Runs the README's first check with an installed wheel, and then a search on each of the other kernels."""

import subprocess
import sys
import tempfile

CHECKS = [
    ("--diagram run.png", 1, b"P1 waits forever"),
    ("--property agreement --engine diagrams", 0, b"The promise holds"),
    ("--property agreement --reduce", 0, b"reduced states"),
    ("--variant timed --property agreement -v", 0, b"in the compiled engine"),
]

with tempfile.TemporaryDirectory() as folder:
    for options, exit_code, text in CHECKS:
        command = [sys.executable, "-I", "-m", "everyway", "check", "2pc", "--crashes", "1", *options.split()]
        done = subprocess.run(command, cwd=folder, stdout=subprocess.PIPE)
        sys.stdout.buffer.write(done.stdout)
        if done.returncode != exit_code or text not in done.stdout:
            sys.exit(f"{options}: expected {text} and exit code {exit_code}, got {done.returncode}")
