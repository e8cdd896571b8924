"""Failing scenarios. ``test_live_applications.py`` runs them, and compares what they save with the snapshots."""

import os
from functools import partial
from pathlib import Path

import pytest
from clinic import services
from clinic.models import Base, Doctor, Invoice
from django.contrib.auth.models import User
from shop import views
from shop.models import Order, Product, Redemption
from sqlalchemy import create_engine
from sqlalchemy.orm import Session

from everyway.counterexamples.drawing.svg import to_svg


@pytest.fixture
def explore(live, request, monkeypatch):
    monkeypatch.setattr("everyway.live.exploration.SHRINK_SECONDS", 600)  # so that load changes no snapshot

    def explore(actors, check=None, **options):
        report = live.explore(actors, check, on=1, within=300, **options)
        path = Path(os.environ["OUTPUT_FOLDER"], request.node.name.removeprefix("test_"))
        for suffix in (".json", ".svg"):
            report.save(path.with_suffix(suffix))
        path.with_suffix(".auto.svg").write_text(to_svg(report.trace, "auto"), encoding="utf-8")
        path.with_suffix(".txt").write_text(f"{report}\n", encoding="utf-8")

    return explore


@pytest.fixture
def shop(live, django_db_reset_sequences):
    User.objects.bulk_create([User(username="ann"), User(username="bob")])
    Product.objects.create(slug="tea")


@pytest.fixture
def engine(live):
    engine = create_engine(live.database_url.replace("postgresql:", "postgresql+psycopg:"))
    Base.metadata.create_all(engine)
    with Session(engine) as session:
        session.add_all([Doctor(name="Ada"), Doctor(name="Ben"), Invoice()])
        session.commit()
    yield engine
    engine.dispose()


def test_checkout(explore, shop):
    def check():
        stock = Product.objects.get().units_in_stock
        assert stock == 2

    actors = {
        "ann": partial(views.checkout, "ann", "tea", 1),
        "bob": partial(views.checkout, "bob", "tea", 2),
    }
    explore(actors, check)


def test_edit_product(explore, shop):
    def check():
        found = Product.objects.values_list("brand", "rating").get()
        assert found == ("Leaf", 4)

    actors = {
        "editor": partial(views.edit_product, "tea", brand="Leaf"),
        "importer": partial(views.edit_product, "tea", rating=4),
    }
    explore(actors, check)


def test_redeem(explore, shop):
    click = partial(views.redeem, "ann", "WELCOME")
    explore({"first": click, "second": click}, lambda: Redemption.objects.count() == 1)


def test_place_order(explore, shop):
    def check():
        statuses = list(Order.objects.values_list("status", flat=True))
        assert "new" not in statuses

    actors = {"web": partial(views.place_order, "ann"), "worker": views.invoice_worker}
    explore(actors, check, forever=["worker"], crashes="1:web")


def test_invoice_worker(explore, shop):
    actors = {"web": partial(views.place_order_atomically, "ann"), "worker": views.invoice_worker}
    explore(actors, forever=["worker"])


def test_cached_stock(explore, shop):
    def check():
        shown = views.cached_stock("tea")
        assert shown == 40

    explore({"page": partial(views.cached_stock, "tea"), "admin": partial(views.restock, "tea", 40)}, check)


def test_go_off_call(explore, engine):
    def check():
        on_call = Session(engine).query(Doctor).filter_by(on_call=True).count()
        assert on_call >= 1

    explore({name.lower(): partial(services.go_off_call, engine, name) for name in ("Ada", "Ben")}, check)


def test_give_leave_day(explore, engine):
    give = partial(services.give_leave_day, engine)
    explore({"ada": partial(give, 1, 2), "ben": partial(give, 2, 1)})


def test_register(explore, engine):
    register = partial(services.register, engine.url.set(drivername="postgresql+asyncpg"), "eve@example.org")
    explore({"a": register, "b": register})


def test_collect(explore, live, engine):
    charges = []
    payments = live.service("payments", lambda request: charges.append(request.json()) or (201, {}))

    def check():
        count = len(charges)
        assert count <= 1

    explore({"billing": partial(services.collect, engine, payments)}, check, crashes=1, restarts=1)
