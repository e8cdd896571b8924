"""The picture of a counterexample to induction: two states, the step between them, and the violation in red."""

import re
import xml.etree.ElementTree as ElementTree

import pytest
from proved import proof, refuted

from everyway.counterexamples.drawing.theme import DARK, LIGHT
from everyway.proofs.catalogue import THEOREMS
from everyway.proofs.reports.picture import save, to_svg
from everyway.proofs.reports.state_table import Mark, state_tables

SVG = "{http://www.w3.org/2000/svg}"


def drawn(name: str, variant: str, theme: str = "light") -> str:
    theory = THEOREMS[name].load().variants()[variant]
    return to_svg(theory, proof(name, variant), refuted(name, variant), theme)


def texts(svg: str) -> list[str]:
    return [element.text or "" for element in ElementTree.fromstring(svg).iter(f"{SVG}text")]


@pytest.mark.slow
def test_both_states_and_the_step_are_there():
    words = texts(drawn("paxos", "adopt-any"))
    assert words[0] == "Paxos (adopt-any): not inductive"
    assert words.count("acceptor") == words.count("ballot") == 2
    assert words.count("b1 v1") == words.count("b2 v2") / 2 == 2
    assert [word for word in words if " = b" in word or " = q1" in word or " = v" in word] == [
        "b = b3",
        "q = q1",
        "m = b1",
        "v = v1",
    ]
    assert "propose" in words
    assert words.count("+ ") == 1


def test_blamed_tuples_are_outlined_in_red_only_after_the_step():
    svg = drawn("2pc", "abort-after-yes")
    rings = re.findall(rf'<rect x="([\d.]+)"[^>]*stroke="{LIGHT.fault}" stroke-width="2.2"', svg)
    width = float(ElementTree.fromstring(svg).attrib["width"])
    assert len(rings) == 2  # prepared_sent and aborted
    assert all(float(left) > width / 2 for left in rings)


@pytest.mark.slow
def test_a_state_alone_is_one_panel():
    words = texts(drawn("raft", "half-quorum"))
    assert "a state" in words
    assert "before" not in words
    assert "all lemmas hold, and a goal is violated" in words


@pytest.mark.slow
@pytest.mark.parametrize(("theme", "ground"), [("light", LIGHT.background), ("dark", DARK.background)])
def test_there_is_a_picture_in_each_theme(theme, ground):
    assert f'fill="{ground}"' in drawn("fencing", "no-fencing", theme)


@pytest.mark.slow
def test_the_auto_theme_follows_the_colour_scheme():
    svg = drawn("fencing", "no-fencing", "auto")
    assert "prefers-color-scheme:dark" in svg
    assert "var(--" not in svg


@pytest.mark.slow
def test_no_character_is_used_that_the_bundled_font_lacks():
    for name in ("2pc", "fencing"):
        for variant in THEOREMS[name].load().variants():
            if proof(name, variant).refuted:
                words = "".join(texts(drawn(name, variant)))
                assert not set(words) & set("∀∃∧∨⇒⇔✓"), (name, variant)


def test_a_png_can_be_saved_with_the_auto_theme(tmp_path):
    theory = THEOREMS["fencing"].load().variants()["no-fencing"]
    path = tmp_path / "new" / "broken.png"
    save(theory, proof("fencing", "no-fencing"), refuted("fencing", "no-fencing"), path, "auto")
    assert path.read_bytes().startswith(b"\x89PNG")


def test_the_tables_mark_added_removed_and_blamed_tuples():
    obligation = refuted("2pc", "commit-on-some")
    found = state_tables(proof("2pc", "commit-on-some").specification, obligation.counterexample)
    assert found.elements == ("resource managers r1, r2",)
    flags_before, managers_before = found.before
    flags_after, managers_after = found.after
    assert [(row.element, row.cells) for row in flags_before.rows] == [
        ("undecided", ((Mark("✓", "removed"),),)),
        ("commit_sent", ((),)),
    ]
    assert [(row.element, row.cells) for row in flags_after.rows] == [
        ("undecided", ((),)),
        ("commit_sent", ((Mark("✓", "added", is_blamed=True),),)),
    ]
    assert managers_before.columns == ("prepared", "noted", "prepared_sent")
    assert [row.cells for row in managers_before.rows] == [((), (), ()), ((Mark("✓"),),) * 3]
    # The lemma is violated because one resource manager is not noted.
    assert managers_after.rows[0].cells == ((), (Mark("·", is_blamed=True),), ())
    assert managers_after.rows[1] == managers_before.rows[1]
    assert found.empty == ("working", "committed", "aborted", "abort_sent")
