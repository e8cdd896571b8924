"""Mutex: one room, two people, and nothing but notes on the door.

Each puts a note on the door, "I want to go in", and then writes on the board that it is the
other one's turn. When may one enter?

Your turn: they must never both be inside, and neither may wait forever, even if the other
never wants to go in.
"""

from everyway import Fairness, Shared, action, always, each, leads_to

OTHER = {"ann": "bob", "bob": "ann"}


@always
def never_both(now):
    """At most one person is in the room."""
    return list(now.place.values()).count("inside") <= 1


def waits(who):
    return lambda now: now.place[who] == "waiting"


def is_inside(who):
    return lambda now: now.place[who] == "inside"


class Mutex(Shared):
    fairness = Fairness(exempt="want")  # neither is obliged to want to go in

    def variables(self):
        return {"place": each(OTHER, "outside"), "note": each(OTHER, False), "turn": "ann"}

    @action(me=OTHER)
    def want(self, now, me):
        if now.place[me] == "outside":
            now.note[me], now.place[me] = True, "polite"

    @action(me=OTHER)
    def let_the_other_go_first(self, now, me):
        if now.place[me] == "polite":
            now.turn, now.place[me] = OTHER[me], "waiting"

    @action(me=OTHER)
    def enter(self, now, me):
        other = OTHER[me]
        may_enter = not now.note[other]  # your turn
        if now.place[me] == "waiting" and may_enter:
            now.place[me] = "inside"

    @action(me=OTHER)
    def leave(self, now, me):
        if now.place[me] == "inside":
            now.place[me], now.note[me] = "outside", False

    def promises(self):
        return [never_both, *(leads_to(waits(who), is_inside(who), name=f"{who} gets in") for who in OTHER)]


# For the judge.
FAULTS = {}
HINTS = {
    "never both": "Neither the door notes nor the board is enough alone. In which cases must each keep you out?",
    "ann gets in": "Two polite people wait for each other forever. What does the board say then?",
    "bob gets in": "Two polite people wait for each other forever. What does the board say then?",
}
LESSON = (
    "This is Peterson's algorithm (1981). Each waits for a condition that the other cannot make false again."
)
