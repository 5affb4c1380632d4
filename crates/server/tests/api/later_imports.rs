//! Imports into a catalog that has products already: newer exports, parts of an export, and files with a few columns.

mod generated;

use std::collections::BTreeMap;

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_web::auth::Scope;

use crate::world::{Fetch as _, FromWorld, World};

on_both_databases! { a_later_file_changes_only_what_it_states a_copy_in_another_batch_leaves_the_sku_to_the_original }

struct Shop {
    world: World,
    key: String,
}

impl FromWorld for Shop {
    async fn from_world(world: World) -> Self {
        let key = world.key(&Scope::ALL).await;
        Self { world, key }
    }
}

impl Shop {
    /// Returns the lines of the response. The last one is the report, or a problem.
    async fn import(&self, query: &str, file: &str) -> Vec<Value> {
        let path = format!("/v1/products/import?{query}");
        let request = self.world.post_as(&self.key, &path).body(file.to_owned());
        let request = request.timeout(std::time::Duration::from_secs(120));
        let text = request.read_text().await;
        let lines = text.lines().map(|it| serde_json::from_str(it).unwrap());
        lines.collect()
    }

    /// Returns the products by SKU, each with its `units` and the `listed` images of its imports.
    async fn products(&self) -> BTreeMap<String, Value> {
        let export = self.world.get_as(&self.key, "/v1/products/export");
        let mut products = BTreeMap::new();
        for line in export.read_text().await.lines() {
            let product: Value = serde_json::from_str(line).unwrap();
            products.insert(product["sku"].as_str().unwrap().to_owned(), product);
        }
        let skus = Vec::from_iter(products.keys().cloned());
        let names = Vec::from_iter(skus.iter().map(String::as_str));
        for list in self.world.catalog.image_lists(None, &names).await.unwrap() {
            let images = list.listed.iter().map(|it| (&it.source, &it.alt));
            products.get_mut(&list.sku).unwrap()["listed"] = json!(Vec::from_iter(images));
        }
        for row in self.world.stock.rows(skus).await.unwrap() {
            if let Some(product) = products.get_mut(&row.sku).filter(|_| row.on_hand > 0) {
                product["units"] = row.on_hand.into();
            }
        }
        products
    }

    async fn clear(&self) {
        let products = self.products().await;
        let skus = Vec::from_iter(products.keys().map(String::as_str));
        let stored = self.world.catalog.products_by_sku(&skus, 1 << 24).await;
        for product in stored.unwrap().into_iter().flatten() {
            let path = format!("/v1/products/{}", product.id);
            let request = self.world.request(Method::DELETE, &path);
            let request = request.bearer_auth(&self.key).header("if-match", "*");
            let status = request.status().await;
            assert_eq!(status, StatusCode::NO_CONTENT);
        }
        assert!(self.products().await.is_empty());
    }

    /// Runs one import of `cases.txt`, first as a dry run. Returns the expectations that it misses.
    async fn step(&self, step: &str) -> Vec<String> {
        let (query, rest) = step.split_once('\n').unwrap();
        let lines = rest.lines().filter(|it| !it.starts_with('#'));
        let (expected, rows): (Vec<_>, Vec<_>) = lines.partition(|it| it.starts_with(['=', '!']));
        let (query, file) = (query.trim(), rows.join("\n"));
        let before = self.products().await;
        let foreseen = self.import(&format!("{query}&dry_run=true"), &file).await;
        assert_eq!(self.products().await, before, "{step}");
        let report = self.import(query, &file).await;
        let (text, products) = (json!(report).to_string(), self.products().await);
        let mut missed = Vec::new();
        // A problem has the id of its request.
        if foreseen != report && report[0]["instance"].is_null() {
            missed.push(format!("the dry run reports {}", json!(foreseen)));
        }
        let summary = &report.last().unwrap()["summary"];
        let counts = ["created", "updated", "unchanged", "failed"].map(|it| &summary[it]);
        for line in expected {
            let is_met = match line.split_once(' ').unwrap() {
                ("=", expected) => counts.map(Value::to_string).join("/") == expected,
                ("!", part) => text.contains(part),
                ("!!", part) => !text.contains(part),
                (sku, fields) => products.get(&sku[1..]).is_some_and(|product| {
                    fields.split("; ").all(|field| {
                        let (path, value) = field.split_once(' ').unwrap();
                        let found = product.pointer(&format!("/{path}")).unwrap_or(&Value::Null);
                        found.as_str().map_or(found.to_string(), str::to_owned) == value
                    })
                }),
            };
            if !is_met {
                missed.push(format!("{line}\n  {text}\n  {}", json!(products)));
            }
        }
        missed
    }
}

async fn a_later_file_changes_only_what_it_states(shop: Shop) {
    let mut failures = Vec::new();
    for case in include_str!("later_imports/cases.txt")
        .split("\n\n")
        .skip(1)
    {
        let mut steps = case.split("\n>");
        let title = steps.next().unwrap();
        for step in steps {
            let missed = shop.step(step).await;
            failures.extend(missed.first().map(|it| format!("{title}\n  {it}")));
        }
        shop.clear().await;
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

async fn a_copy_in_another_batch_leaves_the_sku_to_the_original(shop: Shop) {
    let (header, original) = ("Handle,Title,SKU,Price", "mug,Mug,100,9");
    shop.import("currency=EUR", &format!("{header}\n{original}"))
        .await;
    let between = Vec::from_iter((0..1_000).map(|n| format!("p{n},P,P{n},1"))).join("\n");
    let file = format!("{header}\nmug-copy,Mug,100,5\n{between}\n{original}");
    let report = shop.import("currency=EUR", &file).await;
    assert_eq!(report[0]["summary"]["unchanged"], 1, "{report:?}");
    let products = shop.products().await;
    assert_eq!(products["100"]["slug"], "mug");
    assert_eq!(products["mug-copy"]["price"]["amount"], 500);
}
