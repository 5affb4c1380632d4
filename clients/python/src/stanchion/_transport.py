"""Sends requests and retries them. `Call` makes all decisions without I/O, and the two transports only send and sleep.

The hard case is a write whose response is lost: the server may have applied it. Such a write is sent again only if the server recognizes
the repetition. Until a response settles the matter, every failure is reported as an unknown outcome.
"""

import asyncio
import copy
import functools
import json
import os
import random
import re
import time
import uuid
from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import AsyncExitStack
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Any, Literal, Self, TypedDict, Unpack
from urllib.parse import quote

import httpx

from ._downloads import AsyncBody, Body, with_body
from ._enqueues import Enqueue
from ._errors import NetworkError, ProblemError, UnknownOutcomeError, is_temporary, problem_error
from ._messages import RawHeaders, Reply, Request
from ._pools import MAX_CONNECTIONS, AsyncPool, Pool, Pools, check_pool_options, load_async_sender

TIMEOUT_SECONDS = 30
FILE_TIMEOUT_SECONDS = 600
# About 23 days. Sockets and locks reject a much longer timeout.
MAX_TIMEOUT_SECONDS = 2_000_000
MAX_RETRIES = 3
# A larger body may not fit into the socket's buffer, and only httpx has a timeout for sending it.
MAX_PLAIN_BYTES = 65_536
# A longer `Retry-After` ends the call, because a retry before that time would be useless.
MAX_RETRY_AFTER_SECONDS = 30
# Problems with a 5xx status after which the request is known to have had no effect.
NOT_PROCESSED = ("overloaded", "storage-full", "switched-off")
NOT_CONNECTED = (httpx.ConnectError, httpx.ConnectTimeout, httpx.PoolTimeout)
# Fields of a reservation's lines that only the server sets.
HELD_FIELDS = ("allocations", "backordered", "components", "counted", "fulfilled", "returned")
# Stands in for the quotes around a `Decimal`, because `json` cannot write one as a number.
UNQUOTE = uuid.uuid4().hex
# The generator behind the functions of `random` belongs to the application, which may seed it.
_random = random.SystemRandom()


class RequestOptions(TypedDict, total=False):
    """Options of every call. Those of a client are the defaults for its calls."""

    timeout: float | httpx.Timeout
    """Seconds that an attempt may wait for the network at a time. The default is 30, or 600 for a call that sends a file."""
    max_retries: int
    """Maximum number of retries after the first attempt; default 3."""
    headers: Mapping[str, str]
    """Further headers, such as `traceparent`."""


@dataclass
class Route:
    method: str
    path: str
    retry: Literal["safe", "keyed", "opt-in", "never"]
    returns: Literal["json", "exact", "lines", "text", "stream"]
    body: object = None
    """A value, or its JSON as bytes."""
    file: bytes | str | None = None
    query: dict[str, Any] = field(default_factory=dict)
    idempotency_key: str | None = None
    if_match: str | None = None


class Result(dict[str, Any]):
    """The body of a response, which remembers its headers."""

    raw_headers: RawHeaders

    @functools.cached_property
    def headers(self) -> httpx.Headers:
        return httpx.Headers(self.raw_headers)


def headers_of(result: Mapping[str, object]) -> httpx.Headers:
    """Return the response headers of a dictionary that a call has returned."""
    if not isinstance(result, Result):
        raise TypeError("this value has no headers; pass the result of a call, and not a copy or a part of it")
    return result.headers


def etag_of(result: Mapping[str, object]) -> str:
    """Return the `ETag` of a dictionary that a call has returned, for `if_match`. It raises `TypeError` if there is none."""
    if "etag" not in headers_of(result):
        raise TypeError("the response has no ETag")
    return headers_of(result)["etag"]


def required_field(response: object, name: str, expected: type) -> Any:
    """Return a field that the server always sends. A proxy's maintenance page can have the status 200, and can even be JSON."""
    if not isinstance(response, dict) or not isinstance(response.get(name), expected):
        raise NetworkError(f"the response has no valid `{name}`, so it does not come from Stanchion")
    return response[name]


def segment(value: str) -> str:
    """Encode a path parameter. An empty or dotted one would select another route."""
    if value in (None, "", ".", ".."):
        raise ValueError(f"{value!r} cannot be part of a path")
    return quote(str(value), safe="")


def cart(body: Any, *, is_order: bool = False) -> object:
    """Let the lines of a reservation be sent back as they were read. Only the steps of an order take `ordered_as`."""
    if not isinstance(body, Mapping) or not isinstance(body.get("lines"), list | tuple):
        return body
    read_only = HELD_FIELDS if is_order else (*HELD_FIELDS, "ordered_as")
    return {**body, "lines": [{name: value for name, value in dict(line).items() if name not in read_only} for line in body["lines"]]}


