#!/usr/bin/env python3
"""Prints a tab-separated product feed for Google Merchant Center.

    BASE=http://127.0.0.1:8080 KEY=stn_… google_shopping.py https://shop.example/products/ > feed.tsv

The argument is the address of a product page without its slug. Requires Python 3.9 without packages, and an API key with the scope
catalog:read. If the script fails, keep the previous feed.
"""

import csv
import json
import os
import sys
import urllib.parse
import urllib.request

BASE = os.environ["BASE"]
MAX_SKUS_PER_REQUEST = 100
COLUMNS = "id item_group_id title description link image_link price sale_price availability availability_date brand gtin".split()


def get(path):
    request = urllib.request.Request(BASE + path, headers={"Authorization": f"Bearer {os.environ['KEY']}"})
    return urllib.request.urlopen(request, timeout=30)


def variants_for_sale():
    """Returns the product and the variant of each SKU."""
    variants = {}
    with get("/v1/catalog/export?complete=true") as export:
        for line in export.read().splitlines():
            product = json.loads(line)
            for variant in product["variants"]:
                if product["status"] == "active" and variant["enabled"]:
                    variants[variant["sku"]] = (product, variant)
    return variants


def offers(skus):
    """Yields the price, the availability and the image of each SKU."""
    for start in range(0, len(skus), MAX_SKUS_PER_REQUEST):
        query = urllib.parse.urlencode({"details": "true", "sku": skus[start : start + MAX_SKUS_PER_REQUEST]}, doseq=True)
        with get(f"/v1/availability?{query}") as response:
            yield from json.load(response)["items"]


def availability(offer):
    if offer["availability"] in ("in_stock", "low"):
        return "in_stock"
    # Google accepts a backorder only with a date.
    return "backorder" if offer.get("restock_expected_at") else "out_of_stock"


def row(product, variant, offer, page_url):
    price = offer["price"]
    regular_price = price.get("compare_at", price)
    image = offer.get("image")
    return {
        "id": variant["sku"],
        "item_group_id": product["id"] if len(product["variants"]) > 1 else "",
        "title": " ".join([product["name"], *variant["options"].values()]),
        "description": " ".join(product["description"].split()),
        "link": page_url + product["slug"],
        "image_link": urllib.parse.urljoin(BASE, image["url"]) if image else "",
        "price": f"{regular_price['decimal']} {price['currency']}",
        "sale_price": f"{price['decimal']} {price['currency']}" if "compare_at" in price else "",
        "availability": availability(offer),
        "availability_date": offer.get("restock_expected_at"),
        "brand": product["attributes"].get("brand"),
        "gtin": variant.get("barcode"),
    }


def main(page_url):
    variants = variants_for_sale()
    sys.stdout.reconfigure(encoding="utf-8")
    feed = csv.DictWriter(sys.stdout, COLUMNS, delimiter="\t", lineterminator="\n")
    feed.writeheader()
    for offer in offers(list(variants)):
        product, variant = variants[offer["sku"]]
        feed.writerow(row(product, variant, offer, page_url))


if __name__ == "__main__":
    main(sys.argv[1])
