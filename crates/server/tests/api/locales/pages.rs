//! Product pages, categories and availability in a locale.

use reqwest::{Method, Response};
use serde_json::{Value, json};
use stanchion_web::auth::Scope;

use super::put_locale;
use crate::markets::put_market;
use crate::world::{Fetch as _, FromWorld, Pending as _, World, each, header};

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
pub(super) struct Shop {
    pub(super) world: World,
    pub(super) editor: String,
}

impl FromWorld for Shop {
    async fn from_world(world: World) -> Self {
        let editor = world.key(&[Scope::CatalogWrite]).await;
        let shop = Self { world, editor };
        let labels = json!({
            "color": {"label": "Couleur", "values": {"red": "Rouge", "blue": "Bleu"}},
            "waterproof": {"values": {"true": "oui"}},
            "poles": {"label": "Arceaux"},
        });
        shop.put_locale("fr", json!({"status": "public", "labels": labels}))
            .await;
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
        shop.world
            .post_as(&shop.editor, "/v1/products")
            .json(&tent)
            .fetch()
            .created()
            .await;
        shop.translate(
            CAMPING,
            "fr",
            json!({"name": "Plein air", "description": "Dehors"}),
        )
        .await;
        shop
    }
}

impl Shop {
    pub(super) async fn put_locale(&self, tag: &str, fields: Value) {
        put_locale(&self.world, &self.editor, tag, fields).await;
    }

    /// Changes some texts of the tent or of a category.
    pub(super) async fn translate(&self, path: &str, tag: &str, texts: Value) {
        self.patch(path, json!({"translations": {tag: texts}}))
            .await;
    }

    async fn patch(&self, path: &str, body: Value) {
        let request = match path {
            TENT => self.world.overwrite(Method::PATCH, path),
            _ => self.world.request(Method::PATCH, path),
        };
        request
            .bearer_auth(&self.editor)
            .json(&body)
            .fetch()
            .ok()
            .await;
    }

    async fn get(&self, path: &str) -> Response {
        self.world.get(path).fetch().await
    }

    /// Returns the marker, the tent's name and its category's name, after checking that all routes agree on them.
    async fn names(&self, key: Option<&str>, tag: &str) -> Value {
        let get = async |path: String| {
            let request = match key {
                Some(key) => self.world.get_as(key, &path),
                None => self.world.get(&path),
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
}

async fn a_locale_changes_only_texts_and_adds_the_labels_in_use(shop: Shop) {
    let mut page = shop.get(TENT).ok().await;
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
    assert_eq!(shop.get(FRENCH_TENT).ok().await, page);
    assert_eq!(
        shop.world
            .get_as(&shop.editor, FRENCH_TENT)
            .fetch()
            .ok()
            .await,
        page
    );

    let mut category = shop.get(CAMPING).ok().await;
    category["name"] = json!("Plein air");
    category["description"] = json!("Dehors");
    category["locale"] = json!("fr");
    assert_eq!(
        shop.get(&format!("{CAMPING}?locale=fr")).ok().await,
        category
    );
}

async fn each_text_falls_back_to_the_next_locale_that_the_caller_may_see(shop: Shop) {
    let french = json!(["fr", "Tente", "Plein air"]);
    assert_eq!(
        shop.names(None, "it").await,
        json!(["und", "Tent", "Camping"])
    );
    assert_eq!(shop.names(None, "FR-ch").await, french);

    let editor = Some(shop.editor.as_str());
    shop.put_locale(
        "fr-CH",
        json!({"labels": {"color": {"values": {"red": "Vermeil"}}}}),
    )
    .await;
    shop.translate(TENT, "fr-CH", json!({"description_html": "<p>Alpine</p>"}))
        .await;
    assert_eq!(
        shop.names(editor, "fr-CH").await,
        json!(["fr-CH", "Tente", "Plein air"])
    );

    shop.translate(TENT, "fr-CH", json!({"name": "Abri"})).await;
    shop.translate(CAMPING, "fr-CH", json!({"name": "Bivouac"}))
        .await;
    let swiss = json!(["fr-CH", "Abri", "Bivouac"]);
    assert_eq!(shop.names(editor, "fr-CH").await, swiss);
    assert_eq!(shop.names(None, "fr-CH").await, french);

    shop.put_locale("fr-CH", json!({"status": "public"})).await;
    assert_eq!(shop.names(None, "fr-CH").await, swiss);
    let path = format!("{TENT}?locale=fr-CH");
    let page = shop.get(&path).ok().await;
    assert_eq!(page["description_html"], "<p>Alpine</p>");
    assert_eq!(page["seo_title"], "Acheter une tente");
    assert_eq!(
        page["labels"]["Color"]["values"],
        json!({"Red": "Vermeil", "Blue": "Bleu"})
    );

    shop.put_locale("fr", json!({"status": "draft"})).await;
    assert_eq!(shop.get(&path).ok().await["seo_title"], "Buy a tent");
}

async fn a_market_and_a_locale_work_together(shop: Shop) {
    let swiss = json!({"currency": "CHF", "status": "public", "rate": "2", "follows_sales": true});
    put_market(&shop.world, &shop.editor, "ch", swiss).await;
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
        let page = shop.get(&format!("{TENT}?{query}")).ok().await;
        assert_eq!(page["locale"].as_str(), locale);
        assert_eq!(page["name"], name);
        assert_eq!(each(&page["variants"], "/price/amount"), prices);
        let cart = shop
            .get(&format!("{CART}&sku=Blue&details=true&{query}"))
            .ok()
            .await;
        assert_eq!(cart["items"][0]["product"]["name"], name);
        assert_eq!(each(&cart["items"], "/price/amount"), prices);
    }

    let only_red = json!({"label": "Couleur", "values": {"Red": "Rouge"}});
    let cart = shop.get(&format!("{CART}&locale=fr&market=ch")).ok().await;
    assert_eq!(cart["items"][0]["labels"], json!({"Color": only_red}));
    let path = format!("{FRENCH_TENT}&market=ch");
    let page = shop.get(&path).ok().await;
    assert_eq!(page["labels"]["Color"], only_red);
    assert_eq!(page["labels"].get("poles"), None);

    shop.patch(TENT, json!({"slug": "dome"})).await;
    assert_eq!(
        header(&shop.get(FRENCH_TENT).await, "location"),
        "dome?locale=fr"
    );
    assert_eq!(
        header(&shop.get(&path).await, "location"),
        "dome?market=ch&locale=fr"
    );
}

async fn a_page_in_a_locale_can_be_revalidated_but_not_saved(shop: Shop) {
    let response = shop.get(FRENCH_TENT).await;
    let tag = header(&response, "etag");
    let page: Value = response.json().await.unwrap();
    let write = |method, tag: &str| {
        shop.world
            .request(method, TENT)
            .bearer_auth(&shop.editor)
            .header("if-match", tag)
    };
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

    let revalidate = || shop.world.get(FRENCH_TENT).header("if-none-match", &tag);
    shop.put_locale("fr", json!({"labels": {"size": {"label": "Taille"}}}))
        .await;
    assert_eq!(revalidate().status().await, 304);
    shop.put_locale("fr", json!({"labels": {"color": {"label": "Coloris"}}}))
        .await;
    assert_eq!(
        revalidate().fetch().ok().await["labels"]["Color"]["label"],
        "Coloris"
    );
}

#[tokio::test]
async fn a_locale_must_be_a_tag_and_excludes_details() {
    let shop = Shop::from_world(World::start().await).await;
    let detail = async |path: String| {
        let problem = shop
            .world
            .get_as(&shop.editor, &path)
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
