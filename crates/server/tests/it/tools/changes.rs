//! The example in `docs/examples/changes`.

use stanchion_testkit::{Process, in_repository};

use crate::process::{DEADLINE, new_key, stanchion};
use crate::server::Server;
use crate::site::Site;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Python and PostgreSQL"]
async fn the_example_copies_all_products_and_follows_their_changes() {
    let site = Site::new();
    site.succeed(&["migrate"]).await;
    let key = new_key(stanchion(site.path()), "catalog:write,changes:read").await;
    let server = Server::start(site.serve()).await.using(&key);
    let first = server.product("FIRST").await;
    let mirror = Process::new("python")
        .arg(in_repository("docs/examples/changes/mirror.py"))
        .args(["--url", &server.base])
        .env("STANCHION_KEY", &key)
        .start();
    mirror.wait_for_line("copied 1 products", DEADLINE).await;
    assert_eq!(server.create(&key, "SECOND").await.status(), 201);
    mirror
        .wait_for_line("updated product-second", DEADLINE)
        .await;
    server.delete(&format!("/v1/products/{first}")).await;
    mirror
        .wait_for_line("removed product-first", DEADLINE)
        .await;
    server.stop().await;
}
