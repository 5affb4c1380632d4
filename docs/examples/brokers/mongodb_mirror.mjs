// Receives Stanchion's webhooks, and keeps the MongoDB collection `products` equal to the catalog.
//
//   npm install mongodb standardwebhooks
//   STANCHION_URL=http://127.0.0.1:8080 STANCHION_KEY=stn_… WEBHOOK_SECRET=whsec_… MONGODB_URL=mongodb://127.0.0.1/shop \
//     PORT=9000 node mongodb_mirror.mjs
//
// With the scope catalog:read the collection has the active products, and with catalog:write all. Before the first start, give Stanchion
// this webhook:
//
//   [webhooks.mirror]
//   url = "http://127.0.0.1:9000"
//   types = ["product.*"]
//   secrets = ["whsec_…"]
//
// The handler must respond within 15 seconds, and a copy of the catalog can take longer. So it only records the event's
// subject in the collection `pending`, which survives a crash. One loop then reads the current state from Stanchion and writes it.
//
// Each read starts after the previous write has ended. A late or repeated event therefore cannot bring back an old version or a deleted
// product. Comparing versions would not be enough, because they go back when Stanchion's database is restored from a backup.
// Run only one instance, so that there is only one loop. Stanchion keeps the events while it is down.

import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { MongoClient, ObjectId } from "mongodb";
import { Webhook } from "standardwebhooks";

const { STANCHION_URL, STANCHION_KEY, WEBHOOK_SECRET, MONGODB_URL, HOST = "127.0.0.1", PORT = 9000 } = process.env;
const MAX_EVENT_BYTES = 64 * 1024;
// The subject of `feed.gap`. Every other subject is a product id.
const EVERYTHING = "feed";

const webhook = new Webhook(WEBHOOK_SECRET);
const database = new MongoClient(MONGODB_URL, { writeConcern: { w: "majority" } }).db();
const products = database.collection("products");
const pending = database.collection("pending");

/** Puts a subject at the end of the pending work. */
async function enqueue(subject) {
  await pending.updateOne({ _id: subject }, { $set: { ticket: new ObjectId() } }, { upsert: true });
}

/** Handles a webhook and returns the status of the response. */
async function receive(request) {
  if (!(Number(request.headers["content-length"]) <= MAX_EVENT_BYTES)) return 400;
  const body = Buffer.concat(await request.toArray());
  let event;
  try {
    // The signature covers the exact bytes, so the body must not be parsed first.
    event = webhook.verify(body, request.headers);
  } catch {
    return 401;
  }
  if (event.type === "feed.gap" || event.type.startsWith("product.")) await enqueue(event.subject);
  return 204;
}

function get(path) {
  // Without these directives, a server can respond from a cache that is older than the event.
  const headers = { authorization: `Bearer ${STANCHION_KEY}`, "cache-control": "no-cache, stale-if-error=0" };
  return fetch(STANCHION_URL + path, { headers });
}

/** Removes the fields of a product page that change without an event of the product. The export lacks them too. */
function withoutPageFields(page) {
  delete page.availability;
  delete page.breadcrumbs;
  for (const variant of page.variants) delete variant.availability;
  return page;
}

async function copyProduct(id) {
  const response = await get(`/v1/products/${id}`);
  const body = await response.text();
  if (response.ok) await products.replaceOne({ _id: id }, withoutPageFields(JSON.parse(body)), { upsert: true });
  else if (response.status === 404) await products.deleteOne({ _id: id });
  else throw new Error(`status ${response.status}: ${body}`);
}

/** Overwrites the collection in place, so that it stays readable and keeps its indexes. */
async function copyEverything() {
  console.log("copying all products");
  const response = await get("/v1/catalog/export?complete=true");
  if (!response.ok) throw new Error(`status ${response.status}: ${await response.text()}`);
  const _copy = new ObjectId();
  let rest = "";
  for await (const chunk of response.body.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop();
    const writes = lines
      .map((line) => JSON.parse(line))
      .map((product) => ({ replaceOne: { filter: { _id: product.id }, replacement: { ...product, _copy }, upsert: true } }));
    if (writes.length > 0) await products.bulkWrite(writes);
  }
  // An interrupted export has thrown by now, so a product without this mark has left the catalog.
  await products.deleteMany({ _copy: { $ne: _copy } });
}

/** Does the oldest pending work. */
async function work() {
  const next = await pending.findOne({}, { sort: { ticket: 1 } });
  if (!next) return sleep(100);
  try {
    await (next._id === EVERYTHING ? copyEverything() : copyProduct(next._id));
  } catch (error) {
    // The other subjects go first, so that one bad product cannot block them.
    await enqueue(next._id);
    throw error;
  }
  // An event that has arrived in the meantime has changed the ticket. Its subject then stays, and is read again.
  await pending.deleteOne({ _id: next._id, ticket: next.ticket });
}

await pending.createIndex({ ticket: 1 });
// A webhook starts at the current time, so the first start needs a copy.
if (!(await products.findOne())) await enqueue(EVERYTHING);

createServer(async (request, response) => {
  // Stanchion sends the event again after every status other than 2xx.
  response.statusCode = await receive(request).catch((error) => {
    console.error("cannot record an event:", error);
    return 503;
  });
  response.end();
}).listen(PORT, HOST, () => console.log(`listening on ${HOST}:${PORT}`));

for (;;) {
  await work().catch((error) => {
    console.error("cannot update the collection; retrying:", error);
    return sleep(1000);
  });
}
