import uuid

from django.db import models


class Subscriber(models.Model):
    email = models.TextField()
    token = models.UUIDField(default=uuid.uuid4)
    created = models.DateTimeField(auto_now_add=True)


class Tag(models.Model):
    name = models.TextField(unique=True)


class Order(models.Model):
    is_paid = models.BooleanField(default=False)
    state = models.TextField(default="new")


class Preferences(models.Model):
    user = models.OneToOneField("auth.User", models.CASCADE)
    zone = models.TextField(default="UTC")
    theme = models.TextField(default="light")


class Entry(models.Model):
    kind = models.TextField()
    cents = models.IntegerField(default=0)


class Upload(models.Model):
    name = models.TextField()
