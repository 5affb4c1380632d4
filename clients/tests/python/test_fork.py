"""What a child process inherits from a client. ../apps/test_web.py has the same under gunicorn."""

import asyncio
import gc
import multiprocessing
import os
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import httpx
import pytest
from starlette.responses import Response

from stanchion import AsyncStanchion, NetworkError, Stanchion
from stanchion.asgi import RateLimitMiddleware

BASE, KEY = os.environ["BASE"], os.environ["KEY"]


def in_child(function):
    child = multiprocessing.get_context("fork").Process(target=function)
    child.start()
    child.join(120)
    child.kill()
    assert child.exitcode == 0


def address_of(download):
    return download.extensions["network_stream"].get_extra_info("client_addr")


@pytest.mark.parametrize("http", [None, httpx.Client])
def test_a_child_neither_uses_nor_closes_the_connections_of_its_parent(http):
    def connection():
        download = client.export_catalog()
        download.read()
        return address_of(download)

    def child():
        assert connection() != inherited

    with Stanchion(BASE, api_key=KEY, http=http) as client:
        unread = client.export_catalog()
        inherited = connection()
        in_child(child)
        in_child(client.close)
        unread.read()


def test_a_child_sends_plain_requests_on_its_own_connections():
    def ports():
        client.get_health()
        return {connection.sock.getsockname() for connection in client._pools.get().fast._connections.pool.queue if connection}

    def child():
        assert ports().isdisjoint(inherited)

    with Stanchion(BASE) as client:
        inherited = ports()
        in_child(child)
        in_child(client.close)
        assert ports() == inherited


def test_a_child_that_keeps_the_event_loop_gets_its_own_connections():
    async def connection():
        download = await client.export_catalog()
        await download.aread()
        return address_of(download)

    def child():
        assert runner.run(connection()) != inherited
        runner.run(client.aclose())
        gc.collect()

    client = AsyncStanchion(BASE, api_key=KEY)
    with asyncio.Runner() as runner:
        runner.run(client.get_health())
        inherited = runner.run(connection())
        in_child(child)
        runner.run(client.get_health(max_retries=0))
        runner.run(client.aclose())


def test_a_child_that_drops_the_client_leaves_the_connections_to_its_parent():
    clients = [AsyncStanchion(BASE, max_retries=0)]

    def child():
        clients.clear()
        gc.collect()

    with asyncio.Runner() as runner:
        runner.run(clients[0].get_health())
        in_child(child)
        runner.run(clients[0].get_health())


def test_a_child_does_not_wait_for_the_slots_and_locks_of_its_parents_threads():
    parent, began, may_end = os.getpid(), threading.Event(), threading.Event()

    def create_http():
        def hold(request):
            with transport._pool._optional_thread_lock:
                if os.getpid() == parent:
                    began.set()
                    may_end.wait(240)

        transport = httpx.HTTPTransport()
        return httpx.Client(transport=transport, event_hooks={"request": [hold]})

    with Stanchion(BASE, http=create_http, max_connections=1, max_retries=0) as client, ThreadPoolExecutor() as threads:
        call = threads.submit(client.get_health)
        try:
            assert began.wait(120)
            with pytest.raises(NetworkError, match="max_connections"):
                client.get_health(timeout=0.01)
            in_child(client.close)
            in_child(client.get_health)
        finally:
            may_end.set()
        assert call.result() == client.get_health()


def test_a_server_may_call_only_the_fork_hook_of_the_child():
    program = "import ctypes, stanchion.worker; ctypes.pythonapi.PyOS_AfterFork_Child()"
    assert subprocess.run([sys.executable, "-c", program], capture_output=True, check=True).stderr == b""


def test_one_http_client_cannot_serve_two_processes():
    def child():
        with pytest.raises(RuntimeError, match="must create a new one"):
            client.get_health()

    with httpx.Client() as shared:
        with pytest.raises(TypeError, match="http must be a function"):
            Stanchion(BASE, http=shared)
        client = Stanchion(BASE, http=lambda: shared)
        in_child(child)


def test_the_unfinished_checks_of_a_parent_do_not_hold_up_its_child():
    app = RateLimitMiddleware(Response(), AsyncStanchion("http://127.0.0.1:2"), limit="api", key=lambda scope: "ann", fail_open=True)

    def visit():
        return httpx.ASGITransport(app).handle_async_request(httpx.Request("GET", "http://shop/"))

    def child():
        assert asyncio.run(visit()).status_code == 200

    async def fork():
        in_child(child)

    async def main():
        # Tasks start in order, so each visit is waiting for its check at the fork.
        await asyncio.gather(*(visit() for _ in range(10)), fork())

    asyncio.run(main())
