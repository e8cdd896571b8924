"""What the commands do with deadlines, faults with a length and durations that change."""

import json
import re
import runpy
import shutil
from pathlib import Path
from xml.etree import ElementTree

import pytest
from testkit import timed_designs
from testkit.random_cases import CAMPAIGN, campaign_except

from everyway import climb
from everyway.reports.frontier_json import as_json
from everyway.testing import CounterexampleFound

TICKS, BEATS, RENEWAL, PAYMENT = (f"designs.py:{name}" for name in ("Ticks", "Beats", "Renewal", "Payment"))
REFUSAL = "error: 'done' has a deadline, which only a check with clocks can decide."


@pytest.fixture(autouse=True)
def _designs(tmp_path, monkeypatch):
    """Runs each test in a folder that has the models in ``designs.py``."""
    shutil.copy(timed_designs.__file__, tmp_path / "designs.py")
    monkeypatch.chdir(tmp_path)


def text(result):
    return " ".join(result.stdout.split())


def values(result):
    return json.loads(result.stdout)


def worst_cases(entries):
    return {entry["property"]: entry["worst_case"] for entry in entries}


def exactly(seconds):
    return {"seconds": seconds, "is_exact": True}


# The worst case.


def test_a_single_check_states_the_worst_case(everyway):
    command = ["check", PAYMENT, "--losses", 5]
    assert "✓ in time: takes at most 165 s" in text(everyway(*command))
    assert "takes at most 165 s" in text(everyway(*command, "-v"))
    verdicts = values(everyway(*command, "--json"))["verdicts"]
    assert worst_cases(verdicts) == {"charged once": None, "in time": exactly(165)}
    assert values(everyway(*command, "--brief"))["worst_cases"] == {"in time": "takes at most 165 s"}


def test_a_missed_deadline_has_no_worst_case(everyway):
    command = ["check", TICKS, "--crashes", 0]
    result = everyway(*command)
    assert (result.exit_code, "takes at most" in text(result)) == (1, False)
    assert worst_cases(values(everyway(*command, "--json"))["verdicts"]) == {"done": None}
    assert "worst_cases" not in values(everyway(*command, "--brief"))


def test_the_automatic_search_states_the_worst_case(everyway):
    command = ["check", TICKS, "--limit", "10s", "--quick", "--on", 1]
    assert "✓ done: takes at most 9 s" in text(everyway(*command))
    assert worst_cases(values(everyway(*command, "--json"))["promises"]) == {"done": exactly(9)}
    brief = values(everyway(*command, "--brief"))
    assert brief["promises"] == {"done": "holds without faults; takes at most 9 s"}


def test_the_automatic_search_finds_a_missed_deadline(everyway):
    result = everyway("check", TICKS, "--quick", "--on", 1, "--json")
    [promise] = values(result)["promises"]
    assert (result.exit_code, promise["outcome"], promise["worst_case"]) == (1, "violated", None)


TABLE = ["check", PAYMENT, "-p", "in-time", "--quick"]


@pytest.mark.slow
def test_a_row_of_the_table_has_the_worst_case_of_the_faults_that_it_survives(everyway):
    row = "✗ in time any fails at 1 fails at 1 any takes at most 165 s under the faults that it survives"
    assert row in text(everyway(*TABLE, "--on", 1, "--quiet"))


@pytest.mark.campaign
@pytest.mark.slow
def test_two_processes_find_the_same_table_and_worst_case(start):
    output, errors = start(*TABLE, "--on", 2, "--json").communicate()
    [promise] = json.loads(output)["promises"]
    cells = {kind: cell.get("survives") or cell["broken_by"] for kind, cell in promise["by_fault"].items()}
    assert cells == {"losses": "any", "crashes": 1, "restarts": 1, "partitions": "any"}
    assert (promise["worst_case"], errors) == (exactly(165), "")


