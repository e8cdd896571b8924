"""Two generals: a messenger may be caught.

Two armies can take the city only together. General A decides on the hour, and sends messengers
through the valley to tell B. The enemy catches at most one of them.

Your turn: make sure that neither army ever attacks alone.
"""

from attrs import frozen

from everyway import Message, Node, Protocol, choice, leads_to, on, possible, volatile


class Attack(Message):
    """Be there at dawn."""


@frozen
class General(Node):
    attacks: bool = volatile(False)

    @on(Attack)
    def join(self):
        return self.become(attacks=True)


@frozen
class Leader(General):
    @choice
    def decide(self):
        if not self.attacks:
            return self.become(attacks=True).send("B", Attack())  # your turn


def one_attacks(world):
    """One of them attacks."""
    return any(general.attacks for general in world)


def both_attack(world):
    """Both attack."""
    return all(general.attacks for general in world)


nobody_attacks_alone = leads_to(one_attacks, both_attack, name="nobody attacks alone")


class TwoGenerals(Protocol):
    def nodes(self):
        return {"A": Leader(), "B": General()}

    def promises(self):
        return [nobody_attacks_alone, possible(both_attack, name="the city falls")]


# For the judge.
FAULTS = {"losses": 1}
HINTS = {
    "nobody attacks alone": (
        "How many messengers must leave so that one arrives, whichever is caught? A step can send several "
        "messages: self.send(...).send(...)."
    ),
    "the city falls": "Staying at home is safe, but the city must fall.",
}
LESSON = (
    "Now let the enemy catch two: everyway check two_generals.py --losses 2. However many messengers you "
    "send, one more loss defeats you. No protocol guarantees agreement over a link that may lose every "
    "message."
)
