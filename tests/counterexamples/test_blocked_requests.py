"""A run says if it depends on a request that waits for a call of its receiver."""

from attrs import frozen

from everyway import Message, Process, Protocol, check, never, on, timeout, volatile


class Probe(Message): ...


class Alive(Message): ...


@frozen
class Peer(Process):
    other: str
    suspects: bool = volatile(False)

    @timeout(after="10s")
    def probe(self):
        return self.call(self.other, Probe())

    @on(Probe)
    def reply(self):
        return self.answer(Alive())

    @on(Alive)
    def trust(self):
        return self.become(suspects=False)

    @timeout(after="1s", awaiting="calls")
    def suspect_it(self):
        return self.become(suspects=True)


@never
def false_suspicion(world):
    return any(peer.suspects for peer in world)


class Probes(Protocol):
    def nodes(self):
        return {"A": Peer("B"), "B": Peer("A")}

    def promises(self):
        return [false_suspicion]


def test_peers_that_probe_each_other_are_told_why_a_probe_waits():
    report = check(Probes(), crashes=0)
    [note] = [note for note in report.trace(report.verdicts[0]).evidence if note.startswith("Requests to")]
    assert note.endswith(" wait: a serial Process takes none while its own call is open.")
