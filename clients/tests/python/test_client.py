"""The scenarios of the Python package, for both clients. ../typescript/client.test.ts has the same ones."""

import asyncio
import base64
import contextlib
import errno
import inspect
import io
import json
import math
import os
import pickle
import queue
import socket
import subprocess
import sys
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from pathlib import Path

import httpx
import pytest
import uvicorn
from standardwebhooks.webhooks import Webhook
from starlette.applications import Starlette
from starlette.datastructures import Headers
from starlette.middleware import Middleware
from starlette.responses import Response
from starlette.routing import Route
from uvicorn.middleware.proxy_headers import ProxyHeadersMiddleware

import stanchion as api
from stanchion import AsyncStanchion, Stanchion, etag_of, headers_of
from stanchion.asgi import RateLimitMiddleware, client_address
from stanchion.types import ProductWebhookEvent, ProductWebhookEventData
from stanchion.webhooks import WebhookError, verify_webhook
from stanchion.worker import Worker
from waiting import eventually

BASE, KEY = os.environ["BASE"], os.environ["KEY"]
PNG = base64.b64decode("iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==")
UNREACHABLE = "http://127.0.0.1:2"


class Blocking:
    """Lets a scenario call the async client like the other one."""

    def __init__(self, runner, client):
        self.runner, self.client = runner, client

    def __getattr__(self, name):
        async def call(*arguments, **options):
            result = getattr(self.client, name)(*arguments, **options)
            return [item async for item in result] if inspect.isasyncgen(result) else await result

        return lambda *arguments, **options: self.runner.run(call(*arguments, **options))


@pytest.fixture(params=["sync", "async"])
def connect(request):
    with asyncio.Runner() as runner, contextlib.ExitStack() as stack:

        def connect(url=BASE, api_key=KEY, **options):
            if request.param == "sync":
                return stack.enter_context(Stanchion(url, api_key=api_key, **options))
            client = Blocking(runner, AsyncStanchion(url, api_key=api_key, **options))
            stack.callback(client.aclose)
            return client

        yield connect


@pytest.fixture
def stocked(direct):
    def stocked(**fields):
        price = {"regular_price": 100, "currency": "EUR"}
        product = direct.create_product(
            {"sku": f"{unique()}/ü#?", "name": "Lamp", "categories": ["Lamps"], "status": "active", **price, **fields}
        )
        sku = product["variants"][0]["sku"]
        direct.adjust_stock(sku, {"delta": 5})
        return product["id"], sku

    return stocked


def unique():
    return f"n{uuid.uuid4().hex}"


def cart_of(sku, quantity=2):
    return {"lines": [{"sku": sku, "quantity": quantity}]}


def failure(kind, call, *arguments, **options):
    with pytest.raises(kind) as raised:
        call(*arguments, **options)
    return raised.value


@contextlib.contextmanager
def serve(app):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        server = uvicorn.Server(uvicorn.Config(app, log_level="critical", lifespan="on", timeout_keep_alive=600))
        thread = threading.Thread(target=server.run, args=[[listener]])
        thread.start()
        try:
            yield f"http://127.0.0.1:{listener.getsockname()[1]}"
        finally:
            server.should_exit = True
            thread.join()


def test_problems_become_typed_errors(connect, stocked):
    client, (_, sku) = connect(), stocked()
    cart = {"lines": [{"sku": sku, "quantity": 6}, {"sku": "unknown", "quantity": 1}]}
    short = failure(api.InsufficientStockError, client.create_reservation, cart)
    assert sorted((line["available"], line["reason"]) for line in short.lines) == [(0, "unknown_sku"), (5, "insufficient_stock")]
    assert (short.status, short.type, short.request_id) == (409, "insufficient-stock", short.headers["x-request-id"])
    assert pickle.loads(pickle.dumps(short)).lines == short.lines
    assert failure(api.ValidationError, client.create_reservation, {"lines": []}).errors[0]["pointer"] == "/lines"
    assert failure(api.ProblemError, stocked, sku=sku).type == "sku-taken"
    failure(api.NotFoundError, client.get_product, uuid.uuid4())
    failure(api.UnauthenticatedError, connect(api_key=None).get_stock, sku)
    failure(api.NetworkError, connect(UNREACHABLE, max_retries=0).create_reservation, cart)


def test_any_json_from_a_proxy_leaves_the_outcome_of_a_write_unknown(connect, faults):
    for status, body in [(200, "null"), (200, "[]"), (503, "null"), (502, '{"detail": {"code": 7}, "errors": ["no upstream"]}')]:
        client = connect(faults("", [status, {"content-type": "application/problem+json"}, body]).url, max_retries=0)
        failure(api.UnknownOutcomeError, client.adjust_stock, "A", {"delta": 1})


def test_a_new_event_loop_does_not_load_the_certificates_again(monkeypatch):
    async def visit():
        async with client:
            await client.get_health()

    client = AsyncStanchion(BASE)
    asyncio.run(visit())
    monkeypatch.setenv("SSL_CERT_FILE", "missing.pem")
    asyncio.run(visit())


def test_a_client_that_is_never_closed_leaves_no_warnings():
    program = f"""
import asyncio, gc, stanchion

async def drop():
    await stanchion.AsyncStanchion({BASE!r}).get_health()
    gc.collect()

client = stanchion.AsyncStanchion({BASE!r})
for call in [client.get_health(), client.get_health(), drop()]:
    asyncio.run(call)
asyncio.new_event_loop().run_until_complete(client.get_health())
"""
    assert subprocess.run([sys.executable, "-c", program], capture_output=True, check=True).stderr == b""


