"""Where handlers compare a growing number with a threshold, a check agrees with the finite twin or is undecided."""

import pytest
from testkit.compared_counters import answer_and_length, answer_up_to, random_compared_twins
from testkit.random_cases import CAMPAIGN

from everyway.explorer.growth import doubling
from everyway.explorer.safeguards.stalls import loops
from everyway.language.semantics.timeouts import numbered_cycles

UNDECIDED = {"starved", "undecided"}
AGREEING = {"pass": {"pass", "partial"}, "violated": {"violated", "stall"}, "error": {"error"}}
"""The answers within a bound, by the answer for the twin."""
DEPTH_OF_PASS = 6
MUST_BE_FOUND = (3, 99, 110, 155, 199, 243, 279, 303, 310, 315, 325, 389, 399, 451, 467, 471)
"""The first run needs a timeout in an early round, but a longer one does not. At 3, the look-ahead meets the error."""
IN_CI = (0, 11, 13, *MUST_BE_FOUND)


def shorten_runs(monkeypatch):
    """Follow cycles, loops and waits for fewer rounds. That is enough, because no threshold exceeds 3."""
    for name in ("GROWTH_RUN_STEPS", "STEPS_FOR_TIMEOUT", "STEPS_FOR_TRAFFIC"):
        monkeypatch.setattr(numbered_cycles, name, 100)
    monkeypatch.setattr(loops, "MIN_STEPS", 100)
    monkeypatch.setattr(loops, "MIN_ROUNDS", 30)
    monkeypatch.setattr(doubling, "DOUBLINGS", 2)
    monkeypatch.setattr(doubling, "MIN_LAST_RISE", 8)


@pytest.mark.slow
@pytest.mark.parametrize(
    "seed", [*IN_CI, *(pytest.param(seed, marks=CAMPAIGN) for seed in range(60) if seed not in IN_CI)]
)
def test_there_is_no_false_pass_and_no_false_violation(seed, record_property, monkeypatch):
    if seed in MUST_BE_FOUND:
        shorten_runs(monkeypatch)
    twins = random_compared_twins(seed)
    truth, length = answer_and_length(twins.finite, twins)
    answer, _ = answer_and_length(twins.counting, twins, bound=twins.bound)
    record_property("answers", f"{truth}: {answer}")
    assert answer in AGREEING[truth] | UNDECIDED
    if seed in MUST_BE_FOUND:
        assert answer not in UNDECIDED
    if twins.kind == "never":
        assert answer_up_to(length or DEPTH_OF_PASS, twins) in (truth, "undecided")
