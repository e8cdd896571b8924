"""The default report of plain ``check`` explains its marks, and states each fact once."""

import io
import re
from unittest.mock import Mock

import pytest
from attrs import frozen
from rich.console import Console
from rich.live import Live

from everyway import (
    Fairness,
    Message,
    Node,
    Protocol,
    always,
    assume,
    choice,
    climb,
    durable,
    eventually,
    on,
    restart,
    timeout,
)
from everyway.answer.caveats import wording
from everyway.cli import automatic_search, frontier_grid, summary
from everyway.cli.progress import print_note
from everyway.counterexamples.replaying import replay
from everyway.explorer import Finding
from everyway.explorer.mistakes.awaited_choices import TIMEOUT_WAITED


class Ping(Message): ...


@frozen
class Client(Node):
    has_sent: bool = durable(False)

    @choice
    def ping(self):
        if not self.has_sent:
            return self.become(has_sent=True).send("server", Ping())


@frozen
class Server(Node):
    has_received: bool = durable(False)
    is_idle: bool = durable(False)

    @on(Ping)
    def receive(self):
        return self.become(has_received=True)

    @timeout
    def rest(self):
        if not self.is_idle:
            return self.become(is_idle=True)


@always
def was_sent(world):
    return world["client"].has_sent or not world["server"].has_received


@eventually
def arrives(world):
    return world["server"].has_received


class Lossy(Protocol):
    def nodes(self):
        return {"client": Client(), "server": Server()}

    def promises(self):
        return [was_sent, arrives]


class Modest(Lossy):
    fairness = Fairness(restarts="weak", heals="weak")
    assumes = (assume("arrives", losses=0, crashes=0),)


class Silent(Lossy):
    def nodes(self):
        return {"client": Client(has_sent=True), "server": Server()}

    def promises(self):
        return [arrives, eventually(lambda world: not world["client"].has_sent, name="is reset")]


class SturdyClient(Client):
    can_crash = False


class SturdyServer(Server):
    can_crash = False


class Reliable(Protocol):
    def nodes(self):
        return {"client": SturdyClient(), "server": SturdyServer()}

    def promises(self):
        return [was_sent]


def report(everyway, model, *options):
    result = everyway("check", f"{__file__}:{model}", "--on", 1, "--quick", "--max-work", 1, *options)
    return result.stdout


def section(text, label):
    """Return the text after a label, without its line breaks; None if there is no such section."""
    found = re.search(rf"^{re.escape(label)} +(.*(?:\n +.*)*)", text, re.MULTILINE)
    return found and " ".join(found[1].split())


def test_a_known_limit_and_an_excluded_cell_are_explained(everyway):
    text = report(everyway, "Modest")
    assert section(text, "! means") == "the model is not designed to survive these faults; -v shows a run"
    assert section(text, "excluded") == "crashes without restart: every crashed node is assumed to restart"
    assert (
        "\nassumes   timeouts fire only when nothing else can happen\n          every partition eventually heals\n"
        in text
    )
    assert (section(text, "~ means"), section(text, "more")) == (None, None)


def test_a_quick_pass_says_what_it_skipped_and_has_no_legend(everyway):
    text = report(everyway, "Lossy", "-p", "was-sent")
    assert re.fullmatch(r"No bug found\. --quick skipped (most )?mixed faults\.", text.splitlines()[-1])
    assert [section(text, label) for label in ("! means", "~ means", "excluded")] == [None] * 3


@pytest.mark.parametrize(("options", "is_named"), [([], False), (["-v"], True)])
def test_the_nodes_that_a_library_promise_skips_are_named_only_if_verbose(everyway, options, is_named):
    text = everyway("check", "outbox", "--crashes", "0", *options).stdout
    assert ("P and B have no `delivered_items`" in text) == is_named


def test_an_assumption_can_be_stated_without_its_advice():
    waited = Finding(
        TIMEOUT_WAITED,
        "timeouts do not fire while the choice ping is possible; to let them fire first, ...",
        is_assumption=True,
        summary="timeouts do not fire while the choice ping is possible",
    )
    other = Finding("library-impure", "it calls time(); only one result was explored", is_assumption=True)
    assert wording([waited, other], is_verbose=True) == [waited.text, other.text]
    assert wording([waited, other]) == [
        "timeouts do not fire while the choice ping is possible",
        other.text,
    ]


def test_a_report_that_claims_nothing_lists_no_assumptions_and_repeats_no_name(everyway):
    assert section(report(everyway, "Silent", "-v"), "assumes").startswith("timeouts fire only when")
    text = report(everyway, "Silent")
    assert section(text, "assumes") is None
    assert "--quick skipped" not in text
    assert "✗ is reset: broken without faults, 1 step: it never becomes true" in " ".join(text.split())


def test_the_reason_why_faults_are_absent_is_cut_before_an_assumption(everyway, monkeypatch):
    assert "can_crash = False" in section(report(everyway, "Reliable"), "faults")
    monkeypatch.setattr("everyway.reports.frontier_scope.MAX_LINES", 1)
    text = report(everyway, "Reliable")
    assert section(text, "faults") == "crashes and restarts could not occur, so were not tested; -v says why"
    assert section(text, "assumes") == "timeouts fire only when nothing else can happen"


