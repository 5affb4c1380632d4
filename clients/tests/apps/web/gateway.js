// A load balancer in front of one server. `PUT /gateway` sets the server's URL, and `GET /gateway` returns counts of requests.

const { createServer, request: forward } = require("node:http");
const { pipeline } = require("node:stream");
const { text } = require("node:stream/consumers");

const counts = { open: 0, failed: 0, shared: 0 };
let target;

createServer({ keepAliveTimeout: 0 }, async (request, response) => {
  if (request.url === "/gateway") {
    if (request.method === "PUT") target = await text(request);
    return response.end(JSON.stringify(counts));
  }
  request.socket.owner ??= request.headers["x-process"];
  if (request.socket.owner !== request.headers["x-process"]) counts.shared += 1;
  counts.open += 1;
  const sent = forward(target + request.url, { method: request.method, headers: request.headers, agent: false });
  sent.on("response", (upstream) => pipeline(upstream, response.writeHead(upstream.statusCode, upstream.headers), () => {}));
  sent.on("error", () => {
    counts.failed += 1;
    if (!response.headersSent) response.writeHead(502, { "content-type": "text/html" }).end("<h1>Bad Gateway</h1>");
  });
  response.on("close", () => {
    counts.open -= 1;
    sent.destroy();
  });
  request.pipe(sent);
}).listen({ fd: Number(process.argv[2]) });
