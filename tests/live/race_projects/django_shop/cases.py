from pathlib import Path
from unittest import mock

import pytest
from django.contrib.auth.models import User
from django.core.files.uploadedfile import SimpleUploadedFile
from django.test import TestCase
from store.models import Entry, Order, Preferences, Subscriber

both = pytest.mark.parametrize("kind", ["racy", "safe"])


class PaymentTest(TestCase):
    @classmethod
    def setUpTestData(cls):
        cls.order = Order.objects.create()

    def pay(self, kind):
        with mock.patch("store.views.charge", side_effect=["receipt"]) as charge:
            assert self.client.post(f"/{kind}/pay/{self.order.pk}").status_code == 200
        assert charge.call_count == 1

    def test_racy(self):
        self.pay("racy")

    def test_safe(self):
        self.pay("safe")


@both
def test_subscribe(db, client, kind):
    with mock.patch("time.monotonic", return_value=1.0), mock.patch("time.time", return_value=1e9):
        client.post(f"/{kind}/subscribe", {"email": "ann@example.org"})
    assert Subscriber.objects.count() == 1


@both
def test_tag(db, client, kind):
    assert client.post(f"/{kind}/tag").status_code == 201


@both
def test_preferences(db, client, kind):
    user = User.objects.create(username="ann")
    Preferences.objects.create(user=user)
    client.force_login(user)
    client.post(f"/{kind}/prefer/zone", {"value": "CET"})
    client.post(f"/{kind}/prefer/theme", {"value": "dark"})
    assert list(Preferences.objects.values_list("zone", "theme")) == [("CET", "dark")]


def test_refund(db, client):
    assert client.post("/racy/refund").status_code == 200


def test_spend(db, client):
    Entry.objects.create(kind="cash", cents=100)
    assert client.post("/racy/spend").status_code == 200


def test_no_cancellation_after_confirming(db, client):
    Order.objects.create()
    assert [client.post(path).status_code for path in ("/safe/confirm", "/racy/cancel")] == [200, 409]


def test_upload(db, client, settings):
    settings.MEDIA_ROOT = Path("media").absolute()
    client.post("/safe/upload", {"file": SimpleUploadedFile("a.txt", b"text")})
    assert Path("media/notes/a.txt").read_text() == "text"
