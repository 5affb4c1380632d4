"""Lets concurrent enqueues share a request.

This happens below the retries: each attempt of a call gets the response that it would have got on its own. So its timeout, its errors and
its idempotency key work as for any other call.
"""

import dataclasses
import json
import sys
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import AsyncExitStack, contextmanager

import httpx

from ._batches import AsyncBatcher, Batcher, Bounds
from ._errors import NetworkError, UnknownOutcomeError
from ._messages import Reply, Request

# A proxy may allow only smaller bodies, or only the routes that it knows.
REFUSES_BATCH = (400, 403, 404, 405, 413)
SLOW_SECONDS = 0.25
MAX_BYTES = 256_000
# aiohttp has no timeout for sending, so the jobs and their idempotency keys must fit into the socket's buffer.
MAX_ASYNC_BYTES = 48_000


class Enqueue:
    """A request of `POST /v1/jobs` as an item of a batch."""

    def __init__(self, request: Request, is_unique: bool) -> None:
        self.request = request
        self.shared_headers = request.headers.copy()
        key = self.shared_headers.pop("idempotency-key")
        trace = self.shared_headers.pop("traceparent", None)
        ambient_trace = None if trace else _active_traceparent()
        self.fields = {"idempotency_key": key, "traceparent": trace or ambient_trace}
        self.keeps_trace_alone = not ambient_trace
        # A unique job can wait for an application's transaction, which must not delay the others.
        self.group = repr((self.shared_headers, is_unique, request.timeout.connect))
        self.timeout = request.timeout.read or float("inf")

    def __len__(self) -> int:
        return len(self.request.content or b"")

    def item(self) -> bytes:
        return b'{"job":%b,%b' % (self.request.content or b"null", json.dumps(self.fields)[1:].encode())


def _active_traceparent() -> str | None:
    """Instrumentation would give a request the trace of whichever call happens to send it."""
    carrier: dict[str, str] = {}
    if propagate := sys.modules.get("opentelemetry.propagate"):
        propagate.inject(carrier)
    return carrier.get("traceparent")


def _batch_request(enqueues: list[Enqueue]) -> Request | None:
    """Return the request for a batch, or `None` for a single call that can send its own."""
    first = enqueues[0]
    if len(enqueues) == 1 and first.keeps_trace_alone:
        return None
    content = b'{"items":[%b]}' % b",".join(enqueue.item() for enqueue in enqueues)
    return dataclasses.replace(first.request, url=f"{first.request.url}/batch", headers=first.shared_headers, content=content)


def _replies(batch: Reply, count: int) -> Sequence[Reply | None]:
    """Return a reply for each call, or `None` if it must send its own request."""
    if batch.status in REFUSES_BATCH:
        return [None] * count
    if batch.status != 200:
        return [batch] * count
    shared = dict(httpx.Headers(batch.raw_headers))
    try:
        replies = []
        for _, result in zip(range(count), json.loads(batch.content)["results"], strict=True):
            body = result["body"] if result["status"] < 400 else {**result["body"], "instance": shared.get("x-request-id")}
            replies.append(Reply(result["status"], "", list((shared | result["headers"]).items()), json.dumps(body).encode()))
    except (LookupError, TypeError) as error:
        raise ValueError("the response does not come from Stanchion") from error
    return replies


@contextmanager
def _as_failed_attempt() -> Iterator[None]:
    """The batcher's own errors would end the call without a retry, and without regard to earlier attempts."""
    try:
        yield
    except NetworkError as error:
        raise httpx.PoolTimeout(str(error)) from error
    except UnknownOutcomeError as error:
        raise httpx.ReadError(str(error)) from error


class Enqueues:
    def __init__(self, send: Callable[[Request], Reply], max_requests: int) -> None:
        self._send = send
        self._batcher = Batcher(Bounds(max_requests, MAX_BYTES, SLOW_SECONDS))

    def send(self, enqueue: Enqueue) -> Reply:
        with _as_failed_attempt():
            reply = self._batcher.call(enqueue.group, enqueue, enqueue.timeout, self._send_together)
        return reply or self._send(enqueue.request)

    def _send_together(self, enqueues: list[Enqueue]) -> Sequence[Reply | None]:
        if batch := _batch_request(enqueues):
            return _replies(self._send(batch), len(enqueues))
        return [self._send(enqueues[0].request)]


async def _no_slot(_timeout: float) -> AsyncExitStack:
    """Each call already has a slot of the pool."""
    return AsyncExitStack()


class AsyncEnqueues:
    def __init__(self, send: Callable[[Request], Awaitable[Reply]], max_requests: int) -> None:
        self._send = send
        self._batcher = AsyncBatcher(Bounds(max_requests, MAX_ASYNC_BYTES, SLOW_SECONDS), _no_slot)

    async def send(self, enqueue: Enqueue) -> Reply:
        with _as_failed_attempt():
            reply = await self._batcher.call(enqueue.group, enqueue, enqueue.timeout, self._send_together)
        return reply or await self._send(enqueue.request)

    async def _send_together(self, enqueues: list[Enqueue], _slot: AsyncExitStack) -> Sequence[Reply | None]:
        if batch := _batch_request(enqueues):
            return _replies(await self._send(batch), len(enqueues))
        return [await self._send(enqueues[0].request)]
