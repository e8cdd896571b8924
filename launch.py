#!/usr/bin/env python3
"""Run everyway from a clone. What a command needs is installed in .venv on first use.

python3 launch.py check 2pc --crashes 1   any everyway command; `help` lists them
python3 launch.py test [ARGUMENT...]      pytest: the core tests, or the files named
python3 launch.py install [EXTRA...]      only install, with extras such as pdf or dev
"""

# Python 3.6 must be able to parse this file, so that it reaches the version check.
import contextlib
import hashlib
import json
import os
import shutil
import signal
import subprocess
import sys
import threading
import time
import traceback
from pathlib import Path

if sys.version_info < (3, 15):
    print(
        f"error: everyway needs Python 3.15 or newer, and this is {sys.version.split()[0]}.", file=sys.stderr
    )
    print("Run this file with a newer Python, for example: python3.15 launch.py", file=sys.stderr)
    sys.exit(2)

from collections.abc import Iterator
from typing import Any

import tomllib

ROOT = Path(__file__).resolve().parent
ENVIRONMENTS = (".venv", ".venv-everyway")
"""The second is used if the first exists and was not created here."""
MARKER = "everyway-launcher.lock"
"""Marks an environment as created here. It is locked during an installation."""
STATE = "everyway-launcher.json"
BUILD_INPUTS = ("pyproject.toml", "setup.py", "explorer/engines/**/*.[ch]", "everyway/live/shim.c")
"""Patterns of the files that the installation depends on."""
PROGRESS = "everyway-launcher.progress"
"""The file in which setup.py lists the steps of the build."""
PROGRESS_POLL_SECONDS = 0.5
MAX_SILENT_SECONDS = 30
MAX_TEST_PROCESSES = 8


class SetupError(Exception):
    """The environment cannot be set up. The message says what to do."""


def report(message: str) -> None:
    """Print progress on stderr: stdout belongs to the command."""
    print(message, file=sys.stderr, flush=True)


def succeeds(*command: str | Path, quiet: bool = False) -> bool:
    """Run a command, and return whether it succeeded. Unless ``quiet``, a failure prints its output on stderr."""
    # With these variables an installer would count packages outside the environment as installed.
    variables = {
        name: value for name, value in os.environ.items() if name not in ("PYTHONPATH", "PYTHONHOME")
    }
    try:
        done = subprocess.run(
            command,
            cwd=ROOT,
            env=variables,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            errors="replace",
        )
    except OSError:
        return False
    if done.returncode < 0 and not quiet:  # killed by a signal
        raise KeyboardInterrupt
    if done.returncode > 0 and not quiet:
        report(done.stdout.rstrip())
    return done.returncode == 0


def program(environment: Path, name: str) -> Path:
    """Return the path of a program in an environment."""
    return environment / (f"Scripts/{name}.exe" if sys.platform == "win32" else f"bin/{name}")


def choose_environment() -> Path:
    """Return the environment that was created here, or else a free place for one."""
    folders = [ROOT / name for name in ENVIRONMENTS]
    for folder in folders:
        if (folder / MARKER).exists():
            return folder
    for folder in folders:
        if not os.path.lexists(folder) or (folder.is_dir() and not any(folder.iterdir())):
            return folder
        report(f"Leaving {folder.name} as it is, because launch.py did not create it.")
    raise SetupError(f"there is no place for an environment in {ROOT}. Rename {' or '.join(ENVIRONMENTS)}.")


@contextlib.contextmanager
def locked(environment: Path) -> Iterator[None]:
    """Wait until no other launcher is installing. The system releases the lock if this process is killed."""
    environment.mkdir(exist_ok=True)
    with open(environment / MARKER, "ab") as file:
        if not try_lock(file.fileno()):
            report(f"Waiting for another launch.py that is installing in {environment.name} ...")
            while not try_lock(file.fileno()):
                time.sleep(0.2)
        yield


def try_lock(descriptor: int) -> bool:
    """Lock a file; return False if another process holds the lock."""
    try:
        if sys.platform == "win32":
            import msvcrt

            msvcrt.locking(descriptor, msvcrt.LK_NBLCK, 1)
        else:
            import fcntl

            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except (BlockingIOError, PermissionError):
        return False
    return True


def read_state(environment: Path) -> dict[str, Any]:
    """Return what is known about an environment; nothing if its creation did not finish.

    ``extras`` are installed, from the build inputs with this ``digest``. ``dirty`` means that an installer did not
    finish, so that a package may be incomplete.
    """
    try:
        return dict(json.loads((environment / STATE).read_bytes()))
    except (OSError, ValueError, TypeError):
        return {}


