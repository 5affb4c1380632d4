//! A server together with an API key.

use std::ops::Deref;

use reqwest::{Method, Response};
use serde_json::Value;
use stanchion_store::query::Query;
use stanchion_testkit::{ApiClient, DatabaseKind, Fetch as _, Fixture, Pending as _};
use stanchion_web::auth::Scope;

use crate::world::World;

/// A server with an empty catalog. It dereferences to a client with an API key.
///
/// The methods for actions, people and stock are beside their tests, in `history.rs`,
/// `people/shop.rs` and `stock/shop.rs`.
pub(crate) struct Shop {
    pub(crate) world: World,
    pub(crate) client: ApiClient,
}

impl Shop {
    /// Starts a server on SQLite, with an API key that has all scopes.
    pub(crate) async fn start() -> Self {
        Self::on(DatabaseKind::Sqlite).await
    }

    /// Creates an API key with all scopes.
    pub(crate) async fn new(world: World) -> Self {
        Self::with_scopes(world, &Scope::ALL).await
    }

    pub(crate) async fn with_scopes(world: World, scopes: &[Scope]) -> Self {
        let client = world.with_key(&world.key(scopes).await);
        Self { world, client }
    }

    /// Creates a product, and returns it.
    pub(crate) async fn create_product(&self, body: Value) -> Value {
        self.send(Method::POST, "/v1/products", body)
            .created()
            .await
    }

    /// Reads as a shopper who needs the latest changes.
    pub(crate) async fn visit_latest(&self, path: &str) -> Response {
        let request = self.visit(path).header("cache-control", "stale-if-error=0");
        request.fetch().await
    }

    /// Searches as a shopper who needs the latest changes.
    pub(crate) async fn search_latest(&self, query: &str) -> Value {
        self.visit_latest(&format!("/v1/search?{query}")).ok().await
    }

    /// Runs a statement like another application.
    pub(crate) async fn execute(&self, sql: &'static str) {
        let query = Query::new("test", sql);
        query.execute(&self.world.store).await.expect(sql);
    }
}

impl Fixture for Shop {
    async fn on(kind: DatabaseKind) -> Self {
        Self::new(World::on(kind).await).await
    }
}

impl Deref for Shop {
    type Target = ApiClient;

    fn deref(&self) -> &ApiClient {
        &self.client
    }
}
