//! Later imports of a shop file in which the URLs of the images have changed.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};

use axum::http::{StatusCode, Uri};
use reqwest::Method;
use serde_json::Value;
use stanchion_media::demo::product_image;
use stanchion_testkit::{assert_contains, assert_lacks};
use tokio::net::TcpListener;

use super::downloads::ALLOWED;
use super::shop::Shop;
use crate::process::succeed;
use crate::server::{Fetch as _, id_of};

/// A shop that imports products with one variant each, and the host of its images.
struct Importer {
    shop: Shop,
    base: String,
    /// Seed of the image at each path with its query. Others get 404.
    files: Arc<Mutex<HashMap<String, u64>>>,
}

impl Importer {
    async fn start(shop: Shop) -> Self {
        let files = Arc::new(Mutex::new(HashMap::<String, u64>::new()));
        let served = Arc::clone(&files);
        let handle = async move |uri: Uri| {
            let seed = served
                .lock()
                .expect("a lock")
                .get(&uri.to_string())
                .copied();
            let image = seed.map(|seed| product_image(seed).expect("an image"));
            image.ok_or(StatusCode::NOT_FOUND)
        };
        let listener = TcpListener::bind("127.0.0.2:0").await.expect("a port");
        let base = format!("http://{}", listener.local_addr().expect("an address"));
        tokio::spawn(axum::serve(listener, axum::Router::new().fallback(handle)).into_future());
        Self { shop, base, files }
    }

    /// Imports a gallery of words `PATH:SEED`, or `PATH` for a missing file. Returns the report when all jobs have ended.
    async fn import(&self, sku: &str, gallery: &str) -> String {
        let mut csv = format!(
            "Handle,Title,Variant SKU,Variant Price,Status,Variant Image,Image Src\n{sku},Tee,{sku},10,active,,"
        );
        let mut urls = Vec::new();
        for word in gallery.split(' ') {
            let (path, seed) = word.split_once(':').unwrap_or((word, ""));
            let mut files = self.files.lock().expect("a lock");
            files.extend(seed.parse().ok().map(|seed| (format!("/{path}"), seed)));
            urls.push(format!("{}/{path}\n", self.base));
        }
        csv += &urls.join(&format!("{sku},,,,,,"));
        let command = self
            .shop
            .command()
            .args(["import", "-", "--currency", "EUR"]);
        let report = succeed(command.input(csv.as_bytes())).await;
        let has_ended = |job: &Value| job["state"] != "waiting" && job["state"] != "running";
        let have_ended = |jobs: &Value| items(&jobs["items"]).iter().all(has_ended);
        self.shop.until("/v1/jobs?limit=100", have_ended).await;
        report
    }

    /// Reads the current ids of the images of a product, in their order.
    async fn ids(&self, sku: &str) -> Vec<String> {
        let path = format!("/v1/products?sku={sku}");
        let request = self.shop.request(Method::GET, &path);
        let request = request.header("cache-control", "no-cache");
        let (_, page) = request.status_and_json().await;
        let images = items(&page["items"][0]["images"]).iter();
        images.map(|image| id_of(image).to_owned()).collect()
    }
}

fn items(list: &Value) -> &[Value] {
    list.as_array().expect("a list")
}

fn config() -> String {
    format!("{ALLOWED}\nmedia.webp = false\nmedia.max_per_product = 3\njobs.poll_ms = 50")
}

#[tokio::test]
async fn an_image_stays_until_its_replacement_is_ready_on_sqlite() {
    replace_images(Shop::on_sqlite(&config()).await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_image_stays_until_its_replacement_is_ready_on_postgres() {
    replace_images(Shop::on_postgres(&config()).await).await;
}

async fn replace_images(shop: Shop) {
    let importer = Importer::start(shop).await;
    importer.import("a", "a?v=1:1 b?v=1:2 c?v=1:3").await;
    let first = importer.ids("a").await;
    // The same bytes, a missing file, and other bytes.
    let second = "a?v=2:1 b?v=2 c?v=2:4";
    let report = importer.import("a", second).await;
    let ids = importer.ids("a").await;
    assert_eq!((ids.len(), &ids[..2]), (3, &first[..2]));
    assert_ne!(ids[2], first[2]);
    assert_contains(&report, "0 present, 3 waiting, 0 failed, 0 removed");
    assert_contains(&report, "3 kept");
    let report = importer.import("a", second).await;
    assert_contains(&report, "2 present, 0 waiting, 1 failed, 0 removed");
    assert_contains(&report, "1 kept");
    assert_eq!(importer.ids("a").await, ids);
    let dead = importer.shop.get("/v1/jobs?state=dead").await;
    assert_eq!(items(&dead["items"]).len(), 1);
    // The same file again fetches the image once its host has it.
    importer.import("a", "a?v=2:1 b?v=2:5 c?v=2:4").await;
    let repaired = importer.ids("a").await;
    assert_eq!(repaired, [&*ids[0], &repaired[1], &ids[2]]);
    assert_ne!(repaired[1], ids[1]);

    // All files move, and none has arrived at its new place yet.
    importer.import("a", "x y").await;
    assert_eq!(importer.ids("a").await, repaired);
    importer.import("a", "x:4 y:1").await;
    assert_eq!(importer.ids("a").await, [&*ids[2], &ids[0]]);
    let report = importer.import("a", "y").await;
    assert_contains(&report, "1 present, 0 waiting, 0 failed, 1 removed");
    assert_eq!(importer.ids("a").await, [&*ids[0]]);

    importer.shop.stop().await;
    let log = importer.shop.running.stdout() + &importer.shop.running.stderr();
    assert_eq!(log.matches("cannot download an image").count(), 1);
    assert_contains(&log, "/b: the host responded with 404");
    assert_lacks(&log, "v=2");
}

#[tokio::test]
async fn full_galleries_duplicates_and_broken_urls_do_not_block_a_list() {
    let importer = Importer::start(Shop::on_sqlite(&config()).await).await;
    importer.import("a", "a:1 b:2 c:3").await;
    let full = importer.ids("a").await;
    importer.import("a", "d:4 e:5 f:6").await;
    let ids = importer.ids("a").await;
    assert!(ids.len() == 3 && ids.iter().all(|id| !full.contains(id)));

    importer.import("b", "a twin:1 broken").await;
    let ids = importer.ids("b").await;
    for gallery in ["a broken", "twin broken"] {
        importer.import("b", gallery).await;
        assert_eq!((ids.len(), &importer.ids("b").await), (1, &ids));
    }

    // A URL that never worked replaces nothing, and a deleted image does not return.
    importer.import("c", "d e broken").await;
    let ids = importer.ids("c").await;
    importer
        .shop
        .delete(&format!("/v1/images/{}", ids[0]))
        .await;
    let report = importer.import("c", "d broken").await;
    assert_contains(&report, "0 present, 0 waiting, 1 failed, 2 removed");
    assert!(importer.ids("c").await.is_empty());
}

#[tokio::test]
async fn a_later_import_shares_an_image_that_has_a_public_url() {
    let config = config() + "\nmedia.public_url = 'https://cdn.example.com'";
    let importer = Importer::start(Shop::on_sqlite(&config).await).await;
    importer.import("a", "a:1").await;
    importer.import("b", "a").await;
    assert_eq!(importer.ids("b").await.len(), 1);
}
