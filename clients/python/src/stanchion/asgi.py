"""Rate limits for ASGI applications, such as those of FastAPI, Starlette and Django."""

import hashlib
import inspect
import ipaddress
import logging
import re
from collections.abc import Awaitable, Callable, Mapping, MutableMapping, Sequence
from contextlib import suppress
from typing import Any, NotRequired, TypedDict

from ._checks import check_in_bulk_async
from ._client import AsyncStanchion
from ._errors import ProblemError, StanchionError, is_outage
from ._outage import Outage
from ._transport import MAX_TIMEOUT_SECONDS, encode
from .types import LimitDecision

__all__ = ["QuotaPlan", "RateLimitMiddleware", "client_address"]

Scope = MutableMapping[str, Any]
Message = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]
App = Callable[[Scope, Receive, Send], Awaitable[None]]

# A visitor may control the cost, and the server would reject a much larger number as a mistake.
MAX_COST = 2**53
NAT64 = ipaddress.IPv6Network("64:ff9b::/96")

logger = logging.getLogger(__name__)


class QuotaPlan(TypedDict):
    """The name of a quota, and the plan whose allowance applies."""

    limit: str
    plan: NotRequired[str | None]


Limits = str | QuotaPlan | Sequence[str | QuotaPlan]


class RateLimitMiddleware:
    """Responds with 429 once a limit is exhausted, and adds the `RateLimit` headers to other responses. WebSockets are not limited.

    A mistake, such as an unknown limit or an invalid API key, raises its error even with `fail_open`. In the scope that the functions
    get, `path` is written like your routes, without the `root_path` under which the application is served.

    Args:
        limit: The limits on the server, or a function that chooses them. A request takes its tokens from all of them or from none.
        key: Returns the bucket key of a request, such as a customer's id or `client_address`. All requests without one share a bucket.
        cost: Returns the number of tokens that a request takes; default 1.
        applies: Returns whether a request is limited; by default all are. Use it to leave out health checks.
        on_denied: Returns the response to a denied request, given the decisions of the limits that denied it.
        fail_open: Whether requests pass while Stanchion is down. By default they get 503, and during a flood they always do.
        timeout: Timeout in seconds for a check's turn, and then for its decision.
    """

    def __init__(
        self,
        app: App,
        stanchion: AsyncStanchion,
        *,
        limit: Limits | Callable[[Scope], Limits | Awaitable[Limits]],
        key: Callable[[Scope], str | None | Awaitable[str | None]],
        cost: Callable[[Scope], int] = lambda scope: 1,
        applies: Callable[[Scope], bool] = lambda scope: True,
        on_denied: Callable[[Scope, list[LimitDecision]], App] | None = None,
        fail_open: bool = False,
        timeout: float = 1,
    ) -> None:
        if not timeout > 0:
            raise ValueError("timeout must be more than 0")
        self._app, self._stanchion = app, stanchion
        self._limit, self._key, self._cost, self._applies = limit, key, cost, applies
        self._on_denied = on_denied or _too_many_requests
        self._timeout = min(timeout, MAX_TIMEOUT_SECONDS)
        self._outage = Outage(stanchion, timeout) if fail_open else None

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] != "http" or not self._applies(request := _without_root_path(scope)):
            return await self._app(scope, receive, send)
        app, headers = await self._decide(request)
        encoded = [(name.encode(), value.encode()) for name, value in headers.items()]

        def send_with_headers(message: Message) -> Awaitable[None]:
            if message["type"] == "http.response.start":
                message = {**message, "headers": [*message.get("headers", []), *encoded]}
            return send(message)

        await app(scope, receive, send_with_headers)

    async def _decide(self, request: Scope) -> tuple[App, dict[str, str]]:
        """Return the application that responds, and further headers for its response."""
        chosen = self._limit(request) if callable(self._limit) else self._limit
        limits = _as_list(chosen if isinstance(chosen, str) or not inspect.isawaitable(chosen) else await chosen)
        if not limits:
            return self._app, {}
        returned = self._key(request)
        key = _bucket_key(returned if isinstance(returned, str) or not inspect.isawaitable(returned) else await returned)
        cost = min(self._cost(request), MAX_COST)
        if self._outage and self._outage.is_ongoing():
            return self._app, {}
        checks = [{"key": key, "cost": cost, **limit} for limit in limits]
        check: dict[str, Any] = checks[0] if len(checks) == 1 else {"checks": checks}
        try:
            decision, headers = await check_in_bulk_async(self._stanchion, check, self._timeout)
        except StanchionError as error:
            return await self._after_failure(error, limits)
        if self._outage:
            self._outage.end()
        if decision["allowed"]:
            return self._app, headers
        denials = [one for one in decision.get("decisions", [decision]) if one["retry_after_seconds"] > 0]
        return self._on_denied(request, denials), headers

    async def _after_failure(self, error: StanchionError, limits: Sequence[Mapping[str, Any]]) -> tuple[App, dict[str, str]]:
        if isinstance(error, ProblemError) and error.type == "cost-above-burst":
            limit = error.problem["limit"]
            detail = f"the request costs more than the limit {limit} can ever allow"
            return _problem(422, "Unprocessable Content", {"detail": detail, "violated-policies": [limit]}), {}
        if not is_outage(error):
            raise error
        logger.warning("cannot check the limit %s: %s", ", ".join(choice["limit"] for choice in limits), error)
        if self._outage and await self._outage.explains(error):
            return self._app, {}
        return _problem(503, "Service Unavailable", {}), {"retry-after": "1"}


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
    if address in NAT64:
        return str(ipaddress.IPv4Address(address.packed[-4:]))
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


def _as_list(limits: object) -> Sequence[Mapping[str, Any]]:
    if isinstance(limits, str):
        return [{"limit": limits}]
    choices = limits if isinstance(limits, list | tuple) else [limits]
    named: list[Any] = [{"limit": choice} if isinstance(choice, str) else choice for choice in choices]
    if not all(isinstance(choice, dict) and isinstance(choice.get("limit"), str) for choice in named):
        raise TypeError(f"the option `limit` must give a name, a dictionary with `limit` and `plan`, or a list of these, not {limits!r}")
    return named


def _bucket_key(key: object) -> str:
    """Hash a key that the server would reject, because a visitor may control it."""
    if not isinstance(key, str | None):
        raise TypeError(f"the option `key` must return a string or None, not {type(key).__name__}")
    encoded = (key or "").encode(errors="replace")
    is_valid = 0 < len(encoded) <= 256 and b"\0" not in encoded
    return encoded.decode() if is_valid else hashlib.sha256(encoded).hexdigest()


def _too_many_requests(_request: Scope, denials: list[LimitDecision]) -> App:
    return _problem(429, "Too Many Requests", {"violated-policies": [denial["limit"] for denial in denials]})


def _problem(status: int, title: str, fields: dict[str, object]) -> App:
    async def respond(_scope: Scope, _receive: Receive, send: Send) -> None:
        body = encode({"type": "about:blank", "title": title, "status": status, **fields})
        headers = [(b"content-type", b"application/problem+json"), (b"content-length", b"%d" % len(body))]
        await send({"type": "http.response.start", "status": status, "headers": headers})
        await send({"type": "http.response.body", "body": body})

    return respond
