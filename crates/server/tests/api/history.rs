//! The history, bulk changes and undo. These servers run no actions in the background, so each test
//! decides when one continues.

pub(crate) mod bulk;
mod category_rules;
mod cleared_stock;
mod decisions;
mod prior_prices;
mod records;
mod running;
mod stock;
mod undo;

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, id_of};

use crate::shop::Shop;
use crate::world::{BULK_TIMEOUT, each, merged, product};

impl Shop {
    /// Creates a product for 49.99 whose slug is its SKU, and returns its id.
    pub(crate) async fn create(&self, sku: &str, fields: Value) -> Value {
        let mut body = merged(product(sku, "active"), &fields);
        body["slug"] = json!(sku);
        self.create_product(body).await["id"].clone()
    }

    pub(crate) async fn import(&self, file: &str) {
        let request = self.request(Method::POST, "/v1/catalog/import?currency=EUR");
        let request = request.timeout(BULK_TIMEOUT);
        let report = request.body(file.to_owned()).read_text().await;
        assert!(report.contains(r#""failed":0"#), "{report}");
    }

    /// Lists a value of each variant, by SKU.
    pub(crate) async fn variants(&self, pointer: &str) -> Value {
        each(&self.get("/v1/variants?limit=200").await["items"], pointer)
    }

    pub(crate) async fn last_action(&self) -> Value {
        self.get("/v1/actions").await["items"][0].clone()
    }

    pub(crate) async fn finish(&self) {
        while self.world.products.continue_actions().await.unwrap() {}
    }

    /// Runs an action to its end, and returns it with its `skips`.
    pub(crate) async fn run(&self, body: Value) -> Value {
        let started = self
            .send(Method::POST, "/v1/actions", body)
            .expect_json(StatusCode::ACCEPTED)
            .await;
        self.finish().await;
        let path = format!("/v1/actions/{}", id_of(&started));
        let mut action = self.get(&path).await;
        assert_eq!(action["progress"]["finished"], true, "{action}");
        action["skips"] = self.get(&format!("{path}/skipped")).await["items"].clone();
        action
    }

    pub(crate) async fn preview(&self, body: &Value) -> Value {
        self.request(Method::POST, "/v1/actions/preview")
            .json(body)
            .fetch()
            .ok()
            .await
    }

    pub(crate) async fn undo(&self, action: &Value) -> Value {
        self.run(undoing(action)).await
    }
}

/// Returns the request for an undo that leaves the stock as it is.
pub(crate) fn undoing(action: &Value) -> Value {
    json!({"operation": {"type": "undo", "action_id": action["id"], "stock": false}})
}
