"""``everyway check`` without bounds."""

import json
import os
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest
from attrs import frozen
from rich.cells import cell_len
from testkit import transfer as accounts
from testkit.planning import replace_stage

from everyway import Node, Protocol, always, climb, never
from everyway.answer.frontier_commands import further_commands
from everyway.cli.terminal import results


@pytest.fixture
def transfer():
    return accounts.__file__


def test_a_bug_is_reported_with_its_fewest_faults_and_its_counterexample(everyway, transfer):
    result = everyway("check", transfer, "--within", "100s")
    assert result.exit_code == 1
    assert "✗ no money from nowhere: violated by 1 duplicate in 4 steps:" in result.stdout
    assert ":20 self.euros > 0 is true: 1 > 0" in result.stdout
    assert "bob receives deposit from ann: receive (:26)" in result.stdout
    assert max(map(len, result.stdout.splitlines())) <= 80


def test_a_bug_has_the_explanation_and_the_run_page_of_a_single_check(everyway, transfer, tmp_path):
    def explanation(*options):
        output = everyway("check", transfer, "-v", *options).stdout
        return output[output.index("last written by") :].partition("\n\n")[0]

    page = tmp_path / "run.html"
    automatic = explanation("--within", "100s", "--on", 1, "--report", page)
    assert automatic == explanation("--duplicates", 1)
    assert "avoidable" in automatic
    assert '<nav id="promises"' in page.read_text(encoding="utf-8")


@pytest.mark.slow
def test_a_known_limit_has_its_own_mark_and_counterexample(everyway, transfer):
    result = everyway("check", transfer, "--variant", "careful", "--max-work", 1, "--on", 1, "--ascii", "-v")
    assert result.exit_code == 0
    assert "! no money from nowhere: violated by 1 duplicate in 4 steps" in result.stdout
    assert "known limit: broken by 1 duplicate, 4 steps:" in result.stdout
    assert "the model declares that its promises need not survive duplicates\n" in result.stdout
    assert " ".join(result.stdout.split()).endswith(
        '1 duplicate breaks "no money from nowhere"; no unexpected violation was found.'
    )
    assert "transfer.py --variant careful --duplicates 1 -p no-money-from-nowhere" in " ".join(
        result.stdout.replace("'", "").replace("\\\n", "").split()
    )
    assert result.stdout.isascii()


@pytest.mark.campaign
@pytest.mark.slow
def test_the_sample_in_the_manual_has_lines_of_the_report(everyway):
    page = (Path(__file__).parents[2] / "docs" / "learn/results.md").read_text(encoding="utf-8")
    sample = page.partition("```text\n")[2].partition("```")[0]
    result = everyway("check", "2pc", "--on", 1)
    assert result.exit_code == 0
    assert [line for line in result.stdout.splitlines() if line in sample.splitlines()] == sample.splitlines()


@pytest.mark.slow
def test_combinations_are_listed_only_with_verbose(everyway, transfer):
    arguments = ("check", transfer, "--variant", "careful", "--ascii", "--max-work", 1, "--on", 1)
    plain, verbose = (" ".join(everyway(*arguments, *more).stdout.split()) for more in ([], ["--verbose"]))
    table = (
        "crash + loss duplicate crash restart partition ! no money from nowhere any fails at 1 any any any"
    )
    assert table in plain
    assert table in verbose
    assert ("covered up to" in plain, "covered up to" in verbose) == (False, True)
    assert "not tried one-way link failures, lost disks: add --climb --cuts 1 --wipes 1" in verbose
    assert "--pauses" not in verbose


@pytest.mark.slow
def test_the_heading_leaves_out_parameters_that_are_off(everyway):
    result = everyway("check", "raft", "--max-work", 0.01, "--on", 1, "--entries", 0, "--terms", 1)
    assert result.stdout.startswith("raft, 3 servers, 1 term, 0 entries, 0 repeated heartbeats;")


def test_a_model_with_shared_variables_names_the_option_that_raises_its_parameters(everyway):
    hint = "larger parameters were not tried: --climb raises them"
    assert hint in everyway("check", "job-table").stdout
    assert hint not in everyway("check", "job-table", "--jobs", 1).stdout