def test_a_resumed_search_keeps_the_worst_case_of_a_stored_check(everyway):
    command = ["check", TICKS, "--limit", "10s", "--quick", "--on", 1, "--json"]
    assert everyway(*command, "--checkpoint", "kept").exit_code == 0
    resumed = values(everyway("resume", "kept", TICKS))
    assert worst_cases(resumed["promises"]) == worst_cases(resumed["verdicts"]) == {"done": exactly(9)}


@pytest.mark.campaign
@pytest.mark.slow
def test_a_search_that_is_resumed_midway_ends_with_the_same_worst_case(everyway):
    stopped = values(everyway(*TABLE, "--on", 1, "--json", "--max-work", 0.1, "--checkpoint", "kept"))
    assert stopped["is_done"] is False
    resumed = values(everyway("resume", "kept", PAYMENT, "--max-work", 100))
    assert (resumed["is_done"], worst_cases(resumed["promises"])) == (True, {"in time": exactly(165)})


# Routes without clocks. `Ticks` misses its deadline, but would keep it if time were ignored.


@pytest.mark.parametrize(
    "command",
    [
        "check --timeouts late",
        "check --timeouts early",
        "check --timeouts staggered",
        "check --timeouts never",
        "check --timeouts late --quick --on 1",
        "check --timeouts early --engine reference",
        "check --timeouts early --engine diagrams",
        "check --timeouts early --reduce",
        "simulate --timeouts late",
        "symbolic --timeouts early",
        f"compare {TICKS} --timeouts late --on 1",
        "strength --timeouts late --on 1",
    ],
)
def test_a_command_without_clocks_refuses_a_deadline_by_name(everyway, command):
    name, *options = command.split()
    assert everyway.complaint(name, TICKS, *options).startswith(REFUSAL)


@pytest.mark.parametrize(
    ("command", "refusal"),
    [
        ("check --engine reference", "time bounds have their own engine; leave out the engine 'reference'."),
        ("check --engine diagrams", "time bounds have their own engine; leave out the engine 'diagrams'."),
        ("simulate", "random walks cannot keep to time bounds."),
        ("symbolic", "symbolic checking cannot keep to time bounds."),
    ],
)
def test_an_engine_without_clocks_refuses_the_durations_beside_a_deadline(everyway, command, refusal):
    name, *options = command.split()
    assert everyway.complaint(name, TICKS, *options).splitlines()[0] == f"error: {refusal}"


def test_the_other_promises_can_be_checked_without_clocks(everyway):
    result = everyway("check", PAYMENT, "--crashes", 0, "--timeouts", "late", "-p", "charged-once", "--json")
    assert [(one["property"], one["outcome"]) for one in values(result)["verdicts"]] == [
        ("charged once", "holds")
    ]


@pytest.mark.parametrize("options", [[], ["-p", "done"]], ids=["all promises", "named"])
def test_a_proof_refuses_the_only_promise_by_name(everyway, options):
    assert "'done'" in everyway.complaint("prove", TICKS, *options)


CAPPED_TICKS = """

class CappedTicks(Ticks):
    def promises(self):
        return [always(lambda world: world["A"].ticks <= 9, name="capped"), *super().promises()]
"""


def add_model(source):
    with Path("designs.py").open("a", encoding="utf-8") as file:
        file.write(source)


@pytest.mark.slow
def test_a_proof_covers_the_invariant_beside_a_deadline(everyway):
    add_model(CAPPED_TICKS)
    result = everyway("prove", "designs.py:CappedTicks", "-p", "capped")
    assert (result.exit_code, re.findall(r"✓ (\w+)", result.stdout)) == (0, ["capped"])


def test_a_proof_of_all_promises_names_the_deadline_and_gives_no_advice_that_cannot_help(everyway):
    """The model has durations, and the command has no ``--timeouts``."""
    add_model(CAPPED_TICKS)
    output = " ".join(everyway("prove", "designs.py:CappedTicks").output.split())
    assert "done" in output
    assert "✓ done" not in output
    assert "leave out --timeouts" not in output


