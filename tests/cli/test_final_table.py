"""Plain ``check`` prints its table as soon as it is final, and leaves out what says nothing."""

import re

import pytest
from attrs import frozen
from testkit.planning import keep_stages

from everyway import Node, Protocol, always, assume, parameter, recoverable
from everyway.cli.terminal import results
from everyway.counterexamples.explaining.explanation import Explanation
from everyway.explorer.automatic.frontier.planning import plan


class Member(Node): ...


@frozen
class Group(Protocol):
    members: int = parameter(3, at_least=3, no_more_than=4)
    assumes = (assume("majority up", crashes=1), assume("all up", crashes=0))

    def nodes(self):
        return {f"M{number}": Member() for number in range(self.members)}

    def promises(self):
        return [
            always(lambda world: len(world.nodes(Member)) > 2, name="several"),
            always(lambda world: len(world.nodes(Member)) < 4, name="few"),
            always(lambda world: len(world.nodes(Member)) < 2, name="alone"),
            recoverable(lambda world: len(world.live(Member)) >= 2, name="majority up"),
            recoverable(lambda world: len(world.live(Member)) >= 3, name="all up"),
        ]


def report(everyway, *promises):
    selected = [word for name in promises for word in ("-p", name)]
    return everyway("check", f"{__file__}:Group", "--on", 1, "--max-work", 1.5, *selected).stdout


@pytest.mark.slow
def test_the_table_is_printed_once_and_before_larger_sizes_are_searched(everyway, monkeypatch):
    def next_stage(plan):
        print("the next stage", file=results())
        return iter(())

    monkeypatch.setattr(
        "everyway.explorer.automatic.frontier.planning.stages.sizes._raise_while_growing", next_stage
    )
    before, after = report(everyway, "several").split("the next stage")
    assert (before.count("✓ several"), after.count("several")) == (1, 0)
    assert "Now looking" not in before
    assert after.endswith("\nNo bug found.\n")


@pytest.mark.slow
def test_a_later_bug_corrects_its_row(everyway):
    changed = report(everyway, "several", "few").partition("has changed these rows:\n")[2]
    assert "✗ few" in changed
    assert "several" not in changed
    assert changed.endswith('Bug found: "few" is broken without faults (members = 4).\n')


@pytest.mark.slow
def test_a_quick_search_prints_its_table_before_it_looks_beyond_the_bound(everyway, monkeypatch):
    def next_stage(state):
        yield []
        print("the next stage", file=results())

    keep_stages(monkeypatch, "single faults", "long runs")
    late = plan.STAGES[-1]._replace(batches=next_stage, is_quick_if=lambda _: True)
    monkeypatch.setattr(plan, "STAGES", [plan.STAGES[0], late])
    result = everyway("check", f"{__file__}:Group", "--on", 1, "--quick", "-p", "several")
    before, after = result.stdout.split("the next stage")
    assert (before.count("✓ several"), after.count("✓ several")) == (1, 0)
    assert result.stderr == "Now looking for bugs beyond the bound ...\n"


def test_a_bug_without_faults_has_no_table(everyway):
    assert "Faults survived" not in report(everyway, "alone", "several")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("promise", "is_drawn", "limit"),
    [("all up", True, "1 crash breaks"), ("majority up", False, "2 crashes break")],
)
def test_a_known_limit_of_the_library_has_no_run_if_most_nodes_are_down(
    everyway, monkeypatch, promise, is_drawn, limit
):
    monkeypatch.setattr("everyway.explorer.check.Check.is_of_library_model", True)
    text = report(everyway, promise)
    assert (f"! {promise}: violated by" in text) == is_drawn
    assert ("To draw this run" in text) == is_drawn
    assert f'Known limit: {limit} "{promise}"; ' in " ".join(text.split())


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(("is_known_wrong", "drawn"), [(False, ["! all up", "✗ few"]), (True, ["✗ few"])])
def test_a_bug_that_follows_a_known_limit_is_drawn(everyway, monkeypatch, is_known_wrong, drawn):
    monkeypatch.setattr("everyway.explorer.check.Check.is_of_library_model", True)
    monkeypatch.setattr(
        "everyway.counterexamples.explaining.explanation.explain_variant",
        lambda _: Explanation("", is_known_wrong),
    )
    text = report(everyway, "all up", "few")
    assert re.findall(r"^(.*): violated ", text, re.MULTILINE) == drawn
    assert text.endswith('Bug found: "few" is broken without faults (members = 4).\n')


class Fragile(Protocol):
    assumes = (assume(crashes=1, partitions=0),)

    def nodes(self):
        return {"A": Member(), "B": Member()}

    def promises(self):
        return [always(lambda world: any(world.up) and not world.is_partitioned, name="whole")]


def test_the_ending_names_only_the_smallest_declared_limit(everyway):
    text = everyway("check", f"{__file__}:Fragile", "--on", 1, "--quick").stdout
    assert " ".join(text.split()).endswith(
        'Known limit: 1 partition breaks "whole"; no unexpected violation was found. '
        "--quick skipped mixed faults."
    )


def test_a_quick_search_in_a_pipe_says_once_that_it_has_found_no_bug(everyway, monkeypatch):
    monkeypatch.setattr("everyway.cli.automatic_search.FIRST_NOTE_WORK", 0)
    result = everyway("check", f"{__file__}:Group", "--on", 1, "--quick", "-p", "several")
    assert re.fullmatch(
        r"so far no bug found in \d+ checks?\. The search goes on; Ctrl-C ends it",
        " ".join(result.stderr.split()),
    )
