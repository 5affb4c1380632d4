//! A supplier's bulk of photos, from the broker to the galleries, with everything that can go wrong
//! on the way.

use std::fs;
use std::ops::Range;

use serde_json::json;
use stanchion_testkit::{Broker, Process, Running, small_or_large};

use super::fixtures::{Queue, until};
use crate::deployment::Deployment;
use crate::process::{DEADLINE, succeed, terminate};
use crate::work::{metrics_at, started};

const CONFIG: &str = "media.inbox = 'file:inbox'
media.store = 'file:media'
media.webp = false
jobs.embedded_worker = false
jobs.drain_seconds = 1
jobs.scale_down_delay_seconds = 2";
const FILES_PER_PRODUCT: u16 = 50;
const WORKERS: u64 = 2;
/// Number of the file that is no image.
const DAMAGED: u16 = 3;
/// Each worker runs one job, and so did the one that was killed.
const MAX_IN_FLIGHT: u64 = WORKERS + 1;
const IMAGES: &str = "SELECT count(*) FROM stanchion_catalog_images";

pub(super) async fn run(broker: &Broker) {
    let bulk = Queue::create(broker, "bulk").await;
    let urgent = Queue::create(broker, "urgent").await;
    let sources = [source("bulk", &bulk, 9), source("urgent", &urgent, 0)];
    let shop = Deployment::on_sqlite(&format!("{CONFIG}\n{}", sources.concat())).await;
    let batch = small_or_large(100, 500);

    bulk.send([(None, "{not JSON".to_owned())]).await;
    let files = deliver(&shop, &bulk, 0..batch).await;
    assert_eq!(Progress::read(&shop, files).await.backlog, u64::from(files));
    let supervisor = shop
        .command()
        .args(["work", "--metrics-listen", "127.0.0.1:0", "--min", "0"])
        .args(["--max", &WORKERS.to_string()])
        .start();
    has_workers(&supervisor, WORKERS).await;
    follow(&shop, files, "the first images", |now| {
        assert_eq!(now.postponed, 0, "{now:?}");
        now.images >= 5
    })
    .await;

    // Each step gets more files, so that even a fast machine is still busy with the bulk.
    let files = deliver(&shop, &bulk, files..files + batch).await;
    let files = deliver(&shop, &urgent, files..files + 1).await;
    assert_overtakes(&shop).await;
    kill_a_worker(&supervisor).await;

    // The file keeps a write that has already begun from creating the directory again.
    let [store, away] = ["media", "away"].map(|name| shop.site.path().join(name));
    fs::rename(&store, &away).expect("a rename");
    fs::write(&store, "").expect("a file");
    let files = deliver(&shop, &bulk, files..files + batch).await;
    follow(&shop, files, "the outage", |now| now.postponed >= 10).await;
    fs::remove_file(&store).expect("a file");
    fs::rename(&away, &store).expect("a rename");

    let good_files = u64::from(files - 1);
    follow(&shop, files, "all images", |now| now.images == good_files).await;
    has_workers(&supervisor, 0).await;
    terminate(&supervisor).await;
    let widths = "SELECT count(DISTINCT width) FROM stanchion_catalog_images WHERE state = 'ready'";
    assert_eq!(count(&shop, widths), good_files);
    assert_eq!(count(&shop, IMAGES), good_files);
    let failures = "SELECT sum(failures) FROM stanchion_jobs_history WHERE state = 'completed'";
    assert_eq!(count(&shop, failures), 0);
    shop.jobs("state=dead&kind=message.invalid", 1).await;
    shop.jobs("state=dead&kind=image.import", 1).await;
}

fn source(name: &str, queue: &Queue, priority: u8) -> String {
    let url = &queue.url;
    format!("[sources.{name}]\nurl = '{url}'\nformat = 's3'\npriority = {priority}\n")
}

/// Puts files into the inbox, announces them, and waits for their jobs. Returns the number of all
/// files so far.
async fn deliver(shop: &Deployment, queue: &Queue, numbers: Range<u16>) -> u16 {
    let files = numbers.end;
    let mut messages = Vec::new();
    for number in numbers {
        let sku = format!("A-{}", number / FILES_PER_PRODUCT);
        if number % FILES_PER_PRODUCT == 0 {
            shop.product(&sku).await;
            fs::create_dir_all(shop.site.path().join("inbox").join(&sku)).expect("a directory");
        }
        let key = format!("{sku}/{number}.gif");
        shop.site.write(&format!("inbox/{key}"), photo(number));
        let record = json!({"eventName": "ObjectCreated:Put", "s3": {"object": {"key": key}}});
        let body = json!({"Records": [record]}).to_string();
        messages.push((Some(number.into()), body));
    }
    queue.send(messages).await;
    let jobs = "SELECT (SELECT count(*) FROM stanchion_jobs_jobs WHERE queue = 'images')
        + (SELECT count(*) FROM stanchion_jobs_history WHERE queue = 'images')";
    let jobs = async || count(shop, jobs);
    until("the jobs", jobs, |jobs| *jobs == u64::from(files)).await;
    files
}

