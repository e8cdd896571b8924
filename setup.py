"""Builds the package: maps the top-level folders to subpackages of ``everyway``, and compiles the C files."""

import os
import platform
import shlex
import shutil
import subprocess
import sys
import tempfile
import zlib
from pathlib import Path

from setuptools import Extension, find_packages, setup
from setuptools.command.bdist_wheel import bdist_wheel
from setuptools.command.build_ext import build_ext
from setuptools.errors import CompileError

FOLDERS = ("language", "models", "explorer", "invariants", "counterexamples", "proofs", "docs")
# Every Python version lists this suffix in EXTENSION_SUFFIXES, which kernel.py searches.
LIBRARY_SUFFIX = ".pyd" if sys.platform == "win32" else ".so"
# A C compiler from PyPI. By default it would use instructions that only the building machine may have.
FALLBACK_COMPILER = [sys.executable, "-m", "ziglang", "cc", "-mcpu=baseline"]
PROBE_SOURCE = "#include <stdint.h>\n__attribute__((noinline)) int64_t probe(void) { return 0; }\n"
PROBE_TIMEOUT_SECONDS = 120


def compile_command(compiler: list[str], source: Path, library: Path) -> list[str]:
    """Return the command that compiles a C file to a shared library."""
    return [*compiler, "-O3", "-fPIC", "-shared", str(source), "-o", str(library)]


def compiler_works(compiler: list[str]) -> bool:
    """Return whether a compiler produces a library that this Python can load.

    Finding it on the path is not enough: macOS without Xcode's tools has a ``cc`` that only prints an error.
    """
    with tempfile.TemporaryDirectory() as folder:
        source, library = Path(folder, "probe.c"), Path(folder, f"probe{LIBRARY_SUFFIX}")
        source.write_text(PROBE_SOURCE, encoding="ascii")
        load = [sys.executable, "-c", "import ctypes, sys; ctypes.CDLL(sys.argv[1]).probe()", str(library)]
        try:
            for command in (compile_command(compiler, source, library), load):
                subprocess.run(
                    command,
                    check=True,
                    stdin=subprocess.DEVNULL,
                    capture_output=True,
                    timeout=PROBE_TIMEOUT_SECONDS,
                )
        except (OSError, subprocess.SubprocessError):
            return False
    return True


def find_compiler() -> list[str] | None:
    """Return the first compiler that works: the one in ``$CC``, ``cc``, ``gcc`` or ``clang``."""
    requested = shlex.split(os.environ.get("CC", ""), posix=sys.platform != "win32")
    return next(filter(compiler_works, filter(None, [requested, ["cc"], ["gcc"], ["clang"]])), None)


def is_compiled_from(library: Path, checksum: int) -> bool:
    """Return whether this Python can load a library, and it was compiled from the source with this checksum."""
    read = "import ctypes, sys; print(ctypes.CDLL(sys.argv[1]).everyway_source() & 0xFFFFFFFF)"
    command = [sys.executable, "-S", "-c", read, str(library.resolve())]
    return (
        library.exists() and subprocess.run(command, capture_output=True).stdout.strip() == b"%d" % checksum
    )


SYSTEM_COMPILER = find_compiler()


class BuildKernel(build_ext):
    """Compiles a C file to a plain shared library, which uses no Python header or symbol."""

    def get_ext_filename(self, fullname: str) -> str:
        """Return the library's path, without the Python version in its name."""
        return os.path.join(*fullname.split(".")) + LIBRARY_SUFFIX

    def build_extension(self, extension: Extension) -> None:
        """Compile the kernel with the checksum of its source, by which ``kernel.py`` detects a stale library."""
        [source] = map(Path, extension.sources)
        target = Path(self.get_ext_fullpath(extension.name))
        target.parent.mkdir(parents=True, exist_ok=True)
        checksum = zlib.crc32(b"".join(Path(name).read_bytes() for name in [source, *extension.depends]))
        in_place = source.with_name(target.name)
        if self.editable_mode and is_compiled_from(in_place, checksum):  # as when an extra is added
            shutil.copy(in_place, target)
            return
        compiler = [*(SYSTEM_COMPILER or FALLBACK_COMPILER), f"-DSOURCE={checksum}u"]
        with tempfile.TemporaryDirectory() as folder:  # on Windows the linker also writes .lib and .pdb files
            library = Path(folder, target.name)
            command = compile_command(compiler, source, library) + [
                f"-l{name}" for name in extension.libraries
            ]
            if subprocess.run(command, check=False).returncode:
                raise CompileError(f"could not compile {source}")  # only a warning for an optional extension
            shutil.copy(library, target)


class PlatformWheel(bdist_wheel):
    """One wheel for all Python versions on a platform."""

    def get_tag(self) -> tuple[str, str, str]:
        """Return ``py3-none-<platform>``."""
        return "py3", "none", super().get_tag()[2]


def find_all_packages() -> list[str]:
    """Return all packages, whether or not the checkout has the symbolic links in ``everyway/``."""
    roots = {"everyway": "everyway"} | {f"everyway.{folder}": folder for folder in FOLDERS}
    nested = {f"{root}.{package}" for root, folder in roots.items() for package in find_packages(folder)}
    return sorted({*roots, *nested})


def find_extensions() -> list[Extension]:
    """Return the C libraries: the engines' kernels, and the clock shim where ``everyway.live`` is supported."""
    extensions = [
        Extension(
            f"everyway.explorer.{engine}._kernel",
            [f"explorer/{engine}/kernel.c"],
            depends=sorted(path.as_posix() for path in Path("explorer", engine).glob("*.h")),
        )
        for engine in ("tables", "diagrams", "reduction")
    ]
    if sys.platform == "linux" and platform.libc_ver()[0] == "glibc":
        shim = ["everyway/live/shim.c"]
        extensions.append(Extension("everyway.live._shim", shim, libraries=["dl", "pthread"], optional=True))
    return extensions


setup(
    package_dir={f"everyway.{folder}": folder for folder in FOLDERS},
    packages=find_all_packages(),
    ext_modules=find_extensions(),
    cmdclass={"build_ext": BuildKernel, "bdist_wheel": PlatformWheel},
    setup_requires=[] if SYSTEM_COMPILER else ["ziglang>=0.13,<0.18"],
)
