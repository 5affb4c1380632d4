"""Creates, changes and sells a product with the client of openapi-python-client."""

import os

from stanchion_client import AuthenticatedClient
from stanchion_client.api.catalog import create_product, list_products, update_product
from stanchion_client.api.stock import adjust_stock, commit_reservation, create_reservation
from stanchion_client.models import Adjustment, Line, ProductInput, ProductPatch, ReservationInput

client = AuthenticatedClient(base_url=os.environ["BASE"], token=os.environ["KEY"])

tent = {
    "sku": "TENT-1",
    "name": "Tent",
    "category": "camping",
    "status": "active",
    "price": {"amount": 14900, "currency": "EUR"},
    "attributes": {"sleeping places": 2, "kg": 2.5, "vented": True, "poles": ["long", 1], "new": True},
}
created = create_product.sync_detailed(client=client, body=ProductInput.from_dict(tent))
product = created.parsed
print("created", product.sku)
print("listed", len(list_products.sync(client=client).items))

patch = ProductPatch.from_dict({"price": {"amount": 12900}, "attributes": {"color": "moss", "new": None}})
price = update_product.sync(product.id, client=client, body=patch, if_match=created.headers["etag"]).price
print("patched", price.amount, price.currency)

for color in ["moss", "red"]:
    page = list_products.sync(client=client, attribute=["sleeping places:2", f"color:{color}"])
    print("filtered", len(page.items))

adjust_stock.sync(product.sku, client=client, body=Adjustment(delta=5))
held = create_reservation.sync(client=client, body=ReservationInput(lines=[Line(sku=product.sku, quantity=2)]))
print("reserved", held.state.value)
print("sold", commit_reservation.sync(held.id, client=client).state.value)
