"""The effects of a partition or a cut besides delays: lost messages and false suspicions."""

from collections.abc import Collection, Iterable

from everyway.language.assumption import Assumption
from everyway.language.faults import OUTAGE_EFFECTS
from everyway.support.errors import UsageError, did_you_mean

NO_EFFECTS = "none"


def default_effects(assumptions: Iterable[Assumption]) -> frozenset[str]:
    """Return the effects that a protocol does not assume away for all its promises.

    A protocol that also assumes partitions away claims nothing about its failure detector during one.
    """
    absent = {kind for one in assumptions if not one.promises for kind, most in one.at_most if not most}
    if "partitions" in absent:
        absent.discard("suspicions")
    return OUTAGE_EFFECTS - absent


def unlimited_effects(assumptions: Iterable[Assumption], promise: str) -> frozenset[str]:
    """Return the effects on whose number a promise assumes no limit."""
    return OUTAGE_EFFECTS - {
        kind for one in assumptions if one.applies_to(promise) for kind, _ in one.at_most
    }


def parse_effects(given: str | Collection[str]) -> frozenset[str]:
    """Return the effects in a collection, or in text such as "losses,suspicions" or "none". Raises ``UsageError``."""
    words = [word.strip() for word in given.lower().split(",")] if isinstance(given, str) else given
    if words == [NO_EFFECTS]:
        return frozenset()
    if not isinstance(words, Collection) or not all(word in sorted(OUTAGE_EFFECTS) for word in words):
        hint = did_you_mean(str(given), [*sorted(OUTAGE_EFFECTS), NO_EFFECTS])
        raise UsageError(
            f"the effects of an outage are 'losses', 'suspicions', 'losses,suspicions' or '{NO_EFFECTS}', "
            f"not {given!r}.{hint}"
        )
    return frozenset(words)


def format_effects(effects: Collection[str]) -> str:
    """Return some effects as ``parse_effects`` reads them."""
    return ",".join(sorted(effects)) or NO_EFFECTS
