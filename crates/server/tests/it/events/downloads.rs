//! Images by URL.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

use axum::body::Body;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse as _, Redirect};
use futures_util::{future::join_all, stream};
use reqwest::Method;
use serde_json::{Value, json};
use stanchion_importer::{Gallery, ImageColumns, ImageLink};
use stanchion_kernel::Uuid;
use stanchion_merchant::Products;
use stanchion_shop::ShopSettings;
use stanchion_store::Store;
use stanchion_storefront::CatalogCache;
use stanchion_testkit::{Fetch as _, assert_contains, assert_lacks, eventually, id_of};
use stanchion_web::{Host, HostConfig};
use tokio::net::TcpListener;
use tokio::sync::Semaphore;

use crate::deployment::Deployment;
use crate::process::DEADLINE;
use crate::server::photo;

/// With the long lease, no stall repeats a download.
pub(super) const ALLOWED: &str = "media.allowed_networks = ['127.0.0.2/31']\njobs.lease_ms = 60000";
const NO_WORKER: &str = "\njobs.embedded_worker = false";

/// Starts a host with the images `/0` to `/9`. Returns its URL, and a function that counts its
/// requests.
async fn origin(address: &str) -> (String, impl Fn() -> usize) {
    let requests = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&requests);
    let handle = async move |uri: Uri, headers: HeaderMap| {
        counted.fetch_add(1, SeqCst);
        let formats = "image/jpeg, image/png, image/webp, image/gif";
        assert_eq!(headers["accept"], formats);
        type Chunk = std::io::Result<&'static [u8]>;
        let image = |seed: u16| photo(seed.into());
        let code = |status| StatusCode::from_u16(status).expect("a status");
        match (&uri.path()[1..], uri.path()[1..].parse()) {
            (_, Ok(seed @ 0..10)) => image(seed).into_response(),
            (_, Ok(status)) => code(status).into_response(),
            ("to", _) => Redirect::temporary(uri.query().unwrap_or("/to")).into_response(),
            ("pause", _) => {
                let seconds = uri.query().unwrap_or_default().to_owned();
                (code(429), [("retry-after", seconds)]).into_response()
            }
            ("endless", _) => {
                Body::from_stream(stream::repeat_with(|| Chunk::Ok(&[0; 999]))).into_response()
            }
            ("hang", _) => Body::from_stream(stream::pending::<Chunk>()).into_response(),
            _ => "These lines are not an image.".into_response(),
        }
    };
    let listener = TcpListener::bind((address, 0)).await.expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("an address"));
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(handle)).into_future());
    (url, move || requests.load(SeqCst))
}

/// Enqueues an import for the variant `C`, and returns the path of the job.
async fn enqueue(shop: &Deployment, url: &str) -> String {
    let args = json!({"sku": "C", "url": url, "alt": url.rsplit('/').next()});
    let job = json!({"kind": "image.import", "queue": "images", "args": args});
    format!("/v1/jobs/{}", id_of(&shop.post("/v1/jobs", job).await))
}

