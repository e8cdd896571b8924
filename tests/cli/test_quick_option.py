"""``--quick`` asks for the automatic search and shortens it."""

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


def test_it_is_offered_for_larger_sizes_and_leaves_them_out_also_when_resumed(everyway, tmp_path):
    model = f"{__file__}:Club"
    whole = everyway("check", model, "--on", 1)
    assert whole.exit_code == 1
    assert "Now looking for" in whole.output
    assert "--quick skips" in whole.output
    assert everyway("check", model, "--on", 1, "--quick", "--checkpoint", tmp_path).exit_code == 0
    assert everyway("resume", tmp_path, model).exit_code == 0


def test_it_is_refused_beside_an_option_of_a_single_check(everyway):
    assert "--search is for a single check" in everyway.complaint(
        "check", "2pc", "--quick", "--search", "dfs"
    )
