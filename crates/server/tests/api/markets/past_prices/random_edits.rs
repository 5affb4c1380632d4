//! Compares pages, searches, availability and price histories with the [model](super::model),
//! through random changes.

#![expect(clippy::print_stdout, reason = "a failed run shows its steps")]

use std::cell::RefCell;
use std::collections::BTreeSet;

use reqwest::StatusCode;
use serde_json::{Value, json};
use stanchion_kernel::Entropy;
use stanchion_testkit::{
    Fetch as _, Pending as _, eventually, id_of, on_both_databases, small_or_large,
};
use stanchion_web::auth::Scope;

use super::model::{DAY, Entry, MARKETS, Market, Sale, State, money, prior_price};
use super::{pass_days, put_market};
use crate::shop::Shop;
use crate::world::{SOON, each};

on_both_databases! {
    random_changes_give_the_prices_of_a_naive_model
    #[ignore = "slow"]
    slow_many_random_changes_give_the_prices_of_a_naive_model
}

/// The slug of each product, and the numbers of its variants.
const PRODUCTS: [(&str, &[usize]); 2] = [("tent", &[0, 1]), ("lamp", &[2])];
/// The usual rate of each market in thousandths. They give amounts of the same size, so that own
/// and converted prices compete.
const RATES: [u64; 3] = [103_500, 940, 105];

async fn random_changes_give_the_prices_of_a_naive_model(shop: Shop) {
    let steps = small_or_large(12, 40);
    Run::start(shop, 1).await.finish(steps).await;
}

async fn slow_many_random_changes_give_the_prices_of_a_naive_model(shop: Shop) {
    Run::start(shop, 2).await.finish(300).await;
}

struct Run {
    shop: Shop,
    /// An API key that reads private markets through the cache.
    dealer: String,
    dice: Entropy,
    variant_paths: Vec<String>,
    state: State,
    past: Vec<State>,
}

impl Run {
    async fn start(shop: Shop, seed: u64) -> Self {
        let mut run = Self {
            dealer: shop
                .world
                .key(&[Scope::CatalogRead, Scope::MarketsRead])
                .await,
            shop,
            dice: Entropy::seeded(seed),
            variant_paths: Vec::new(),
            state: State::default(),
            past: Vec::new(),
        };
        for (slug, numbers) in PRODUCTS {
            let mut variants = Vec::new();
            for &number in numbers {
                run.state.variants[number].regular_price = 2900;
                variants.push(json!({"sku": sku(number), "options": {"Size": sku(number)}, "regular_price": 2900}));
            }
            let product = json!({"slug": slug, "name": slug, "status": "active", "currency": "EUR", "variants": variants});
            let created = run.shop.create_product(product).await;
            for variant in created["variants"].as_array().unwrap() {
                run.variant_paths
                    .push(format!("/v1/variants/{}", id_of(variant)));
            }
        }
        for (market, rate) in RATES.into_iter().enumerate() {
            run.state.markets[market] = Market {
                is_public: true,
                rate_in_thousandths: Some(rate),
                ending: None,
                follows_sales: true,
            };
            run.save_market(market).await;
        }
        // A sale on the first day has a partial prior price, which a short run rarely meets by
        // chance.
        run.shop
            .patch(&run.variant_paths[0], json!({"sale": {"price": 1500}}))
            .await;
        run.state.variants[0].sale = Some(Sale {
            price: 1500,
            has_started: true,
        });
        run.record();
        run
    }

    async fn finish(mut self, steps: usize) {
        let mut seen = BTreeSet::new();
        for _ in 0..steps {
            match self.dice.below(10) {
                0..2 => self.pass_days().await,
                2..4 => self.change_market().await,
                4 => self.edit_and_undo().await,
                _ => self.edit_variant().await,
            }
            self.check().await;
            for (variant, market) in pairs() {
                let prior = prior_price(&self.past, variant, market);
                let price = self.state.price(variant, market);
                seen.extend(prior.complete.and(Some("complete")));
                seen.extend(prior.partial.and(Some("partial")));
                seen.extend(price.is_none().then_some("not for sale"));
                seen.extend(price.and_then(|price| price.sale).map(|(source, _)| source));
            }
        }
        self.check_price_histories().await;
        let cases = BTreeSet::from(["complete", "partial", "not for sale", "own", "shop"]);
        assert_eq!(seen, cases, "the run must meet each case");
    }

    fn pick<T: Copy>(&self, choices: &[T]) -> T {
        choices[usize::try_from(self.dice.below(choices.len() as u64)).unwrap()]
    }