def write_state(environment: Path, *, digest: str | None, extras: set[str], dirty: bool) -> None:
    """Replace the state atomically."""
    draft = environment / f"{STATE}.part"
    draft.write_text(
        json.dumps({"digest": digest, "extras": sorted(extras), "dirty": dirty}), encoding="utf-8"
    )
    draft.replace(environment / STATE)


def build_digest() -> str:
    """Return a digest of all that requires a new installation when it changes, including the clone's path."""
    files = [path for pattern in BUILD_INPUTS for path in sorted(ROOT.glob(pattern))]
    inputs = [os.fsencode(ROOT), *(path.read_bytes() for path in files)]
    return hashlib.sha256(b"\0".join(inputs)).hexdigest()


def has_kernels() -> bool:
    """Return whether each kernel has been compiled."""
    return all(any(source.parent.glob("_kernel.*")) for source in ROOT.glob("explorer/engines/**/kernel.c"))


def is_ready(environment: Path, extras: set[str]) -> bool:
    """Return whether everyway is installed with these extras, and up to date."""
    state = read_state(environment)
    return (
        state.get("digest") == build_digest()
        and extras <= set(state["extras"])
        and all(program(environment, name).exists() for name in ("python", "everyway"))
        and has_kernels()
    )


def is_supported(python: Path) -> bool:
    """Return whether a Python starts and is new enough."""
    return succeeds(python, "-c", "import sys; sys.exit(sys.version_info < (3, 15))", quiet=True)


def create(environment: Path) -> None:
    """Create an environment without packages, in place of any unfinished, broken or outdated one."""
    (environment / STATE).unlink(missing_ok=True)
    for entry in environment.iterdir():
        if entry.is_dir() and not entry.is_symlink():
            shutil.rmtree(entry)
        elif entry.name != MARKER:
            entry.unlink()
    if not (
        succeeds(sys.executable, "-m", "venv", "--without-pip", environment, quiet=True)
        or succeeds("uv", "venv", "--quiet", "--allow-existing", "--python", sys.executable, environment)
    ):
        raise SetupError(
            f"`{sys.executable} -m venv` does not work. Install Python's venv module "
            "(Debian and Ubuntu: apt install python3-venv) or uv, and run this command again."
        )


def add_pip(python: Path) -> None:
    """Install pip in an environment. Debian's Python lacks ensurepip, but may have a pip of its own."""
    if not (
        succeeds(python, "-m", "pip", "install", "--help", quiet=True)
        or succeeds(python, "-m", "ensurepip", "--default-pip", quiet=True)
        or succeeds(sys.executable, "-m", "pip", "--python", python, "install", "pip", quiet=True)
    ):
        raise SetupError(
            "pip cannot be installed, because Python's ensurepip module is missing or does not work. Install it "
            "(Debian and Ubuntu: apt install python3-venv) or uv, and run this command again."
        )


def install(python: Path, extras: set[str], *, repair: bool) -> None:
    """Install the clone in editable mode. ``repair`` overwrites every package.

    The newest z3 has no wheel for some systems, such as Debian 12 on Arm. An older wheel saves its long compilation.
    """
    target = ["--editable", f".[{','.join(sorted(extras))}]" if extras else "."]
    if shutil.which("uv"):
        # uv does not notice a change of the kernel's source. pip is included for users who add a package by hand.
        again = ["--reinstall"] if repair else ["--reinstall-package", "everyway"]
        if succeeds(
            "uv", "pip", "install", "--python", python, *again, *target, "pip", "--only-binary=z3-solver"
        ):
            return
        report("uv failed; trying pip ...")  # uv ignores pip's settings for mirrors and certificates
    add_pip(python)
    again = ["--ignore-installed"] if repair else []
    options = ["--disable-pip-version-check", "--no-compile", "--prefer-binary", *again]
    if not succeeds(python, "-m", "pip", "install", *options, *target):
        raise SetupError("the installation failed; the reason is above. Fix it, and run this command again.")


def compile_bytecode(environment: Path) -> None:
    """Compile the modules of the clone and of its dependencies.

    Under ``PYTHONDONTWRITEBYTECODE``, each command would otherwise compile them again. A failure only costs that time.
    """
    folders = [environment, *(path.parent for path in sorted(ROOT.glob("*/__init__.py")))]
    unused = r"site-packages[/\\].*[/\\]tests[/\\]"  # half of NumPy and SciPy
    options = ["-qq", "-j", "0", "-x", unused]
    succeeds(program(environment, "python"), "-m", "compileall", *options, *folders, quiet=True)


def has_compiler() -> bool:
    """Return whether one of the compilers that setup.py tries is on the path."""
    return any(shutil.which(name) for name in [*os.environ.get("CC", "").split()[:1], "cc", "gcc", "clang"])