def test_json_has_the_frontier(everyway, transfer):
    report = json.loads(everyway("check", transfer, "--within", "100s", "--json").stdout)
    assert (report["schema"], report["outcome"], report["exit_code"]) == (
        "everyway-frontier/1",
        "violated",
        1,
    )
    (promise,) = report["promises"]
    (found,) = promise["broken_by"]
    assert (found["faults"], found["parameters"], found["length"]) == ({"duplicates": 1}, {}, 4)
    assert len(found["trace"]["steps"]) == 4


@pytest.mark.slow
def test_a_violation_by_a_premature_timeout_comes_with_the_timing_condition(everyway):
    arguments = ("check", "redlock", "--servers", 1, "--premature", 1, "--climb", "--within", "60s")
    result = everyway(*arguments, "-p", "mutual-exclusion", "--on", 1, "-v")
    assert "everyway timing redlock --servers 1 -p mutual-exclusion" in result.stdout
    assert "holds if and only if server > client - 2·dmin" in " ".join(result.stdout.split())


def test_climb_starts_at_the_given_bounds(everyway, transfer):
    result = everyway("check", transfer, "--duplicates", "1", "--climb", "--within", "100s", "--json")
    (promise,) = json.loads(result.stdout)["promises"]
    assert promise["broken_by"][0]["faults"] == {"duplicates": 1}


def test_a_bound_selects_a_single_check(everyway, transfer):
    assert "The promise holds without faults (all " in everyway("check", transfer, "--crashes", "0").stdout


def test_invalid_and_incompatible_options_are_refused(everyway, transfer):
    assert "--max-states is for a single check" in everyway.complaint(
        "check", transfer, "--climb", "--max-states", "5"
    )
    assert "unknown unit" in everyway.complaint("check", transfer, "--within", "5y")
    assert "--max-work must be a positive number" in everyway.complaint("check", transfer, "--max-work", 0)


@pytest.mark.slow
def test_the_page_has_the_table_above_the_run_page(everyway, transfer, tmp_path):
    page = tmp_path / "frontier.html"
    result = everyway("check", transfer, "--within", "100s", "--report", page)
    assert "frontier.html: open it in a browser" in " ".join(result.stdout.split())
    written = page.read_text(encoding="utf-8")
    table, _ = written.split('<nav id="promises"')
    cells = '<td data-fault="loss" class="">any</td>\n<td data-fault="duplicate" class="bad"><a href="#'
    assert f"✗ no money from nowhere</th>\n{cells}" in table


def test_json_also_has_the_base_check(everyway, transfer):
    arguments = ("check", transfer, "--json", "--on", 1)
    plain = json.loads(everyway(*arguments, "--within", "100s").stdout)
    single = json.loads(everyway(*arguments[:3], "--crashes", 0).stdout)
    for key in ("verdicts", "is_complete", "stopped", "stopped_by", "findings", "growth", "search"):
        assert plain[key] == single[key]
    assert plain["statistics"]["states"] == single["statistics"]["states"]
    assert plain["statistics"].keys() == single["statistics"].keys()
    assert (plain["outcome"], single["outcome"]) == ("violated", "holds")


def test_the_verdict_and_the_table_come_last(everyway, transfer):
    lines = everyway("check", transfer, "--on", 1).stdout.splitlines()
    assert lines[-1] == 'Bug found: 1 duplicate breaks "no money from nowhere".'
    assert "✗ no money from nowhere   any  fails at 1    any      any        any" in lines[-8:]


def test_the_first_counterexample_is_printed_once_and_before_the_search_goes_on(
    everyway, transfer, monkeypatch
):
    def next_stage(plan):
        print("the next stage", file=results())
        return iter(())

    replace_stage(monkeypatch, "probes", next_stage)
    before, after = everyway("check", transfer, "--on", 1).stdout.split("the next stage")
    assert (before.count("ann: transfer"), after.count("ann: transfer")) == (1, 0)
    assert before.splitlines()[0] not in after.splitlines()


def test_json_has_the_keys_of_mutation_testing_without_running_it(everyway, transfer, monkeypatch):
    monkeypatch.delattr("everyway.cli.automatic_search.strength")
    result = everyway("check", transfer, "--variant", "careful", "--quick", "--on", 1, "--json")
    assert json.loads(result.stdout)["strength"] == {"noticed": 0, "unnoticed": 0}