def test_a_proxy_from_the_environment_applies(connect, monkeypatch):
    monkeypatch.setenv("http_proxy", UNREACHABLE)
    monkeypatch.setenv("no_proxy", "other.example")
    failure(api.NetworkError, connect(max_retries=0).get_health)
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    connect().get_health()


def test_a_put_whose_connection_breaks_is_not_repeated(connect, faults):
    proxy = faults("", "pass", "lose")
    client = connect(proxy.url)
    client.get_health()
    failure(api.UnknownOutcomeError, client.put_limit, unique(), {"rate": {"tokens": 1, "period_seconds": 1}, "burst": 1})
    assert len(proxy.seen()) == 2


def test_mistakes_are_rejected_and_not_ignored(connect):
    client = connect()
    failure(ValueError, client.delete_limit, "..")
    failure(TypeError, etag_of, {})
    failure(ValueError, client.check_limit, {"limit": "api", "key": "ann", "cost": float("nan")})
    assert "secret" not in str(failure(ValueError, connect, api_key="secret\n"))
    failure(TypeError, client.import_catalog, "", idempotency_key="import-1")
    failure(TypeError, client.search_products, instock=True)


def test_a_local_mistake_names_its_option_and_sends_nothing(connect, faults):
    proxy = faults("")
    client = connect(proxy.url)
    for name, value in [*(("idempotency_key", key) for key in ["a ", "ü", 7, uuid.uuid4()]), ("timeout", -1)]:
        assert f"{name} must" in str(failure((TypeError, ValueError), client.adjust_stock, "A", {"delta": 1}, **{name: value}))
    assert "x-note" in str(failure(ValueError, client.adjust_stock, "A", {"delta": 1}, headers={"x-note": "a\n"}))
    assert "if_match" in str(failure(TypeError, client.confirm_reservation, "id", if_match=1))
    assert "body must" in str(failure(TypeError, client.count_stock, io.BytesIO(b"{}")))
    assert "sku must" in str(failure(TypeError, client.get_availability, sku=iter(["A"])))
    assert proxy.seen() == []


def test_results_can_be_sent_back(connect, stocked):
    client, (id, first), (_, second) = connect(timeout=math.inf), stocked(), stocked()
    for skus in [{first, second}, {first: 1, second: 2}.keys()]:
        assert len(client.get_availability(sku=skus)["items"]) == 2
    cart = client.create_reservation(cart_of(first))
    cart = client.modify_reservation(cart["id"], lambda cart: {"lines": [*cart["lines"], {"sku": second, "quantity": 1}]})
    assert len(client.create_reservation({"lines": cart["lines"]})["lines"]) == 2
    (variant,) = client.put_product(id, client.get_product(id), if_match="*")["variants"]
    assert client.put_variant(variant["id"], client.get_variant(variant["id"]), if_match="*") == variant
    assert "must return a patch" in str(failure(TypeError, client.modify_product, id, lambda product: None))
    args = {"amount": Decimal("0.12345678901234567890123")}
    assert client.get_job(client.enqueue_job({"queue": unique(), "kind": "test", "args": args})["id"])["args"] == args


def test_the_async_client_works_in_a_second_event_loop_or_refuses_before_it_sends(direct, stocked):
    (_, sku), client = stocked(), AsyncStanchion(BASE, api_key=KEY)
    assert [asyncio.run(client.adjust_stock(sku, {"delta": 1}))["on_hand"] for _ in range(2)] == [6, 7]
    shared = httpx.AsyncClient()
    client = AsyncStanchion(BASE, api_key=KEY, http=lambda: shared)
    asyncio.run(client.get_stock(sku))
    assert "another event loop" in str(failure(RuntimeError, asyncio.run, client.adjust_stock(sku, {"delta": 1})))
    assert direct.get_stock(sku)["on_hand"] == 7


def test_a_sale_happens_once_although_its_responses_are_lost(connect, direct, faults, stocked):
    (_, sku), proxy = stocked(), faults("POST", "lose", "cut", "gateway", "pass", "lose")
    client = connect(proxy.url)
    cart = client.create_reservation(cart_of(sku))
    assert headers_of(cart)["idempotent-replayed"] == "true"
    assert client.confirm_reservation(cart["id"], if_match=etag_of(cart))["state"] == "confirmed"
    keys = [request["key"] for request in proxy.seen()]
    assert [keys.index(key) for key in keys] == [0, 0, 0, 0, 4, 4]
    stock = direct.get_stock(sku)
    assert (stock["on_hand"], stock["confirmed"]) == (5, 2)


def test_a_shipment_a_cancellation_and_a_return_happen_once_although_their_responses_are_lost(connect, direct, faults, stocked):
    (_, sku), proxy = stocked(), faults("POST", *["lose", "pass"] * 3)
    client, id = connect(proxy.url), direct.create_reservation(cart_of(sku, 3))["id"]
    direct.confirm_reservation(id)
    assert client.fulfill_reservation(id, cart_of(sku, 1))["state"] == "confirmed"
    assert client.release_reservation(id)["state"] == "released"
    assert direct.get_stock(sku)["on_hand"] == 4
    returned = {**cart_of(sku, 1), "location": "default"}
    (line,) = client.return_reservation(id, returned)["lines"]
    assert (line["fulfilled"], line["returned"], len(proxy.seen())) == (1, 1, 6)
    assert failure(api.ProblemError, client.return_reservation, id, returned).type == "more-than-shipped"
    assert direct.get_stock(sku)["available"] == 5


