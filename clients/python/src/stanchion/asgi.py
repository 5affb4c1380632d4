"""Rate limits for ASGI applications, such as those of FastAPI, Starlette and Django."""

import hashlib
import inspect
import ipaddress
import logging
import os
import re
from collections import Counter
from collections.abc import Awaitable, Callable, MutableMapping
from contextlib import suppress
from typing import Any

import httpx

from ._client import AsyncStanchion
from ._errors import ProblemError, QuotaExceededError, StanchionError, is_outage
from ._transport import encode, headers_of, required_field
from .types import CheckInput

__all__ = ["RateLimitMiddleware", "client_address"]

Scope = MutableMapping[str, Any]
Message = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]
Headers = list[tuple[bytes, bytes]]

# A request does not fail open if this many checks of its bucket key were already waiting.
MAX_WAITING = 10

logger = logging.getLogger(__name__)


class RateLimitMiddleware:
    """Responds with 429 once a limit is exhausted, and adds the `RateLimit` headers to other responses. WebSockets are not limited.

    A mistake, such as an unknown limit or an invalid API key, raises its error even with `fail_open`. In the scope that `key`, `cost` and
    `applies` get, `path` is written like your routes, without the `root_path` under which the application is served.

    Args:
        limit: Name of the limit on the server.
        key: Returns the bucket key of a request, such as a customer's id or `client_address`. All requests without one share a bucket.
        cost: Returns the number of tokens that a request takes; default 1.
        applies: Returns whether a request is limited; by default all are. Use it to leave out health checks.
        fail_open: Whether requests pass while Stanchion is unavailable. By default they get 503, and during a flood they always do.
        timeout: Timeout in seconds for a free connection of the client, and then for the check, which is not retried.
    """

    def __init__(
        self,
        app: Callable[[Scope, Receive, Send], Awaitable[None]],
        stanchion: AsyncStanchion,
        *,
        limit: str,
        key: Callable[[Scope], str | None | Awaitable[str | None]],
        cost: Callable[[Scope], int] = lambda scope: 1,
        applies: Callable[[Scope], bool] = lambda scope: True,
        fail_open: bool = False,
        timeout: float = 1,
    ) -> None:
        self._app, self._stanchion = app, stanchion
        self._limit, self._key, self._cost, self._applies = limit, key, cost, applies
        self._fail_open, self._timeout = fail_open, timeout
        # Number of unfinished checks for each process and bucket key. Those that a child inherits from its parent never finish.
        self._waiting: Counter[tuple[int, str]] = Counter()
        self._decisions = 0

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] != "http" or not self._applies(request := _without_root_path(scope)):
            return await self._app(scope, receive, send)
        returned = self._key(request)
        key = _bucket_key(await returned if inspect.isawaitable(returned) else returned)
        check: CheckInput = {"limit": self._limit, "key": key, "cost": self._cost(request)}
        bucket = (os.getpid(), key)
        ahead, decisions_before = self._waiting[bucket], self._decisions
        try:
            headers = await self._check(bucket, check)
            self._decisions += 1
        except StanchionError as error:
            if isinstance(error, QuotaExceededError) and self._limit in error.limits:
                self._decisions += 1
                return await _refuse(send, 429, "Too Many Requests", _copied(error.headers))
            if not is_outage(error):
                raise
            logger.warning("cannot check the limit %s: %s", self._limit, error)
            # A flood makes checks fail too, because Stanchion sheds them or they time out in this process. It must not turn the limit off.
            is_shed = isinstance(error, ProblemError) and (error.status == 429 or error.type == "overloaded")
            is_flood = is_shed or self._decisions > decisions_before or ahead >= MAX_WAITING
            if not self._fail_open or is_flood:
                return await _refuse(send, 503, "Service Unavailable", [(b"retry-after", b"1")])
            headers = []

        async def send_with_headers(message: Message) -> None:
            if message["type"] == "http.response.start":
                message = {**message, "headers": [*message.get("headers", []), *headers]}
            await send(message)

        await self._app(scope, receive, send_with_headers)

    async def _check(self, bucket: tuple[int, str], check: CheckInput) -> Headers:
        self._waiting[bucket] += 1
        try:
            decision = await self._stanchion.check_limits(check, enforce="true", max_retries=0, timeout=self._timeout)
            required_field(decision, "allowed", bool)
            return _copied(headers_of(decision))
        finally:
            self._waiting[bucket] -= 1
            if not self._waiting[bucket]:
                del self._waiting[bucket]


