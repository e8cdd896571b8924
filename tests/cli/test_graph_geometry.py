"""In a state graph each text belongs to one state or arrow, and no other comes near it."""

import itertools
import math
import re
from xml.etree import ElementTree

import pytest
from testkit.svg_boxes import SVG, rounded_boxes, words_of

from everyway import System
from everyway.answer.state_space import whole_space
from everyway.counterexamples.drawing.canvas import MAX_PIXELS, size_of
from everyway.counterexamples.drawing.converters import graphviz_svg
from everyway.counterexamples.drawing.stategraph import to_graphviz
from everyway.counterexamples.wording.metrics import text_width
from everyway.explorer import Check
from everyway.models.two_phase_commit import TwoPhaseCommit

TOUCHING, CLEAR = 3.0, 5.0
"""Distances in points. The outline of an arrowhead ends before its target, by the width of the pen."""


def points_of(element):
    numbers = [float(text) for text in re.findall(r"-?[\d.]+", element.get("points") or element.get("d"))]
    return list(zip(numbers[::2], numbers[1::2], strict=True))


def along(controls):
    """Yield points along a chain of cubic Bézier curves."""
    for start in range(0, len(controls) - 1, 3):
        curve = controls[start : start + 4]
        for t in (step / 40 for step in range(41)):
            weights = [math.comb(3, power) * t**power * (1 - t) ** (3 - power) for power in range(4)]
            yield tuple(
                sum(w * point[axis] for w, point in zip(weights, curve, strict=True)) for axis in (0, 1)
            )


def distance(point, box):
    (x, y), (left, top, right, bottom) = point, box
    return math.hypot(max(left - x, 0, x - right), max(top - y, 0, y - bottom))


def bounds_of(text):
    """Return the box around a centred line of text."""
    x, y, width, size = (float(text.get(name)) for name in ("x", "y", "textLength", "font-size"))
    return x - width / 2, y - 0.75 * size, x + width / 2, y + 0.2 * size


def find_flaws(svg):
    boxes, texts, lines, flaws = {}, {}, [], []
    for group in ElementTree.fromstring(svg).iter(f"{SVG}g"):
        name = group.findtext(f"{SVG}title")
        shapes = [shape for shape in group if shape.tag in (f"{SVG}path", f"{SVG}polygon")]
        if group.get("class") == "node":
            xs, ys = zip(*points_of(shapes[0]), strict=True)
            boxes[name] = (min(xs), min(ys), max(xs), max(ys))
            texts[name] = [bounds_of(text) for text in group.iter(f"{SVG}text") if name.startswith("a")]
            for text in group.iter(f"{SVG}text"):
                if text_width(text.text or "", float(text.get("font-size"))) > max(xs) - min(xs):
                    flaws.append(f"{text.text!r} overflows {name}")
        elif group.get("class") == "edge":
            heads = [point for shape in shapes[1:] for point in points_of(shape)]
            points = [*along(points_of(shapes[0])), *heads]
            reach = max(math.dist(points[0], point) for point in points)
            lines.append((re.findall(r"[as]\d+", name), points, reach))
    assert boxes
    for (ends, points, reach), (name, box) in itertools.product(lines, boxes.items()):
        if name not in ends and distance(points[0], box) > reach + CLEAR:
            continue
        gap = min(distance(point, box) for point in points)
        if name.startswith("a") and name in ends and gap > TOUCHING:
            flaws.append(f"{ends} does not reach {name}")
        elif name not in ends and gap < CLEAR:
            is_near_text = any(distance(point, text) < CLEAR for point in points for text in texts[name])
            if gap < 0.01 or is_near_text:
                flaws.append(f"{ends} comes within {gap:.1f} of {name}")
    for (first, a), (second, b) in itertools.combinations(boxes.items(), 2):
        if a[0] < b[2] and b[0] < a[2] and a[1] < b[3] and b[1] < a[3]:
            flaws.append(f"{first} overlaps {second}")
    return flaws


def find_flaws_in_rows(svg):
    """Return the texts in the graph of a run that overlap, or cross the border of a state."""
    picture = ElementTree.fromstring(svg)
    texts = [(text, box) for text, box in words_of(picture) if text]
    states = rounded_boxes(picture, radius=8)
    assert len(states) > 1
    flaws = [
        f"{a!r} overlaps {b!r}"
        for (a, here), (b, there) in itertools.combinations(texts, 2)
        if here.meets(there)
    ]
    for (text, box), state in itertools.product(texts, states):
        is_inside = (
            state.left < box.left < box.right < state.right
            and state.top < box.top < box.bottom < state.bottom
        )
        if box.meets(state) and not is_inside:
            flaws.append(f"{text!r} crosses the border of a state")
    return flaws


@pytest.mark.sampled(2)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "find"),
    [
        ("2pc --crashes 1", find_flaws_in_rows),
        ("3pc --partitions 1 --property agreement", find_flaws_in_rows),
        ("job-table --variant read-then-write", find_flaws_in_rows),
        ("election --crashes 0", find_flaws_in_rows),
        ("leader-workers --crashes 1", find_flaws_in_rows),
        ("duel --losses 1", find_flaws_in_rows),
        ("2pc --crashes 0", find_flaws),
        ("2pc --crashes 1:C --participants 1", find_flaws),
        ("3pc --crashes 0 --participants 1", find_flaws),
    ],
)
def test_the_graph_of_a_library_model(arguments, find, everyway, tmp_path):
    everyway("check", *arguments.split(), "--graph", tmp_path / "graph.svg")
    svg = (tmp_path / "graph.svg").read_text(encoding="utf-8")
    assert find(svg) == []
    width, height = size_of(svg)
    assert max(width, height) <= MAX_PIXELS
    assert [text for text, box in words_of(ElementTree.fromstring(svg)) if box.right > width] == []


class Ring:
    """Counts round a ring, in which every state can also wait, skip ahead, or leave."""

    def __init__(self, size):
        self.size = size

    def initial(self):
        return [0]

    def steps(self, number):
        if number >= 0:
            yield "go on to the next number", (number + 1) % self.size
            yield "skip the next number", (number + 2) % self.size
            yield "leave by the door that all share", -1
            yield "leave by a door of its own", -2 - number


@pytest.mark.parametrize("size", [1, 2, 4, 9])
def test_loops_and_shared_successors(size):
    graph = whole_space(Check(Ring(size)), None)
    assert find_flaws(graphviz_svg(to_graphviz(graph).source)) == []


def test_worlds_that_differ_only_in_their_messages_look_different():
    graph = whole_space(Check(System(TwoPhaseCommit())), None)
    assert len({state.lines for state in graph.states}) == len(graph.states) == 72


@pytest.mark.slow
def test_the_graph_of_the_readme_fits_on_a_slide(everyway, tmp_path):
    everyway("check", "2pc", "--participants", 1, "--crashes", "1:C", "--graph", tmp_path / "states.svg")
    width, height = size_of((tmp_path / "states.svg").read_text(encoding="utf-8"))
    assert (width <= 1920, height <= 1080) == (True, True)
