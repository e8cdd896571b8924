"""The sandbox's audit hook runs Python code only while it is needed."""

import sys
from functools import partial

from everyway.code.runtime.audit_hook import AuditHook


def test_it_audits_until_the_last_holder_has_released_it(monkeypatch):
    installed, events = [], []
    monkeypatch.setattr(sys, "addaudithook", installed.append)
    hook = AuditHook(lambda event, _: events.append(event))
    steps = {
        "none yet": partial(hook.release, "a"),
        "a": partial(hook.acquire, "a"),
        "a and b": partial(hook.acquire, "b"),
        "b": partial(hook.release, "a"),
        "still b": partial(hook.release, "a"),
        "none": partial(hook.release, "b"),
        "c": partial(hook.acquire, "c"),
    }
    for holders, step in steps.items():
        step()
        for one in installed:
            one(holders, ())
    assert events == ["a", "a and b", "b", "still b", "c"]
