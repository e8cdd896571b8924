"""Derives the footprints of a session's steps from the locks that its backend holds.

Locks cover views, triggers and functions, as long as these are harmless (see ``functions.py``). Where locks show too
little, a step is taken to conflict with more.
"""

from ..search.footprint import ANY, Access, Mode
from .snapshot import FIRST_USER_OID
from .sql import makes_random_choice, mentions_any, signals_session
from .store import PostgresStore

ALL_TABLES = Access("postgres", ANY, Mode.EXCLUSIVE)
READ_ALL_TABLES = Access("postgres", ANY, Mode.READ)
NOTIFY = Access("postgres", "(notifications)", Mode.EXCLUSIVE)
LISTEN = NOTIFY._replace(mode=Mode.READ)
_CHANGE_ADVISORY = Access("postgres", "(advisory locks)", Mode.EXCLUSIVE)
READ_ADVISORY = _CHANGE_ADVISORY._replace(mode=Mode.READ)
ASSIGN_ID = Access("postgres", "(transaction ids)", Mode.EXCLUSIVE)
"""A transaction gets the next id when it first writes. Only unknown code can see in which order that happened."""
_MODES = {"AccessShareLock": Mode.READ, "AccessExclusiveLock": Mode.EXCLUSIVE}
"""All other locks on a relation count as ``Mode.WRITE``: they never block a plain reader."""
_FIRST_SYSTEM_VIEW_OID = 12000


class LockTracker:
    """What the current transaction of one session has accessed."""

    def __init__(self, store: PostgresStore, database: str, pid: int, *, orders_writes: bool) -> None:
        self._store, self._database, self._pid = store, database, pid
        self._orders_writes = orders_writes
        self._may_have_changed_schema = False
        self.held: set[Access] = set()
        self._advisory: set[tuple[str, str]] = set()

    @property
    def affects_others(self) -> bool:
        """Whether the end of the transaction can change what another session sees or waits for."""
        return bool(self._advisory) or any(access.mode is not Mode.READ for access in self.held)

    def may_run_unknown_code(self, sql: str) -> bool:
        """Return whether a statement may call something that is not known to be harmless."""
        catalog = self._store.catalogs.get(self._database)
        return catalog is None or catalog.is_all_unknown or catalog.unknown_functions.occur_in(sql)

    def may_make_random_choice(self, text: str) -> bool:
        """Return whether a statement draws a random number, itself or in a function or view that it names."""
        catalog = self._store.catalogs.get(self._database)
        return makes_random_choice(text) or (catalog is not None and mentions_any(text, catalog.random_code))

    def may_signal_session(self, text: str) -> bool:
        """Return whether a statement cancels or ends a session, itself or in a function or view that it names."""
        catalog = self._store.catalogs.get(self._database)
        return signals_session(text) or (catalog is not None and mentions_any(text, catalog.signalling_code))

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
                self._note_relation(int(relation), mode)
            elif kind == "object" and mode == "AccessExclusiveLock":
                self.note_unknown()
        # A try-lock that fails leaves no trace, so every statement counts as reading the advisory locks.
        footprint = {*self.held, READ_ADVISORY if advisory == self._advisory else _CHANGE_ADVISORY}
        self._advisory = advisory
        if self._orders_writes and any(access.mode is not Mode.READ for access in self.held):
            footprint.add(ASSIGN_ID)
        return footprint

    def _note_relation(self, oid: int, lock: str) -> None:
        catalog, mode = self._store.catalogs.get(self._database), _MODES.get(lock, Mode.WRITE)
        if catalog is None or oid not in catalog.relations:
            if catalog is None or oid >= FIRST_USER_OID or mode is not Mode.READ:
                self.note_unknown()
            elif oid >= _FIRST_SYSTEM_VIEW_OID and oid not in catalog.schema_views:
                self.held.add(ALL_TABLES)  # such as pg_locks, which shows other sessions
                self._store.may_have_read_ids = True
            return
        name, kind = catalog.relations[oid]
        may_write = lock not in ("AccessShareLock", "RowShareLock")
        if kind == "f" or oid in catalog.unknown_reads or (may_write and oid in catalog.unknown_writes):
            self.note_unknown()
        if kind in "rpSvm":
            if may_write:
                self._store.written[self._database].add(oid)
            ignores_transactions = kind == "S" and mode is not Mode.READ
            self.held.add(Access("postgres", name, Mode.EXCLUSIVE if ignores_transactions else mode))

    def before_wait(self) -> set[Access]:
        """Return the footprint of a statement up to its wait for a lock.

        It has its snapshot already. A stable function will read with that, but locks its tables only when it runs.
        """
        catalog = self._store.catalogs.get(self._database)
        may_read_more = catalog is None or catalog.has_stable_functions
        return self.after_statement() | ({READ_ALL_TABLES} if may_read_more else set())

    @property
    def tables_with_row_locks(self) -> frozenset[str]:
        """The tables in which the transaction has written or locked rows."""
        return frozenset(access.name for access in self.held if access.mode is Mode.WRITE)

    def after_error(self) -> set[Access]:
        """Return the footprint of a statement that failed. An error drops the locks before they can be read."""
        self._store.unknown_writes.add(self._database)
        return {ALL_TABLES}

    def note_opaque(self) -> None:
        """Note that the transaction may access any table."""
        self.held |= self.after_error()

    def note_unknown(self) -> None:
        """Note that the transaction may do anything. Raises ``NeedsCopyError`` on the test's own server."""
        self.note_opaque()
        self._may_have_changed_schema = self._store.may_have_read_ids = True
        self._store.allow_ddl(self._database)

    def after_transaction(self) -> set[Access]:
        """Return the footprint of a commit or rollback, and forget the transaction."""
        footprint, catalog = {READ_ADVISORY}, self._store.catalogs.get(self._database)
        for access in self.held:
            footprint.add(access._replace(mode=Mode.RELEASE if access.mode is Mode.READ else Mode.COMMIT))
            if access == ALL_TABLES:
                footprint.add(ALL_TABLES)
            elif access.mode is Mode.EXCLUSIVE:  # LOCK TABLE blocks even the end of a reader's wait
                footprint.add(access)
            if access.mode is not Mode.READ and catalog is not None:
                for table in catalog.locked_at_commit.get(access.name, ()):
                    footprint |= (
                        self.after_error() if table == ANY else {Access("postgres", table, Mode.WRITE)}
                    )
        self.held = set()
        if self._may_have_changed_schema:
            self._may_have_changed_schema = False
            self._store.update_catalog(self._database)
        if self._advisory:
            footprint |= self.after_statement()
            self.held = set()
        return footprint
