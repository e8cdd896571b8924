"""Numbers for values, so that arrays and compiled code can refer to them."""

from collections.abc import Hashable


class Numbering[T: Hashable]:
    """Gives each distinct value a number, counting from 0."""

    def __init__(self) -> None:
        self.values: list[T] = []
        self._numbers: dict[T, int] = {}

    def number(self, value: T) -> int:
        """Return the number of a value; a new value gets the next one."""
        number = self._numbers.setdefault(value, len(self.values))
        if number == len(self.values):
            self.values.append(value)
        return number
