//! Bulk changes whose author loses access while they run.

use reqwest::{Method, RequestBuilder, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, assert_contains, id_of, on_both_databases};
use stanchion_web::auth::{ApiKey, Scope};

use crate::history::bulk::two_batches;
use crate::shop::Shop;

on_both_databases! {
    a_bulk_change_stops_when_its_api_key_is_revoked_and_can_be_undone
    a_bulk_change_stops_when_its_api_key_expires
    an_action_stops_when_its_person_is_removed_or_loses_a_scope_that_it_needs
}

/// Starts an action, and returns its URL.
async fn start(request: RequestBuilder, body: &Value) -> String {
    let started = request.json(body).fetch();
    let action = started.expect_json(StatusCode::ACCEPTED).await;
    format!("/v1/actions/{}", id_of(&action))
}

fn repricing(product: &Value) -> Value {
    json!({"operation": {"type": "add_to_price", "amount": 1}, "product_ids": [product]})
}

async fn a_bulk_change_stops_when_its_api_key_is_revoked_and_can_be_undone(shop: Shop) {
    let body = two_batches(&shop).await;
    let stolen = shop.world.key(&[Scope::CatalogWrite]).await;
    let path = start(shop.post_as(&stolen, "/v1/actions"), &body).await;
    assert!(shop.world.products.continue_actions().await.unwrap());
    let id = stolen.parse::<ApiKey>().unwrap().id;
    assert!(shop.world.keys.revoke(id, None).await.unwrap());

    shop.finish().await;
    let action = shop.get(&path).await;
    assert_eq!(
        action["progress"],
        json!({"total": 150, "done": 100, "skipped": 0, "finished": true, "canceled_by": "Stanchion",
            "cancel_reason": "The API key that started it was revoked."})
    );
    assert_eq!(shop.undo(&action).await["change_count"], 100);
    let prices = shop.variants("/regular_price").await;
    assert_eq!(prices, json!(vec![1000; 150]));
}

async fn a_bulk_change_stops_when_its_api_key_expires(shop: Shop) {
    let body = repricing(&shop.create("a", json!({})).await);
    let path = start(shop.request(Method::POST, "/v1/actions"), &body).await;
    shop.execute("UPDATE stanchion_web.keys SET expires_at = now()")
        .await;
    let reader = shop.with_key(&shop.world.key(&Scope::ALL).await);

    shop.finish().await;
    let action = reader.get(&path).await;
    assert_eq!(action["change_count"], 0);
    assert_contains(&action["progress"].to_string(), "has expired");
}

async fn an_action_stops_when_its_person_is_removed_or_loses_a_scope_that_it_needs(shop: Shop) {
    let product = shop.create("a", json!({})).await;
    let browser = shop.join("max", "manager").await;
    let request = || shop.in_browser(&browser, Method::POST, "/v1/actions");
    let deletion = json!({"operation": {"type": "delete"}, "product_ids": [product]});
    let deleting = start(request(), &deletion).await;
    let allowed = start(request(), &repricing(&product)).await;
    let assert_stopped = async |path: &str, reason: &str| {
        shop.finish().await;
        let action = shop.get(path).await;
        assert_eq!(action["change_count"], 0);
        assert_contains(&action["progress"].to_string(), reason);
    };
    shop.patch(&browser.path, json!({"role": "editor"})).await;
    assert_stopped(&deleting, "may no longer change the stock").await;
    assert_eq!(shop.get(&allowed).await["change_count"], 1);

    let start_as_editor = async |name: &str| {
        let browser = shop.join(name, "editor").await;
        let request = shop.in_browser(&browser, Method::POST, "/v1/actions");
        (start(request, &repricing(&product)).await, browser.path)
    };
    let (action, person) = start_as_editor("ed").await;
    shop.patch(&person, json!({"role": "viewer"})).await;
    assert_stopped(&action, "may no longer change the catalog").await;

    let (action, person) = start_as_editor("eve").await;
    shop.ok(Method::DELETE, &person, Value::Null).await;
    assert_stopped(&action, "was removed").await;
}
