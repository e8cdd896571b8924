"""Temporal promises for the generated systems."""

from everyway.invariants.machinery.temporal import (
    always_eventually,
    eventually,
    eventually_always,
    leads_to,
    until,
)


def promises(goal: int):
    def total(world):
        return sum(actor.memory + actor.disk for actor in world) == goal

    def quiet(world):
        return not world.in_flight()

    def grown(world):
        return world["A"].memory > 0

    return [
        eventually(total),
        always_eventually(quiet),
        eventually_always(quiet),
        leads_to(grown, total),
        until(quiet, grown),
        eventually(grown) & eventually_always(quiet),
        ~always_eventually(total),
    ]
