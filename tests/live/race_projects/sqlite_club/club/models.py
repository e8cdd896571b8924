from django.db import models


class Member(models.Model):
    name = models.CharField(max_length=3)
    points = models.IntegerField(default=0)


class Basket(models.Model):
    owner = models.ForeignKey(Member, models.CASCADE)
    status = models.TextField(default="open")