    /// Returns `true` in three of four cases.
    fn mostly(&self) -> bool {
        self.dice.below(4) > 0
    }

    fn record(&mut self) {
        self.state.time += 1;
        self.past.push(self.state);
    }

    /// Also changes every product and market, so that the cache and the index read the moved times.
    async fn pass_days(&mut self) {
        let days = self.pick(&[1, 3, 6, 7, 12, 30, 45]);
        pass_days(&self.shop, days).await;
        self.state.time += days * DAY;
        for (slug, _) in PRODUCTS {
            let name = json!({"name": format!("{slug} {}", self.state.time)});
            self.shop.patch(&format!("/v1/products/{slug}"), name).await;
        }
        for market in 0..MARKETS.len() {
            let fields = &mut self.state.markets[market];
            match &mut fields.rate_in_thousandths {
                Some(rate) => *rate += 1,
                None => fields.follows_sales = !fields.follows_sales,
            }
            self.save_market(market).await;
        }
    }

    async fn change_market(&mut self) {
        let market = self.pick(&[0, 1, 2]);
        let rate = RATES[market] * (70 + self.dice.below(60)) / 100;
        self.state.markets[market] = Market {
            is_public: self.mostly(),
            rate_in_thousandths: self.mostly().then_some(rate),
            ending: self.pick(&[None, Some(0), Some(90)]),
            follows_sales: self.mostly(),
        };
        self.save_market(market).await;
    }

    async fn save_market(&mut self, market: usize) {
        let (key, currency, _) = MARKETS[market];
        let market = self.state.markets[market];
        let fields = json!({
            "currency": currency,
            "status": if market.is_public { "public" } else { "private" },
            "rate": market.rate_in_thousandths.map(|rate| format!("{}.{:03}", rate / 1000, rate % 1000)),
            "rounding": market.ending.map(|ending| json!({"step": 100, "ending": ending})),
            "follows_sales": market.follows_sales,
        });
        put_market(&self.shop, key, fields).await;
        self.record();
    }

    async fn edit_variant(&mut self) {
        let number = self.pick(&[0, 1, 2]);
        let market = self.pick(&[0, 1, 2]);
        let (key, _, _) = MARKETS[market];
        let amount = 2000 + self.dice.below(2000);
        // There are few sale prices, so that the same one comes back.
        let sale = self.mostly().then(|| Sale {
            price: self.pick(&[250, 1900, 2800]),
            has_started: self.mostly(),
        });
        let sale_json = sale.map(|sale| {
            let start = (!sale.has_started).then_some("2150-01-01T00:00:00Z");
            json!({"price": sale.price, "starts_at": start})
        });
        let variant = &mut self.state.variants[number];
        let entry = &mut variant.entries[market];
        let patch = match self.dice.below(9) {
            0 => {
                variant.regular_price = amount;
                json!({"regular_price": amount})
            }
            1 | 2 => {
                variant.sale = sale;
                json!({"sale": sale_json})
            }
            3 => {
                entry.regular_price = Some(amount);
                json!({"markets": {key: {"regular_price": amount}}})
            }
            4 | 5 => {
                entry.sale = sale;
                json!({"markets": {key: {"sale": sale_json}}})
            }
            6 => {
                entry.is_disabled = !entry.is_disabled;
                json!({"markets": {key: {"enabled": !entry.is_disabled}}})
            }
            _ => {
                *entry = Entry::default();
                json!({"markets": {key: null}})
            }
        };
        let path = format!("{}?force=true", self.variant_paths[number]);
        self.shop.patch(&path, patch).await;
        self.record();
    }

    async fn edit_and_undo(&mut self) {
        let before = self.state.variants;
        while self.state.variants == before {
            self.edit_variant().await;
        }
        let actions = self.shop.get("/v1/actions").await;
        if self.mostly() {
            self.pass_days().await;
        }
        self.check().await;
        let undo = json!({"operation": {"type": "undo", "action_id": actions["items"][0]["id"]}});
        let world = &self.shop.world;
        world
            .post_as(&self.shop.key, "/v1/actions")
            .json(&undo)
            .fetch()
            .expect_json(StatusCode::ACCEPTED)
            .await;
        while world.products.continue_actions().await.unwrap() {}
        self.state.variants = before;
        self.record();
    }

