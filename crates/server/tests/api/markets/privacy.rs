//! Attempts to read the prices of a private market and of a draft.

use reqwest::{RequestBuilder, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{
    DatabaseKind, Fetch as _, Fixture, Pending as _, eventually, id_of, on_both_databases,
};
use stanchion_web::auth::Scope;

use super::pages::{SHIRT, shirt_shop};
use super::put_market;
use crate::shop::Shop;
use crate::world::{SOON, World, header, merged, product};

on_both_databases! {
    no_route_reveals_a_market_that_the_caller_may_not_see
    a_hidden_market_looks_like_a_typo_even_with_its_cursor_or_tag
}

/// A hidden market. Its amounts are so long that no id or time contains them by chance.
struct Hidden {
    key: &'static str,
    status: &'static str,
    rate: &'static str,
    /// The shirt's 29.00 at that rate, in yen.
    converted_price: &'static str,
    own_price: i64,
}

static HIDDEN: [Hidden; 2] = [
    Hidden {
        key: "dealers",
        status: "private",
        rate: "7654321.25",
        converted_price: "221975316",
        own_price: 731_731_731_731,
    },
    Hidden {
        key: "unlaunched",
        status: "draft",
        rate: "8765432.25",
        converted_price: "254197535",
        own_price: 842_842_842_842,
    },
];

const MARKET_READS: [&str; 5] = [
    "/v1/products/shirt?",
    "/v1/products/other/related?",
    "/v1/search?sort=name&",
    "/v1/availability?sku=S&sku=M&",
    "/v1/availability?sku=S&sku=M&details=true&",
];

impl Hidden {
    fn has_price_in(&self, text: &str) -> bool {
        text.contains(self.converted_price) || text.contains(&self.own_price.to_string())
    }
}

/// A caller with its API key, and the markets that it must not see.
struct Outsider {
    key: Option<String>,
    hidden: &'static [Hidden],
}

impl Outsider {
    fn get(&self, world: &World, path: &str) -> RequestBuilder {
        match &self.key {
            Some(key) => world.get_as(key, path),
            None => world.visit(path),
        }
    }
}

struct Wholesaler {
    shop: Shop,
    shirt: Value,
    /// Path of the events since before the hidden markets were created.
    events: String,
    outsiders: [Outsider; 3],
}

impl Fixture for Wholesaler {
    async fn on(kind: DatabaseKind) -> Self {
        Self::new(World::on(kind).await).await
    }
}

impl Wholesaler {
    async fn new(world: World) -> Self {
        let shop = shirt_shop(world).await;
        let world = &shop.world;
        let mut scopes = Scope::ALL.to_vec();
        scopes.retain(|scope| *scope != Scope::CatalogWrite);
        let dealer = world.key(&scopes).await;
        scopes.retain(|scope| *scope != Scope::MarketsRead);
        let colleague = world.key(&scopes).await;
        let now = world
            .get_as(&dealer, "/v1/changes?after=now")
            .read_json()
            .await;
        let events = format!("/v1/changes?after={}", now["next_cursor"].as_str().unwrap());

        let other = merged(
            product("OTHER", "active"),
            &json!({"slug": "other", "categories": ["Men/Shirts"]}),
        );
        world
            .post_as(&shop.key, "/v1/products")
            .json(&other)
            .fetch()
            .created()
            .await;
        for market in &HIDDEN {
            let fields = json!({"currency": "JPY", "status": market.status, "rate": market.rate, "follows_sales": false});
            put_market(&shop, market.key, fields).await;
            let variant =
                json!({"sku": "M", "markets": {market.key: {"regular_price": market.own_price}}});
            shop.patch(SHIRT, json!({"variants": [variant]})).await;
        }
        // Those who may see the prices read them first, so that every cache has them.
        for (market, key) in HIDDEN.iter().zip([&dealer, &shop.key]) {
            for path in MARKET_READS {
                let get = || world.get_as(key, &format!("{path}market={}", market.key));
                eventually(path, SOON, async || {
                    market.has_price_in(&get().read_text().await)
                })
                .await;
                assert!(
                    header(&get().fetch().await, "cache-control").starts_with("private"),
                    "{path}"
                );
            }
        }
        Self {
            shirt: world.json(SHIRT).await,
            shop,
            events,
            outsiders: [
                Outsider {
                    key: None,
                    hidden: &HIDDEN,
                },
                Outsider {
                    key: Some(colleague),
                    hidden: &HIDDEN,
                },
                Outsider {
                    key: Some(dealer),
                    hidden: &HIDDEN[1..],
                },
            ],
        }
    }

    /// Lists a path for each `GET` route of the API, and further ones for the parameters that
    /// change what a route returns.
    async fn paths(&self) -> Vec<String> {
        let world = &self.shop.world;
        let editor = &self.shop.key;
        let actions = world.get_as(editor, "/v1/actions").fetch().ok().await;
        let action = format!("actions/{}", id_of(&actions["items"][0]));
        let mut paths = vec![
            self.events.clone(),
            format!("{}&topic=market", self.events),
            "/v1/markets/dealers".to_owned(),
            "/v1/markets/unlaunched".to_owned(),
            "/v1/availability?sku=S&sku=M".to_owned(),
            "/v1/catalog/export?complete=true".to_owned(),
            "/v1/catalog/export?format=csv".to_owned(),
            "/v1/products/other/related".to_owned(),
        ];
        for route in &world.routes {
            if route.method == "GET" && route.path.starts_with("/v1/") {
                let path = route
                    .path
                    .replace("actions/{id}", &action)
                    .replace("{id}", id_of(&self.shirt["variants"][1]))
                    .replace("{product}", "shirt")
                    .replace("{sku}", "M");
                paths.push(path);
            }
        }
        paths
    }
}

async fn no_route_reveals_a_market_that_the_caller_may_not_see(wholesaler: Wholesaler) {
    let world = &wholesaler.shop.world;
    for path in wholesaler.paths().await {
        let separator = if path.contains('?') { '&' } else { '?' };
        for outsider in &wholesaler.outsiders {
            for query in [
                "",
                "details=true",
                "market=ch",
                "market=dealers",
                "market=unlaunched",
            ] {
                let path = format!("{path}{separator}{query}");
                let text = outsider.get(world, &path).read_text().await;
                for market in outsider.hidden {
                    let is_revealed = market.has_price_in(&text)
                        || text.contains(market.rate)
                        || text.contains(market.key);
                    assert!(!is_revealed, "{path} reveals {}: {text}", market.key);
                }
            }
        }
    }
}

async fn a_hidden_market_looks_like_a_typo_even_with_its_cursor_or_tag(wholesaler: Wholesaler) {
    let world = &wholesaler.shop.world;
    let editor = &wholesaler.shop.key;
    let without_result = ["/v1/products/unknown?", "/v1/availability?sku=UNKNOWN&"];
    for outsider in &wholesaler.outsiders {
        let refusal = async |path: String| {
            let request = outsider.get(world, &path).header("if-none-match", "*");
            let mut problem = request.fetch().refused(400, "unknown-market").await;
            problem["instance"].take();
            problem
        };
        for Hidden { key, .. } in outsider.hidden {
            for path in MARKET_READS.iter().chain(&without_result) {
                let typo = refusal(format!("{path}market=typo")).await;
                assert_eq!(refusal(format!("{path}market={key}")).await, typo);
            }

            let search = "/v1/search?sort=price&limit=1&status=active";
            let first = world.get_as(editor, &format!("{search}&market={key}"));
            let first = first.fetch().ok().await;
            let next = format!("{search}&cursor={}", first["next_cursor"].as_str().unwrap());
            refusal(format!("{next}&market={key}")).await;
            for path in [format!("{next}&market=ch"), next] {
                outsider
                    .get(world, &path)
                    .fetch()
                    .refused(400, "invalid-cursor")
                    .await;
            }
        }
    }
    let public = world.visit(&format!("{SHIRT}?market=ch")).fetch().await;
    assert_eq!(public.status(), StatusCode::OK);
    assert!(header(&public, "cache-control").starts_with("public"));
}
