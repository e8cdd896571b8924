"""``everyway check`` with time bounds, and ``everyway timing``."""

import json
from pathlib import Path

import pytest

LATE_NO = ("check", "3pc", "--variant", "as-noted", "--property", "agreement", "--delay", "1..10ms")


@pytest.mark.slow
def test_a_counterexample_has_a_time_axis(everyway, tmp_path: Path) -> None:
    picture = tmp_path / "late.svg"
    result = everyway(*LATE_NO, "--timeout-of", "participant=20ms", "--diagram", picture)
    assert result.exit_code == 1
    heading = " ".join(result.stdout.split())
    assert "delay 1..10 ms, timeout of participant 20 ms; coordinator.stop_waiting may time out" in heading
    rows = [line.split() for line in result.stdout.splitlines()]
    assert ["5", "ms", "7"] in [row[:3] for row in rows]
    assert ["14", "ms", "9"] in [row[:3] for row in rows]
    assert ["24", "ms", ">10"] in [row[:3] for row in rows]
    drawn = picture.read_text()
    for time in ("0 ms", "1 ms", "2 ms", "3 ms", "4 ms", "5 ms", "14 ms", "24 ms (10 ms later)"):
        assert drawn.count(f">{time}</text>") == 1


def test_where_it_holds_the_report_says_that_zones_decided_it(everyway) -> None:
    result = everyway(*LATE_NO, "--timeout-of", "participant=30ms", "--crashes", 0, "-v")
    assert result.exit_code == 0
    assert "agreement: holds in all 820 zones" in result.stdout
    assert "820 zones of 231 states" in result.stdout
    assert "a zone is a state together with a range of clock values" in result.stdout


def test_promises_that_zones_do_not_decide_stay_unknown(everyway) -> None:
    timing = ["--delay", "1..10ms", "--timeout-of", "participant=30ms"]
    result = everyway("check", "3pc", "--variant", "as-noted", *timing, "--crashes", 0)
    assert result.exit_code == 3
    assert "non-blocking: undecided: time bounds decide progress only if the timers" in result.stdout


@pytest.mark.campaign
@pytest.mark.slow
def test_times_are_in_the_json(everyway) -> None:
    report = json.loads(everyway(*LATE_NO, "--timeout-of", "participant=20ms", "--json").stdout)
    assert report["bounds"]["timing"] == "delay 1..10 ms, timeout of participant 20 ms"
    steps = report["verdicts"][0]["trace"]["steps"]
    assert [step["time"] for step in steps] == [
        0,
        0.001,
        0.002,
        0.002,
        0.003,
        0.004,
        0.005,
        0.005,
        0.014,
        0.024,
    ]


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        (["--delay", "10..1ms"], "--delay ends before it begins: 10..1ms."),
        (["--delay", "1..10"], "--delay needs a unit, such as ms, s or min, as in 1..10ms."),
        (["--delay", "soon"], "--delay needs a time such as 10ms, or two such as 1..10ms, not 'soon'."),
        (["--delay", "unknown"], "'everyway timing' solves for an unknown one."),
        (["--timeout-of", "participant=unknown"], "a check needs a time, not 'participant=unknown';"),
        (["--lasting", "crashes=unknown"], "a check needs a time, not 'crashes=unknown';"),
        (["--delay", "3weeks"], "--delay has an unknown unit 'weeks'."),
        (["--delay", "1ms", "--delay", "2ms"], "--delay is given twice for all messages: 1 ms and 2 ms."),
        (["--delay", "yess=1ms"], "has nothing called 'yess'. Did you mean 'yes'?"),
        (["--delay", "C:Q=1ms"], "has nothing called 'Q'."),
        (
            ["--timeout-of", "50ms"],
            "--timeout-of needs a name and a time, as in participant=50ms, not '50ms'.",
        ),
        (["--timeout-of", "partcipant=50ms"], "Did you mean 'participant'?"),
        (["--timeout-of", "participant.vote=50ms"], "participant has no timeout called 'vote'."),
        (["--timeout-of", "participant=50"], "--timeout-of participant needs a unit"),
        (["--timeout-of", "C=1s", "--timeout-of", "C=2s"], "--timeout-of C is given twice."),
        (["--timeout-of", "C=1s", "--drift", "200%"], "drift must be from 0% to below 100%, not 200%."),
        (["--timeout-of", "C=1s", "--drift", "much"], "drift needs a share such as 1% or 0.01, not 'much'."),
        (["--drift", "1%"], "so it needs --timeout-of."),
        (["--delay", "1ms", "--timeouts", "late"], "late timeouts fire when nothing else can happen"),
        (["--delay", "1ms", "--network", "set"], "time bounds are for bag and fifo networks"),
        (["--delay", "1ms", "--search", "dfs"], "under time bounds the search is breadth-first"),
        (["--delay", "1ms", "--engine", "reference"], "time bounds have their own engine"),
        (
            ["--delay", "1ms", "--crashes", "0", "--checkpoint", "kept"],
            "checkpoints are for checks without time bounds",
        ),
        (["--delay", "1ns..999999999s", "--timeout-of", "C=0.5ns"], "these times are too far apart"),
    ],
)
def test_invalid_time_bounds_are_explained(everyway, options: list[str], expected: str) -> None:
    assert expected in " ".join(everyway.complaint("check", "3pc", *options).split())


