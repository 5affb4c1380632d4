"""Forks, bursts and a deployment, on the applications in `web`. The tests share a server, which they stall and restart."""

import json
import os
import re
import signal
import socket
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from http.client import HTTPConnection

import httpx
import pytest

from stanchion import Stanchion
from waiting import eventually

COMMANDS = {
    "django": "python -m gunicorn --preload --workers 4 --timeout 240 --bind fd://{} django_shop:app",
    "fastapi": "python -m uvicorn --fd {} --no-access-log --forwarded-allow-ips * fastapi_shop:app",
    "express": "node express-shop.js {}",
    "gateway": "node gateway.js {}",
}
SETTINGS = {
    "STANCHION_DATABASE__URL": "sqlite:shop.db",
    "STANCHION_SERVER__SHUTDOWN_DELAY_MS": "0",
    # The server must not add refusals of its own on a busy machine.
    "STANCHION_DATABASE__ACQUIRE_TIMEOUT_MS": "60000",
    "STANCHION_DATABASE__STATEMENT_TIMEOUT_MS": "60000",
    "STANCHION_GUARD__ADAPTIVE": "false",
    "STANCHION_GUARD__MAX_WAIT_MS": "10000",
    "STANCHION_LIMITER__ENABLED": "false",
    "STANCHION_LIMITER__REDIS_TIMEOUT_MS": "2000",
    "STANCHION_STOCK__DEADLINE_MS": "60000",
}
MAX_CONNECTIONS = 10
VISITOR = {"x-forwarded-for": "198.51.100.1"}
http = httpx.Client(timeout=240, headers=VISITOR, limits=httpx.Limits(max_keepalive_connections=0))


class Site:
    """A server behind a gateway, and the applications that use it."""

    def __init__(self, stack, directory):
        self.stack, self.directory = stack, directory
        self.urls = {}
        self.gateway = self.listen("gateway")
        self.start_server()
        scopes = "catalog:write,stock:read,stock:write,limits:check,limits:admin"
        created = self.run(f"key create --name shop --json --scopes {scopes}", subprocess.PIPE)
        self.key = json.loads(created.communicate(timeout=120)[0])["key"]
        self.client = stack.enter_context(Stanchion(self.gateway, api_key=self.key))

    def run(self, arguments, output):
        command = [os.environ["STANCHION_BINARY"], *arguments.split()]
        process = self.stack.enter_context(subprocess.Popen(command, cwd=self.directory, env=SETTINGS, stdout=output))
        self.stack.callback(process.kill)
        return process

    def start_server(self):
        log = self.directory / "server.log"
        with log.open("w") as output:
            self.server = self.run("serve --listen 127.0.0.1:0", output)
        url = eventually(lambda: re.search(r"(http://127\.0\.0\.1:\d+)\D", log.read_text()))[1]
        http.put(f"{self.gateway}/gateway", content=url)

    def listen(self, name, **variables):
        with socket.create_server(("127.0.0.1", 0)) as listener:
            command = COMMANDS[name].format(listener.fileno()).split()
            process = subprocess.Popen(command, cwd="web", env=os.environ | variables, pass_fds=[listener.fileno()], process_group=0)
            self.stack.enter_context(process)
            self.stack.callback(os.killpg, process.pid, signal.SIGKILL)
            return f"http://127.0.0.1:{listener.getsockname()[1]}"

    def start(self, name):
        """Return the URL of an application, which starts on first use and has a limit of its own."""
        if name not in self.urls:
            self.client.put_limit(name, {"rate": {"tokens": 1, "period_seconds": 3600}, "burst": 3})
            self.urls[name] = self.listen(name, BASE=self.gateway, KEY=self.key, MAX_CONNECTIONS=str(MAX_CONNECTIONS))
            assert http.get(self.urls[name]).status_code == 404
        return self.urls[name]

    def count(self, name):
        return http.get(f"{self.gateway}/gateway").json()[name]

    @contextmanager
    def stalled(self):
        self.server.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.server.send_signal(signal.SIGCONT)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with ExitStack() as stack:
        site = Site(stack, tmp_path_factory.mktemp("site"))
        site.client.create_product({"sku": "LAMP-1", "name": "Lamp", "regular_price": 100, "currency": "EUR", "status": "active"})
        site.client.adjust_stock("LAMP-1", {"delta": 1_000_000})
        yield site


