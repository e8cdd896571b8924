"""Production code. Stored searches hold the digest of this file: do not edit it."""

from attrs import frozen

from everyway import Protocol, always
from everyway.code import client, service


class Inbox:
    def __init__(self):
        self.count = 0

    def put(self):
        self.count += 1


async def greet(inbox):
    await inbox.put()
    await inbox.put()


@frozen
class Greeting(Protocol):
    def nodes(self):
        return {"client": client(greet, inbox="inbox"), "inbox": service(Inbox)}

    def promises(self):
        return [always(lambda world: world["inbox"].count <= 2, name="at most twice")]
