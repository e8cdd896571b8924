"""Runs the README's example and commands, and the other main commands, with the packages of this Python."""

import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from importlib.util import find_spec
from pathlib import Path

HERE = Path(__file__).resolve().parent
COMMANDS = [
    # the module and its arguments, the exit code, text in its output, the optional package that it needs
    ("pytest test_transfer.py", 0, "1 passed", None),
    ("everyway check test_transfer.py --duplicates 1", 1, "violated in", None),
    ("everyway check large_model.py --crashes 0", 0, "148,176 states", None),
    ("everyway --help", 0, "simulate", None),
    ("everyway check --help", 0, "--crashes", None),
    ("everyway doctor", 0, "z3", None),
    ("everyway list", 0, "raft", None),
    ("everyway show 2pc", 0, "coordinator", None),
    ("everyway learn", 0, "@on(Commit)", None),
    ("everyway check no-such-model", 2, "no-such-model", None),
    ("everyway check 2pc --crashes 0 --json", 0, '"holds"', None),
    ("everyway check 2pc --crashes 1 --diagram a.png --graph b.svg --report c.html", 1, "violated in", None),
    ("everyway check 2pc --crashes 1 --diagram a.pdf", 1, "violated in", "typst"),
    ("everyway check 2pc --participants 3 --crashes 0 --checkpoint saved --max-states 20", 3, "resume", None),
    ("everyway resume saved --max-states 100000", 0, "All 5 promises hold", None),
    ("everyway conform 2pc --role participant", 0, "everyway-tests/1", None),
    ("everyway prove paxos --variant adopt-any", 1, "adopt-any", None),
    ("everyway prove --model 2pc -p agreement", 0, "proved for", None),
    ("everyway symbolic 2pc -p agreement --timeouts never", 0, "agreement", None),
    ("everyway timing 3pc --variant as-noted -p agreement", 0, "agreement", None),
]


def other_readme_commands(folder: Path) -> list[tuple[str, None, str, None]]:
    """Return the README's other commands, unless they name a file of the reader's. Any verdict is accepted."""
    text = (HERE.parent / "README.md").read_text(encoding="utf-8")
    blocks = "".join(re.findall(r"^```console\n(.*?)^```", text, re.S | re.M))
    lines = [*blocks.splitlines(), *re.findall(r"`([^`\n]+)`", text)]
    matches = [re.match(r"(?:everyway|python3 launch\.py) (\w+ [^#\s][^#]*)", line) for line in lines]
    found = [match[1].strip() for match in matches if match]
    listed = [command for command, *_ in COMMANDS]
    commands = []
    for arguments in dict.fromkeys(found):
        words = arguments.split()
        command = " ".join(["everyway", *words])
        is_for_the_launcher = words[0] in ("install", "test")
        needs_a_file = ".py" in words[1] and not (folder / words[1].partition(":")[0]).exists()
        if command not in listed and not is_for_the_launcher and not needs_a_file:
            commands.append((command, None, "", None))
    return commands


def main() -> int:
    """Run each command in an empty folder; return 1 if one of them fails."""
    failures = 0
    with tempfile.TemporaryDirectory() as folder:
        example = subprocess.check_output([sys.executable, HERE / "readme.py", "example"])
        Path(folder, "test_transfer.py").write_bytes(example)
        shutil.copy(HERE.parent / "tests/packaging/large_model.py", folder)
        for command, exit_code, text, package in [*COMMANDS, *other_readme_commands(Path(folder))]:
            if package and not find_spec(package):
                continue
            done = subprocess.run(
                [sys.executable, "-m", *shlex.split(command)],
                cwd=folder,
                env=os.environ | {"PYTHONIOENCODING": "utf-8"},
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                timeout=600,
            )
            output = done.stdout.decode("utf-8", "replace")
            expected = (0, 1) if exit_code is None else (exit_code,)
            passed = done.returncode in expected and text in output and "Traceback" not in output
            print(f"{'ok' if passed else 'FAILED':<7}{command}", flush=True)
            if not passed:
                failures += 1
                print(f"expected exit code {exit_code} and {text!r}; got {done.returncode} and:", flush=True)
                sys.stdout.buffer.write(done.stdout)
    return int(failures > 0)


if __name__ == "__main__":
    sys.exit(main())