def backoff(attempt: int) -> float:
    """Return a random pause in seconds. Its upper bound starts at half a second, and doubles with each attempt up to five seconds."""
    return min(0.5 * 2.0 ** min(attempt, 4), 5) * _random.uniform(0.5, 1)


def _marked_decimal(value: object) -> str:
    if not isinstance(value, Decimal) or not value.is_finite():
        raise TypeError(f"JSON cannot represent this {type(value).__name__}")
    return f"{UNQUOTE}{value}{UNQUOTE}"


_encoder = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False, allow_nan=False, default=_marked_decimal)


def encode(value: object) -> bytes:
    return _encoder.encode(value).replace(f'"{UNQUOTE}', "").replace(f'{UNQUOTE}"', "").encode()


def may_have_applied(error: ProblemError) -> bool:
    return error.type == "idempotency-in-progress" or (error.status >= 500 and error.type not in NOT_PROCESSED)


def _parameter(name: str, value: object) -> Any:
    """httpx would send the `repr` of any collection but a list or a tuple, which matches nothing."""
    if isinstance(value, str) or not isinstance(value, Iterable):
        return value
    # An iterator would be used up after the first page.
    if not isinstance(value, Collection) or isinstance(value, Mapping | bytes):
        raise TypeError(f"{name} must be a single value, a list or a set, not {type(value).__name__}")
    return list(value)


def _header_value(name: str, value: object) -> str:
    if not isinstance(value, str):
        raise TypeError(f"{name} must be a string, not {type(value).__name__}")
    if not re.fullmatch("[!-~]([ -~]*[!-~])?", value):
        raise ValueError(f"{name} must consist of printable ASCII characters, without a space at either end")
    return value


def _exact(text: str) -> float | Decimal:
    """Parse a number with a fraction. It becomes a `Decimal` if a `float` would lose digits."""
    return float(text) if Decimal(repr(float(text))) == Decimal(text) else Decimal(text)


def _json_object(reply: Reply, parse_float: Callable[[str], object] | None = None) -> dict[str, Any]:
    body = json.loads(reply.content, parse_float=parse_float)
    if not isinstance(body, dict):
        raise ValueError("the body is not a JSON object")
    return body


def _checked(options: RequestOptions) -> RequestOptions:
    # A misspelled filter or precondition must not be ignored.
    if unknown := options.keys() - RequestOptions.__optional_keys__:
        raise TypeError(f"unexpected keyword argument {min(unknown)!r}")
    for name, value in (options.get("headers") or {}).items():
        if not re.fullmatch(r"[\w!#$%&'*+.^`|~-]+", name, re.ASCII):
            raise ValueError(f"{name!r} cannot be the name of a header")
        if value != "":
            _header_value(f"the header {name}", value)
    return options


def _lowercase(headers: Mapping[str, str] | None) -> dict[str, str]:
    return {name.lower(): value for name, value in (headers or {}).items()}


def _content(route: Route) -> bytes | None:
    if route.body is not None:
        return route.body if isinstance(route.body, bytes) else encode(route.body)
    if not isinstance(route.file, bytes | str | None):
        raise TypeError(f"the body must be bytes or a string, not {type(route.file).__name__}; read a file first")
    return route.file.encode() if isinstance(route.file, str) else route.file


class Settings:
    def __init__(self, url: str, api_key: str | None, options: RequestOptions) -> None:
        if not re.fullmatch(r"https?://[^\s@?#]+", url):
            raise ValueError("the URL must look like http://127.0.0.1:8080")
        # The error of httpx would contain the key.
        if api_key is not None and not re.fullmatch("[!-~]+", api_key):
            raise ValueError("the API key is empty or has a space or a line break")
        self.url = str(httpx.URL(url)).rstrip("/")
        self.options = _checked(options)
        self.headers = _lowercase(options.get("headers"))
        if api_key:
            self.headers["authorization"] = f"Bearer {api_key}"

    def timeout_of(self, options: RequestOptions, default: float = TIMEOUT_SECONDS) -> float | httpx.Timeout:
        timeout = options.get("timeout", self.options.get("timeout", default))
        if not isinstance(timeout, int | float):
            return timeout
        if not timeout > 0:
            raise ValueError("timeout must be more than 0")
        return min(timeout, MAX_TIMEOUT_SECONDS)


