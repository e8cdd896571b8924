"""Which searches with more copies follow the first one, and whose verdicts count. Their results are scripted."""

from types import SimpleNamespace

import pytest
from attrs import evolve
from testkit.automata import automata, run_of

from everyway import Outcome, always, eventually, possible
from everyway.explorer import Check
from everyway.explorer.conclusion import further_search, more_copies
from everyway.explorer.conclusion.more_copies import Searches
from everyway.explorer.control.limits import Limits
from everyway.explorer.decide import AuditExtent, Decision
from everyway.explorer.engine import Allowance
from everyway.explorer.safeguards.audit import Audit
from everyway.explorer.safeguards.copies import UnconfirmedError, as_unconfirmed
from everyway.explorer.verdict import UndecidedBy, Verdict
from everyway.language.finding import copies_bounded

BOUNDS = (1, 2, 4, 8)
ENGINE, FIRST_WALKS = "engine", "first walks"


class Script:
    """Takes the place of ``decide``.

    Each argument lists the results of one promise with 1, 2, 4 and 8 copies. "a/b" is a in a probe, and b in an audited
    search. A "fragile" run violates the promise, but does not exist with more copies. A keyword gives the bounds at
    which a search is "pruned", "wrong", "unaudited", "interrupted" or "exact", which means that it withholds nothing.
    """

    def __init__(self, *results, **flaws):
        self.results = {
            name: dict(zip(BOUNDS, own.split(), strict=False))
            for name, own in zip("PQ", results, strict=False)
        }
        self.flaws = flaws
        self.calls = []

    def __call__(self, check, engine, allowance, audit_extent=AuditExtent.FULL, finds_growth=False):
        bound, is_probe = check.system.copy_bound, audit_extent is AuditExtent.NONE
        self.calls.append(SimpleNamespace(check=check, engine=engine, allowance=allowance))
        flaws = {flaw for flaw, bounds in self.flaws.items() if bound in bounds}
        verdicts = tuple(self._verdict(check.system, promise, is_probe) for promise in check.properties)
        search = SimpleNamespace(
            statistics=SimpleNamespace(states=1, work=0, pruned=int("pruned" in flaws)),
            time_limit=SimpleNamespace(reason="interrupt" if "interrupted" in flaws else ""),
            is_complete=all(verdict.outcome is not Outcome.UNKNOWN for verdict in verdicts),
        )
        audit = Audit(verdicts)
        if not is_probe:
            difference = "a state is missing" if "wrong" in flaws else ""
            audit = Audit(verdicts, difference=difference, is_finished="unaudited" not in flaws)
        rules = [] if "exact" in flaws else [copies_bounded(bound)]
        return Decision(search, audit, 0, applied_rules=frozenset(rules))

    def _verdict(self, system, promise, is_probe):
        result = self.results[promise.name][system.copy_bound].split("/")[0 if is_probe else -1]
        if result == "error":
            raise UnconfirmedError("a handler raised")
        run = run_of(system, "A choice, B x, A choice" if result == "fragile" else "A choice")
        violation = Verdict(promise, Outcome.VIOLATED, run)
        if result in ("violated", "fragile"):
            return violation
        if result == "boundary":
            return Verdict(promise, Outcome.UNKNOWN, rests_on_boundary=True)
        if result == "doubt":
            return as_unconfirmed(system, violation)
        if result == "unknown":
            return Verdict(promise, Outcome.UNKNOWN, undecided_by=UndecidedBy.LIMIT)
        return Verdict(promise, Outcome(result))


@pytest.fixture
def search(monkeypatch):
    def run(script, kind=always, copies=None, may_repeat=True, **options):
        monkeypatch.setattr(more_copies, "decide", script)
        monkeypatch.setattr(further_search, "decide", script)
        system = automata([(0, "choice", 0, "B!x", "B!y")], [], copies=copies)
        promises = [kind(lambda world: True, name=name) for name in script.results]
        check = evolve(Check(system, promises), **options)
        searches = Searches(check, ENGINE, Allowance(), may_repeat=may_repeat)
        searches.try_more_copies(FIRST_WALKS if check.search == "walks" else None)
        return searches

    return run


def summary(searches):
    results = [
        "doubt" if verdict.property.name in searches.doubts else verdict.outcome.value
        for verdict in searches.decision.verdicts
    ]
    return f"{' '.join(results)} with {searches.check.system.copy_bound}"


