import asyncio

import pytest
import sqlalchemy
from club.models import Bookmark, Member
from club.views import Reward, join
from django.db import IntegrityError, connection, transaction
from notes import Note, create_app, db
from sqlalchemy.dialects.sqlite import insert
from sqlalchemy.ext.asyncio import create_async_engine


def test_a_view_that_is_called_directly(db, rf):
    assert join(rf.post("/", {"name": "longer than allowed"})).status_code == 200


def test_ids_start_again_after_a_rollback(db, rf):
    Member.objects.create()
    assert Reward.as_view()(rf.post("/"), pk=1).status_code == 200


def test_ids_continue_after_an_explicit_one(db, client):
    Member.objects.create(id=1)
    assert Member.objects.create().id == 2
    assert client.post("/basket").status_code == 200


@pytest.mark.parametrize("url", ["sqlite://", "sqlite:///:memory:", "sqlite:///{}/notes.db"])
def test_each_engine_has_a_new_database(url, tmp_path):
    app = create_app(url.format(tmp_path))
    with app.app_context():
        db.create_all()
        db.session.add(Note(parent=99))
        db.session.commit()
        assert app.test_client().post("/star").status_code == 200
        assert [(note.id, note.stars) for note in Note.query] == [(1, 1)]
        db.drop_all()  # while the session is in a transaction


def test_a_pragma_turns_foreign_keys_on():
    engine = create_async_engine("sqlite+aiosqlite://")

    @sqlalchemy.event.listens_for(engine.sync_engine, "connect")
    def configure(connection, _):
        connection.cursor().execute("PRAGMA journal_mode=WAL")
        for name in ("recursive_triggers", "foreign_keys"):  # not recognised before it is sent
            connection.cursor().execute(f"PRAGMA {name}=ON")

    async def insert_orphan():
        async with engine.connect() as connection:
            await connection.run_sync(db.metadata.create_all)
            with pytest.raises(sqlalchemy.exc.IntegrityError):
                await connection.execute(sqlalchemy.insert(Note).values(parent=99))
        await engine.dispose()

    asyncio.run(insert_orphan())


def test_a_foreign_key_to_a_migrated_table(db):
    bookmark = Bookmark.objects.create(kind_id=999)
    with pytest.raises(IntegrityError), transaction.atomic():
        connection.check_constraints()
    bookmark.delete()


def test_on_conflict():
    with sqlalchemy.create_engine("sqlite://").begin() as connection:
        db.metadata.create_all(connection)
        note = insert(Note).values(id=1, stars=2)
        add_stars = note.on_conflict_do_update(["id"], set_={"stars": Note.stars + note.excluded.stars})
        for statement in (note, note.on_conflict_do_nothing(), add_stars):
            connection.execute(statement)
        assert connection.scalar(sqlalchemy.select(Note.stars)) == 4


def test_only_sqlite_has_this_function(db):
    connection.cursor().execute("SELECT sqlite_version()")


def test_fails_anywhere():
    pytest.fail("as it should")