class Call:
    """One call with all its attempts."""

    def __init__(self, settings: Settings, route: Route, options: RequestOptions) -> None:
        # A mistake that is found while sending looks like a network error, so it must be found before.
        headers = settings.headers.copy()
        content = _content(route)
        if content is not None:
            headers["content-type"] = "application/octet-stream" if route.body is None else "application/json"
        headers.update(_lowercase(_checked(options).get("headers")))
        if route.if_match is not None:
            headers["if-match"] = _header_value("if_match", route.if_match)
        if route.idempotency_key is not None:
            headers["idempotency-key"] = _header_value("idempotency_key", route.idempotency_key)
        elif route.retry == "keyed":
            # It starts with the time, so that the database stores recent keys together.
            headers.setdefault("idempotency-key", f"{time.time_ns():x}{os.urandom(12).hex()}")
        timeout = httpx.Timeout(settings.timeout_of(options, TIMEOUT_SECONDS if route.file is None else FILE_TIMEOUT_SECONDS))
        query = {name: _parameter(name, value) for name, value in route.query.items() if value is not None}
        query_string = str(httpx.QueryParams(query)) if query else ""
        self.request = Request(route.method, settings.url + route.path, query_string, headers, content, timeout)
        # Whether the request needs none of the features of httpx.
        self.is_plain = route.returns != "stream" and len(content or b"") <= MAX_PLAIN_BYTES
        self.enqueue: Enqueue | None = None
        if self.is_plain and route.method == "POST" and route.path == "/v1/jobs" and isinstance(route.body, Mapping):
            self.enqueue = Enqueue(self.request, is_unique=bool(route.body.get("unique")))
        # Only a read follows redirects. They would turn a POST into a GET, whose success means nothing.
        self.is_read = route.method == "GET"
        self._url = settings.url
        self._route = route
        may_retry = "idempotency-key" in headers if route.retry == "opt-in" else route.retry != "never"
        self._retries = (settings.options | options).get("max_retries", MAX_RETRIES) if may_retry else 0
        self._attempt = 0
        self._is_unknown = False

    def is_redirected(self, reply: Reply) -> bool:
        return self.is_read and 300 <= reply.status < 400

    def is_download(self, response: httpx.Response) -> bool:
        return self._route.returns == "stream" and response.is_success

    def result(self, reply: Reply) -> Any:
        """Return the content of a response, or raise its error."""
        if not 200 <= reply.status < 300:
            headers = httpx.Headers(reply.raw_headers)
            problem = {"type": "about:blank", "title": reply.reason}
            if "location" in headers:
                problem["detail"] = f"redirected to {headers['location']}, but only a read follows redirects"
            if headers.get("content-type", "").startswith("application/problem+json"):
                problem.update(_json_object(reply))
            raise problem_error({**problem, "status": reply.status}, headers)
        if reply.status == 204:
            return None
        if self._route.returns == "text":
            return reply.content.decode(errors="replace")
        if self._route.returns == "lines":
            result = self._report(reply)
        else:
            result = Result(_json_object(reply, _exact if self._route.returns == "exact" else None))
        result.raw_headers = reply.raw_headers
        return result

    def _report(self, reply: Reply) -> Result:
        # Not `splitlines`, which also splits at characters that JSON allows in a string, such as U+2028.
        *lines, last = [json.loads(line) for line in reply.content.rstrip().split(b"\n")]
        # The status is sent before the work is done, so only the last line tells whether all of the file was applied.
        if problem := last.pop("error", None):
            error = problem_error({**problem, "summary": last.get("summary")})
            raise self._unknown(error) from error
        if "summary" not in last:
            raise ValueError("the summary is missing")
        report = Result(last, rejected=[line for line in lines if "warning" not in line])
        if warnings := [line for line in lines if "warning" in line]:
            report["warnings"] = warnings
        return report

    def pause_after(self, cause: Exception) -> float:
        """Return the seconds until the next attempt, or raise the error that ends the call."""
        error: ProblemError | NetworkError
        if isinstance(cause, ProblemError):
            error, status, retry_after = cause, cause.status, cause.retry_after or 0
            is_in_doubt = may_have_applied(cause)
        else:
            error, status, retry_after = NetworkError(f"no valid response from {self._url}: {type(cause).__name__}: {cause}"), 0, 0
            error.__cause__ = cause
            is_in_doubt = not isinstance(cause, NOT_CONNECTED)
        # These refusals come before the server looks at the idempotency key, so they say nothing about an earlier attempt.
        is_early = isinstance(error, ProblemError) and error.type in ("unauthenticated", "forbidden", "unknown")
        is_undecided = is_early or is_temporary(error) or status >= 500
        self._is_unknown = not self.is_read and (is_in_doubt or (self._is_unknown and is_undecided))
        # With `enforce`, 429 is the result of a limit check.
        is_denial = status == 429 and self._route.query.get("enforce") is not None
        if self._attempt < self._retries and is_temporary(error) and not is_denial and retry_after <= MAX_RETRY_AFTER_SECONDS:
            self._attempt += 1
            return retry_after + backoff(self._attempt - 1)
        if self._is_unknown:
            raise self._unknown(error) from error
        raise error

    def _unknown(self, error: Exception) -> UnknownOutcomeError:
        message = f"{self._route.method} {self._route.path} may or may not have been applied: {error}"
        return UnknownOutcomeError(message, self.request.headers.get("idempotency-key"))


