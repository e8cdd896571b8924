"""How durations may be typed, and how they are printed."""

from datetime import timedelta
from fractions import Fraction

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    Message,
    ModelError,
    Node,
    Outcome,
    Protocol,
    Timing,
    UsageError,
    check,
    durable,
    never,
    on,
    timeout,
)
from everyway.support.duration import Interval, fitting_unit, format_time, parse_interval

INTERVALS = {
    ("0", "1/100"): ["0..10ms", "0...10ms", "0 ... 10 ms", "0…10ms", "0-10ms", "0s-1e-2s"],
    ("3/20", "3/10"): ["150-300ms", "150–300ms", "150ms — 300ms", "150 ms - 0.3 s", "0.15-.3s", "0.15.. .3s"],
    ("5", "60"): ["5s...1min", "5 seconds-1 minute"],
    ("60", "120"): ["1minute-2minutes"],
    ("60", None): ["1min..", "1min...", "1min…"],
    ("1/1000", "1/1000"): ["1e-3s", "1E-3s", "1.e-3s", timedelta(milliseconds=1)],
    ("5400", "5400"): ["1h30m", "1 h 30 min", "1h 1800s", timedelta(hours=1.5)],
    ("10/3", "10/3"): [f"{10 / 3}s", f"{10_000 / 3}ms", f"{1 / 18}min"],
    ("3/10", "2/3"): [f"{0.1 * 3}..{2 / 3}s"],
    ("86400.123456789", "86400.123456789"): ["86400.123456789s"],
    ("31536000.000000001", "31536000.000000001"): ["365d 1ns"],
}


def test_every_spelling_has_its_interval():
    expected = {
        words: Interval(Fraction(low), high and Fraction(high))
        for (low, high), spellings in INTERVALS.items()
        for words in spellings
    }
    assert {words: parse_interval(words, "it") for words in expected} == expected


@pytest.mark.parametrize(
    ("spellings", "message"),
    [
        (["150ms 300ms", "500ms 2s", "1s 1500ms", "1s 0.5s", "0..1s 2s"], "has two times"),
        (
            ["0....5s", "1..2..3s", "1-2-3s", "1s-", "-1s", "0..-1s", "..5s", timedelta(-1)],
            "needs a time such as",
        ),
        (["300-150ms", "1h-30min"], "ends before it begins"),
        (["1e999s", "1..1e999s"], "is too long"),
        (["150-300"], "needs a unit"),
    ],
)
def test_other_spellings_are_refused(spellings, message):
    for words in spellings:
        with pytest.raises(UsageError, match=f"^--delay {message}"):
            parse_interval(words, "--delay")


def test_time_bounds_take_timedeltas_and_a_computed_drift():
    second = timedelta(seconds=1)
    given = Timing(second, {"Renew": 2 * second}, {"store": 30 * second}, drift=1 / 30)
    assert given == Timing("1s", {"Renew": "2s"}, {"store": "30s"}, drift=Fraction(1, 30))


@pytest.mark.parametrize(
    ("typed", "printed"),
    [
        ("24h", "24 h"),
        ("1h", "1 h"),
        ("7d", "7 d"),
        ("50h", "2 d 2 h"),
        ("90min", "90 min"),
        ("150min", "2 h 30 min"),
        ("90s", "90 s"),
        ("280s", "280 s"),
        ("610s", "10 min 10 s"),
        ("86401s", "24 h 1 s"),
        ("3600.25s", "1 h 250 ms"),
        ("20.0004s", "20.0004 s"),
        ("1.000000001s", "1.000000001 s"),
        ("150..300ms", "150..300 ms"),
        ("30min..1h", "30..60 min"),
        ("0..2h", "0..2 h"),
        ("5s..2min", "5 s..2 min"),
        ("5min..24h", "5 min..24 h"),
        ("100us..10s", "100 us..10 s"),
    ],
)
def test_a_time_is_printed_exactly_and_in_natural_units(typed, printed):
    interval = parse_interval(typed, "it")
    assert str(interval) == printed
    assert parse_interval(printed, "it") == interval