def test_restarts_0_is_kept_although_restarts_are_fair(everyway, transfer):
    def bounds(*options):
        arguments = ("check", transfer, "--crashes", 1, "--fairness", "restarts=weak", "--json")
        return json.loads(everyway(*arguments, *options).stdout)["bounds"]

    automatic = ("--max-work", 0.01, "--on", 1)
    assert bounds(*automatic, "--restarts", 0) == bounds("--restarts", 0)
    assert bounds(*automatic) == bounds("--restarts", 1)


def test_known_limits_are_in_the_json_and_the_exit_code_is_0(everyway, transfer):
    arguments = ("check", transfer, "--variant", "careful", "--max-work", 0.6, "--on", 1)
    report, brief = (json.loads(everyway(*arguments, option).stdout) for option in ("--json", "--brief"))
    assert (report["exit_code"], report["outcome"], brief["exit_code"]) == (0, "holds", 0)
    assert report["promises"][0]["has_known_limit"]
    (limit,) = report["known_limits"]
    assert (limit["property"], limit["faults"]) == ("no money from nowhere", {"duplicates": 1})
    assert len(limit["trace"]["steps"]) == 4
    (limit,) = brief["known_limits"]
    assert (limit["promise"], limit["broken_by"], len(limit["run"])) == (
        "no money from nowhere",
        "1 duplicate",
        4,
    )


@pytest.mark.slow
def test_pictures_without_bounds_show_the_known_limit(everyway, tmp_path):
    diagram, graph = tmp_path / "run.svg", tmp_path / "states.svg"
    result = everyway("check", "2pc", "--max-work", 0.6, "--on", 1, "--diagram", diagram, "--graph", graph)
    assert result.exit_code == 0
    assert "waits forever while C is down" in diagram.read_text(encoding="utf-8")
    assert "non-blocking" in graph.read_text(encoding="utf-8").lower().replace("&#45;", "-")
    assert result.stdout.count("saved ") == 2


@pytest.mark.slow
def test_pictures_show_a_witness_if_nothing_is_broken(everyway, tmp_path):
    diagram = tmp_path / "run.svg"
    arguments = ("check", "2pc", "--max-work", 0.01, "--on", 1, "--diagram", diagram)
    assert "nothing to draw" in everyway(*arguments, "-p", "agreement").stderr
    assert not diagram.exists()
    assert everyway(*arguments).exit_code == 3
    assert "commit is possible" in diagram.read_text(encoding="utf-8").lower()


@pytest.mark.campaign
@pytest.mark.slow
def test_the_main_known_limit_is_a_safety_violation(everyway):
    report = json.loads(everyway("check", "3pc", "--max-work", 2, "--on", 1, "--brief").stdout)
    assert report["known_limits"][0]["promise"] == "agreement"
    assert "committed although" in report["known_limits"][0]["reason"]


@pytest.mark.slow
def test_a_terminal_shows_the_table_while_it_fills_in(transfer):
    pty = pytest.importorskip("pty")
    reader, writer = pty.openpty()
    command = [sys.executable, "-m", "everyway", "check", transfer, "--on", "1"]
    environment = {**os.environ, "TERM": "xterm", "COLUMNS": "80", "LINES": "24", "PYTHONIOENCODING": "utf-8"}
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=writer, env=environment) as process:
        os.close(writer)
        shown = b""
        with suppress(OSError):  # Linux reports the end of a terminal as an error
            while chunk := os.read(reader, 4096):
                shown += chunk
        final = process.stdout.read()
    os.close(reader)
    assert shown.index(b"holds without faults") < shown.index(b"broken by 1 duplicate")
    assert b"holds without faults" not in final
    assert process.returncode == 1


def test_the_memory_limit_applies_to_the_automatic_search(everyway, transfer):
    result = everyway("check", transfer, "--within", "100s", "--memory", "2M")
    assert result.exit_code == 3
    assert "the memory limit ended some checks" in result.stdout


@frozen
class Rock(Node):
    can_fail = False


class Idle(Protocol):
    def nodes(self):
        return {"a": Rock()}

    def promises(self):
        return [always(lambda world: True, name="anything")]


def test_suggested_commands_keep_the_network_and_the_timeouts():
    found = climb(Idle(), within=60, workers=1, network="fifo", timeouts="early")
    assert list(further_commands(found, ["idle.py"])) == [
        "everyway strength idle.py --timeouts early --network fifo"
    ]
    found = climb(Idle(), within=60, workers=1, fairness="none")
    assert list(further_commands(found, ["idle.py"])) == ["everyway strength idle.py --fairness none"]
    assert list(further_commands(climb(Idle(), within=60, workers=1), ["idle.py"])) == [
        "everyway strength idle.py"
    ]


