"""Derives the footprints of a session's steps from the locks that its backend holds.

Locks cover views, triggers and functions without any parsing. Where they show too little, a step is taken to conflict
with more; ``docs/live.md`` lists these cases.
"""

from __future__ import annotations

from ..search.footprint import ANY, Access, Mode
from .snapshot import FIRST_USER_OID
from .store import PostgresStore

ALL_TABLES = Access("postgres", ANY, Mode.EXCLUSIVE)
READ_ALL_TABLES = Access("postgres", ANY, Mode.READ)
NOTIFY = Access("postgres", "(notifications)", Mode.EXCLUSIVE)
LISTEN = NOTIFY._replace(mode=Mode.READ)
_CHANGE_ADVISORY = Access("postgres", "(advisory locks)", Mode.EXCLUSIVE)
READ_ADVISORY = _CHANGE_ADVISORY._replace(mode=Mode.READ)
_MODES = {"AccessShareLock": Mode.READ, "RowShareLock": Mode.WRITE, "RowExclusiveLock": Mode.WRITE}
_FIRST_SYSTEM_VIEW_OID = 12000
_LARGE_OBJECT_CATALOGS = (2613, 2995)


class LockTracker:
    """What the current transaction of one session has accessed."""

    def __init__(self, store: PostgresStore, database: str, pid: int) -> None:
        self._store, self._database, self._pid = store, database, pid
        self._snapshot = store.snapshots[database]
        self.held: set[Access] = set()
        self._advisory: set[tuple[str, str]] = set()

    @property
    def affects_others(self) -> bool:
        """Whether the end of the transaction can change what another session sees or waits for."""
        return bool(self._advisory) or any(access.mode is not Mode.READ for access in self.held)

    def after_statement(self) -> set[Access]:
        """Return the footprint of the latest statement, which is all that its transaction has locked so far."""
        advisory = set()
        for kind, relation, mode, key in self._store.locks(self._pid):
            if kind == "advisory":
                advisory.add((key, mode))
            elif (
                mode == "SIReadLock"
            ):  # serializable transactions can abort each other without sharing a table
                self.held.add(ALL_TABLES)
            elif kind == "relation":
                self._note_relation(int(relation), _MODES.get(mode, Mode.EXCLUSIVE))
            elif kind == "object" and mode == "AccessExclusiveLock":
                self.note_opaque()
        # A try-lock that fails leaves no trace, so every statement counts as reading the advisory locks.
        footprint = {*self.held, READ_ADVISORY if advisory == self._advisory else _CHANGE_ADVISORY}
        self._advisory = advisory
        return footprint | self.after_error() if self._snapshot.hides_locks else footprint

    def _note_relation(self, oid: int, mode: Mode) -> None:
        relation = self._snapshot.relations.get(oid)
        if relation is None:
            if oid >= FIRST_USER_OID or oid in _LARGE_OBJECT_CATALOGS:
                self.note_opaque()
            elif oid >= _FIRST_SYSTEM_VIEW_OID:  # such as pg_locks, which shows other sessions
                self.held.add(ALL_TABLES)
        elif relation.kind in "rpSvmf":
            if mode is not Mode.READ:
                self._store.written[self._database].add(oid)
            if mode is Mode.EXCLUSIVE:
                self._store.possible_ddl.add(self._database)
            ignores_transactions = relation.kind == "S" and mode is not Mode.READ
            self.held.add(Access("postgres", relation.name, Mode.EXCLUSIVE if ignores_transactions else mode))

    def after_error(self) -> set[Access]:
        """Return the footprint of a statement that failed. An error drops the locks before they can be read."""
        self._store.unknown_writes.add(self._database)
        return {ALL_TABLES}

    def note_opaque(self) -> None:
        """Note that the transaction may have done anything."""
        self.held |= self.after_error()
        self._store.possible_ddl.add(self._database)

    def after_transaction(self) -> set[Access]:
        """Return the footprint of a commit or rollback, and forget the transaction."""
        footprint = {READ_ADVISORY}
        for access in self.held:
            footprint.add(access._replace(mode=Mode.RELEASE if access.mode is Mode.READ else Mode.COMMIT))
            if access == ALL_TABLES:
                footprint.add(ALL_TABLES)
            elif access.mode is not Mode.READ and access.name in self._snapshot.deferred:
                footprint |= self.after_error()
            elif access.mode is Mode.EXCLUSIVE:  # LOCK TABLE blocks even the end of a reader's wait
                footprint.add(access)
        self.held = set()
        if self._advisory:
            footprint |= self.after_statement()
            self.held = set()
        return footprint
