"""Lets a download keep its connection and its slot until it is read, closed or dropped.

The garbage collector can find a dropped download at any point, even while its thread holds a lock of the pool. The cleanup therefore runs
in another thread or task.
"""

import _thread
import asyncio
import os
import weakref
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import AsyncExitStack, ExitStack

import httpx


class Body(httpx.SyncByteStream):
    def __init__(self, response: httpx.Response, cleanup: ExitStack) -> None:
        self._response = response
        self._cleanup = cleanup
        # `threading.Thread` takes locks of its own.
        self._cancel_finalizer = _when_dropped(self, lambda: _thread.start_new_thread(cleanup.close, ()))

    def __iter__(self) -> Iterator[bytes]:
        try:
            yield from self._response.iter_raw()
        except Exception:
            self.close()
            raise

    def close(self) -> None:
        self._cancel_finalizer()
        self._cleanup.close()


class AsyncBody(httpx.AsyncByteStream):
    def __init__(self, response: httpx.Response, cleanup: AsyncExitStack) -> None:
        loop = asyncio.get_running_loop()

        def close_soon() -> None:
            if not loop.is_closed():
                loop.call_soon_threadsafe(lambda: loop.create_task(cleanup.aclose()))

        self._response = response
        self._cleanup = cleanup
        self._cancel_finalizer = _when_dropped(self, close_soon)

    async def __aiter__(self) -> AsyncIterator[bytes]:
        try:
            async for chunk in self._response.aiter_raw():
                yield chunk
        except (Exception, asyncio.CancelledError):
            await self.aclose()
            raise

    async def aclose(self) -> None:
        self._cancel_finalizer()
        await self._cleanup.aclose()


def with_body(response: httpx.Response, body: Body | AsyncBody) -> httpx.Response:
    """Return a copy for the caller to drop. The original stays alive, because the cleanup refers to it."""
    return httpx.Response(
        response.status_code,
        headers=response.headers,
        stream=body,
        request=response.request,
        extensions=response.extensions,
        history=response.history,
    )


def _when_dropped(body: object, close: Callable[[], object]) -> Callable[[], object]:
    """Call `close` once nothing refers to the body, except in a forked child. Return a function that cancels this."""
    pid = os.getpid()
    finalizer = weakref.finalize(body, lambda: close() if os.getpid() == pid else None)
    finalizer.atexit = False
    return finalizer.detach
