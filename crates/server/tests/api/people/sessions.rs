//! People list and end their own sessions.

use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases};

use super::shop::{Browser, PASSWORD};
use crate::shop::Shop;
use crate::world::each;

on_both_databases! {
    a_person_lists_only_their_own_valid_sessions
    a_person_ends_only_their_own_sessions_and_needs_a_recent_password
}

async fn sign_in(shop: &Shop, user_agent: &str) -> Browser {
    let request = shop
        .sign_in("ed", PASSWORD)
        .header("user-agent", user_agent);
    Browser::new(request.fetch().await).await
}

async fn list(shop: &Shop, browser: &Browser) -> Value {
    let request = shop.in_browser(browser, Method::GET, "/v1/sessions");
    request.fetch().ok().await["items"].clone()
}

fn end(shop: &Shop, browser: &Browser, session: &Value) -> RequestBuilder {
    let path = format!("/v1/sessions/{}", id_of(session));
    shop.in_browser(browser, Method::DELETE, &path)
}

async fn a_person_lists_only_their_own_valid_sessions(shop: Shop) {
    shop.join("ed", "viewer").await;
    shop.pass_hours(2).await;
    shop.join("ann", "owner").await;
    let laptop = sign_in(&shop, "laptop").await;
    shop.pass_hours(1).await;
    let phone = sign_in(&shop, &"p".repeat(1000)).await;

    let sessions = list(&shop, &laptop).await;
    assert_eq!(
        each(&sessions, "/user_agent"),
        json!(["p".repeat(256), "laptop"])
    );
    assert_eq!(each(&sessions, "/current"), json!([false, true]));
    assert_eq!(sessions[0]["address"], "127.0.0.1");
    let secret_id = phone.authorization.strip_prefix("Session ").unwrap();
    assert!(!sessions.to_string().contains(secret_id));

    let with_key = shop.request(Method::GET, "/v1/sessions");
    with_key.fetch().refused(404, "not-found").await;
}

async fn a_person_ends_only_their_own_sessions_and_needs_a_recent_password(shop: Shop) {
    let stolen = shop.join("ed", "viewer").await;
    shop.pass_hours(1).await;
    let ann = shop.join("ann", "owner").await;
    let ed = sign_in(&shop, "laptop").await;
    let sessions = list(&shop, &ed).await;

    end(&shop, &stolen, &sessions[0])
        .fetch()
        .refused(403, "reauthentication-required")
        .await;
    end(&shop, &ann, &sessions[1])
        .fetch()
        .refused(404, "not-found")
        .await;
    assert!(shop.is_signed_in(&stolen).await);

    assert_eq!(end(&shop, &ed, &sessions[1]).status().await, 204);
    assert!(!shop.is_signed_in(&stolen).await);
    assert_eq!(list(&shop, &ed).await, json!([sessions[0]]));
    end(&shop, &ed, &sessions[1])
        .fetch()
        .refused(404, "not-found")
        .await;
}
