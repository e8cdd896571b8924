"""The choice of a compiler in setup.py, and the loading of the compiled kernel."""

import ast
import runpy
import shutil
import sys
import types
from importlib.machinery import EXTENSION_SUFFIXES
from pathlib import Path

import pytest

from everyway.explorer.engines.tables import kernel

ROOT = Path(__file__).resolve().parents[2]


def run_setup(monkeypatch):
    """Return the arguments that setup.py passes to setuptools, which only a build environment has installed."""
    arguments = {}
    setuptools = types.SimpleNamespace(
        setup=arguments.update,
        Extension=lambda name, sources, depends=(), **_: types.SimpleNamespace(
            name=name, sources=sources, depends=depends
        ),
        CompileError=Exception,
        find_packages=lambda _: [],
        bdist_wheel=object,
        build=type("Build", (), {"run": lambda self: None}),
        build_ext=object,
    )
    for name in (
        "setuptools",
        "setuptools.command.bdist_wheel",
        "setuptools.command.build",
        "setuptools.command.build_ext",
        "setuptools.errors",
    ):
        monkeypatch.setitem(sys.modules, name, setuptools)
    runpy.run_path(str(ROOT / "setup.py"))
    return arguments


@pytest.mark.skipif(sys.platform == "win32", reason="the stub is a shell script")
@pytest.mark.parametrize("exit_code", [0, 1])
def test_a_compiler_that_produces_no_library_is_replaced_by_zig(monkeypatch, tmp_path, exit_code):
    (tmp_path / "cc").write_text(f"#!/bin/sh\nexit {exit_code}\n")
    (tmp_path / "cc").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delenv("CC", raising=False)
    assert run_setup(monkeypatch)["setup_requires"] == ["ziglang>=0.13,<0.18"]


@pytest.mark.skipif(sys.platform != "linux" or not shutil.which("cc"), reason="needs a C compiler")
def test_a_working_compiler_is_used_even_if_the_one_in_cc_is_missing(monkeypatch):
    monkeypatch.setenv("CC", "no-such-compiler")
    assert run_setup(monkeypatch)["setup_requires"] == []


@pytest.mark.skipif(
    not list(ROOT.glob("explorer/engines/tables/_kernel.*")), reason="needs an editable installation"
)
def test_the_launcher_fetches_no_compiler_while_the_kernels_are_current(monkeypatch, tmp_path):
    for pattern in ("explorer/engines/**/*.[ch]", "explorer/engines/**/_kernel.*", "everyway/live/*shim.*"):
        for path in ROOT.glob(pattern):
            (tmp_path / path.relative_to(ROOT)).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(path, tmp_path / path.relative_to(ROOT))
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delenv("CC", raising=False)
    monkeypatch.setenv("EVERYWAY_LAUNCHER_PROGRESS", "steps")
    assert run_setup(monkeypatch)["setup_requires"] == []
    Path("explorer/engines/reduction/model.h").write_text("/* edited */")
    assert run_setup(monkeypatch)["setup_requires"] == ["ziglang>=0.13,<0.18"]
    assert Path("steps").read_text().startswith("downloading and unpacking the C compiler")


def test_a_missing_damaged_or_stale_kernel_is_reported(tmp_path):
    library = tmp_path / f"_kernel{EXTENSION_SUFFIXES[-1]}"
    with pytest.raises(ImportError, match="has not been compiled"):
        kernel.load_library(tmp_path)
    library.write_bytes(b"not a library")
    with pytest.raises(ImportError, match="cannot be loaded"):
        kernel.load_library(tmp_path)
    shutil.copy(kernel.library._name, library)
    (tmp_path / "kernel.c").write_text("/* edited */")
    with pytest.raises(ImportError, match="has changed since it was compiled"):
        kernel.load_library(tmp_path)


@pytest.mark.parametrize(("folder", "is_kept"), [("build/lib", False), (".", True)])
def test_a_build_discards_the_files_of_the_last_one_but_never_the_source(
    monkeypatch, tmp_path, folder, is_kept
):
    command = run_setup(monkeypatch)["cmdclass"]["build"]()
    monkeypatch.chdir(tmp_path)
    module = tmp_path / folder / "everyway" / "removed.py"
    module.parent.mkdir(parents=True)
    module.touch()
    command.build_lib = folder
    command.run()
    assert module.exists() == is_kept


@pytest.mark.parametrize("name", ["setup.py", "launch.py"])
def test_an_older_python_can_parse_what_runs_before_the_version_check(name):
    ast.parse((ROOT / name).read_bytes(), feature_version=(3, 7))


def test_an_older_python_is_told_which_version_is_needed(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(sys, "version_info", (3, 13, 0))
        with pytest.raises(SystemExit, match=r"everyway needs Python 3\.15 or newer"):
            run_setup(patch)


def test_the_release_builds_the_sdist_on_a_python_that_setup_accepts():
    workflow = (ROOT / ".github/workflows/release.yml").read_text(encoding="utf-8")
    assert 'python-version: "3.15"' in workflow[: workflow.index("python -m build --sdist")]
