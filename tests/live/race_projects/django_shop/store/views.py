"""Each view under /racy/ has a race, and its twin under /safe/ has none."""

from django.core.cache import cache
from django.core.files.storage import default_storage
from django.core.mail import send_mail
from django.db import transaction
from django.db.models import Sum
from django.http import HttpResponse
from django.urls import path

from .models import Entry, Order, Preferences, Subscriber, Tag, Upload


def charge(order):
    raise NotImplementedError


def subscribe(request):
    if not Subscriber.objects.filter(email=request.POST["email"]).exists():
        Subscriber.objects.create(email=request.POST["email"])
    return HttpResponse()


@transaction.non_atomic_requests
def subscribe_under_lock(request):
    if not cache.add("subscribing", True):
        return HttpResponse(status=429)
    response = subscribe(request)
    cache.delete("subscribing")
    return response


def tag(request):
    if Tag.objects.filter(name="tea").exists():
        return HttpResponse(status=400)
    Tag.objects.create(name="tea")
    return HttpResponse(status=201)


def tag_once(request):
    return HttpResponse(status=201 if Tag.objects.get_or_create(name="tea")[1] else 200)


def pay(request, pk, orders=Order.objects):
    order = orders.get(pk=pk)
    if not order.is_paid:
        order.is_paid = True
        order.save()
        charge(order)
        transaction.on_commit(lambda: send_mail("Paid", "", "shop@example.org", ["ann@example.org"]))
    return HttpResponse()


def prefer(request, name, is_partial=False):
    preferences = Preferences.objects.get(user=request.user)
    setattr(preferences, name, request.POST["value"])
    preferences.save(update_fields=[name] if is_partial else None)
    return HttpResponse()


def record(kind, cents=0):
    Entry.objects.create(kind=kind, cents=cents)


def refund(request):
    if not Entry.objects.filter(kind="refund").exists():  # a comment is no part of the finding
        record("refund")
    return HttpResponse()


def spend(request):
    if Entry.objects.filter(kind="cash").aggregate(sum=Sum("cents"))["sum"] >= 70:
        record("cash", -70)
    return HttpResponse()


def confirm(request):
    return HttpResponse(status=200 if Order.objects.filter(state="new").update(state="confirmed") else 409)


def cancel(request):
    order = Order.objects.get()
    if order.state != "new":
        return HttpResponse(status=409)
    Order.objects.filter(pk=order.pk).update(state="cancelled")
    return HttpResponse()


def upload(request):
    Upload.objects.create(name=default_storage.save("notes/a.txt", request.FILES["file"]))
    return HttpResponse()


urlpatterns = [
    path("racy/subscribe", subscribe),
    path("safe/subscribe", subscribe_under_lock),
    path("racy/tag", tag),
    path("safe/tag", tag_once),
    path("racy/pay/<int:pk>", pay),
    path("safe/pay/<int:pk>", pay, {"orders": Order.objects.select_for_update()}),
    path("racy/prefer/<name>", prefer),
    path("safe/prefer/<name>", prefer, {"is_partial": True}),
    path("racy/refund", refund),
    path("racy/spend", spend),
    path("safe/confirm", confirm),
    path("racy/cancel", cancel),
    path("safe/upload", upload),
]
