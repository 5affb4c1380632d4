//! Translations in writes, imports, exports and the history.

use reqwest::{Method, Response, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases};
use stanchion_web::auth::Scope;

use super::put_locale;
use crate::shop::Shop;
use crate::world::each;

on_both_databases! {
    a_deleted_product_or_category_returns_with_its_translations
    damaged_translations_are_cleared_only_on_request
}

const LAMP: &str = "/v1/products/lamp";
const LAMPS: &str = "/v1/categories/lamps";

fn names() -> Value {
    json!({"de": {"name": "Leuchte", "outdated": []}, "fr": {"name": "Lampe", "outdated": []}})
}

/// Adds a lamp and its category, which both have the [`names`].
async fn fill(shop: &Shop) {
    for tag in ["de", "fr"] {
        put_locale(shop, tag, json!({})).await;
    }
    shop.create("lamp", json!({"translations": names()})).await;
    shop.patch(LAMPS, json!({"translations": names()})).await;
}

async fn start() -> Shop {
    let shop = Shop::start().await;
    fill(&shop).await;
    shop
}

pub(super) async fn details(shop: &Shop, path: &str) -> Value {
    shop.get(&format!("{path}?details=true")).await
}

pub(super) async fn put(shop: &Shop, path: &str, body: &Value) -> Response {
    shop.overwrite(Method::PUT, path).json(body).fetch().await
}

pub(super) async fn delete(shop: &Shop, path: &str) {
    let response = shop.overwrite(Method::DELETE, path).fetch().await;
    assert_eq!(response.status(), StatusCode::NO_CONTENT);
}

async fn stored(shop: &Shop, path: &str) -> Value {
    details(shop, path).await["translations"].take()
}

async fn translate(shop: &Shop, path: &str, translations: Value) -> Response {
    let body = json!({"translations": translations});
    shop.overwrite(Method::PATCH, path)
        .json(&body)
        .fetch()
        .await
}

#[tokio::test]
async fn invalid_translations_are_all_named_and_change_nothing() {
    let shop = start().await;
    for (path, max_description) in [(LAMP, 50_000), (LAMPS, 10_000)] {
        let invalid = json!({
            "de": {"originals": {}, "description": "x".repeat(max_description + 1), "name": "", "confirm": ["seo_title"]},
            "fr": "Lampe",
            "fr_CH": null,
        });
        let problem = translate(&shop, path, invalid)
            .refused(422, "validation")
            .await;
        let expected = [
            "de/originals",
            "de/description",
            "de/name",
            "de/confirm/0",
            "fr",
            "fr_CH",
        ]
        .map(|rest| format!("/translations/{rest}"));
        assert_eq!(each(&problem["errors"], "/pointer"), json!(expected));
        translate(&shop, path, Value::Null)
            .invalid_at("/translations")
            .await;
        let view = json!({"locale": "fr", "name": "Lampe"});
        shop.overwrite(Method::PATCH, path)
            .json(&view)
            .fetch()
            .invalid_at("/locale")
            .await;
        assert_eq!(stored(&shop, path).await, names());
    }
    translate(
        &shop,
        LAMPS,
        json!({"fr": {"description_html": "<p>Lampes</p>"}}),
    )
    .invalid_at("/translations/fr/description_html")
    .await;
}

#[tokio::test]
async fn spaces_around_a_translated_name_are_removed() {
    let shop = start().await;
    for path in [LAMP, LAMPS] {
        translate(&shop, path, json!({"fr": {"name": "Lanterne "}}))
            .ok()
            .await;
        assert_eq!(stored(&shop, path).await["fr"]["name"], "Lanterne");
        translate(&shop, path, json!({"fr": {"name": " "}}))
            .invalid_at("/translations/fr/name")
            .await;
    }
}

#[tokio::test]
async fn a_translated_description_is_sanitized_and_its_forms_go_together() {
    let shop = start().await;
    let french = json!({"fr": {"description_html": "<p onclick='steal()'>Vive</p><script>steal()</script>"}});
    shop.patch(
        LAMP,
        json!({"description_html": "<p onclick='steal()'>Bright", "translations": french}),
    )
    .await;
    let mut expected = json!({"name": "Lampe", "description": "Vive", "description_html": "<p>Vive</p>", "outdated": []});
    assert_eq!(stored(&shop, LAMP).await["fr"], expected);

    // The same HTML is no new text, although it differs from its sanitized form.
    shop.patch(
        LAMP,
        json!({"description_html": "<p>Dim</p>", "translations": french}),
    )
    .await;
    expected["outdated"] = json!(["description"]);
    assert_eq!(stored(&shop, LAMP).await["fr"], expected);

    let mut page = details(&shop, LAMP).await;
    page["translations"]["fr"]["description_html"] = json!("<p>Douce</p>");
    put(&shop, LAMP, &page).ok().await;
    assert_eq!(stored(&shop, LAMP).await["fr"]["description"], "Douce");
    // The second time, the old plain text would look like the edit.
    put(&shop, LAMP, &page)
        .invalid_at("/translations/fr/description")
        .await;

    translate(&shop, LAMP, json!({"fr": {"description": "Simple"}}))
        .ok()
        .await;
    let expected = json!({"name": "Lampe", "description": "Simple", "outdated": []});
    assert_eq!(stored(&shop, LAMP).await["fr"], expected);
    translate(&shop, LAMP, json!({"fr": {"description": ""}}))
        .ok()
        .await;
    assert_eq!(stored(&shop, LAMP).await, names());
}

