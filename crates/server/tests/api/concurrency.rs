use reqwest::{Method, StatusCode};
use serde_json::Value;
use stanchion_testkit::{Fetch as _, id_of, on_both_databases};
use stanchion_web::auth::Scope;

use crate::world::{World, client, header, product};

on_both_databases! { only_one_of_several_concurrent_updates_of_a_version_succeeds }

async fn only_one_of_several_concurrent_updates_of_a_version_succeeds(world: World) {
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let (made, mut tag) = world.product(&writer, "A", "active").await;
    let place = format!("/v1/products/{}", id_of(&made));
    let second = client().http2_prior_knowledge().build().unwrap();
    let first = client().http1_only().build().unwrap();
    for round in 0..5 {
        let put = |client: &reqwest::Client, n: u32| {
            let request = client
                .request(Method::PUT, world.url(&place))
                .bearer_auth(&writer);
            request
                .header("if-match", &tag)
                .json(&product(&format!("A-{round}-{n}"), "active"))
                .fetch()
        };
        let all = (0..8).map(|n| put(if n % 2 == 0 { &first } else { &second }, n));
        let responses = futures_util::future::join_all(all).await;
        let mut winners = Vec::new();
        for response in responses {
            match response.status() {
                StatusCode::OK => winners.push(header(&response, "etag")),
                other => assert_eq!(other, StatusCode::PRECONDITION_FAILED),
            }
        }
        assert_eq!(winners.len(), 1, "round {round}");
        tag = winners.remove(0);
    }
    let last: Value = world.visit(&place).read_json().await;
    assert_eq!(last["version"], 6);
}
