"""Every public promise of the invariant modules fails for some wrong design."""

import importlib

import pytest
from designs.design import DESIGNS

from everyway import Outcome, check
from everyway.explorer import Check
from everyway.explorer.provenance.corrections import corrections_since
from everyway.invariants import MODULES, Property, atomic_commit

DESIGN_OF = {
    "atomic_commit": "module_commit",
    "consensus": "module_consensus",
    "leader_election": "module_election",
    "replicated_log": "module_log",
    "mutual_exclusion": "module_lock",
    "delivery": "module_delivery",
}


@pytest.mark.slow
@pytest.mark.parametrize("module", MODULES)
def test_each_clause_fails_for_some_wrong_design(module):
    members = vars(importlib.import_module(f"everyway.invariants.{module}"))
    unbroken = [value for name, value in members.items() if isinstance(value, Property) and name[0] != "_"]
    design = DESIGNS[DESIGN_OF[module]]
    for wrong in design.breaks:
        report = check(design.variables[wrong](), unbroken, **design.faults)
        unbroken = [clause for clause in unbroken if report[clause.name].outcome is not Outcome.VIOLATED]
    assert unbroken == []


def test_commit_is_right_with_volatile_fields_if_no_site_restarts():
    variables = DESIGNS["module_commit"].variables

    class CrashStop(variables["Right"]):
        site = variables["ForgetfulSite"]

    report = check(CrashStop(), [*atomic_commit.promises, atomic_commit.abort_validity], crashes=2)
    assert (report.outcome, report.notices) == (Outcome.HOLDS, ())


@pytest.mark.parametrize(
    ("design", "version", "faults", "expected"),
    [
        ("module_commit", "Right", {"crashes": 1}, ["a promise", "a loop"]),
        ("module_commit", "WaitsForDeadSite", {}, ["atomic commit", "a promise", "a loop"]),
        ("module_consensus", "Right", {"losses": 1}, []),
        ("module_consensus", "Right", {"crashes": 1}, ["observers missed"]),
        ("module_consensus", "Right", {"wipes": 1}, ["a promise"]),
        ("module_election", "Right", {"crashes": 2}, ["observers missed", "a promise"]),
        ("module_delivery", "Right", {"losses": 1}, []),
        ("module_delivery", "Right", {"crashes": 1}, ["a promise"]),
        ("module_consistency", "Right", {}, ["a recording"]),
    ],
)
def test_which_stored_results_of_release_0_7_are_corrected(design, version, faults, expected):
    variables = DESIGNS[design].variables
    asked = Check.of(variables[version](), variables["promises"], **faults)
    reasons = [correction.reason for correction in corrections_since(6, asked.system, asked.properties)]
    assert [" ".join(reason.split()[:2]) for reason in reasons] == expected
