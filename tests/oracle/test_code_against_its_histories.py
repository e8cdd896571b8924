"""Merging histories with equal frames gives the same outcomes as keeping every history separate."""

import asyncio
from contextlib import suppress
from unittest.mock import patch

from attrs import frozen
from hypothesis import assume
from hypothesis import strategies as st
from testkit.random_cases import tried

from everyway import Faults, Limits, Protocol, System, at_most
from everyway.code import client, process, service
from everyway.code.runtime.execution import ProcessRun
from everyway.explorer import Exploration


class Log:
    """Records its arguments, and answers with the number of calls."""

    def __init__(self):
        self.notes = ()

    def note(self, text):
        self.notes += (text,)
        return len(self.notes)


async def played(script, log, lock):
    """Run the operations of a script in order."""
    heard = 0
    for deed, text in script:
        match deed:
            case "note":
                heard = await log.note(text)
            case "both":
                heard += max(await asyncio.gather(log.note(text), log.note(text + "'")))
            case "forget":
                await log.note(text)
            case "locked":
                async with lock:
                    await log.note(text)
            case "patient":
                with suppress(TimeoutError):
                    heard = await asyncio.wait_for(log.note(text), 1)
            case "at last":
                try:
                    await asyncio.sleep(heard)
                finally:
                    await log.note(text)
    return heard


@frozen
class Played(Protocol):
    """Two scripts at a time in one process."""

    scripts: tuple

    def nodes(self):
        async def one(api):
            return await api.first()

        async def other(api):
            return await api.second()

        async def first(log, lock):
            return await played(self.scripts[0], log, lock)

        async def second(log, lock):
            return await played(self.scripts[1], log, lock)

        return {
            "user": client(one, other, api="api"),
            "api": process(first, second, log="log", lock=asyncio.Lock()),
            "log": service(Log),
        }


def outcomes(protocol, faults):
    """Return the observable outcomes and the number of states; None if there are too many."""
    found = Exploration(System(protocol, faults), limits=Limits(max_states=700)).run()
    if not found.is_complete:
        return None
    seen = {(world["user"].results, world["log"].notes, world.up) for world in found.states}
    return seen, len(found.states)


scripts = st.lists(
    st.tuples(
        st.sampled_from(["note", "both", "forget", "locked", "patient", "at last"]), st.sampled_from("ab")
    ),
    max_size=2,
).map(tuple)
faults = st.sampled_from(
    [Faults(), Faults(losses=1), Faults(premature=1), Faults(crashes=at_most(1, "api"), restarts=1)]
)


@tried(1, 6, scripts=st.tuples(scripts, scripts), faults=faults)
def test_merging_histories_preserves_the_outcomes(scripts, faults):
    plainly = outcomes(Played(scripts), faults)
    with patch.object(ProcessRun, "snapshot", lambda run: ((), frozenset({"anything"}))):
        apart = outcomes(Played(scripts), faults)
    assume(plainly is not None and apart is not None)
    assert plainly[0] == apart[0]
    assert plainly[1] <= apart[1]
