"""Explains a slow search: names the part of the state that takes very many values, and says what to do.

The table engine calls the model for each value of a part, and looks up everything else. So it is slow when a part has
nearly as many values as there are states.
"""

from attrs import frozen

MIN_VALUES = 1_000
"""A part with fewer values is no bottleneck."""
MAX_STATES_PER_VALUE = 100
"""With more states per value, the calls of the model take a small share of the time."""

SHRINK_NODE = "store only what the model reads, or limit a field with --bound. Nothing beyond that is checked"
SHRINK_VARIABLE = (
    "split a collection with each(), store only what the model reads, or limit it with --bound. Nothing beyond "
    "that is checked"
)
BOUND_MESSAGES = (
    "send fewer kinds of messages, or use --bound messages=3. Runs with more in flight are then not checked"
)
RESTRICT_PARTITIONS = (
    "name the nodes that may be cut off, as in --partitions 1:NAME. Other partitions are then not checked"
)


@frozen
class Bottleneck:
    """A part of the state whose many values make a search slow."""

    part: str
    values: int
    """Number of distinct values of the part."""
    advice: str

    @property
    def is_link(self) -> bool:
        """Whether the part is the messages between two nodes."""
        return self.advice == BOUND_MESSAGES

    def __str__(self) -> str:
        return f"the search is slow because of {self.values:,} distinct values of {self.part}: {self.advice}"


def is_bottleneck(values: int, states: int) -> bool:
    """Return whether a part with this many values dominates the time of a search with this many states."""
    return values >= MIN_VALUES and states <= MAX_STATES_PER_VALUE * values
