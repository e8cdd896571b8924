"""An integer with more digits than Python converts to decimal text is shown in hexadecimal."""

from attrs import frozen

from everyway import Node, Protocol, check, choice, durable, never


@frozen
class Squarer(Node):
    value: int = durable(2**10_000)

    @choice
    def square(self):
        if self.value < 2**20_000:
            return self.become(value=self.value**2)


class Squares(Protocol):
    def nodes(self):
        return {"a": Squarer()}

    def promises(self):
        return [never(lambda world: world["a"].value.bit_length() > 20_000, name="huge")]


def test_a_run_with_a_huge_integer_is_drawn():
    report = check(Squares(), crashes=0, deadlock=False)
    assert "0x1000000" in repr(report.trace(report.verdicts[0]).steps[0].edits)
