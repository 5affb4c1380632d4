// Responds at once, behind the limiter in $LIMITER: `none`, `peer`, `ours` or `ours-slow`, which uses `fetch`.

const express = require("express");
const Redis = require("ioredis");
const { RateLimiterRedis } = require("rate-limiter-flexible");
const { Stanchion } = require("stanchion-client");
const { rateLimit } = require("stanchion-client/express");

const { LIMITER, PORT, URL, KEY, BURST } = process.env;
const app = express();
app.get("/ready", (_, response) => response.end());

if (LIMITER.startsWith("ours")) {
  const stanchion = new Stanchion(URL, { apiKey: KEY, fetch: LIMITER === "ours-slow" ? fetch : undefined });
  app.use(rateLimit(stanchion, { limit: "api", key: (request) => request.get("x-user") }));
} else if (LIMITER === "peer") {
  const limiter = new RateLimiterRedis({ storeClient: new Redis(URL), points: Number(BURST), duration: 1 });
  app.use(async (request, response, next) => {
    const { remainingPoints, msBeforeNext } = await limiter.consume(request.get("x-user"));
    response.append("ratelimit", `"api";r=${remainingPoints};t=${Math.ceil(msBeforeNext / 1000)}`);
    response.append("ratelimit-policy", `"api";q=${BURST};w=1`);
    next();
  });
}

app.get("/", (_, response) => response.json({ ok: true }));
app.listen(Number(PORT), "127.0.0.1");
