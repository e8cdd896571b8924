"""Intercepts requests where they enter an application, below all test clients, and sends them again in an actor."""

from functools import partial

from ..importing import when_imported
from . import django, django_views, flask, starlette
from .request import Listener

_HOOKS = {
    "django.core.handlers.base": django.hook,
    "django.test.client": django_views.hook,
    "flask.app": flask.hook,
    "starlette.applications": starlette.hook,
}


def hook_frameworks(listener: Listener) -> None:
    """Report the requests of every framework that the project imports."""
    for name, hook in _HOOKS.items():
        when_imported(name, partial(hook, listener=listener))
