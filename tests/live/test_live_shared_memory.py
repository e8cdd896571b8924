"""An actor may not change memory that the check reads, but it may change all other memory."""

import contextvars
import dataclasses
import functools
import os
import subprocess
import types
from unittest import mock

import pytest
from live_support import connect_redis

from everyway import Outcome, UsageError


def count():
    return int(connect_redis().get("n"))


def verify(live, effect, check, **options):
    def actor():
        connect_redis().incr("n")
        effect()

    return live.verify({"a": actor, "b": actor}, check, on=1, **options).outcome


def assert_refused(live, effect, check, place):
    with pytest.raises(UsageError, match=r"a changes .*, which the check reads") as error:
        verify(live, effect, check)
    assert str(error.value).endswith(f"pass ignore_memory=['{place}'].")
    assert verify(live, effect, check, ignore_memory=[place]) is Outcome.HOLDS


@dataclasses.dataclass
class Shop:
    mail: mock.Mock = dataclasses.field(default_factory=mock.Mock)
    orders: int = 0

    @functools.cached_property
    def settings(self):
        return types.SimpleNamespace(key="n")

    @functools.cached_property
    def outbox(self):
        return []

    def total(self):
        return int(connect_redis().get(self.settings.key))


def test_a_variable_of_the_environment(live):
    def send():
        os.environ["SENT"] = "yes"

    assert_refused(live, send, lambda: count() and not os.getenv("SENT"), "os.environ.SENT")


@pytest.mark.parametrize(
    "send", [lambda: print("x"), lambda: subprocess.call(["echo"])], ids=["print", "program"]
)
def test_output_that_is_captured_by_descriptor(live, capfd, send):
    assert_refused(live, send, lambda: count() and not capfd.readouterr().out, "capfd")


def test_the_statistics_of_a_cached_function_but_not_its_results(live):
    key = functools.lru_cache(lambda: "n")
    assert_refused(live, key, lambda: count() and not key.cache_info().misses, "key")
    assert verify(live, key, lambda: connect_redis().get(key()) == b"2") is Outcome.HOLDS


def test_a_mock_in_a_frozendict(live):
    fakes = frozendict(mail=mock.Mock())
    assert_refused(live, lambda: fakes["mail"](), lambda: count() and not fakes["mail"].called, "fakes")


def test_a_context_variable(live):
    sent = contextvars.ContextVar("sent")
    sent.set([])
    assert_refused(live, lambda: sent.get().append(1), lambda: count() and not sent.get(), "sent")
    assert_refused(live, lambda: sent.set([1]), lambda: count() and not sent.get(), "sent")


@pytest.mark.parametrize("name", ["sent", "total"])
def test_the_state_of_an_application_behind_its_test_client(live, name):
    app = pytest.importorskip("starlette.applications").Starlette()
    app.state.sent, app.state.total, app.state.store = [], 0, connect_redis()
    effect = {"sent": lambda: app.state.sent.append(1), "total": lambda: setattr(app.state, "total", 1)}[name]
    with pytest.importorskip("starlette.testclient").TestClient(app) as client:

        def check():
            assert (count(), len(client.app.state.sent), client.app.state.total) == (2, 0, 0)

        assert_refused(live, effect, check, f"client.app.state.{name}")


def test_a_cache_of_django_in_memory(live):
    cache = pytest.importorskip("django.core.cache.backends.locmem").LocMemCache("mails", {})
    assert_refused(live, lambda: cache.set("sent", 1), lambda: count() and not cache.get("sent"), "cache")


def test_a_list_that_is_created_on_first_use(live):
    shop = Shop()
    assert_refused(live, lambda: shop.outbox.append(1), lambda: count() and not shop.outbox, "shop.outbox")


class Mailer:
    def __init__(self):
        self.sent, self.attempts, self.hosts = [], 0, ["mail"]

    def __len__(self):
        return len(self.sent)


@pytest.mark.slow
@pytest.mark.sampled(1)
@pytest.mark.parametrize("is_filled", [False, True])
@pytest.mark.parametrize("cache", [functools.cache, functools.lru_cache])
def test_the_result_of_a_cached_function(live, cache, is_filled):
    mailer, outbox = cache(lambda: Mailer()), cache(lambda name: [])
    if is_filled:
        mailer(), outbox("ann")
    assert_refused(
        live, lambda: mailer().sent.append(1), lambda: count() and not len(mailer()), "mailer.sent"
    )
    assert_refused(live, lambda: outbox("ann").append(1), lambda: count() and not outbox("ann"), "outbox")
    assert verify(live, mailer, lambda: count() == 2 * len(mailer().hosts)) is Outcome.HOLDS


def test_the_result_of_a_cached_property(live):
    class Services:
        @functools.cached_property
        def mailer(self):
            return Mailer()

    services = Services()

    def check():
        assert (count(), services.mailer.attempts) == (2, 0)

    assert_refused(live, lambda: setattr(services.mailer, "attempts", 1), check, "services.mailer.attempts")
    assert verify(live, lambda: setattr(Services().mailer, "attempts", 1), check) is Outcome.HOLDS


def test_an_object_that_the_check_uses_as_a_whole(live):
    shop = Shop(mail=None)

    def check():
        assert (count(), *dataclasses.astuple(shop)) == (2, None, 0)

    assert_refused(live, lambda: setattr(shop, "orders", 1), check, "shop.orders")


def test_lazy_settings_and_attributes_that_the_check_does_not_use_may_change(live):
    shop = Shop()

    def order():
        shop.orders += 1
        shop.mail(shop.total())

    def check():
        assert shop.total() == 2

    assert verify(live, order, check) is verify(live, order, lambda: shop.total() == 2) is Outcome.HOLDS


def test_templates_may_be_compiled(live):
    jinja2 = pytest.importorskip("jinja2")
    templates = jinja2.Environment(loader=jinja2.DictLoader({"page": "{{ n }}"}))

    def render():
        return templates.get_template("page").render(n=count())

    assert verify(live, render, lambda: render() == "2") is Outcome.HOLDS


def test_an_exemption_must_be_a_name(live):
    with pytest.raises(UsageError, match="ignore_memory must be a list of names"):
        verify(live, int, count, ignore_memory=[Shop()])
