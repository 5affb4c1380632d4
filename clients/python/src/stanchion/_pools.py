"""Keeps the connections of each process and event loop apart, and lets requests wait for one.

After a fork, parent and child have the same sockets, so either could read the other's response. The child therefore gets a new pool.
It never touches the inherited one, not even to close it: a thread that no longer exists may hold its locks, and closing an asynchronous
connection would also end it for the parent.

Requests wait here and not in httpx. If one gives up in the queue of httpcore 1.0 just as it is assigned a new connection, that connection
is never opened or removed, and a few bursts use up the pool for good.
"""

import asyncio
import functools
import os
import ssl
import threading
import urllib.request
from collections.abc import Callable
from contextlib import AsyncExitStack, ExitStack
from typing import TYPE_CHECKING, Generic, TypeVar

import httpx

from . import _urllib3
from ._batches import AsyncBatcher, Batcher, Bounds
from ._enqueues import AsyncEnqueues, Enqueues

if TYPE_CHECKING:
    from . import _aiohttp

MAX_CONNECTIONS = 100
MAX_CHECKS_BYTES = 16_000
# The slots are the bound, so httpx needs none.
LIMITS = httpx.Limits(max_connections=None, max_keepalive_connections=20)
BUSY = "all connections are busy; close unfinished downloads, or raise `max_connections`"


@functools.cache
def _tls_context(_pid: int) -> ssl.SSLContext:
    """Loading the certificates takes far longer than a request, and Django under WSGI starts an event loop for each async view."""
    return httpx.create_ssl_context()


def _is_direct(url: str) -> bool:
    """Return whether the environment names no proxy for a URL. If it does, httpx sends all requests, and so only its rules apply."""
    proxies = urllib.request.getproxies()
    parsed = httpx.URL(url)
    return not (proxies.get(parsed.scheme) or proxies.get("all")) or bool(urllib.request.proxy_bypass(parsed.netloc.decode()))


def load_async_sender() -> "type[_aiohttp.Sender]":
    """Importing aiohttp takes longer than the rest of this package, and synchronous programs never need it."""
    from . import _aiohttp

    return _aiohttp.Sender


class Pool:
    def __init__(self, url: str, create_http: Callable[[], httpx.Client] | None, size: int) -> None:
        self.http = create_http() if create_http else httpx.Client(limits=LIMITS, verify=_tls_context(os.getpid()))
        self.fast = _urllib3.Sender(url, size, _tls_context(os.getpid())) if not create_http and _is_direct(url) else None
        self.batcher = Batcher(Bounds(size, MAX_CHECKS_BYTES))
        self.enqueues = Enqueues(self.fast.send, size) if self.fast else None
        self._slots = threading.Semaphore(size)

    def close(self) -> None:
        self.http.close()
        if self.fast:
            self.fast.close()

    def take_slot(self, timeout: float | None) -> ExitStack:
        """Wait for a slot, and return a stack that gives it back."""
        if not self._slots.acquire(timeout=timeout):
            raise httpx.PoolTimeout(BUSY)
        cleanup = ExitStack()
        cleanup.callback(self._slots.release)
        return cleanup


class AsyncPool:
    def __init__(self, url: str, create_http: Callable[[], httpx.AsyncClient] | None, size: int) -> None:
        self.http = create_http() if create_http else httpx.AsyncClient(limits=LIMITS, verify=_tls_context(os.getpid()))
        self.fast = load_async_sender()(_tls_context(os.getpid())) if not create_http and _is_direct(url) else None
        self.batcher = AsyncBatcher(Bounds(size, MAX_CHECKS_BYTES), self.take_slot)
        self.enqueues = AsyncEnqueues(self.fast.send, size) if self.fast else None
        self._slots = asyncio.Semaphore(size)

    async def aclose(self) -> None:
        await self.http.aclose()
        if self.fast:
            await self.fast.aclose()

    async def take_slot(self, timeout: float | None) -> AsyncExitStack:
        try:
            async with asyncio.timeout(timeout if self._slots.locked() else None):
                await self._slots.acquire()
        except TimeoutError:
            raise httpx.PoolTimeout(BUSY) from None
        cleanup = AsyncExitStack()
        cleanup.callback(self._slots.release)
        return cleanup


def check_pool_options(http: object, max_connections: int) -> None:
    if http is not None and not callable(http):
        raise TypeError("http must be a function that creates an httpx client, because each process and event loop needs its own")
    if not isinstance(max_connections, int) or max_connections < 1:
        raise ValueError("max_connections must be a whole number, and at least 1")


AnyPool = TypeVar("AnyPool", Pool, AsyncPool)
Loop = asyncio.AbstractEventLoop | None


class Pools(Generic[AnyPool]):
    """It has no lock, which a fork could copy while it is held. It uses no fork hook, which servers such as uWSGI do not call."""

    def __init__(self, create: Callable[[], AnyPool]) -> None:
        self._create: Callable[[], AnyPool] = create
        self._pools: dict[tuple[int, Loop], AnyPool] = {}

    def get(self, loop: Loop = None) -> AnyPool:
        """Return the pool of this process and the loop, which is created on first use."""
        pid = os.getpid()
        if pool := self._pools.get((pid, loop)):
            return pool
        others = self._pools.copy()
        pool = self._create()
        if any(other.http is pool.http for other in others.values()):
            raise RuntimeError("the `http` function returned the client of another event loop or process; it must create a new one")
        for other_pid, other_loop in others:
            if other_pid == pid and other_loop and other_loop.is_closed():
                self._pools.pop((pid, other_loop), None)
        return self._pools.setdefault((pid, loop), pool)

    def remove(self, loop: Loop = None) -> AnyPool | None:
        return self._pools.pop((os.getpid(), loop), None)
