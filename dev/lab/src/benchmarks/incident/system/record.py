"""Runs one system for each case of labels.json that DIRECTORY lacks, and saves its telemetry as OTLP JSON lines.

Usage: record.py DIRECTORY POSTGRES_URL REDIS_URL

web -> products (two instances) -> proxy -> PostgreSQL
web -> proxy -> cart -> products, and cart -> proxy -> Redis
web -> a list in Redis -> worker, in the cases with a `queue`

The cases of one `round` run at the same time. Faults that load the CPU share their round only with faults that are much larger than
the delay that they cause in other systems.
"""

import asyncio
import base64
import contextlib
import json
import os
import random
import re
import socket
import subprocess
import sys
import tempfile
import time
import uuid
from pathlib import Path
from urllib.parse import urlsplit

import aiohttp.web
import psycopg
from google.protobuf.json_format import MessageToDict
from opentelemetry.proto.logs.v1.logs_pb2 import LogsData
from opentelemetry.proto.metrics.v1.metrics_pb2 import MetricsData
from opentelemetry.proto.trace.v1.trace_pb2 import TracesData

HERE = Path(__file__).parent
WARM_UP_SECONDS, BASELINE_SECONDS, FAULT_SECONDS = 10, 60, 50
VISITS_PER_SECOND, ORDERS_PER_SECOND = 8, 3
TENANTS = ["acme", "globex", "hooli", "initech", "umbrella"]
MESSAGES = {"/v1/traces": TracesData, "/v1/metrics": MetricsData, "/v1/logs": LogsData}
# Ports below the ephemeral range, so that no outgoing connection takes one before its service starts.
PORTS = iter(random.sample(range(10_000, 20_000), 10_000))


def free_port():
    for port in PORTS:
        with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port)):
            return port


def json_line(path, media_type, body):
    if media_type == "application/json":
        return body.decode() + "\n"
    text = json.dumps(MessageToDict(MESSAGES[path].FromString(body), use_integers_for_enums=True))
    # OTLP differs from the JSON mapping of protobuf: its ids are hexadecimal.
    ids = r'("(?:traceId|spanId|parentSpanId)": ")([^"]*)'
    return re.sub(ids, lambda match: match[1] + base64.b64decode(match[2]).hex(), text) + "\n"


