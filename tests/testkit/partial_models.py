"""Lets a model that is partial on purpose test one search. ``tests/designs`` tests the rules that this turns off."""

from everyway.language.finding_kinds import KINDS

CONCLUSION = "everyway.explorer.conclusion"


def turn_off_rules_for_whole_designs(monkeypatch):
    monkeypatch.setattr(f"{CONCLUSION}.rules.with_dead_parts", lambda check, promises, findings: findings)
    monkeypatch.setattr(f"{CONCLUSION}.rules.empty_promises", lambda *_: ())
    monkeypatch.setattr(f"{CONCLUSION}.slow_choices.required_choices", lambda _: frozenset())
    for code in (
        "message-without-handler",
        "promise-never-used",
        "fault-not-tried",
        "timeout-despite-messages",
    ):
        monkeypatch.setitem(KINDS, code, KINDS[code]._replace(withholds_pass=False))