/// Returns a GIF with a width of its own.
fn photo(number: u16) -> Vec<u8> {
    if number == DAMAGED {
        return b"These lines are not an image.".to_vec();
    }
    let rest = b"\x01\0\x80\0\0\0\0\0\xff\xff\xff,\0\0\0\0\x01\0\x01\0\0\x02\x02D\x01\0;";
    [&b"GIF89a"[..], &(number + 1).to_le_bytes(), rest].concat()
}

/// Waits for the urgent job, and checks that only the claims that were in progress went before it.
async fn assert_overtakes(shop: &Deployment) {
    let urgent = async || {
        count(
            shop,
            "SELECT count(*) FROM stanchion_jobs_history WHERE priority = 0",
        )
    };
    until("the urgent file", urgent, |jobs| *jobs == 1).await;
    let earlier = count(
        shop,
        "SELECT count(*) FROM stanchion_jobs_history AS bulk, stanchion_jobs_history AS urgent
        WHERE bulk.priority = 9 AND urgent.priority = 0 AND bulk.started_at_us BETWEEN urgent.created_at_us AND urgent.started_at_us",
    );
    assert!(earlier <= 2 * WORKERS, "{earlier} files went first");
}

/// Kills the newest worker, and waits for its replacement.
async fn kill_a_worker(supervisor: &Running) {
    let ready = async || {
        supervisor
            .stdout()
            .matches("Stanchion worker work-")
            .count()
    };
    let workers = started(supervisor);
    until("the workers", ready, |ready| *ready >= workers.len()).await;
    let newest = workers.last().expect("a worker").to_string();
    succeed(Process::new("kill").args(["-9", &newest])).await;
    until("the replacement", ready, |ready| *ready > workers.len()).await;
}

/// What the API reports about the queue, and the number of images.
#[derive(Debug)]
struct Progress {
    backlog: u64,
    /// Jobs that wait for a later attempt.
    postponed: u64,
    images: u64,
}

impl Progress {
    /// Also checks that the API reports exactly the files that have no image, and no more running
    /// jobs than the workers can start.
    async fn read(shop: &Deployment, files: u16) -> Self {
        let earlier_images = count(shop, IMAGES);
        let priorities = shop.items("/v1/queues?queue=images").await;
        let images = count(shop, IMAGES);
        let sum = |figure: &str| -> u64 {
            let figures = priorities.iter().map(|item| item[figure].as_u64());
            figures.map(|jobs| jobs.expect("a number")).sum()
        };
        let progress = Self {
            backlog: sum("backlog"),
            postponed: sum("scheduled") + sum("retrying"),
            images,
        };
        let reported = progress.backlog + progress.postponed + sum("in_flight") + sum("dead");
        let missing = u64::from(files) - images..=u64::from(files) - earlier_images;
        assert!(missing.contains(&reported), "{missing:?}: {priorities:?}");
        assert!(sum("in_flight") <= MAX_IN_FLIGHT, "{priorities:?}");
        progress
    }
}

/// Checks the reported backlog until a condition holds.
async fn follow(shop: &Deployment, files: u16, name: &str, condition: impl Fn(&Progress) -> bool) {
    until(name, async || Progress::read(shop, files).await, condition).await;
}

fn count(shop: &Deployment, query: &str) -> u64 {
    let file = shop.site.connect();
    file.busy_timeout(DEADLINE).expect("a timeout");
    let count: u32 = file
        .query_row(query, [], |row| row.get(0))
        .expect("a count");
    count.into()
}

async fn has_workers(supervisor: &Running, count: u64) {
    let line = supervisor.wait_for_line("metrics    http", DEADLINE).await;
    let running = format!("stanchion_jobs_workers{{state=\"running\"}} {count}");
    let shows = async || metrics_at(&line).await.lines().any(|line| line == running);
    until(&running, shows, |is_shown| *is_shown).await;
}
