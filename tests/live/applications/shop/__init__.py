"""A shop on the Django ORM, with a bug in each view."""
