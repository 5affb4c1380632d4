//! The images of a shop file, and later imports in which their URLs or their variants have changed.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};

use axum::http::{StatusCode, Uri};
use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, assert_contains, assert_lacks, id_of};
use tokio::net::TcpListener;

use super::downloads::ALLOWED;
use crate::deployment::Deployment;
use crate::process::succeed;
use crate::server::photo;

/// A shop that imports files, and the host of its images.
struct Importer {
    shop: Deployment,
    base: String,
    /// Seed of the image at each path with its query. Others get 404.
    files: Arc<Mutex<HashMap<String, u64>>>,
}

impl Importer {
    async fn start(shop: Deployment) -> Self {
        let files = Arc::new(Mutex::new(HashMap::<String, u64>::new()));
        let served = Arc::clone(&files);
        let handle = async move |uri: Uri| {
            let seed = served
                .lock()
                .expect("a lock")
                .get(&uri.to_string())
                .copied();
            let image = seed.map(photo);
            image.ok_or(StatusCode::NOT_FOUND)
        };
        let listener = TcpListener::bind("127.0.0.2:0").await.expect("a port");
        let base = format!("http://{}", listener.local_addr().expect("an address"));
        tokio::spawn(axum::serve(listener, axum::Router::new().fallback(handle)).into_future());
        Self { shop, base, files }
    }

    /// Returns the URL for a word `PATH:SEED`, which the host serves from now on, or for `PATH`,
    /// which leaves the host as it is.
    fn url(&self, word: &str) -> String {
        let (path, seed) = word.split_once(':').unwrap_or((word, ""));
        let mut files = self.files.lock().expect("a lock");
        files.extend(seed.parse().ok().map(|seed| (format!("/{path}"), seed)));
        format!("{}/{path}", self.base)
    }

    /// Imports a product with one variant and a gallery of words for [`Importer::url`].
    async fn import(&self, sku: &str, gallery: &str) -> String {
        let header = "Handle,Title,Variant SKU,Variant Price,Status,Variant Image,Image Src";
        let urls: Vec<_> = gallery.split(' ').map(|word| self.url(word)).collect();
        let urls = urls.join(&format!("\n{sku},,,,,,"));
        self.run(&format!("{header}\n{sku},Tee,{sku},10,active,,{urls}\n"))
            .await
    }

    /// Returns a file with the product `tee`. Each row has a variant, with one word for the gallery
    /// and one for its own image.
    fn tee(&self, rows: &[(&str, &str)]) -> String {
        let header = "Handle,Title,Status,Option1 Name,Option1 Value,Variant SKU,Variant Price,Image Src,Variant Image";
        let cell = |word: &str| {
            if word.is_empty() {
                String::new()
            } else {
                self.url(word)
            }
        };
        let mut lines = vec![header.to_owned()];
        for (number, &(gallery, own)) in rows.iter().enumerate() {
            let product = if number == 0 { "Tee,active,Size" } else { ",," };
            let images = [cell(gallery), cell(own)].join(",");
            lines.push(format!("tee,{product},{number},TEE-{number},10,{images}"));
        }
        lines.join("\n")
    }

    /// Imports a file, and returns the report without waiting for the jobs.
    async fn send(&self, csv: &str) -> String {
        let command = self
            .shop
            .command()
            .args(["import", "-", "--currency", "EUR"]);
        succeed(command.input(csv.as_bytes())).await
    }

    /// Imports a file, and returns the report when all jobs have ended.
    async fn run(&self, csv: &str) -> String {
        let report = self.send(csv).await;
        let has_ended = |job: &Value| job["state"] != "waiting" && job["state"] != "running";
        let have_ended = |jobs: &Value| items(&jobs["items"]).iter().all(has_ended);
        self.shop.until("/v1/jobs?limit=100", have_ended).await;
        report
    }

    /// Reads the current state of a product.
    async fn product(&self, slug: &str) -> Value {
        let path = format!("/v1/products/{slug}");
        let request = self.shop.request(Method::GET, &path);
        let request = request.header("cache-control", "no-cache");
        request.status_and_json().await.1
    }

    /// Returns the indexes of the images of each variant of `tee`.
    async fn links(&self) -> Value {
        let product = self.product("tee").await;
        let images = items(&product["images"]);
        let links = |variant: &Value| -> Value {
            let ids = variant["image_ids"].as_array().into_iter().flatten();
            ids.map(|id| images.iter().position(|image| image["id"] == *id))
                .collect()
        };
        items(&product["variants"]).iter().map(links).collect()
    }

