from django.db import models


class Member(models.Model):
    name = models.CharField(max_length=3)
    points = models.IntegerField(default=0)


class Basket(models.Model):
    owner = models.ForeignKey(Member, models.CASCADE)
    status = models.TextField(default="open")


class Bookmark(models.Model):
    """This app has no migrations, so its tables are created before the one to which this key refers."""

    kind = models.ForeignKey("contenttypes.ContentType", models.CASCADE)