def test_an_order_is_corrected_and_the_rest_of_the_stock_is_offered(connect, faults, stocked):
    client, (_, sku) = connect(), stocked()
    lossy = connect(faults("POST", "lose", "pass", "lose").url)
    cart = client.create_reservation(cart_of(sku))
    assert lossy.expire_reservation(cart["id"], if_match=etag_of(cart))["state"] == "expired"
    client.confirm_reservation(cart["id"], if_match=etag_of(cart))
    assert client.expire_reservation(cart["id"])["state"] == "confirmed"
    client.fulfill_reservation(cart["id"])
    assert lossy.unfulfill_reservation(cart["id"], cart_of(sku, 1))["lines"][0]["fulfilled"] == 1
    assert failure(api.ProblemError, client.unfulfill_reservation, cart["id"], cart_of(sku)).type == "more-than-shipped"

    # The count has already seen the delivery that is reported after it.
    client.count_stock(json.dumps({"sku": sku, "on_hand": 7}))
    yesterday = (datetime.now(UTC) - timedelta(days=1)).isoformat()
    future = "2099-03-01T00:00:00Z"
    assert client.adjust_stock(sku, {"delta": 3, "occurred_at": yesterday})["on_hand"] == 7
    assert (
        failure(api.ValidationError, client.adjust_stock, sku, {"delta": 3, "occurred_at": future}).errors[0]["pointer"] == "/occurred_at"
    )

    client.put_location("pickup", {"name": "Pickup", "priority": 1, "public": True})
    client.transfer_stock(sku, {"from": "default", "to": "pickup", "quantity": 1})
    for quantity, can_order in [(1, True), (2, False)]:
        assert client.get_availability(sku=[sku], quantity=[quantity], location="pickup")["items"][0]["can_order"] == can_order

    client.update_stock(sku, {"safety_stock": 2}, if_match="*")
    assert client.get_stock(sku)["offerable"] == 4
    failure(api.InsufficientStockError, client.create_reservation, cart_of(sku, 6))
    client.create_reservation({**cart_of(sku, 6), "use_safety_stock": True})

    client.update_stock(sku, {"safety_stock": None, "backorder_limit": 3, "preorder": True, "restock_expected_at": future}, if_match="*")
    assert client.get_availability(sku=[sku])["items"][0]["restock_expected_at"].startswith("2099-03-01")
    assert client.adjust_stock(sku, {"delta": 2, "location": "default"})["backorder_limit"] == 1
    assert client.get_stock(sku)["offerable"] == 3


@pytest.mark.parametrize("refusal", ["429", "401"])
def test_a_refusal_after_a_lost_response_leaves_the_outcome_unknown_and_its_key_resolves_it(connect, direct, faults, stocked, refusal):
    (_, sku), client = stocked(), connect(faults("POST", "lose", refusal).url)
    error = failure(api.UnknownOutcomeError, client.adjust_stock, sku, {"delta": 1}, max_retries=1)
    assert direct.adjust_stock(sku, {"delta": 1}, idempotency_key=error.idempotency_key)["on_hand"] == 6


def test_an_import_an_api_key_and_a_webhook_are_never_sent_twice(connect, faults, stocked):
    (_, sku), proxy = stocked(), faults("", "cut", "lose", "gateway", "503")
    client = connect(proxy.url)
    failure(api.UnknownOutcomeError, client.import_catalog, json.dumps({"sku": sku, "name": "Tent"}))
    failure(api.UnknownOutcomeError, client.create_key, {"name": unique(), "scopes": ["stock:read"]})
    failure(api.UnknownOutcomeError, client.put_webhook, unique(), {"url": "https://erp.example/", "types": ["job.dead"]})
    assert failure(api.ProblemError, client.import_catalog, "").type == "overloaded"
    assert len(proxy.seen()) == 4


def test_a_limit_check_is_retried_only_with_the_idempotency_key_of_its_caller(connect, direct, faults):
    check, proxy = {"limit": unique(), "key": "ann"}, faults("", "lose", "lose")
    direct.put_limit(check["limit"], {"rate": {"tokens": 1, "period_seconds": 3600}, "burst": 5})
    client = connect(proxy.url)
    failure(api.UnknownOutcomeError, client.check_limit, check)
    assert client.check_limit({**check, "postpaid": True}, idempotency_key="cost-1")["remaining"] == 3
    assert [request.get("key") for request in proxy.seen()] == [None, "cost-1", "cost-1"]


def test_a_receipt_returns_its_tokens_once_although_the_request_is_retried(connect, direct, faults):
    check = {"limit": unique(), "key": "ann"}
    direct.put_limit(check["limit"], {"rate": {"tokens": 1, "period_seconds": 3600}, "burst": 5, "durable": True})
    direct.check_limit(check)
    receipt = direct.check_limit({**check, "receipt": True})["receipt"]
    proxy = faults("", "lose")
    connect(proxy.url).return_tokens(check["limit"], {"key": "ann", "receipt": receipt})
    assert len(proxy.seen()) == 2
    assert direct.check_limit({**check, "cost": 0})["remaining"] == 4


def test_a_count_that_ends_early_has_an_unknown_outcome(connect, faults):
    # The response begins only after the first 256 KiB, by which the server recognizes a retry.
    error = failure(api.UnknownOutcomeError, connect(faults("", "break").url).count_stock, "nonsense\n".ljust(300_000))
    assert error.idempotency_key
    assert (error.__cause__.type, error.__cause__.problem["summary"]["failed"]) == ("bad-request", 1)


