// `samples.py` appends this to the payment guide's `reconcile`.
import assert from "node:assert/strict";

const tents = (quantity: number) => ({ lines: [{ sku: "TENT-1", quantity }] });
const paidOrder = (): PaidOrder => ({ paid: { "TENT-1": 3 }, refunded: {} });
const returnOne = (id: string) => stanchion.returnReservation(id, { ...tents(1), location: "default" });

async function shipThree(): Promise<string> {
  const { id } = await stanchion.createReservation(tents(3));
  await stanchion.confirmReservation(id);
  await stanchion.fulfillReservation(id, tents(3));
  return id;
}

// Each returned unit is refunded once.
const original = await shipThree();
const record = paidOrder();
assert.deepEqual(await reconcile(original, record), {});
await returnOne(original);
assert.deepEqual(await reconcile(original, record), { "TENT-1": 1 });
assert.deepEqual(await reconcile(original, record), {});
assert.equal(record.review, undefined);

// A second order stands for the first one after a restore that has lost the return. The next return comes after the sweep, or before it.
for (const hasSwept of [true, false]) {
  const restored = await shipThree();
  const order = structuredClone(record);
  if (hasSwept) assert.deepEqual(await reconcile(restored, order), {});
  await returnOne(restored);
  assert.deepEqual(await reconcile(restored, order), {});
  assert.deepEqual(
    [order.review, order.refunded],
    [hasSwept ? "changes of the order were lost" : "changes of the order may be lost", { "TENT-1": 1 }],
  );
  await returnOne(restored);
  assert.deepEqual(await reconcile(restored, order), {});
  delete order.review;
  assert.deepEqual(await reconcile(restored, order), { "TENT-1": 1 });
}

// Two further returns hide the lost one from both the version and the totals.
const overtaken = await shipThree();
const unaware = structuredClone(record);
await returnOne(overtaken);
await returnOne(overtaken);
assert.deepEqual([await reconcile(overtaken, unaware), unaware.review], [{}, "changes of the order may be lost"]);

// A failover holds neither an order that has not changed, nor one without refunds.
const failedOver = (order: PaidOrder): PaidOrder => ({ ...order, seen: { ...record.seen!, incarnation: "earlier" } });
const unchanged = failedOver(structuredClone(record));
assert.deepEqual([await reconcile(original, unchanged), unchanged.review], [{}, undefined]);
assert.deepEqual(await reconcile(overtaken, failedOver(paidOrder())), { "TENT-1": 2 });

const cart = await stanchion.createReservation(tents(3));
const cases: [string, PaidOrder, string | undefined][] = [
  [cart.id, paidOrder(), undefined],
  [cart.id, structuredClone(record), "changes of the order were lost"],
  [crypto.randomUUID(), paidOrder(), "Stanchion no longer has the order"],
  [original, { ...paidOrder(), refunded: { "TENT-1": 2 } }, "more units of TENT-1 were refunded than are due"],
  [original, { paid: { "TENT-1": 3, "MUG-1": 1 }, refunded: {} }, "MUG-1 was paid for, but is not in the order"],
];
for (const [id, order, review] of cases) {
  const refunded = { ...order.refunded };
  assert.deepEqual([await reconcile(id, order), order.review, order.refunded], [{}, review, refunded]);
}
console.log("refunds checked");
