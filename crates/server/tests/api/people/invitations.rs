//! Inviting someone again, and the account behind a link.

use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, on_both_databases};
use stanchion_web::auth::Scope;

use super::shop::PASSWORD;
use crate::shop::Shop;
use crate::world::each;

on_both_databases! {
    someone_whose_link_has_expired_can_be_invited_again
    inviting_again_needs_the_scopes_of_the_previous_role
    only_a_valid_link_names_its_account
}

fn look_up(shop: &Shop, link: &Value) -> RequestBuilder {
    let request = shop.anonymous(Method::POST, "/v1/password/lookup");
    request.json(&json!({"token": link["token"]}))
}

async fn someone_whose_link_has_expired_can_be_invited_again(shop: Shop) {
    let first = shop.invite(&shop.key, "ed", "owner").created().await;
    let refusal = shop
        .invite(&shop.key, "ed", "editor")
        .refused(422, "validation")
        .await;
    assert!(
        refusal["errors"].to_string().contains("new link"),
        "{refusal}"
    );

    shop.pass_hours(24).await;
    let second = shop.invite(&shop.key, "Ed", "editor").created().await;
    let people = shop.get("/v1/people").await;
    assert_eq!(people["items"], json!([second["person"]]));
    assert_eq!(second["person"]["id"], first["person"]["id"]);
    assert_eq!(second["person"]["name"], "Ed");
    assert_eq!(second["person"]["role"], "editor");
    shop.use_link(&first, PASSWORD)
        .refused(404, "not-found")
        .await;
    shop.use_link(&second, PASSWORD).created().await;

    shop.invite(&shop.key, "ed", "owner")
        .invalid_at("/email")
        .await;
    assert_eq!(shop.sign_in("ed", PASSWORD).status().await, 201);
}

async fn inviting_again_needs_the_scopes_of_the_previous_role(shop: Shop) {
    shop.invite(&shop.key, "ann", "owner").created().await;
    shop.pass_hours(24).await;
    let narrow = shop
        .world
        .key(&[Scope::Ops, Scope::CatalogWrite, Scope::StockRead])
        .await;
    shop.invite(&narrow, "ann", "editor")
        .refused(403, "forbidden")
        .await;
    let people = shop.get("/v1/people").await;
    assert_eq!(each(&people["items"], "/role"), json!(["owner"]));
}

async fn only_a_valid_link_names_its_account(shop: Shop) {
    let expired = shop.invite(&shop.key, "ann", "owner").created().await;
    shop.pass_hours(24).await;
    let link = shop.invite(&shop.key, "ed", "editor").created().await;
    let account = look_up(&shop, &link).fetch().ok().await;
    assert_eq!(account, json!({"email": "ed@shop.example"}));
    let foreign = look_up(&shop, &link).header("sec-fetch-site", "cross-site");
    foreign.fetch().refused(403, "forbidden").await;

    shop.use_link(&link, PASSWORD).created().await;
    for invalid in [&link, &expired].repeat(5) {
        look_up(&shop, invalid)
            .fetch()
            .refused(404, "not-found")
            .await;
    }
    assert_eq!(look_up(&shop, &link).status().await, 429);
}
