"""Deep, narrow state spaces for ``cliffs.py``: tens of thousands of levels, with one or two states each."""
# ruff: noqa: D102

from __future__ import annotations

from typing import Any

from attrs import frozen

from everyway import Message, Node, Process, Protocol, Shared, action, always, choice, durable, on

TOP = 100_000
ROUNDS = 10_000


class Counter(Shared):
    """One variable counts up."""

    def variables(self) -> dict[str, Any]:
        return {"x": 0}

    @action
    def count(self, now: Any) -> None:
        if now.x < TOP:
            now.x += 1

    def promises(self) -> list[Any]:
        return [always(lambda state: state.x <= TOP, name="bounded")]


class Chase(Shared):
    """One counter follows another."""

    def variables(self) -> dict[str, Any]:
        return {"x": 0, "y": 0}

    @action
    def lead(self, now: Any) -> None:
        if now.x < min(ROUNDS, now.y + 2):
            now.x += 1

    @action
    def follow(self, now: Any) -> None:
        if now.y < now.x:
            now.y += 1

    def promises(self) -> list[Any]:
        return [always(lambda state: state.y <= state.x, name="behind")]


@frozen
class Ball(Message):
    """A counter in a message."""

    number: int


@frozen
class Player(Node):
    """Returns the ball with the next number."""

    seen: int = durable(0)

    @choice
    def serve(self) -> Any:
        return self.become(seen=1).send("B", Ball(2)) if self.id == "A" and not self.seen else None

    @on(Ball)
    def hit(self, ball: Ball, sender: str) -> Any:
        after = self.become(seen=ball.number)
        return after.send(sender, Ball(ball.number + 1)) if ball.number < ROUNDS else after


@frozen
class Caller(Process):
    """A asks B for the next number."""

    seen: int = durable(0)

    @choice
    def ask(self) -> Any:
        is_due = self.id == "A" and not self.calls and self.seen < ROUNDS // 3
        return self.call("B", Ball(self.seen)) if is_due else None

    @on(Ball)
    def receive(self, ball: Ball) -> Any:
        return self.become(seen=ball.number) if self.id == "A" else self.answer(Ball(ball.number + 1))


class PingPong(Protocol):
    """Two nodes pass a counter back and forth."""

    def nodes(self) -> dict[str, Node]:
        return {"A": Player(), "B": Player()}

    def promises(self) -> list[Any]:
        return [always(lambda world: world["A"].seen <= ROUNDS, name="bounded")]


class Calls(PingPong):
    """The same with calls."""

    def nodes(self) -> dict[str, Node]:
        return {"A": Caller(), "B": Caller()}
