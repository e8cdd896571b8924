"""The command and the test that a report suggests fail on the wrong design, and pass on its fix."""

import json
import runpy
import shlex

import pytest
from designs.cases import Case
from designs.design import DESIGNS, RIGHT
from designs.projects import save_project
from testkit.random_cases import CAMPAIGN
from typer.testing import CliRunner

from everyway.cli.program import app
from everyway.testing import CounterexampleFound

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::everyway.testing.FindingWarning")]

SAMPLE = {"retry_beside_pings", "seat_hold", "shard_handover", "split_brain", "ticket_sale", "timed_renewals"}
"""Their bugs need two copies, a slow choice, a partition or durations. The campaign has all designs."""
FOR_EACH_PROMISE = """
Design.assumes = tuple(
    everyway.assume(*(promises if kind in ("losses", "suspicions") else ()), **{kind: most})
    for kind, most in Design.assumes[0].at_most
)
"""


def run(words):
    result = CliRunner().invoke(app, words, catch_exceptions=False)
    return result.exit_code, result.stdout, f"everyway {shlex.join(words)}\n{result.output}"


def run_saved_test(file):
    [test] = [value for name, value in runpy.run_path(str(file)).items() if name.startswith("test_")]
    test()


def follow_the_advice(wrong, right, folder, *, saves_test=True):
    """Search one source, and run the suggested command and the saved test on it and on the other."""
    before, after = folder / "before", folder / "after"
    for place, source in ((before, wrong), (after, right)):
        place.mkdir()
        (place / "spec.py").write_text(source, encoding="utf-8")
    options = ["--on=1", "--quick", "--max-work=3", "--brief"]
    if saves_test:
        options += ["--climb", f"--as-test={before}/test_bug.py"]
    code, report, text = run(["check", f"{before}/spec.py:Design", *options])
    assert code == 1, text
    words = shlex.split(json.loads(report)["recheck"])[1:]
    for place, expected in ((before, 1), (after, 0)):
        code, _, text = run([word.replace(str(before), str(place)) for word in words])
        assert code == expected, text
    for command in [one for one in json.loads(report).get("further_rechecks", ()) if "--quick" not in one]:
        for place, expected in ((before, 1), (after, 0)):
            code, _, text = run([word.replace(str(before), str(place)) for word in shlex.split(command)[1:]])
            assert code == expected, text
    if saves_test:
        with pytest.raises(CounterexampleFound, match="violated"):
            run_saved_test(before / "test_bug.py")
        run_saved_test((before / "test_bug.py").copy_into(after))
    return words[2:]


def source_of(name, version, folder):
    save_project(folder, DESIGNS[name], Case(name, version))
    return (folder / "spec.py").read_text(encoding="utf-8")


def cases():
    for name, design in DESIGNS.items():
        for version in design.breaks:
            for scope in ("all", "each") if "partitions" in design.faults else ("all",):
                yield pytest.param(name, version, scope, marks=() if name in SAMPLE else CAMPAIGN)


@pytest.mark.campaign_sample(30)
@pytest.mark.sampled(1)
@pytest.mark.parametrize(("name", "version", "scope"), list(cases()))
def test_only_the_wrong_design_of_a_pair_fails(name, version, scope, tmp_path):
    assumptions = FOR_EACH_PROMISE if scope == "each" else ""
    wrong, right = (source_of(name, one, tmp_path) + assumptions for one in (version, RIGHT))
    follow_the_advice(wrong, right, tmp_path, saves_test="as_test" not in DESIGNS[name].undecided)


FAILOVER = """
from everyway import *
from testkit import hidden_runs

class Design(hidden_runs.Failover):
    assumes = (assume(duplicates=0, partitions=1), assume("two", losses=0))
    {line}
"""
NEVER_LEADS = (
    'def nodes(self): return super().nodes() | {"primary": hidden_runs.Server("standby", "2s", True)}'
)


def test_a_bug_that_needs_a_cut_is_found_behind_a_known_limit_of_partitions(tmp_path):
    wrong, right = FAILOVER.format(line=""), FAILOVER.format(line=NEVER_LEADS)
    options = follow_the_advice(wrong, right, tmp_path)
    assert options == ["--outage-effects", "suspicions", "--cuts", "1", "-p", "two"]


@pytest.mark.campaign
def test_the_command_for_a_cut_follows_the_length_of_partitions(tmp_path):
    lines = (f'timing = Timing(lasting={{"partitions": "{length}"}})' for length in ("5s", "1s"))
    wrong, right = (FAILOVER.format(line=line) for line in lines)
    assert "--quick" in follow_the_advice(wrong, right, tmp_path, saves_test=False)


RESENT = """
from attrs import frozen
from everyway import *
from testkit.outage_designs import Beat, Receiver, SentOnce

@frozen
class Sender(Node):
    sent: int = durable(0)

    @choice
    def tell(self):
        if self.sent < {copies}:
            return self.become(sent=self.sent + 1).send("B", Beat())

class Design(SentOnce):
    assumes = (assume(losses=1, crashes=0),)

    def nodes(self):
        return {{"A": Sender(), "B": Receiver()}}
"""


def test_the_drops_of_a_partition_stay_within_the_assumed_number_of_losses(tmp_path):
    file, test = tmp_path / "wrong.py", tmp_path / "test_bug.py"
    file.write_text(RESENT.format(copies=1), encoding="utf-8")
    assert run(["check", f"{file}:Design", "--partitions=1", f"--as-test={test}"])[0] == 1
    with pytest.raises(CounterexampleFound, match="violated"):
        run_saved_test(test)
    (fixed := tmp_path / "fixed").mkdir()
    (fixed / file.name).write_text(RESENT.format(copies=2), encoding="utf-8")
    run_saved_test(test.copy_into(fixed))


SILENCE = """
from attrs import frozen
from everyway import *
from testkit.outage_designs import Beat, Failover, Standby

TRUSTS_SILENCE = {has_bug}

@frozen
class Primary(Node):
    is_primary: bool = durable(True)
    has_greeted: bool = durable(False)

    @choice
    def greet(self):
        if not self.has_greeted:
            return self.become(has_greeted=True).send("B", Beat())

@frozen
class Impatient(Standby):
    has_heard: bool = durable(False)

    @on(Beat)
    def hear(self):
        return self.become(has_heard=True)

    @timeout(awaiting=lambda node: "A")
    def give_up(self):
        if TRUSTS_SILENCE and not (self.has_heard or self.is_primary):
            return self.become(is_primary=True)

class Design(Failover):
    assumes = (assume(premature=0, restarts=0), assume({promises}losses=0, suspicions=0))
    may_be_unused = ("give_up",)

    def nodes(self):
        return {{"A": Primary(), "B": Impatient()}}
"""


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("promises", "effects"),
    [("", []), ('"two primaries", ', ["--outage-effects", "none"])],
    ids=["all", "one"],
)
def test_a_fix_may_rely_on_a_perfect_failure_detector(promises, effects, tmp_path):
    wrong, right = (SILENCE.format(has_bug=has_bug, promises=promises) for has_bug in (True, False))
    assert follow_the_advice(wrong, right, tmp_path) == [*effects, "--partitions", "1", "-p", "two-primaries"]