@contextlib.contextmanager
def showing_progress(environment: Path) -> Iterator[None]:
    """Print each step of the build once, and the elapsed time after a long silence."""
    path, is_done = environment / PROGRESS, threading.Event()

    def show() -> None:
        shown: set[str] = set()  # an installer runs setup.py several times
        started = last_shown = time.monotonic()
        is_last = False
        while not is_last:
            is_last = is_done.wait(PROGRESS_POLL_SECONDS)
            now = time.monotonic()
            *steps, _unfinished = path.read_text("utf-8").split("\n")
            for step in steps:
                if step not in shown:
                    shown.add(step)
                    report(f"  {step} ...")
                    last_shown = now
            if now - last_shown >= MAX_SILENT_SECONDS:
                minutes, seconds = divmod(int(now - started), 60)
                report(f"  still working, after {minutes}:{seconds:02} ...")
                last_shown = now

    path.write_bytes(b"")
    os.environ["EVERYWAY_LAUNCHER_PROGRESS"] = str(path)
    thread = threading.Thread(target=show, daemon=True)
    thread.start()
    try:
        yield
    finally:
        is_done.set()
        thread.join()
        del os.environ["EVERYWAY_LAUNCHER_PROGRESS"]
        path.unlink()


def set_up(extras: set[str]) -> Path:
    """Return an environment in which everyway is installed with these extras, and with those that it had."""
    environment = choose_environment()
    if is_ready(environment, extras):
        return environment
    known = set(
        tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]["optional-dependencies"]
    )
    if extras - known:
        raise SetupError(
            f"there is no extra {min(extras - known)!r}. Choose from: {', '.join(sorted(known))}."
        )
    with locked(environment):
        if is_ready(environment, extras):  # another launcher has installed it
            return environment
        python, state, digest = program(environment, "python"), read_state(environment), build_digest()
        installed = set(state.get("extras", [])) & known
        if not state or not is_supported(python):
            create(environment)
            state = {}
        wanted = extras | installed
        with_extras = f" with {', '.join(sorted(wanted))}" if wanted else ""
        if has_compiler() or (state.get("digest") == digest and has_kernels()):
            report(f"Installing everyway{with_extras} in {environment.name} (a minute or two) ...")
        else:
            report(f"Installing everyway{with_extras} in {environment.name} ...")
            report("There is no C compiler, so one is downloaded. That can take ten minutes.")
        write_state(environment, digest=None, extras=installed, dirty=True)
        try:
            with showing_progress(environment):
                install(python, wanted, repair=state.get("dirty", False))
                compile_bytecode(environment)
        except SetupError:
            # What worked before still does: a failed download of an extra must not block other commands.
            write_state(environment, digest=state.get("digest"), extras=installed, dirty=True)
            raise
        write_state(environment, digest=digest, extras=wanted, dirty=False)
    return environment


def execute(command: list[str]) -> int:
    """Hand over to a command, so that it receives the signals and decides the exit code."""
    if sys.platform != "win32":
        os.execv(command[0], command)
    signal.signal(signal.SIGINT, lambda *_: None)  # the console sends Ctrl-C to the command too
    return subprocess.run(command).returncode


def count_test_processes() -> int:
    """Return the number of processes on which to run the tests."""
    # `-n auto` would count physical cores, including those that this process may not use.
    return min(os.process_cpu_count() or 1, MAX_TEST_PROCESSES)


def main(arguments: list[str]) -> int:
    """Set up what the command needs and run it; return the exit code."""
    if not arguments or arguments[0] in ("-h", "--help"):
        print(__doc__, end="")
        return 0
    name, *rest = arguments
    if name == "install":
        set_up({extra for word in rest for extra in word.split(",")})
        return 0
    if name == "test":
        pytest = str(program(set_up({"test"}), "pytest"))
        if any(os.path.exists(word.partition("::")[0]) for word in rest):
            return execute([pytest, *rest])
        os.chdir(ROOT)
        return execute([pytest, "-n", str(count_test_processes()), *rest])
    everyway = str(program(set_up({"mcp"} if name == "mcp" else set()), "everyway"))
    return execute([everyway, *([*rest, "--help"] if name == "help" else arguments)])


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except (SetupError, OSError, tomllib.TOMLDecodeError) as error:
        report(f"error: {'pyproject.toml: ' if isinstance(error, tomllib.TOMLDecodeError) else ''}{error}")
        sys.exit(2)
    except KeyboardInterrupt:
        report("\nThe installation was interrupted. Run the same command again to finish it.")
        sys.exit(130)
    except Exception:  # Python would exit with 1, which means a violation
        traceback.print_exc()
        sys.exit(2)