def test_the_writes_that_are_declared_repeatable_succeed_when_repeated(direct, faults):
    """The worker's tests repeat the completions."""
    name = unique()
    direct.enqueue_job({"queue": name, "kind": "test"})
    (job,) = direct.claim_jobs(name, {"worker": name, "lease_seconds": 600})["jobs"]
    lease = {"attempt": job["attempt"], "lease": job["lease"]}
    proxy = faults("", *["lose", "pass"] * 3)
    with Stanchion(proxy.url, api_key=KEY) as client:
        client.extend_job_lease(job["id"], lease)
        direct.fail_job(job["id"], {**lease, "reason": "permanent"})
        assert client.discard_job(job["id"])["state"] == "cancelled"
        assert client.cancel_job(direct.enqueue_job({"queue": name, "kind": "test"})["id"])["state"] == "cancelled"
    assert len(proxy.seen()) == 6


def test_jobs_with_a_concurrency_key_run_one_at_a_time(connect):
    client, queue = connect(), unique()
    first, second = [client.enqueue_job({"queue": queue, "kind": "test", "concurrency": {"key": "order-7"}})["id"] for _ in range(2)]
    claim = {"worker": queue, "max": 2, "wait_seconds": 20, "lease_seconds": 600}
    (running,) = client.claim_jobs(queue, claim)["jobs"]
    (blocked,) = client.iterate_jobs(queue=queue, blocked=True)
    assert (running["id"], blocked["id"], blocked["blocked_by"]) == (first, second, first)
    assert blocked["concurrency"] == {"key": "order-7", "max": 1}
    client.complete_job(first, {"attempt": running["attempt"], "lease": running["lease"]})
    assert [job["id"] for job in client.claim_jobs(queue, claim)["jobs"]] == [second]


def test_a_rate_holds_jobs_back_until_it_is_deleted(connect):
    client, queue = connect(), unique()
    rate = {"rate": {"tokens": 1, "period_seconds": 3600}, "burst": 2}
    assert client.put_queue_rate(queue, rate) == rate
    client.enqueue_jobs({"jobs": [{"queue": queue, "kind": "test"}] * 3})
    claim = {"worker": queue, "max": 3, "lease_seconds": 600}
    assert len(client.claim_jobs(queue, claim)["jobs"]) == 2
    client.delete_queue_rate(queue)
    assert len(client.claim_jobs(queue, {**claim, "wait_seconds": 20})["jobs"]) == 1


def test_retries_honor_retry_after_and_are_bounded(connect, faults):
    proxy = faults("", "429:1", "pass", "503:3600", "lose", "lose")
    client = connect(proxy.url, max_retries=1)
    client.list_locations()
    first, second = proxy.seen()
    assert second["ms"] - first["ms"] >= 1000
    assert failure(api.ProblemError, client.list_locations).retry_after == 3600
    failure(api.NetworkError, client.list_locations)
    assert len(proxy.seen()) == 5


def test_a_timeout_ends_a_call(connect, faults, stocked):
    client = connect(faults("", "hang").url)
    # A timeout while connecting would be a different error.
    failure(api.UnknownOutcomeError, client.adjust_stock, stocked()[1], {"delta": 1}, timeout=httpx.Timeout(60, read=0.2), max_retries=0)


def test_iterators_read_all_pages(connect, direct, faults, stocked):
    category, client = unique(), connect(faults("", "pass", "lose").url)
    skus = [stocked(categories=[category])[1] for _ in range(5)]
    assert sorted(product["variant"]["sku"] for product in client.iterate_products(category=[category], limit=2)) == sorted(skus)
    assert [variant["sku"] for variant in client.iterate_variants(sku=skus, limit=2)] == sorted(skus)

    eventually(lambda: direct.search_products(category=[category], in_stock=True)["total"] == 5)
    assert len(list(client.iterate_search(category=[category], limit=2, offset=1, facet=["*", "category"]))) == 4


def test_a_category_finds_its_products_by_a_rule(direct, stocked):
    category, tag = unique(), unique()
    reduced, _ = stocked(attributes={"tags": tag, "width": 80.5}, sale={"price": 50})
    stocked(attributes={"tags": tag, "width": 90})
    rule = {"all": [f"attribute=tags:{tag}", "on_sale=true"]}
    assert direct.search_products(rule=json.dumps(rule))["total"] == 1
    assert direct.put_category(category, {"rule": rule}, details=True)["rule"] == rule

    page = direct.search_products(category=[category], attribute_min=["width:80"], on_sale=True, facet=["width"])
    assert ([item["id"] for item in page["items"]], page["facets"][0]["max"]) == ([reduced], 80.5)
    assert "rule" not in direct.update_category(category, {"rule": None}, details=True)


def test_an_update_starts_again_after_a_conflict_but_not_after_a_lost_response(connect, direct, faults, stocked):
    slug, client, rounds = unique(), connect(), []
    id, sku = stocked(slug=slug)

    def raise_price(variant, conflicts=0):
        rounds.append(variant)
        if len(rounds) <= conflicts:
            direct.update_variant(variant["id"], {"regular_price": variant["regular_price"] + 10}, if_match="*")
        return {"regular_price": variant["regular_price"] + 1}

    def raise_first(conflicts=0):
        return lambda product: raise_price(product["variants"][0], conflicts)

    (variant,) = client.modify_product(slug, raise_first(2))["variants"]
    assert variant["price"]["amount"] == 121
    rounds.clear()
    assert client.modify_variant(variant["id"], lambda variant: raise_price(variant, 1))["price"]["amount"] == 132
    failure(api.UnknownOutcomeError, connect(faults("PATCH", "lose").url).modify_product, id, raise_first())
    assert direct.get_variant(variant["id"])["price"]["amount"] == 133
    rounds.clear()
    failure(api.PreconditionFailedError, client.modify_product, id, raise_first(100))
    assert len(rounds) == 8
    cart, client = direct.create_reservation(cart_of(sku)), connect(faults("PATCH", "lose").url)
    assert client.modify_reservation(cart["id"], lambda cart: cart_of(sku, cart["lines"][0]["quantity"] + 1))["lines"][0]["quantity"] == 3


