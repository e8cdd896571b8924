"""Two-phase commit over TCP, in which every node logs what it does: a real system to check against its model.

``python logged_commit.py FOLDER`` runs some transactions and leaves the logs of each in a folder of its own. Then
``everyway explain 2pc FOLDER/1/*.jsonl`` reports whether the model allows what happened.
"""

import asyncio
import json
import random
import sys
import time
from pathlib import Path
from typing import Any


class Node:
    """Listens on a port, sends messages to other ports, and logs each step."""

    def __init__(self, name: str, log: Path) -> None:
        self.name, self.phase = name, "initial"
        self.log = log.open("a")
        self.ports: dict[str, int] = {}

    async def listen(self) -> int:
        """Start to serve; return the port."""
        self.server = await asyncio.start_server(self.serve, "127.0.0.1")
        port: int = self.server.sockets[0].getsockname()[1]
        return port

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Handle the messages of one connection."""
        async for line in reader:
            message = json.loads(line)
            await self.receive(message["type"], message["from"])
        writer.close()

    async def receive(self, message: str, sender: str) -> None:
        """Handle a message."""

    async def send(self, to: str, message: str) -> None:
        """Send a message after a short random delay."""
        await asyncio.sleep(random.random() / 100)
        _, writer = await asyncio.open_connection("127.0.0.1", self.ports[to])
        writer.write(json.dumps({"type": message, "from": self.name}).encode() + b"\n")
        await writer.drain()
        writer.close()

    def log_event(self, event: str, **more: Any) -> None:
        """Log a step, with the node's state after it."""
        line = {"time": time.time(), "event": event, **more, "state": {"phase": self.phase}}
        print(json.dumps(line), file=self.log, flush=True)


class Coordinator(Node):
    """Asks for votes, and decides."""

    def __init__(self, name: str, log: Path, participants: list[str]) -> None:
        super().__init__(name, log)
        self.missing = set(participants)
        self.participants = participants
        self.done = asyncio.Event()

    async def begin(self) -> None:
        """Ask all participants for their votes."""
        self.phase = "waiting"
        self.log_event("ask for votes")
        await self.broadcast("prepare")

    async def receive(self, message: str, sender: str) -> None:
        """Count a vote."""
        if self.phase == "waiting":
            self.missing.discard(sender)
            if message == "no" or not self.missing:
                self.phase = "aborted" if message == "no" else "committed"
        self.log_event("receive", message=message, **{"from": sender})
        if self.phase != "waiting" and not self.done.is_set():
            self.done.set()
            await self.broadcast("commit" if self.phase == "committed" else "abort")

    async def broadcast(self, message: str) -> None:
        """Send a message to all participants."""
        await asyncio.gather(*(self.send(name, message) for name in self.participants))


class Participant(Node):
    """Votes, and does what the coordinator decides."""

    votes = ("yes", "yes", "yes", "no")

    async def receive(self, message: str, sender: str) -> None:
        """Vote, or apply the decision."""
        answer = None
        if message == "prepare" and self.phase == "initial":
            answer = random.choice(self.votes)
            self.phase = "prepared" if answer == "yes" else "aborted"
        elif message != "prepare" and self.phase in ("initial", "prepared"):
            self.phase = {"commit": "committed", "abort": "aborted"}[message]
        self.log_event("receive", message=message, **{"from": sender})
        if answer:
            await self.send(sender, answer)


async def transact(folder: Path, participant: type[Participant] = Participant) -> None:
    """Run one transaction, and write each node's log to a folder."""
    folder.mkdir(parents=True, exist_ok=True)
    names = ["P1", "P2", "P3"]
    coordinator = Coordinator("C", folder / "C.jsonl", names)
    nodes = [coordinator, *(participant(name, folder / f"{name}.jsonl") for name in names)]
    ports = {node.name: await node.listen() for node in nodes}
    for node in nodes:
        node.ports = ports
    await coordinator.begin()
    await coordinator.done.wait()
    await asyncio.sleep(0.1)  # until the decision has arrived
    for node in nodes:
        node.server.close()
        node.log.close()


if __name__ == "__main__":
    for number in range(1, 6):
        asyncio.run(transact(Path(sys.argv[1]) / str(number)))
