"""The layout has one row per step, and no text or chip overlaps another."""

import itertools
from xml.etree import ElementTree

import pytest
from sample_traces import (
    SAMPLES,
    broken_at_the_start,
    crash_while_sending,
    crowd,
    election,
    three_phase_commit,
)
from script import Script
from testkit.svg_boxes import Box, rounded_boxes, words_of

from everyway.counterexamples.drawing.layout import (
    LINE_HEIGHT,
    ROW_HEIGHT,
    STOPPED_HEIGHT,
    Route,
    lay_out,
    routes,
)
from everyway.counterexamples.drawing.svg import to_svg
from everyway.counterexamples.trace import Trace


def chips_of(picture: ElementTree.Element) -> list[Box]:
    return rounded_boxes(picture, radius=7)


@pytest.mark.parametrize("name", SAMPLES)
def test_texts_do_not_overlap(name: str) -> None:
    picture = ElementTree.fromstring(to_svg(SAMPLES[name]()))
    for (one, where), (other, there) in itertools.combinations(words_of(picture), 2):
        assert not where.meets(there), (one, other)


@pytest.mark.parametrize("name", SAMPLES)
def test_chips_overlap_neither_each_other_nor_other_texts(name: str) -> None:
    picture = ElementTree.fromstring(to_svg(SAMPLES[name]()))
    chips = chips_of(picture)
    for one, other in itertools.combinations(chips, 2):
        assert not one.meets(other)
    for words, where in words_of(picture):
        met = [chip for chip in chips if chip.meets(where)]
        assert all(chip.left < where.left and where.right < chip.right for chip in met), words
        assert len(met) <= 1, words


@pytest.mark.parametrize("name", SAMPLES)
def test_everything_lies_within_the_picture(name: str) -> None:
    picture = ElementTree.fromstring(to_svg(SAMPLES[name]()))
    width, height = float(picture.get("width", 0)), float(picture.get("height", 0))
    for box in [*chips_of(picture), *(where for _, where in words_of(picture))]:
        assert 0 <= box.left < box.right <= width
        assert 0 <= box.top < box.bottom <= height


@pytest.mark.parametrize("name", SAMPLES)
def test_every_step_has_a_row_of_its_own_in_the_order_in_which_it_happened(name: str) -> None:
    trace = SAMPLES[name]()
    layout = lay_out(trace)
    heights = [layout.y(step.number) for step in trace.steps]
    rows = [max(ROW_HEIGHT, LINE_HEIGHT * len(lines) + 2) for lines in layout.story]
    assert [below - above for above, below in itertools.pairwise(heights)] == [
        (upper + lower) / 2 + STOPPED_HEIGHT * len(layout.stopped_after(number))
        for number, (upper, lower) in enumerate(itertools.pairwise(rows), 1)
    ]
    ends = [route.end for route in layout.routes]
    assert len(ends) == len(set(ends))


def routes_of(trace: Trace) -> dict[str, Route]:
    nodes = [lifeline.node for lifeline in trace.lifelines]
    return {f"{route.message.label} {route.message.to}": route for route in routes(trace.messages, nodes)}


def test_the_first_message_to_arrive_has_the_outermost_track() -> None:
    names = ["C", "P1", "P2", "P3"]
    script = Script(dict.fromkeys(names, "node"), dict.fromkeys(names, "INIT"))
    script.choose("C", "WAITING", *((name, name, "prepare") for name in names[1:]))
    for name in ("P2", "P1", "P3"):
        script.deliver(name, "PREPARED")
    found = routes_of(script.trace("Told", "a broadcast", "All know.", "All can know."))
    assert {name: (route.sent, route.end, route.track) for name, route in found.items()} == {
        "prepare P2": (1, 2, 2),
        "prepare P1": (1, 3, 1),
        "prepare P3": (1, 4, 0),
    }


@pytest.mark.parametrize("seed", range(5))
def test_no_two_messages_share_a_track_at_the_same_time(seed: int) -> None:
    trace = crowd(nodes=4, steps=40, seed=seed)
    for one, other in itertools.combinations(routes_of(trace).values(), 2):
        place = (one.message.sender, one.side, one.track)
        if place == (other.message.sender, other.side, other.track):
            assert one.end <= other.sent or other.end <= one.sent


def test_a_lifeline_is_dotted_from_crash_to_restart() -> None:
    layout = lay_out(crash_while_sending())
    assert [(s.node, s.first, s.last) for s in layout.segments if not s.is_up] == [("C", 5, 12)]


def test_each_side_of_a_partition_is_shaded_until_it_heals() -> None:
    partition_sides = lay_out(election()).partition_sides
    assert [(area.nodes, area.first, area.last) for area in partition_sides] == [
        (("A",), 5, 9),
        (("B", "C"), 5, 9),
    ]


def test_the_states_of_a_run_without_steps_are_shown() -> None:
    layout = lay_out(broken_at_the_start())
    assert [(mark.node, mark.text, mark.is_blamed) for mark in layout.marks] == [
        ("C", "Committed", True),
        ("P1", "Init", False),
        ("P2", "Aborted", True),
        ("P3", "Init", False),
    ]


def test_blamed_steps_have_a_ring() -> None:
    assert {mark.row for mark in lay_out(three_phase_commit()).marks if mark.is_blamed} == {14, 16, 17, 18}
    assert not any(mark.is_blamed for mark in lay_out(SAMPLES["witness"]()).marks)


def test_long_labels_lose_their_common_prefix() -> None:
    script = Script({"A": "server", "B": "server"}, {"A": "idle", "B": "idle"})
    common = "append the entries of all terms from the first one on up to"
    script.choose("A", f"{common} 1", ("one", "B", f"{common} 1"), ("two", "B", f"{common} 2"))
    script.deliver("one")
    script.deliver("two")
    script.choose("A", f"{common} 2")
    layout = lay_out(script.trace("Odd", "a test", "Odd.", "Odd."))
    assert layout.routes[1].label.endswith("…to 2")
    assert layout.marks[-1].text.endswith("…to 2")


def test_long_initial_chips_of_neighbours_do_not_overlap() -> None:
    script = Script({"S1": "server", "S2": "server"}, {"S1": "offers function 1", "S2": "offers function 2"})
    trace = script.trace("Split", "2 servers", "Each server offers one function.", "Broken from the start.")
    left, right = chips_of(ElementTree.fromstring(to_svg(trace)))
    assert left.right < right.left
