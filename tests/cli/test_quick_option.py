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


def test_it_leaves_out_larger_sizes_also_when_resumed(everyway, tmp_path):
    model = f"{__file__}:Club"
    assert everyway("check", model, "--on", 1).exit_code == 1
    assert everyway("check", model, "--on", 1, "--quick", "--checkpoint", tmp_path).exit_code == 0
    assert everyway("resume", tmp_path, model).exit_code == 0


def test_it_is_offered_when_the_search_goes_on_after_the_table(everyway):
    output = everyway("check", f"{__file__}:Club", "--on", 1).output
    assert "Now looking for" in output
    assert "--quick skips" in output


def test_it_is_refused_beside_an_option_of_a_single_check(everyway):
    assert "--search is for a single check" in everyway.complaint(
        "check", "2pc", "--quick", "--search", "dfs"
    )
