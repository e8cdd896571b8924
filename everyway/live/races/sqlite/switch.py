"""Installs the switch from SQLite to PostgreSQL."""

from functools import partial
from pathlib import Path

from ...environment.session import Session
from ..importing import when_imported
from ..project import Project
from . import django, sqlalchemy
from .databases import StandIns
from .dialect import RowIds


class SqliteSwitch:
    """Create it before the project is imported."""

    def __init__(self, session: Session, project: Project) -> None:
        self._stand_ins = StandIns(session)
        self._django_ids, self._sqlalchemy_ids = RowIds(reuses_deleted=False), RowIds(reuses_deleted=True)
        when_imported(
            "django.db.utils", partial(django.switch, stand_ins=self._stand_ins, ids=self._django_ids)
        )
        when_imported(
            "sqlalchemy.engine.create",
            partial(sqlalchemy.switch, stand_ins=self._stand_ins, ids=self._sqlalchemy_ids, project=project),
        )

    @property
    def is_used(self) -> bool:
        """Whether the project has named SQLite."""
        return self._stand_ins.is_used

    @property
    def foreign_keys_pragma(self) -> str:
        """The line because of which SQLAlchemy's engines check foreign keys, if any."""
        return self._stand_ins.foreign_keys_pragma

    def end_test(self, temporary_folder: Path | None) -> None:
        """Call this after each test, with its ``tmp_path``."""
        self._django_ids.forget()
        self._sqlalchemy_ids.forget()
        if temporary_folder is not None:
            self._stand_ins.discard_folder(temporary_folder)
