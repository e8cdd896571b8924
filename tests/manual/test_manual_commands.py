"""Every command in the manual runs, and gives the verdict, figures and output that the text states for it.

Each page has a file in ``expected/``, with a line for each of its commands, in the order of the page:

    1 check 2pc --crashes 1 => non-blocking

The line has the exit code and the command. After ``=>`` come the violated promises, which a lesson must list.
"""

import os
import re
import shlex
import subprocess
import sys
from collections.abc import Collection, Iterator
from contextlib import chdir, contextmanager
from pathlib import Path
from unittest import mock

import pytest
from attrs import frozen
from testkit.random_cases import CAMPAIGN
from typer.testing import CliRunner

from everyway.cli.program import app
from everyway.docs.listings import apply_listing
from everyway.language import FAULT_KINDS

ROOT = Path(__file__).resolve().parents[2]
GENERATED = {"api.md", "options.md", "claims.md", "library.md"}
TRANSLATED = {"classics.zh.md", "change-a-rule.zh.md"}
"""``test_documentation.py`` checks that these have the commands of their originals."""
README = ROOT / "README.md"
LESSONS = ROOT / "docs/learn/classics.md"
PAGES = [
    README,
    *sorted(page for page in ROOT.glob("docs/**/*.md") if page.name not in GENERATED | TRANSLATED),
]
WITHOUT_NOTICES = {
    README,
    LESSONS,
    *(ROOT / f"docs/learn/{name}.md" for name in ("tutorial", "functions", "results")),
}
PAGES_WITH_LONG_SEARCHES = {"classics.md", "proofs.md", "theories.md", "time.md"}
COPIED_FILES = {"change-a-rule.md": ROOT / "models/two_phase_commit.py"}
"""The file that a page tells its reader to copy, and then edits."""
NOTICE = re.compile(r"^notice", re.M)
BLOCK = re.compile(r"^```(\w*)\n(.*?)^```\n", re.S | re.M)
INLINE = re.compile(r"`(everyway [^`]+)`")
PLACEHOLDER = re.compile(r"\b(?:MODEL|DIR|NAME|FILE|LOG|COMMAND)\b|\.\.\.|dask://")
NEEDS_A_CLIENT = {"explore", "mcp"}
NEEDS_NO_ARGUMENT = {"list", "learn", "doctor"}
SMALLER = {
    "--managers 10": "--managers 4",
    "--stations 16": "--stations 4",
    "multi-paxos --crashes any": "multi-paxos --acceptors 1 --crashes any",  # in full in test_reduce_route.py
}
"""Commands that only illustrate options run on a smaller instance."""
SHORT_LIMITS = {"check": "--max-work 1", "compare": "--max-work 0.5", "strength": "--within 2s"}
"""Where the exit code depends on how far a search gets, its limit is work, which is the same on every machine."""
ENVIRONMENT = {"COLUMNS": "80", "TERMINAL_WIDTH": "80", "NO_COLOR": "1", "PYTHONUTF8": "1"}
BOUNDS = re.compile(
    r" --(?!variant|report|diagram|graph|json|brief|within|on\b|property|strict|checkpoint)\w"
)


@frozen
class Command:
    words: str
    code: str
    """The Python examples that precede it on its page."""
    claim: str = ""
    """The rest of its sentence, or its comment."""
    output: tuple[str, ...] = ()


def console_commands(block: str, code: str) -> Iterator[Command]:
    block = block.replace("\\\n", " ")
    if block.startswith("$ "):
        for session in block.removeprefix("$ ").split("\n$ "):
            words, *output = session.splitlines()
            yield Command(words, code, output=tuple(output))
    else:
        for line in block.splitlines():
            words, _, comment = line.partition("#")
            yield Command(words.strip(), code, comment)


def inline_commands(text: str, code: str) -> Iterator[Command]:
    _, *parts = INLINE.split(text)
    for words, rest in zip(parts[::2], parts[1::2], strict=True):
        yield Command(" ".join(words.split()), code, re.split(r"[.:]\s|\|\n", rest)[0])


