//! Attempts to read the texts of a draft locale, and the labels of goods that are not public.

use serde_json::json;
use stanchion_testkit::{Fetch as _, Pending as _, id_of};
use stanchion_web::auth::Scope;

use super::pages::{CAMPING, CART, TENT, tent_shop, translate};
use super::put_locale;
use crate::shop::Shop;
use crate::world::{World, header, merged, product};

const DRAFT: &str = "fr-CH";
const SECRET: &str = "Unannounced";

/// The routes that take `locale`, each ready for another parameter.
const LOCALE_READS: [&str; 6] = [
    "/v1/products/tent?",
    "/v1/products/other/related?",
    "/v1/search?category=Camping&facet=*&",
    "/v1/categories?",
    "/v1/categories/Camping?",
    "/v1/availability?sku=Red&sku=Pink&",
];

async fn add_secrets(shop: &Shop) {
    let other = merged(
        product("OTHER", "active"),
        &json!({"slug": "other", "categories": ["Camping/Tents"]}),
    );
    shop.create_product(other).await;
    put_locale(
        shop,
        DRAFT,
        json!({"labels": {"color": {"label": SECRET, "values": {"Red": SECRET}}}}),
    )
    .await;
    for path in [TENT, CAMPING] {
        translate(
            shop,
            path,
            DRAFT,
            json!({"name": SECRET, "description": SECRET}),
        )
        .await;
    }
    // Those of a disabled variant, of no product at all, and of a private attribute.
    let labels = json!({"color": {"values": {"Pink": SECRET, "Gold": SECRET}}, "supplier": {"label": SECRET}});
    put_locale(shop, "fr", json!({"labels": labels})).await;
}

/// Lists a path for each `GET` route of the API, and further ones for the parameters that change
/// what a route returns.
async fn paths(world: &World, editor: &str, cursor: &str) -> Vec<String> {
    let actions = world.get_as(editor, "/v1/actions").fetch().ok().await;
    let action = format!("actions/{}", id_of(&actions["items"][0]));
    let tent = world.json(TENT).await;
    let mut paths = vec![
        format!("/v1/changes?after={cursor}&"),
        format!("/v1/changes?after={cursor}&topic=locale&"),
        format!("{CART}&details=true&"),
        "/v1/catalog/export?complete=true&".to_owned(),
        "/v1/catalog/export?format=csv&".to_owned(),
        "/v1/search?attribute=color:Gold&attribute=color:Pink&facet=color&".to_owned(),
        "/v1/search?attribute=supplier:Acme&facet=supplier&".to_owned(),
        "/v1/search?q=unanounced&".to_owned(),
    ];
    paths.extend(LOCALE_READS.map(str::to_owned));
    for route in &world.routes {
        if route.method == "GET" && route.path.starts_with("/v1/") {
            let path = route
                .path
                .replace("actions/{id}", &action)
                .replace("{id}", id_of(&tent["variants"][0]))
                .replace("{product}", "tent")
                .replace("{sku}", "Red")
                .replace("{tag}", "fr");
            paths.push(format!("{path}?"));
        }
    }
    paths
}

#[tokio::test]
async fn no_route_reveals_a_draft_locale_or_an_unused_label() {
    let shop = tent_shop(World::start().await).await;
    let world = &shop.world;
    let editor = &shop.key;
    let mut scopes = Scope::ALL.to_vec();
    scopes.retain(|scope| *scope != Scope::CatalogWrite);
    let colleague = world.key(&scopes).await;
    let now = world
        .get_as(&colleague, "/v1/changes?after=now")
        .read_json()
        .await;
    add_secrets(&shop).await;

    // An editor reads the secrets first, so that every cache and index has them.
    for path in ["/v1/search", "/v1/search?locale=fr"] {
        world.get_as(editor, path).fetch().ok().await;
    }
    for path in LOCALE_READS {
        let response = world
            .get_as(editor, &format!("{path}locale={DRAFT}"))
            .fetch()
            .await;
        assert!(
            !header(&response, "cache-control").contains("public"),
            "{path}"
        );
        assert!(response.text().await.unwrap().contains(SECRET), "{path}");
    }

    for path in paths(world, editor, now["next_cursor"].as_str().unwrap()).await {
        for query in ["", "details=true", "locale=fr", "locale=fr-CH"] {
            let path = format!("{path}{query}");
            for request in [world.visit(&path), world.get_as(&colleague, &path)] {
                let text = request.read_text().await;
                let is_revealed =
                    text.to_lowercase().contains(&SECRET.to_lowercase()) || text.contains(DRAFT);
                assert!(!is_revealed, "{path}: {text}");
            }
        }
    }
}
