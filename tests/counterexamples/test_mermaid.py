"""A run is saved as a sequence diagram that Mermaid itself parses and draws."""

import json
import shutil
import subprocess

import pytest
from attrs import frozen
from sample_traces import SAMPLES
from testkit.browser import PROGRAM, Browser
from testkit.causes import counterexample

from everyway import Message, Node, Protocol, always, choice, durable, eventually, on
from everyway.counterexamples.drawing.mermaid import to_mermaid
from everyway.counterexamples.drawing.render import save
from everyway.models.three_phase_commit import ThreePhaseCommit
from everyway.models.two_phase_commit import TwoPhaseCommit

PACKAGE, VERSION = "@mermaid-js/tiny", "12.4.0"
"""Mermaid's own build without dependencies. It has the whole parser and renderer of sequence diagrams."""
DRAW = """
mermaid.render("diagram", %s).then(({svg}) => {
    document.body.innerHTML = svg;
    return [...document.querySelectorAll("text")].map(text => text.textContent);
})
"""


@pytest.fixture(scope="module")
def drawn_texts(tmp_path_factory):
    """Return a function that renders a trace with Mermaid, and returns the lines of text in the picture."""
    npm = shutil.which("npm")
    if not (npm and PROGRAM):
        pytest.skip("needs npm and Chromium")
    folder = tmp_path_factory.mktemp("mermaid")
    options = ["--no-audit", "--no-fund", "--ignore-scripts", "--prefix", folder]
    subprocess.run([npm, "install", *options, f"{PACKAGE}@{VERSION}"], check=True)
    page = folder / "page.html"
    script = f"node_modules/{PACKAGE}/dist/mermaid.tiny.js"
    page.write_text(
        f'<meta charset="utf-8"><h1>Mermaid</h1><script src="{script}"></script>', encoding="utf-8"
    )
    with Browser() as browser:
        browser.open(page)
        yield lambda trace: browser(DRAW % json.dumps(to_mermaid(trace)))


class Say(Message):
    text: str

    def __str__(self):
        return self.text


@frozen
class Speaker(Node):
    text: str
    has_spoken: bool = durable(False)

    @choice
    def speak(self):
        if not self.has_spoken:
            return self.become(has_spoken=True).send(self.text, Say(self.text))


@frozen
class Listener(Node):
    heard: str = durable("nothing")

    @on(Say)
    def hear(self, message):
        return self.become(heard=message.text)


@frozen
class Echo(Protocol):
    """Uses one text as the name of a node, as a message, and as a value."""

    text: str

    def nodes(self):
        return {"speaker": Speaker(self.text), self.text: Listener()}

    def promises(self):
        return [always(lambda world: world[self.text].heard == "nothing", name="silence")]


@pytest.mark.sampled(2)
@pytest.mark.slow
@pytest.mark.parametrize(
    "text",
    [
        "end",
        "a;b #c #59; &lt;",
        "%% a %%{init: {}}%%",
        "<b>a</b><br>",
        "a=\"b\" 'c' ```",
        "a\nend",
        "a->>b: c, d@{e}",
        "wrap: a",
        "style:#f00;",
        "$$x$$",
        "ﬂ°lt¶ß 東京",
    ],
)
def test_names_and_values_stay_text(drawn_texts, text):
    texts = drawn_texts(counterexample(Echo(text)))
    shown = text.replace("\n", "\\n")
    assert texts.count(shown) >= 3  # above and below the lifeline, and on the arrow
    assert f"heard nothing → {shown}" in texts


@pytest.mark.slow
@pytest.mark.parametrize("name", [name for name in SAMPLES if not name.startswith("crowd")])
def test_mermaid_draws_every_step(drawn_texts, name):
    trace = SAMPLES[name]()
    first_words = {text.partition(" ")[0] for text in drawn_texts(trace)}
    assert {"✗" if trace.is_violation else "✓", *(f"{step.number}." for step in trace.steps)} <= first_words


class Blinker:
    def initial(self):
        return [0]

    def steps(self, state):
        yield "blink", 1 + state % 2


@pytest.mark.slow
def test_mermaid_draws_a_loop(drawn_texts):
    trace = counterexample(Blinker(), eventually(lambda state: state == 3, name="three"))
    assert "[forever]" in drawn_texts(trace)
    assert statements(trace, "loop", "end", "Note over n1: 2", "Note over n1: 3") == [
        "loop forever",
        "Note over n1: 2. Blink<br/>state 1 → 2",
        "Note over n1: 3. Blink<br/>state 2 → 1",
        "end",
    ]


def statements(trace, *beginnings):
    return [line for line in map(str.strip, to_mermaid(trace).splitlines()) if line.startswith(beginnings)]


def test_a_crash_and_the_messages_that_it_stops():
    trace = counterexample(TwoPhaseCommit(), crashes=1)
    assert statements(trace, "n1", "n2", "rect", "end") == [
        "rect rgba(255, 0, 0, 0.15)",
        "end",
        "n1--xn3: prepare is never sent",
        "rect rgba(255, 0, 0, 0.15)",
        "n1->>n2: prepare",
        "end",
        "n2--xn1: yes never arrives",
        "n2--xn1: inquire never arrives",
    ]
    assert "<br/>✗ down<br/>" in statements(trace, "Note over n1: 1.")[0]


def test_a_lost_message():
    is_heard = eventually(lambda world: world["hi"].heard == "hi", name="heard")
    assert statements(counterexample(Echo("hi"), is_heard, losses=1), "n1") == ["n1--xn2: hi is lost"]


def test_a_partition_and_a_delayed_message():
    trace = counterexample(ThreePhaseCommit(), "agreement", partitions=1)
    assert statements(trace, "n1") == [
        "n1->>n2: can-commit",
        "n1->>n3: can-commit<br/>(sent in step 1)",
        "n1--xn2: pre-commit is cut off",
        "n1--xn3: pre-commit is cut off",
        "n1--xn2: commit is cut off",
        "n1--xn3: commit is cut off",
    ]
    assert statements(trace, "Note over n1,n3: 6. The network splits: C | P1 P2")


def test_the_suffix_selects_mermaid(tmp_path):
    trace = SAMPLES["election"]()
    assert save(trace, tmp_path / "notes" / "run.MMD").read_text(encoding="utf-8") == to_mermaid(trace)


def test_a_system_without_nodes_shows_its_changes():
    assert statements(SAMPLES["jugs"](), "Note over n1: 1.") == ["Note over n1: 1. fill big<br/>big 0 → 5"]


def test_a_backslash_is_escaped():
    assert "\\" not in to_mermaid(counterexample(Echo(r"C:\notes")))


def test_a_chinese_character_counts_twice_in_the_width_of_a_line():
    [arrow] = [line for line in to_mermaid(counterexample(Echo("夜" * 25))).splitlines() if "->>" in line]
    assert arrow.endswith(f": {'夜' * 18}<br/>{'夜' * 7}")
