//! The history, bulk changes and undo. These servers run no actions in the background, so each test decides when one continues.

mod bulk;
mod category_rules;
mod decisions;
mod prior_prices;
mod records;
mod stock;
mod undo;

use reqwest::{Method, RequestBuilder, StatusCode};
use serde_json::{Value, json};
use stanchion_store::query::Query;
use stanchion_web::auth::Scope;

use crate::world::{Fetch as _, FromWorld, Pending as _, World, each, id_of, merged, product};

pub(crate) struct Shop {
    pub(crate) world: World,
    pub(crate) key: String,
}

impl FromWorld for Shop {
    async fn from_world(world: World) -> Self {
        let key = world.key(&Scope::ALL).await;
        Self { world, key }
    }
}

impl Shop {
    pub(crate) fn request(&self, method: Method, path: &str) -> RequestBuilder {
        self.world.overwrite(method, path).bearer_auth(&self.key)
    }

    pub(crate) fn post(&self, path: &str, body: &Value) -> RequestBuilder {
        self.request(Method::POST, path).json(body)
    }

    pub(crate) async fn get(&self, path: &str) -> Value {
        self.request(Method::GET, path).fetch().ok().await
    }

    pub(crate) async fn patch(&self, path: &str, body: Value) {
        self.request(Method::PATCH, path)
            .json(&body)
            .fetch()
            .ok()
            .await;
    }

    /// Creates a product for 49.99 whose slug is its SKU, and returns its id.
    pub(crate) async fn create(&self, sku: &str, fields: Value) -> Value {
        let mut body = merged(product(sku, "active"), &fields);
        body["slug"] = json!(sku);
        self.post("/v1/products", &body).fetch().created().await["id"].clone()
    }

    pub(crate) async fn import(&self, file: &str) {
        let request = self.request(Method::POST, "/v1/catalog/import?currency=EUR");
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
            .post("/v1/actions", &body)
            .fetch()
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
        self.post("/v1/actions/preview", body).fetch().ok().await
    }

    /// Runs a statement like another application.
    pub(crate) async fn execute(&self, sql: &'static str) {
        let query = Query::new("test", sql);
        query.execute(&self.world.store).await.expect(sql);
    }

    pub(crate) async fn undo(&self, action: &Value) -> Value {
        self.run(undoing(action)).await
    }
}

pub(crate) fn undoing(action: &Value) -> Value {
    json!({"operation": {"type": "undo", "action_id": action["id"]}})
}
