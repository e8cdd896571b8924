"""A model's own words survive in any script, or a warning says that they do not."""

import io

import pytest

from everyway import always, check
from everyway.cli.terminal import console, say
from everyway.counterexamples.drawing import canvas, digraph
from everyway.counterexamples.drawing.converters import svg_to_pdf, svg_to_png
from everyway.counterexamples.terminal import TerminalDiagram


class Greeting:
    def initial(self):
        return [0]

    def steps(self, count):
        return [("张三 + Андрей", 1)]


@pytest.mark.parametrize(
    ("encoding", "ascii_only", "expected"),
    [
        ("cp936", False, "张三 + Андрей"),
        ("cp1251", False, r"\u5f20\u4e09 + Андрей"),
        ("cp936", True, r"\u5f20\u4e09 + \u0410\u043d\u0434\u0440\u0435\u0439"),
    ],
)
def test_a_terminal_loses_only_what_its_encoding_lacks(encoding, ascii_only, expected):
    report = check(Greeting(), always(lambda count: count == 0, name="silence"))
    out = console(io.TextIOWrapper(io.BytesIO(), encoding=encoding), ascii_only=ascii_only)
    with out.capture() as captured:
        say(out, "张三 + Андрей ≤ 2")
        out.print(TerminalDiagram(report.trace(report.shown())))
    line, diagram = captured.get().split("\n", 1)
    assert line == f"{expected} <= 2"
    assert expected in diagram


def svg_of(text):
    return f'<svg xmlns="http://www.w3.org/2000/svg" width="60" height="30"><text y="20">{text}</text></svg>'


def png_of(text):
    return svg_to_png(svg_of(text))


def test_a_png_warns_exactly_if_it_cannot_tell_two_names_apart(caplog):
    assert (png_of("张三") == png_of("李四")) == ("no installed font has 张 三," in caplog.text)


@pytest.mark.parametrize("convert", [svg_to_png, svg_to_pdf])
def test_the_warning_names_only_the_characters_that_no_font_has(caplog, convert):
    convert(svg_of("é → \U0010fff0 &amp; ≤"))
    [message] = caplog.messages
    assert message.startswith("warning: no installed font has \U0010fff0, so the picture shows boxes.")


def test_a_png_tells_the_symbols_of_pictures_apart(caplog):
    symbols = "é→≤·…“”"
    assert len(set(map(png_of, symbols))) == len(symbols)
    assert caplog.messages == []


@pytest.mark.parametrize("escaped", [canvas.escaped, digraph.escaped])
def test_an_arrow_keeps_right_to_left_values_in_order(escaped):
    assert escaped("ממתין → שולם") == "ממתין \N{LEFT-TO-RIGHT MARK}→ שולם"
    assert escaped("open → paid") == "open → paid"
