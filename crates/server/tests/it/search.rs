//! The language of the search.

use stanchion_testkit::eventually;

use crate::process::{DEADLINE, directory_with_database, stanchion, succeed};
use crate::server::{Server, product, serve};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_server_reindexes_all_products_for_another_language() {
    let directory = directory_with_database().await;
    let lines = (0..250).map(|number| {
        let mut product = product(&format!("S{number}"));
        product["name"] = "Bocaux".into();
        product.to_string() + "\n"
    });
    std::fs::write(
        directory.path().join("all.ndjson"),
        lines.collect::<String>(),
    )
    .expect("a file");
    succeed(stanchion(directory.path()).args(["import", "all.ndjson"])).await;
    let server =
        Server::start(serve(directory.path()).env("STANCHION_CATALOG__LANGUAGE", "fr")).await;
    let is_found = || async {
        let page = server.json("/v1/products?q=bocal&sku=S249").await;
        page["items"][0]["version"] == 1
    };
    eventually("the cached search has the last product", DEADLINE, is_found).await;
    server
        .wait_for_metric("\nstanchion_search_outdated_products 0\n")
        .await;
}
