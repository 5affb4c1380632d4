// Lets many customers buy one unit of the same variant at once, and prints how many succeed. Only a lack of stock may stop a customer.
//
// Arguments: number of customers, address of the server, and either `vendure VARIANT_ID` or `stanchion SKU API_KEY`.
import assert from "node:assert/strict";

const [customers, address, system, variant, apiKey] = process.argv.slice(2);

const post = (path, headers, body) =>
  fetch(`http://${address}${path}`, {
    method: "POST",
    headers: { "content-type": "application/json", ...headers },
    body: JSON.stringify(body),
  });

// Each of the next two functions prepares a customer, and returns a function that checks out and tells whether the unit was sold.
async function vendure(customer) {
  const session = {};
  const mutate = async (mutation, errorFields = "") => {
    const query = `mutation { result: ${mutation} { ... on Order { state } ... on ErrorResult { message } ${errorFields} } }`;
    const response = await post("/shop-api", session, { query });
    session.authorization ??= `Bearer ${response.headers.get("vendure-auth-token")}`;
    const { data, errors } = await response.json();
    assert.equal(errors, undefined);
    return data.result;
  };
  for (const step of [
    `addItemToOrder(productVariantId: ${variant}, quantity: 1)`,
    `setCustomerForOrder(input: { firstName: "Ada", lastName: "Lee", emailAddress: "${variant}-${customer}@example.com" })`,
    `setOrderShippingMethod(shippingMethodId: 1)`,
  ]) {
    assert.deepEqual(await mutate(step), { state: "AddingItems" });
  }
  return async () => {
    const order = await mutate(`transitionOrderToState(state: "ArrangingPayment")`, "... on OrderStateTransitionError { transitionError }");
    if (order.transitionError?.includes("insufficient stock")) return false;
    assert.deepEqual(order, { state: "ArrangingPayment" });
    assert.deepEqual(await mutate(`addPaymentToOrder(input: { method: "card", metadata: {} })`), { state: "PaymentSettled" });
    return true;
  };
}

function stanchion() {
  const call = async (path, body) => {
    const response = await post(path, { authorization: `Bearer ${apiKey}`, "idempotency-key": crypto.randomUUID() }, body);
    return response.json();
  };
  return async () => {
    const cart = await call("/v1/reservations", { lines: [{ sku: variant, quantity: 1 }] });
    if (cart.type?.endsWith("insufficient-stock")) return false;
    assert.equal(cart.state, "held", JSON.stringify(cart));
    const order = await call(`/v1/reservations/${cart.id}/confirm`);
    assert.equal(order.state, "confirmed", JSON.stringify(order));
    return true;
  };
}

const prepare = { vendure, stanchion }[system];
const checkouts = [];
for (let customer = 0; customer < Number(customers); customer++) checkouts.push(await prepare(customer));
const sold = await Promise.all(checkouts.map((checkout) => checkout()));
console.log(sold.filter(Boolean).length);