def test_the_confirmation_of_a_changed_cart_is_not_repeated(connect, direct, faults, stocked):
    (_, sku), proxy = stocked(), faults("", "cut")
    cart, client = direct.create_reservation(cart_of(sku)), connect(proxy.url)
    direct.update_reservation(cart["id"], cart_of(sku, 4))
    changed = failure(api.PreconditionFailedError, client.confirm_reservation, cart["id"], if_match=etag_of(cart))
    assert changed.reservation["lines"][0]["quantity"] == 4
    assert len(proxy.seen()) == 2
    assert client.release_reservation(cart["id"])["state"] == "released"
    assert failure(api.ReservationSettledError, client.confirm_reservation, cart["id"]).reservation["state"] == "released"


def test_files_streams_text_and_redirects_work(connect, faults, stocked):
    slug, client = unique(), connect()
    id, sku = stocked(slug=slug)
    counts = client.count_stock(json.dumps({"sku": sku, "on_hand": 9}) + '\n{"sku":"unknown","on_hand":1}\n')
    summary = {"updated": 1, "unchanged": 0, "superseded": 0, "failed": 1}
    assert counts == {"rejected": [{"line": 2, "reason": "unknown_sku"}], "summary": summary}
    negative = client.count_stock(json.dumps({"sku": sku, "on_hand": -1}))
    assert (negative["rejected"], negative["warnings"]) == ([], [{"line": 1, "warning": "negative"}])
    report = client.import_catalog(json.dumps({"sku": sku, "slug": f"{slug}-new"}) + '\n{"sku":"odd","a\u2028b":1}')
    assert (report["summary"]["updated"], [line["line"] for line in report["rejected"]]) == (1, [2])
    eventually(lambda: client.get_product(slug)["slug"] == f"{slug}-new")
    assert client.modify_product(slug, lambda product: {"name": "Renamed"})["name"] == "Renamed"
    assert "moved.example" in str(failure(api.ProblemError, connect(faults("", "moved").url).adjust_stock, sku, {"delta": 1}))
    export = client.export_catalog()
    assert sku.encode() in (client.runner.run(export.aread()) if isinstance(client, Blocking) else export.read())
    assert len(client.create_image(id, PNG)["image_ids"]) == 1
    assert isinstance(client.get_health(), str)
    assert client.delete_product(id, if_match="*") is None


@pytest.mark.parametrize("ending", ["read", "close", "cut", "drop"])
def test_a_download_keeps_its_slot_until_it_ends(connect, faults, stocked, ending):
    def finish(download, method):
        return client.runner.run(getattr(download, f"a{method}")()) if isinstance(client, Blocking) else getattr(download, method)()

    stocked()
    client = connect(faults("export", *["cut" if ending == "cut" else "pass"] * 2).url, max_connections=1, max_retries=0)
    # The second round would notice a slot that was given back twice.
    for _ in range(2):
        download = client.export_catalog()
        connection = download.extensions["network_stream"].get_extra_info("socket")
        assert "max_connections" in str(failure(api.NetworkError, client.get_health, timeout=httpx.Timeout(60, pool=0.05)))
        if ending == "drop":
            del download
        elif ending == "cut":
            failure(httpx.TransportError, finish, download, "read")
        else:
            finish(download, ending)
        client.get_health()
        assert ending == "read" or connection.fileno() == -1


def test_a_download_can_be_read_by_a_hook(stocked):
    _, sku = stocked()
    with Stanchion(BASE, api_key=KEY, http=lambda: httpx.Client(event_hooks={"response": [httpx.Response.read]})) as client:
        assert sku.encode() in client.export_catalog().read()


def test_a_webhook_of_the_server_is_verified_and_a_forged_one_is_not(direct, stocked):
    name, received = unique(), queue.Queue()

    async def receive(request):
        received.put((await request.body(), request.headers))
        return Response()

    with serve(Starlette(routes=[Route("/", receive, methods=["POST"])])) as url:
        secret = direct.put_webhook(name, {"url": url, "types": ["product.created"]})["secret"]
        id, _ = stocked()
        body, headers = eventually(lambda: received.get(timeout=120), lambda request: id.encode() in request[0])
        direct.delete_webhook(name)
    event = verify_webhook(secret, body, headers)
    assert (event["type"], event["subject"], event["data"]["version"]) == ("product.created", id, 1)
    assert event.keys() == ProductWebhookEvent.__annotations__.keys()
    assert event["data"].keys() <= ProductWebhookEventData.__annotations__.keys()
    failure(WebhookError, verify_webhook, secret, body + b" ", headers)
    failure(WebhookError, verify_webhook, secret, body, {**headers, "webhook-signature": "damaged"})
    failure(WebhookError, verify_webhook, secret, body, {})
    failure(WebhookError, verify_webhook, secret, None, headers)
    failure(ValueError, verify_webhook, "", body, headers)


def test_an_event_type_of_a_newer_server_is_accepted():
    secret, now, body = "whsec_c2VjcmV0", datetime.now(UTC), '{"type": "voucher.redeemed", "data": {}}'
    headers = {"webhook-id": "1", "webhook-timestamp": str(int(now.timestamp())), "webhook-signature": Webhook(secret).sign("1", now, body)}
    assert verify_webhook(secret, body, headers) == json.loads(body)


