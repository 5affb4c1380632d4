// Creates, changes and sells a product with the types of openapi-typescript.
import createClient from "openapi-fetch";
import type { paths } from "./schema.js";

declare const process: { env: Record<string, string> };

const client = createClient<paths>({ baseUrl: process.env.BASE, headers: { Authorization: `Bearer ${process.env.KEY}` } });

function body<T>(result: { data?: T; error?: unknown }): T {
  if (result.data === undefined) throw new Error(JSON.stringify(result.error));
  return result.data;
}

const created = await client.POST("/v1/products", {
  body: {
    sku: "TENT-1",
    name: "Tent",
    category: "camping",
    status: "active",
    price: { amount: 14900, currency: "EUR" },
    attributes: { "sleeping places": 2, kg: 2.5, vented: true, poles: ["long", 1], new: true },
  },
});
const { id, sku } = body(created);
console.log(`created ${sku}`);
console.log(`listed ${body(await client.GET("/v1/products")).items.length}`);

const patched = await client.PATCH("/v1/products/{id}", {
  params: { path: { id }, header: { "If-Match": created.response.headers.get("ETag")! } },
  body: { price: { amount: 12900 }, attributes: { color: "moss", new: null } },
});
const { price } = body(patched);
console.log(`patched ${price.amount} ${price.currency}`);

for (const color of ["moss", "red"]) {
  const query = { attribute: ["sleeping places:2", `color:${color}`] };
  console.log(`filtered ${body(await client.GET("/v1/products", { params: { query } })).items.length}`);
}

body(await client.POST("/v1/stock/{sku}/adjustments", { params: { path: { sku } }, body: { delta: 5 } }));
const held = body(await client.POST("/v1/reservations", { body: { lines: [{ sku, quantity: 2 }] } }));
console.log(`reserved ${held.state}`);
const sold = body(await client.POST("/v1/reservations/{id}/commit", { params: { path: { id: held.id } } }));
console.log(`sold ${sold.state}`);
