"""Sends concurrent limit checks in bulk. Each set of limits has its own requests, so a slow limit delays only its own checks."""

import asyncio
from collections.abc import Mapping
from contextlib import AsyncExitStack
from typing import Any, NamedTuple

import httpx

from ._errors import NetworkError, UnknownOutcomeError, problem_error
from ._transport import AsyncTransport, Result, Route, Transport, encode, may_have_applied, required_field


class Checked(NamedTuple):
    decision: Result
    headers: dict[str, str]
    """The `RateLimit` and `Retry-After` headers for the visitor."""


def check_in_bulk(client: Transport, check: Mapping[str, Any], timeout: float) -> Checked:
    """Return the decision, or raise the error that the check would have got on its own."""

    def send(items: list[bytes]) -> list[tuple[Any, Result]]:
        return _results(client._send(_route(items), {"timeout": timeout}), len(items))

    return _checked(*client._pools.get().batcher.call(_limits_of(check), encode(check), timeout, send))


async def check_in_bulk_async(client: AsyncTransport, check: Mapping[str, Any], timeout: float) -> Checked:
    async def send(items: list[bytes], slot: AsyncExitStack) -> list[tuple[Any, Result]]:
        return _results(await client._send(_route(items), {"timeout": timeout}, slot), len(items))

    batcher = client._pools.get(asyncio.get_running_loop()).batcher
    return _checked(*await batcher.call(_limits_of(check), encode(check), timeout, send))


def _limits_of(check: Mapping[str, Any]) -> str:
    return " ".join(str(one.get("limit")) for one in check.get("checks") or [check])


def _route(items: list[bytes]) -> Route:
    return Route("POST", "/v1/limits/check/bulk", "never", "json", body=b'{"items":[%b]}' % b",".join(items))


def _results(response: Result, count: int) -> list[tuple[Any, Result]]:
    results = required_field(response, "results", list)
    if len(results) != count:
        raise NetworkError("the response has the wrong number of results, so it does not come from Stanchion")
    return [(result, response) for result in results]


def _checked(result: Any, response: Result) -> Checked:
    headers = required_field(result, "headers", dict)
    if problem := result.get("problem"):
        error = problem_error({**problem, "instance": response.headers.get("x-request-id")}, httpx.Headers(headers))
        if may_have_applied(error):
            raise UnknownOutcomeError(f"the limit check may or may not have been applied: {error}") from error
        raise error
    required_field(result.get("decision"), "allowed", bool)
    decision = Result(result["decision"])
    decision.raw_headers = response.raw_headers
    return Checked(decision, headers)
