//! The database alone: jobs that arrive over HTTP.

use std::ops::Range;

use anyhow::{Result, ensure};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use serde_json::{Value, json};

use super::shop::{Shop, job};
use super::{Bench, SAMPLES};
use crate::database::Database;
use crate::load::number;

/// Returns the highest rate of bulk requests.
pub(super) async fn measure(bench: &Bench) -> Result<f64> {
    let mut shop = Shop::start(bench, Database::Postgresql, Vec::new()).await?;
    let enqueue = async |number| shop.post("/v1/jobs", &input(number, true)).await;
    let claim = async |_| shop.claim().await;
    let what = "Database alone, `POST /v1/jobs` to job start";
    bench.latencies(what, false, enqueue, claim).await?;

    let killed_at = bench.clock.monotonic();
    shop.crash().await?;
    shop.post("/v1/jobs", &input(SAMPLES, true)).await?;
    let measured = format!("{:.1} s", bench.seconds_since(killed_at));
    let what = "Database alone, recovery from a server crash";
    bench.row(what, measured, "clients must retry".to_owned(), None);
    drop(shop);

    let mut highest = 0.0;
    let warm_up = bench.messages / 10;
    for (is_unique, with) in [(false, "without"), (true, "with")] {
        let mut best = 0.0;
        let mut all = Vec::new();
        for clients in [1, 2, 4] {
            let shop = Shop::start(bench, Database::Postgresql, Vec::new()).await?;
            bulk(&shop, 0..warm_up, is_unique, clients).await?;
            let rate = bulk(&shop, warm_up..warm_up + bench.messages, is_unique, clients).await?;
            all.push(format!("{rate:.0}/s with {clients}"));
            best = rate.max(best);
        }
        let what = format!("Database alone, `POST /v1/jobs/bulk` {with} `unique`");
        let beside = all.join(", ") + " clients";
        bench.row(&what, format!("{best:.0}/s"), beside, None);
        highest = best.max(highest);
    }
    Ok(highest)
}

/// Enqueues the jobs with these numbers in requests of the largest size, and returns the rate.
async fn bulk(shop: &Shop<'_>, range: Range<u64>, is_unique: bool, clients: usize) -> Result<f64> {
    let jobs: Vec<_> = range
        .clone()
        .map(|number| input(number, is_unique))
        .collect();
    let body = |jobs| json!({ "jobs": jobs }).to_string();
    let bodies: Vec<_> = jobs.chunks(1_000).map(body).collect();
    let calls = stream::iter(&bodies).map(|body| shop.call("POST", "/v1/jobs/bulk", body));
    let start = shop.bench.clock.monotonic();
    let _responses: Vec<_> = calls.buffer_unordered(clients).try_collect().await?;
    let rate = number(range.end - range.start) / shop.bench.seconds_since(start);
    ensure!(shop.jobs().await? == range.end, "bulk jobs are missing");
    Ok(rate)
}

fn input(number: u64, is_unique: bool) -> Value {
    let mut job = job(number);
    job["queue"] = "lab".into();
    if is_unique {
        job["unique"] = json!({"key": number.to_string(), "scope": "remembered"});
    }
    job
}
