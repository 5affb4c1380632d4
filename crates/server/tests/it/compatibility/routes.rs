//! The sample shop of this build, which the next release records.

use serde_json::Value;
use stanchion_testkit::in_repository;

use super::script::{split_word, steps};
use super::shop::{SampleShop, current_scripts, read_text, serve, stop};
use crate::site::Site;

#[tokio::test]
async fn the_sample_shop_finishes_its_work_on_sqlite() {
    fill_and_finish(Site::new()).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_sample_shop_finishes_its_work_on_postgres() {
    fill_and_finish(Site::on_empty_postgres().await).await;
}

async fn fill_and_finish(site: Site) {
    let shop = SampleShop::current(site).await;
    let api_key = shop.install().await;
    let server = serve(shop.command(), &api_key).await;
    let mut variables = shop.fill(&server, 1).await;
    shop.run("finish.txt", &server, &mut variables).await;
    stop(&server).await;
}

#[test]
fn the_sample_shop_calls_every_route() {
    let scripts = ["fill.txt", "finish.txt"].map(|name| read_text(&current_scripts().join(name)));
    let steps = steps(&scripts.concat());
    let document = read_text(&in_repository("docs/openapi.json"));
    let document: Value = serde_json::from_str(&document).expect("JSON");
    let mut missing = Vec::new();
    for (route, operations) in document["paths"].as_object().expect("paths") {
        for method in operations.as_object().expect("operations").keys() {
            if !steps.iter().any(|step| calls(step, method, route)) {
                missing.push(format!("{method} {route}"));
            }
        }
    }
    assert!(
        missing.is_empty(),
        "add {missing:?} to fill.txt or finish.txt in compatibility/shop"
    );
}

/// Whether a step calls a route such as `/v1/stock/{sku}`.
fn calls(step: &str, method: &str, route: &str) -> bool {
    let (verb, rest) = split_word(step.trim_start_matches("until "));
    let (target, _body) = split_word(rest);
    let (path, _query) = target.split_once('?').unwrap_or((target, ""));
    let mut segments = route.split('/').zip(path.split('/'));
    verb.eq_ignore_ascii_case(method)
        && route.matches('/').count() == path.matches('/').count()
        && segments.all(|(wanted, given)| wanted == given || wanted.starts_with('{'))
}
