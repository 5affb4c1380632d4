// An Express shop in CommonJS, behind one proxy.

const express = require("express");
const { InsufficientStockError, Stanchion } = require("stanchion-client");
const { clientAddress, rateLimit } = require("stanchion-client/express");
const { verifyWebhook } = require("stanchion-client/webhooks");

const stanchion = new Stanchion(process.env.BASE, { apiKey: process.env.KEY, maxRetries: 30 });
const maxConnections = Number(process.env.MAX_CONNECTIONS ?? 100);
const limited = { limit: "express", maxConnections, key: (request) => clientAddress(request, { proxies: 1 }) };
// With this common setting, a visitor chooses `request.ip`.
const app = express().set("trust proxy", true);

app.get("/hurried", rateLimit(stanchion, limited), (_, response) => response.json({}));
app.get("/patient", rateLimit(stanchion, { ...limited, timeoutMs: 240_000 }), (_, response) => response.json({}));
app.get("/open", rateLimit(stanchion, { ...limited, failOpen: true }), (_, response) => response.json({}));
app.post("/buy/:sku", async (request, response) => {
  try {
    response.json(await stanchion.createReservation({ lines: [{ sku: request.params.sku, quantity: 1 }] }));
  } catch (error) {
    if (!(error instanceof InsufficientStockError)) throw error;
    response.status(409).json(error.lines);
  }
});
app.post("/hook", express.raw({ type: "*/*" }), (request, response) => {
  response.json(verifyWebhook(process.env.WEBHOOK_SECRET, request.body, request.headers));
});

if (require.main === module) app.listen({ fd: Number(process.argv[2]) });
module.exports = app;
