"""Only mypy reads this file. In strict mode, it fails if an ignored error is missing."""

from typing import assert_type

from stanchion import Stanchion
from stanchion.webhooks import WebhookEvent


def receive(event: WebhookEvent) -> None:
    print(event["type"] == "stock.outt")  # type: ignore[comparison-overlap]
    if event["type"] == "order.canceled":
        assert_type(event["data"]["version"], int)
    if event["type"] == "stock.out":
        assert_type(event["data"].get("product_id"), str | None)
        print(event["data"]["slug"])  # type: ignore[typeddict-item]


def subscribe(client: Stanchion) -> None:
    client.put_webhook("erp", {"types": ["*", "order.*", "product.*", "stock.out"]})
    client.put_webhook("erp", {"types": client.get_webhook("erp")["types"]})
    client.put_webhook("erp", {"types": ["stock.outt"]})  # type: ignore[list-item]
    client.put_webhook("erp", {"types": ["products.*"]})  # type: ignore[list-item]


def follow(client: Stanchion) -> None:
    for change in client.list_changes(after="now")["items"]:
        print(change["topic"] == "stocks")  # type: ignore[comparison-overlap]
        if change["topic"] == "product":
            assert_type(change.get("slug"), str | None)
            print(change["product_id"])  # type: ignore[typeddict-item]