@frozen
class UndeclaredServer(Server):
    is_idle: bool = False


class Undeclared(Reliable):
    def nodes(self):
        return {"client": Client(), "server": UndeclaredServer()}


def test_an_undeclared_field_gets_its_remedy_instead_of_a_longer_search(everyway):
    text = report(everyway, "Undeclared")
    assert "Declare it with durable(...) or volatile(...)." in " ".join(text.split())
    assert "--within" not in text


def spy(monkeypatch, module, name):
    wrapper = Mock(wraps=getattr(module, name))
    monkeypatch.setattr(module, name, wrapper)
    return wrapper


@pytest.mark.parametrize(("model", "drawn"), [("Transfer", 1), ("Careful", 0)])
def test_every_run_is_replayed_but_only_the_drawn_one_is_explained(everyway, monkeypatch, model, drawn):
    explain = spy(monkeypatch, replay, "annotated")
    confirm = spy(monkeypatch, replay, "_confirm_violation")
    text = everyway("check", f"testkit.transfer:{model}", "--on", 1, "--quick", "--max-work", 1).stdout
    assert (confirm.called, explain.call_count, text.count("--diagram run.svg")) == (True, drawn, drawn)


def test_the_diagram_shows_the_run_that_was_printed_during_the_search(everyway, monkeypatch, tmp_path):
    show = spy(monkeypatch, summary, "print_run")
    save = spy(monkeypatch, automatic_search, "save_trace_pictures")
    text = report(everyway, "Silent", "--diagram", tmp_path / "run.mmd")
    assert save.call_args.args[1] is show.call_args.args[1]
    assert "To draw this run" not in text


@pytest.mark.slow
@pytest.mark.parametrize(("options", "has_hint"), [([], True), (["--variant", "textbook"], False)])
def test_three_phase_commit_points_to_its_commonly_taught_version(everyway, options, has_hint):
    text = everyway("check", "3pc", "--on", 1, "--max-work", 0.01, "-p", "commit-validity", *options).stdout
    assert ("(Skeen's; the simpler --variant textbook fails on 1 loss)" in text) == has_hint


@pytest.mark.parametrize(
    ("options", "code", "version"),
    [
        ([], 0, "Skeen's; the simpler --variant textbook fails on 1 loss"),
        (["--variant", "textbook"], 1, None),
    ],
)
def test_a_pass_of_three_phase_commit_names_the_version_that_fails(everyway, options, code, version):
    result = everyway("check", "3pc", "--losses", "1:abort", "-p", "agreement", *options)
    assert (result.exit_code, section(result.stdout, "version")) == (code, version)


def test_a_note_is_printed_above_a_live_display():
    screen = io.StringIO()
    terminal = Console(file=screen, force_terminal=True, _environ={"TERM": "xterm"})
    with Live("the table", console=terminal, auto_refresh=False):
        print_note("a note")
        *_, after_erasing = screen.getvalue().split("\x1b[2K")
    assert after_erasing == "so far    a note\nthe table"


@eventually
def rests(world):
    """The server rests, unless it is down."""
    return world["server"].is_idle or not world.is_up("server")


@pytest.fixture(scope="module")
def found():
    promises = [
        always(lambda world: True, name=f"{word} promise with a very, very long name")
        for word in ("a", "one")
    ]
    return climb(Lossy(), [*promises, arrives, rests], quick=True, max_work=1, workers=1)


def test_a_long_table_quotes_a_promise_only_if_verbose(found, monkeypatch):
    def has_quote(**options):
        lines = frontier_grid.table_lines(found, found.standings, "", Console(width=80), **options)
        return "    the promise: The server rests, unless it is down." in map(str, lines)

    assert has_quote()
    monkeypatch.setattr(frontier_grid, "MAX_ROWS_WITH_QUOTES", 0)
    assert (has_quote(), has_quote(is_verbose=True)) == (False, True)


def test_a_long_name_gets_a_line_of_its_own(found):
    def table(width):
        lines = frontier_grid.table_lines(found, found.standings, "", Console(width=width))
        return [" ".join(str(line).split()) for line in lines]

    name = "✓ one promise with a very, very long name"
    assert f"{name} any any any any any any" in table(110)
    assert name in table(80)


@frozen
class Counter(Node):
    pings: int = durable(0)

    @on(Ping)
    def count(self):
        return self.become(pings=min(self.pings + 1, 2))


@frozen
class Announcer(Node):
    has_sent: bool = durable(False)

    @restart
    def announce(self):
        if not self.has_sent:
            return self.become(has_sent=True).send("counter", Ping())


class Announcing(Protocol):
    def nodes(self):
        return {"announcer": Announcer(), "counter": Counter()}

    def promises(self):
        return [
            always(lambda world: world["counter"].pings < 1, name="none"),
            always(lambda world: world["counter"].pings < 2, name="at most one"),
        ]


def test_an_undrawn_bug_beyond_the_table_is_stated_once(everyway):
    text = everyway("check", f"{__file__}:Announcing", "--on", 1, "--max-work", 3, "--within", "10m").stdout
    assert "✗ none: violated by 1 crash with restart" in text
    assert [line for line in text.splitlines() if "1 duplicate +" in line] == [
        "    beyond this table: broken by 1 duplicate + 1 crash with restart"
    ]
