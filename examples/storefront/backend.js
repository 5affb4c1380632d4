// Calls the API with the shop's API key, for `server.js` and `orders.js`. It never runs in a browser.
import { API as CONFIGURED_API } from "./config.js";

export const API = process.env.STANCHION_URL ?? CONFIGURED_API;
const KEY = process.env.STANCHION_KEY;
if (!KEY) throw new Error("Set STANCHION_KEY to a key with the scope stock:write.");

export async function post(path, body, headers) {
  const response = await fetch(API + path, {
    method: "POST",
    headers: { authorization: `Bearer ${KEY}`, "content-type": "application/json", ...headers },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(10_000),
  });
  return { ok: response.ok, etag: response.headers.get("etag"), body: await response.json() };
}
