//! The history, bulk changes and undo. These servers run no actions in the background, so each test decides when one continues.

mod bulk;
mod category_rules;
mod prior_prices;
mod records;
mod undo;

use reqwest::{Method, RequestBuilder, StatusCode};
use serde_json::{Value, json};
use stanchion_store::query::Query;
use stanchion_web::auth::Scope;

use crate::world::{Fetch as _, FromWorld, Pending as _, World, each, id_of, merged, product};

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
    fn request(&self, method: Method, path: &str) -> RequestBuilder {
        self.world.overwrite(method, path).bearer_auth(&self.key)
    }

    fn post(&self, path: &str, body: &Value) -> RequestBuilder {
        self.request(Method::POST, path).json(body)
    }

    async fn get(&self, path: &str) -> Value {
        self.request(Method::GET, path).fetch().ok().await
    }

    async fn patch(&self, path: &str, body: Value) {
        self.request(Method::PATCH, path)
            .json(&body)
            .fetch()
            .ok()
            .await;
    }

    /// Creates a product for 49.99 whose slug is its SKU, and returns its id.
    async fn create(&self, sku: &str, fields: Value) -> Value {
        let mut body = merged(product(sku, "active"), &fields);
        body["slug"] = json!(sku);
        self.post("/v1/products", &body).fetch().created().await["id"].clone()
    }

    async fn import(&self, file: &str) {
        let request = self.request(Method::POST, "/v1/catalog/import?currency=EUR");
        let report = request.body(file.to_owned()).read_text().await;
        assert!(report.contains(r#""failed":0"#), "{report}");
    }

    /// Lists a value of each variant, by SKU.
    async fn variants(&self, pointer: &str) -> Value {
        each(&self.get("/v1/variants?limit=200").await["items"], pointer)
    }

    async fn last_action(&self) -> Value {
        self.get("/v1/actions").await["items"][0].clone()
    }

    async fn finish(&self) {
        while self.world.products.continue_actions().await.unwrap() {}
    }

    /// Runs an action to its end, and returns it with its `skips`.
    async fn run(&self, body: Value) -> Value {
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

    async fn preview(&self, body: &Value) -> Value {
        self.post("/v1/actions/preview", body).fetch().ok().await
    }

    /// Runs a statement like another application.
    async fn execute(&self, sql: &'static str) {
        let query = Query::new("test", sql);
        query.execute(&self.world.store).await.expect(sql);
    }

    async fn undo(&self, action: &Value) -> Value {
        self.run(undoing(action)).await
    }
}

fn undoing(action: &Value) -> Value {
    json!({"operation": {"type": "undo", "action_id": action["id"]}})
}
