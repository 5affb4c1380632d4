// Causes the incident of docs/design/incidents.md, and takes its screenshots. CONTRIBUTING.md has the command.
//
// The chapter quotes the report, the log and the query plans of the same run, so this keeps them in a directory and prints its path.
const { execFile, spawn } = require("node:child_process");
const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");
const { setTimeout: sleep } = require("node:timers/promises");
const { promisify } = require("node:util");
const { saveImage } = require("./image.cjs");
const { User } = require("./user.cjs");

const ROOT = path.join(__dirname, "../../../../../..");
const [BINARY, DATABASE] = process.argv.slice(2);
const API = "127.0.0.1:18080";
const PROMETHEUS = "127.0.0.1:19090";
const PRODUCTS = 100_000;
const PANELS = [
  "p95 by route",
  "Requests by route",
  "Workers busy",
  "In flight",
  "p99 by statement",
  "Wait for a connection",
];

const cwd = fs.mkdtempSync(path.join(os.tmpdir(), "stanchion-"));
const env = {
  ...process.env,
  STANCHION_DATABASE__URL: DATABASE,
  STANCHION_LIMITER__ENABLED: "false",
  STANCHION_SEARCH__ENABLED: "false",
  STANCHION_SERVER__LISTEN: API,
  STANCHION_SERVER__SLOW_REQUEST_MS: "100",
  STANCHION_TELEMETRY__LOG: "json",
};
const servers = [];

const write = (name, text) => fs.writeFileSync(path.join(cwd, name), text);
const run = async (command, ...args) =>
  (await promisify(execFile)(command, args, { cwd, env })).stdout;
const stanchion = (...args) => run(path.resolve(BINARY), ...args);
const psql = (sql) => run("psql", DATABASE, "--command", sql);

/** Starts a server, and waits until a URL of it responds. */
async function start(log, url, command, ...args) {
  const output = fs.openSync(path.join(cwd, log), "w");
  const server = spawn(command, args, {
    cwd,
    env,
    stdio: ["ignore", "ignore", output],
  });
  servers.push(server);
  while (!(await fetch(url).catch(() => undefined))?.ok) {
    if (server.exitCode !== null) throw new Error(`see ${log}`);
    await sleep(200);
  }
}

/** Returns the SQL block of the chapter that begins with `word`. */
function sqlOfChapter(word) {
  const chapter = fs.readFileSync(
    path.join(ROOT, "docs/design/incidents.md"),
    "utf8",
  );
  return new RegExp(`\`\`\`sql\n(${word}[^\`]*)`).exec(chapter)[1];
}

async function createShop() {
  const lines = Array.from({ length: PRODUCTS }, (_, n) =>
    JSON.stringify({
      sku: `LAMP-${n}`,
      name: `Lamp ${n}`,
      description: "A lamp with a linen shade. ".repeat(20),
      categories: [`lighting-${n % 50}`],
      regular_price: 1000 + (n % 9000),
      currency: "EUR",
      status: "active",
    }),
  );
  write("products.ndjson", lines.join("\n"));
  await stanchion("migrate");
  await stanchion("import", "products.ndjson");
  await psql("VACUUM ANALYZE");
  const created = await stanchion(
    "key",
    "create",
    "--name",
    "on-call",
    "--scopes",
    "ops,metrics:read",
  );
  env.STANCHION_KEY = /stn_[\w-]+/.exec(created)[0];
}

/** Calls `action` at a fixed rate, and makes up for late timers. */
function repeat(perSecond, action) {
  let next = Date.now();
  return setInterval(() => {
    for (; next <= Date.now(); next += 1000 / perSecond) action();
  }, 10);
}

/** Sends requests at a fixed rate, as shoppers do, however slow the responses are. Returns the timers. */
function startShoppers() {
  const random = (count) => Math.floor(Math.random() * count);
  const get = (route) =>
    fetch(`http://${API}/v1/products${route}`)
      .then((response) => response.json())
      .catch(() => ({}));
  const ids = [];
  // Each request asks for another page, so that the cache does not hide the database.
  const browse = (sort) => {
    let cursor = "";
    let count = 0;
    return async () => {
      const { items, next_cursor } = await get(
        `?sort=${sort}&limit=${10 + (count++ % 40)}${cursor}`,
      );
      if (!items) return;
      cursor = next_cursor ? `&cursor=${next_cursor}` : "";
      ids.push(...items.map(({ id }) => id));
    };
  };
  return [
    repeat(8, browse("popular")),
    repeat(25, browse("name")),
    repeat(50, () => ids.length && get(`/${ids[random(ids.length)]}`)),
  ];
}

/** Plays the incident, and returns its id and the period that an engineer sees before the mitigation. */
async function play(user) {
  const reach = async (status) => {
    const { items } = await user.api("GET", "/v1/incidents");
    return (
      items.find((incident) => incident.status === status) ??
      sleep(1000).then(() => reach(status))
    );
  };
  const from = Date.now() + 15_000;
  await sleep(70_000);
  await psql("DROP INDEX stanchion_catalog.products_by_popularity");
  const { id } = await reach("open");
  await sleep(20_000);
  const to = Date.now();
  write("finding.txt", await stanchion("investigate"));
  await stanchion(
    "mitigate",
    "start",
    "no-popular",
    "--disable",
    "sort-popular",
    "--ttl",
    "30m",
    "--reason",
    "missing index",
  );
  await sleep(50_000);
  write("mitigated.txt", await stanchion("investigate"));
  write("plan-before.txt", await psql(sqlOfChapter("EXPLAIN")));
  await psql(sqlOfChapter("CREATE INDEX"));
  write("plan-after.txt", await psql(sqlOfChapter("EXPLAIN")));
  await stanchion("mitigate", "end", "no-popular");
  await stanchion("investigate", "--wait", "--report", "report.md");
  return { id, from, to };
}

