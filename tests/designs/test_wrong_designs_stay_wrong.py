"""No wrong design turns green because of a change that has nothing to do with its bug. These laws need no oracle."""

import pytest
from designs.cases import Case
from designs.design import DESIGNS
from designs.rewrites import REWRITES, store_enums, store_string_enums
from designs.routes import answers_in_new_process

pytestmark = pytest.mark.slow

WRONG = [(name, version) for name, design in DESIGNS.items() for version in design.breaks]
LIMITS = ["--max-seconds=600", "--max-states=1M", "--max-depth=500", "--memory=4G", "--no-symmetry"]


def rewritten_cases(rewrite):
    return [
        pytest.param(name, version, route, id=f"{name}-{version}-{route}")
        for name, version in WRONG
        if rewrite(DESIGNS[name], version) is not None
        for route in ("check", "plain", "assert_holds")
    ]


def law_of(rewrite):
    """Return the test of a rewrite. Only one that makes a promise meaningless may hide the run of the bug."""
    allowed = {"violated", "undecided"} if rewrite in (store_enums, store_string_enums) else {"violated"}

    @pytest.mark.campaign_sample(15)
    @pytest.mark.sampled(1)
    @pytest.mark.parametrize(("name", "version", "route"), rewritten_cases(rewrite))
    def test(name, version, route, tmp_path):
        design = rewrite(DESIGNS[name], version)
        options = ["--max-work=10"] if route == "plain" else []
        [(outcome, text)] = answers_in_new_process(
            Case(name, version, route), tmp_path, *options, design=design
        )
        assert outcome in allowed, text

    return test


globals().update({f"test_the_bug_stays_if_you_{rewrite.__name__}": law_of(rewrite) for rewrite in REWRITES})


@pytest.mark.campaign_sample(40)
@pytest.mark.sampled(1)
@pytest.mark.parametrize("names_faults", [True, False])
@pytest.mark.parametrize("limit", LIMITS)
@pytest.mark.parametrize(("name", "version"), WRONG)
def test_an_option_that_only_limits_the_search_turns_nothing_green(
    name, version, limit, names_faults, tmp_path
):
    route = "check" if names_faults else "without_budget"
    [(outcome, text)] = answers_in_new_process(Case(name, version, route), tmp_path, limit)
    assert outcome in {"violated", "undecided"}, text
