// The backend of the shop. It serves the files, and checks out with an API key that the browser never sees.
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { API, post } from "./backend.js";
import { API as CONFIGURED_API } from "./config.js";

const { PORT = 3000 } = process.env;
const TYPES = { html: "text/html", css: "text/css", js: "text/javascript" };
const MAX_BODY_BYTES = 20_000;

// Reserves the whole cart, and confirms it. The browser chooses the id of the order, so a retry after a lost response buys nothing twice.
async function checkout({ order, lines }) {
  const cart = await post("/v1/reservations", { lines, reference: order }, { "idempotency-key": `reserve-${order}` });
  if (!cart.ok) return cart;
  // A real shop reads the prices from /v1/availability, starts the payment here, and does the rest in its webhook. See docs/payments.md.
  const path = `/v1/reservations/${cart.body.id}`;
  const confirmation = await post(`${path}/confirm`, {}, { "if-match": cart.etag });
  if (confirmation.ok) console.log(`Order ${cart.body.id} is confirmed.`);
  else if (isShort(confirmation.body)) await post(`${path}/release`, {}, { "if-match": cart.etag });
  return confirmation;
}

const isShort = (problem) => problem.type.endsWith("/insufficient-stock");

// Returns the status and the JSON for the browser. The problem of the API stays here, because it has quantities and can name drafts.
async function respondToCheckout(request) {
  const cart = await readJson(request).catch(() => null);
  if (!/^[0-9a-f-]{36}$/.test(cart?.order)) return [400, {}];
  const { ok, body } = await checkout(cart);
  if (ok) return [200, { order: cart.order }];
  if (isShort(body)) return [409, { unavailable: body.lines.map((line) => line.sku) }];
  console.error(body);
  return [502, {}];
}

async function readJson(request) {
  if (!(request.headers["content-length"] <= MAX_BODY_BYTES)) throw new Error("The body is too large.");
  return JSON.parse(Buffer.concat(await request.toArray()));
}

async function serve(request, response) {
  const path = request.url.split("?")[0];
  if (request.method === "POST" && path === "/checkout") {
    const [status, body] = await respondToCheckout(request);
    return response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
  }
  const [, name, extension] = (path === "/" ? "/index.html" : path).match(/^\/(\w+\.(html|css|js))$/) ?? [];
  const text = name && (await readFile(new URL(name, import.meta.url), "utf8").catch(() => null));
  if (!text) return response.writeHead(404).end();
  response.writeHead(200, { "content-type": `${TYPES[extension]}; charset=utf-8` });
  response.end(name === "config.js" ? text.replace(CONFIGURED_API, API) : text);
}

createServer((request, response) => {
  serve(request, response).catch((error) => {
    console.error(error);
    response.writeHead(502, { "content-type": "application/json" }).end("{}");
  });
}).listen(PORT, "127.0.0.1", () => console.log(`The shop listens on http://127.0.0.1:${PORT}`));
