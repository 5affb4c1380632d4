// The backend of the shop. It serves the files, and checks out with an API key that the browser never sees.
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { API as CONFIGURED_API } from "./config.js";

const { STANCHION_KEY: KEY, STANCHION_URL: API = CONFIGURED_API, PORT = 3000 } = process.env;
const TYPES = { html: "text/html", css: "text/css", js: "text/javascript" };
const MAX_BODY_BYTES = 20_000;
if (!KEY) throw new Error("Set STANCHION_KEY to a key with the scope stock:write.");

// Reserves the whole cart, and then sells it. The browser chooses the id of the order, so a retry after a lost response buys nothing twice.
async function checkout({ order, lines }) {
  const reservation = await post("/v1/reservations", `reserve-${order}`, { lines, reference: order });
  if (!reservation.ok) return reservation;
  // A real shop reads the prices from /v1/availability and takes the payment here, and releases the reservation if that fails.
  return post(`/v1/reservations/${reservation.body.id}/commit`, `commit-${order}`, {});
}

async function post(path, idempotencyKey, body) {
  const headers = { authorization: `Bearer ${KEY}`, "content-type": "application/json", "idempotency-key": idempotencyKey };
  const response = await fetch(API + path, { method: "POST", headers, body: JSON.stringify(body), signal: AbortSignal.timeout(10_000) });
  return { ok: response.ok, body: await response.json() };
}

// Returns the status and the JSON for the browser. The problem of the API stays here, because it has quantities and can name drafts.
async function respondToCheckout(request) {
  const cart = await readJson(request).catch(() => null);
  if (!/^[0-9a-f-]{36}$/.test(cart?.order)) return [400, {}];
  const { ok, body } = await checkout(cart);
  if (ok) return [200, { order: cart.order }];
  if (body.type.endsWith("/insufficient-stock")) return [409, { unavailable: body.lines.map((line) => line.sku) }];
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
