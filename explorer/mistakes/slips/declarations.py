"""The notices about a model's declarations. They need no search, so they hold however far a search has come."""

from everyway.language.finding import Finding
from everyway.language.transition_system import TransitionSystem

from .misspellings import misspelt_declarations
from .uncalled_methods import uncalled_methods
from .undecorated import undecorated_handlers
from .unread_settings import unread_settings


def ineffective_declarations(system: TransitionSystem) -> list[Finding]:
    """Return a notice for each attribute or method of a model that was meant to have an effect, but has none."""
    return [
        *misspelt_declarations(system),
        *undecorated_handlers(system),
        *unread_settings(system),
        *uncalled_methods(system),
    ]
