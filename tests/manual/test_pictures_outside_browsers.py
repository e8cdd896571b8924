"""Every kind of SVG is light and legible in renderers without CSS variables, dark pages or Helvetica."""

import re
import shutil
import subprocess
import zlib
from pathlib import Path
from xml.etree import ElementTree

import pytest
from testkit.svg_boxes import rounded_boxes, words_of
from typer.testing import CliRunner

from everyway.cli.program import app
from everyway.counterexamples.drawing.canvas import FONTS, escaped, size_of
from everyway.counterexamples.drawing.raster import rasterize
from everyway.counterexamples.wording.metrics import text_width

PICTURES = Path(__file__).parents[2] / "docs/pictures"
ONE_OF_EACH_KIND = [
    "2pc-blocking",
    "cache",
    "2pc-roles",
    "2pc-states",
    "3pc-states",
    "proof-adopt-any",
    "live-lost-update",
]
STALE_READ = """{:process 0, :type :invoke, :f :write, :value 1}
{:process 0, :type :ok, :f :write, :value 1}
{:process 1, :type :invoke, :f :read, :value nil}
{:process 1, :type :ok, :f :read, :value 2}
"""


def resvg(svg):
    return rasterize(svg, 0.25)


def librsvg(svg):
    if not shutil.which("rsvg-convert"):
        pytest.skip("rsvg-convert is not installed")
    command = ["rsvg-convert", "--zoom", "0.25"]
    return subprocess.run(command, input=svg.encode(), capture_output=True, check=True).stdout


each_renderer = pytest.mark.parametrize("render", [resvg, librsvg])


def assert_is_light(svg, render):
    png = render(svg)
    _filter, *first_pixel = zlib.decompressobj().decompress(png.partition(b"IDAT")[2], 4)
    assert first_pixel == [255, 255, 255]
    unstyled, sheets = re.subn("<style>.*</style>", "", svg)
    assert (sheets, render(unstyled)) == (1, png)


def test_no_picture_of_the_manual_uses_a_css_variable():
    assert [path.name for path in PICTURES.iterdir() if "var(--" in path.read_text(encoding="utf-8")] == []


@pytest.mark.parametrize("name", ["2pc-blocking", "2pc-roles", "2pc-states", "3pc-states", "route"])
def test_graphs_name_the_same_fonts_as_runs(name):
    svg = (PICTURES / f"{name}.svg").read_text(encoding="utf-8")
    assert set(re.findall(r'font-family="([^"]*)"', svg)) == {FONTS}


@each_renderer
@pytest.mark.parametrize("name", ONE_OF_EACH_KIND)
def test_a_picture_of_the_manual_is_light(name, render):
    assert_is_light((PICTURES / f"{name}.svg").read_text(encoding="utf-8"), render)


@each_renderer
@pytest.mark.parametrize(
    "command", ["claims 2pc.commit-phase-crash --on 1", "history - --object register --theme auto"]
)
def test_the_picture_of_a_command_is_light(command, render, tmp_path):
    picture = tmp_path / "picture.svg"
    CliRunner().invoke(app, [*command.split(), "--diagram", str(picture)], input=STALE_READ)
    assert_is_light(picture.read_text(encoding="utf-8"), render)


@pytest.mark.parametrize("weight", ["normal", "bold"])
def test_text_in_dejavu_sans_stays_within_its_measured_width(weight):
    if not shutil.which("fc-list") or not subprocess.check_output(["fc-list", "DejaVu Sans"]):
        pytest.skip("DejaVu Sans is not installed")
    lines = [
        "Precommitted",
        "P1: initial, vote=None",
        "“log” → {1, 2} · n ≤ 3 — …",
        bytes(range(33, 127)).decode(),
    ]

    def with_covered_share(share):
        elements = ['<rect width="4000" height="400" fill="white"/>']
        for row, line in enumerate(lines):
            width = share * text_width(line, 48, bold=weight == "bold") + 8
            elements.append(f'<text y="{100 * row + 60}">{escaped(line)}</text>')
            elements.append(f'<rect y="{100 * row}" width="{width}" height="100" fill="white"/>')
        font = f'font-family="DejaVu Sans" font-size="48" font-weight="{weight}"'
        return librsvg(
            f'<svg xmlns="http://www.w3.org/2000/svg" width="4000" height="400" {font}>{"".join(elements)}</svg>'
        )

    blank = with_covered_share(2)
    assert with_covered_share(1) == blank
    assert with_covered_share(0.9) != blank


def test_no_text_of_a_run_crosses_the_edge_of_a_box_or_of_the_picture():
    crossing = []
    for path in PICTURES.glob("*.svg"):
        if path.stem.endswith(("-roles", "2pc-states", "route")):  # Graphviz has coordinates of its own
            continue
        picture = ElementTree.parse(path).getroot()
        boxes = [box for radius in range(5, 9) for box in rounded_boxes(picture, radius)]
        for words, text in words_of(picture):
            edges = [x for box in boxes if box.meets(text) for x in (box.left, box.right)]
            if any(text.left < x < text.right for x in [0, *edges, float(picture.get("width"))]):
                crossing.append((path.stem, words))
    assert crossing == []


@pytest.mark.parametrize("name", ["2pc-states", "3pc-states"])
def test_a_state_graph_keeps_most_of_its_size_on_a_page_of_900_pixels(name):
    width, _ = size_of((PICTURES / f"{name}.svg").read_text(encoding="utf-8"))
    assert 900 / width >= 0.83
