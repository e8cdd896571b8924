import pytest
from fakes import FakeNotifier
from forum import Member, Page, Post, app, db, queue

both = pytest.mark.parametrize("kind", ["racy", "safe"])


@pytest.fixture(scope="session")
def tables():
    with app.app_context():
        db.create_all()


@pytest.fixture
def client(tables, monkeypatch):
    """The scoped session is bound to one connection, whose transaction is rolled back."""
    with app.app_context(), db.engine.connect() as connection:
        connection.begin()
        monkeypatch.setitem(db.engines, None, connection)
        db.session.add_all([Post(), Page()])
        db.session.commit()
        queue.flushall()
        yield app.test_client()
        db.session.remove()


@both
def test_join(client, kind):
    assert client.post(f"/{kind}/join/ann").status_code == 201
    assert db.session.query(Member).count() == 1


@both
def test_like(client, kind):
    assert client.post(f"/{kind}/like").status_code == 200


@both
def test_publish(client, kind, monkeypatch):
    monkeypatch.setattr("forum.notifier", notifier := FakeNotifier())
    client.post(f"/{kind}/publish")
    assert (notifier.names, queue.llen("jobs")) == (["readers"], 1)


def test_export(client):
    assert client.post("/export").status_code == 200