def test_the_client_address_is_the_one_that_the_first_proxy_has_seen():
    for case in json.loads((Path(__file__).parents[1] / "addresses.json").read_text()):
        headers = [(b"x-forwarded-for", value.encode()) for value in case["forwarded"]]
        scope = {"client": (case["peer"], 4711) if "peer" in case else None, "headers": headers}
        assert client_address(scope, proxies=case["proxies"], ipv6_prefix=case.get("prefix", 64)) == case.get("key"), case
    failure(ValueError, client_address, scope, proxies=-1)


def test_an_address_that_the_server_took_from_a_header_is_no_bucket_key():
    async def app(scope, receive, send):
        assert scope["client"][0] != "192.0.2.1"
        assert client_address(scope, proxies=0) is None, scope

    ports = ["", ":80", ":080", ":+8_0", ": 80", ":-1", ":80\x1f", ":x", ":80, 10.0.0.1:81"]
    for forwarded in [host + port for host in ("203.0.113.9", "[2001:db8::1]", "2001:db8::1") for port in ports]:
        scope = {"type": "http", "client": ("192.0.2.1", 4711), "headers": [(b"x-forwarded-for", forwarded.encode())]}
        asyncio.run(ProxyHeadersMiddleware(app, trusted_hosts="*")(scope, None, None))
    headers = [(b"x-forwarded-for", b"203.0.113.9"), (b"x-forwarded-port", b"443")]
    assert client_address({"client": ["203.0.113.9", 443], "headers": headers}, proxies=0) is None


def test_the_middleware_limits_an_asgi_application(connect, direct, faults):
    limit = unique()
    direct.put_limit(limit, {"rate": {"tokens": 1, "period_seconds": 3600}, "burst": 1})

    def limited(path, url, **options):
        options = {"limit": limit, "key": lambda scope: Headers(scope=scope).get("x-user"), "timeout": 60, **options}
        return Middleware(RateLimitMiddleware, AsyncStanchion(url, api_key=KEY), applies=lambda scope: scope["path"] == path, **options)

    middleware = [
        limited("/limited", BASE, fail_open=True),
        limited("/closed", UNREACHABLE),
        limited("/open", UNREACHABLE, fail_open=True),
        limited("/throttled", faults("", "429").url, fail_open=True),
        limited("/shed", faults("", "503").url, fail_open=True),
        limited("/maintenance", faults("", [200, {}, "{}"]).url),
        limited("/expensive", BASE, cost=lambda scope: 10**30),
        limited("/wrong", BASE, limit="unknown", fail_open=True),
    ]
    app = Starlette(routes=[Route("/{path}", lambda request: Response())], middleware=middleware)
    with serve(app) as url, httpx.Client(base_url=url, timeout=60) as visitor:
        for headers in [{"x-user": "ann"}, {"x-user": "x" * 300}, {}]:
            first, second = visitor.get("/limited", headers=headers), visitor.get("/limited", headers=headers)
            assert (first.status_code, second.status_code) == (200, 429)
            assert "r=0" in first.headers["ratelimit"] and int(second.headers["retry-after"]) > 3000
        expected = {"/closed": 503, "/open": 200, "/throttled": 503, "/shed": 503, "/maintenance": 503, "/expensive": 422, "/wrong": 500}
        assert {path: visitor.get(path).status_code for path in expected} == expected
        assert visitor.get("/expensive").json()["violated-policies"] == [limit]
    assert connect().check_limit({"limit": limit, "key": "ann"})["allowed"] is False


async def status_of(app, path, root_path=""):
    return (
        await httpx.ASGITransport(app, root_path=root_path).handle_async_request(httpx.Request("GET", f"http://shop{path}"))
    ).status_code


def test_the_middleware_sees_paths_without_the_root_path():
    client = AsyncStanchion(UNREACHABLE)
    app = RateLimitMiddleware(Response(), client, limit="api", key=lambda scope: "ann", applies=lambda scope: scope["path"] == "/api/cart")
    requests = [("/shop/api/cart", "/shop"), ("/api/cart", "/shop"), ("/api/cart", "/a"), ("/shop/health", "/shop")]
    assert [asyncio.run(status_of(app, *request)) for request in requests] == [503, 503, 503, 200]
    app = RateLimitMiddleware(Response(), client, limit="api", key=lambda scope: 0)
    assert "option `key`" in str(failure(TypeError, asyncio.run, status_of(app, "/")))


def test_the_middleware_takes_the_tokens_of_all_limits_or_of_none_and_a_hook_writes_the_denial(direct):
    rate, quota = unique(), unique()
    direct.put_limit(rate, {"rate": {"tokens": 1, "period_seconds": 3600}, "burst": 1})
    direct.put_limit(quota, {"burst": 2, "plans": {"pro": 3}, "quota": {"period": "month", "time_zone": "UTC"}})
    plans = {"/both": [rate, quota], "/quota": [quota], "/free": [], "/pro": {"limit": quota, "plan": "pro"}}
    plans["/gold"] = [rate, {"limit": quota, "plan": "gold"}]
    app = RateLimitMiddleware(
        Response(),
        AsyncStanchion(BASE, api_key=KEY),
        limit=lambda scope: plans.get(scope["path"]),
        key=lambda scope: "ann",
        on_denied=lambda scope, denials: Response(status_code=402 if denials[-1].get("is_quota") else 429),
        timeout=60,
    )
    paths = ["/both", "/both", "/both", "/quota", "/quota", "/both", "/free", "/pro", "/pro"]
    assert [asyncio.run(status_of(app, path)) for path in paths] == [200, 429, 429, 200, 402, 402, 200, 200, 402]
    assert failure(api.ProblemError, asyncio.run, status_of(app, "/gold")).status == 422
    assert "option `limit`" in str(failure(TypeError, asyncio.run, status_of(app, "/unknown")))


