"""What only a Python handler can do to its worker."""

import asyncio
import math
import os
import sys
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor

import httpx
import pytest

from stanchion import Stanchion
from stanchion.worker import Worker
from waiting import eventually


@pytest.fixture
def run_job(direct):
    def run_job(handler, client=direct, **policy):
        queue = f"q{uuid.uuid4().hex}"
        id = direct.enqueue_job({"queue": queue, "kind": "work", "policy": {"max_attempts": 1, **policy}})["id"]
        worker = Worker(client, queue=queue, handlers={"work": handler}, concurrency=1, lease_seconds=600)
        with ThreadPoolExecutor() as threads:
            running = threads.submit(worker.run)
            try:
                job = eventually(lambda: direct.get_job(id), lambda job: job["state"] in ("completed", "dead"))
            finally:
                worker.stop()
        assert running.exception() is None
        return job

    return run_job


def test_an_exit_in_an_async_handler_ends_only_its_job(run_job):
    async def parse_arguments(job):
        sys.exit(2)

    assert "SystemExit: 2" in run_job(parse_arguments)["message"]


def test_a_timeout_in_an_async_handler_keeps_its_stack(run_job):
    async def ask_supplier(job):
        async with asyncio.timeout(0):
            await asyncio.Event().wait()

    assert "at ask_supplier" in run_job(ask_supplier)["message"]


def test_progress_that_is_not_finite_does_not_fail_the_job(run_job):
    assert run_job(lambda job: [job.progress(percent) for percent in (math.nan, math.inf)])["state"] == "completed"


def test_a_hanging_heartbeat_does_not_delay_the_timeout(run_job):
    def handler(job):
        job.progress(1)
        try:
            job.sleep(600)
        finally:
            stopped.set()

    def hang(request):
        if request.url.path.endswith("/heartbeat") and not stopped.wait(60):
            gave_up.set()

    stopped, gave_up = threading.Event(), threading.Event()
    with Stanchion(os.environ["BASE"], api_key=os.environ["KEY"], http=lambda: httpx.Client(event_hooks={"request": [hang]})) as client:
        assert run_job(handler, client, timeout_seconds=2)["last_reason"] == "timeout"
    assert not gave_up.is_set()


def test_heartbeats_continue_while_handlers_use_all_connections(run_job, direct):
    def handler(job):
        running.append(job)
        client.get_health()

    def hold_connection(request):
        if "health" in request.url.path:
            running[0].progress(50)
            eventually(lambda: direct.get_job(running[0].id).get("progress"))

    def create_http():
        return httpx.Client(event_hooks={"request": [hold_connection]})

    running = []
    with Stanchion(os.environ["BASE"], api_key=os.environ["KEY"], http=create_http, max_connections=1) as client:
        assert run_job(handler, client)["state"] == "completed"
