from django.db import models


class Score(models.Model):
    points = models.IntegerField(default=0)


class Code(models.Model):
    text = models.TextField()
