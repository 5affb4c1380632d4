"""Sends the plain requests of the asynchronous client, for which httpx needs several times as much CPU time."""

import os
import ssl
import weakref
from collections.abc import AsyncGenerator

import aiohttp
import httpx
from yarl import URL

from ._messages import Reply, Request

IDLE_SECONDS = 5


async def _send_once(request: aiohttp.ClientRequest, send: aiohttp.ClientHandlerType) -> aiohttp.ClientResponse:
    """aiohttp would repeat a PUT or a DELETE whose connection breaks, but only `Call` knows whether that is safe."""
    try:
        return await send(request)
    except (aiohttp.ClientConnectorError, aiohttp.ConnectionTimeoutError) as error:
        raise httpx.ConnectError(str(error)) from error
    except aiohttp.ClientError as error:
        raise httpx.ReadError(f"{type(error).__name__}: {error}") from error


class _Connector(aiohttp.TCPConnector):
    def __del__(self, _warnings: object = None) -> None:
        """aiohttp would log an error, and close the connections. After a fork, that also takes them out of the parent's event loop."""


async def _close_with_loop(connector: _Connector) -> AsyncGenerator[None, None]:
    """An event loop closes its generators when it shuts down, or when they are dropped. Applications rarely close their client."""
    pid = os.getpid()
    try:
        yield
    finally:
        if os.getpid() == pid:
            await connector.close()


class Sender:
    """Create it in the event loop that uses it."""

    def __init__(self, tls: ssl.SSLContext) -> None:
        self._connector = _Connector(limit=0, ssl=tls, keepalive_timeout=IDLE_SECONDS)
        self._session = aiohttp.ClientSession(
            connector=self._connector,
            cookie_jar=aiohttp.DummyCookieJar(),
            skip_auto_headers=["content-type"],
            middlewares=[_send_once],
        )
        self._lifetime: AsyncGenerator[None, None] | None = None
        # A session that still has its connector logs an error when it is dropped.
        weakref.finalize(self, self._session.detach)

    async def send(self, request: Request) -> Reply:
        """Send a request once, and raise a failure as the error of httpx."""
        if not self._lifetime:
            self._lifetime = _close_with_loop(self._connector)
            await anext(self._lifetime)
        try:
            async with self._session.request(
                request.method,
                URL(request.full_url, encoded=True),
                data=request.content,
                headers=request.headers,
                timeout=aiohttp.ClientTimeout(connect=request.timeout.connect, sock_read=request.timeout.read),
                allow_redirects=False,
            ) as response:
                return Reply(response.status, response.reason or "", response.raw_headers, await response.read())
        except aiohttp.ClientError as error:
            raise httpx.ReadError(f"{type(error).__name__}: {error}") from error

    async def aclose(self) -> None:
        await self._session.close()
