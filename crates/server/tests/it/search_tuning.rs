//! Missed searches and synonyms, on two servers that share a database.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Process, patiently};

use crate::process::DEADLINE;
use crate::server::{Server, product};
use crate::site::Site;

const MISSES: &str = "/v1/search/misses";
const SYNONYMS: &str = "/v1/search/synonyms";

async fn finds(server: &Server, text: &str, total: u32) {
    server.wait_for_status("/v1/search", 200).await;
    let path = format!("/v1/search?q={text}");
    patiently(&path, DEADLINE, async || {
        server.json(&path).await["total"] == total
    })
    .await;
}

/// Returns the text, the dropped words and the count of each miss.
fn summary(list: &Value) -> Value {
    let misses = list["items"].as_array().expect("items").iter();
    misses
        .map(|miss| json!([miss["q"], miss["dropped_words"], miss["count"]]))
        .collect()
}

async fn count_misses(first: &Server, second: &Server) {
    first.get("/v1/search?q=editor").await;
    let too_long = format!("q={}", "x".repeat(101));
    for uncounted in [
        "q=sofa",
        "q=soffa",
        "q=sofa&category=none",
        "category=none",
        "q=kayak&offset=24",
        "q=ann@example.com",
        "q=555+123+4567",
        "q=kayak%00",
        "q=kayak%E2%80%AE",
        "q=ann%EF%BC%A0example.com",
        &too_long,
    ] {
        first.json(&format!("/v1/search?{uncounted}")).await;
    }
    first.json("/v1/search?q=velvet+sofa").await;
    first.json("/v1/search?q=couch").await;
    second.json("/v1/search?q=+COUCH&in_stock=true").await;
    let expected = json!([["couch", [], 2], ["velvet sofa", ["velvet"], 1]]);
    first.until(MISSES, |list| summary(list) == expected).await;
    for (text, status) in [("Couch", 204), ("Couch", 404), ("%00", 404)] {
        let request = second.request(Method::DELETE, &format!("{MISSES}?q={text}"));
        assert_eq!(request.fetch().await.status(), status, "{text}");
    }
    assert_eq!(summary(&first.get(MISSES).await), json!([expected[1]]));
}

async fn add_synonyms(server: &Server) {
    let read = server.request(Method::GET, SYNONYMS).fetch().await;
    let put = |groups: Value| {
        let request = server.request(Method::PUT, SYNONYMS);
        let request = request.header("if-match", &read.headers()["etag"]);
        request.json(&json!({"groups": groups})).status_and_json()
    };
    let (status, problem) = put(json!([["sofa"], ["a", "b"], ["sofa", " "]])).await;
    assert_eq!(status, 422);
    assert_eq!(problem["errors"][0]["pointer"], "/groups/0");
    assert_eq!(problem["errors"][1]["pointer"], "/groups/2");
    let too_many = (0..1_001).map(|n| json!([format!("a{n}"), format!("b{n}")]));
    assert_eq!(put(too_many.collect()).await.0, 422);
    let groups = json!([["Sofa", "couch"]]);
    assert_eq!(put(groups.clone()).await.0, 200);
    assert_eq!(server.get("/v1/search?q=couch").await["total"], 1);
    assert_eq!(put(json!([])).await.0, 412);
    assert_eq!(server.get(SYNONYMS).await["groups"], groups);
}

async fn fix_a_missed_search(process: impl Fn() -> Process) {
    let first = Server::with_key(process()).await;
    let second = Server::with_key(process()).await;
    let mut sofa = product("A");
    sofa["name"] = "Sofa".into();
    first.post("/v1/products", sofa).await;
    for server in [&first, &second] {
        finds(server, "", 1).await;
    }
    count_misses(&first, &second).await;
    add_synonyms(&first).await;
    finds(&second, "couch", 1).await;

    // This saves the index at a later position in the feed than that of the synonyms.
    first.product("B").await;
    finds(&first, "", 2).await;
    first.stop().await;
    let restarted = Server::start(process()).await;
    finds(&restarted, "couch", 1).await;
    second.put(SYNONYMS, json!({"groups": []})).await;
    finds(&restarted, "couch", 0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_missed_search_is_counted_and_fixed_on_sqlite() {
    let site = Site::on_sqlite().await;
    fix_a_missed_search(|| site.serve()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_missed_search_is_counted_and_fixed_on_postgres() {
    let site = Site::on_postgres().await;

    fix_a_missed_search(|| site.serve()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn damaged_synonyms_do_not_stop_the_search() {
    let site = Site::on_sqlite().await;
    let database = site.connect();
    let damage = "INSERT INTO stanchion_catalog_synonyms VALUES ('', 1, 'product = thing')";
    database.execute_batch(damage).expect("an edit by hand");
    let server = Server::with_key(site.serve()).await;
    server.logs("the stored synonyms are invalid").await;
    server.product("A").await;
    finds(&server, "product", 1).await;
    server
        .put(SYNONYMS, json!({"groups": [["product", "thing"]]}))
        .await;
    finds(&server, "thing", 1).await;
}
