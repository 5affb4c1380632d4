// The Express services `web`, `products` and `worker`. OTEL_SERVICE_NAME selects one of them.
const { NodeSDK, api } = require('@opentelemetry/sdk-node');
const { ExpressInstrumentation } = require('@opentelemetry/instrumentation-express');
const { HostMetricsInstrumentation } = require('@opentelemetry/instrumentation-host-metrics');
const { HttpInstrumentation } = require('@opentelemetry/instrumentation-http');
const { IORedisInstrumentation } = require('@opentelemetry/instrumentation-ioredis');
const { PgInstrumentation } = require('@opentelemetry/instrumentation-pg');
const { PinoInstrumentation } = require('@opentelemetry/instrumentation-pino');
const { RuntimeNodeInstrumentation } = require('@opentelemetry/instrumentation-runtime-node');
const { UndiciInstrumentation } = require('@opentelemetry/instrumentation-undici');

new NodeSDK({
  instrumentations: [
    new HttpInstrumentation(), new ExpressInstrumentation(), new UndiciInstrumentation(), new PgInstrumentation(),
    new PinoInstrumentation(), new RuntimeNodeInstrumentation(), new HostMetricsInstrumentation(),
    new IORedisInstrumentation({ requireParentSpan: false }),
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

// Several systems share one Redis.
const connectQueue = () => new (require('ioredis'))(process.env.QUEUE_URL, { keyPrefix: `${process.env.SYSTEM}:` });

// No instrumentation knows that a list is a queue, so these spans follow the messaging conventions by hand.
function messaging(operation, queue, options, context, work) {
  const attributes = {
    'messaging.system': 'redis',
    'messaging.destination.name': queue,
    'messaging.operation.name': operation,
    'messaging.operation.type': operation,
  };
  const run = (span) => work().finally(() => span.end());
  return api.trace.getTracer('queue').startActiveSpan(`${operation} ${queue}`, { ...options, attributes }, context, run);
}

function web() {
  async function forward(request, response, port, path) {
    const tenant = request.get('x-tenant');
    api.trace.getActiveSpan()?.setAttribute('tenant.id', tenant);
    const upstream = await fetch(`http://127.0.0.1:${port}${path}`, { signal: AbortSignal.timeout(2000) });
    const body = await upstream.text();
    if (upstream.status >= 400 && upstream.status < 500) return response.sendStatus(upstream.status);
    if (!upstream.ok && state.fault === 'swallowed-errors') return response.json({ total: null });
    if (!upstream.ok) throw new Error(`upstream responded with ${upstream.status}`);
    log.info(`served ${body.length} bytes to ${tenant}`);
    response.type('json').send(body);
  }
  const anyInstance = () => state.products[Math.floor(Math.random() * state.products.length)];
  app.get('/browse/:id', (request, response) => forward(request, response, anyInstance(), `/categories/${request.params.id}`));
  app.get('/cart/:id', (request, response) => forward(request, response, state.cart, `/carts/${request.params.id}`));
  const redis = connectQueue();
  app.get('/order/:id', async (request, response) => {
    await messaging('send', 'orders', { kind: api.SpanKind.PRODUCER }, api.context.active(), () => {
      const message = { id: request.params.id };
      api.propagation.inject(api.context.active(), message);
      return redis.lpush('orders', JSON.stringify(message));
    });
    response.sendStatus(202);
  });
}

function worker() {
  async function consume(queue, timeoutSeconds) {
    for (const redis = connectQueue(); ; ) {
      const entry = await redis.brpop(queue, timeoutSeconds());
      if (!entry) continue;
      const message = JSON.parse(entry[1]);
      const sender = api.propagation.extract(api.ROOT_CONTEXT, message);
      const links = state.links ? [{ context: api.trace.getSpanContext(sender) }] : [];
      await messaging('process', queue, { kind: api.SpanKind.CONSUMER, links }, state.links ? api.ROOT_CONTEXT : sender, async () => {
        await sleep(state.fault === 'queue-lag' ? 700 : 20);
        log.info(`confirmed order ${message.id}`);
      });
      if (state.fault === 'queue-lag-links') await sleep(700);
    }
  }
  consume('orders', () => 5);
  consume('refunds', () => (state.fault === 'idle-worker' ? 3 : 0.5));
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

({ web, products, worker })[process.env.OTEL_SERVICE_NAME]();
app.use((error, request, response, next) => {
  log.error(error);
  response.sendStatus(500);
});
app.listen(process.env.PORT, '127.0.0.1');
