"""Puts the independent steps of a run into an order that is easy to read.

A search returns any one interleaving, in which messages often wait for many steps, so that their arrows run side by
side down the page. Here steps are moved until the sum of those waits has a local minimum. Each node keeps the order of
its own steps, except where it only collects messages. A step that concerns more than one node keeps its place.
"""

from collections.abc import Iterator, Sequence

from everyway.counterexamples.trace import Kind, TraceStep

from .recording import Recording

MIN_WAIT, MIN_SAVED_SHARE = 6, 0.2
"""A run keeps its order unless a message waits for this many steps, and this share of all waiting can be saved."""
MAX_STEPS = 80
"""Longer runs keep their order; they are folded anyway."""

_Wait = tuple[int, int]
"""The step that sent a message, and the one in which it ended."""


def readable_orders(recording: Recording, fixed_from: int) -> Iterator[list[int]]:
    """Yield the numbers of a run's steps in better orders, the boldest first.

    The steps from the number ``fixed_from`` on stay where they are. The caller must replay each order, because a node,
    a promise or an observer may see the difference.
    """
    steps = recording.steps
    waits = [
        (message.copied_by or message.sent_by, end)
        for message in recording.messages
        if message.sent_by and (end := message.delivered_by or message.lost_by)
    ]
    if len(steps) > MAX_STEPS or all(end - sent < MIN_WAIT for sent, end in waits):
        return
    fixed = {step.number for step in steps if step.number >= fixed_from or _is_global(step)}
    longest = (1 - MIN_SAVED_SHARE) * _total_wait([step.number for step in steps], waits)
    for may_swap_receipts in (True, False):
        needs = _own_predecessors(steps, may_swap_receipts=may_swap_receipts)
        for sent, end in waits:
            needs[end] |= {sent} - {end}
        for number, needed in needs.items():
            needed.update(
                range(1, number) if number in fixed else (other for other in fixed if other < number)
            )
        order = _improved(_one_exchange_at_a_time(steps, needs, waits), needs, waits)
        if _total_wait(order, waits) <= longest:
            yield order


def _own_predecessors(steps: Sequence[TraceStep], *, may_swap_receipts: bool) -> dict[int, set[int]]:
    """Return the steps of the same node that each step must follow. A receipt is a delivery that sends nothing."""
    needs: dict[int, set[int]] = {}
    for step in steps:
        earlier = [other for other in steps[: step.number - 1] if step.node and other.node == step.node]
        while may_swap_receipts and earlier and _is_receipt(step) and _is_receipt(earlier[-1]):
            earlier.pop()
        needs[step.number] = {other.number for other in earlier}
    return needs


def _is_receipt(step: TraceStep) -> bool:
    return step.kind.effects.delivers and not (step.sent or step.label)


def _is_global(step: TraceStep) -> bool:
    """Return whether a step may enable, disable or change the steps of other nodes, other than by a message."""
    if step.node is None:
        return step.message is None or step.kind.effects.arrives
    is_early = step.kind is Kind.TIMEOUT and (step.action.is_false or not step.action.is_late)
    return not (step.kind.effects.is_local or is_early) or step.crashed or bool(step.writes)


def _one_exchange_at_a_time(
    steps: Sequence[TraceStep], needs: dict[int, set[int]], waits: Sequence[_Wait]
) -> list[int]:
    """Return an order in which the message that was sent last is received first."""
    sender = {end: sent for sent, end in waits}
    position: dict[int, int] = {}
    while len(position) < len(steps):
        ready = [
            step for step in steps if step.number not in position and needs[step.number] <= position.keys()
        ]
        chosen = min(
            ready, key=lambda step: (-position.get(sender.get(step.number, 0), -1), step.description)
        )
        position[chosen.number] = len(position)
    return list(position)


def _improved(order: list[int], needs: dict[int, set[int]], waits: Sequence[_Wait]) -> list[int]:
    """Move single steps to their best places, until no such move shortens the waits."""
    least = _total_wait(order, waits)
    while True:
        before = least
        for number in list(order):
            others = [other for other in order if other != number]
            first = max((at + 1 for at, other in enumerate(others) if other in needs[number]), default=0)
            last = min((at for at, other in enumerate(others) if number in needs[other]), default=len(others))
            for at in range(first, last + 1):
                moved = [*others[:at], number, *others[at:]]
                if (total := _total_wait(moved, waits)) < least:
                    order, least = moved, total
        if least == before:
            return order


def _total_wait(order: Sequence[int], waits: Sequence[_Wait]) -> int:
    """Return the number of rows that all messages pass between their sending and their end."""
    position = {number: at for at, number in enumerate(order)}
    return sum(position[end] - position[sent] - 1 for sent, end in waits if end != sent)
