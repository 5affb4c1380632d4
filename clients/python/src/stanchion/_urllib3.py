"""Sends the plain requests of the synchronous client, for which httpx needs several times as much CPU time."""

import ssl
import time

import httpx
import urllib3

from ._messages import Reply, Request

# urllib3 keeps an idle connection forever, but a load balancer may silently drop it after a minute.
CONNECTION_SECONDS = 30


class Sender:
    def __init__(self, url: str, size: int, tls: ssl.SSLContext) -> None:
        self._url = url
        self._size = size
        self._tls = tls
        self._open()

    def _open(self) -> None:
        """Start with new connections. The previous ones close once their requests have ended."""
        manager = urllib3.PoolManager(maxsize=self._size, ssl_context=self._tls, retries=False)
        self._connections = manager.connection_from_url(self._url)
        self._renew_at = time.monotonic() + CONNECTION_SECONDS

    def send(self, request: Request) -> Reply:
        """Send a request once, and raise a failure as the error of httpx."""
        if time.monotonic() > self._renew_at:
            self._open()
        try:
            response = self._connections.urlopen(
                request.method,
                "/" + request.full_url.split("/", 3)[3],
                body=request.content,
                headers={"accept-encoding": "gzip", **request.headers},
                timeout=urllib3.Timeout(connect=request.timeout.connect, read=request.timeout.read),
                redirect=False,
                assert_same_host=False,
            )
        except urllib3.exceptions.HTTPError as error:
            # urllib3 counts a refused connection and an unknown host as timeouts too.
            is_unsent = isinstance(error, urllib3.exceptions.ConnectTimeoutError) or any(
                isinstance(cause, ssl.SSLCertVerificationError) for cause in error.args
            )
            raise (httpx.ConnectError if is_unsent else httpx.ReadError)(str(error)) from error
        return Reply(response.status, response.reason or "", list(response.headers.items()), response.data)

    def close(self) -> None:
        self._connections.close()
