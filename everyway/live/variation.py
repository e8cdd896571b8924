"""What a search keeps fixed although it differs between real runs. The audit and saved schedules can change it."""

from __future__ import annotations

from enum import StrEnum

from attrs import frozen


class Merging(StrEnum):
    """When a Lua script is one step with its loading after ``NOSCRIPT``."""

    IF_ALONE = "if alone"
    """Unless its actor has another request pending, which would reach the server during the loading."""
    ALWAYS = "always"
    """As on a server that has the script already. Schedules that 0.4 saved assume this."""
    NEVER = "never"
    """Idle waits are separate steps too. Schedules that 0.3 saved assume this."""


@frozen
class Variation:
    """The defaults are those of the search."""

    merging: Merging = Merging.IF_ALONE
    seed: int = 0
    """Selects the random numbers of the actors and of their sessions."""
    shift: int = 0
    """Selects other values of PostgreSQL's sequences. A check may rely on these, so only ``serial/`` changes them."""