@pytest.mark.parametrize(
    ("results", "expected"),
    [
        ("violated", "violated with 1"),
        ("unknown", "unknown with 1"),
        ("boundary violated", "violated with 2"),
        ("holds holds", "holds with 1"),
        ("holds unknown", "unknown with 1"),
        ("holds unknown/holds", "holds with 1"),
        ("holds unknown/violated", "violated with 2"),
        ("holds violated", "violated with 2"),
        ("holds violated/unknown", "violated with 2"),
        ("holds doubt unknown", "doubt with 1"),
        ("holds doubt holds", "holds with 4"),
        ("doubt holds", "holds with 2"),
        ("doubt holds/unknown", "doubt with 1"),
        ("doubt unknown", "doubt with 1"),
        ("doubt doubt violated", "violated with 4"),
        ("doubt doubt doubt holds", "holds with 8"),
        ("doubt doubt doubt doubt", "doubt with 1"),
        ("error holds", "holds with 2"),
        ("error error doubt holds", "holds with 8"),
    ],
)
def test_a_pass_is_tried_with_two_copies_and_a_doubt_with_up_to_eight(search, results, expected):
    assert summary(search(Script(results))) == expected


@pytest.mark.parametrize("flaw", ["pruned", "wrong", "unaudited"])
def test_only_an_audited_search_without_pruning_removes_a_doubt(search, flaw):
    assert summary(search(Script("doubt holds", **{flaw: [2]}))) == "doubt with 1"
    assert (
        summary(search(Script("doubt holds unknown", "holds violated", **{flaw: [2]})))
        == "doubt violated with 2"
    )


@pytest.mark.parametrize("flaw", ["wrong", "exact"])
def test_nothing_follows_a_search_that_is_wrong_or_withholds_nothing(search, flaw):
    assert summary(search(Script("holds violated", **{flaw: [1]}))) == "holds with 1"


def test_a_pass_is_withheld_if_the_search_with_two_copies_cannot_run(search):
    assert summary(search(Script("holds holds", interrupted=[1]))) == "unknown with 1"
    assert summary(search(Script("holds holds"), may_repeat=False)) == "unknown with 1"


@pytest.mark.parametrize("options", [{"copies": 1}, {"kind": possible}])
def test_nothing_follows_a_given_bound_or_a_reached_goal(search, options):
    assert summary(search(Script("holds violated"), **options)) == "holds with 1"


@pytest.mark.parametrize(("results", "copies"), [("error", 1), ("error error error error", None)])
def test_an_unconfirmed_error_at_the_last_bound_is_raised(search, results, copies):
    with pytest.raises(UnconfirmedError):
        search(Script(results), copies=copies)


@pytest.mark.parametrize(
    ("results", "kind", "expected"),
    [
        ("holds holds/unknown", always, "holds violated with 2"),
        ("holds unknown", always, "unknown violated with 2"),
        ("unknown holds", always, "holds violated with 2"),
        ("holds doubt unknown", always, "doubt violated with 2"),
        ("violated unknown", always, "violated violated with 2"),
        ("violated doubt", always, "violated violated with 2"),
        ("fragile unknown", always, "violated doubt with 1"),
        ("violated unknown", eventually, "violated doubt with 1"),
    ],
)
def test_a_repetition_for_one_promise_takes_no_verdict_from_another(search, results, kind, expected):
    assert summary(search(Script(results, "holds violated"), kind)) == expected


def test_a_failed_audit_of_the_repetition_withdraws_an_earlier_pass(search):
    assert summary(search(Script("holds unknown", "holds violated", wrong=[2]))) == "unknown violated with 2"


@pytest.mark.parametrize(
    ("results", "names"), [("holds holds/unknown", ["P"]), ("holds holds", []), ("violated unknown", [])]
)
def test_a_pass_from_an_earlier_search_names_its_bound(search, results, names):
    findings = search(Script(results, "holds violated")).passes_with_fewer_copies()
    assert [(finding.text, finding.is_assumption) for finding in findings] == [
        (f"'{name}' was decided only with up to 1 copy", True) for name in names
    ]


@pytest.mark.parametrize(
    ("options", "sizes"),
    [
        ({}, [10_000, 100_000]),
        ({"engine": "reference"}, [1_000, 10_000]),
        ({"limits": Limits(max_states=50)}, [50, 50]),
    ],
)
def test_further_searches_are_small_and_keep_the_users_limit(search, options, sizes):
    script = Script("holds violated")
    search(script, **options)
    assert [call.check.limits.max_states for call in script.calls[1:]] == sizes


@pytest.mark.parametrize(
    ("results", "expected", "engines"),
    [
        ("violated", "violated with 1", [ENGINE]),
        ("unknown unknown", "unknown with 1", [ENGINE, FIRST_WALKS]),
        ("unknown violated", "violated with 2", [ENGINE, FIRST_WALKS, ENGINE]),
        ("doubt - - violated", "violated with 8", [ENGINE, ENGINE]),
        ("doubt - - unknown", "doubt with 8", [ENGINE, ENGINE]),
    ],
)
def test_walks_try_two_copies_or_at_once_eight_for_a_doubt(search, results, expected, engines):
    script = Script(results)
    assert summary(search(script, search="walks")) == expected
    assert [call.engine for call in script.calls] == engines