def test_a_role_without_timeouts_is_reported(everyway) -> None:
    complaint = everyway.complaint("check", "lease-lock", "--timeout-of", "client=1s")
    assert "client never times out in this model. Roles that do: lock service." in complaint


@pytest.mark.slow
def test_a_plain_system_has_no_times(everyway, jugs: Path) -> None:
    assert "time bounds are for protocols" in everyway.complaint("check", jugs, "--delay", "1ms")


@pytest.mark.slow
def test_a_region_is_reported_with_both_sides_of_its_border(everyway) -> None:
    words = ("timing", "3pc", "--variant", "as-noted", "--property", "agreement")
    result = everyway(*words, "--timeout-of", "coordinator=any")
    assert result.exit_code == 0
    text = " ".join(result.stdout.split())
    assert (
        "agreement holds if and only if participant > 3·dmax - dmin "
        "and is violated if and only if participant ≤ 3·dmax - dmin" in text
    )
    assert "dmin = shortest message delay dmax = longest message delay" in text
    assert "violated delay 1..2 ms, participant 5 ms, coordinator any time" in text
    assert "holds delay 1..2 ms, participant 6 ms, coordinator any time" in text
    assert "the answer is exact for all timings" in text


@pytest.mark.campaign
@pytest.mark.slow
def test_a_region_of_two_timeouts_has_confirmed_borders(everyway) -> None:
    words = ("timing", "3pc", "--variant", "as-noted", "--property", "agreement")
    report = json.loads(everyway(*words, "--delay", "1..10ms", "--json").stdout)
    assert report["is_complete"]
    assert report["violated"] == [
        "coordinator ≥ 2 ms and participant ≤ coordinator + 9 ms and participant ≤ 29 ms"
    ]
    assert all(side["is_confirmed"] for side in report["border"])


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        (["--property", "non-blocking"], "'non-blocking' is a promise of the kind 'recoverable'"),
        (["--property", "agrement"], "Did you mean 'agreement'?"),
        (
            [
                "--property",
                "agreement",
                "--delay",
                "1ms",
                *(f"--timeout-of={r}=1s" for r in ("C", "participant")),
            ],
            "there is nothing to solve for",
        ),
        (["--property", "agreement", "--network", "set"], "time bounds are for bag and fifo networks"),
    ],
)
def test_a_question_without_answer_is_explained(everyway, options: list[str], expected: str) -> None:
    complaint = everyway.complaint("timing", "3pc", "--variant", "as-noted", *options)
    assert expected in " ".join(complaint.split())


@pytest.mark.slow
def test_an_incomplete_region_is_unknown(everyway) -> None:
    words = ("timing", "3pc", "--variant", "as-noted", "--property", "agreement", "--max-decisions", "2")
    result = everyway(*words)
    assert result.exit_code == 3
    assert "undecided for some timings (stopped after 2 decisions), e.g. delay" in " ".join(
        result.stdout.split()
    )
