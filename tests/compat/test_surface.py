"""A program written against a release keeps working."""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest
from releases import read_json, since
from surface import breaks

from everyway.cli.model_command import ModelCommand
from everyway.cli.program import COMMANDS, load
from everyway.support.reserved_names import is_reserved_option

HERE = Path(__file__).parent


def released(release):
    return read_json(release, "surface.json")


@pytest.fixture(scope="module")
def current(tmp_path_factory):
    done = subprocess.run(
        [sys.executable, HERE / "surface.py"],
        cwd=tmp_path_factory.mktemp("surface"),
        stdout=subprocess.PIPE,
        check=True,
    )
    return json.loads(done.stdout)


def test_everything_that_release_0_2_offered_still_works(current):
    assert list(breaks(released("0.2"), current)) == []


@pytest.mark.parametrize("release", since("0.3"))
def test_everything_that_a_later_release_offered_still_works(current, release):
    # Which faults a combination of the automatic search names is a result, and not a part of the schema.
    is_result = re.compile(r"json plain check: .*\[\]\.faults\.").match
    old = {key: facts for key, facts in released(release).items() if not is_result(key)}
    assert list(breaks(old, current)) == []


def conflict(change, old, newer):
    """Return the subject of a break with an ``old`` release if a ``newer`` one requires it, and else None."""
    found = re.fullmatch(r"changed (.+): (position|default|value) (.+) -> (.+)", change)
    if not found:
        return None
    key, fact, _, now = found.groups()
    function = key.partition("(")[0]
    if key in newer:
        is_required = str(newer[key].get(fact)) == now
    else:  # an old parameter cannot have its position back if the newer release has other ones up to there
        before, after = (positional(function, surface) for surface in (old, newer))
        is_required = (
            fact == "position"
            and before[: len(after)] != after
            and before.index(key)
            >= next(at for at, (one, other) in enumerate(zip(before, after, strict=False)) if one != other)
        )
    return function if is_required else None


def positional(function, surface):
    keys = [key for key, facts in surface.items() if key.startswith(f"{function}(") and "position" in facts]
    return sorted(keys, key=lambda key: surface[key]["position"])


def documented_name(subject):
    """Return the name under which docs/upgrading.md lists a conflict; variants stand with their protocol."""
    if subject.startswith("json "):
        return "schema"
    if found := re.match(r"(?:api everyway\.models\.|model )(\w+)", subject):
        return found[1].title().replace("_", "")
    return subject.rpartition(".")[2]


def test_everything_that_release_0_1_offered_still_works_unless_release_0_2_contradicts_it(current):
    old, newer = released("0.1"), released("0.2")
    conflicts = {change: conflict(change, old, newer) for change in breaks(old, current)}
    assert [change for change, subject in conflicts.items() if subject is None] == []
    page = (HERE.parents[1] / "docs" / "upgrading.md").read_text(encoding="utf-8")
    section = page.partition("## Where the releases conflict")[2].partition("\n## ")[0]
    names = {documented_name(subject) for subject in conflicts.values()}
    assert names - set(re.findall(r"`(\w+)`", section)) == set()


def test_removals_changes_and_new_required_parameters_are_breaks_and_other_additions_are_not():
    old = {"api f": {}, "api f(a)": {"position": 0, "default": "1"}, "flag --x": {}}
    new = {
        "api f": {},
        "api f(a)": {"position": 1, "default": "2"},
        "api f(b)": {"position": 0, "default": "required"},
        "api f(c)": {"default": "None"},
        "api g(a)": {"position": 0, "default": "required"},
    }
    assert list(breaks(old, new)) == [
        "changed api f(a): position 0 -> 1",
        "changed api f(a): default 1 -> 2",
        "gone flag --x",
        "required api f(b)",
    ]


def test_the_reserved_options_are_those_that_never_yielded_to_a_parameter():
    yielded = {"copies", "cuts", "wipes", "quick", "reduce", "strict", "threads"}
    surface = released("0.9")
    for name, place in COMMANDS.items():
        if not isinstance(command := load(place), ModelCommand):
            continue
        for flag in (flag for one in command.params for flag in (*one.opts, *one.secondary_opts)):
            if flag.startswith("--") and flag != "--param":
                is_released = f"flag {name} {flag}" in surface and flag[2:] not in yielded
                assert is_reserved_option(name, flag[2:].replace("-", "_")) == is_released, (name, flag)
