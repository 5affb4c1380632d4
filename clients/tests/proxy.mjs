// A proxy in front of $BASE that injects faults. It prints its URL.
//
// `POST /plans` with {"match": REGEX, "faults": [...]} returns the `url` for a client. Its requests whose "METHOD /path" matches get the
// faults in this order, and pass afterwards. `GET` on that URL lists the matching requests.
//
//   lose      the server does the work, and the connection closes without a response
//   cut       the same, in the middle of the response
//   hang      the same, but the connection stays open
//   gateway   the same, but the client gets the error page of a load balancer
//   break     the request's body turns out to be damaged after the response has begun
//   moved     the server does not see the request, and the client is redirected
//   401, 429:SECONDS, 503:SECONDS   the server does not see the request, and the client gets this status with `Retry-After`
//   [STATUS, HEADERS, BODY]         the server does not see the request, and the client gets this response
//
// With "lease": SECONDS in the plan, claims report that lease instead of the real one. A worker then sends frequent heartbeats, but does
// not lose its job if the machine stalls. With "repeat": true, the server gets each matching request twice, and the client gets the second
// response.

import { once } from "node:events";
import { createServer, request as forward } from "node:http";
import { buffer } from "node:stream/consumers";

const TYPES = { 401: "unauthenticated", 429: "quota-exceeded", 503: "overloaded" };
const plans = [];

async function handle(request, response) {
  const body = await buffer(request);
  if (request.url === "/plans") {
    return response.end(JSON.stringify({ url: `${url}/${plans.push({ ...JSON.parse(body), seen: [] }) - 1}` }));
  }
  const [, number, path] = /^\/(\d+)(.*)$/.exec(request.url);
  const { match, faults, lease, repeat, seen } = plans[number];
  if (!path) return response.end(JSON.stringify(seen));
  const options = { method: request.method, headers: request.headers, agent: false };
  let fault = "pass";
  if (new RegExp(match).test(`${request.method} ${path}`)) {
    seen.push({ path, key: request.headers["idempotency-key"], body: body.toString(), ms: performance.now() });
    fault = faults.shift() ?? "pass";
    if (repeat) {
      const first = forward(process.env.BASE + path, options).end(body);
      const [ignored] = await once(first, "response");
      await buffer(ignored);
    }
  }
  if (Array.isArray(fault)) return response.writeHead(fault[0], fault[1]).end(fault[2]);
  if (fault === "moved") return response.writeHead(301, { location: "https://moved.example/" }).end();
  const [status, seconds = "0"] = fault.split(":");
  if (TYPES[status]) {
    response.writeHead(Number(status), { "content-type": "application/problem+json", "retry-after": seconds });
    return response.end(JSON.stringify({ type: `/problems/${TYPES[status]}`, title: "Refused by the proxy", status: Number(status) }));
  }
  const upstream = await new Promise((resolve, reject) => {
    const sent = forward(process.env.BASE + path, options, resolve);
    if (fault !== "break") return sent.on("error", reject).end(body);
    sent.removeHeader("content-length");
    sent.setHeader("transfer-encoding", "chunked");
    sent.on("response", () => sent.socket.write("no chunk\r\n"));
    sent.on("error", reject).write(body);
  });
  let content = await buffer(upstream);
  if (lease && path.endsWith("/claim")) {
    content = content.toString().replace(/"lease_seconds":[\d.]+/g, `"lease_seconds":${lease}`);
    delete upstream.headers["content-length"];
  }
  if (fault === "lose") return response.destroy();
  if (fault === "hang") return;
  if (fault === "gateway") return response.writeHead(502, { "content-type": "text/html" }).end("<h1>Bad Gateway</h1>");
  response.writeHead(upstream.statusCode, upstream.headers);
  if (fault === "cut") response.write(content.subarray(0, 10), () => response.destroy());
  else response.end(content);
}

// An idle connection stays open, because its end could look like one more fault.
const server = createServer({ keepAliveTimeout: 0 }, (request, response) => handle(request, response).catch(() => response.destroy()));
await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
const url = `http://127.0.0.1:${server.address().port}`;
console.log(url);