def test_logs_are_explained_without_a_verdict_on_a_deadline(everyway):
    Path("log.jsonl").write_text('{"node": "A", "event": "tick"}\n' * 9, encoding="utf-8")
    result = everyway("explain", TICKS, "log.jsonl")
    assert result.exit_code == 0
    assert re.findall(r"✓.*", result.stdout) == ["✓ all 9 lines explained by a run of 9 steps"]


def test_conformance_tests_have_no_step_for_a_deadline(everyway):
    tests = values(everyway("conform", TICKS, "--role", "A"))["tests"]
    assert len(tests) == 9
    assert {(stage["event"], stage["name"]) for test in tests for stage in test["stages"]} == {
        ("timeout", "tick")
    }


# Routes that use clocks.


@pytest.mark.parametrize(("limit", "exit_code"), [("9s", 1), ("9001ms", 0)])
def test_reductions_keep_the_border_of_a_deadline(everyway, limit, exit_code):
    result = everyway(
        "check", TICKS, "--limit", limit, "--crashes", 0, "--reduce", "--delay", "any", "--quiet"
    )
    assert result.exit_code == exit_code


def test_a_parameter_does_not_turn_off_the_fault_that_misses_a_deadline(everyway):
    result = everyway("check", BEATS, "--limit", "3s", "--on", 1, "--quiet")
    assert result.exit_code == 1
    assert "Bug found" in text(result)


FAST_TICKS = """

class FastTicks(Ticks):
    timing = Timing(timeouts={"A": "999ms"})
"""


def test_a_comparison_finds_the_model_that_misses_a_deadline(everyway):
    add_model(FAST_TICKS)
    options = ["--max-work", 1, "--on", 1, "--json"]
    report = values(everyway("compare", "designs.py:FastTicks", TICKS, *options))
    assert [(one["property"], one["breaker"]) for one in report["differences"]] == [("done", 1)]
    assert report["alike"] == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("limit", "broken_anyway", "noticed_by"), [("9s", ["done"], set()), ("10s", [], {"done"})]
)
def test_mutation_testing_uses_only_a_deadline_that_the_model_keeps(
    everyway, limit, broken_anyway, noticed_by
):
    add_model(CAPPED_TICKS)
    report = values(everyway("strength", "designs.py:CappedTicks", "--limit", limit, "--on", 1, "--json"))
    assert report["broken_anyway"] == broken_anyway
    assert {mutant["noticed_by"] for mutant in report["mutants"]} - {None, "capped"} == noticed_by


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "holds", "violated"),
    [
        ("Renewal -p exits --crashes 1 --lasting crashes=unknown", "crashes < 104 s", "crashes ≥ 104 s"),
        (
            "Renewal -p exits --partitions 1 --lasting partitions=unknown",
            "partitions < 104 s",
            "partitions ≥ 104 s",
        ),
        ("Beats -p soon --limit 10s --cuts 1 --lasting cuts=unknown", "cuts < 6 s", "cuts ≥ 6 s"),
        (
            "Failover -p in-time --limit 15s --crashes 1 --timeout-of expire=unknown",
            "expire < 8 s",
            "expire ≥ 8 s",
        ),
        (
            "BackingOff -p needless-election --crashes 1 --restarts 1 --timeout-of campaign=unknown",
            "campaign > 710 ms",
            "campaign ≤ 710 ms",
        ),
    ],
)
def test_timing_solves_for_a_length_and_beside_a_deadline_or_a_backoff(everyway, command, holds, violated):
    report = values(everyway("timing", *f"designs.py:{command}".split(), "--json"))
    assert (report["holds"], report["violated"]) == ([holds], [violated])


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("command", "promise", "old", "fixed"),
    [
        (f"{TICKS} --crashes 0", "done", 'after="1s"', 'after="999ms"'),
        (f"{RENEWAL} --crashes 1 --lasting crashes=104s", "exits", 'after="107s"', 'after="131s"'),
        (f"{RENEWAL} --cuts 1 --lasting cuts=100..107s", "exits", 'after="107s"', 'after="160s"'),
        (f"{BEATS} --limit 9s --crashes 1:B --lasting crashes=6..7s", "soon", 'after="2s"', 'after="500ms"'),
    ],
    ids=["deadline", "crash", "cut", "deadline and crash"],
)
@pytest.mark.filterwarnings("ignore::everyway.testing.AssumptionWarning")
def test_a_written_test_fails_until_the_model_is_fixed(everyway, command, promise, old, fixed):
    assert everyway("check", *command.split(), "--quiet", "--as-test", "test_written.py").exit_code == 1
    with pytest.raises(CounterexampleFound, match=promise):
        runpy.run_path("test_written.py")[f"test_{promise}"]()
    # A module is loaded once for each path, so the fixed model needs another folder.
    Path("fixed").mkdir()
    shutil.copy("test_written.py", "fixed")
    source = Path("designs.py").read_text(encoding="utf-8")
    Path("fixed/designs.py").write_text(source.replace(old, fixed), encoding="utf-8")
    runpy.run_path("fixed/test_written.py")[f"test_{promise}"]()