    /// Reads the current ids of the images of a product, in their order.
    async fn ids(&self, slug: &str) -> Vec<String> {
        let product = self.product(slug).await;
        let images = items(&product["images"]).iter();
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
    replace_images(Deployment::on_sqlite(&config()).await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_image_stays_until_its_replacement_is_ready_on_postgres() {
    replace_images(Deployment::on_postgres(&config()).await).await;
}

async fn replace_images(shop: Deployment) {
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
    let importer = Importer::start(Deployment::on_sqlite(&config()).await).await;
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
    let importer = Importer::start(Deployment::on_sqlite(&config).await).await;
    importer.import("a", "a:1").await;
    importer.import("b", "a").await;
    assert_eq!(importer.ids("b").await.len(), 1);
}

#[tokio::test]
async fn variants_follow_the_images_of_later_files_on_sqlite() {
    follow_variant_images(Deployment::on_sqlite(&config()).await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn variants_follow_the_images_of_later_files_on_postgres() {
    follow_variant_images(Deployment::on_postgres(&config()).await).await;
}

async fn follow_variant_images(shop: Deployment) {
    let importer = Importer::start(shop).await;
    let first = importer.tee(&[("a:1", "a"), ("b:2", "b"), ("", "")]);
    importer.run(&first).await;
    assert_eq!(importer.links().await, json!([[0], [1], []]));
    let before = importer.product("tee").await;
    importer.run(&first).await;
    assert_eq!(importer.product("tee").await, before);

    // A link that a merchant has added stays.
    let variant = format!("/v1/variants/{}", id_of(&before["variants"][2]));
    let link = json!({"image_ids": [before["images"][0]["id"]]});
    let request = importer.shop.request(Method::PATCH, &variant);
    let (status, body) = request
        .header("if-match", "*")
        .json(&link)
        .status_and_json()
        .await;
    assert_eq!(status, 200, "{body}");
    importer
        .run(&importer.tee(&[("a", "b"), ("b", ""), ("", "")]))
        .await;
    assert_eq!(importer.links().await, json!([[1], [], [0]]));

    // A variant keeps its image until the new one can be downloaded.
    let third = importer.tee(&[("a", "c"), ("b", ""), ("c", "")]);
    importer.run(&third).await;
    assert_eq!(importer.links().await, json!([[1], [], [0]]));
    importer.url("c:3");
    importer.run(&third).await;
    assert_eq!(importer.links().await, json!([[2], [], [0]]));

    // Without the column for the variants' images, neither a link nor a linked image goes.
    let before = importer.product("tee").await;
    let header = "Handle,Title,Option1 Name,Option1 Value,Variant SKU,Variant Price,Image Src";
    let [a, b] = ["a", "b"].map(|word| importer.url(word));
    let rows = format!("tee,Tee,Size,0,TEE-0,10,{a}\ntee,,,1,TEE-1,10,{b}");
    importer.run(&format!("{header}\n{rows}")).await;
    assert_eq!(importer.product("tee").await, before);
}

#[tokio::test]
async fn many_variants_share_the_photos_of_their_product() {
    const PHOTOS: usize = 21;
    let importer = Importer::start(Deployment::on_sqlite(ALLOWED).await).await;
    let photos: Vec<_> = (0..PHOTOS).map(|n| format!("{n}:{n}")).collect();
    let row = |n: usize| {
        (
            photos.get(n).map_or("", String::as_str),
            photos[n % PHOTOS].as_str(),
        )
    };
    let rows: Vec<_> = (0..96).map(row).collect();
    let file = importer.tee(&rows);
    importer.send(&file).await;
    // Each photo has a deadline of its own.
    for count in 1..=PHOTOS {
        let has_count = |jobs: &Value| items(&jobs["items"]).len() >= count;
        importer
            .shop
            .until("/v1/jobs?state=completed&limit=100", has_count)
            .await;
    }
    let expected: Vec<_> = (0..96).map(|n| [n % PHOTOS]).collect();
    assert_eq!(importer.links().await, json!(expected));

    let database = importer.shop.site.connect();
    let count = |rows: &str| -> i64 {
        let count = format!("SELECT count(*) FROM {rows}");
        database
            .query_row(&count, [], |row| row.get(0))
            .expect("a count")
    };
    assert_eq!(count("stanchion_catalog_images"), 21);
    let feed = "stanchion_store_feed WHERE topic IN ('product', 'image', 'stock')";
    let entries = count(feed);
    assert!((21..=70).contains(&entries), "{entries}");
    let page = importer.shop.visit("/v1/products/tee");
    let page = page.header("cache-control", "no-cache").fetch().await;
    assert_eq!(page.status(), 200);
    let bytes = page.bytes().await.expect("a page").len();
    assert!(bytes < 150_000, "{bytes}");

    assert_contains(&importer.run(&file).await, "21 present, 0 waiting");
    assert_eq!(count(feed), entries);
}
