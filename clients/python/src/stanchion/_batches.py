"""Sends concurrent calls in one request.

A request costs far more than an item in it. So only two requests of a group are on their way at a time, and the calls that arrive meanwhile
leave together in the next one. No timer waits for more calls: the first request leaves at once, and the second as soon as it is as large
as the first.

`Group` makes the decisions without I/O. Waiting calls need no timers, because each request ends within the timeout and then takes the next.
"""

import asyncio
import concurrent.futures
import math
import threading
import time
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence, Sized
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass, field
from typing import Any, TypeVar, cast

import httpx

from ._errors import NetworkError, UnknownOutcomeError

# With two, the server works on one request while we gather the next.
USUAL_REQUESTS = 2
# The most items that the bulk routes accept.
MAX_ITEMS = 100
# Bounds the time for which a busy event loop keeps a request back.
MAX_GATHERINGS = 3

Item = TypeVar("Item", bound=Sized)
Result = TypeVar("Result")
# The name of a group, and the timeout of its calls.
GroupKey = tuple[str, float]


@dataclass(frozen=True)
class Bounds:
    max_requests: int
    """Bounds the requests of a group. It sends more than two only if they are full or slow."""
    max_bytes: int
    """A larger item travels alone, so that it cannot make the request too large for the others."""
    slow_seconds: float = math.inf
    """Time after which calls no longer wait for a request, so that a dead connection does not hold them up."""


@dataclass(slots=True)
class Waiting:
    item: Any
    timeout: float
    """The time for which the call waits for its turn."""
    future: asyncio.Future[Any] | concurrent.futures.Future[Any]
    since: float = field(default_factory=time.monotonic)
    is_taken: bool = False


class Group:
    def __init__(self, bounds: Bounds) -> None:
        self.waiting: deque[Waiting] = deque()
        self.requests = 0
        self._bounds = bounds
        self._last_size = 0

    def may_send(self) -> bool:
        return self.requests < self._bounds.max_requests and self.is_worth_a_request(self.requests)

    def is_worth_a_request(self, others: int) -> bool:
        """A second request must be as large as the one before, so that batches do not keep shrinking. Further ones must be full."""
        if others == 0 or len(self.waiting) >= (self._last_size if others < USUAL_REQUESTS else MAX_ITEMS):
            return True
        return bool(self.waiting) and time.monotonic() - self.waiting[0].since >= self._bounds.slow_seconds

    def is_idle(self) -> bool:
        return not self.waiting and self.requests == 0

    def drop_expired(self) -> None:
        now = time.monotonic()
        while self.waiting and self.waiting[0].since + self.waiting[0].timeout <= now:
            fail([self.waiting.popleft()], NetworkError("earlier requests got no response in time, so this one was not sent"))

    def take(self) -> list[Waiting]:
        """Remove the calls of the next request, without those whose callers have given up."""
        self.drop_expired()
        batch: list[Waiting] = []
        size = 0
        while self.waiting and len(batch) < MAX_ITEMS and (not batch or size + len(self.waiting[0].item) <= self._bounds.max_bytes):
            call = self.waiting.popleft()
            if not call.future.done():
                call.is_taken = True
                size += len(call.item)
                batch.append(call)
        self._last_size = len(batch) or self._last_size
        return batch


def resolve(batch: list[Waiting], results: Sequence[object]) -> None:
    for call, result in zip(batch, results, strict=True):
        if not call.future.done():
            call.future.set_result(result)


def fail(batch: list[Waiting], cause: BaseException) -> None:
    """An interruption of the thread or task that sends is an ordinary error for the other callers."""
    error = cause if isinstance(cause, Exception) else UnknownOutcomeError(f"the request was interrupted by {type(cause).__name__}")
    for call in batch:
        if not call.future.done():
            call.future.set_exception(error)


