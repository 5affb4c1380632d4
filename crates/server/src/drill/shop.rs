//! Ordinary traffic. The requests pass the whole router without a network connection.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{ConnectInfo, Request};
use axum::http::StatusCode;
use axum::http::header::{AUTHORIZATION, CONTENT_TYPE};
use bytes::Bytes;
use serde_json::{Value, json};
use stanchion_kernel::Uuid;
use stanchion_web::auth::{ApiKey, NameSet, Scope};
use stanchion_web::keys::NewKey;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval};
use tower::ServiceExt as _;

use super::Drills;

/// Number of products that visitors read, and number of products that they buy.
const PRODUCTS: usize = 20;
pub(super) const BESTSELLERS: usize = 4;
/// Lifetime of the key of the shop. Each request extends the traffic, so the key is revoked at its
/// end.
const KEY_LIFE: Duration = Duration::from_hours(24);
const MAX_OPEN_REQUESTS: usize = 500;
const MAX_RESPONSE_BYTES: usize = 16 << 20;

/// Sender of a request.
#[derive(Clone, Copy)]
pub(super) enum Sender<'a> {
    /// One of 200 anonymous visitors.
    Visitor(usize),
    Key(&'a str),
}

pub(super) struct Shop {
    router: Router,
    /// Key of the shop's backend.
    key: String,
    pub(super) key_id: Uuid,
    ids: Vec<String>,
    /// A SKU of each of these products, in ascending order.
    pub(super) skus: Vec<String>,
    /// Number of the first lookup. It differs between drills, so that no lookup is cached.
    first_lookup: usize,
}

/// Creates a key. Its secret never leaves the process.
pub(super) async fn new_key(drills: &Drills, name: &str, life: Duration) -> anyhow::Result<ApiKey> {
    let scopes = [
        Scope::CatalogRead,
        Scope::StockWrite,
        Scope::JobsEnqueue,
        Scope::JobsWork,
    ]
    .map(|scope| scope.to_string())
    .into();
    let made = drills
        .keys
        .create(NewKey {
            name: name.to_owned(),
            scopes,
            queues: NameSet::default(),
            limits: NameSet::default(),
            expires_in: Some(life),
            created_by: None,
        })
        .await?;
    Ok(ApiKey {
        id: made.record.id,
        secret: made.secret,
    })
}

pub(super) fn job() -> Value {
    json!({"kind": "receipt", "queue": "drill"})
}

impl Shop {
    pub(super) async fn open(drills: &Drills) -> anyhow::Result<Arc<Self>> {
        let router = drills.router.clone();
        let key = new_key(drills, "drill shop", KEY_LIFE).await?;
        let first_lookup = drills.store.clock().monotonic().as_millis() as usize;
        let mut shop = Self {
            router,
            key: key.to_string(),
            key_id: key.id,
            ids: Vec::new(),
            skus: Vec::new(),
            first_lookup,
        };
        let page = shop
            .json(&format!("/v1/products?limit={PRODUCTS}&sort=name"), None)
            .await;
        let column = |pointer: &str| {
            page["items"]
                .as_array()
                .into_iter()
                .flatten()
                .filter_map(|item| item.pointer(pointer)?.as_str().map(str::to_owned))
                .collect()
        };
        shop.ids = column("/id");
        shop.skus = column("/variant/sku");
        shop.skus.sort();
        anyhow::ensure!(
            shop.ids.len() == PRODUCTS,
            "cannot list {PRODUCTS} active products"
        );
        Ok(Arc::new(shop))
    }

    /// Sends 100 requests per second, and works on their jobs.
    pub(super) async fn traffic(self: &Arc<Self>) {
        let mut tasks = JoinSet::new();
        tasks.spawn(Arc::clone(self).work());
        let mut ticks = interval(Duration::from_millis(10));
        for number in 0.. {
            ticks.tick().await;
            while tasks.try_join_next().is_some() {}
            if tasks.len() < MAX_OPEN_REQUESTS {
                tasks.spawn(Arc::clone(self).visit(number));
            }
        }
    }

