// Imports a catalog into an empty database with Vendure's own importer, and builds the search index.
//
// Arguments: file in the format of `stanchion import`, units of each variant.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { ConfigService, Importer, JobQueueService, Populator, RequestContextService, SearchService, bootstrap } from "@vendure/core";
import { config } from "./config.mjs";

const [file, units] = process.argv.slice(2);
const english = (fields) => ({ translations: [{ languageCode: "en", customFields: {}, ...fields }] });
const facet = (name, values) => [values].flat().map((value) => english({ facet: name.toLowerCase(), value }));

const convert = ({ name, slug, description_html, categories, attributes, options, variants }) => ({
  product: {
    ...english({ name, slug, description: description_html }),
    assetPaths: [],
    optionGroups: options.map(english),
    // A search counts every facet that exists, so Vendure gets only those that we count too.
    facets: [...facet("category", categories), ...facet("material", attributes.material), ...facet("climate", attributes.climate)],
  },
  variants: variants.map((variant) => ({
    ...english({ optionValues: options.map((option) => variant.options[option.name]) }),
    sku: variant.sku,
    price: variant.regular_price / 100,
    taxCategory: "Standard",
    stockOnHand: Number(units),
    trackInventory: "TRUE",
    assetPaths: [],
    facets: Object.entries(variant.options).flatMap(([option, value]) => facet(option, value)),
  })),
});

const server = await bootstrap({
  ...config,
  apiOptions: { hostname: "127.0.0.1", port: 0 },
  dbConnectionOptions: { ...config.dbConnectionOptions, synchronize: true },
});
const handler = { code: "dummy-payment-handler", arguments: [{ name: "automaticSettle", value: "true" }] };
await server.get(Populator).populateInitialData({
  defaultLanguage: "en",
  defaultZone: "Americas",
  countries: [{ code: "US", name: "United States", zone: "Americas" }],
  taxRates: [{ name: "Standard", percentage: 0 }],
  shippingMethods: [{ name: "Standard", price: 500 }],
  paymentMethods: [{ name: "card", handler }],
});

const context = await server.get(RequestContextService).create({ apiType: "admin" });
const lines = readFileSync(file, "utf8").trim().split("\n");
const products = lines.map((line) => convert(JSON.parse(line)));
const errors = await server.get(Importer).importProducts(context, products, () => {});
assert.deepEqual(errors, []);

const queue = server.get(ConfigService).jobQueueOptions.jobQueueStrategy;
let job = await server.get(SearchService).reindex(context);
await server.get(JobQueueService).start();
while (!job.isSettled) {
  await sleep(500);
  job = await queue.findOne(job.id);
}
assert.equal(job.state, "COMPLETED", job.error);
process.exit(0);
