//! The word forms, alphabet, synonyms and missed searches of each language.

use std::time::Duration;

use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, eventually, on_both_databases};
use stanchion_web::auth::Scope;

use super::put_locale;
use crate::shop::Shop;
use crate::world::{World, each, header};

on_both_databases! {
    each_language_has_its_own_words_and_alphabet
    synonyms_belong_to_a_language_and_its_regions
    a_miss_is_listed_under_the_locale_that_answered
}

/// Sells in English, with German and a few Swedish names.
async fn furniture_shop(world: World) -> Shop {
    let shop = Shop::with_scopes(world, &[Scope::CatalogWrite]).await;
    let german = json!({"status": "public", "labels": {"color": {"values": {"Green": "Grün"}}}});
    put_locale(&shop, "de", german).await;
    put_locale(&shop, "sv", json!({"status": "public"})).await;
    for (sku, name, attributes, translations) in [
        (
            "A-1",
            "Turner Velvet Armchair",
            json!({"color": "Green"}),
            json!({"de": {"name": "Samtsessel"}}),
        ),
        (
            "A-2",
            "Leah Armchair",
            json!({}),
            json!({"de": {"name": "Sessel Leah"}}),
        ),
        (
            "B-1",
            "Counter Stool",
            json!({"brand": "DAS"}),
            json!({"de": {"name": "Barhocker"}}),
        ),
        (
            "G-1",
            "Oil Jar",
            json!({}),
            json!({"de": {"name": "Ölglas"}, "sv": {"name": "Ölglas"}}),
        ),
        ("R-1", "Jute Rug", json!({"color": "Green"}), json!({})),
    ] {
        let product = json!({
            "sku": sku, "name": name, "status": "active", "currency": "EUR", "regular_price": 900,
            "attributes": attributes, "translations": translations,
        });
        shop.create_product(product).await;
    }
    shop
}

/// Checks the SKUs that a shopper finds.
async fn assert_finds(shop: &Shop, query: &str, skus: &[&str]) {
    let page = shop.search_latest(query).await;
    assert_eq!(each(&page["items"], "/variant/sku"), json!(skus), "{query}");
}

fn put_synonyms(shop: &Shop, query: &str, group: [&str; 2]) -> RequestBuilder {
    shop.request(Method::PUT, &format!("/v1/search/synonyms?{query}"))
        .json(&json!({"groups": [group]}))
}

async fn list_misses(shop: &Shop, query: &str) -> Value {
    let list = shop.get(&format!("/v1/search/misses?{query}")).await;
    each(&list["items"], "/q")
}

async fn each_language_has_its_own_words_and_alphabet(world: World) {
    let shop = furniture_shop(world).await;
    for (query, skus) in [
        ("q=sessel", &["A-2", "A-1"][..]),
        ("q=sesel", &["A-2", "A-1"]),
        ("q=gläser", &["G-1"]),
        ("q=sessel+aus+samt", &["A-1"]),
        ("q=hoker", &["B-1"]),
        ("q=grüner+sessel", &["A-1"]),
        ("q=sessel&attribute=color:Green", &["A-1"]),
        ("sort=name", &["B-1", "R-1", "G-1", "A-1", "A-2"]),
    ] {
        assert_finds(&shop, &format!("locale=de&{query}"), skus).await;
    }
    assert_finds(&shop, "q=sessel", &[]).await;
    assert_finds(
        &shop,
        "locale=sv&sort=name",
        &["B-1", "R-1", "A-2", "A-1", "G-1"],
    )
    .await;

    // A SKU, a brand that the German name has lost, one that is a German article, and an
    // untranslated product.
    for (text, sku) in [
        ("g-1", "G-1"),
        ("turner", "A-1"),
        ("das", "B-1"),
        ("rug", "R-1"),
    ] {
        for locale in ["en", "de", "sv"] {
            assert_finds(&shop, &format!("locale={locale}&q={text}"), &[sku]).await;
        }
    }
}

async fn synonyms_belong_to_a_language_and_its_regions(world: World) {
    let shop = furniture_shop(world).await;
    put_locale(&shop, "de-AT", json!({"status": "draft"})).await;
    put_synonyms(&shop, "locale=de-at", ["stockerl", "barhocker"])
        .fetch()
        .ok()
        .await;
    for tag in ["de-AT", "en-GB"] {
        put_locale(&shop, tag, json!({"status": "public"})).await;
    }
    assert_finds(&shop, "locale=de-AT&q=stockerl", &["B-1"]).await;
    assert_finds(&shop, "locale=de&q=stockerl", &[]).await;

    put_synonyms(&shop, "locale=de", ["fauteuil", "sessel"])
        .fetch()
        .ok()
        .await;
    let original = put_synonyms(&shop, "", ["carpet", "rug"]).fetch().await;
    for (query, status) in [
        ("locale=de", 412),
        ("locale=de-CH", 404),
        ("locale=de_DE", 400),
    ] {
        let put = put_synonyms(&shop, query, ["lost", "gone"])
            .header("if-match", header(&original, "etag"));
        assert_eq!(put.fetch().await.status(), status, "{query}");
    }
    let german = shop.get("/v1/search/synonyms?locale=de").await;
    assert_eq!(german["groups"], json!([["fauteuil", "sessel"]]));
    for (query, skus) in [
        ("locale=de&q=fauteuil&sort=name", &["A-1", "A-2"][..]),
        ("locale=de-AT&q=fauteuil&sort=name", &["A-1", "A-2"]),
        ("q=carpet", &["R-1"]),
        ("locale=en-GB&q=carpet", &["R-1"]),
        ("locale=de&q=carpet", &[]),
    ] {
        assert_finds(&shop, query, skus).await;
    }
}

async fn a_miss_is_listed_under_the_locale_that_answered(world: World) {
    let shop = furniture_shop(world).await;
    for query in [
        "locale=de-CH&q=kajak",
        "locale=sv&q=kajak",
        "locale=en&q=canoe",
    ] {
        assert_finds(&shop, query, &[]).await;
    }
    for (query, text) in [
        ("locale=de", "kajak"),
        ("locale=sv", "kajak"),
        ("", "canoe"),
    ] {
        eventually(text, Duration::from_secs(30), async || {
            list_misses(&shop, query).await == json!([text])
        })
        .await;
    }
    let dismiss = shop.request(Method::DELETE, "/v1/search/misses?locale=de&q=kajak");
    assert_eq!(dismiss.fetch().await.status(), 204);
    assert_eq!(list_misses(&shop, "locale=de").await, json!([]));
    assert_eq!(list_misses(&shop, "locale=sv").await, json!(["kajak"]));
}
