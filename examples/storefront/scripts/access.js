// The two ways in which the setup gets API keys. `withAdminKey` lends a key that may set up the shop, and `createKey` makes the shop's own.
import { execFileSync } from "node:child_process";
import { existsSync, statSync } from "node:fs";
import { join, resolve } from "node:path";

const SETUP_SCOPES = ["ops", "webhooks:admin", "catalog:read", "catalog:write", "stock:read", "stock:write"];
const ADVICE = "Run this in the directory where you started Stanchion, with the same settings, or set STANCHION_ADMIN_KEY.";

/** Uses an API key that you already have. The shop's key then expires no later than this one. */
export function accessWithKey(adminKey) {
  return {
    withAdminKey: async (use) => use(adminKey),
    createKey: (admin, input) => admin.createKey(input),
  };
}

/** Prefers the program that Cargo has built most recently to one in the PATH. Calling Cargo instead could start a long build. */
function findBinary() {
  const target = process.env.CARGO_TARGET_DIR ?? join(import.meta.dirname, "../../../target");
  const built = ["debug", "release"].map((profile) => resolve(target, profile, "stanchion")).filter((path) => existsSync(path));
  built.sort((one, other) => statSync(other).mtimeMs - statSync(one).mtimeMs);
  return process.env.STANCHION_BINARY ?? built[0] ?? "stanchion";
}

/** Runs `stanchion key` in the server's directory. Unlike the demo's admin key, the keys that it creates survive a restart. */
export function accessWithCommandLine(apiUrl, directory) {
  const binary = findBinary();

  function keyCommand(...args) {
    try {
      return JSON.parse(execFileSync(binary, ["key", "--json", ...args], { cwd: directory, encoding: "utf8", stdio: "pipe" }));
    } catch (error) {
      if (error.code === "ENOENT") throw new Error(`there is no program "${binary}". Set STANCHION_BINARY to the path of stanchion.`);
      throw new Error(`"stanchion key ${args[0]}" failed in ${directory}.\n${error.stderr?.trim() || error.message}\n${ADVICE}`);
    }
  }

  const create = (name, scopes, ...options) => keyCommand("create", "--name", name, "--scopes", scopes.join(","), ...options);

  async function withAdminKey(use) {
    // The key also expires, in case this process is killed before it can revoke it.
    const { id, key } = create("example-storefront-setup", SETUP_SCOPES, "--expires", "2m");
    try {
      const { status } = await fetch(`${apiUrl}/v1/keys/current`, { headers: { authorization: `Bearer ${key}` } });
      if (status === 401) throw new Error(`the server at ${apiUrl} does not use the database that was found from ${directory}.\n${ADVICE}`);
      return await use(key);
    } finally {
      keyCommand("revoke", id);
    }
  }

  return { withAdminKey, createKey: (_admin, { name, scopes }) => create(name, scopes) };
}
