"""Mutants for the claims about ACID and the transactional outbox."""

from everyway import REMOVED
from everyway.models.outbox import Consumer, TwoDatabases

from .two_phase_commit import Unwilling


class Idle(Consumer):
    """Takes messages, and does nothing."""

    carry_out = REMOVED


MUTANTS = {
    "acid.distributed": [Unwilling],
    "acid.isolated": [Unwilling],
    "outbox.atomic": [TwoDatabases],
    "outbox.row-iff-message": [TwoDatabases],
    "outbox.eventual": [Idle],
    "outbox.duplicate-delivery": [Idle],
    "outbox.poison": [TwoDatabases],
}
