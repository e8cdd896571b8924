"""Colours: a light theme, a dark theme, and one that follows the reader's browser.

Red is reserved for faults and violations. The tones of states are based on Okabe & Ito's palette, and stay distinct
under deuteranopia and protanopia. Text on them has a contrast ratio of at least 4.5.
"""

import re
from collections.abc import Mapping
from typing import Literal

import attrs
from attrs import frozen

from everyway.language.protocol import Tone

ThemeName = Literal["light", "dark", "auto"]


@frozen
class Shade:
    """The colours of a chip."""

    fill: str
    edge: str
    ink: str


@frozen
class Theme:
    """All colours of a picture."""

    background: str
    ink: str
    soft: str
    """Secondary text and lines."""
    line: str
    arrow: str
    fault: str
    glow: str
    """The background of crashes and violations."""
    success: str
    success_glow: str
    band: str
    """The background of partitions and loops."""
    wall: str
    card: str
    """The background of boxes."""
    tones: Mapping[Tone, Shade]
    other_band: str = "#e3f0f4"
    """The background of the second side of a partition."""


LIGHT = Theme(
    background="#ffffff",
    ink="#1f2328",
    soft="#59636e",
    line="#d1d9e0",
    arrow="#48515b",
    fault="#c4001a",
    glow="#ffd9d6",
    success="#00704f",
    success_glow="#d9f5ea",
    band="#ede7f6",
    wall="#5b3fa0",
    card="#f6f8fa",
    tones={
        "idle": Shade("#eceff2", "#8c959f", "#424a53"),
        "wait": Shade("#d8ecfa", "#0072b2", "#054a73"),
        "near": Shade("#fff3c4", "#b58900", "#6b4e00"),
        "good": Shade("#d2f1e4", "#009e73", "#005c43"),
        "stop": Shade("#f1e2f6", "#9c4fae", "#5f1f70"),
    },
)

DARK = Theme(
    background="#0d1117",
    ink="#e6edf3",
    soft="#9198a1",
    line="#30363d",
    arrow="#aeb6bf",
    fault="#ff6b6b",
    glow="#4d1518",
    success="#2bc49a",
    success_glow="#06352a",
    band="#1d1a33",
    other_band="#10262e",
    wall="#b9a5f2",
    card="#151b23",
    tones={
        "idle": Shade("#21262d", "#6e7681", "#c9d1d9"),
        "wait": Shade("#0b2f47", "#56b4e9", "#bfe3f9"),
        "near": Shade("#3a3000", "#e6c200", "#ffeaa0"),
        "good": Shade("#06352a", "#2bc49a", "#a6f0d8"),
        "stop": Shade("#33153d", "#c792d9", "#ecd2f5"),
    },
)


def variables(theme: Theme) -> dict[str, str]:
    """Return a theme's colours by the names of CSS variables."""
    found = {}
    for declared in attrs.fields(Theme):
        value = getattr(theme, declared.name)
        if isinstance(value, str):
            found[declared.name.replace("_", "-")] = value
    for tone, shade in theme.tones.items():
        for declared in attrs.fields(Shade):
            found[f"{tone}-{declared.name}"] = getattr(shade, declared.name)
    return found


def page_colours() -> str:
    """Return the CSS that defines the light and dark colours as variables of an HTML page."""
    light, dark = variables(LIGHT), variables(DARK)
    return f":root{{{''.join(f'--{name}:light-dark({light[name]},{dark[name]});' for name in light)}}}"


_COLOUR_ATTRIBUTE = re.compile(r'\b(fill|stroke)="(#[0-9a-f]{6})"')
_NAME_OF_LIGHT_COLOUR = {colour: name for name, colour in variables(LIGHT).items()}
"""The light colours are distinct, so each identifies its purpose."""
AUTO_CLASS = "everyway-auto"
"""The class of a picture that follows the reader's preference. In a notebook, other pictures share its style sheet."""


def style_sheet(elements: str) -> str:
    """Return the CSS that replaces the light colours of some SVG elements if the reader prefers a dark page.

    A renderer that is no browser ignores it, and draws the light colours. It would draw a CSS variable black.
    """
    dark = variables(DARK)
    rules = [
        f'.{AUTO_CLASS} [{attribute}="{colour}"]{{{attribute}:{dark[_NAME_OF_LIGHT_COLOUR[colour]]}}}'
        for attribute, colour in sorted(set(_COLOUR_ATTRIBUTE.findall(elements)))
        if colour in _NAME_OF_LIGHT_COLOUR
    ]
    return f"@media(prefers-color-scheme:dark){{{''.join(rules)}}}"


def in_page_colours(light_svg: str) -> str:
    """Return a picture for use inside an HTML page, with the variables of ``page_colours`` for its light colours."""

    def as_variable(attribute: re.Match[str]) -> str:
        name = _NAME_OF_LIGHT_COLOUR.get(attribute[2])
        return f'{attribute[1]}="var(--{name})"' if name else attribute[0]

    return _COLOUR_ATTRIBUTE.sub(as_variable, light_svg)


THEMES: Mapping[str, Theme] = {"light": LIGHT, "dark": DARK, "auto": LIGHT}
"""The colours in which a picture is painted. One with the theme "auto" also gets the ``style_sheet``."""