def client_address(scope: Scope, *, proxies: int, ipv6_prefix: int = 64) -> str | None:
    """Return a bucket key that a visitor cannot choose: their IPv4 address or IPv6 network, or `None` if it is unknown.

    Args:
        proxies: Number of your proxies that append to `X-Forwarded-For`, or 0 if visitors connect directly. Nobody must be able to
            bypass them.
        ipv6_prefix: Length of the IPv6 network that counts as one visitor, from 1 to 64.
    """
    if proxies < 0:
        raise ValueError("proxies must be at least 0")
    if not 1 <= ipv6_prefix <= 64:
        raise ValueError("ipv6_prefix must be from 1 to 64")
    # Some proxies add the port, which changes with each connection.
    host = re.sub(r"^\[(.*)](?::\d+)?$|^([\d.]+):\d+$", r"\1\2", _sender(scope, proxies))
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        return None
    if isinstance(address, ipaddress.IPv4Address):
        return str(address)
    if address.ipv4_mapped:
        return str(address.ipv4_mapped)
    # With 6to4, each IPv4 address owns a /48.
    length = min(ipv6_prefix, 48) if address.sixtofour else ipv6_prefix
    return str(ipaddress.IPv6Network((int(address), length), strict=False))


def _sender(scope: Scope, proxies: int) -> str:
    forwarded = _header(scope, b"x-forwarded-for")
    if proxies == 0:
        peer, port = scope.get("client") or ("", 0)
        # A server such as uvicorn may have replaced the peer with an address from the header. It then replaces the port too.
        return "" if peer in forwarded and port in _forwarded_ports(scope) else peer
    # Each proxy appends the address that it sees. Whatever comes before these entries is from the visitor.
    entries = forwarded.split(",")
    return entries[-proxies].strip() if proxies <= len(entries) else ""


def _forwarded_ports(scope: Scope) -> set[int]:
    """Return each port that a server could take from the headers. It uses 0 if they have none."""
    ports = {0}
    for entry in _header(scope, b"x-forwarded-for", b"x-forwarded-port").split(","):
        # Servers parse it with `int` too, which accepts spellings such as `+8_0`.
        with suppress(ValueError):
            ports.add(int(entry.strip().rpartition(":")[2]))
    return ports


def _header(scope: Scope, *names: bytes) -> str:
    return b",".join(value for name, value in scope["headers"] if name.lower() in names).decode("latin-1")


def _without_root_path(scope: Scope) -> Scope:
    """Some servers put `root_path` in front of `path`, and routers remove it again."""
    root, path = scope.get("root_path", ""), scope["path"]
    return {**scope, "path": path.removeprefix(root)} if root and f"{path}/".startswith(f"{root}/") else scope


def _bucket_key(key: object) -> str:
    """Hash a key that the server would reject, because a visitor may control it."""
    if not isinstance(key, str | None):
        raise TypeError(f"the option `key` must return a string or None, not {type(key).__name__}")
    encoded = (key or "").encode(errors="replace")
    is_valid = 0 < len(encoded) <= 256 and b"\0" not in encoded
    return encoded.decode() if is_valid else hashlib.sha256(encoded).hexdigest()


def _copied(headers: httpx.Headers) -> Headers:
    return [(name.encode(), headers[name].encode()) for name in ("ratelimit", "ratelimit-policy", "retry-after") if name in headers]


async def _refuse(send: Send, status: int, title: str, headers: Headers) -> None:
    body = encode({"type": "about:blank", "title": title, "status": status})
    headers = [*headers, (b"content-type", b"application/problem+json"), (b"content-length", b"%d" % len(body))]
    await send({"type": "http.response.start", "status": status, "headers": headers})
    await send({"type": "http.response.body", "body": body})