# The option --lasting.


@pytest.mark.parametrize(("length", "exit_code"), [("103s", 0), ("104s", 1)])
def test_the_option_replaces_one_declared_length(everyway, length, exit_code):
    model = "designs.py:RenewalWithShortOutages"
    result = everyway("check", model, "--crashes", 1, "--lasting", f"crashes={length}", "--json")
    assert result.exit_code == exit_code
    lengths = re.findall(r"(\w+) last at most ([^,;]+)", values(result)["bounds"]["timing"])
    assert sorted(lengths) == [("crashes", f"{length[:-1]} s"), ("partitions", "1 min")]


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(("model", "fewest"), [("Renewal", 1), ("RenewalWithShortOutages", 2)])
def test_the_table_uses_declared_lengths_and_has_no_default(model, fewest):
    [promise] = as_json(climb(f"designs.py:{model}", quick=True, stop_at_bug=True, max_work=10, workers=1))[
        "promises"
    ]
    broken_by = {kind: cell["broken_by"] for kind, cell in promise["by_fault"].items()}
    assert broken_by == {"losses": 5, "crashes": fewest, "restarts": fewest, "partitions": fewest}


@pytest.mark.parametrize(
    ("value", "message"),
    [
        ("losses=5s", "only crashes, partitions, cuts and pauses can have a length, not 'losses'."),
        (
            "crash=5s",
            "only crashes, partitions, cuts and pauses can have a length, not 'crash'. Did you mean 'crashes'?",
        ),
        ("5s", "--lasting needs a name and a time, as in partitions=5min, not '5s'."),
        (
            "crashes=5",
            "--lasting crashes needs a unit, such as ms, s or min, as in 5ms. A bare number is ambiguous here.",
        ),
        ("crashes=9..5s", "--lasting crashes ends before it begins: 9..5s. Put the shorter time first."),
    ],
)
def test_an_invalid_length_is_refused(everyway, value, message):
    assert everyway.complaint("check", RENEWAL, "--crashes", 1, "--lasting", value) == f"error: {message}\n"


def test_a_length_is_refused_beside_late_timeouts(everyway):
    options = ["--crashes", 1, "--lasting", "crashes=5s", "--timeouts", "late"]
    assert "time bounds need early timeouts" in everyway.complaint("check", RENEWAL, *options)


def test_an_invalid_deadline_names_its_promise(everyway):
    assert everyway.complaint("check", TICKS, "--limit", "5..9s") == (
        "error: Ticks.promises: 'done': within= needs one time above zero, such as \"30s\", not '5..9s'.\n"
    )


# The clocks of faults and deadlines are not timers of a node. In `Beats`, the only timer is the `beat` of A.

INTERNAL_NAME = re.compile(r"(?i)stopwatch|is_on_time|is on time|<[a-z ]+>|\b_\w|\bNone\b|Timer\(|Rule\(")


def missed_deadline(kind):
    """Return a check whose counterexample has a fault, its repair, a second fault, and the end of the deadline."""
    return ["check", BEATS, "--limit", "5s", f"--{kind}", "2:B", "--lasting", f"{kind}=1..2s"]


