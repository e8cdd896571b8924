"""``--quick`` asks for the automatic search and shortens it, unless the model has a parameter of that name."""

import pytest
from attrs import frozen

from everyway import Node, Protocol, always, parameter


@frozen
class Member(Node): ...


@frozen
class Club(Protocol):
    members: int = parameter(1, at_least=1, no_more_than=4)

    def nodes(self):
        return {f"M{number}": Member() for number in range(self.members)}

    def promises(self):
        return [always(lambda world: len(world.up) < 4, name="small")]


@frozen
class Switched(Club):
    quick: bool = parameter(False)


@frozen
class Worded(Club):
    quick: str = parameter("never")


def test_it_leaves_out_larger_sizes_also_when_resumed(everyway, tmp_path):
    model = f"{__file__}:Club"
    assert everyway("check", model, "--on", 1).exit_code == 1
    assert everyway("check", model, "--on", 1, "--quick", "--checkpoint", tmp_path).exit_code == 0
    assert everyway("resume", tmp_path, model).exit_code == 0


@pytest.mark.parametrize(("model", "is_offered"), [("Club", True), ("Worded", False)])
def test_it_is_offered_only_where_it_works(everyway, model, is_offered):
    output = everyway("check", f"{__file__}:{model}", "--on", 1).output
    assert "Now looking for" in output
    assert ("--quick skips" in output) is is_offered


def test_it_is_refused_beside_an_option_of_a_single_check(everyway):
    assert "--search is for a single check" in everyway.complaint(
        "check", "2pc", "--quick", "--search", "dfs"
    )


@pytest.mark.parametrize(
    ("model", "words", "scope"),
    [
        ("Switched", "--quick", "switched, 1 member, quick"),
        ("Switched", "--no-quick", "switched, 1 member"),
        ("Worded", "--quick often", "worded, 1 member, quick = often"),
    ],
)
def test_a_parameter_called_quick_keeps_its_option(everyway, model, words, scope):
    assert everyway("check", f"{__file__}:{model}", *words.split()).stdout.startswith(f"{scope}; no faults\n")
