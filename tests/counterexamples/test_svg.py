"""The SVG picture contains all information of the trace, in every theme."""

import re
from xml.etree import ElementTree

import pytest
from sample_traces import (
    SAMPLES,
    broken_at_the_start,
    election,
    jugs,
    long_words,
    three_phase_commit,
    witness,
)

from everyway.counterexamples.drawing.svg import to_svg
from everyway.counterexamples.drawing.theme import DARK, LIGHT, ThemeName, variables

SVG = "{http://www.w3.org/2000/svg}"
THEMES: tuple[ThemeName, ...] = ("light", "dark", "auto")


def parsed(svg: str) -> ElementTree.Element:
    return ElementTree.fromstring(svg)


def words(svg: str) -> list[str]:
    return ["".join(text.itertext()) for text in parsed(svg).iter(f"{SVG}text")]


@pytest.mark.parametrize(
    ("name", "theme"), [*[(name, "light") for name in SAMPLES], ("jugs", "dark"), ("jugs", "auto")]
)
def test_the_svg_is_well_formed_and_declares_its_size(name: str, theme: ThemeName) -> None:
    root = parsed(to_svg(SAMPLES[name](), theme))
    assert root.tag == f"{SVG}svg"
    assert root.get("viewBox") == f"0 0 {root.get('width')} {root.get('height')}"


@pytest.mark.parametrize("name", SAMPLES)
def test_every_step_has_its_number_in_it(name: str) -> None:
    trace = SAMPLES[name]()
    numbers = {int(number) for text in words(to_svg(trace)) for number in re.findall(r"^\d+(?= |$)", text)}
    assert {step.number for step in trace.steps} <= numbers


def test_the_svg_is_deterministic() -> None:
    assert to_svg(election()) == to_svg(election())


def test_losses_copies_and_undelivered_messages_are_shown() -> None:
    assert words(to_svg(three_phase_commit())).count("ack lost") == 1
    told = " ".join(words(to_svg(election())))
    assert "request-vote t1 (duplicate)" in told
    assert "crashed" in told
    assert "heartbeat t1 to C is cut off" in told


def test_the_sentence_and_the_promise_come_first_and_the_bounds_last() -> None:
    trace = three_phase_commit()
    told = " ".join(words(to_svg(trace)))
    assert told.startswith(f"{trace.sentence} {trace.promise} C coordinator")
    assert told.endswith(f"{trace.subject} · {trace.summary}")


def test_a_violation_is_red_and_a_witness_green() -> None:
    assert LIGHT.fault in to_svg(three_phase_commit())
    assert LIGHT.success not in to_svg(three_phase_commit())
    good = to_svg(witness())
    assert LIGHT.fault not in good
    assert LIGHT.glow not in good
    assert LIGHT.success in good


def test_a_trace_without_steps_shows_its_states() -> None:
    assert {"Committed", "Aborted", "Init"} <= set(words(to_svg(broken_at_the_start())))


def test_a_system_without_nodes_is_a_list_of_steps() -> None:
    description = words(to_svg(jugs()))
    assert "pour big into small" in description
    assert "big 0, small 0" in description
    assert "big 5 → 4, small 2 → 3" in description


def test_labels_are_escaped() -> None:
    svg = to_svg(long_words())
    assert "<script" not in svg
    assert "<b>" not in svg
    assert {"N<1>", 'N"2"', "<promised>", "Chosen & done"} <= set(words(svg))


def test_long_labels_are_cut_and_have_a_full_tooltip() -> None:
    trace = long_words()
    svg = to_svg(trace)
    assert trace.messages[0].label not in words(svg)
    assert any(word.startswith("<b>having") and word.endswith("…") for word in words(svg))
    titles = " ".join("".join(title.itertext()) for title in parsed(svg).iter(f"{SVG}title"))
    assert trace.messages[0].label in titles
    assert trace.steps[0].chip in titles
    assert trace.steps[0].note in titles


def test_the_auto_theme_is_light_with_a_dark_rule_for_every_colour() -> None:
    light, dark, auto = (to_svg(election(), theme) for theme in THEMES)
    assert LIGHT.background in light
    assert DARK.background in dark
    assert LIGHT.background not in dark
    sheet, _, elements = auto.partition("</style>")
    assert light.endswith(elements)
    assert "prefers-color-scheme:dark" in sheet
    rules = dict(re.findall(r'\[(\w+="#\w+")\]\{\w+:(#\w+)\}', sheet))
    assert dark.endswith(re.sub(r'(\w+)="#\w+"', lambda found: f'{found[1]}="{rules[found[0]]}"', elements))


def test_each_light_colour_has_one_purpose() -> None:
    colours = list(variables(LIGHT).values())
    assert len(set(colours)) == len(colours)


def test_themes_differ_in_nothing_but_colours() -> None:
    assert re.sub(r"#[0-9a-f]{6}", "", to_svg(election(), "light")) == re.sub(
        r"#[0-9a-f]{6}", "", to_svg(election(), "dark")
    )
