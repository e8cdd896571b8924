"""The fairness that may be assumed on the reduced graph.

Take a fair run of the full system, leave out its omitted steps, and replace each state by its representative. The
result is a path of the reduced graph on which the atoms have the same values, up to stuttering. The fairness below is
so weak that this path is fair. So if no fair path of the reduced graph violates a promise, the promise holds. The
converse is false, and a lasso of the reduced graph is never reported.
"""

from functools import cache

from everyway.invariants.machinery.fair_runs import ClassOf
from everyway.language.action import Action
from everyway.language.fairness import Fairness, FairnessClass, Strength

from .renamings import Renamings


def may_starve_timeouts(fairness: Fairness, *, has_livelocks: bool, has_due_timeouts: bool = False) -> bool:
    """Return whether dead messages can delay a late timeout forever, although it is due in the reduced states.

    Where only dead messages are left, fair deliveries consume them all, and the timeout is then due in the full system
    too. That fails if they need not be delivered, or if the run can move on first: by an optional step, within a
    livelock, or by the second of two timeouts together. No other kind of step is disabled by a dead message, as resent
    messages are kept.
    """
    return fairness.deliveries is Strength.NONE or bool(fairness.exempt) or has_livelocks or has_due_timeouts


def reduced_fairness(fairness: Fairness, renamings: Renamings, *, are_timeouts_fair: bool) -> ClassOf:
    """Return the fairness class of each action in the reduced graph.

    Nodes change their names along a path of representatives, so a class is merged with its renamings. A finite union of
    strongly fair classes is strongly fair. That is false for weakly fair ones, which may be enabled in turns. They only
    keep a run from ending.
    """

    @cache
    def weaken(original: FairnessClass, is_late: bool) -> FairnessClass:
        orbit = frozenset(renamings.of([original.key]))
        is_weak_union = len(orbit) > 1 and original.strength is Strength.WEAK
        is_unfair = is_weak_union or (is_late and not are_timeouts_fair)
        return FairnessClass(orbit, Strength.NONE if is_unfair else original.strength, original.is_urgent)

    def class_of(action: Action) -> FairnessClass | None:
        original = fairness.of(action)
        may_be_late = action.is_late or action.is_fair_per_message  # such a class has both kinds of steps
        return None if original is None else weaken(original, may_be_late)

    return class_of
