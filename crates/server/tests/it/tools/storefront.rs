//! The Next.js shop in `examples/storefront`, in a browser.

use stanchion_testkit::{GENEROUS_TIMEOUTS, Process, TempDir, free_port, in_repository};

use super::backdate_variants;
use crate::process::{DEADLINE, binary_path, new_key, stanchion};
use crate::server::{Server, serve};

/// The scopes that the example's README and the tutorial ask for.
const SCOPES: &str = "ops,webhooks:admin,catalog:read,catalog:write,stock:read,stock:write";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Chromium, Playwright and an npm registry"]
async fn the_storefront_follows_the_catalog_and_sells_the_last_unit_once() {
    let directory = TempDir::new().expect("a directory");
    let process = serve(directory.path()).env("STANCHION_EVENTS__ALLOWED_NETWORKS", "127.0.0.1/32");
    let server = Server::start(process).await;
    let key = new_key(stanchion(directory.path()), SCOPES).await;
    let packages = std::env::var_os("STANCHION_NODE_MODULES");
    let packages = packages.expect("`cargo xtask test --all` installs Playwright");
    let browser = Process::new("node")
        .arg(in_repository("crates/server/tests/it/tools/storefront.cjs"))
        .cwd(directory.path())
        // npm needs the machine's settings for its registry, proxy and certificates.
        .envs(std::env::vars_os())
        .env("NODE_PATH", packages)
        .envs(GENEROUS_TIMEOUTS)
        .env("STANCHION_BINARY", binary_path())
        .env("STANCHION_DATABASE__URL", "sqlite:shop.db")
        .env("STANCHION_URL", &server.base)
        .env("ADMIN_KEY", key)
        .env("PORT", free_port().to_string())
        .env("DEMO_PORT", free_port().to_string())
        .start();
    browser
        .wait_for_line("backdate the variants", 3 * DEADLINE)
        .await;
    backdate_variants(directory.path());
    // The script has a shorter deadline of its own, so that it can stop the shop.
    let status = browser.wait(3 * DEADLINE).await;
    assert!(status.success(), "{}{}", browser.stdout(), browser.stderr());
}
