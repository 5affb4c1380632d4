"""Creates, changes and sells a product with the Python client of OpenAPI Generator."""

import os

from openapi_client import ApiClient, CatalogApi, Configuration, StockApi
from openapi_client.models import Adjustment, Line, PricePatch, ProductInput, ProductPatch, ReservationInput

client = ApiClient(Configuration(host=os.environ["BASE"], access_token=os.environ["KEY"]))
catalog, stock = CatalogApi(client), StockApi(client)

tent = {
    "sku": "TENT-1",
    "name": "Tent",
    "category": "camping",
    "status": "active",
    "price": {"amount": 14900, "currency": "EUR"},
    "attributes": {"sleeping places": 2, "kg": 2.5, "vented": True, "poles": ["long", 1], "new": True},
}
created = catalog.create_product_with_http_info(ProductInput.from_dict(tent))
product = created.data
print("created", product.sku)
print("listed", len(catalog.list_products().items))

# `ProductPatch.from_dict` would send `null` for a missing barcode or weight, which removes it.
patch = ProductPatch(price=PricePatch(amount=12900), attributes={"color": "moss", "new": None})
price = catalog.update_product(product.id, created.headers["etag"], patch).price
print("patched", price.amount, price.currency)

for color in ["moss", "red"]:
    page = catalog.list_products(attribute=["sleeping places:2", f"color:{color}"])
    print("filtered", len(page.items))

stock.adjust_stock(product.sku, Adjustment(delta=5))
held = stock.create_reservation(ReservationInput(lines=[Line(sku=product.sku, quantity=2)]))
print("reserved", held.state.value)
print("sold", stock.commit_reservation(held.id).state.value)
