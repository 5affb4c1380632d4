//! Searches and related products in a locale.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, on_both_databases};
use stanchion_web::auth::Scope;

use super::put_locale;
use crate::markets::put_market;
use crate::shop::Shop;
use crate::world::{World, each, merged};

on_both_databases! {
    results_are_translated_and_filters_keep_their_values
    changes_reach_the_index_of_each_locale
    shoppers_neither_see_nor_find_the_texts_of_a_draft
    a_cursor_stays_in_its_locale
}

/// Sells in English, French and Swiss French. The lamp has no translation.
async fn kitchen_shop(world: World) -> Shop {
    let shop = Shop::with_scopes(world, &[Scope::CatalogWrite]).await;
    let labels = json!({
        "color": {"label": "Couleur", "values": {"red": "Rouge", "blue": "Bleu", "teal": "Sarcelle"}},
        "material": {"values": {"glass": "Verre"}},
        "sealed": {"values": {"true": "Oui"}},
        "edition": {"label": "Jubilé"},
    });
    put_locale(&shop, "fr", json!({"status": "public", "labels": labels})).await;
    put_locale(&shop, "fr-CH", json!({"status": "public"})).await;
    let jar = json!({
        "attributes": {"material": ["Glass", "Cork"], "sealed": true},
        "translations": {"fr": {"name": "Bocal", "description": "Pour la confiture"}},
        "variants": [
            {"sku": "RED", "options": {"Color": "Red"}, "regular_price": 1000},
            {"sku": "BLUE", "options": {"Color": "Blue"}, "regular_price": 1000},
            {"sku": "TEAL", "options": {"Color": "Teal"}, "regular_price": 1000, "enabled": false},
        ],
    });
    create(&shop, "Jar", jar).await;
    let names = json!({"fr": {"name": "Serpillière"}, "fr-CH": {"name": "Panosse"}});
    create(
        &shop,
        "Cloth",
        json!({"sku": "C1", "regular_price": 300, "translations": names}),
    )
    .await;
    create(&shop, "Lamp", json!({"sku": "L1", "regular_price": 5000})).await;
    translate_kitchen(&shop, "Cuisine").await;
    shop
}

async fn create(shop: &Shop, name: &str, fields: Value) {
    let common =
        json!({"name": name, "status": "active", "currency": "EUR", "categories": ["Kitchen"]});
    shop.create_product(merged(common, &fields)).await;
}

async fn translate_kitchen(shop: &Shop, name: &str) {
    shop.patch(
        "/v1/categories/Kitchen",
        json!({"translations": {"fr": {"name": name}}}),
    )
    .await;
}

async fn assert_finds(shop: &Shop, query: &str, expected: &[&str]) {
    let page = shop.search_latest(&format!("{query}&sort=name")).await;
    assert_eq!(names(&page), json!(expected), "{query}");
}

fn names(page: &Value) -> Value {
    each(&page["items"], "/name")
}

