"""Compares a restored search with the model's present behaviour.

``TableDigest`` shows whether replaying the journal gave the same tables. ``audit`` covers what the tables do not hold,
such as when late timeouts fire and the results of properties. It needs only the stored states.
"""

import hashlib
import math

import numpy as np

from everyway.explorer.engines.tables.arrays import NONE, slices
from everyway.explorer.engines.tables.kernel import Numbers
from everyway.explorer.engines.tables.properties import STATE_KINDS
from everyway.explorer.engines.tables.search import MAX_BLOCK, TableSearch
from everyway.explorer.engines.tables.transitions import SPARSE, TransitionTables
from everyway.explorer.engines.tables.worker import Tally
from everyway.explorer.provenance.fingerprint import Fingerprints
from everyway.explorer.provenance.provenance import OutdatedError
from everyway.invariants.machinery.property import PropertyKind
from everyway.language.faults import without_unused_kinds

MAX_AUDITED_STATES = 200_000
"""In a larger search, about this many states are expanded again, in blocks spread over all states."""
_BLOCK = 1 << 10


class TableDigest:
    """The digest of the values, moves and entries of the tables. They only grow, so each item is hashed once."""

    def __init__(self, model: TransitionTables) -> None:
        self.model = model
        self._hashes: dict[int, hashlib.blake2b] = {}
        self._counts: dict[int, int] = {}

    def __call__(self) -> str:
        """Return the digest of the tables as they are now."""
        model, fingerprint = self.model, Fingerprints()
        for number, entries in enumerate([model.move_list, *(part.values for part in model.parts)]):
            running = self._hashes.setdefault(number, hashlib.blake2b(digest_size=16))
            for some in slices(len(entries), _BLOCK, self._counts.get(number, 0)):
                if number and model.parts[number - 1].name == "faults left":
                    running.update(b"".join(map(fingerprint, map(without_unused_kinds, entries[some]))))
                elif number:
                    running.update(b"".join(map(fingerprint, entries[some])))
                else:  # not the action: its wording may change
                    moves = ([*move.changes, *move.puts, move.then, move.is_cut] for move in entries[some])
                    running.update("".join(map(str, moves)).encode())
                self._counts[number], fingerprint = some.stop, Fingerprints()
        digests = b"".join(running.digest() for running in self._hashes.values())
        return hashlib.blake2b(digests + _entries(model).astype("<i8").tobytes(), digest_size=16).hexdigest()


def _entries(model: TransitionTables) -> Numbers:
    """Return the table entry for each query in the journal."""
    lookups, values, _ = np.array(model.journal, np.int64).reshape(-1, 3).T
    lookups, values = lookups[lookups >= 0], values[lookups >= 0]
    firsts = np.array(model._firsts, np.int64)[lookups]
    entries, is_sparse = np.zeros(len(lookups), np.int64), firsts == SPARSE
    entries[~is_sparse] = model.entries.items[(firsts + values)[~is_sparse]]
    if is_sparse.any():
        pairs = dict(
            zip(model.sparse_keys.rows[:, 0].tolist(), model.sparse_entries.items.tolist(), strict=True)
        )
        pairs |= model._new_sparse_entries
        entries[is_sparse] = [pairs[pair] for pair in (lookups << 32 | values)[is_sparse].tolist()]
    return entries


def audit(search: TableSearch, *, is_exhaustive: bool) -> None:
    """Check that this version could have produced a restored search.

    The properties are evaluated again on all stored states. Expanded states must lead only to stored states, and to all
    states that name them as their parent. Unless ``is_exhaustive``, this is checked on a sample of a large search.

    Raises ``OutdatedError`` if anything differs.
    """
    store, worker, stored = search.store, search.worker, search.tally.found
    tally = Tally()
    for some in slices(search.judged, MAX_BLOCK):
        tally.add(worker.judge(np.arange(some.start, some.stop), store.read("rows", some), tally.found))

    is_expanded = search.order.is_expanded()
    stride = 1 if is_exhaustive else max(1, math.ceil(len(is_expanded) / MAX_AUDITED_STATES))
    is_reached = np.zeros(store.count, np.bool_)
    witnesses = {number // _BLOCK for number, _ in stored.values()}
    is_audited = np.zeros(store.count, np.bool_)
    for index, some in enumerate(slices(len(is_expanded), _BLOCK)):
        numbers = some.start + np.flatnonzero(is_expanded[some])
        if len(numbers) and (index % stride == 0 or index in witnesses):
            is_audited[numbers] = True
            is_reached[_successors(search, numbers, tally)] = True
    for some in slices(store.count, first=len(search.starts)):
        if (is_audited[store.read("parents", some)] & ~is_reached[some]).any():
            raise OutdatedError("it has steps that the model no longer takes")

    for position, prop in enumerate(search.properties):
        is_start = prop.refines is not None and stored.get(position, (0, True))[1] is False
        if (position in tally.found) != (position in stored) and not is_start:
            raise OutdatedError(f"'{prop.name}' has a different result")
        if prop.kind in STATE_KINDS and tally.found.get(position) != stored.get(position):
            raise OutdatedError(f"'{prop.name}' has a different result")


def _successors(search: TableSearch, numbers: Numbers, tally: Tally) -> Numbers:
    """Return the successors of some states, and record in the tally which properties their steps violate."""
    rows, _, reached = search._steps(numbers)
    successors = search.store.find(reached)
    if (successors == NONE).any():
        raise OutdatedError("it lacks steps that the model now takes")
    kinds = {prop.kind for prop in search.properties}
    if kinds & {PropertyKind.EVERY_STEP, PropertyKind.NO_DEADLOCK}:
        tally.add(
            search._retry_with_wider_rows(lambda: search.worker.expand(numbers, rows, None, tally.found)[0])
        )
    return successors
