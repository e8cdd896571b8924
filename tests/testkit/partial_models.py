"""Lets a model that is partial on purpose test one search. ``tests/designs`` tests the rules that this turns off."""

from everyway.explorer.automatic.frontier.knowledge.implications import needs_more_copies
from everyway.explorer.verdict import Outcome, UndecidedBy, Verdict
from everyway.language.finding_kinds import KINDS

CONCLUSION = "everyway.explorer.conclusion"


def _needs_copies_under_durations(evidence, name, config):
    return evidence.time_mode.is_timed and needs_more_copies(evidence, name, config)


def turn_off_rules_for_whole_designs(monkeypatch):
    monkeypatch.setattr(f"{CONCLUSION}.rules.with_dead_parts", lambda check, promises, findings: findings)
    monkeypatch.setattr(f"{CONCLUSION}.rules.empty_promises", lambda *_: ())
    monkeypatch.setattr(f"{CONCLUSION}.slow_choices.required_choices", lambda _: frozenset())
    monkeypatch.setattr(
        "everyway.explorer.automatic.frontier.further.FurtherClimbs._with_cut", lambda *_: None
    )
    monkeypatch.setattr(
        "everyway.explorer.automatic.frontier.results.merging._goals_without_valid_run", lambda _: ()
    )
    for module in ("planning.stages.safety", "results.further_results"):
        monkeypatch.setattr(
            f"everyway.explorer.automatic.frontier.{module}.needs_more_copies", _needs_copies_under_durations
        )
    try_only_named_faults(monkeypatch)
    only_sample_two_copies(monkeypatch)
    for code in (
        "message-without-handler",
        "promise-never-used",
        "fault-not-tried",
        "timeout-despite-messages",
    ):
        monkeypatch.setitem(KINDS, code, KINDS[code]._replace(withholds_pass=False))


def try_only_named_faults(monkeypatch):
    """Make an assertion, or a command with a search option, mean "no faults" if it names no budget."""
    monkeypatch.setattr("everyway.api.route.Route.has_preliminary_check", False)
    monkeypatch.setattr("everyway.testing.names_a_budget", lambda _: True)


def only_sample_two_copies(monkeypatch):
    """Skip the complete search with two copies, which takes up to a minute for a model with heartbeats."""

    def presume_passes(self, probed):
        return probed.with_verdicts(
            Verdict(one.property, Outcome.HOLDS) if one.undecided_by is UndecidedBy.LIMIT else one
            for one in probed.verdicts
        )

    monkeypatch.setattr(f"{CONCLUSION}.more_copies.Searches._complete", presume_passes)
