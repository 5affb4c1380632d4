// Runs a Vendure server.
//
// Arguments: port, and when stock is allocated: `default` or `before-payment`.
import { bootstrap } from "@vendure/core";
import { config } from "./config.mjs";

const [port, allocation] = process.argv.slice(2);
const stockAllocationStrategy = { shouldAllocateStock: (_context, _from, to) => to === "ArrangingPayment" };

await bootstrap({
  ...config,
  apiOptions: { hostname: "127.0.0.1", port: Number(port), introspection: false, cors: false },
  orderOptions: allocation === "before-payment" ? { stockAllocationStrategy } : {},
});
console.log("ready for requests");