    async fn check(&self) {
        println!("{:?}", self.state);
        for (market, (key, _, _)) in MARKETS.into_iter().enumerate() {
            let path = format!("/v1/availability?market={key}&details=true&sku=V0&sku=V1&sku=V2");
            let offers = self.read(&path).await;
            assert_eq!(
                shown(&offers["items"]),
                self.expected(&[0, 1, 2], market),
                "{path}"
            );
            let partial: Value = (0..3)
                .filter(|&variant| self.state.price(variant, market).is_some())
                .map(|variant| prior_price(&self.past, variant, market).partial)
                .collect();
            assert_eq!(
                each(&offers["items"], "/partial_prior_price/amount"),
                partial,
                "{path}"
            );

            for (slug, variants) in PRODUCTS {
                let path = format!("/v1/products/{slug}?market={key}");
                let page = self.read(&path).await;
                let expected = self.expected(variants, market);
                if expected == json!([]) {
                    assert_eq!(page["status"], 404, "{path}");
                } else {
                    assert_eq!(shown(&page["variants"]), expected, "{path}");
                }
            }
            self.check_search(key, market).await;
        }
    }

    async fn check_search(&self, key: &str, market: usize) {
        for variant in 0..3 {
            let query = format!("market={key}&sku={}", sku(variant));
            self.wait_for_search(&query, shown, self.expected(&[variant], market))
                .await;
        }
        let min = self.pick(&[0, 2000, 2800]);
        let mut cheapest = Vec::new();
        for (_, variants) in PRODUCTS {
            let amounts = variants
                .iter()
                .filter_map(|&variant| self.state.price(variant, market))
                .map(|price| price.amount);
            cheapest.extend(amounts.filter(|amount| *amount >= min).min());
        }
        cheapest.sort_unstable();
        let query = format!("market={key}&sort=price&price_min={min}");
        self.wait_for_search(
            &query,
            |variants| each(variants, "/price/amount"),
            json!(cheapest),
        )
        .await;
    }

    /// Waits until a part of the items' variants is as expected, and prints the results before
    /// that.
    async fn wait_for_search(&self, query: &str, part: fn(&Value) -> Value, expected: Value) {
        let previous = RefCell::new(Value::Null);
        let agrees = async || {
            let results = self.read(&format!("/v1/search?{query}")).await;
            let found = results
                .get("items")
                .map_or_else(|| results.clone(), |items| part(&each(items, "/variant")));
            if found != expected && previous.replace(found.clone()) != found {
                println!("{query} still has {found}");
            }
            found == expected
        };
        eventually(&format!("{query} has {expected}"), SOON, agrees).await;
    }

    async fn check_price_histories(&self) {
        for (variant, market) in pairs() {
            let (key, _, _) = MARKETS[market];
            let mut amounts: Vec<Option<u64>> = self
                .past
                .iter()
                .map(|state| Some(state.price(variant, market)?.amount))
                .collect();
            amounts.dedup();
            let expected: Value = amounts.into_iter().rev().flatten().collect();
            let path = format!("{}/prices?market={key}", self.variant_paths[variant]);
            let history = self.shop.get(&path).await;
            assert_eq!(each(&history["items"], "/amount"), expected, "{path}");
        }
    }

    async fn read(&self, path: &str) -> Value {
        self.shop.get_as(&self.dealer, path).read_json().await
    }

    /// Returns what [`shown`] must find for these variants.
    fn expected(&self, variants: &[usize], market: usize) -> Value {
        let (_, currency, _) = MARKETS[market];
        let mut expected = Vec::new();
        for &variant in variants {
            let Some(price) = self.state.price(variant, market) else {
                continue;
            };
            let mut paid = money(price.amount, market);
            paid["currency"] = json!(currency);
            if price.sale.is_some() {
                paid["compare_at"] = money(price.regular, market);
            }
            let prior = prior_price(&self.past, variant, market).complete;
            expected.push(json!([
                sku(variant),
                paid,
                prior.map(|amount| money(amount, market))
            ]));
        }
        expected.into()
    }
}

fn sku(variant: usize) -> String {
    format!("V{variant}")
}

/// Lists each variant with each market.
fn pairs() -> impl Iterator<Item = (usize, usize)> {
    (0..3).flat_map(|variant| (0..MARKETS.len()).map(move |market| (variant, market)))
}

/// Returns the SKU, the price and the prior price of each variant in a response.
fn shown(variants: &Value) -> Value {
    variants
        .as_array()
        .unwrap()
        .iter()
        .map(|variant| {
            json!([
                variant["sku"],
                variant["price"],
                variant["lowest_prior_price"]
            ])
        })
        .collect()
}
