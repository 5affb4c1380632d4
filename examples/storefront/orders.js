// Ships, cancels and takes back orders. It is a command and not a page, because the example shop has no login for its staff.
import { post } from "./backend.js";

const USAGE = `Usage: node orders.js ship ID TRACKING_NUMBER
       node orders.js cancel ID
       node orders.js return ID RETURN_NUMBER SKU QUANTITY`;

// The number of a parcel or a return is its idempotency key, so running a command twice records it once.
function send([command, id, number, sku, quantity]) {
  const path = `/v1/reservations/${encodeURIComponent(id)}`;
  const headers = { "idempotency-key": `${id}-${number}` };
  if (command === "ship" && number) return post(`${path}/fulfill`, {}, headers);
  if (command === "cancel" && id) return post(`${path}/release`, {});
  if (command === "return" && quantity) {
    return post(`${path}/returns`, { lines: [{ sku, quantity: Number(quantity) }], location: "default" }, headers);
  }
  console.error(USAGE);
  process.exit(2);
}

const { ok, body } = await send(process.argv.slice(2));
if (ok) {
  console.log(`The order is ${body.state}.`);
  for (const line of body.lines) console.log(`${line.sku}: ${line.quantity} ordered, ${line.fulfilled} shipped, ${line.returned} returned`);
} else {
  console.error(body.detail ?? body.title);
  process.exitCode = 1;
}