def test_concurrent_checks_share_a_request_and_each_has_its_own_result(direct, faults):
    limit, proxy = unique(), faults("")
    direct.put_limit(limit, {"rate": {"tokens": 1, "period_seconds": 3600}, "burst": 2})
    client = AsyncStanchion(proxy.url, api_key=KEY)

    async def check_all(checks):
        calls = [client.check_limit({"limit": limit, "key": key, "cost": cost}) for key, cost in checks]
        return await asyncio.gather(*calls, return_exceptions=True)

    too_expensive, mistake, too_large, *decisions = asyncio.run(
        check_all([("ann", 3), ("ann", math.nan), ("x" * 2**21, 1), *[("ann", 1)] * 3])
    )
    assert sorted(decision["allowed"] for decision in decisions) == [False, True, True]
    assert "x-request-id" in headers_of(decisions[0])
    assert too_expensive.type == "cost-above-burst" and too_expensive.request_id
    assert isinstance(mistake, ValueError) and isinstance(too_large, api.StanchionError)
    assert len(proxy.seen()) == 3
    assert {decision["remaining"] for decision in asyncio.run(check_all([(f"user-{index}", 1) for index in range(250)]))} == {1}
    assert len(proxy.seen()) == 6


def test_threads_share_requests_and_a_stuck_limit_delays_only_its_own_checks(direct):
    slow, fast = unique(), unique()
    for limit in [slow, fast]:
        direct.put_limit(limit, {"rate": {"tokens": 1, "period_seconds": 3600}, "burst": 10})
    sizes, may_go = [], threading.Event()

    def hold(request):
        if slow.encode() in request.content:
            sizes.append(len(json.loads(request.content)["items"]))
            may_go.wait(240)

    client = Stanchion(BASE, api_key=KEY, timeout=240, http=lambda: httpx.Client(event_hooks={"request": [hold]}))
    with client, ThreadPoolExecutor(12) as threads:
        try:
            checks = []
            for _ in range(12):
                checks.append(threads.submit(client.check_limit, {"limit": slow, "key": "ann"}))
                # Otherwise the first checks could share a request.
                eventually(lambda: len(sizes) == min(len(checks), 2))
            eventually(lambda: [len(group.waiting) for group in list(client._pools.get().batcher._groups.values())] == [10])
            assert client.check_limit({"limit": fast, "key": "ann"})["allowed"]
        finally:
            may_go.set()
        assert [check.result()["allowed"] for check in checks].count(True) == 10
    assert sizes == [1, 1, 10]


def test_a_smaller_batch_waits_for_the_request_before_it(direct):
    limit, sizes = unique(), []
    direct.put_limit(limit, {"rate": {"tokens": 1, "period_seconds": 3600}, "burst": 9})

    async def main():
        is_held, may_go = asyncio.Event(), asyncio.Event()

        async def hold(request):
            sizes.append(len(json.loads(request.content)["items"]))
            is_held.set()
            await may_go.wait()

        async with AsyncStanchion(
            BASE, api_key=KEY, timeout=120, http=lambda: httpx.AsyncClient(event_hooks={"request": [hold]})
        ) as client:

            def check():
                return asyncio.create_task(client.check_limit({"limit": limit, "key": "ann"}))

            checks = [check() for _ in range(3)]
            await asyncio.wait_for(is_held.wait(), 120)
            for _ in range(4):
                checks.append(check())
                # The call joins its group in one turn of the event loop, and a request takes it once no further call arrives.
                for _turn in range(8):
                    await asyncio.sleep(0)
            may_go.set()
            await asyncio.gather(*checks)

    asyncio.run(main())
    assert sizes == [3, 3, 1]


def test_a_check_that_was_given_up_is_not_sent(direct):
    limit = unique()
    direct.put_limit(limit, {"rate": {"tokens": 1, "period_seconds": 3600}, "burst": 9})

    async def main():
        async with AsyncStanchion(BASE, api_key=KEY, max_connections=1) as client:
            # It keeps the only slot.
            download = await client.export_catalog()
            abandoned, patient = [asyncio.create_task(client.check_limit({"limit": limit, "key": "ann"})) for _ in range(2)]
            await failure_in(api.NetworkError, client.check_limit({"limit": limit, "key": "ann"}, timeout=0.05))
            abandoned.cancel()
            await download.aclose()
            return await patient

    async def failure_in(kind, call):
        with pytest.raises(kind):
            await call

    assert asyncio.run(main())["remaining"] == 8
    assert direct.check_limit({"limit": limit, "key": "ann", "cost": 0})["remaining"] == 8


def test_a_request_ends_when_all_its_checks_are_canceled():
    async def main():
        requests = asyncio.Queue()

        async def hold(request):
            requests.put_nowait(held := asyncio.Future())
            await held

        async with AsyncStanchion(BASE, http=lambda: httpx.AsyncClient(event_hooks={"request": [hold]})) as client:
            checks = [asyncio.create_task(client.check_limit({"limit": "api", "key": "ann"})) for _ in range(2)]
            held = await asyncio.wait_for(requests.get(), 120)
            for check in checks:
                assert not held.done()
                check.cancel()
                await asyncio.wait([check])
            await asyncio.wait([held], timeout=120)
            assert held.cancelled()

    asyncio.run(main())


