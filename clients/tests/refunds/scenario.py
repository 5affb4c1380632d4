# `samples.py` appends this to the payment guide's `reconcile`.
# ruff: noqa: F821
from copy import deepcopy
from dataclasses import replace
from uuid import uuid4


def ship_three() -> str:
    id = stanchion.create_reservation({"lines": [{"sku": "TENT-1", "quantity": 3}]})["id"]
    stanchion.confirm_reservation(id)
    stanchion.fulfill_reservation(id, {"lines": [{"sku": "TENT-1", "quantity": 3}]})
    return id


def return_one(id: str) -> None:
    stanchion.return_reservation(id, {"lines": [{"sku": "TENT-1", "quantity": 1}], "location": "default"})


# Each returned unit is refunded once.
original = ship_three()
record = PaidOrder({"TENT-1": 3})
assert reconcile(original, record) == {}
return_one(original)
assert reconcile(original, record) == {"TENT-1": 1}
assert reconcile(original, record) == {}
assert record.review is None

# A second order stands for the first one after a restore that has lost the return. The next return comes after the sweep, or before it.
for has_swept in [True, False]:
    restored = ship_three()
    order = deepcopy(record)
    if has_swept:
        assert reconcile(restored, order) == {}
    return_one(restored)
    assert reconcile(restored, order) == {}
    reason = "changes of the order were lost" if has_swept else "changes of the order may be lost"
    assert (order.review, order.refunded) == (reason, {"TENT-1": 1})
    return_one(restored)
    assert reconcile(restored, order) == {}
    order.review = None
    assert reconcile(restored, order) == {"TENT-1": 1}

# Two further returns hide the lost one from both the version and the totals.
overtaken = ship_three()
unaware = deepcopy(record)
return_one(overtaken)
return_one(overtaken)
assert (reconcile(overtaken, unaware), unaware.review) == ({}, "changes of the order may be lost")

# A failover holds neither an order that has not changed, nor one without refunds.
unchanged = replace(deepcopy(record), seen_incarnation="earlier")
assert (reconcile(original, unchanged), unchanged.review) == ({}, None)
assert reconcile(overtaken, replace(unchanged, refunded={})) == {"TENT-1": 2}

cart = stanchion.create_reservation({"lines": [{"sku": "TENT-1", "quantity": 3}]})
for id, order, review in [
    (cart["id"], PaidOrder({"TENT-1": 3}), None),
    (cart["id"], deepcopy(record), "changes of the order were lost"),
    (str(uuid4()), PaidOrder({"TENT-1": 3}), "Stanchion no longer has the order"),
    (original, PaidOrder({"TENT-1": 3}, {"TENT-1": 2}), "more units of TENT-1 were refunded than are due"),
    (original, PaidOrder({"TENT-1": 3, "MUG-1": 1}), "MUG-1 was paid for, but is not in the order"),
]:
    refunded = dict(order.refunded)
    assert (reconcile(id, order), order.review, order.refunded) == ({}, review, refunded)
print("refunds checked")
