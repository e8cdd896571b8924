"""Builds the package: maps the top-level folders to subpackages of ``everyway``, and compiles the C files."""

# pip runs this file before it reads requires-python, so an older Python must be able to parse it.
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
from setuptools.command.build import build
from setuptools.command.build_ext import build_ext
from setuptools.errors import CompileError

# Older versions of pip would report only that they find no NumPy.
if sys.version_info < (3, 15):
    sys.exit(f"error: everyway needs Python 3.15 or newer, and this is {platform.python_version()}.")

FOLDERS = ("language", "models", "explorer", "invariants", "counterexamples", "proofs", "docs")
# Every Python version lists this suffix in EXTENSION_SUFFIXES, which kernel.py searches.
LIBRARY_SUFFIX = ".pyd" if sys.platform == "win32" else ".so"
# A C compiler from PyPI. By default it would use instructions that only the building machine may have.
FALLBACK_COMPILER = [sys.executable, "-m", "ziglang", "cc", "-mcpu=baseline"]
PROBE_SOURCE = "#include <stdint.h>\n__attribute__((noinline)) int64_t probe(void) { return 0; }\n"
PROBE_TIMEOUT_SECONDS = 120
# Set by launch.py, which always installs in editable mode. It prints the lines that are added to this file.
LAUNCHER_PROGRESS = os.environ.get("EVERYWAY_LAUNCHER_PROGRESS")


def report(step: str) -> None:
    """Tell the launcher what the build does next. Installers hide the output of a build."""
    if LAUNCHER_PROGRESS:
        with open(LAUNCHER_PROGRESS, "a", encoding="utf-8") as file:
            print(step, file=file)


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


def checksum_of(extension: Extension) -> int:
    """Return the checksum of an extension's C file and headers."""
    return zlib.crc32(b"".join(Path(name).read_bytes() for name in [*extension.sources, *extension.depends]))


def library_in_place(extension: Extension) -> Path:
    """Return where an editable installation keeps an extension's library: beside its source."""
    return Path(extension.sources[0]).with_name(extension.name.rpartition(".")[2] + LIBRARY_SUFFIX)


def is_current(extension: Extension) -> bool:
    """Return whether this Python can load the library in place, and it was compiled from the present source."""
    library, checksum = library_in_place(extension), checksum_of(extension)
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

    def build_extensions(self) -> None:
        """Compile the files in parallel, on all cores."""
        self.parallel = True
        super().build_extensions()

    def build_extension(self, extension: Extension) -> None:
        """Compile the kernel with the checksum of its source, by which ``kernel.py`` detects a stale library."""
        [source] = map(Path, extension.sources)
        target = Path(self.get_ext_fullpath(extension.name))
        target.parent.mkdir(parents=True, exist_ok=True)
        if self.editable_mode and is_current(extension):  # as when an extra is added
            shutil.copy(library_in_place(extension), target)
            return
        if not SYSTEM_COMPILER:
            report("building ziglang's own C library, if it is not cached")
        report(f"compiling {source.as_posix()}")
        compiler = [*(SYSTEM_COMPILER or FALLBACK_COMPILER), f"-DSOURCE={checksum_of(extension)}u"]
        with tempfile.TemporaryDirectory() as folder:  # on Windows the linker also writes .lib and .pdb files
            library = Path(folder, target.name)
            command = compile_command(compiler, source, library) + [
                f"-l{name}" for name in extension.libraries
            ]
            if subprocess.run(command, check=False).returncode:
                raise CompileError(f"could not compile {source}")  # only a warning for an optional extension
            shutil.copy(library, target)


class CleanBuild(build):
    """Discards the package of an earlier build. setuptools would install its files too, even those removed since."""

    def run(self) -> None:
        """Build the package in an empty folder."""
        earlier = Path(self.build_lib, "everyway").resolve()
        if earlier.is_dir() and earlier != Path("everyway").resolve():  # --build-lib may name the source
            shutil.rmtree(earlier)
        super().run()


class PlatformWheel(bdist_wheel):
    """One wheel for all Python versions on a platform."""

    def run(self) -> None:
        """Build the wheel, without the files that an interrupted build has staged."""
        shutil.rmtree(self.bdist_dir, ignore_errors=True)
        super().run()

    def get_tag(self) -> tuple[str, str, str]:
        """Return ``py3-none-<platform>``."""
        return "py3", "none", super().get_tag()[2]


def find_all_packages() -> list[str]:
    """Return all packages, whether or not the checkout has the symbolic links in ``everyway/``."""
    roots = {"everyway": "everyway"} | {f"everyway.{folder}": folder for folder in FOLDERS}
    nested = {f"{root}.{package}" for root, folder in roots.items() for package in find_packages(folder)}
    # setuptools takes every folder with installed files for a package, even without an __init__.py.
    data_folders = {page.parent for page in Path("docs").rglob("*.md")} | {
        Path("counterexamples/drawing/fonts")
    }
    data = {".".join(["everyway", *folder.parts]) for folder in data_folders}
    return sorted({*roots, *nested, *data})


def find_extensions() -> list[Extension]:
    """Return the C libraries: the engines' kernels, and the clock shim where ``everyway.live`` is supported."""
    extensions = [
        Extension(
            f"everyway.explorer.engines.{engine.replace('/', '.')}._kernel",
            [f"explorer/engines/{engine}/kernel.c"],
            depends=sorted(path.as_posix() for path in Path("explorer/engines", engine).glob("*.h")),
        )
        for engine in ("tables", "decision_diagrams", "reduction", "timed/compiled")
    ]
    if sys.platform == "linux" and platform.libc_ver()[0] == "glibc":
        shim = ["everyway/live/shim.c"]
        extensions.append(Extension("everyway.live._shim", shim, libraries=["dl", "pthread"], optional=True))
    return extensions


def find_build_requirements() -> list[str]:
    """Return the fallback compiler if it is needed. Only an editable installation reuses the libraries in place."""
    if SYSTEM_COMPILER or (LAUNCHER_PROGRESS and all(map(is_current, find_extensions()))):
        return []
    report("downloading and unpacking the C compiler ziglang (about 100 MB, 20,000 files)")
    return ["ziglang>=0.13,<0.18"]


setup(
    package_dir={f"everyway.{folder}": folder for folder in FOLDERS},
    packages=find_all_packages(),
    ext_modules=find_extensions(),
    cmdclass={"build": CleanBuild, "build_ext": BuildKernel, "bdist_wheel": PlatformWheel},
    setup_requires=find_build_requirements(),
)
