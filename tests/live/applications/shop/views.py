import os

import redis
from django.contrib.auth.models import User
from django.db import transaction

from .models import AuditEntry, Order, Product, Redemption


def connect_redis():
    return redis.Redis.from_url(os.environ["REDIS_URL"])


def authenticate(username):
    user = User.objects.get(username=username)
    user.get_all_permissions()
    connect_redis().incr(f"requests:{username}")
    return user


def checkout(username, slug, quantity):
    user = authenticate(username)
    Order.objects.filter(customer=user, status="unpaid").exists()
    list(Redemption.objects.filter(customer=user))
    with transaction.atomic():
        product = Product.objects.get(slug=slug)
        Order.objects.create(customer=user, total=product.price * quantity)
        product.units_in_stock -= quantity
        product.save()
    user.groups.count()
    Order.objects.filter(customer=user).count()
    AuditEntry.objects.create(username=username, action="checkout")
    connect_redis().delete(f"cart:{username}")


def edit_product(slug, **fields):
    product = Product.objects.get(slug=slug)
    for name, value in fields.items():
        setattr(product, name, value)
    product.save()


def redeem(username, code):
    user = authenticate(username)
    if not Redemption.objects.filter(customer=user, code=code).exists():
        Redemption.objects.create(customer=user, code=code)


def place_order(username):
    order = Order.objects.create(customer=authenticate(username))
    connect_redis().rpush("jobs:invoice", order.pk)


def place_order_atomically(username):
    with transaction.atomic():
        place_order(username)


def invoice_worker():
    queue = connect_redis()
    while True:
        if job := queue.blpop(["jobs:invoice"], timeout=1):
            order = Order.objects.get(pk=int(job[1]))
            order.status = "invoiced"
            order.save()


def cached_stock(slug):
    cache = connect_redis()
    if (units := cache.get(f"stock:{slug}")) is None:
        units = Product.objects.get(slug=slug).units_in_stock
        cache.set(f"stock:{slug}", units, ex=3600)
    return int(units)


def restock(slug, units):
    Product.objects.filter(slug=slug).update(units_in_stock=units)
    connect_redis().delete(f"stock:{slug}")