RETRIED_INCREMENT = """
from attrs import frozen
from rich.cells import cell_len
from everyway import *

class Increment(Message): ...
class Ack(Message): ...

@frozen
class Client(Node):
    phase: str = durable("idle")

    @choice
    def start(self):
        if self.phase == "idle":
            return self.become(phase="waiting").send("S", Increment())

    @timeout
    def retry(self):
        if self.phase == "waiting":
            return self.send("S", Increment())

    @on(Ack)
    def finish(self):
        return self.become(phase="done")

@frozen
class Server(Node):
    count: int = durable(0)

    @on(Increment)
    def add(self, message, sender):
        return self.become(count=self.count + 1).send(sender, Ack())

@always
def at_most_once(world):
    return world["S"].count <= 1

@frozen
class Counter(Protocol):
    def nodes(self):
        return {"C": Client(), "S": Server()}

    def promises(self):
        return [at_most_once]
"""


@pytest.mark.slow
def test_drawing_a_graph_without_the_dot_program_prints_no_traceback_at_exit(tmp_path):
    model = tmp_path / "retried.py"
    model.write_text(RETRIED_INCREMENT, encoding="utf-8")
    arguments = ["check", str(model), "--on", "1", "--graph", str(tmp_path / "states.svg")]
    environment = {**os.environ, "PATH": str(tmp_path)}
    result = subprocess.run(
        [sys.executable, "-m", "everyway", *arguments], capture_output=True, text=True, env=environment
    )
    assert (result.returncode, result.stderr.count("Traceback")) == (1, 0)
    assert (tmp_path / "states.svg").exists()


class Bystander(Node): ...


@frozen
class Crowd(Protocol):
    """Has more nodes than a partition may cut off."""

    def nodes(self):
        return dict(accounts.Transfer().nodes()) | {f"idle{number}": Bystander() for number in range(15)}

    def promises(self):
        return [always(lambda world: world.is_up("ann"), name="up"), always(lambda _: True, name="true")]


def test_too_many_nodes_for_partitions_leave_only_that_column_undecided(everyway):
    options = [f"{__file__}:Crowd", "--on", 1, "--max-work", 1, "-p"]
    assert everyway("check", *options, "up").stdout.endswith('Bug found: 1 crash breaks "up".\n')
    text = " ".join(everyway("check", *options, "true").stdout.split())
    assert "undecided partitions: 17 nodes of crowd may be cut off, but the limit is 16." in text
    assert text.endswith("Undecided: no bug found, but partitions are undecided.")


class Forbidding(accounts.Transfer):
    def promises(self):
        return [never(lambda world: not world.is_up("ann") or world.is_partitioned, name="故障")]


def test_a_forbidden_state_is_not_shown_as_the_promise(everyway):
    model = f"{__file__}:Forbidding"
    assert "\n✓ never 故障\n" in everyway("check", model, "--crashes", 0).stdout
    assert "\n✗ never 故障: violated in 1 step" in everyway("check", model, "--crashes", 1).stdout


def test_a_never_promise_can_be_selected_by_its_printed_name(everyway):
    result = everyway("check", f"{__file__}:Forbidding", "--crashes", 1, "-p", "never-故障")
    assert "\n✗ never 故障: violated in 1 step" in result.stdout


def test_the_table_aligns_wide_characters_and_no_line_repeats_its_cells(everyway):
    lines = everyway("check", f"{__file__}:Forbidding", "--on", 1).stdout.splitlines()
    heading = next(number for number, line in enumerate(lines) if line.endswith("partition"))
    assert lines[heading + 1].endswith("fails at 1")
    assert cell_len(lines[heading + 1]) == len(lines[heading])
    assert not any("also broken" in line for line in lines)


@never
def outage(world):
    """Ann is down."""
    return not world.is_up("ann")


class Described(accounts.Transfer):
    def promises(self):
        return [outage]


def test_the_description_of_a_forbidden_state_is_not_called_expected(everyway):
    assert "  Ann is down." in everyway("check", f"{__file__}:Described", "--crashes", 1).stdout.splitlines()
