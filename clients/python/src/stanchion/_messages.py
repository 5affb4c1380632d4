"""Requests and responses, independent of the library that sends them."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Self

import httpx

RawHeaders = Sequence[tuple[str, str]] | Sequence[tuple[bytes, bytes]]


@dataclass(slots=True)
class Request:
    method: str
    url: str
    """The URL without its query."""
    query: str
    headers: dict[str, str]
    """The headers, with names in lowercase."""
    content: bytes | None
    timeout: httpx.Timeout

    @property
    def full_url(self) -> str:
        return f"{self.url}?{self.query}" if self.query else self.url

    def for_httpx(self, http: httpx.Client | httpx.AsyncClient) -> httpx.Request:
        return http.build_request(
            self.method, self.url, params=self.query, headers=self.headers, content=self.content, timeout=self.timeout
        )


@dataclass(slots=True)
class Reply:
    """A response that has been read."""

    status: int
    reason: str
    raw_headers: RawHeaders
    content: bytes

    @classmethod
    def of(cls, response: httpx.Response) -> Self:
        return cls(response.status_code, response.reason_phrase, response.headers.raw, response.content)
