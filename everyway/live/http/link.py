"""The proxy for one HTTP connection to a fake. Each request is a step."""

import re
from collections.abc import Callable
from http.client import responses

import h11

from ..errors import UnsupportedError
from ..link import Client, Context, Job, Link, LinkStep
from ..search.footprint import Access, Mode
from ..text import format_bytes
from .apps import Request, Response

_FAKES = Access("services", "", Mode.EXCLUSIVE)
"""All fakes live in one process and may share state."""


class HttpLink(Link):
    """One connection to the fake named ``service``; ``call`` runs the fake."""

    def __init__(
        self,
        execution: Context,
        actor: Client,
        number: int,
        service: str,
        call: Callable[[str, Request], Response],
    ) -> None:
        super().__init__(execution, actor, number)
        self.server, self._call = service, call
        self._parser = h11.Connection(h11.SERVER)
        self._head: h11.Request | None = None
        self._body = b""

    def receive(self, data: bytes) -> None:
        """See ``Link``."""
        self._parser.receive_data(data)
        try:
            while (event := self._parser.next_event()) is not h11.NEED_DATA:
                if isinstance(event, h11.Request):
                    self._head, self._body = event, b""
                elif isinstance(event, h11.Data):
                    self._body += event.data
                elif isinstance(event, h11.EndOfMessage) and self._head is not None:
                    self.add(self._handle(self._head, self._body))
                    rest, self._parser = self._parser.trailing_data[0], h11.Connection(h11.SERVER)
                    if rest:
                        self._parser.receive_data(rest)
                else:
                    raise h11.RemoteProtocolError("it asked for another protocol")
        except h11.RemoteProtocolError as error:
            raise UnsupportedError(
                f"{self.actor.name} sent {self.server} something other than plain HTTP/1.1: {error}."
            ) from None
        if self._parser.they_are_waiting_for_100_continue:
            self.add(self._continue())

    def _continue(self) -> Job:
        self.reply(self._parser.send(h11.InformationalResponse(status_code=100, headers=[])))
        yield from ()

    def _handle(self, head: h11.Request, body: bytes) -> Job:
        request = Request(head.method.decode(), head.target.decode("latin-1"), _join_headers(head), body)
        yield LinkStep(
            f"{request.method} {self.server}{re.sub(r'[^/]*[0-9][^/]*', '?', request.path)}",
            f"{request.method} {self.server}",
            lambda: (
                f"{request.method} {self.server}{request.target} {format_bytes(body) if body else ''}".rstrip()
            ),
            head.target + body,
            is_request=True,
        )
        response = self._call(self.server, request)
        self.execution.touch([_FAKES])
        self.execution.note(
            answer=lambda: f"{response.status} {format_bytes(response.body)}".removesuffix(" ''")
        )
        self.reply(_encode(response, is_head=request.method == "HEAD"))


def _join_headers(head: h11.Request) -> dict[str, str]:
    """Return the headers, with the values of repeated ones joined as in RFC 9110, section 5.3."""
    headers: dict[str, str] = {}
    for raw_name, raw_value in head.headers:
        name, value = raw_name.decode("latin-1"), raw_value.decode("latin-1")
        separator = "; " if name == "cookie" else ", "
        headers[name] = f"{headers[name]}{separator}{value}" if name in headers else value
    return headers


def _encode(response: Response, *, is_head: bool) -> bytes:
    has_content = response.status not in (204, 304)
    length = str(len(response.body))
    lines = [f"HTTP/1.1 {response.status} {responses.get(response.status, '')}"]
    for name, value in response.headers:
        if name.lower() == "content-length":
            length = value if is_head else length
        elif name.lower() != "transfer-encoding":
            lines.append(f"{name}: {value}")
    lines += [f"content-length: {length}"] if has_content else []
    body = response.body if has_content and not is_head else b""
    return "\r\n".join([*lines, "", ""]).encode("latin-1") + body