def burst(url, path, size):
    """Send requests at once, without waiting for their responses."""
    connections = [HTTPConnection(url.removeprefix("http://"), timeout=240) for _ in range(size)]
    for connection in connections:
        connection.request("GET", path, headers=VISITOR)
    return connections


def status_of(connection):
    with closing(connection):
        return connection.getresponse().status


def test_each_customer_gets_their_own_cart_from_preloaded_gunicorn_workers(site):
    ids = [site.client.create_reservation({"lines": [{"sku": "LAMP-1", "quantity": 1}]})["id"] for _ in range(20)] * 5
    url = site.start("django")
    with ThreadPoolExecutor(16) as customers:
        responses = list(customers.map(http.get, [f"{url}/carts/{id}" for id in ids]))
    assert [response.json()["id"] if response.is_success else response.status_code for response in responses] == ids
    # A shared connection mixes up responses only if the timing is right.
    assert site.count("shared") == 0


@pytest.mark.parametrize("name", ["fastapi", "express"])
def test_bursts_during_a_stall_neither_lose_connections_nor_open_more(site, name):
    url = site.start(name)
    with site.stalled():
        for _ in range(5):
            assert set(map(status_of, burst(url, "/hurried", 8 * MAX_CONNECTIONS))) == {503}
        eventually(lambda: site.count("open") == 0)
        waiting = burst(url, "/patient", 2 * MAX_CONNECTIONS)
        eventually(lambda: site.count("open"))
        # By the time that a later check has timed out, the application has sent all that it will.
        assert http.get(f"{url}/hurried").status_code == 503
        eventually(lambda: site.count("open"), lambda count: count in (1, 2))
    # The server may shed a part of what has piled up.
    assert {429} <= set(map(status_of, waiting)) <= {200, 429, 503}
    eventually(lambda: http.get(f"{url}/hurried").status_code == 429)


@pytest.mark.parametrize("name", ["fastapi", "express"])
def test_all_requests_of_one_visitor_pass_during_a_stall_if_they_fail_open(site, name):
    url = site.start(name)
    with site.stalled():
        # On a busy machine, the first probes can find the event loop unresponsive.
        eventually(lambda: set(map(status_of, burst(url, "/open", 50))) == {200})
        assert set(map(status_of, burst(url, "/open", 50))) == {200}
    eventually(lambda: http.get(f"{url}/open").status_code == 429)


@pytest.mark.parametrize("name", ["fastapi", "express"])
def test_a_visitor_cannot_choose_their_address(site, name):
    url = site.start(name)
    for forwarded in ["2001:db8:1:2::{}", "203.0.113.{}, 192.0.2.1", "192.0.2.2:500{}", "unknown-{}"]:
        responses = [http.get(f"{url}/patient", headers={"x-forwarded-for": forwarded.format(number)}) for number in range(10)]
        assert [response.status_code for response in responses] == [200] * 3 + [429] * 7, forwarded


def test_a_deployment_neither_fails_nor_repeats_a_reservation(site):
    carts = {site.start(name): [] for name in ["django", "fastapi", "express"]}
    reserved_before = site.client.get_stock("LAMP-1")["reserved"]
    is_over = threading.Event()

    def shop(url):
        while not is_over.is_set():
            carts[url].append(http.post(f"{url}/buy/LAMP-1").raise_for_status().json()["id"])

    def wait_for_sales():
        before = {url: len(ids) for url, ids in carts.items()}
        eventually(lambda: all(len(ids) > before[url] + 5 for url, ids in carts.items()))

    def restart(ending):
        site.server.send_signal(ending)
        site.server.wait(120)
        failed = site.count("failed")
        eventually(lambda: site.count("failed") >= failed + len(customers))
        site.start_server()

    with ThreadPoolExecutor(6) as threads:
        customers = [threads.submit(shop, url) for url in [*carts] * 2]
        try:
            wait_for_sales()
            for ending in [signal.SIGTERM, signal.SIGKILL]:
                restart(ending)
                wait_for_sales()
        finally:
            is_over.set()
    assert [customer.exception() for customer in customers] == [None] * 6
    sold = [id for ids in carts.values() for id in ids]
    assert len(sold) == len(set(sold)) == site.client.get_stock("LAMP-1")["reserved"] - reserved_before
