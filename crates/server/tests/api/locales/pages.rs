//! Product pages, categories and availability in a locale.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, on_both_databases};
use stanchion_web::auth::Scope;

use super::put_locale;
use crate::markets::put_market;
use crate::shop::Shop;
use crate::world::{World, each, header};

on_both_databases! {
    a_locale_changes_only_texts_and_adds_the_labels_in_use
    each_text_falls_back_to_the_next_locale_that_the_caller_may_see
    a_market_and_a_locale_work_together
    a_page_in_a_locale_can_be_revalidated_but_not_saved
}

pub(super) const TENT: &str = "/v1/products/tent";
pub(super) const FRENCH_TENT: &str = "/v1/products/tent?locale=fr";
pub(super) const CAMPING: &str = "/v1/categories/Camping";
pub(super) const CART: &str = "/v1/availability?sku=Red";

/// Sells a red and a blue tent, also in French. The pink one is disabled.
pub(super) async fn tent_shop(world: World) -> Shop {
    let shop = Shop::with_scopes(world, &[Scope::CatalogWrite]).await;
    let labels = json!({
        "color": {"label": "Couleur", "values": {"red": "Rouge", "blue": "Bleu"}},
        "waterproof": {"values": {"true": "oui"}},
        "poles": {"label": "Arceaux"},
    });
    put_locale(&shop, "fr", json!({"status": "public", "labels": labels})).await;
    let tent = json!({
        "name": "Tent", "status": "active", "currency": "EUR", "categories": ["Camping/Tents"],
        "description_html": "<p>Light</p>", "seo_title": "Buy a tent", "seo_description": "A light tent",
        "attributes": {"waterproof": true, "brand": "Alpa"}, "private_attributes": {"supplier": "Acme"},
        "translations": {"fr": {"name": "Tente", "description": "Légère", "seo_title": "Acheter une tente"}},
        "variants": [
            {"sku": "Red", "options": {"Color": "Red"}, "regular_price": 2900},
            {"sku": "Blue", "options": {"Color": "Blue"}, "regular_price": 2900, "attributes": {"poles": 2}},
            {"sku": "Pink", "options": {"Color": "Pink"}, "regular_price": 2900, "enabled": false},
        ],
    });
    shop.create_product(tent).await;
    translate(
        &shop,
        CAMPING,
        "fr",
        json!({"name": "Plein air", "description": "Dehors"}),
    )
    .await;
    shop
}

/// Changes some texts of the tent or of a category.
pub(super) async fn translate(shop: &Shop, path: &str, tag: &str, texts: Value) {
    shop.patch(path, json!({"translations": {tag: texts}}))
        .await;
}

/// Returns the marker, the tent's name and its category's name, after checking that all routes
/// agree on them.
async fn read_names(shop: &Shop, key: Option<&str>, tag: &str) -> Value {
    let get = async |path: String| {
        let request = match key {
            Some(key) => shop.get_as(key, &path),
            None => shop.visit(&path),
        };
        request
            .header("cache-control", "no-cache")
            .fetch()
            .ok()
            .await
    };
    let page = get(format!("{TENT}?locale={tag}")).await;
    let cart = get(format!("{CART}&locale={tag}")).await;
    let list = get(format!("/v1/categories?locale={tag}")).await;
    let category = get(format!("{CAMPING}?locale={tag}")).await;
    assert_eq!(cart["items"][0]["product"]["name"], page["name"]);
    assert_eq!(cart["items"][0]["locale"], page["locale"]);
    assert_eq!(list["items"][0], category);
    assert_eq!(category["name"], page["breadcrumbs"][0]["name"]);
    assert_eq!(category["locale"], page["locale"]);
    json!([page["locale"], page["name"], category["name"]])
}

async fn a_locale_changes_only_texts_and_adds_the_labels_in_use(world: World) {
    let shop = tent_shop(world).await;
    let mut page = shop.json(TENT).await;
    for field in ["locale", "labels", "translations"] {
        assert!(!page.to_string().contains(field), "{page}");
    }
    page["name"] = json!("Tente");
    page["description"] = json!("Légère");
    page.as_object_mut()
        .unwrap()
        .remove("description_html")
        .unwrap();
    page["seo_title"] = json!("Acheter une tente");
    page["breadcrumbs"][0]["name"] = json!("Plein air");
    page["labels"] = json!({
        "Color": {"label": "Couleur", "values": {"Red": "Rouge", "Blue": "Bleu"}},
        "waterproof": {"values": {"true": "oui"}},
        "poles": {"label": "Arceaux"},
    });
    page["locale"] = json!("fr");
    for variant in page["variants"].as_array_mut().unwrap() {
        variant["locale"] = json!("fr");
    }
    assert_eq!(shop.json(FRENCH_TENT).await, page);
    assert_eq!(shop.get(FRENCH_TENT).await, page);

    let mut category = shop.json(CAMPING).await;
    category["name"] = json!("Plein air");
    category["description"] = json!("Dehors");
    category["locale"] = json!("fr");
    assert_eq!(shop.json(&format!("{CAMPING}?locale=fr")).await, category);
}

