//! The shop in `examples/storefront`, in a browser.

use stanchion_testkit::{Process, TempDir, eventually, free_port, in_repository};

use crate::process::{DEADLINE, new_key, stanchion};
use crate::server::Server;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Chromium and Playwright"]
async fn each_page_of_the_storefront_waits_for_one_request_without_a_key() {
    let directory = TempDir::new().expect("a directory");
    let [api, shop] = [free_port(), free_port()].map(|port| format!("127.0.0.1:{port}"));
    let process = stanchion(directory.path())
        .args(["serve", "--demo", "--listen", &api])
        .env("STANCHION_SERVER__CORS_ORIGINS", format!("http://{shop}"))
        .env("STANCHION_MEDIA__PUBLIC_URL", format!("http://{api}"));
    let server = Server::start_demo(process).await;
    let backend = Process::new("node")
        .arg(in_repository("examples/storefront/server.js"))
        .env("STANCHION_URL", &server.base)
        .env(
            "STANCHION_KEY",
            new_key(stanchion(directory.path()), "stock:write").await,
        )
        .env("PORT", shop.trim_start_matches("127.0.0.1:"))
        .start();
    eventually("the shop listens", DEADLINE, async || {
        backend.stdout().contains("listens on")
    })
    .await;
    let packages = std::env::var_os("STANCHION_NODE_MODULES");
    let packages = packages.expect("`cargo xtask test --all` installs Playwright");
    let browser = Process::new("node")
        .arg(in_repository("crates/server/tests/it/tools/storefront.cjs"))
        .args([&server.base, &format!("http://{shop}")])
        .arg(in_repository("examples/storefront/orders.js"))
        .env("NODE_PATH", packages)
        .env("STANCHION_KEY", &server.key)
        .start();
    let status = browser.wait(3 * DEADLINE).await;
    assert!(status.success(), "{}", browser.stderr());
}
