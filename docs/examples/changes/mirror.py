#!/usr/bin/env python3
"""Keeps a copy of all products of a Stanchion server in memory, and prints each change.

    STANCHION_KEY=stn_… mirror.py --url http://127.0.0.1:8080

Requires Python 3.9 without packages, and an API key with the scopes changes:read and catalog:read. With catalog:write, the copy contains
drafts and archived products too.
"""

import argparse
import http.client
import json
import os
import time
import urllib.error
import urllib.request

PAUSE_S = 1
# A request for changes can take 20 seconds.
TIMEOUT_S = 30


def without_page_fields(page):
    """Removes the fields of a product page that change without a new version of the product. The export lacks them too."""
    del page["availability"], page["breadcrumbs"]
    for variant in page["variants"]:
        del variant["availability"]
    return page


class Mirror:
    def __init__(self, url, key):
        self.url = url.rstrip("/")
        self.key = key
        self.products = {}
        self.cursor = None

    def get(self, path):
        # Another server can serve a request for a changed product, and its cache can be older than the change.
        headers = {"Authorization": f"Bearer {self.key}", "Cache-Control": "no-cache, stale-if-error=0"}
        request = urllib.request.Request(self.url + path, headers=headers)
        return urllib.request.urlopen(request, timeout=TIMEOUT_S)

    def copy(self):
        """Reads all products. The cursor is older than the export, so that no change is missed."""
        with self.get("/v1/changes?after=now") as response:
            cursor = json.load(response)["next_cursor"]
        with self.get("/v1/catalog/export?complete=true") as lines:
            products = [json.loads(line) for line in lines]
        self.products = {product["id"]: product for product in products}
        self.cursor = cursor
        print(f"copied {len(products)} products", flush=True)

    def follow(self):
        """Waits for the next changes and applies them."""
        with self.get(f"/v1/changes?topic=product&after={self.cursor}") as response:
            page = json.load(response)
        for change in page["items"]:
            self.apply(change)
        # After an error, the same changes are read again.
        self.cursor = page["next_cursor"]

    def apply(self, change):
        known = self.products.get(change["key"])
        if known and known["version"] >= change["version"]:
            return
        product = self.read(change["key"])
        if product:
            self.products[product["id"]] = product
            print(f"updated {product['slug']}", flush=True)
        elif known:
            del self.products[change["key"]]
            print(f"removed {known['slug']}", flush=True)

    def read(self, product):
        """Returns a product, or None if it is deleted or hidden."""
        try:
            with self.get(f"/v1/products/{product}") as response:
                return without_page_fields(json.load(response))
        except urllib.error.HTTPError as error:
            if error.code == 404:
                return None
            raise


def main():
    parser = argparse.ArgumentParser(description="Keeps a copy of all products in memory.")
    parser.add_argument("--url", default="http://127.0.0.1:8080")
    mirror = Mirror(parser.parse_args().url, os.environ["STANCHION_KEY"])
    while True:
        try:
            if mirror.cursor is None:
                mirror.copy()
            mirror.follow()
        except urllib.error.HTTPError as error:
            if error.code == 410:
                # The server no longer has all changes since the cursor.
                mirror.cursor = None
            elif error.code == 429 or error.code >= 500:
                time.sleep(PAUSE_S)
            else:
                raise
        except (OSError, http.client.HTTPException) as error:
            print(f"retrying after: {error}", flush=True)
            time.sleep(PAUSE_S)


if __name__ == "__main__":
    main()
