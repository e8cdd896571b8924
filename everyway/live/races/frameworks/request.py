"""What the frameworks have in common."""

import json
import re
import traceback
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager
from typing import Any, Protocol

from attrs import define, field, frozen

from everyway.live.actors.source_lines import innermost_user_line
from everyway.support.naming import truncate

FIRST_REFUSAL, SERVER_ERROR = 400, 500
MAX_ERROR_CHARACTERS = 200
MAX_BODY_BYTES = 1 << 18
_WORD = re.compile(r"[\w-]+")
_DELETION = re.compile(
    r"(?i)delete|remove|destroy|revoke|log.?out|sign.?out|discard|reject|decline|disconnect|disable"
    r"|(?-i:(?<![a-z])(leave|clear)|Leave|Clear)(?-i:(?![a-z]))"
    r"|(?<![a-z])un(follow|like|subscribe|favou?rite|link|block|star|watch|vote|assign|register|pin)"
)


@frozen(repr=False)
class Answer:
    """How an application answered a request."""

    status: int
    error: str = ""
    """The exception that it did not handle, with its line."""
    marks: frozenset[str] = frozenset()
    """The cookies that it sets, and the parts of its body or of the target of its redirect.

    The parts of JSON are its values with their places, and those of other text are its words.
    """

    @classmethod
    def of_response(
        cls, status: int, body: bytes, headers: Iterable[tuple[str, str]] = (), sent: str = ""
    ) -> Answer:
        """Return the answer with a body and headers. ``sent`` has the text of the request's headers."""
        is_redirect = status // 100 == 3
        marks = set() if is_redirect else _split_body(body)
        for header, value in headers:
            if header.lower() == "location" and is_redirect:
                marks.update(f"'{word}' in its target" for word in _WORD.findall(value))
            elif header.lower() == "set-cookie":  # a login, or a message for the next page
                cookie = value.partition(";")[0]
                if cookie not in sent:  # else it is only renewed
                    marks.update((f"the cookie {cookie.partition('=')[0]}", f"the cookie {cookie}"))
        return cls(status, marks=frozenset(marks))

    @classmethod
    def of_error(cls, error: BaseException) -> Answer:
        """Return what a server answers if the application raises an exception."""
        while isinstance(error, BaseExceptionGroup):
            error = error.exceptions[0]
        line = innermost_user_line(reversed(list(traceback.walk_tb(error.__traceback__))))
        text = truncate(str(error).partition("\n")[0], MAX_ERROR_CHARACTERS)
        return cls(
            SERVER_ERROR, f"{type(error).__name__}{' at ' * bool(line)}{line}: {text}".removesuffix(": ")
        )

    def __repr__(self) -> str:
        return str(self.status)

    __str__ = __repr__


def _split_body(body: bytes) -> set[str]:
    text = body[:MAX_BODY_BYTES].decode(errors="replace")
    try:
        return set(_list_values("", json.loads(text)))
    except ValueError, RecursionError:
        return {f"'{word}'" for word in _WORD.findall(text)}


def _list_values(place: str, value: Any) -> Iterator[str]:
    if isinstance(value, (dict, list)) and value:
        for key, part in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _list_values(f"{place}.{key}".lstrip("."), part)
    else:
        yield f"{place} = {json.dumps(value)}".removeprefix(" = ")


@define
class Exchange:
    """The plain data of a request. Some of it is known only after the fork, and is then sent there."""

    method: str
    path: str
    query: str
    body: bytes = b""
    credentials: str = ""
    route: str = ""
    """The path with a placeholder for each parameter."""
    status: int = SERVER_ERROR
    templates: list[str] = field(factory=list)

    @property
    def name(self) -> str:
        """Such as ``POST /orders/{id}``."""
        return f"{self.method} {self.route or self.path}"

    @property
    def is_deletion(self) -> bool:
        """Whether its method or route says that its purpose is to remove something."""
        return _DELETION.search(self.name) is not None

    @classmethod
    def of_environ(cls, environ: Mapping[str, Any], body: bytes) -> Exchange:
        """Return the data of a WSGI request."""
        names = ("REQUEST_METHOD", "PATH_INFO", "QUERY_STRING")
        method, path, query = (str(environ.get(name, "")) for name in names)
        headers = sorted((name, str(value)) for name, value in environ.items() if name.startswith("HTTP_"))
        return cls(method, path, query, body, repr(headers))


class RecordedRequest:
    """A request of a test, which can be sent again."""

    exchange: Exchange
    is_request = True
    """False once it has turned out to be a call of something other than a view."""
    obstacle = ""
    """Why everyway cannot send it again, if it cannot."""

    def finish(self) -> None:
        """In the test, complete ``exchange`` after the application has answered."""

    def warm_up(self) -> None:
        """Before the actors are forked, do the work that each of them would repeat."""

    def send(self) -> Answer:
        """In an actor, send the request."""
        raise NotImplementedError


class UnreadableRequest(RecordedRequest):
    """A request that could not be copied. It is listed as not raced if it writes."""

    obstacle = "its body cannot be read"

    def __init__(self, environ: Mapping[str, Any]) -> None:
        self.exchange = Exchange.of_environ(environ, b"")


class Listener(Protocol):
    """Is told of the requests."""

    @property
    def is_listening(self) -> bool:
        """Whether a request that begins now is of interest."""

    def watching(self, request: RecordedRequest) -> AbstractContextManager[None]:
        """Return the context in which the application handles a request."""

    def watching_chunk(self, exchange: Exchange) -> AbstractContextManager[None]:
        """Return the context in which the application produces a part of a streamed response."""

    def note_unseen(self, name: str, reason: str) -> None:
        """List requests that cannot be watched as not raced."""

    def after_each_test(self, function: Callable[[], None]) -> None:
        """Have a function called when a test has ended."""
