"""The positions of the texts and rectangles in an SVG picture."""

import re
from collections.abc import Iterator
from xml.etree import ElementTree

from attrs import frozen

from everyway.counterexamples.wording.metrics import text_width

SVG = "{http://www.w3.org/2000/svg}"


@frozen
class Box:
    left: float
    top: float
    right: float
    bottom: float

    def meets(self, other: Box) -> bool:
        across = self.left < other.right and other.left < self.right
        return across and self.top < other.bottom and other.top < self.bottom


def placed(
    parent: ElementTree.Element, tag: str, offset: float = 0
) -> Iterator[tuple[ElementTree.Element, float]]:
    """Yield the elements with a tag, each with its y coordinate in the whole picture."""
    if shift := re.fullmatch(r"translate\(0 (\d+)\)", parent.get("transform", "")):
        offset += float(shift[1])
    for element in parent:
        if element.tag == SVG + tag:
            yield element, offset + float(element.get("y", 0))
        yield from placed(element, tag, offset)


def words_of(picture: ElementTree.Element) -> list[tuple[str, Box]]:
    found = []
    for text, base in placed(picture, "text"):
        words, size = "".join(text.itertext()), float(text.get("font-size", 0))
        width = text_width(words, size, bold=text.get("font-weight") == "bold")
        share = {"start": 0.0, "middle": 0.5, "end": 1.0}[text.get("text-anchor", "start")]
        left = float(text.get("x", 0)) - width * share
        found.append((words, Box(left, base - size * 0.7, left + width, base)))
    return found


def rounded_boxes(picture: ElementTree.Element, radius: int) -> list[Box]:
    found = []
    for box, y in placed(picture, "rect"):
        if box.get("rx") == str(radius):
            x, width, height = (float(box.get(name, 0)) for name in ("x", "width", "height"))
            found.append(Box(x, y, x + width, y + height))
    return found