async fn each_text_falls_back_to_the_next_locale_that_the_caller_may_see(world: World) {
    let shop = tent_shop(world).await;
    let french = json!(["fr", "Tente", "Plein air"]);
    assert_eq!(
        read_names(&shop, None, "it").await,
        json!(["und", "Tent", "Camping"])
    );
    assert_eq!(read_names(&shop, None, "FR-ch").await, french);

    let editor = Some(shop.key.as_str());
    put_locale(
        &shop,
        "fr-CH",
        json!({"labels": {"color": {"values": {"red": "Vermeil"}}}}),
    )
    .await;
    translate(
        &shop,
        TENT,
        "fr-CH",
        json!({"description_html": "<p>Alpine</p>"}),
    )
    .await;
    assert_eq!(
        read_names(&shop, editor, "fr-CH").await,
        json!(["fr-CH", "Tente", "Plein air"])
    );

    translate(&shop, TENT, "fr-CH", json!({"name": "Abri"})).await;
    translate(&shop, CAMPING, "fr-CH", json!({"name": "Bivouac"})).await;
    let swiss = json!(["fr-CH", "Abri", "Bivouac"]);
    assert_eq!(read_names(&shop, editor, "fr-CH").await, swiss);
    assert_eq!(read_names(&shop, None, "fr-CH").await, french);

    put_locale(&shop, "fr-CH", json!({"status": "public"})).await;
    assert_eq!(read_names(&shop, None, "fr-CH").await, swiss);
    let path = format!("{TENT}?locale=fr-CH");
    let page = shop.json(&path).await;
    assert_eq!(page["description_html"], "<p>Alpine</p>");
    assert_eq!(page["seo_title"], "Acheter une tente");
    assert_eq!(
        page["labels"]["Color"]["values"],
        json!({"Red": "Vermeil", "Blue": "Bleu"})
    );

    put_locale(&shop, "fr", json!({"status": "draft"})).await;
    assert_eq!(shop.json(&path).await["seo_title"], "Buy a tent");
}

async fn a_market_and_a_locale_work_together(world: World) {
    let shop = tent_shop(world).await;
    let swiss = json!({"currency": "CHF", "status": "public", "rate": "2", "follows_sales": true});
    put_market(&shop, "ch", swiss).await;
    shop.patch(
        TENT,
        json!({"variants": [{"sku": "Blue", "markets": {"ch": {"enabled": false}}}]}),
    )
    .await;
    for (query, locale, name, prices) in [
        ("locale=fr", Some("fr"), "Tente", json!([2900, 2900])),
        ("market=ch", None, "Tent", json!([5800])),
        ("market=ch&locale=it", Some("und"), "Tent", json!([5800])),
        ("market=ch&locale=fr", Some("fr"), "Tente", json!([5800])),
    ] {
        let page = shop.json(&format!("{TENT}?{query}")).await;
        assert_eq!(page["locale"].as_str(), locale);
        assert_eq!(page["name"], name);
        assert_eq!(each(&page["variants"], "/price/amount"), prices);
        let cart = shop
            .json(&format!("{CART}&sku=Blue&details=true&{query}"))
            .await;
        assert_eq!(cart["items"][0]["product"]["name"], name);
        assert_eq!(each(&cart["items"], "/price/amount"), prices);
    }

    let only_red = json!({"label": "Couleur", "values": {"Red": "Rouge"}});
    let cart = shop.json(&format!("{CART}&locale=fr&market=ch")).await;
    assert_eq!(cart["items"][0]["labels"], json!({"Color": only_red}));
    let path = format!("{FRENCH_TENT}&market=ch");
    let page = shop.json(&path).await;
    assert_eq!(page["labels"]["Color"], only_red);
    assert_eq!(page["labels"].get("poles"), None);

    shop.patch(TENT, json!({"slug": "dome"})).await;
    assert_eq!(
        header(&shop.visit(FRENCH_TENT).fetch().await, "location"),
        "dome?locale=fr"
    );
    assert_eq!(
        header(&shop.visit(&path).fetch().await, "location"),
        "dome?market=ch&locale=fr"
    );
}

async fn a_page_in_a_locale_can_be_revalidated_but_not_saved(world: World) {
    let shop = tent_shop(world).await;
    let response = shop.visit(FRENCH_TENT).fetch().await;
    let tag = header(&response, "etag");
    let page: Value = response.json().await.unwrap();
    let write = |method, tag: &str| shop.request(method, TENT).header("if-match", tag);
    write(Method::PATCH, &tag)
        .json(&json!({"name": "Tente"}))
        .fetch()
        .refused(412, "precondition-failed")
        .await;
    write(Method::PUT, "*")
        .json(&page)
        .fetch()
        .invalid_at("/locale")
        .await;

    let revalidate = || shop.visit(FRENCH_TENT).header("if-none-match", &tag);
    put_locale(
        &shop,
        "fr",
        json!({"labels": {"size": {"label": "Taille"}}}),
    )
    .await;
    assert_eq!(revalidate().status().await, 304);
    put_locale(
        &shop,
        "fr",
        json!({"labels": {"color": {"label": "Coloris"}}}),
    )
    .await;
    assert_eq!(
        revalidate().fetch().ok().await["labels"]["Color"]["label"],
        "Coloris"
    );
}

#[tokio::test]
async fn a_locale_must_be_a_tag_and_excludes_details() {
    let shop = tent_shop(World::start().await).await;
    let detail = async |path: String| {
        let problem = shop
            .request(Method::GET, &path)
            .fetch()
            .refused(400, "bad-request")
            .await;
        problem["detail"].as_str().unwrap().to_owned()
    };
    let invalid = "`locale` must be a language tag such as `fr`, `fr-CH` or `zh-Hant`";
    assert_eq!(detail(format!("{CART}&locale=")).await, invalid);
    for path in [TENT, CAMPING, "/v1/categories"] {
        assert_eq!(detail(format!("{path}?locale=fr_CH")).await, invalid);
        let combined = detail(format!("{path}?locale=fr&details=true")).await;
        assert!(combined.contains("cannot be combined"), "{combined}");
    }
}
