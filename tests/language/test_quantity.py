"""Durations, counts and sizes as people type them."""

import math
from datetime import timedelta
from fractions import Fraction

import pytest

from everyway import Limits, UsageError
from everyway.proofs.solver import SolverLimits
from everyway.support.duration import Interval, parse_interval
from everyway.support.quantity import parse_count, parse_duration, parse_size

DURATIONS = {
    90: ["90", " 90 ", "+90", "90.", "9e1", "90s", "90 S", "1.5m", "1m30s", "1 min 30 sec", "90..90s"],
    2: ["2sec", "2 seconds", "2000ms", "2_000_000us", "2,000,000µs", "2e9ns"],
    60: ["1m", "1M", "1min", "1 minute"],
    3600: ["1h", "1hr", "1 Hour", "3_600"],
    172_800: ["2d"],
    0.5: [".5", "500ms"],
    0: ["0", "0s", "-0"],
    math.inf: ["inf", "Infinity", "1e999"],
}
COUNTS = {
    1_000_000: ["1000000", "1e6", "1E+6", "1M", "1m", "1000k", "1_000_000", "1,000,000", "1,000k"],
    1500: ["1.5k", "1.5 K", "1.500k", "1.5e3"],
    2_000_000_000: ["2G", "2B"],
    7: ["7", "007", "+7", " 7 ", "7.0"],
    -3: ["-3"],
    2**64 + 1: [str(2**64 + 1)],
}
SIZES = {
    4 << 30: ["4G", "4g", "4GB", "4 GiB", "4Gi", "4096M", str(4 << 30), "4,294,967,296"],
    3 << 29: ["1.5g"],
    2048: ["2048b", "2048 bytes", "2k"],
    10**9: ["1e9"],
    1 << 40: ["1T"],
}


@pytest.mark.parametrize(
    ("parse", "spellings"), [(parse_duration, DURATIONS), (parse_count, COUNTS), (parse_size, SIZES)]
)
def test_every_spelling_has_its_value(parse, spellings):
    expected = {text: value for value, texts in spellings.items() for text in texts}
    assert {text: parse(text, "it") for text in expected} == expected


@pytest.mark.parametrize(
    ("parse", "texts", "message"),
    [
        (parse_duration, ["", "soon", "nan", "1,5s", "1m30", "1 2", "1..2s", "1.2.3s"], "a single time"),
        (parse_duration, ["1...2s", "1-2s"], "a single time"),
        (parse_duration, ["1s 2s", "30s 1min"], "has two times"),
        (parse_duration, ["3weeks", "10k"], "has an unknown unit"),
        (parse_duration, ["-1", "-5min", "-inf"], "must be 0 or more"),
        (parse_count, ["", "many", "1.5", "1,5", "0,500", "1,0000", "1e-3", "5s", "1k1", "inf"], "a whole"),
        (parse_count, ["1e99999999", "9" * 5000], "a whole number"),
        (parse_count, ["1.000", "20.500"], "is ambiguous"),
        (parse_size, ["", "lots", "0", "0G", "-1G", "4X", "inf", "1,5G"], "needs a size"),
        (parse_size, ["4", "2048", "65536", "0.5"], "is ambiguous: it is too small to mean bytes"),
    ],
)
def test_other_text_is_refused_by_name(parse, texts, message):
    for text in texts:
        with pytest.raises(UsageError, match=f"^--option .*{message}"):
            parse(text, "--option")


def test_limits_take_text_and_keep_numbers():
    assert Limits("1k", "1e6", "1min", "1G") == Limits(1000, 1_000_000, 60, 1 << 30)
    assert Limits(max_seconds=timedelta(minutes=2)).max_seconds == 120
    assert Limits(max_states=math.inf, max_memory=2048).max_memory == 2048
    assert SolverLimits("2min").timeout == 120


def test_intervals_have_the_same_units_but_need_one():
    assert parse_interval("1..2min", "--delay") == Interval(Fraction(60), Fraction(120))
    assert parse_interval("500ms..2sec", "--delay") == Interval(Fraction(1, 2), Fraction(2))
    assert parse_interval("1h..", "--delay") == Interval(Fraction(3600), None)
    with pytest.raises(UsageError, match="A bare number is ambiguous"):
        parse_interval("5", "--delay")