    async fn visit(self: Arc<Self>, number: usize) {
        let visitor = Sender::Visitor(number / 3);
        match number % 100 {
            1 | 34 | 67 => self.look_up(visitor, number).await,
            2 | 52 => {
                self.send(Sender::Key(&self.key), "/v1/jobs", Some(job()))
                    .await
            }
            place if place % 20 == 3 => self.reserve(&[number / 20 % BESTSELLERS]).await,
            place if place % 5 == 0 => self.send(visitor, "/v1/products?sort=name", None).await,
            _ => {
                self.send(
                    visitor,
                    &format!("/v1/products/{}", self.ids[number % PRODUCTS]),
                    None,
                )
                .await
            }
        };
    }

    /// Completes up to 25 jobs per second.
    async fn work(self: Arc<Self>) {
        let mut ticks = interval(Duration::from_millis(400));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            let claimed = self
                .json(
                    "/v1/queues/drill/claim",
                    Some(json!({"worker": "drill", "max": 10, "wait_seconds": 0})),
                )
                .await;
            let jobs = claimed["jobs"].as_array().map_or(&[][..], Vec::as_slice);
            futures_util::future::join_all(jobs.iter().map(|job| self.complete(job))).await;
        }
    }

    async fn complete(&self, job: &Value) {
        let path = format!(
            "/v1/jobs/{}/complete",
            job["id"].as_str().unwrap_or_default()
        );
        self.json(
            &path,
            Some(json!({"attempt": job["attempt"], "lease": job["lease"]})),
        )
        .await;
    }

    /// Looks up half of the products by SKU, the most popular first. A further SKU with the number
    /// makes each lookup a miss of the cache, and the order gives an operator a feature to turn
    /// off.
    pub(super) async fn look_up(&self, sender: Sender<'_>, number: usize) -> Option<Bytes> {
        let skus = self.skus[..PRODUCTS / 2].join("&sku=");
        let unique = self.first_lookup + number;
        let path = format!("/v1/products?sku={skus}&sku={unique}&sort=popular");
        self.send(sender, &path, None).await
    }

    /// Reserves the hot product and five changing ones.
    pub(super) async fn reserve_hot_product(&self, number: usize) -> Option<Bytes> {
        let others = (BESTSELLERS + 1..PRODUCTS).cycle().skip(number % PRODUCTS);
        let products: Vec<_> = others.take(5).chain([BESTSELLERS]).collect();
        self.reserve(&products).await
    }

    async fn reserve(&self, products: &[usize]) -> Option<Bytes> {
        let line = |product: &usize| json!({"sku": self.skus[*product], "quantity": 1});
        let lines: Vec<_> = products.iter().map(line).collect();
        let order = json!({"lines": lines, "ttl_seconds": 2});
        self.send(Sender::Key(&self.key), "/v1/reservations", Some(order))
            .await
    }

    /// Sends a request of the backend, and returns the body of the response.
    pub(super) async fn json(&self, path: &str, body: Option<Value>) -> Value {
        let response = self.send(Sender::Key(&self.key), path, body).await;
        serde_json::from_slice(&response.unwrap_or_default()).unwrap_or_default()
    }

    /// Sends a `POST` with a body, or a `GET`. Returns `None` after an error other than
    /// insufficient stock.
    async fn send(&self, sender: Sender<'_>, path: &str, body: Option<Value>) -> Option<Bytes> {
        let request = if body.is_some() {
            Request::post(path)
        } else {
            Request::get(path)
        };
        let (request, host) = match sender {
            Sender::Visitor(number) => (request, (number % 200) as u8),
            Sender::Key(key) => (request.header(AUTHORIZATION, format!("Bearer {key}")), 250),
        };
        let request = request
            .header(CONTENT_TYPE, "application/json")
            .extension(ConnectInfo(SocketAddr::from(([203, 0, 113, host], 0))));
        let request = request
            .body(body.map_or_else(Body::empty, |body| body.to_string().into()))
            .ok()?;
        let Ok(response) = self.router.clone().oneshot(request).await;
        let is_served = response.status().is_success() || response.status() == StatusCode::CONFLICT;
        to_bytes(response.into_body(), MAX_RESPONSE_BYTES)
            .await
            .ok()
            .filter(|_| is_served)
    }
}
