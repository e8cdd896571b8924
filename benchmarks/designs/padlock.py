"""A padlock with four wheels of 26 letters: 456,976 states on long cycles. ``suite.py`` searches it in both orders."""

# ruff: noqa: D101, D102, D103

from everyway import Shared, action, always, each

WHEELS, LETTERS = range(4), 26


@always
def first_wheel_shows_a_letter(state):
    return state.wheel[0] < LETTERS


class Padlock(Shared):
    def variables(self):
        return {"wheel": each(WHEELS, 0)}

    @action(at=WHEELS)
    def turn(self, now, at):
        now.wheel[at] = (now.wheel[at] + 1) % LETTERS

    def promises(self):
        return [first_wheel_shows_a_letter]
