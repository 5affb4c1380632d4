// The Express services `web` and `products`. OTEL_SERVICE_NAME selects one of them.
const { NodeSDK, api } = require('@opentelemetry/sdk-node');
const { ExpressInstrumentation } = require('@opentelemetry/instrumentation-express');
const { HostMetricsInstrumentation } = require('@opentelemetry/instrumentation-host-metrics');
const { HttpInstrumentation } = require('@opentelemetry/instrumentation-http');
const { PgInstrumentation } = require('@opentelemetry/instrumentation-pg');
const { PinoInstrumentation } = require('@opentelemetry/instrumentation-pino');
const { RuntimeNodeInstrumentation } = require('@opentelemetry/instrumentation-runtime-node');
const { UndiciInstrumentation } = require('@opentelemetry/instrumentation-undici');

new NodeSDK({
  instrumentations: [
    new HttpInstrumentation(), new ExpressInstrumentation(), new UndiciInstrumentation(), new PgInstrumentation(),
    new PinoInstrumentation(), new RuntimeNodeInstrumentation(), new HostMetricsInstrumentation(),
  ],
}).start();

// The instrumentation patches only the modules that are loaded after its start.
const { readFileSync } = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const app = require('express')();
const log = require('pino')();

// The state comes from a file, because a control request would appear in the telemetry. The service ends without the file.
const readState = () => JSON.parse(readFileSync(process.env.STATE));
let state = readState();
setInterval(() => (state = readState()), 250);

function web() {
  async function forward(request, response, port, path) {
    const tenant = request.get('x-tenant');
    api.trace.getActiveSpan()?.setAttribute('tenant.id', tenant);
    const upstream = await fetch(`http://127.0.0.1:${port}${path}`, { signal: AbortSignal.timeout(2000) });
    const body = await upstream.text();
    if (!upstream.ok) throw new Error(`upstream responded with ${upstream.status}`);
    log.info(`served ${body.length} bytes to ${tenant}`);
    response.type('json').send(body);
  }
  const anyInstance = () => state.products[Math.floor(Math.random() * state.products.length)];
  app.get('/browse/:id', (request, response) => forward(request, response, anyInstance(), `/categories/${request.params.id}`));
  app.get('/cart/:id', (request, response) => forward(request, response, state.cart, `/carts/${request.params.id}`));
}

function products() {
  const pool = new (require('pg').Pool)({ connectionString: process.env.DATABASE_URL, max: 4 });
  app.get('/categories/:id', async (request, response) => {
    const id = Number(request.params.id);
    const category = await pool.query('SELECT name FROM categories WHERE id = $1', [id]);
    const page = await pool.query('SELECT id, name, price FROM products WHERE category = $1 ORDER BY md5(name) LIMIT 20', [id]);
    const isBroken = state.fault === 'bad-version' && process.env.VERSION === '2' && id % 2 === 0;
    const name = category.rows[isBroken ? 1 : 0].name;
    log.info(`listed ${page.rowCount} products`);
    response.json({ name, products: page.rows });
  });
  app.get('/prices/:id', async (request, response) => {
    response.json((await pool.query('SELECT price FROM products WHERE id = $1', [request.params.id])).rows[0]);
  });

  const during = (fault, intervalMs, work) => setInterval(() => state.fault === fault && work(), intervalMs);
  during('blocked-event-loop', 700, () => {
    for (const end = Date.now() + 300; Date.now() < end; );
  });
  during('exhausted-pool', 900, () => {
    for (let i = 0; i < 4; i++) pool.connect().then((client) => sleep(800).then(() => client.release()));
  });
  during('garbage-collection', 500, () => {
    app.locals.retained ??= Array.from({ length: 3e6 }, (_, id) => ({ id }));
    gc();
  });
}

({ web, products })[process.env.OTEL_SERVICE_NAME]();
app.use((error, request, response, next) => {
  log.error(error);
  response.sendStatus(500);
});
app.listen(process.env.PORT, '127.0.0.1');
