//! Searches and related products in a locale.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_web::auth::Scope;

use super::put_locale;
use crate::markets::put_market;
use crate::world::{Fetch as _, FromWorld, Pending as _, World, each, merged};

on_both_databases! {
    results_are_translated_and_filters_keep_their_values
    changes_reach_the_index_of_each_locale
    shoppers_neither_see_nor_find_the_texts_of_a_draft
    a_cursor_stays_in_its_locale
}

/// An English shop with French and Swiss French. The lamp has no translation.
struct Shop {
    world: World,
    editor: String,
}

impl FromWorld for Shop {
    async fn from_world(world: World) -> Self {
        let editor = world.key(&[Scope::CatalogWrite]).await;
        let shop = Self { world, editor };
        let labels = json!({
            "color": {"label": "Couleur", "values": {"red": "Rouge", "blue": "Bleu", "teal": "Sarcelle"}},
            "material": {"values": {"glass": "Verre"}},
            "sealed": {"values": {"true": "Oui"}},
            "edition": {"label": "Jubilé"},
        });
        shop.put_locale("fr", json!({"status": "public", "labels": labels}))
            .await;
        shop.put_locale("fr-CH", json!({"status": "public"})).await;
        let jar = json!({
            "attributes": {"material": ["Glass", "Cork"], "sealed": true},
            "translations": {"fr": {"name": "Bocal", "description": "Pour la confiture"}},
            "variants": [
                {"sku": "RED", "options": {"Color": "Red"}, "regular_price": 1000},
                {"sku": "BLUE", "options": {"Color": "Blue"}, "regular_price": 1000},
                {"sku": "TEAL", "options": {"Color": "Teal"}, "regular_price": 1000, "enabled": false},
            ],
        });
        shop.create("Jar", jar).await;
        let names = json!({"fr": {"name": "Serpillière"}, "fr-CH": {"name": "Panosse"}});
        shop.create(
            "Cloth",
            json!({"sku": "C1", "regular_price": 300, "translations": names}),
        )
        .await;
        shop.create("Lamp", json!({"sku": "L1", "regular_price": 5000}))
            .await;
        shop.translate_kitchen("Cuisine").await;
        shop
    }
}

impl Shop {
    async fn create(&self, name: &str, fields: Value) {
        let common =
            json!({"name": name, "status": "active", "currency": "EUR", "categories": ["Kitchen"]});
        let request = self.world.post_as(&self.editor, "/v1/products");
        request
            .json(&merged(common, &fields))
            .fetch()
            .created()
            .await;
    }

    async fn patch(&self, path: &str, fields: Value) {
        let request = self.world.overwrite(Method::PATCH, path);
        request
            .bearer_auth(&self.editor)
            .json(&fields)
            .fetch()
            .ok()
            .await;
    }

    async fn translate_kitchen(&self, name: &str) {
        self.patch(
            "/v1/categories/Kitchen",
            json!({"translations": {"fr": {"name": name}}}),
        )
        .await;
    }

    async fn put_locale(&self, tag: &str, fields: Value) {
        put_locale(&self.world, &self.editor, tag, fields).await;
    }

    /// Reads as a shopper who needs the latest changes.
    async fn read(&self, path: &str) -> reqwest::Response {
        self.world
            .get(path)
            .header("cache-control", "stale-if-error=0")
            .fetch()
            .await
    }

    async fn search(&self, query: &str) -> Value {
        self.read(&format!("/v1/search?{query}")).ok().await
    }

    async fn assert_finds(&self, query: &str, expected: &[&str]) {
        let page = self.search(&format!("{query}&sort=name")).await;
        assert_eq!(names(&page), json!(expected), "{query}");
    }
}

fn names(page: &Value) -> Value {
    each(&page["items"], "/name")
}