#[tokio::test]
async fn downloads_are_bounded_and_reach_only_allowed_addresses() {
    let config = format!("{ALLOWED}\nmedia.max_bytes = 200000\njobs.concurrency = 4");
    let shop = Deployment::on_sqlite(&config).await;
    let product = format!("/v1/products/{}", shop.product("C").await);
    let (base, requests) = origin("127.0.0.2").await;
    let (slow, hanging) = origin("127.0.0.3").await;
    for _ in 0..5 {
        enqueue(&shop, &format!("{slow}/hang")).await;
    }
    eventually("a download hangs", DEADLINE, async || hanging() > 0).await;
    let images = format!("{product}/images");
    let base = base.replace("//", "//user:hidden@");
    for (url, status, reason) in [
        ("http://localhost/1", 422, "not public"),
        ("http://0x7f.1/1", 422, "not public"),
        ("/to?http://[::ffff:127.0.0.1]/1", 422, "not public"),
        ("/to?http://localhost/1", 422, "not public"),
        ("/to?file:///etc/passwd", 422, "must begin with http"),
        ("/to", 422, "too many redirects"),
        ("/404?hidden", 422, "/404: the host responded with 404"),
        ("/429?hidden", 503, "429"),
        ("/text", 415, "not a JPEG"),
        ("/endless", 413, "payload-too-large"),
        ("/to?/1", 202, "image_id"),
    ] {
        let base = if url.starts_with('/') { &base } else { "" };
        let url = json!({"url": format!("{base}{url}")});
        let (got, body) = shop.call(Method::POST, &images, &url).await;
        assert_eq!(got, status, "{url}: {body}");
        assert_contains(&body.to_string(), reason);
        assert_lacks(&body.to_string(), "hidden");
    }
    enqueue(&shop, &format!("{base}/2")).await;
    shop.until(&product, |product| product["images"][1]["state"] == "ready")
        .await;
    // Jobs that have taken all their slots do not lock out a request.
    let before = requests();
    enqueue(&shop, &format!("{base}/hang")).await;
    eventually("both hosts hang", DEADLINE, async || requests() > before).await;
    shop.post(&images, json!({"url": base + "/3"})).await;
    assert_eq!(hanging(), 1);
}

#[tokio::test]
async fn a_download_that_times_out_is_retried() {
    let timeout = ("STANCHION_MEDIA__UPLOAD_TIMEOUT_MS".into(), "200".into());
    let shop = Deployment::with_variables(ALLOWED, vec![timeout]).await;
    shop.product("C").await;
    let job = enqueue(&shop, &format!("{}/hang", origin("127.0.0.2").await.0)).await;
    let job = shop.until(&job, |job| job["failures"] != 0).await;
    assert_contains(&job.to_string(), "timed out");
    assert_ne!(job["state"], "dead");
}

#[tokio::test]
async fn retry_after_pauses_the_whole_host_and_costs_no_attempt() {
    let shop = Deployment::on_sqlite(ALLOWED).await;
    let images = format!("/v1/products/{}/images", shop.product("C").await);
    let (base, requests) = origin("127.0.0.2").await;
    let (other, _) = origin("127.0.0.3").await;
    // The pause belongs to the host that has sent it, and not to one that redirects there.
    for url in [
        format!("{other}/to?{base}/pause?86400"),
        format!("{base}/1"),
        format!("{other}/to?{base}/2"),
    ] {
        let job = enqueue(&shop, &url).await;
        let is_snoozed = |job: &Value| job["attempt"] != 0 && job["state"] == "waiting";
        let job = shop.until(&job, is_snoozed).await;
        assert_eq!(job["failures"], 0, "{job}");
    }
    let request = shop.request(Method::POST, &images);
    let response = request.json(&json!({"url": base + "/3"})).send().await;
    let response = response.expect("a response");
    assert_eq!(response.status(), 503);
    let seconds = response.headers()["retry-after"].to_str().expect("text");
    let seconds: u32 = seconds.parse().expect("a number");
    assert!((3_000..=3_600).contains(&seconds), "{seconds}");
    shop.post(&images, json!({"url": other + "/3"})).await;
    assert_eq!(requests(), 1);
}

#[tokio::test]
async fn a_url_that_always_asks_for_a_pause_does_not_starve_its_host() {
    let shop = Deployment::on_sqlite(ALLOWED).await;
    shop.product("C").await;
    let (base, requests) = origin("127.0.0.2").await;
    let refused = enqueue(&shop, &format!("{base}/pause?1")).await;
    eventually("the host is asked", DEADLINE, async || requests() > 0).await;
    let job = enqueue(&shop, &format!("{base}/1")).await;
    shop.until(&job, |job| job["state"] == "completed").await;
    eventually("it is asked again", DEADLINE, async || requests() > 2).await;
    assert_eq!(shop.get(&refused).await["failures"], 0);
}