async fn results_are_translated_and_filters_keep_their_values(world: World) {
    let shop = kitchen_shop(world).await;
    assert_finds(&shop, "locale=it", &["Cloth", "Jar", "Lamp"]).await;
    assert_finds(&shop, "locale=fr-BE", &["Bocal", "Lamp", "Serpillière"]).await;
    assert_finds(&shop, "locale=fr-ch", &["Bocal", "Lamp", "Panosse"]).await;
    for word in ["bocaux", "confiture", "rouges", "verre"] {
        assert_finds(&shop, &format!("locale=fr&q={word}"), &["Bocal"]).await;
        assert_finds(&shop, &format!("q={word}"), &[]).await;
    }
    let related = shop
        .visit_latest("/v1/products/jar/related?locale=fr")
        .ok()
        .await;
    assert_eq!(names(&related), json!(["Lamp", "Serpillière"]));
    for path in ["/v1/search", "/v1/products/jar/related"] {
        shop.visit_latest(&format!("{path}?locale=fr_CH"))
            .refused(400, "bad-request")
            .await;
    }

    let filters = "category=kitchen&attribute=Color:Red&attribute=Color:Teal";
    let facets = "facet=Color&facet=category&facet=edition";
    let found = shop
        .search_latest(&format!("locale=fr-CH&{filters}&{facets}"))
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

async fn changes_reach_the_index_of_each_locale(world: World) {
    let shop = kitchen_shop(world).await;
    assert_finds(&shop, "locale=fr-CH&q=cuisine+rouge", &["Bocal"]).await;
    let labels =
        json!({"color": {"values": {"red": null}}, "material": {"values": {"cork": "Liège"}}});
    put_locale(&shop, "fr", json!({"labels": labels})).await;
    assert_finds(&shop, "locale=fr-CH&q=liege", &["Bocal"]).await;
    assert_finds(&shop, "locale=fr-CH&q=rouge", &[]).await;
    put_locale(
        &shop,
        "fr-CH",
        json!({"labels": {"color": {"values": {"blue": "Azur"}}}}),
    )
    .await;
    assert_finds(&shop, "locale=fr-CH&q=azur", &["Bocal"]).await;
    assert_finds(&shop, "locale=fr&q=azur", &[]).await;

    translate_kitchen(&shop, "Ménage").await;
    assert_finds(
        &shop,
        "locale=fr-CH&q=menage",
        &["Bocal", "Lamp", "Panosse"],
    )
    .await;
    assert_finds(&shop, "locale=fr-CH&q=cuisine", &[]).await;

    let market = json!({"currency": "CHF", "status": "public", "rate": "2", "follows_sales": true});
    put_market(&shop, "ch", market).await;
    shop.patch(
        "/v1/products/jar",
        json!({"sku": "BLUE", "markets": {"ch": {"enabled": false}}}),
    )
    .await;
    let item = shop.search_latest("locale=fr&market=ch&q=bocal").await["items"][0].take();
    assert_eq!(item["variant"]["price"]["amount"], 2000);
    assert_eq!(item["labels"]["Color"], json!({"label": "Couleur"}));
}

async fn shoppers_neither_see_nor_find_the_texts_of_a_draft(world: World) {
    let shop = kitchen_shop(world).await;
    let queries = ["locale=fr&q=confiture", "locale=fr-CH&q=confiture"];
    for query in queries {
        assert_finds(&shop, query, &["Bocal"]).await;
    }
    put_locale(&shop, "fr", json!({"status": "draft"})).await;
    for query in queries {
        assert_finds(&shop, query, &[]).await;
    }
    assert_finds(&shop, "locale=fr-CH", &["Jar", "Lamp", "Panosse"]).await;
    let as_unknown = shop
        .search_latest("locale=it&facet=*&category=kitchen")
        .await;
    assert_eq!(
        shop.search_latest("locale=fr&facet=*&category=kitchen")
            .await,
        as_unknown
    );

    let preview = shop.request(Method::GET, "/v1/search?locale=fr&q=jar");
    assert_eq!(names(&preview.fetch().ok().await), json!(["Bocal"]));

    put_locale(&shop, "fr", json!({"status": "public"})).await;
    for query in queries {
        assert_finds(&shop, query, &["Bocal"]).await;
    }
}

async fn a_cursor_stays_in_its_locale(world: World) {
    let shop = kitchen_shop(world).await;
    let first = shop.search_latest("locale=fr&sort=name&limit=1").await;
    let cursor = first["next_cursor"].as_str().unwrap();
    assert_finds(
        &shop,
        &format!("locale=fr&cursor={cursor}"),
        &["Lamp", "Serpillière"],
    )
    .await;
    for other in ["", "&locale=fr-CH"] {
        let path = format!("/v1/search?sort=name&cursor={cursor}{other}");
        shop.visit_latest(&path)
            .refused(400, "invalid-cursor")
            .await;
    }
}