async function captureConsole(user, id) {
  const { page } = user;
  await page.setViewportSize({ width: 1280, height: 2400 });
  await user.signIn();
  await user.open(`incidents/${id}`);
  await user.sees("Recovery checks");
  for (const [name, hasText] of Object.entries({
    trace: "A slow request",
    recovery: "Successful requests",
    checks: "Recovery checks",
  }))
    saveImage(
      `p95-${name}.png`,
      await page.locator(".card", { hasText }).first().screenshot(),
    );
}

/** Plots the first query of a panel of our dashboard, with its two highest series. */
async function plot({ title, targets, fieldConfig }, { from, to }) {
  const query = targets[0].expr
    .replaceAll("$instance", ".*")
    .replaceAll("$__rate_interval", "10s");
  const [start, end] = [from / 1000, to / 1000];
  const response = await fetch(
    `http://${PROMETHEUS}/api/v1/query_range?${new URLSearchParams({ query, start, end, step: 2 })}`,
  );
  const series = (await response.json()).data.result
    .filter(({ metric }) => metric.route?.startsWith("/v1/products") ?? true)
    .map(({ metric, values }) => {
      const points = values.filter(([, value]) => value !== "NaN");
      const peak = Math.max(0, ...points.map(([, value]) => value));
      return {
        label: metric.route ?? metric.statement ?? metric.lane ?? "",
        points,
        peak,
      };
    })
    .sort((a, b) => b.peak - a.peak)
    .slice(0, 2);
  const highest = series[0]?.peak || 1;
  const step = 10 ** Math.floor(Math.log10(highest));
  const top =
    fieldConfig.defaults.unit === "percentunit"
      ? 1
      : Math.ceil(highest / step) * step;
  const x = (time) => 60 + (400 * (time - start)) / (end - start);
  const y = (value) => 150 - (110 * value) / top;
  const unit = { s: " s", reqps: "/s" }[fieldConfig.defaults.unit] ?? "";
  const amount = (value) => `${+value.toPrecision(3)}${unit}`;
  const grid = [0, top / 2, top].map(
    (value) =>
      `<path d="M60 ${y(value)}H460" stroke="#ddd"/><text x="54" y="${y(value) + 4}" text-anchor="end">${amount(value)}</text>`,
  );
  const times = [0, 30, 60, 90].map(
    (time) =>
      `<text x="${x(start + time)}" y="166" text-anchor="middle">${time} s</text>`,
  );
  const colors = ["#c2410c", "#4f46e5"];
  const lines = series.map(
    ({ points }, n) =>
      `<polyline fill="none" stroke="${colors[n]}" stroke-width="2" points="${points.map(([time, value]) => [x(time), y(value)]).join(" ")}"/>`,
  );
  const legend = series.map(
    ({ label }, n) =>
      `<tspan dx="${n && 14}" fill="${colors[n]}">${label}</tspan>`,
  );
  return `<svg width="480" height="200"><text x="10" y="22" font-size="15" font-weight="600">${title}</text>
    ${[...grid, ...times, ...lines].join("")}<text x="60" y="186">${legend.join("")}</text></svg>`;
}

async function captureDashboard({ page }, period) {
  const { panels } = require(path.join(ROOT, "deploy/grafana/stanchion.json"));
  const plots = PANELS.map((title) =>
    plot(
      panels.find((panel) => panel.title === title),
      period,
    ),
  );
  await page.goto("about:blank");
  await page.setContent(
    `<main style="width: 960px; font: 12px Inter">${(await Promise.all(plots)).join("")}</main>`,
  );
  saveImage("p95-dashboard.png", await page.locator("main").screenshot());
}

async function main() {
  console.log(cwd);
  await createShop();
  await start(
    "server.log",
    `http://${API}/readyz`,
    path.resolve(BINARY),
    "serve",
  );
  write(
    "prometheus.yml",
    `scrape_configs: [{ job_name: stanchion, scrape_interval: 2s, authorization: { credentials: "${env.STANCHION_KEY}" }, static_configs: [{ targets: ["${API}"] }] }]`,
  );
  await start(
    "prometheus.log",
    `http://${PROMETHEUS}/-/ready`,
    "prometheus",
    "--config.file=prometheus.yml",
    "--storage.tsdb.path=metrics",
    `--web.listen-address=${PROMETHEUS}`,
  );
  await User.run(
    { base: `http://${API}`, key: env.STANCHION_KEY, deviceScaleFactor: 1.5 },
    async (user) => {
      const shoppers = startShoppers();
      const incident = await play(user).finally(() =>
        shoppers.forEach(clearInterval),
      );
      await captureConsole(user, incident.id);
      await captureDashboard(user, incident);
    },
  );
}

main().finally(() => servers.forEach((server) => server.kill()));
