from django.contrib.auth.models import User
from django.db import models


class Product(models.Model):
    slug = models.SlugField(unique=True)
    title = models.TextField(default="Green tea")
    description = models.TextField(default="Picked in spring, and dried in the shade. " * 5)
    attributes = models.JSONField(default=dict)
    price = models.DecimalField(max_digits=8, decimal_places=2, default=4)
    created_at = models.DateTimeField(auto_now_add=True)
    is_listed = models.BooleanField(default=True)
    units_in_stock = models.IntegerField(default=5)


for name in ("brand", "origin", "barcode", "colour", "material", "seo_title", "seo_text", "tax_class"):
    Product.add_to_class(name, models.TextField(default=""))
for name in ("weight", "width", "height", "depth", "minimum_order", "lead_days", "rating", "position"):
    Product.add_to_class(name, models.IntegerField(null=True))


class Order(models.Model):
    customer = models.ForeignKey(User, models.CASCADE)
    status = models.TextField(default="new")
    currency = models.TextField(default="EUR")
    note = models.TextField(default="")
    total = models.DecimalField(max_digits=8, decimal_places=2, default=0)
    created_at = models.DateTimeField(auto_now_add=True)


class Redemption(models.Model):
    customer = models.ForeignKey(User, models.CASCADE)
    channel = models.TextField(default="web")
    campaign = models.TextField(default="spring")
    discount = models.IntegerField(default=10)
    created_at = models.DateTimeField(auto_now_add=True)
    code = models.TextField()


class AuditEntry(models.Model):
    username = models.TextField()
    action = models.TextField()
