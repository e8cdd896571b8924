"""The passes of the automatic search that a single check would withhold too, because of a bound."""

from collections.abc import Iterator

from attrs import evolve

from everyway.explorer.automatic.frontier.climb import Climb
from everyway.explorer.automatic.frontier.knowledge.implications import is_broken, is_held, needs_more_copies
from everyway.explorer.conclusion.more_copies import TWO_COPIES_UNFINISHED
from everyway.explorer.conclusion.without_bound import passes_broken_beyond
from everyway.explorer.verdict import Outcome, UndecidedBy, Verdict


def withheld_passes(climb: Climb, *, may_search: bool) -> Iterator[Verdict]:
    """Yield undecided verdicts. If it ``may_search``, that includes those of a search beyond a given bound."""
    evidence, space = climb.evidence, climb.evidence.space
    for name, notes in evidence.boundary_notes.items():
        for config, note in notes.items():
            is_open = space.is_within_assumptions(name, config) and not is_broken(evidence, name, config)
            if is_open and note.undecided_by is UndecidedBy.RUN_BEYOND_BOUND and not space.is_lowered(config):
                yield note
    for cell in climb.plan.state.asked:
        held = [
            prop
            for name, prop in evidence.properties.items()
            if is_held(evidence, name, cell) and space.is_within_assumptions(name, cell)
        ]
        for prop in held:
            if needs_more_copies(evidence, prop.name, cell):
                yield Verdict(prop, Outcome.UNKNOWN, why=TWO_COPIES_UNFINISHED)
        if may_search and evidence.check.bound:
            yield from passes_broken_beyond(evolve(evidence.check_at(cell), properties=held))