class Batcher:
    """One of the waiting threads sends the request for all of them."""

    def __init__(self, bounds: Bounds) -> None:
        self._bounds = bounds
        self._groups: dict[GroupKey, Group] = {}
        self._changed = threading.Condition()

    def call(self, name: str, item: Item, timeout: float, send: Callable[[list[Item]], Sequence[Result]]) -> Result:
        """Send an item with others of the same group name and timeout. `send` returns one result for each item."""
        key = (name, timeout)
        call = Waiting(item, timeout, concurrent.futures.Future())
        with self._changed:
            group = self._groups.get(key) or self._groups.setdefault(key, Group(self._bounds))
            group.waiting.append(call)
        try:
            while batch := self._wait(group, call):
                self._send(group, batch, send)
            return cast(Result, call.future.result())
        finally:
            with self._changed:
                call.future.cancel()
                if group.is_idle() and self._groups.get(key) is group:
                    del self._groups[key]

    def _wait(self, group: Group, call: Waiting) -> list[Waiting]:
        """Return a batch that this thread must send, or nothing once its own call has ended."""
        with self._changed:
            while not call.future.done():
                if call.is_taken or not group.may_send():
                    self._changed.wait(min(self._bounds.slow_seconds, threading.TIMEOUT_MAX))
                elif batch := group.take():
                    group.requests += 1
                    return batch
        return []

    def _send(self, group: Group, batch: list[Waiting], send: Callable[[list[Any]], Sequence[object]]) -> None:
        try:
            results = send([call.item for call in batch])
            with self._changed:
                resolve(batch, results)
        except BaseException as error:
            with self._changed:
                fail(batch, error)
            if not isinstance(error, Exception):
                raise
        finally:
            with self._changed:
                group.requests -= 1
                group.drop_expired()
                self._changed.notify_all()


@asynccontextmanager
async def _while_awaited(batch: list[Waiting]) -> AsyncIterator[None]:
    """End the block with `TimeoutError` once all callers have given up."""
    is_running = True

    def watch(_: object = None) -> None:
        if not is_running:
            return
        if pending := next((call.future for call in batch if not call.future.done()), None):
            pending.add_done_callback(watch)
        else:
            limit.reschedule(0)

    async with asyncio.timeout(None) as limit:
        watch()
        try:
            yield
        finally:
            is_running = False


async def _gather(group: Group) -> None:
    """Let the event loop handle the input that has already arrived, as long as that adds calls.

    A server needs two turns of the loop to get from a visitor's request to its call.
    """
    for _ in range(MAX_GATHERINGS):
        count = len(group.waiting)
        await asyncio.sleep(0)
        await asyncio.sleep(0)
        if len(group.waiting) == count or len(group.waiting) >= MAX_ITEMS:
            return


AsyncSend = Callable[[list[Item], AsyncExitStack], Awaitable[Sequence[Result]]]


class AsyncBatcher:
    """Tasks of its own send the requests, so that a canceled caller does not affect the others."""

    def __init__(self, bounds: Bounds, take_slot: Callable[[float], Awaitable[AsyncExitStack]]) -> None:
        self._bounds = bounds
        self._take_slot = take_slot
        self._groups: dict[GroupKey, Group] = {}
        # The event loop keeps only weak references.
        self._tasks: set[asyncio.Task[None]] = set()

    def call(self, name: str, item: Item, timeout: float, send: AsyncSend[Item, Result]) -> Awaitable[Result]:
        """Like `Batcher.call`. `send` also gets the slot for its request."""
        key = (name, timeout)
        group = self._groups.get(key) or self._groups.setdefault(key, Group(self._bounds))
        future: asyncio.Future[Result] = asyncio.get_running_loop().create_future()
        group.waiting.append(Waiting(item, timeout, future))
        self._start_if_due(key, group, send)
        if self._bounds.slow_seconds < math.inf:
            # An event loop can run a timer a millisecond early.
            timer = future.get_loop().call_later(self._bounds.slow_seconds + 0.01, self._start_if_due, key, group, send)
            future.add_done_callback(lambda _: timer.cancel())
        return future

    def _start_if_due(self, key: GroupKey, group: Group, send: AsyncSend[Any, object]) -> None:
        if group.waiting and self._groups.get(key) is group and group.may_send():
            group.requests += 1
            task = asyncio.create_task(self._drain(key, group, send))
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)

    async def _drain(self, key: GroupKey, group: Group, send: AsyncSend[Any, object]) -> None:
        try:
            while group.waiting and group.is_worth_a_request(group.requests - 1):
                await _gather(group)
                await self._send_next(group, key[1], send)
        finally:
            group.requests -= 1
            if group.requests == 0:
                fail(list(group.waiting), NetworkError("the event loop is shutting down"))
                del self._groups[key]

    async def _send_next(self, group: Group, timeout: float, send: AsyncSend[Any, object]) -> None:
        # The slot comes first, because callers can give up while we wait for it.
        try:
            slot = await self._take_slot(timeout)
        except httpx.PoolTimeout:
            return group.drop_expired()
        async with slot:
            batch = group.take()
            try:
                if batch:
                    async with _while_awaited(batch):
                        results = await send([call.item for call in batch], slot)
                    resolve(batch, results)
            except BaseException as error:
                fail(batch, error)
                if not isinstance(error, Exception):
                    raise
