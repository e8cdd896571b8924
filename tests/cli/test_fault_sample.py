"""A check that passes without a fault budget goes on with a sample of single faults."""

import shlex

import pytest
from attrs import frozen
from testkit import transfer

from everyway import Envelope, Message, Node, Protocol, always, durable, on, parameter


class Charge(Message): ...


@frozen
class Bank(Node):
    most: int
    charges: int = durable(0)

    @on(Charge)
    def charge(self):
        if self.charges < self.most:
            return self.become(charges=self.charges + 1)


class FragileBank(Bank):
    @on(Charge)
    def charge(self):
        return self.become(charges=1 // (1 - self.charges))


@frozen
class Payment(Protocol):
    bank_class = Bank
    most: int = parameter(3)

    def nodes(self):
        return {"shop": self.bank_class(self.most), "bank": self.bank_class(self.most)}

    def in_flight(self):
        return [Envelope("shop", "bank", Charge())]

    def promises(self):
        return [always(lambda world: world["bank"].charges <= 1, name="once")]


class Fragile(Payment):
    bank_class = FragileBank


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "kept"),
    [
        ("--search dfs", ""),
        ("--max-depth 20 -p non-blocking", " -p non-blocking"),
        ("--participants 1 --network fifo", " --network fifo --participants 1 --climb"),
    ],
)
def test_an_option_does_not_hide_that_2pc_blocks(everyway, options, kept):
    result = everyway("check", "2pc", *options.split())
    lines = result.stdout.replace("\\\n", "").splitlines()
    assert result.exit_code == 0
    assert result.stdout.count("1 crash") == 1
    assert "! non-blocking: violated by 1 crash in " in result.stdout
    assert lines[-3] == "The model declares this limit. To check and draw it:"
    assert lines[-1] == f"To try all faults: everyway check 2pc{kept}"


def test_a_wrong_repair_names_the_option_that_refutes_it(everyway):
    arguments = ("check", f"{__file__}:Payment", "--most", 2)
    result = everyway(*arguments, "--quiet")
    assert "\n! once: holds without faults, but 1 duplicate breaks it: add --duplicates 1\n" in result.stdout
    assert (result.exit_code, everyway(*arguments, "--duplicates", 1).exit_code) == (0, 1)


def test_the_run_is_printed_and_the_ending_has_the_command_that_draws_it(everyway, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    result = everyway("check", f"{__file__}:Payment", "--most", 3, "--max-depth", 20, "--graph", "states.gv")
    assert "are of the check without faults" in result.stdout
    *_, verdict, command, _ = result.stdout.replace("\\\n", "").splitlines()
    answer, warning = result.stdout.split("\nWarning: ")
    assert "\n✓ once\nThe promise holds without faults" in answer
    assert "! once: violated by 1 duplicate in 3 steps" in warning
    assert "✗" not in result.stdout
    assert verdict == "To check and draw it:"
    assert everyway(*shlex.split(command.removeprefix("everyway"))).exit_code == 1
    assert (tmp_path / "run.svg").exists()


def test_a_search_that_its_depth_has_cut_is_sampled_too(everyway):
    result = everyway("check", f"{__file__}:Payment", "--max-depth", 0, "--quiet")
    assert result.exit_code == 3
    assert "! once: undecided without faults, but 1 duplicate breaks it: add --duplicates 1" in result.stdout
    assert "? once: no violation within 0 steps" in result.stdout


def test_the_diagram_and_the_written_test_have_the_printed_run(everyway, tmp_path):
    diagram, test = tmp_path / "run.mmd", tmp_path / "test_run.py"
    result = everyway("check", f"{__file__}:Payment", "--most", 2, "--diagram", diagram, "--as-test", test)
    assert result.exit_code == 0
    assert "no counterexample" not in result.output
    assert "duplicate" in diagram.read_text(encoding="utf-8")
    assert "✗" not in diagram.read_text(encoding="utf-8")
    assert "duplicates=1" in test.read_text(encoding="utf-8")


def test_a_right_repair_is_sampled_with_its_own_parameters(everyway):
    lines = everyway("check", f"{__file__}:Payment", "--most", 1).stdout.splitlines()
    assert "✓ once" in lines
    assert "also tried  a sample of the runs with one fault, and found no violation" in lines


def test_an_error_under_a_fault_is_reported_and_keeps_the_exit_code(everyway):
    result = everyway("check", f"{__file__}:Fragile", "--search", "dfs")
    assert result.exit_code == 0
    assert "\n! one fault leads to an error in the model\n" in result.stdout
    assert "ZeroDivisionError" in result.stdout
    assert "the network duplicates charge" in result.stdout


@frozen
class Repaired(Payment):
    most: int = parameter(2, at_least=2, no_more_than=2)
    fixed: bool = parameter(True)

    def nodes(self):
        return {name: Bank(1 if self.fixed else self.most) for name in ("shop", "bank")}


@pytest.mark.slow
@pytest.mark.parametrize("options", ["--fixed", "--on 1"])
def test_the_suggested_command_keeps_a_switch_that_is_on_by_default(everyway, options):
    assert " --fixed --climb\n" in everyway("check", f"{__file__}:Repaired", *options.split()).stdout


@pytest.mark.parametrize("options", ["--crashes 0", "--json", "--brief"])
def test_a_budget_or_json_skips_the_sample(everyway, monkeypatch, options):
    monkeypatch.delattr("everyway.cli.fault_sample.sample_single_faults")
    assert everyway("check", transfer.__file__, "--search", "dfs", *options.split()).exit_code == 0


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
    everyway("explore", f"{__file__}:Payment", "--no-browser", *options.split())
    assert served == [budgets]