def commands(page: Path) -> list[Command]:
    found = []
    code = COPIED_FILES[page.name].read_text(encoding="utf-8") if page.name in COPIED_FILES else ""
    parts = BLOCK.split(page.read_text(encoding="utf-8"))
    for text, language, block in zip(parts[::3], [*parts[1::3], ""], [*parts[2::3], ""], strict=True):
        found += inline_commands(text, code)
        if language in ("python", "diff"):
            code = apply_listing(code, language, block)
        elif language == "console":
            found += console_commands(block, code)
    return [command for command in found if is_complete(command)]


def is_complete(command: Command) -> bool:
    """Return whether a reader can type the command as it is, as opposed to a mention or a synopsis."""
    if not command.words.startswith("everyway ") or PLACEHOLDER.search(command.words):
        return False
    _, name, *arguments = command.words.split()
    has_target = bool(arguments) and not arguments[0].startswith("-")
    return name not in NEEDS_A_CLIENT and (has_target or name in NEEDS_NO_ARGUMENT)


def is_open_ended(words: str) -> bool:
    """Return whether a command searches for as long as it is allowed to."""
    name = words.split()[1]
    is_automatic = name == "check" and not BOUNDS.search(words)
    return is_automatic or name in ("compare", "strength")


def is_cut_short(command: Command) -> bool:
    """Return whether a command is open-ended, and the text says nothing that needs its whole search."""
    return is_open_ended(command.words) and not command.output and not re.search(r"\d", command.claim)


def run(command: Command, folder: Path) -> subprocess.CompletedProcess[str]:
    words = command.words
    for large, small in SMALLER.items():
        words = words.replace(large, small)
    if is_cut_short(command):
        words += f" --on 1 {SHORT_LIMITS[words.split()[1]]}"
    arguments = shlex.split(words)[1:]
    for position, argument in enumerate(arguments):
        file = argument.partition(":")[0]
        if "/" in file and (ROOT / file).exists():
            arguments[position] = str(ROOT / argument)
        elif file.endswith(".py") and arguments[position - 1] != "--as-test":
            (folder / file).write_text(command.code, encoding="utf-8")
    if "--on mpi" in words:  # it starts itself again under mpiexec
        return subprocess.run(
            [sys.executable, "-m", "everyway", *arguments],
            cwd=folder,
            env=os.environ | ENVIRONMENT,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            encoding="utf-8",
        )
    with working_in(folder):
        result = CliRunner().invoke(app, arguments, env=ENVIRONMENT, catch_exceptions=False)
    return subprocess.CompletedProcess(arguments, result.exit_code, result.stdout, result.stderr)


_results: dict[tuple[str, bool], subprocess.CompletedProcess[str]] = {}


def run_once(command: Command, folder: Path) -> subprocess.CompletedProcess[str]:
    """Run a command that names no file, unless another page has it too."""
    key = command.words, is_cut_short(command)
    if key not in _results:
        _results[key] = run(command, folder)
    return _results[key]


@contextmanager
def working_in(folder: Path) -> Iterator[None]:
    """Change the working directory, and forget afterwards what was imported from it, as a new process would."""
    with chdir(folder), mock.patch.object(sys, "path", [*sys.path]):
        try:
            yield
        finally:
            for name, module in list(sys.modules.items()):
                if Path(getattr(module, "__dict__", {}).get("__file__") or "/").is_relative_to(folder):
                    del sys.modules[name]


@frozen
class Expectation:
    exit_code: int
    words: str
    violated: frozenset[str]


def expectations_file(page: Path) -> Path:
    return Path(__file__).parent / "expected" / page.relative_to(ROOT).with_suffix(".txt")


def expectations(page: Path) -> list[Expectation]:
    file = expectations_file(page)
    found = []
    for line in file.read_text(encoding="utf-8").splitlines() if file.exists() else []:
        command, _, promises = line.partition(" => ")
        exit_code, words = command.split(maxsplit=1)
        violated = frozenset(promises.split(", ") if promises else [])
        found.append(Expectation(int(exit_code), f"everyway {words}", violated))
    return found


def violated_promises(output: str) -> set[str]:
    """Return the promises that the output of ``check`` or of ``claims`` calls violated."""
    checked = re.findall(r"^✗ ([^:\n]+):", output, re.M)
    claimed = re.findall(r" breaks “([^”]+)”", " ".join(output.split()))
    return {*checked, *claimed}


