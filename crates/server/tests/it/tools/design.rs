//! The code in the chapters of `docs/design`. For each chapter, a script in `design/` extracts the
//! code blocks and runs them.

use std::time::Duration;

use serde_json::json;
use stanchion_jobs::{Policy, autoscale};
use stanchion_testkit::{Postgres, Process, Redis, RedisOptions, in_repository};

use crate::alerts::read;
use crate::process::succeed;

fn script(name: &str) -> Process {
    let path = in_repository("crates/server/tests/it/tools/design").join(name);
    Process::new("python").arg("-B").arg(path)
}

/// Starts Redis with the settings in a block of the chapter on caching.
async fn redis_with(block: &str) -> Redis {
    let chapter = read("docs/design/cache.md");
    let (_, rest) = chapter
        .split_once(&format!("<!-- tested: {block} -->\n```conf\n"))
        .expect("the chapter has this block");
    let lines = rest.lines().take_while(|line| *line != "```");
    let settings = lines
        .filter_map(|line| line.split_once(' '))
        .map(|(name, value)| (name.to_owned(), value.to_owned()));
    Redis::start(RedisOptions {
        cluster: block == "cluster.conf",
        settings: settings.collect(),
        ..RedisOptions::default()
    })
    .await
}

#[tokio::test]
#[ignore = "needs Redis and Python"]
async fn the_lua_sketch_admits_exactly_its_burst_to_concurrent_clients() {
    let redis = Redis::start(RedisOptions::default()).await;
    succeed(script("rate_limiter.py").env("REDIS_URL", redis.url())).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL, Python and promtool"]
async fn the_image_worker_has_one_effect_and_the_formulas_are_those_of_the_queue() {
    let database = Postgres::shared().await.empty_database().await;
    let backoff = Policy::default().backoff;
    let longest_pauses: Vec<f64> = (0..15)
        .map(|earlier_failures| backoff.pause(earlier_failures, u64::MAX).as_secs_f64())
        .collect();
    let demands = [(20.0, 0.5, 0), (20.0, 0.5, 1_200), (0.3, 7.0, 45)].map(|load| {
        let need = autoscale::need(load.0, load.1, load.2, Duration::from_mins(1));
        json!([load, need])
    });
    let script = script("jobs.py")
        .env("DATABASE_URL", database.url())
        .env("LONGEST_PAUSES", json!(longest_pauses).to_string())
        .env("DEMANDS", json!(demands).to_string());
    succeed(script).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL, Redis and Python"]
async fn the_cache_policies_and_the_settings_of_redis_behave_as_described() {
    let database = Postgres::shared().await.empty_database().await;
    let cache = redis_with("cache.conf").await;
    let durable = redis_with("durable.conf").await;
    let cluster = redis_with("cluster.conf").await;
    let script = script("cache.py")
        .env("DATABASE_URL", database.url())
        .env("REDIS_URL", cache.url())
        .env("DURABLE_URL", durable.url())
        .env("CLUSTER_URL", cluster.url());
    succeed(script).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL, Python and Java"]
async fn the_locking_examples_lose_no_update_unless_their_protection_is_removed() {
    let database = Postgres::shared().await.empty_database().await;
    let jar = std::env::var("STANCHION_JDBC_JAR")
        .expect("`cargo xtask test --all -p stanchion` installs the driver");
    let script = script("locking.py")
        .env("DATABASE_URL", database.url())
        .env("STANCHION_JDBC_JAR", jar);
    succeed(script).await;
}
