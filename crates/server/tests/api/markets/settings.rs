//! Creating, changing and listing markets.

use futures_util::future::join_all;
use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, on_both_databases};
use stanchion_web::auth::Scope;

use super::put_market;
use crate::world::{World, each, header, merged, product};

on_both_databases! {
    a_change_needs_the_version_and_keeps_the_fields_that_it_omits
    an_invalid_market_changes_nothing
    a_typo_in_a_live_rate_needs_force
    each_caller_lists_the_markets_that_it_may_use
    concurrent_writers_neither_overwrite_a_market_nor_exceed_the_limit
    a_market_needs_and_fixes_the_shops_currency
}

const PATH: &str = "/v1/markets/ch";

fn switzerland() -> Value {
    json!({"currency": "CHF", "status": "public", "rate": "0.94", "follows_sales": true})
}

fn put(world: &World, key: &str, path: &str, body: &Value) -> RequestBuilder {
    world.request(Method::PUT, path).bearer_auth(key).json(body)
}

/// Opens a euro shop with the market `ch`, and returns an editor's API key.
async fn open(world: &World) -> String {
    let key = world.key(&[Scope::CatalogWrite, Scope::ChangesRead]).await;
    put(world, &key, "/v1/shop", &json!({"currency": "EUR"}))
        .fetch()
        .ok()
        .await;
    put(world, &key, PATH, &switzerland())
        .fetch()
        .created()
        .await;
    key
}

async fn a_change_needs_the_version_and_keeps_the_fields_that_it_omits(world: World) {
    let key = open(&world).await;
    let feed = world
        .get_as(&key, "/v1/changes?after=now")
        .fetch()
        .ok()
        .await;
    let repeated = put(&world, &key, PATH, &switzerland()).fetch().ok().await;
    assert_eq!(repeated["version"], 1);
    let tag = header(&world.get_as(&key, PATH).fetch().await, "etag");
    let change = || put(&world, &key, PATH, &json!({"rate": "0.95"}));
    change().fetch().refused(428, "precondition-required").await;
    let changed = change().header("if-match", &tag).fetch().ok().await;
    assert_eq!(
        changed,
        merged(repeated, &json!({"rate": "0.95", "version": 2}))
    );
    change()
        .header("if-match", &tag)
        .fetch()
        .refused(412, "precondition-failed")
        .await;

    let changes = format!(
        "/v1/changes?topic=market&after={}",
        feed["next_cursor"].as_str().unwrap()
    );
    let feed = world.get_as(&key, &changes).fetch().ok().await;
    assert_eq!(each(&feed["items"], "/version"), json!([2]));
}

async fn an_invalid_market_changes_nothing(world: World) {
    let key = open(&world).await;
    let yacht = merged(
        product("YACHT", "active"),
        &json!({"regular_price": 1_000_000_000_000_000_i64}),
    );
    world
        .post_as(&key, "/v1/products")
        .json(&yacht)
        .fetch()
        .created()
        .await;
    let before = world.get_as(&key, "/v1/markets").fetch().ok().await;
    for (fields, pointer) in [
        (json!({"currency": "XYZ"}), "/currency"),
        (json!({"rate": "0"}), "/rate"),
        (json!({"rate": "0,94"}), "/rate"),
        (json!({"rate": 0.94}), "/rate"),
        (json!({"rate": "1.01"}), "/rate"),
        (json!({"follows_sales": null}), "/follows_sales"),
        (json!({"rounding": {"step": 0}}), "/rounding/step"),
        (
            json!({"rounding": {"step": 5, "ending": 5}}),
            "/rounding/ending",
        ),
        (json!({"key": "us"}), "/key"),
        (json!({"rates": null}), "/rates"),
    ] {
        let mut body = switzerland();
        body.as_object_mut()
            .unwrap()
            .extend(fields.as_object().unwrap().clone());
        let create = put(&world, &key, "/v1/markets/li", &body);
        let change = put(&world, &key, PATH, &body).header("if-match", "*");
        for request in [create, change] {
            let problem = request.fetch().refused(422, "validation").await;
            assert_eq!(
                each(&problem["errors"], "/pointer"),
                json!([pointer]),
                "{fields}"
            );
        }
    }
    put(&world, &key, "/v1/markets/CH", &switzerland())
        .fetch()
        .refused(422, "validation")
        .await;
    assert_eq!(world.get_as(&key, "/v1/markets").fetch().ok().await, before);
}

async fn a_typo_in_a_live_rate_needs_force(world: World) {
    let key = open(&world).await;
    let set = |rate: Value| {
        put(&world, &key, PATH, &json!({"rate": rate}))
            .header("if-match", "*")
            .fetch()
    };
    for rate in [json!("1.129"), json!("0.751"), Value::Null] {
        let problem = set(rate).refused(409, "rate-change-too-large").await;
        assert_eq!(problem["rate"], "0.94");
    }
    set(json!("1.128")).ok().await;
    put_market(
        &world.with_key(&key),
        "ch",
        json!({"rate": "9", "status": "draft"}),
    )
    .await;
    assert_eq!(set(Value::Null).ok().await.get("rate"), None);
}

async fn each_caller_lists_the_markets_that_it_may_use(world: World) {
    let editor = open(&world).await;
    put_market(
        &world.with_key(&editor),
        "dealers",
        json!({"currency": "EUR", "status": "private"}),
    )
    .await;
    put_market(&world.with_key(&editor), "jp", json!({"currency": "JPY"})).await;
    let public = world.json("/v1/markets").await;
    assert_eq!(
        public["items"],
        json!([{"key": "ch", "currency": "CHF", "decimals": 2}])
    );
    let dealer = world.key(&[Scope::CatalogRead, Scope::MarketsRead]).await;
    for (key, expected) in [
        (dealer, json!(["ch", "dealers"])),
        (editor, json!(["ch", "dealers", "jp"])),
    ] {
        let list = world.get_as(&key, "/v1/markets").fetch().ok().await;
        assert_eq!(each(&list["items"], "/key"), expected);
    }
}

async fn concurrent_writers_neither_overwrite_a_market_nor_exceed_the_limit(world: World) {
    let statuses = async |requests: Vec<RequestBuilder>| {
        let responses = join_all(requests.into_iter().map(RequestBuilder::send)).await;
        let mut statuses: Vec<_> = responses
            .into_iter()
            .map(|response| response.unwrap().status())
            .collect();
        statuses.sort_unstable();
        statuses
    };
    let key = open(&world).await;
    let tag = header(&world.get_as(&key, PATH).fetch().await, "etag");
    let changes = ["0.91", "0.92", "0.93"]
        .map(|rate| put(&world, &key, PATH, &json!({"rate": rate})).header("if-match", &tag));
    assert_eq!(statuses(changes.into()).await, [200, 412, 412]);

    let create = |number| {
        put(
            &world,
            &key,
            &format!("/v1/markets/m{number}"),
            &switzerland(),
        )
    };
    for number in 0..30 {
        create(number).fetch().created().await;
    }
    assert_eq!(
        statuses((30..33).map(create).collect()).await,
        [201, 422, 422]
    );
}

async fn a_market_needs_and_fixes_the_shops_currency(world: World) {
    let key = world.key(&[Scope::CatalogWrite]).await;
    put(&world, &key, PATH, &switzerland())
        .fetch()
        .refused(422, "validation")
        .await;
    open(&world).await;
    let set = |code| put(&world, &key, "/v1/shop", &json!({"currency": code})).fetch();
    assert_eq!(
        set("USD").refused(409, "currency-in-use").await["currency"],
        "EUR"
    );
    set("EUR").ok().await;
}