def exit_codes_that_fit_the_text(command: Command) -> set[int]:
    if shown := re.search(r'"exit_code": (\d)', "".join(command.output)):
        return {int(shown[1])}
    if re.search(r"\b(violated|refute[ds]|not proved)\b", command.claim):
        return {1}
    if re.search(r"\b(holds|prove[ds])\b", command.claim):
        return {0}
    return {0, 1, 3}


def each_page(*, in_campaign: Collection[str] = ()) -> pytest.MarkDecorator:
    """Return the mark that runs a test on each page with commands, and leaves the named pages to the campaign."""
    cases = [
        pytest.param(
            page, id=page.relative_to(ROOT).as_posix(), marks=CAMPAIGN if page.name in in_campaign else ()
        )
        for page in PAGES
        if commands(page)
    ]
    return pytest.mark.parametrize("page", cases)


@each_page()
def test_every_command_has_an_exit_code_that_fits_the_text(page: Path) -> None:
    on_the_page = [" ".join(command.words.split()) for command in commands(page)]
    listed = [expected.words for expected in expectations(page)]
    assert listed == on_the_page, f"update {expectations_file(page)}"
    for command, expected in zip(commands(page), expectations(page), strict=True):
        assert expected.exit_code in exit_codes_that_fit_the_text(command), command.words


@pytest.mark.slow
@each_page(in_campaign=PAGES_WITH_LONG_SEARCHES)
def test_the_commands_of_a_page_do_what_it_says(page: Path, tmp_path: Path) -> None:
    for command, expected in zip(commands(page), expectations(page), strict=True):
        if "--on mpi" in command.words:
            pytest.importorskip("mpi4py")
        done = run(command, tmp_path) if "." in command.words else run_once(command, tmp_path)
        context = f"{command.words}\n{done.stdout}{done.stderr}"
        assert done.returncode == expected.exit_code, context
        if expected.violated or page == LESSONS:
            assert violated_promises(done.stdout) == expected.violated, context
        if page in WITHOUT_NOTICES:
            assert not NOTICE.search(done.stdout), context
        printed = " ".join(done.stdout.split())
        for figure in re.findall(r"\d[\d,]* (?:states|steps|zones)", " ".join(command.claim.split())):
            assert re.search(rf"(?<![\d,]){figure}", printed), context
        for line in command.output:
            for piece in line.split("..."):
                assert " ".join(piece.split()) in printed, context


@pytest.mark.slow
def test_the_first_check_of_the_readme_and_those_of_its_table_fail_without_a_notice(tmp_path: Path) -> None:
    checks = re.findall(r"(?:launch\.py |\| `)(check [^`\n]+)", README.read_text(encoding="utf-8"))
    assert checks
    for words in checks:
        done = run_once(Command(f"everyway {words}", ""), tmp_path)
        assert (done.returncode, NOTICE.search(done.stdout)) == (1, None), f"{words}\n{done.stdout}"


def test_each_remedy_holds_under_the_faults_of_its_statement() -> None:
    exit_codes = {expected.words: expected.exit_code for expected in expectations(LESSONS)}
    kinds_of_faults = re.compile(rf"--({'|'.join(FAULT_KINDS)}) [1-9]")
    statements = [text.partition("\n## ")[0] for text in LESSONS.read_text(encoding="utf-8").split("\n> ")]
    remedied = [statement.split("**Remedy:**") for statement in statements if "**Remedy:**" in statement]
    assert remedied
    for failure, remedy in remedied:
        _, block = BLOCK.findall(remedy)[0]
        assert {exit_codes[words] for words in block.splitlines()} == {0}, block
        assert set(kinds_of_faults.findall(block)) == set(kinds_of_faults.findall(failure)), block


def test_commands_are_found_in_text_tables_and_blocks(tmp_path: Path) -> None:
    page = tmp_path / "page.md"
    page.write_text(
        "`everyway check MODEL` is a synopsis, and `everyway check` a mention.\n"
        "```python\nx = 1\n```\n"
        "`everyway check a.py` holds in 3 states. More text.\n"
        "| `everyway check 2pc` | violated |\n"
        "```console\n$ everyway show 2pc\nroles\n```\n"
    )
    assert commands(page) == [
        Command("everyway check a.py", "x = 1\n\n", " holds in 3 states"),
        Command("everyway check 2pc", "x = 1\n\n", " | violated "),
        Command("everyway show 2pc", "x = 1\n\n", output=("roles",)),
    ]
