#!/usr/bin/env bash
# Builds the source distribution, from that the wheel, and installs it in a fresh environment beside a project that
# has packages called models, explorer, invariants, counterexamples and tests: nothing may collide.
#
# Usage: check_wheel.sh SOURCE PYTHON, where SOURCE is a copy of the repository without build products.
# `.ci/run wheel` calls it.
set -euo pipefail
source=$1 python=$2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# From elsewhere: Python would look for modules in the repository's folders first.
cd "$work"
"$python" -m build --outdir "$work/dist" "$source" > "$work/build.log" 2>&1 || {
  cat "$work/build.log"
  exit 1
}
wheel=$(echo "$work"/dist/*.whl)
if [ "$(uname)" = Linux ]; then
  PATH=$(dirname "$python"):$PATH "$python" -m auditwheel repair --wheel-dir "$work/dist" "$wheel"
  rm "$wheel"
  wheel=$(ls "$work"/dist/*manylinux*.whl)
fi
"$python" -m twine check --strict "$work"/dist/*
[[ $wheel == *-py3-none-* && $wheel != *-any.whl ]] || { echo "wrong tag: $wheel" >&2; exit 1; }
"$python" -m venv "$work/.venv"
# No compiler is on this PATH.
PATH=$work/.venv/bin pip install --quiet --no-compile --only-binary :all: "$wheel" pytest
PATH=$work/.venv/bin python "$source/tests/packaging/first_check.py"

project=$work/project
mkdir -p "$project"/{models,explorer,invariants,counterexamples,tests}
for package in models explorer invariants counterexamples tests; do
  echo "OWNER = 'the user'" > "$project/$package/__init__.py"
done
cat > "$project/tests/test_mine.py" <<'PYTHON'
import counterexamples
import explorer
import invariants
import models
import pytest
import tests

import everyway.models.two_phase_commit
from everyway.testing import assert_holds, assert_violated


def test_my_packages_are_mine():
    for package in (models, explorer, invariants, counterexamples, tests):
        assert package.OWNER == "the user"
    assert everyway.models is not models


def test_the_library_works():
    protocol = everyway.models.two_phase_commit.TwoPhaseCommit()
    assert_holds(protocol, "agreement", crashes=1)
    assert_violated(protocol, "non-blocking", crashes=1, length=2)


@pytest.mark.xfail(strict=True)
def test_the_plugin_is_there(request):
    assert request.config.pluginmanager.hasplugin("everyway")
    assert_holds(everyway.models.two_phase_commit.TwoPhaseCommit(), "non-blocking", crashes=1)
PYTHON
cd "$project"
"$work/.venv/bin/python" -m pytest -q --everyway-diagrams "$project/diagrams" tests
"$work/.venv/bin/python" - "$source" <<'PYTHON'
import sys
from glob import glob
from importlib import metadata, resources

installed = {file.parts[0] for file in metadata.files("everyway") if file.parts[0] != ".."}
info = f"everyway-{metadata.version('everyway')}.dist-info"
assert installed == {"everyway", info}, f"the wheel puts {sorted(installed)} into site-packages"
assert "MIT License" in (metadata.distribution("everyway").read_text("licenses/LICENSE") or "")
assert resources.files("everyway").joinpath("py.typed").is_file()
# Through its links the source shows the package as it is to be installed.
in_wheel, in_source = (
    set(glob("**/*.py", root_dir=folder, recursive=True)) for folder in (resources.files("everyway"), sys.argv[1] + "/everyway")
)
assert in_wheel == in_source, in_wheel ^ in_source
fonts = [f.name for f in resources.files("everyway.counterexamples.drawing").joinpath("fonts").iterdir()]
assert sum(name.endswith(".ttf") for name in fonts) == 3 and "OFL.txt" in fonts, fonts
PYTHON
"$work/.venv/bin/everyway" list
# The pages and the exercises are installed, too.
"$work/.venv/bin/everyway" learn > "$project/learn.md" && grep -q "@on(Commit)" "$project/learn.md"
"$work/.venv/bin/everyway" exercises two-generals
# On a machine without Graphviz's programs too, pictures can be drawn.
status=0
PATH="$work/.venv/bin" "$work/.venv/bin/everyway" check 2pc --crashes 1 --quiet \
  --diagram "$project/blocking.svg" --graph "$project/states.png" --report "$project/run.html" || status=$?
[ "$status" -eq 1 ]
[ -s "$project/blocking.svg" ] && [ -s "$project/states.png" ] && grep -q "P1 waits forever" "$project/run.html"
echo "the wheel is fine"
