//! Bulk imports of images: their backlog, their attempts, and urgent files.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::IntoResponse as _;
use axum::routing::get;
use serde_json::{Value, json};
use stanchion_kernel::Timestamp;
use stanchion_testkit::{eventually, id_of, on_both_databases, small_or_large};
use tokio::net::TcpListener;
use tokio::sync::Semaphore;

use super::downloads::ALLOWED;
use crate::deployment::Deployment;
use crate::process::DEADLINE;
use crate::site::Site;

on_both_databases! {
    a_bulk_of_files_stays_in_the_backlog_and_an_urgent_one_overtakes_it
    a_bulk_of_urls_stays_in_the_backlog_and_an_urgent_one_overtakes_it
    a_slow_host_holds_up_neither_other_hosts_nor_its_urgent_file
    the_jobs_of_a_paused_host_ask_for_no_workers
}

const CONFIG: &str = "media.inbox = 'file:inbox'
media.webp = false
media.decode_uploads = false";
const FILES_PER_PRODUCT: u16 = 10;
const BULK: u8 = 9;
const URGENT: u8 = 0;

async fn start(site: Site, more_config: &str) -> Deployment {
    Deployment::start(site, &[CONFIG, ALLOWED, more_config].join("\n")).await
}

/// Returns a GIF of one pixel, whose color is its number.
fn photo(number: u16) -> Vec<u8> {
    let start = b"GIF89a\x01\0\x01\0\x80\0\0";
    let rest = b"\0\xff\xff\xff,\0\0\0\0\x01\0\x01\0\0\x02\x02D\x01\0;";
    [&start[..], &number.to_le_bytes(), rest].concat()
}

/// A host that serves `/fast/NUMBER` at once and `/slow/NUMBER` when the test says so.
/// `/paused/NUMBER` asks for a pause.
struct Origin {
    url: String,
    /// Numbers of the requested files, in their order.
    requests: Arc<Mutex<Vec<u16>>>,
    /// One permit for each slow response.
    responses: Arc<Semaphore>,
}

impl Origin {
    async fn start(address: &str) -> Self {
        let listener = TcpListener::bind((address, 0)).await.expect("a port");
        let origin = Self {
            url: format!("http://{}", listener.local_addr().expect("an address")),
            requests: Arc::default(),
            responses: Arc::new(Semaphore::new(0)),
        };
        let requests = Arc::clone(&origin.requests);
        let responses = Arc::clone(&origin.responses);
        let handle = async move |Path((speed, number)): Path<(String, u16)>| {
            requests.lock().expect("a lock").push(number);
            if speed == "paused" {
                return (StatusCode::TOO_MANY_REQUESTS, [("retry-after", "3600")]).into_response();
            }
            if speed == "slow" {
                responses.acquire().await.expect("a permit").forget();
            }
            photo(number).into_response()
        };
        let routes = axum::Router::new().route("/{speed}/{number}", get(handle));
        tokio::spawn(axum::serve(listener, routes).into_future());
        origin
    }

    /// Returns the arguments of the job for a file.
    fn file(&self, speed: &str, number: u16) -> Value {
        json!({"sku": sku(number), "url": format!("{}/{speed}/{number}", self.url)})
    }

    fn requests(&self) -> Vec<u16> {
        self.requests.lock().expect("a lock").clone()
    }
}

fn sku(number: u16) -> String {
    format!("P-{}", number / FILES_PER_PRODUCT)
}

/// Creates the products for the files with the numbers from 0 to `last`.
async fn create_products(shop: &Deployment, last: u16) {
    for number in (0..=last).step_by(FILES_PER_PRODUCT.into()) {
        shop.product(&sku(number)).await;
    }
}

/// Enqueues an import for each of the arguments, and returns the ids of the jobs.
async fn enqueue(
    shop: &Deployment,
    priority: u8,
    files: impl IntoIterator<Item = Value>,
) -> Vec<String> {
    let job = |args| json!({"kind": "image.import", "queue": "images", "priority": priority, "args": args});
    let jobs: Vec<Value> = files.into_iter().map(job).collect();
    let mut ids = Vec::new();
    for jobs in jobs.chunks(500) {
        let enqueued = shop.post("/v1/jobs/bulk", json!({"jobs": jobs})).await;
        let results = enqueued["results"].as_array().expect("results");
        ids.extend(results.iter().map(|result| id_of(result).to_owned()));
    }
    ids
}

fn number(value: &Value) -> u64 {
    value.as_u64().expect("a number")
}

fn time(value: &Value) -> Timestamp {
    serde_json::from_value(value.clone()).expect("a time")
}

