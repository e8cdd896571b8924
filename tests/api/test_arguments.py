"""The command that ``command_of`` writes is parsed back into an equal check."""

import shlex

import pytest
from attrs import asdict, frozen
from typer.testing import CliRunner

from everyway import Message, Node, Protocol, Timing, always, choice, on, parameter, timeout, volatile
from everyway.answer.arguments import command_of
from everyway.cli import automatic_search, single_check
from everyway.cli.program import app
from everyway.explorer import Check
from everyway.language.transition_system import model_of


class Ping(Message): ...


@frozen
class Client(Node):
    is_waiting: bool = volatile(False)

    @choice
    def ask(self):
        if not self.is_waiting:
            return self.become(is_waiting=True).send("server", Ping())

    @timeout(after="20ms")
    def give_up(self):
        if self.is_waiting:
            return self.become(is_waiting=False)


@frozen
class Server(Node):
    @on(Ping)
    def ignore(self):
        return self.stay()


@always
def anything(world):
    return True


@frozen
class Timed(Protocol):
    timing = Timing("1..4ms", lasting={"partitions": "5s"})

    memory: int = parameter(1, help="has the name of an option")
    is_eager: bool = parameter(False, help="a switch")

    def nodes(self):
        return {"client": Client(), "server": Server()}

    def promises(self):
        return [anything]


TIMED = f"{__file__}:Timed"
COMMANDS = [
    (["2pc"], "--crashes 0"),
    (["2pc"], "--crashes 1:C --restarts 1 --losses any --participants 3"),
    (["2pc"], "--partitions 1 --heals 0"),
    (["2pc"], "--crashes 0 --timeouts early --network fifo --copies 2"),
    (["2pc"], "--crashes 1 --fairness strong,restarts=weak"),
    (["2pc"], "--losses 1 --bound messages=3"),
    (
        ["3pc", "--variant", "textbook"],
        "--losses 1 --delay 1..10ms --timeout-of participant=50ms --drift 0.5%",
    ),
    ([TIMED], "--crashes 0 --param memory=2 --is-eager"),
    ([TIMED], "--crashes 0 --delay 1..3ms --delay ping=2ms"),
    ([TIMED], "--crashes 0 --timeout-of give_up=1..2s --drift 1%"),
    ([TIMED], "--crashes 1 --restarts 1 --lasting crashes=30s"),
    ([TIMED], "--partitions 1 --lasting partitions=any"),
    ([TIMED], "--partitions 1 --lasting partitions=1..2s"),
    ([TIMED], "--crashes 0 --timeouts early"),
]


class Parsed(BaseException):
    """Ends a command before its search, with the check and whether the search is automatic."""


@pytest.fixture
def parse(monkeypatch):
    def stop_single(check, **_):
        raise Parsed(check, False)

    def stop_automatic(request, *_, **__):
        raise Parsed(Check.of(request.subject, request.properties or None, **request.options), True)

    def parse(words):
        with pytest.raises(Parsed) as parsed:
            pytest.fail(CliRunner().invoke(app, words).output)
        return parsed.value.args

    monkeypatch.setattr(single_check, "run", stop_single)
    monkeypatch.setattr(automatic_search, "run_automatic_search", stop_automatic)
    return parse


def settings_of(check):
    """Return all that decides a verdict. Each command loads the file again, so its classes differ."""
    values = check.as_json()
    promises = [promise.name for promise in check.properties]
    model = asdict(model_of(check.system))
    return (
        values["model"],
        model,
        values["bounds"],
        check.bound,
        check.timing,
        check.system.fairness,
        promises,
    )


@pytest.mark.parametrize("is_automatic", [False, True])
@pytest.mark.parametrize(("model", "options"), COMMANDS, ids=[options for _, options in COMMANDS])
def test_a_command_is_parsed_back_into_an_equal_check(parse, model, options, is_automatic):
    check, _ = parse(["check", *model, *options.split()])
    program, *words = shlex.split(command_of(check, model, is_automatic=is_automatic))
    again, starts_automatic_search = parse(words)
    assert (program, starts_automatic_search) == ("everyway", is_automatic)
    assert settings_of(again) == settings_of(check)


def test_a_command_selects_the_given_promises(parse):
    check, _ = parse(["check", "2pc", "--crashes", "1"])
    again, _ = parse(shlex.split(command_of(check, ["2pc"], ["commit validity"]))[1:])
    assert [promise.name for promise in again.properties] == ["commit validity"]
