"""A goal that only further faults reach gets one line, and no healthy run."""

import pytest
from attrs import frozen

from everyway import Node, Protocol, always, choice, durable, possible, suspect
from everyway.testing import CounterexampleFound, assert_holds, assert_survives


@frozen
class Primary(Node):
    has_worked: bool = durable(False)

    @choice
    def work(self):
        if not self.has_worked:
            return self.become(has_worked=True)


@frozen
class Backup(Node):
    is_leader: bool = durable(False)

    @suspect
    def take_over(self, node):
        return self.become(is_leader=True)


class Pair(Protocol):
    def nodes(self):
        return {"primary": Primary(), "backup": Backup()}

    def promises(self):
        return [
            always(lambda world: world["backup"].is_leader in (True, False), name="typed"),
            possible(lambda world: world["backup"].is_leader, name="failover"),
        ]


class Hopeless(Pair):
    def promises(self):
        return [possible(lambda world: world["backup"].is_leader is None, name="failover")]


@pytest.mark.parametrize(
    ("options", "advice"),
    [
        (["--losses", "1"], "add --crashes 1, or pick promises with -p"),
        (["--crashes", "0"], "add --crashes 1, or pick promises with -p"),
        (["--crashes", "0", "-p", "failover"], "add --crashes 1"),
    ],
)
def test_the_report_names_the_fault_that_reaches_the_goal(everyway, options, advice):
    result = everyway("check", f"{__file__}:Pair", *options)
    lines = [line for line in result.stdout.splitlines() if line.startswith("✗")]
    assert (result.exit_code, lines) == (1, [f"✗ failover: not reached; {advice}"])
    assert "primary: work" not in result.stdout


@pytest.mark.parametrize(("model", "options"), [("Pair", ["-v"]), ("Hopeless", [])])
def test_the_run_is_shown_if_verbose_or_if_no_fault_helps(everyway, model, options):
    text = everyway("check", f"{__file__}:{model}", "--crashes", "0", *options).stdout
    assert "✗ failover: never reached. This run stops after step 1" in text


@pytest.mark.parametrize("assertion", [assert_holds, assert_survives])
def test_an_assertion_names_that_fault_too(assertion):
    with pytest.raises(CounterexampleFound) as caught:
        assertion(Pair(), losses=1)
    message = "failover is not possible with these faults; add crashes=1, or name the other promises"
    assert (str(caught.value), caught.value.trace) == (message, None)