def test_the_middleware_fails_open_only_while_its_probe_fails(direct):
    limit = unique()
    direct.put_limit(limit, {"rate": {"tokens": 1, "period_seconds": 3600}, "burst": 1})
    checks = []

    def fail(code, stall=0):
        def raise_error():
            time.sleep(stall)
            raise httpx.ConnectError("failed") from OSError(code, "failed")

        return raise_error

    behaviors = {"/healthz": None, "/v1/limits/check/bulk": fail(errno.ETIMEDOUT)}

    class Flaky(httpx.AsyncHTTPTransport):
        async def handle_async_request(self, request):
            checks.extend([request] if request.method == "POST" else [])
            behavior = behaviors[request.url.path]
            if behavior == "hang":
                await asyncio.sleep(request.extensions["timeout"]["connect"])
                raise httpx.ConnectTimeout("timeout")
            return behavior() if behavior else await super().handle_async_request(request)

    client = AsyncStanchion(BASE, api_key=KEY, http=lambda: httpx.AsyncClient(transport=Flaky()))
    options = {"limit": limit, "key": lambda scope: "ann", "fail_open": True}
    patient, hurried = [RateLimitMiddleware(Response(), client, **options, timeout=timeout) for timeout in [math.inf, 1]]

    async def statuses():
        return set(await asyncio.gather(*(status_of(patient, "/") for _ in range(25))))

    async def main():
        # A flood makes checks fail, uses up the sockets, or stalls this process.
        assert await statuses() == {503}
        behaviors["/healthz"] = fail(errno.EMFILE)
        assert await statuses() == {503}
        behaviors["/healthz"] = fail(errno.ETIMEDOUT, stall=0.6)
        assert await status_of(hurried, "/") == 503
        behaviors["/healthz"] = "hang"
        asyncio.get_running_loop().set_default_executor(threads := ThreadPoolExecutor(1))
        threads.submit((is_idle := threading.Event()).wait, 120)
        assert await status_of(hurried, "/") == 503
        is_idle.set()

        behaviors["/healthz"] = fail(errno.ECONNREFUSED)
        assert await statuses() == {200}
        checks.clear()
        assert (await statuses(), checks) == ({200}, [])
        behaviors["/healthz"] = lambda: httpx.Response(429)
        async with asyncio.timeout(120):
            while await statuses() != {503}:
                await asyncio.sleep(0.05)
        behaviors["/v1/limits/check/bulk"] = None
        assert [await status_of(patient, "/") for _ in range(2)] == [200, 429]

    asyncio.run(main())


def test_cancelling_an_embedded_worker_returns_its_jobs(direct):
    name = unique()
    id = direct.enqueue_job({"queue": name, "kind": "slow"})["id"]

    async def main():
        began = asyncio.Event()

        async def slow(job):
            began.set()
            await asyncio.sleep(600)

        worker = asyncio.create_task(
            Worker(direct, queue=name, handlers={"slow": slow}, lease_seconds=600, grace_seconds=0, report_timeout=100).run_async()
        )
        await asyncio.wait_for(began.wait(), 120)
        worker.cancel()
        with pytest.raises(asyncio.CancelledError):
            await worker

    asyncio.run(main())
    job = direct.get_job(id)
    assert (job["state"], job["failures"]) == ("waiting", 0)


def test_a_markets_price_is_converted_modified_and_removed(connect, stocked):
    client = connect()
    id, sku = stocked()
    market = unique()[:32]

    def price():
        return client.get_availability(sku=[sku], market=market)["items"][0]["price"]["amount"]

    def raise_price(variant):
        own = variant.get("markets", {}).get(market, {})
        return {"markets": {market: {"regular_price": own.get("regular_price", 200) + 1}}}

    created = client.put_market(market, {"currency": "JPY", "rate": "160", "follows_sales": True})
    assert price() == 160
    assert failure(api.ProblemError, connect(api_key=None).get_product, id, market=market).type == "unknown-market"
    view = client.get_product(id, market=market)
    failure(api.ValidationError, client.put_product, id, view, if_match="*")

    variant_id = view["variants"][0]["id"]
    client.modify_variant(variant_id, raise_price)
    client.modify_variant(variant_id, raise_price)
    client.modify_product(id, lambda product: {"variants": [{"sku": sku, **raise_price(product["variants"][0])}]})
    assert price() == 203
    client.modify_variant(variant_id, lambda variant: {"markets": {market: None}})
    client.put_market(market, {**created, "rate": "170"}, if_match=etag_of(created))
    assert price() == 170


def test_a_product_is_translated_by_a_patch_a_row_and_a_file(connect, direct, stocked):
    client = connect()
    id, _ = stocked(attributes={"color": "Red"})
    # Both clients run this on one server, and a locale cannot be deleted.
    locale = "fr" if isinstance(client, Stanchion) else "es"
    created = client.put_locale(locale, {})
    labels = {"color": {"label": "Couleur", "values": {"Red": "Rouge"}}}
    client.put_locale(locale, {**created, "labels": labels}, if_match=etag_of(created))

    [row] = [row for row in client.iterate_translations(locale=locale, state=["missing"], type=["product"]) if row["id"] == id]
    assert client.save_translations({"items": [{**row, "translation": "Lampe"}]})["saved"] == 1
    client.modify_product(id, lambda product: {"translations": {locale: {"name": product["translations"][locale]["name"] + " rouge"}}})
    view = client.get_product(id, locale=locale)
    assert (view["name"], view["labels"]) == ("Lampe rouge", labels)
    failure(api.ValidationError, client.put_product, id, view, if_match="*")

    client.modify_product(id, lambda product: {"name": "Big lamp"})
    file = direct.export_translations(locale=locale, state=["outdated"], format="csv").read().decode()
    assert client.import_translations(file.replace("Lampe rouge,,", "Lampe rouge,Grande lampe,"))["saved"] == 1
    assert client.get_product(id, locale=locale)["name"] == "Grande lampe"
