"""Concurrent enqueues and waits, for both clients. ../typescript/enqueues.test.ts has the same scenarios."""

import asyncio
import contextvars
import os
import sys
import types
import uuid
from concurrent.futures import ThreadPoolExecutor

import pytest

import stanchion as api
from stanchion import AsyncStanchion, Stanchion, headers_of
from waiting import eventually

BASE, KEY = os.environ["BASE"], os.environ["KEY"]
COUNT = 24
active_trace = contextvars.ContextVar("active_trace")


@pytest.fixture(params=["sync", "async"])
def run(request):
    """Return a function that makes calls at the same time, and returns their results or errors. `trace` sets the active trace."""

    def in_threads(url, method, calls):
        def call(client, argument, options):
            active_trace.set(options.pop("trace", None))
            return getattr(client, method)(argument, **options)

        with Stanchion(url, api_key=KEY) as client, ThreadPoolExecutor(len(calls)) as threads:
            futures = [threads.submit(call, client, *arguments) for arguments in calls]
            return [future.exception() or future.result() for future in futures]

    async def in_tasks(url, method, calls):
        async def call(client, argument, options):
            active_trace.set(options.pop("trace", None))
            return await getattr(client, method)(argument, **options)

        async with AsyncStanchion(url, api_key=KEY) as client:
            return await asyncio.gather(*(call(client, *arguments) for arguments in calls), return_exceptions=True)

    return in_threads if request.param == "sync" else lambda *arguments: asyncio.run(in_tasks(*arguments))


@pytest.fixture
def jobs():
    queue = f"q{uuid.uuid4().hex}"
    return [{"queue": queue, "kind": "greet", "args": number} for number in range(COUNT)]


def trace(number):
    return f"00-{number + 1:032x}-00f067aa0ba902b7-01"


def assert_enqueued_once(direct, jobs, results):
    assert [direct.get_job(result["id"])["args"] for result in results] == [job["args"] for job in jobs]
    assert len(direct.list_jobs(queue=jobs[0]["queue"], limit=100)["items"]) == len(jobs)


def test_each_call_of_a_batch_keeps_its_result_error_and_trace(run, jobs, faults, direct, monkeypatch):
    propagate = types.SimpleNamespace(inject=lambda carrier: carrier.update(traceparent=active_trace.get(None)))
    monkeypatch.setitem(sys.modules, "opentelemetry.propagate", propagate)
    proxy = faults("/batch$")
    calls = [(job, {"trace": trace(n)} if n % 2 else {"headers": {"traceparent": trace(n)}}) for n, job in enumerate(jobs)]
    *results, invalid = run(proxy.url, "enqueue_job", [*calls, ({**jobs[0], "priority": 99}, {})])
    assert proxy.seen()
    assert isinstance(invalid, api.ValidationError) and invalid.errors[0]["pointer"] == "/priority" and invalid.request_id
    assert_enqueued_once(direct, jobs, results)
    for number, result in enumerate(results):
        assert headers_of(result)["location"] == f"/v1/jobs/{result['id']}"
        assert direct.get_job(result["id"])["traceparent"][:35] == trace(number)[:35]


@pytest.mark.parametrize("fault", ["lose", "gateway", [413, {}, ""], [200, {}, "{}"]])
def test_a_failed_batch_enqueues_each_job_once(run, jobs, faults, direct, fault):
    results = run(
        faults("/v1/jobs(/batch)?$" if fault == "lose" else "/batch$", fault, fault).url, "enqueue_job", [(job, {}) for job in jobs]
    )
    assert_enqueued_once(direct, jobs, results)


def test_after_a_refused_batch_each_call_has_its_own_outcome(run, jobs, faults, direct):
    refusal, invalid = [413, {}, ""], [418, {}, ""]
    proxy = faults("/v1/jobs", refusal, refusal, "pass", "lose", invalid)
    results = run(proxy.url, "enqueue_job", [(job, {"max_retries": 0}) for job in jobs])
    stored = {job["args"] for job in direct.list_jobs(queue=jobs[0]["queue"], limit=100)["items"]}
    for number, result in enumerate(results):
        assert (number in stored) == isinstance(result, dict | api.UnknownOutcomeError), result


def test_a_request_without_a_response_does_not_hold_up_other_calls(run, jobs, faults, direct):
    # At most four of these jobs fit into a request, and the first two requests hang.
    large = [{**job, "args": "x" * 60_000} for job in jobs[:12]]
    proxy = faults("/v1/jobs", "hang", "hang")
    results = run(proxy.url, "enqueue_job", [(job, {"timeout": 5, "max_retries": 0}) for job in large])
    unknown = [result for result in results if isinstance(result, Exception)]
    assert 2 <= len(unknown) <= 8 and all(isinstance(error, api.UnknownOutcomeError) for error in unknown)
    assert proxy.seen()[2]["ms"] - proxy.seen()[0]["ms"] < 5000
    first = results.index(unknown[0])
    assert headers_of(direct.enqueue_job(large[first], idempotency_key=unknown[0].idempotency_key))["idempotent-replayed"] == "true"


def test_a_wait_outlasts_failures_and_has_a_deadline(run, jobs, faults, direct):
    first = direct.enqueue_job(jobs[0])["id"]
    second = direct.enqueue_job({**jobs[1], "after": [first]})["id"]
    watched = faults("wait_seconds")
    (pending,) = run(watched.url, "wait_for_job", [(second, {"seconds": 0.2})])
    assert {request["path"].partition("?")[2] for request in watched.seen()} == {"wait_seconds=0"}
    assert isinstance(pending, api.JobPendingError) and pending.job["waiting_for"] == [first]
    (missing,) = run(BASE, "wait_for_job", [(str(uuid.uuid4()), {"seconds": 600})])
    assert isinstance(missing, api.NotFoundError)
    proxy = faults("wait_seconds", "503")
    with ThreadPoolExecutor(1) as thread:
        ended = thread.submit(run, proxy.url, "wait_for_job", [(second, {"seconds": 120})])
        eventually(lambda: len(proxy.seen()) >= 2)
        direct.cancel_job(first)
        assert ended.result()[0]["state"] == "cancelled"
