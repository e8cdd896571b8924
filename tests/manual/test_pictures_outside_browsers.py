"""Every kind of SVG has its light colours in renderers that know neither CSS variables nor dark pages."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest
from typer.testing import CliRunner

from everyway.cli.program import app
from everyway.counterexamples.drawing.canvas import FONTS
from everyway.counterexamples.drawing.raster import _scanlines, rasterize

PICTURES = Path(__file__).parents[2] / "docs/pictures"
ONE_OF_EACH_KIND = [
    "2pc-blocking",
    "row",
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
    return rasterize(svg, 0.25, system_fonts=False)


def librsvg(svg):
    if not shutil.which("rsvg-convert"):
        pytest.skip("rsvg-convert is not installed")
    command = ["rsvg-convert", "--zoom", "0.25"]
    return subprocess.run(command, input=svg.encode(), capture_output=True, check=True).stdout


each_renderer = pytest.mark.parametrize("render", [resvg, librsvg])


def assert_is_light(svg, render):
    png = render(svg)
    _filter, *first_pixel = _scanlines(png)[:4]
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