#[tokio::test]
async fn products_follow_their_lists_and_share_downloads_on_sqlite() {
    follow_lists(Deployment::on_sqlite(&[ALLOWED, NO_WORKER].concat()).await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn products_follow_their_lists_and_share_downloads_on_postgres() {
    follow_lists(Deployment::on_postgres(&[ALLOWED, NO_WORKER].concat()).await).await;
}

#[tokio::test]
async fn an_image_is_not_added_after_its_variant_was_removed() {
    // Two hosts that respond only when the test lets them. Each gets one download at a time.
    let requests = Arc::new(AtomicUsize::new(0));
    let gate = Arc::new(Semaphore::new(0));
    let host = async |address: &str| {
        let counted = Arc::clone(&requests);
        let waiting = Arc::clone(&gate);
        let handle = async move || {
            counted.fetch_add(1, SeqCst);
            let _turn = waiting.acquire().await;
            photo(1)
        };
        let listener = TcpListener::bind((address, 0)).await.expect("a port");
        let url = format!("http://{}/1", listener.local_addr().expect("an address"));
        tokio::spawn(axum::serve(listener, axum::Router::new().fallback(handle)).into_future());
        url
    };
    let listed_url = host("127.0.0.2").await;
    let single_url = host("127.0.0.3").await;

    let shop = Deployment::on_sqlite(&format!("{ALLOWED}\njobs.concurrency = 4")).await;
    let product = format!("/v1/products/{}", shop.product("A").await);
    let secret = json!({"sku": "C", "regular_price": 1, "enabled": false});
    let saved = shop
        .ok(Method::PATCH, &product, json!({"variants": [secret]}))
        .await;
    let slug = saved["slug"].as_str().expect("a slug");
    let file = format!("Handle,Variant SKU,Variant Image\n{slug},C,{listed_url}\n");
    let import = async || {
        let request = shop.request(Method::POST, "/v1/catalog/import?format=shopify");
        let report = request.body(file.clone()).read_text().await;
        assert_contains(&report, r#""waiting":1"#);
    };
    import().await;
    let single = enqueue(&shop, &single_url).await;
    eventually("both downloads", DEADLINE, async || {
        requests.load(SeqCst) == 2
    })
    .await;
    let removal = json!({"remove_variants": [saved["variants"][1]["id"]]});
    shop.ok(Method::PATCH, &product, removal).await;
    let removal = shop.get("/v1/actions").await["items"][0].take();
    gate.add_permits(1);

    shop.until(&single, |job| {
        job["failures"] != 0 || job["state"] == "completed"
    })
    .await;
    let is_done = |page: &Value| page["items"][0]["state"] == "completed";
    shop.until("/v1/jobs?kind=image.download", is_done).await;
    assert_eq!(shop.get(&product).await["images"], json!([]));

    // Once the variant is back, the same file brings its image.
    shop.post(&format!("{single}/cancel"), json!({})).await;
    let undo = json!({"operation": {"type": "undo", "action_id": removal["id"]}});
    shop.post("/v1/actions", undo).await;
    shop.until(&product, |product| product["variants"][1].is_object())
        .await;
    import().await;
    shop.until(&product, |product| {
        product["variants"][1]["image_ids"][0].is_string()
    })
    .await;
}

async fn follow_lists(shop: Deployment) {
    let (base, requests) = origin("127.0.0.2").await;
    let store = Store::connect(&*shop.site.url()).await;
    let store = store.expect("a store");
    store.ready().await.expect("a schema");
    let host = Host::open(store, HostConfig::default(), Default::default()).await;
    let other = stanchion_shop::Shop::open(&host.expect("a host"), ShopSettings::default());
    let other = other.expect("a shop");
    let importer = Products::new(&other, &CatalogCache::open(&other).expect("a cache"));
    let ids = join_all(["A", "B", "C"].map(|sku| shop.product(sku))).await;
    let state = async |skus: &str, names: &str, dry_run| {
        let gallery = gallery(&base, names);
        let mut lists: Vec<(Uuid, &Gallery)> = Vec::new();
        for (sku, id) in "ABC".chars().zip(&ids) {
            if skus.contains(sku) {
                lists.push((id.parse().expect("an id"), &gallery));
            }
        }
        let stated = importer.state_images(&lists, dry_run).await;
        stated.expect("lists").enqueued
    };
    // The image 4 is no longer listed when its jobs run.
    assert_eq!(state("AB", "4", false).await, 2);
    for (dry_run, enqueued) in [(true, 6), (false, 6), (false, 0)] {
        assert_eq!(state("AB", "1 404 2", dry_run).await, enqueued);
    }
    // Another batch and a single job want the same URLs at the same time.
    state("C", "2", false).await;
    enqueue(&shop, &format!("{base}/1")).await;
    let embedded = "STANCHION_JOBS__EMBEDDED_WORKER";
    let worker = shop.serve(shop.command().env(embedded, "true")).await;
    galleries(&shop, &ids, ["12", "12", "21"]).await;
    // Each image is requested once, and the missing one once for each of its products.
    assert_eq!(requests(), 4, "{}", shop.get("/v1/jobs").await);
    // The same list again repeats only the failed downloads.
    assert_eq!(state("AB", "1 404 2", false).await, 0);
    galleries(&shop, &ids, ["12", "12", "21"]).await;
    assert_eq!(requests(), 6);
    let dead = shop.get("/v1/jobs?state=dead").await;
    assert_contains(&dead.to_string(), "responded with 404");
    let rendered = r#"renders_total{encoding="jpg",outcome="rendered"} 2"#;
    worker.wait_for_metric(rendered).await;

    // An upload of the same bytes keeps the image 1 for `B`.
    let upload = format!("/v1/products/{}/images", ids[1]);
    shop.post(&upload, json!({"url": base.clone() + "/1"}))
        .await;
    state("AB", "3 2", false).await;
    galleries(&shop, &ids, ["32", "321", "21"]).await;
    // A later import finds the image 3.
    state("C", "3", false).await;
    galleries(&shop, &ids, ["32", "321", "31"]).await;
    // A file without any image for a product is no reason to empty its gallery.
    assert_eq!(state("AB", "", false).await, 0);
    assert_eq!(state("AB", "2", false).await, 2);
    galleries(&shop, &ids, ["2", "21", "31"]).await;
    assert_eq!(requests(), 8);
}

/// Returns a complete gallery of the files with these names, which are also their alternative
/// texts.
fn gallery(base: &str, names: &str) -> Gallery {
    let image = |name: &str| ImageLink {
        url: format!("{base}/{name}"),
        alt: name.into(),
        skus: Vec::new(),
    };
    Gallery {
        images: names.split_whitespace().map(image).collect(),
        stated_skus: Vec::new(),
        columns: ImageColumns {
            has_gallery: true,
            has_order: true,
            has_alt: true,
            has_invalid: false,
        },
    }
}

/// Waits until all downloads have ended, and the rendered images of the products have these
/// alternative texts.
async fn galleries(shop: &Deployment, ids: &[String], expected: [&str; 3]) {
    let all = |list: &Value| list.as_array().cloned().unwrap_or_default().into_iter();
    let has_ended = |job: Value| job["state"] == "completed" || job["state"] == "dead";
    shop.until("/v1/jobs?limit=100", |page| {
        all(&page["items"]).all(has_ended)
    })
    .await;
    for (id, expected) in ids.iter().zip(expected) {
        let rendered = |product: &Value| {
            all(&product["images"]).filter(|image| image["renditions"][5].is_object())
        };
        let alt = |image: Value| image["alt"].as_str()?.chars().next();
        let is_right = |product: &Value| rendered(product).filter_map(alt).eq(expected.chars());
        shop.until(&format!("/v1/products/{id}"), is_right).await;
    }
}
