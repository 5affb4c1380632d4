//! The new features are used after an upgrade, and their data goes through a rollback and a second upgrade.
//!
//! Most requests are in the scripts of `compatibility/rollback`. This module adds those that need other credentials than the admin key.

use std::path::Path;

use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, id_of, in_repository};

use super::super::script::{self, Variables};
use super::super::shop::SampleShop;
use crate::process::{new_key, succeed};
use crate::server::{Server, status};

const MANAGER: &str = "max@shop.example";
const PASSWORD: &str = "tulip gravel ferry";
const WHOLESALE_PRICE: u32 = 7_654_321;

/// The ids and credentials that the new release has handed out.
pub(super) struct NewFeatures<'a> {
    shop: &'a SampleShop,
    variables: Variables,
    /// An API key with the new scope for private markets.
    wholesale_key: String,
    manager: Session,
}

impl<'a> NewFeatures<'a> {
    /// Uses the features on a server that runs the binary `new`.
    pub(super) async fn start_using(shop: &'a SampleShop, server: &Server, new: &Path) -> Self {
        let mut variables = Variables::new();
        run("upgraded.txt", shop, server, &mut variables).await;
        // Only a shopper's search counts as a miss.
        server.json("/v1/search?q=yourte&locale=fr").await;
        server
            .until("/v1/search/misses?locale=fr", |misses| {
                misses["items"][0]["q"] == "yourte"
            })
            .await;
        let link = ["people", "sign-in-link", MANAGER];
        succeed(shop.command_of(new).args(link)).await;
        Self {
            shop,
            variables,
            wholesale_key: new_key(shop.command_of(new), "catalog:read,markets:read").await,
            manager: Session::start(server, MANAGER).await,
        }
    }

    pub(super) async fn check_after_rollback(&mut self, server: &Server) {
        self.check_privacy(server).await;
        run("rolled_back.txt", self.shop, server, &mut self.variables).await;

        // A key keeps the scopes that the old release knows, and an unknown role has none.
        let export = server.get_as(&self.wholesale_key, "/v1/catalog/export");
        assert_eq!(status(export).await, 200);
        for path in ["/v1/people", "/v1/locations"] {
            assert_eq!(status(self.manager.get(server, path)).await, 403, "{path}");
        }
    }

    pub(super) async fn check_after_second_upgrade(&mut self, server: &Server) {
        run("upgraded_again.txt", self.shop, server, &mut self.variables).await;
        self.check_privacy(server).await;

        let path = "/v1/products/armchair?market=wholesale";
        let request = server.get_as(&self.wholesale_key, path);
        let page = request.read_json().await;
        assert_eq!(page["variants"][0]["price"]["amount"], WHOLESALE_PRICE);
        assert_eq!(status(self.manager.get(server, "/v1/locations")).await, 200);
    }

    /// Checks that neither a shopper nor a reader of the catalog sees the private market or the unpublished language.
    async fn check_privacy(&self, server: &Server) {
        let reader = new_key(self.shop.command(), "catalog:read,stock:read").await;
        // The old release builds its own index first.
        server.wait_for_status("/v1/search?q=chair", 200).await;
        let mut responses = Vec::new();
        for path in [
            "/v1/products/armchair",
            "/v1/products?category=seating",
            "/v1/variants?sku=CHAIR",
            "/v1/categories",
            "/v1/search?q=chair",
            "/v1/availability?sku=CHAIR&details=true",
        ] {
            responses.push(server.text(path).await);
        }
        for path in [
            "/v1/products?slug=armchair",
            "/v1/catalog/export?complete=true",
            "/v1/catalog/export?format=csv",
            "/v1/stock/CHAIR",
        ] {
            let response = server.get_as(&reader, path).fetch().await;
            assert_eq!(response.status(), 200, "{path}");
            responses.push(response.text().await.expect("a body"));
        }
        let price = format!(":{WHOLESALE_PRICE}");
        for response in responses {
            for secret in ["wholesale", price.as_str(), "Leunstoel"] {
                assert!(!response.contains(secret), "`{secret}` in {response}");
            }
        }
    }
}

async fn run(name: &str, shop: &SampleShop, server: &Server, variables: &mut Variables) {
    let path = in_repository("compatibility/rollback").join(name);
    script::run(&path, shop, server, variables).await;
}

struct Session {
    authorization: String,
    cookie: String,
}

impl Session {
    async fn start(server: &Server, email: &str) -> Self {
        let credentials = json!({"email": email, "password": PASSWORD});
        let request = server.anonymous(Method::POST, "/v1/session");
        let response = request.json(&credentials).fetch().await;
        assert_eq!(response.status(), 201);
        let header = response.headers()["set-cookie"].to_str().expect("ASCII");
        let (cookie, _attributes) = header.split_once(';').expect("attributes");
        let cookie = cookie.to_owned();
        let session: Value = response.json().await.expect("JSON");
        Self {
            authorization: format!("Session {}", id_of(&session)),
            cookie,
        }
    }

    fn get(&self, server: &Server, path: &str) -> RequestBuilder {
        server
            .visit(path)
            .header("authorization", &self.authorization)
            .header("cookie", &self.cookie)
    }
}