#[tokio::test]
async fn only_editors_who_ask_get_translations_and_can_send_them_back() {
    let shop = start().await;
    // With a cost, an editor's page comes from the database even without `details`.
    shop.patch(LAMP, json!({"cost": 1})).await;
    for path in [LAMP, LAMPS] {
        assert_eq!(shop.get(path).await.get("translations"), None);
        let saved = put(&shop, path, &details(&shop, path).await).await;
        assert_eq!(saved.status(), StatusCode::OK);
        assert!(!saved.text().await.unwrap().contains("translations"));
    }
    let reader = shop.world.key(&[Scope::CatalogRead]).await;
    let export = shop.get_as(&reader, "/v1/catalog/export").read_text().await;
    assert!(
        export.contains("A lamp.") && !export.contains("Leuchte"),
        "{export}"
    );
}

#[tokio::test]
async fn an_outdated_text_is_also_outdated_in_a_copy_of_the_shop() {
    let shop = start().await;
    shop.patch(
        LAMP,
        json!({"name": "Desk lamp", "translations": {"de": {"confirm": ["name"]}}}),
    )
    .await;
    let mut expected = names();
    expected["fr"]["outdated"] = json!(["name"]);
    for path in ["/v1/catalog/export", "/v1/catalog/export?complete=true"] {
        let export = shop.request(Method::GET, path).read_text().await;
        delete(&shop, LAMP).await;
        shop.import(&export).await;
        assert_eq!(stored(&shop, LAMP).await, expected);
    }

    let line = json!({"slug": "lamp", "translations": {"fr": {"name": "Lampe de bureau", "outdated": ["name"]}}}).to_string();
    let preview = shop
        .request(Method::POST, "/v1/catalog/import?dry_run=true")
        .body(line.clone())
        .read_text()
        .await;
    assert!(preview.contains("translations/fr/name"), "{preview}");
    shop.import(&line).await;
    assert_eq!(stored(&shop, LAMP).await["fr"]["outdated"], json!([]));
}

#[tokio::test]
async fn a_translation_is_recorded_and_blocks_the_undo_of_a_creation() {
    let shop = start().await;
    shop.create("desk", json!({})).await;
    let creation = shop.last_action().await;
    translate(
        &shop,
        "/v1/products/desk",
        json!({"fr": {"name": "Bureau"}}),
    )
    .ok()
    .await;
    let action = shop.last_action().await;
    let changes = shop
        .get(&format!("/v1/actions/{}/changes", id_of(&action)))
        .await;
    let fields = &changes["items"][0]["fields"];
    assert_eq!(each(fields, "/field"), json!(["translations.fr.name"]));
    assert_eq!(fields[0]["after"]["text"], "Bureau");
    assert_eq!(shop.undo(&creation).await["skips"][0]["reason"], "changed");
}

async fn a_deleted_product_or_category_returns_with_its_translations(shop: Shop) {
    fill(&shop).await;
    shop.patch(LAMP, json!({"categories": []})).await;
    let mut expected = names();
    expected["fr"]["outdated"] = json!(["name"]);
    for path in [LAMP, LAMPS] {
        shop.patch(
            path,
            json!({"name": "Light", "translations": {"de": {"confirm": ["name"]}}}),
        )
        .await;
        delete(&shop, path).await;
        shop.undo(&shop.last_action().await).await;
        assert_eq!(stored(&shop, path).await, expected);
    }
}

async fn damaged_translations_are_cleared_only_on_request(shop: Shop) {
    fill(&shop).await;
    shop.execute(r#"UPDATE stanchion_catalog.products SET translations = '{"fr": 35}'"#)
        .await;
    for body in [json!({"name": "Light"}), json!({"translations": names()})] {
        put(&shop, LAMP, &body)
            .refused(409, "product-unreadable")
            .await;
    }
    translate(&shop, LAMP, Value::Null).ok().await;
    assert_eq!(stored(&shop, LAMP).await, Value::Null);
}
