//! The example in `docs/examples/changes`.

use std::path::Path;

use stanchion_testkit::{Process, TempDir};

use crate::process::{DEADLINE, new_key, stanchion, succeed};
use crate::server::{Server, serve};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Python and PostgreSQL"]
async fn the_example_copies_all_products_and_follows_their_changes() {
    let directory = TempDir::new().expect("a directory");
    succeed(stanchion(directory.path()).arg("migrate")).await;
    let key = new_key(stanchion(directory.path()), "catalog:write,changes:read").await;
    let mut server = Server::start(serve(directory.path())).await;
    server.key.clone_from(&key);
    let first = server.product("FIRST").await;
    let example = "../../docs/examples/changes/mirror.py";
    let mirror = Process::new("python")
        .arg(Path::new(env!("CARGO_MANIFEST_DIR")).join(example))
        .args(["--url", &server.base])
        .env("STANCHION_KEY", &key)
        .start();
    mirror.wait_for_line("copied 1 products", DEADLINE).await;
    assert_eq!(server.create(&key, "SECOND").await.status(), 201);
    mirror.wait_for_line("updated SECOND", DEADLINE).await;
    server.delete(&format!("/v1/products/{first}")).await;
    mirror.wait_for_line("removed FIRST", DEADLINE).await;
    server.stop().await;
}
