"""``check`` searches for faults, unless a fault or a search option is named. It never shows a bug and exits with 0."""

import json

import pytest
from attrs import frozen

from everyway import Envelope, Message, Node, Protocol, always, assume, durable, on, parameter


class Charge(Message): ...


@frozen
class Bank(Node):
    can_crash = False
    most: int
    charges: int = durable(0)

    @on(Charge)
    def charge(self):
        if self.charges < self.most:
            return self.become(charges=self.charges + 1)


@frozen
class Payment(Protocol):
    """A duplicate is charged again."""

    most: int = parameter(3, at_least=2, no_more_than=3)

    def nodes(self):
        return {"shop": Bank(self.most), "bank": Bank(self.most)}

    def in_flight(self):
        return [Envelope("shop", "bank", Charge())]

    def promises(self):
        return [always(lambda world: world["bank"].charges <= 1, name="once")]


class Excused(Payment):
    assumes = (assume(duplicates=0),)


@frozen
class Switched(Protocol):
    is_idempotent: bool = parameter(True)
    in_flight, promises = Payment.in_flight, Payment.promises

    def nodes(self):
        return {name: Bank(1 if self.is_idempotent else 2) for name in ("shop", "bank")}


PAYMENT = f"{__file__}:Payment"
SINGLE, AUTOMATIC = "everyway-check/2", "everyway-frontier/1"


@pytest.fixture(autouse=True)
def _in_empty_folder_on_one_core(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("os.process_cpu_count", lambda: 1)


def route_and_exit_code(everyway, model, options):
    result = everyway("check", model, *options.split(), "--json")
    return json.loads(result.stdout)["schema"], result.exit_code


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    "options", ["", "--most 2", "--network fifo", "--timeouts early", "--bound bank.charges=2", "-p once"]
)
def test_without_a_named_fault_the_search_is_automatic_and_finds_the_bug(everyway, options):
    assert route_and_exit_code(everyway, PAYMENT, options) == (AUTOMATIC, 1)


@pytest.mark.parametrize(("options", "code"), [("--crashes 0", 0), ("--losses 1", 0), ("--duplicates 1", 1)])
def test_a_named_fault_selects_one_check(everyway, options, code):
    assert route_and_exit_code(everyway, PAYMENT, options) == (SINGLE, code)


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    "options", ["--max-depth 20", "--search dfs", "--max-states 100", "--engine reference"]
)
def test_a_search_option_selects_a_check_without_faults_before_the_automatic_search(everyway, options):
    result = everyway("check", PAYMENT, *options.split())
    assert result.exit_code == 1
    assert "no bug without faults (2 states); the automatic search follows" in " ".join(result.stderr.split())
    assert result.stdout.endswith('Bug found: 1 duplicate breaks "once".\n')


def test_a_search_option_is_refused_beside_an_option_of_the_automatic_search(everyway):
    assert "--max-depth is for a single check" in everyway.complaint(
        "check", PAYMENT, "--max-depth", 9, "--quick"
    )


@pytest.mark.parametrize(
    ("options", "code"),
    [
        ("--most 2", 1),
        ("--most 2 --quiet", 1),
        ("--duplicates 1", 1),
        ("--max-depth 0", 3),
        ("--crashes 0", 0),
    ],
)
def test_the_exit_code_is_1_exactly_if_a_violation_is_printed(everyway, options, code):
    result = everyway("check", PAYMENT, *options.split())
    assert (result.exit_code, "✗ once" in result.stdout) == (code, code == 1)


def test_a_violation_that_the_model_excuses_exits_with_0(everyway):
    result = everyway("check", f"{__file__}:Excused", "--quick", "--on", 1)
    assert result.exit_code == 0
    assert "known limit" in result.stdout.lower()


@pytest.mark.parametrize(("options", "code"), [("", 0), ("--no-is-idempotent", 1)])
def test_a_boolean_parameter_keeps_its_value(everyway, options, code):
    assert route_and_exit_code(everyway, f"{__file__}:Switched", f"--on 1 {options}") == (AUTOMATIC, code)


@pytest.mark.parametrize(
    ("options", "budgets"),
    [("", {"crashes": 1, "restarts": 1, "losses": 1}), ("--crashes 0", {}), ("--losses 2", {"losses": 2})],
)
def test_explore_offers_the_faults_of_show_unless_a_budget_is_named(everyway, monkeypatch, options, budgets):
    served = []

    def serve(report, command):
        served.append({kind: budget.count for kind, budget in report.system.faults if budget})
        raise KeyboardInterrupt

    monkeypatch.setattr("everyway.cli.server.PageBackend", serve)
    everyway("explore", PAYMENT, "--no-browser", *options.split())
    assert served == [budgets]