class System:
    def __init__(self, fault, queue, database_url, redis_url, directory):
        self.fault, self.queue, self.database_url, self.redis_url = fault, queue, database_url, redis_url
        self.ports = {name: free_port() for name in ["collector", "web", "worker", "cart", "products-a", "products-b", "products-c"]}
        self.state, self.state_file = {"fault": None}, Path(directory, f"{fault}.json")
        self.processes, self.exports, self.tasks, self.variables = {}, [], set(), {}

    def spawn(self, coroutine):
        task = asyncio.create_task(coroutine)
        self.tasks.add(task)
        task.add_done_callback(self.tasks.discard)

    def publish(self, **changes):
        self.state.update(changes)
        draft = self.state_file.with_suffix(".new")
        draft.write_text(json.dumps(self.state))
        draft.replace(self.state_file)

    async def proxy(self, port, fault, delay):
        """Returns the port of a TCP proxy. During `fault` it delays the data, or closes the connection if `delay` is None."""

        async def pipe(reader, writer):
            with contextlib.suppress(OSError), contextlib.closing(writer):
                while data := await reader.read(65536):
                    if self.state["fault"] == fault:
                        if delay is None:
                            return
                        await asyncio.sleep(delay)
                    writer.write(data)

        async def accept(reader, writer):
            with contextlib.suppress(OSError, asyncio.CancelledError), contextlib.closing(writer):
                upstream_reader, upstream_writer = await asyncio.open_connection("127.0.0.1", port)
                await asyncio.gather(pipe(reader, upstream_writer), pipe(upstream_reader, writer))

        return (await asyncio.start_server(accept, "127.0.0.1", 0)).sockets[0].getsockname()[1]

    async def proxied(self, url, fault, delay):
        port = urlsplit(url).port
        return url.replace(f":{port}", f":{await self.proxy(port, fault, delay)}")

    async def start_service(self, instance, version="1"):
        is_python, port = instance == "cart", self.ports[instance]
        python = [Path(sys.executable).with_name("opentelemetry-instrument"), sys.executable, HERE / "cart.py"]
        variables = os.environ | self.variables | {
            "PORT": str(port),
            "VERSION": version,
            "OTEL_SERVICE_NAME": instance.split("-")[0],
            "OTEL_RESOURCE_ATTRIBUTES": f"service.instance.id={instance},service.version={version}",
            "OTEL_EXPORTER_OTLP_PROTOCOL": "http/protobuf" if is_python else "http/json",
        }
        command = python if is_python else ["node", "--expose-gc", HERE / "services.js"]
        process = self.processes[instance] = subprocess.Popen(command, env=variables, stdout=subprocess.DEVNULL)
        while process.poll() is None:
            with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)):
                return
            await asyncio.sleep(0.1)
        raise RuntimeError(f"{instance} has ended during its start")

    async def collect(self, request):
        self.exports.append((request.path, request.content_type, await request.read()))
        return aiohttp.web.Response(body=b"{}" if "json" in request.content_type else b"", content_type=request.content_type)

    async def start(self):
        name = f"shop_{uuid.uuid4().hex[:8]}"
        async with await psycopg.AsyncConnection.connect(self.database_url, autocommit=True) as database:
            await database.execute(f"CREATE DATABASE {name}")
        self.database_url = urlsplit(self.database_url)._replace(path=f"/{name}").geturl()
        async with await psycopg.AsyncConnection.connect(self.database_url) as database:
            await database.execute((HERE / "schema.sql").read_text())
            if self.fault == "database-timeout":
                await database.execute(f"ALTER DATABASE {name} SET statement_timeout = '1s'")
        await asyncio.get_running_loop().create_server(aiohttp.web.Server(self.collect), "127.0.0.1", self.ports["collector"])
        self.variables = {
            "SYSTEM": name,
            "STATE": str(self.state_file),
            "DATABASE_URL": await self.proxied(self.database_url, "database-delay", 0.05),
            "REDIS_URL": await self.proxied(self.redis_url, "redis-down", None),
            "QUEUE_URL": self.redis_url,
            "OTEL_EXPORTER_OTLP_ENDPOINT": f"http://127.0.0.1:{self.ports['collector']}",
            "OTEL_METRIC_EXPORT_INTERVAL": "5000",
            "OTEL_METRIC_EXPORT_TIMEOUT": "5000",
            "OTEL_BSP_SCHEDULE_DELAY": "1000",
            "OTEL_BLRP_SCHEDULE_DELAY": "1000",
        }
        cart = await self.proxy(self.ports["cart"], "proxy-delay", 0.15)
        self.publish(cart=cart, products=[self.ports["products-a"], self.ports["products-b"]], links=self.queue == "links")
        for instance in ["products-a", "products-b", "cart", "web"] + ["worker"] * bool(self.queue):
            await self.start_service(instance)

    async def get(self, client, instance, path, tenant=TENANTS[0]):
        with contextlib.suppress(aiohttp.ClientError, asyncio.TimeoutError):
            async with client.get(f"http://127.0.0.1:{self.ports[instance]}{path}", headers={"x-tenant": tenant}) as response:
                await response.read()

    async def visit(self, client):
        """Sends Poisson arrivals, which do not wait for earlier responses."""
        while True:
            await asyncio.sleep(random.expovariate(VISITS_PER_SECOND))
            tenant = random.choice(TENANTS)
            category = 0 if (self.state["fault"], tenant) == ("heavy-tenant", "globex") else random.randint(1, 100)
            self.spawn(self.get(client, "web", random.choice([f"/browse/{category}", f"/cart/{random.randint(1, 500)}"]), tenant))

    async def order(self, client):
        while self.queue:
            await asyncio.sleep(random.expovariate(ORDERS_PER_SECOND))
            self.spawn(self.get(client, "web", f"/order/{random.randint(1, 100_000)}"))

    async def lock(self, tables, seconds):
        async with await psycopg.AsyncConnection.connect(self.database_url) as database:
            await database.execute(f"LOCK TABLE {tables}")
            await asyncio.sleep(seconds)

    async def inject(self, client):
        """Injects the faults that are not in a service or a proxy."""
        if self.fault in ["bad-version", "harmless-deployment"]:
            await self.start_service("products-c", version="2")
            self.publish(products=[self.ports["products-a"], self.ports["products-c"]])
            await asyncio.sleep(3)
            self.processes["products-b"].kill()
        if self.fault == "stalled-consumer":
            self.processes["worker"].kill()
        if self.fault == "database-timeout":
            await self.lock("categories, products", FAULT_SECONDS + WARM_UP_SECONDS)
        if self.fault == "blip":
            await asyncio.sleep(10)
            await self.lock("categories", 4)
        while self.fault == "crash-loop":
            self.processes["cart"].kill()
            await asyncio.sleep(3)
            await self.start_service("cart")
            await asyncio.sleep(5)
        while self.fault == "busy-workers":
            await asyncio.gather(*(self.get(client, "cart", "/export") for _ in range(4)))
        while self.fault == "two-faults":
            await self.lock("categories", 0.8)
            await asyncio.sleep(0.1)

    async def run(self, client):
        self.spawn(self.visit(client))
        self.spawn(self.order(client))
        await asyncio.sleep(WARM_UP_SECONDS)
        self.exports.clear()
        await asyncio.sleep(BASELINE_SECONDS)
        self.onset = int(time.time())
        self.publish(fault=self.fault)
        self.spawn(self.inject(client))
        await asyncio.sleep(FAULT_SECONDS)

    def stop(self):
        for task in self.tasks:
            task.cancel()
        for process in self.processes.values():
            process.kill()
            process.wait()


async def record(systems):
    async with aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=0)) as client:
        try:
            await asyncio.gather(*(system.start() for system in systems))
            await asyncio.gather(*(system.run(client) for system in systems))
        finally:
            for system in systems:
                system.stop()


def main(output, database_url, redis_url):
    truths, labels_file = json.loads((HERE / "labels.json").read_text()), Path(output, "labels.json")
    labels = json.loads(labels_file.read_text()) if labels_file.exists() else {}
    missing = [fault for fault in truths if fault not in labels or not Path(output, f"{fault}.jsonl").exists()]
    for number in sorted({truths[fault]["round"] for fault in missing}):
        faults = [fault for fault in missing if truths[fault]["round"] == number]
        with tempfile.TemporaryDirectory(dir=HERE) as directory:
            systems = [System(fault, truths[fault].get("queue"), database_url, redis_url, directory) for fault in faults]
            asyncio.run(record(systems))
        # The conversion would delay the proxies, so it follows the run.
        for system in systems:
            Path(output, f"{system.fault}.jsonl").write_text("".join(json_line(*export) for export in system.exports))
            truth = truths[system.fault]
            labels[system.fault] = truth | {"onset": system.onset if truth["service"] else None}
        labels_file.write_text(json.dumps(labels, indent=1))


if __name__ == "__main__":
    main(*sys.argv[1:])
