"""The default report of plain ``check`` explains its marks, and states each fact once."""

import re

from attrs import frozen

from everyway import (
    Fairness,
    Message,
    Node,
    Protocol,
    always,
    assume,
    choice,
    durable,
    eventually,
    on,
    timeout,
)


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
    assert section(text, "! means") == "no bug: the model's `assumes` excuses these failures; -v draws them"
    assert section(text, "excluded") == "crashes without restart: every crashed node is assumed to restart"
    assert section(text, "assumes") == "timeouts outlast message delays; partitions heal"
    assert (section(text, "~ means"), section(text, "more")) == (None, None)


def test_a_table_without_such_marks_has_no_legend(everyway):
    text = report(everyway, "Lossy", "-p", "was-sent")
    assert [section(text, label) for label in ("! means", "~ means", "excluded")] == [None] * 3


def test_a_report_that_claims_nothing_lists_no_assumptions(everyway):
    assert section(report(everyway, "Silent"), "assumes") is None
    assert section(report(everyway, "Silent", "-v"), "assumes").startswith("timeouts fire only when")


def test_the_line_of_a_second_bug_does_not_repeat_the_name_of_its_promise(everyway):
    text = " ".join(report(everyway, "Silent").split())
    assert "✗ is reset: broken without faults, 1 step: it never becomes true" in text


def test_the_reason_why_faults_are_absent_is_cut_before_an_assumption(everyway, monkeypatch):
    assert "can_crash = False" in section(report(everyway, "Reliable"), "faults")
    monkeypatch.setattr("everyway.reports.frontier_scope.MAX_LINES", 1)
    text = report(everyway, "Reliable")
    assert section(text, "faults") == "crashes and restarts never occurred; -v says why"
    assert section(text, "assumes") == "timeouts outlast message delays"