async fn a_bulk_of_files_stays_in_the_backlog_and_an_urgent_one_overtakes_it(site: Site) {
    let shop = start(site, "").await;
    let file = |number| {
        let key = format!("{number}.gif");
        shop.site.write(&format!("inbox/{key}"), photo(number));
        json!({"sku": sku(number), "key": key})
    };
    import_bulk(&shop, small_or_large(20, 3_000), file).await;
}

async fn a_bulk_of_urls_stays_in_the_backlog_and_an_urgent_one_overtakes_it(site: Site) {
    // The worker has more cores than the host has slots.
    let shop = start(site, "jobs.cpu_millis = 6000\njobs.memory_mb = 3000").await;
    let origin = Origin::start("127.0.0.2").await;
    let file = |number| origin.file("fast", number);
    import_bulk(&shop, small_or_large(20, 3_000), file).await;
}

async fn import_bulk(shop: &Deployment, count: u16, file: impl Fn(u16) -> Value) {
    create_products(shop, count + 1).await;
    // The first download creates the HTTP client. On a busy machine, that would make its host look
    // slow.
    let first = enqueue(shop, BULK, [file(count + 1)]).await;
    shop.job_in_state(&first[0], "completed").await;

    let bulk = enqueue(shop, BULK, (0..count).map(&file)).await;
    shop.job_in_state(&bulk[0], "completed").await;
    let urgent = enqueue(shop, URGENT, [file(count)]).await;
    let queues = shop.get("/v1/queues?queue=images").await;
    let hidden = queues["items"].as_array().expect("items").iter();
    let hidden: u64 = hidden.map(|item| number(&item["scheduled"])).sum();
    assert_eq!(hidden, 0, "{queues}");
    assert!(number(&queues["in_flight"]) <= 12, "{queues}");

    let urgent = shop.job_in_state(&urgent[0], "completed").await;
    let wait = time(&urgent["created_at"])..time(&urgent["started_at"]);
    let mut attempts = 0;
    let mut started_before = 0;
    for id in &bulk {
        let job = shop.job_in_state(id, "completed").await;
        attempts += number(&job["attempt"]);
        started_before += u32::from(wait.contains(&time(&job["started_at"])));
    }
    assert!(
        attempts * 10 <= u64::from(count) * 11,
        "{attempts} attempts"
    );
    // One claim can be in progress while the urgent job is enqueued.
    assert!(started_before <= 6, "{started_before} jobs went first");
    let waited = wait.end.since(wait.start);
    assert!(waited <= Duration::from_secs(10), "{urgent}");
}

async fn a_slow_host_holds_up_neither_other_hosts_nor_its_urgent_file(site: Site) {
    // Each host has one slot.
    let shop = start(site, "jobs.concurrency = 4").await;
    let slow = Origin::start("127.0.0.2").await;
    let other = Origin::start("127.0.0.3").await;
    create_products(&shop, 41).await;
    enqueue(&shop, BULK, (0..40).map(|n| slow.file("slow", n))).await;
    let behind = enqueue(&shop, BULK, [other.file("fast", 40)]).await;
    shop.job_in_state(&behind[0], "completed").await;

    let urgent = enqueue(&shop, URGENT, [slow.file("slow", 41)]).await;
    let was_snoozed = |job: &Value| job["attempts"][0].is_object();
    shop.until(&format!("/v1/jobs/{}", urgent[0]), was_snoozed)
        .await;
    slow.responses.add_permits(1);
    let has_second_request = async || slow.requests().len() > 1;
    eventually("the slot is used again", DEADLINE, has_second_request).await;
    assert_eq!(slow.requests()[1..], [41]);

    // The bulk continues afterwards.
    slow.responses.add_permits(1);
    let has_third_request = async || slow.requests().len() > 2;
    eventually("the bulk gets the slot", DEADLINE, has_third_request).await;
}

async fn the_jobs_of_a_paused_host_ask_for_no_workers(site: Site) {
    let shop = start(site, "").await;
    let origin = Origin::start("127.0.0.2").await;
    create_products(&shop, 19).await;
    let bulk = enqueue(&shop, BULK, (0..20).map(|n| origin.file("paused", n))).await;
    let is_snoozed = |job: &Value| job["attempt"] == 1 && job["state"] == "waiting";
    for id in bulk {
        shop.until(&format!("/v1/jobs/{id}"), is_snoozed).await;
    }
    let queues = shop.get("/v1/queues?queue=images").await;
    assert_eq!(queues["workers_wanted"], 0.0, "{queues}");
}
