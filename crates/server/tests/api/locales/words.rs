//! The word forms, alphabet, synonyms and missed searches of each language.

use std::time::Duration;

use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use stanchion_testkit::eventually;
use stanchion_web::auth::Scope;

use super::put_locale;
use crate::world::{Fetch as _, FromWorld, Pending as _, World, each, header};

on_both_databases! {
    each_language_has_its_own_words_and_alphabet
    synonyms_belong_to_a_language_and_its_regions
    a_miss_is_listed_under_the_locale_that_answered
}

/// An English furniture shop with German and a few Swedish names.
struct Shop {
    world: World,
    editor: String,
}

impl FromWorld for Shop {
    async fn from_world(world: World) -> Self {
        let editor = world.key(&[Scope::CatalogWrite]).await;
        let german =
            json!({"status": "public", "labels": {"color": {"values": {"Green": "Grün"}}}});
        put_locale(&world, &editor, "de", german).await;
        put_locale(&world, &editor, "sv", json!({"status": "public"})).await;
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
            world
                .post_as(&editor, "/v1/products")
                .json(&product)
                .fetch()
                .created()
                .await;
        }
        Self { world, editor }
    }
}

impl Shop {
    /// Searches as a shopper who needs the latest changes, and checks the SKUs of the hits.
    async fn assert_finds(&self, query: &str, skus: &[&str]) {
        let request = self.world.get(&format!("/v1/search?{query}"));
        let page = request
            .header("cache-control", "stale-if-error=0")
            .fetch()
            .ok()
            .await;
        assert_eq!(each(&page["items"], "/variant/sku"), json!(skus), "{query}");
    }

    fn edit(&self, method: Method, path: &str) -> RequestBuilder {
        self.world
            .request(method, &format!("/v1/search/{path}"))
            .bearer_auth(&self.editor)
    }

    fn put_synonyms(&self, query: &str, group: [&str; 2]) -> RequestBuilder {
        self.edit(Method::PUT, &format!("synonyms?{query}"))
            .json(&json!({"groups": [group]}))
    }

    async fn misses(&self, query: &str) -> Value {
        let list = self
            .edit(Method::GET, &format!("misses?{query}"))
            .fetch()
            .ok()
            .await;
        each(&list["items"], "/q")
    }
}

async fn each_language_has_its_own_words_and_alphabet(shop: Shop) {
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
        shop.assert_finds(&format!("locale=de&{query}"), skus).await;
    }
    shop.assert_finds("q=sessel", &[]).await;
    shop.assert_finds("locale=sv&sort=name", &["B-1", "R-1", "A-2", "A-1", "G-1"])
        .await;

    // A SKU, a brand that the German name has lost, one that is a German article, and an untranslated product.
    for (text, sku) in [
        ("g-1", "G-1"),
        ("turner", "A-1"),
        ("das", "B-1"),
        ("rug", "R-1"),
    ] {
        for locale in ["en", "de", "sv"] {
            shop.assert_finds(&format!("locale={locale}&q={text}"), &[sku])
                .await;
        }
    }
}

async fn synonyms_belong_to_a_language_and_its_regions(shop: Shop) {
    put_locale(
        &shop.world,
        &shop.editor,
        "de-AT",
        json!({"status": "draft"}),
    )
    .await;
    shop.put_synonyms("locale=de-at", ["stockerl", "barhocker"])
        .fetch()
        .ok()
        .await;
    for tag in ["de-AT", "en-GB"] {
        put_locale(&shop.world, &shop.editor, tag, json!({"status": "public"})).await;
    }
    shop.assert_finds("locale=de-AT&q=stockerl", &["B-1"]).await;
    shop.assert_finds("locale=de&q=stockerl", &[]).await;

    shop.put_synonyms("locale=de", ["fauteuil", "sessel"])
        .fetch()
        .ok()
        .await;
    let original = shop.put_synonyms("", ["carpet", "rug"]).fetch().await;
    for (query, status) in [
        ("locale=de", 412),
        ("locale=de-CH", 404),
        ("locale=de_DE", 400),
    ] {
        let put = shop
            .put_synonyms(query, ["lost", "gone"])
            .header("if-match", header(&original, "etag"));
        assert_eq!(put.fetch().await.status(), status, "{query}");
    }
    let german = shop
        .edit(Method::GET, "synonyms?locale=de")
        .fetch()
        .ok()
        .await;
    assert_eq!(german["groups"], json!([["fauteuil", "sessel"]]));
    for (query, skus) in [
        ("locale=de&q=fauteuil&sort=name", &["A-1", "A-2"][..]),
        ("locale=de-AT&q=fauteuil&sort=name", &["A-1", "A-2"]),
        ("q=carpet", &["R-1"]),
        ("locale=en-GB&q=carpet", &["R-1"]),
        ("locale=de&q=carpet", &[]),
    ] {
        shop.assert_finds(query, skus).await;
    }
}

async fn a_miss_is_listed_under_the_locale_that_answered(shop: Shop) {
    for query in [
        "locale=de-CH&q=kajak",
        "locale=sv&q=kajak",
        "locale=en&q=canoe",
    ] {
        shop.assert_finds(query, &[]).await;
    }
    for (query, text) in [
        ("locale=de", "kajak"),
        ("locale=sv", "kajak"),
        ("", "canoe"),
    ] {
        eventually(text, Duration::from_secs(30), async || {
            shop.misses(query).await == json!([text])
        })
        .await;
    }
    let dismiss = shop.edit(Method::DELETE, "misses?locale=de&q=kajak");
    assert_eq!(dismiss.fetch().await.status(), 204);
    assert_eq!(shop.misses("locale=de").await, json!([]));
    assert_eq!(shop.misses("locale=sv").await, json!(["kajak"]));
}