def assert_only_beat_is_a_timer(report):
    assert set(re.findall(r"(\w+) (?:times out|timeout): (\w+)", report)) == {("A", "beat")}
    assert set(re.findall(r"timers: ([^;✗✓]+)", report)) == {"beat 2 s"}
    assert set(re.findall(r"timeout of (\w+)", report)) <= {"A"}
    assert INTERNAL_NAME.findall(report) == []


@pytest.mark.parametrize("kind", campaign_except(["crashes", "partitions", "cuts"], "crashes"))
@pytest.mark.parametrize("options", campaign_except(["", "-v"], "-v"), ids=["plain", "verbose"])
def test_the_text_and_the_diagram_show_no_other_clock_as_a_timeout_or_by_an_internal_name(
    everyway, kind, options
):
    result = everyway(*missed_deadline(kind), *options.split(), "--diagram", "run.svg")
    assert result.exit_code == 1
    assert_only_beat_is_a_timer(text(result))
    picture = ElementTree.parse("run.svg").getroot()
    texts = [
        "".join(one.itertext()) for one in picture.iter() if one.tag.endswith(("}text", "}title", "}desc"))
    ]
    assert_only_beat_is_a_timer(" ".join(" ".join(texts).split()))


@pytest.mark.campaign
@pytest.mark.slow
def test_a_verbose_report_does_not_call_a_deadline_an_observer(everyway):
    result = everyway(*missed_deadline("cuts"), "-v")
    assert (result.exit_code, re.findall(r".*observer.*", result.stdout)) == (1, [])


@pytest.mark.parametrize(
    ("kind", "repair"),
    [
        ("crashes", "restart"),
        pytest.param("partitions", "heal", marks=CAMPAIGN),
        pytest.param("cuts", "heal", marks=CAMPAIGN),
    ],
)
def test_the_json_shows_no_other_clock_as_a_timeout(everyway, kind, repair):
    report = values(everyway(*missed_deadline(kind), "--json"))
    steps, taken = report["verdicts"][0]["trace"]["steps"], report["statistics"]["taken"]
    assert {step["node"] for step in steps if step["kind"] == "timeout"} == {"A"}
    assert [(one["node"], one["handler"]) for one in taken if one["kind"] == "timeout"] == [("A", "beat")]
    assert repair in {step["kind"] for step in steps}
    assert (steps[-1]["kind"], steps[-1]["node"]) == ("step", None)


@pytest.mark.campaign
@pytest.mark.slow
def test_the_json_has_no_field_that_the_model_lacks(everyway):
    [verdict] = values(everyway(*missed_deadline("cuts"), "--json"))["verdicts"]
    changes = [change for step in verdict["trace"]["steps"] for change in step["changes"]]
    assert [change for change in changes if change["where"] not in ("A", "B", "network", "faults")] == []


ECHOES = """
from everyway import Envelope


class Echo(Node):
    @on(Ping)
    def echo(self, _, sender):
        return self.send(sender, Ping())


class Idler(Receiver):
    @timeout(after="1s")
    def idle(self):
        return None


class Echoes(Protocol):
    def nodes(self):
        return {"A": Echo(), "B": Echo(), "C": Idler()}

    def in_flight(self):
        return [Envelope("A", "B", Ping())]

    def promises(self):
        return [
            eventually(lambda world: world["C"].has_heard, within="1s", name="soon"),
            never(lambda world: world["C"].has_heard, name="hears"),
        ]
"""


@pytest.mark.parametrize("options", ["-p soon --crashes 0", "-p hears --crashes 1:C --lasting crashes=5s"])
def test_the_note_on_time_that_stops_names_no_other_clock_as_a_timeout(everyway, options):
    add_model(ECHOES)
    [verdict] = values(everyway("check", "designs.py:Echoes", *options.split(), "--json"))["verdicts"]
    assert (verdict["outcome"], verdict["why"]) == (
        "unknown",
        "echo can repeat forever in no time, so time would stand still; let a retry wait for a timer",
    )
