#!/usr/bin/env node
// The command `stanchion` of the npm package. It runs the binary, which npm has installed from this platform's package.
"use strict";

const { spawn } = require("node:child_process");
const { closeSync, openSync } = require("node:fs");
const { signals } = require("node:os").constants;
const { optionalDependencies } = require("./package.json");

const PARENT_CHECK_INTERVAL_MS = 200;

function fail(message) {
  console.error(`error: ${message}`);
  process.exit(1);
}

function findBinary() {
  const platform = `${process.platform}-${process.arch}`;
  const name = `@stanchion/${platform}`;
  if (!(name in optionalDependencies)) {
    const available = Object.keys(optionalDependencies).map((other) => other.split("/")[1]);
    fail(`Stanchion has no binary for ${platform}, only for ${available.join(", ")}. On Windows, use WSL.`);
  }
  try {
    return require.resolve(`${name}/stanchion`);
  } catch {
    fail(`the package ${name} is missing. Install again without --omit=optional. On Linux it needs glibc, which Alpine lacks.`);
  }
}

function hasTerminal() {
  try {
    closeSync(openSync("/dev/tty", "r"));
    return true;
  } catch {
    return false;
  }
}

const binary = findBinary();
const parent = process.ppid;
let stopping = false;

// The handlers come first, so that an early signal cannot end this process and leave the binary running.
process.on("SIGHUP", () => child.kill("SIGHUP"));
process.on("SIGTERM", () => {
  stopping = true;
  child.kill("SIGTERM");
});
process.on("SIGINT", () => {
  stopping = true;
  // A terminal sends Ctrl-C to the binary too, and a second signal would make it exit without finishing its requests.
  if (!hasTerminal()) child.kill("SIGINT");
});

const child = spawn(binary, process.argv.slice(2), { stdio: "inherit" });
child.on("error", (error) => fail(`cannot run ${binary}: ${error.message}`));
child.on("exit", (code, signal) => process.exit(code ?? 128 + signals[signal]));

// npx passes SIGTERM to the shell in which it runs us. Debian's shell then exits without passing it on.
if (process.env.npm_lifecycle_event === "npx") {
  setInterval(() => {
    if (process.ppid === parent || stopping) return;
    stopping = true;
    child.kill("SIGTERM");
  }, PARENT_CHECK_INTERVAL_MS);
}