def test_a_rounded_time_is_marked():
    assert format_time(Fraction(20, 3)) == "~6.667 s"


@pytest.mark.parametrize(
    ("seconds", "printed"),
    [
        (["0", "0.25", "90"], ["0 s", "0.25 s", "90 s"]),
        (["0", "180", "360"], ["0 min", "3 min", "6 min"]),
        (["0", "1", "300", "86401"], ["0 s", "1 s", "5 min", "24 h 1 s"]),
    ],
)
def test_the_times_of_a_run_share_a_unit_only_if_it_suits_the_longest(seconds, printed):
    times = [Fraction(one) for one in seconds]
    assert [format_time(time, fitting_unit(times)) for time in times] == printed


class Renew(Message): ...


@frozen
class Store(Node):
    is_held: bool = durable(True)

    @on(Renew)
    def extend(self):
        return self.stay()

    @timeout(after=timedelta(seconds=10), awaiting=lambda node: "holder")
    def expire(self):
        if self.is_held:
            return self.become(is_held=False)


@never
def expired(world):
    return not world["store"].is_held


def lease(renewal):
    """Return a lease of 10 s whose holder has the timer ``after=renewal``."""

    @frozen
    class Holder(Node):
        period: str = "3s"

        @timeout(after=renewal)
        def renew(self):
            return self.send("store", Renew())

    class Lease(Protocol):
        def nodes(self):
            return {"holder": Holder(), "store": Store()}

    return Lease()


@pytest.mark.parametrize(
    ("renewal", "survived"),
    [
        (lambda node: f"{10 / 3}s", 1),  # the third renewal ties with the expiry
        (lambda node: timedelta(seconds=3), 2),
        (timedelta(seconds=2), 3),
        ("1...4s", 1),
    ],
)
def test_a_lease_survives_the_losses_that_fit_into_it(renewal, survived):
    assert one_search(lease(renewal), expired, losses=survived).outcome is Outcome.HOLDS
    assert one_search(lease(renewal), expired, losses=survived + 1).outcome is Outcome.VIOLATED


@pytest.mark.parametrize(
    ("renewal", "problem"),
    [
        (5, 'needs a timedelta, or a time as text, such as "30s" or "1..2min", not 5.'),
        ("5", "needs a unit, such as ms, s or min, as in 5ms. A bare number is ambiguous here."),
        ("5..1s", "ends before it begins: 5..1s. Put the shorter time first."),
        ("1e999s", "is too long: 1e999s. For no maximum, write a range such as '1h..'."),
        ("PT30S", "needs a time such as 10ms, or two such as 1..10ms, not 'PT30S'."),
        (lambda node: "never", "needs a time such as 10ms, or two such as 1..10ms, not 'never'."),
        (
            "period",
            "needs a time such as 10ms, or two such as 1..10ms, not 'period'. "
            "For a field, write after=lambda node: node.period.",
        ),
    ],
)
def test_an_invalid_duration_names_its_timer(renewal, problem):
    with pytest.raises(ModelError) as error:
        check(lease(renewal), expired)
    assert str(error.value) == f"Holder.renew: its 'after' {problem}"
    assert error.value.file == "test_spellings_of_durations.py"


def test_an_invalid_duration_is_refused_even_if_durations_are_ignored():
    with pytest.raises(ModelError, match="needs a unit"):
        check(lease("5"), expired, timeouts="late")


@pytest.mark.parametrize(
    ("renewal", "timers"),
    [
        (f"{2**0.5}s", "timeout of holder.renew 1.4142135623730951 s and timeout of store.expire 10 s"),
        ("1e-6ns", "timeout of holder.renew 0.000001 ns and timeout of store.expire 10 s"),
    ],
)
def test_times_that_are_too_far_apart_are_named(renewal, timers):
    with pytest.raises(UsageError) as error:
        check(lease(renewal), expired)
    assert f"too far apart, or have too many digits: {timers}. Round them" in str(error.value)
