// Installs the shop, connects it to Stanchion, builds it and starts it. You can run this again at any time.
import { spawn, spawnSync } from "node:child_process";
import { readFileSync, renameSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { accessWithCommandLine, accessWithKey } from "./access.js";

// An admin key is only for this script, so npm and Next.js do not inherit it.
const { STANCHION_ADMIN_KEY: adminKey, ...env } = process.env;
const apiUrl = env.STANCHION_URL ?? "http://127.0.0.1:8080";
const port = env.PORT ?? "3000";
const shopUrl = `http://127.0.0.1:${port}`;
const CLIENT = "../../clients/typescript";
const NEXT = "node_modules/next/dist/bin/next";

function fail(message) {
  console.error(message);
  process.exit(1);
}

const cannotConnect = (error) => fail(`Cannot connect the shop: ${error.message}`);

function run(command, cwd) {
  const { status } = spawnSync(command, { cwd, env, shell: true, stdio: "inherit" });
  if (status !== 0) fail(`"${command}" failed.`);
}

function responds(url) {
  return fetch(url, { method: "HEAD" }).then(
    () => true,
    () => false,
  );
}

// The client is not on npm yet, so it comes from this repository. A lock file would pin the hash of one build of it.
function install() {
  const npmInstall = "npm install --include=dev --no-package-lock --no-save --no-audit --no-fund";
  run(npmInstall, CLIENT);
  run("npm pack --loglevel=warn", CLIENT);
  const { name, version } = JSON.parse(readFileSync(`${CLIENT}/package.json`, "utf8"));
  renameSync(`${CLIENT}/${name}-${version}.tgz`, "stanchion-client.tgz");
  run(`${npmInstall} ./stanchion-client.tgz`);
}

if (!(await responds(apiUrl))) fail(`Stanchion does not respond at ${apiUrl}. Start it, or set STANCHION_URL.`);
if (await responds(`${shopUrl}/icon.svg`)) fail(`Port ${port} is in use. Stop the other server, or set PORT.`);

const access = adminKey ? accessWithKey(adminKey) : accessWithCommandLine(apiUrl, process.cwd());
// Reports a missing program or a wrong database now, rather than after the installation.
await access.withAdminKey(async () => {}).catch(cannotConnect);

process.chdir(join(import.meta.dirname, ".."));
install();
const { connect } = await import("./connect.js");
const { resumeWebhook } = await connect({ apiUrl, access, shopUrl }).catch(cannotConnect);
run("npm run build");

const server = spawn(process.execPath, [NEXT, "start", "--hostname", "127.0.0.1", "--port", port], { env, stdio: "inherit" });
server.on("exit", (code) => process.exit(code ?? 1));
for (const event of ["SIGINT", "SIGTERM", "exit"]) process.on(event, () => server.kill());
while (!(await responds(`${shopUrl}/icon.svg`))) await sleep(200);
// Events could not be delivered during the build, and Stanchion's next attempt may be minutes away.
await resumeWebhook().catch(cannotConnect);
console.log(`\nThe shop is open at ${shopUrl}`);
