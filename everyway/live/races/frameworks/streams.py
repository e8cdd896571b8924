"""Notices writes in the body of a streamed response, which the client reads after the request has been recorded."""

from collections.abc import AsyncIterable, AsyncIterator, Iterable, Iterator

from .request import Exchange, Listener


class WatchedStream:
    """Stands for the iterable of a response, and keeps the ``close`` that WSGI requires."""

    def __init__(self, chunks: Iterable[bytes], exchange: Exchange, listener: Listener) -> None:
        self._chunks, self._exchange, self._listener = chunks, exchange, listener
        self._iterator: Iterator[bytes] | None = None

    def __iter__(self) -> WatchedStream:
        return self

    def __next__(self) -> bytes:
        with self._listener.watching_chunk(self._exchange):
            if self._iterator is None:
                self._iterator = iter(self._chunks)
            return next(self._iterator)

    def close(self) -> None:
        """Close the original."""
        if close := getattr(self._chunks, "close", None):
            close()


async def watch_async_stream(
    chunks: AsyncIterable[bytes], exchange: Exchange, listener: Listener
) -> AsyncIterator[bytes]:
    """Yield the chunks of an async response."""
    iterator = aiter(chunks)
    while True:
        with listener.watching_chunk(exchange):
            try:
                chunk = await anext(iterator)
            except StopAsyncIteration:
                return
        yield chunk