# A `ValueError` is a body that is not JSON.
FAILURES = (httpx.RequestError, ProblemError, ValueError)


class Transport:
    def __init__(
        self,
        url: str,
        *,
        api_key: str | None = None,
        http: Callable[[], httpx.Client] | None = None,
        max_connections: int = MAX_CONNECTIONS,
        **options: Unpack[RequestOptions],
    ) -> None:
        """Create a client for the server at `url`. Public routes need no `api_key`.

        Each process sends up to `max_connections` requests at once. To set up TLS or a proxy, pass a function that creates an httpx client
        as `http`. That client must allow as many connections.
        """
        check_pool_options(http, max_connections)
        self._settings = Settings(url, api_key, options)
        self._create_http, self._max_connections = http, max_connections
        self._pools = Pools(lambda: Pool(self._settings.url, http, max_connections))
        # A mistake in `http` should show when the application starts.
        self._pools.get()

    def _with_own_connections(self, at_least: int) -> Self:
        client = copy.copy(self)
        client._pools = Pools(lambda: Pool(self._settings.url, self._create_http, max(self._max_connections, at_least)))
        return client

    def _send(self, route: Route, options: RequestOptions) -> Any:
        pool = self._pools.get()
        call = Call(self._settings, route, options)
        while True:
            try:
                with pool.take_slot(call.request.timeout.pool) as cleanup:
                    reply = None
                    if pool.enqueues and call.enqueue:
                        reply = pool.enqueues.send(call.enqueue)
                    elif pool.fast and call.is_plain:
                        reply = pool.fast.send(call.request)
                    if reply is None or call.is_redirected(reply):
                        response = pool.http.send(call.request.for_httpx(pool.http), stream=True, follow_redirects=call.is_read)
                        cleanup.callback(response.close)
                        if call.is_download(response):
                            # A hook of the application's httpx client may already have read it.
                            return response if response.is_closed else with_body(response, Body(response, cleanup.pop_all()))
                        response.read()
                        reply = Reply.of(response)
                return call.result(reply)
            except FAILURES as error:
                pause = call.pause_after(error)
            time.sleep(pause)

    def close(self) -> None:
        """Close the connections of this process."""
        if pool := self._pools.remove():
            pool.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class AsyncTransport:
    def __init__(
        self,
        url: str,
        *,
        api_key: str | None = None,
        http: Callable[[], httpx.AsyncClient] | None = None,
        max_connections: int = MAX_CONNECTIONS,
        **options: Unpack[RequestOptions],
    ) -> None:
        """Create a client for the server at `url`. Public routes need no `api_key`.

        Each event loop sends up to `max_connections` requests at once. To set up TLS or a proxy, pass a function that creates an httpx
        client as `http`. That client must allow as many connections.
        """
        check_pool_options(http, max_connections)
        self._settings = Settings(url, api_key, options)
        # Otherwise the first request would wait for the import.
        load_async_sender()
        self._create_pool = lambda: AsyncPool(self._settings.url, http, max_connections)
        self._pools = Pools(self._create_pool)

    def _with_own_connections(self) -> Self:
        client = copy.copy(self)
        client._pools = Pools(self._create_pool)
        return client

    async def _send(self, route: Route, options: RequestOptions, slot: AsyncExitStack | None = None) -> Any:
        """Send a request. The first attempt uses `slot` if the caller already has one."""
        pool = self._pools.get(asyncio.get_running_loop())
        call = Call(self._settings, route, options)
        while True:
            try:
                async with slot or await pool.take_slot(call.request.timeout.pool) as cleanup:
                    slot = None
                    reply = None
                    if pool.enqueues and call.enqueue:
                        reply = await pool.enqueues.send(call.enqueue)
                    elif pool.fast and call.is_plain:
                        reply = await pool.fast.send(call.request)
                    if reply is None or call.is_redirected(reply):
                        response = await pool.http.send(call.request.for_httpx(pool.http), stream=True, follow_redirects=call.is_read)
                        cleanup.push_async_callback(response.aclose)
                        if call.is_download(response):
                            return response if response.is_closed else with_body(response, AsyncBody(response, cleanup.pop_all()))
                        await response.aread()
                        reply = Reply.of(response)
                return call.result(reply)
            except FAILURES as error:
                pause = call.pause_after(error)
            await asyncio.sleep(pause)

    async def aclose(self) -> None:
        """Close the connections of the running event loop."""
        if pool := self._pools.remove(asyncio.get_running_loop()):
            await pool.aclose()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.aclose()