async fn results_are_translated_and_filters_keep_their_values(shop: Shop) {
    shop.assert_finds("locale=it", &["Cloth", "Jar", "Lamp"])
        .await;
    shop.assert_finds("locale=fr-BE", &["Bocal", "Lamp", "Serpillière"])
        .await;
    shop.assert_finds("locale=fr-ch", &["Bocal", "Lamp", "Panosse"])
        .await;
    for word in ["bocaux", "confiture", "rouges", "verre"] {
        shop.assert_finds(&format!("locale=fr&q={word}"), &["Bocal"])
            .await;
        shop.assert_finds(&format!("q={word}"), &[]).await;
    }
    let related = shop.read("/v1/products/jar/related?locale=fr").ok().await;
    assert_eq!(names(&related), json!(["Lamp", "Serpillière"]));
    for path in ["/v1/search", "/v1/products/jar/related"] {
        shop.read(&format!("{path}?locale=fr_CH"))
            .refused(400, "bad-request")
            .await;
    }

    let filters = "category=kitchen&attribute=Color:Red&attribute=Color:Teal";
    let facets = "facet=Color&facet=category&facet=edition";
    let found = shop
        .search(&format!("locale=fr-CH&{filters}&{facets}"))
        .await;
    assert_eq!(found["category"]["name"], "Cuisine");
    assert_eq!(found["facets"][0]["label"], "Couleur");
    assert_eq!(found["facets"][1]["values"][0]["label"], "Cuisine");
    // Guessing an unreleased color or attribute must not reveal its label.
    let colors = json!([
        {"value": "Blue", "label": "Bleu", "count": 1},
        {"value": "Red", "label": "Rouge", "selected": true, "count": 1},
        {"value": "Teal", "selected": true, "count": 0},
    ]);
    assert_eq!(found["facets"][0]["values"], colors);
    assert_eq!(
        found["facets"][2],
        json!({"name": "edition", "values": [], "truncated": false})
    );

    let item = &found["items"][0];
    let labels = json!({
        "Color": {"label": "Couleur", "values": {"Red": "Rouge", "Blue": "Bleu"}},
        "material": {"values": {"Glass": "Verre"}},
        "sealed": {"values": {"true": "Oui"}},
    });
    assert_eq!(item["labels"], labels);
    assert_eq!(item["locale"], "fr-CH");
    assert_eq!(item["variant"]["locale"], "fr-CH");
}

async fn changes_reach_the_index_of_each_locale(shop: Shop) {
    shop.assert_finds("locale=fr-CH&q=cuisine+rouge", &["Bocal"])
        .await;
    let labels =
        json!({"color": {"values": {"red": null}}, "material": {"values": {"cork": "Liège"}}});
    shop.put_locale("fr", json!({"labels": labels})).await;
    shop.assert_finds("locale=fr-CH&q=liege", &["Bocal"]).await;
    shop.assert_finds("locale=fr-CH&q=rouge", &[]).await;
    shop.put_locale(
        "fr-CH",
        json!({"labels": {"color": {"values": {"blue": "Azur"}}}}),
    )
    .await;
    shop.assert_finds("locale=fr-CH&q=azur", &["Bocal"]).await;
    shop.assert_finds("locale=fr&q=azur", &[]).await;

    shop.translate_kitchen("Ménage").await;
    shop.assert_finds("locale=fr-CH&q=menage", &["Bocal", "Lamp", "Panosse"])
        .await;
    shop.assert_finds("locale=fr-CH&q=cuisine", &[]).await;

    let market = json!({"currency": "CHF", "status": "public", "rate": "2", "follows_sales": true});
    put_market(&shop.world, &shop.editor, "ch", market).await;
    shop.patch(
        "/v1/products/jar",
        json!({"sku": "BLUE", "markets": {"ch": {"enabled": false}}}),
    )
    .await;
    let item = shop.search("locale=fr&market=ch&q=bocal").await["items"][0].take();
    assert_eq!(item["variant"]["price"]["amount"], 2000);
    assert_eq!(item["labels"]["Color"], json!({"label": "Couleur"}));
}

async fn shoppers_neither_see_nor_find_the_texts_of_a_draft(shop: Shop) {
    let queries = ["locale=fr&q=confiture", "locale=fr-CH&q=confiture"];
    for query in queries {
        shop.assert_finds(query, &["Bocal"]).await;
    }
    shop.put_locale("fr", json!({"status": "draft"})).await;
    for query in queries {
        shop.assert_finds(query, &[]).await;
    }
    shop.assert_finds("locale=fr-CH", &["Jar", "Lamp", "Panosse"])
        .await;
    let as_unknown = shop.search("locale=it&facet=*&category=kitchen").await;
    assert_eq!(
        shop.search("locale=fr&facet=*&category=kitchen").await,
        as_unknown
    );

    let preview = shop
        .world
        .get_as(&shop.editor, "/v1/search?locale=fr&q=jar");
    assert_eq!(names(&preview.fetch().ok().await), json!(["Bocal"]));

    shop.put_locale("fr", json!({"status": "public"})).await;
    for query in queries {
        shop.assert_finds(query, &["Bocal"]).await;
    }
}

async fn a_cursor_stays_in_its_locale(shop: Shop) {
    let first = shop.search("locale=fr&sort=name&limit=1").await;
    let cursor = first["next_cursor"].as_str().unwrap();
    shop.assert_finds(
        &format!("locale=fr&cursor={cursor}"),
        &["Lamp", "Serpillière"],
    )
    .await;
    for other in ["", "&locale=fr-CH"] {
        let path = format!("/v1/search?sort=name&cursor={cursor}{other}");
        shop.read(&path).refused(400, "invalid-cursor").await;
    }
}
