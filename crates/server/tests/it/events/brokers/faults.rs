//! The fault suite of all brokers. Messages become jobs and events leave, while the server and the
//! broker are killed once each. Meanwhile a webhook is created, changed and deleted through that
//! server and a second one.
//!
//! `cargo xtask soak brokers` sets `STANCHION_BROKER_MESSAGES`, which gives more rounds of pauses
//! and cut connections.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use serde_json::{Value, json};
use stanchion_testkit::{Broker, Clock, Direction, hold};

use super::fixtures::{Queue, RECOVERY, has_id, is_invalid, reports, until};
use crate::deployment::Deployment;
use crate::events::managed::ALLOWED;
use crate::server::Server;
use crate::webhook::Webhook;

/// Number of messages between two disturbances.
const ROUND: u64 = 1_000;

/// Runs the suite, in which at least `failed_commits` commits fail in a row. `own_cases` end before
/// the broker is disturbed.
pub(super) async fn run(
    broker: &Broker,
    start: impl AsyncFn(&str) -> Deployment,
    failed_commits: usize,
    own_cases: impl Future<Output = ()>,
) -> Deployment {
    let count = std::env::var("STANCHION_BROKER_MESSAGES");
    let count: u64 = count.map_or(200, |text| text.parse().expect("an integer"));
    let (input, output) = tokio::join!(Queue::create(broker, "in"), Queue::create(broker, "out"));
    let url = &output.url;
    let mut outcome = Outcome::default();
    let webhook = format!("[webhooks.out]\nurl = '{url}'\ntypes = ['product.created']");
    let mut shop = start(&(ALLOWED.to_owned() + &input.source(&webhook))).await;
    let partner = Partner::create(&shop).await;
    let first = 50;
    let half = count / 2;
    let rest = count / 2 + 50;
    input.publish(0..first).await;
    outcome.create_products(&shop, count / 40).await;
    outcome.assert_jobs(&shop, first).await;
    shop.webhook(|status| status["backlog"] == 0).await;
    shop.refuse_jobs(true).await;
    input.publish(first..half).await;
    tokio::join!(own_cases, commits_fail(&shop, failed_commits));

    // The server dies with messages that it has not committed, and with events that the broker has
    // not confirmed.
    broker.proxy().drop_bytes(Direction::ToServer);
    outcome.create_products(&shop, count / 40).await;
    // The error is saved together with the cursor.
    shop.webhook(|status| status["connection"] == "failing")
        .await;
    partner.change().await;
    shop.crash().await;
    broker.proxy().heal();

    // The broker dies between a commit and its acknowledgement, and the copies arrive after their
    // jobs have ended.
    input.publish(half..rest).await;
    commits_fail(&shop, 4).await;
    broker.sigkill().await;
    shop.refuse_jobs(false).await;
    outcome.create_products(&shop, count / 40).await;
    shop.source("in", |status| status["connection"] == "failing")
        .await;
    outcome.work(&shop).await;
    broker.start_again().await;
    outcome.assert_jobs(&shop, rest).await;
    shop.webhook(|status| status["backlog"] == 0).await;

    for (round, from) in (rest..count).step_by(ROUND as usize).enumerate() {
        let numbers = from..count.min(from + ROUND);
        disturb(broker, (&shop, &input), &mut outcome, round, numbers).await;
    }
    partner.delete(&shop, &mut outcome).await;
    outcome.assert_events(&output).await;
    shop.metric(r#"outcome="duplicate""#, 1.0).await;
    shop.source("in", |status| status["backlog"] == 0).await;
    outcome.assert_jobs(&shop, count).await;
    let invalid = (0..count).filter(|number| is_invalid(*number)).count();
    shop.jobs("kind=message.invalid&state=dead", invalid).await;
    shop.metric("stanchion_jobs_publish_to_completion_seconds_count", 1.0)
        .await;
    let copies = outcome
        .completions
        .values()
        .filter(|completions| **completions > 1)
        .count();
    let events = outcome.products.len();
    eprintln!(
        "{count} messages, {invalid} dead letters, {copies} repeated jobs without an id, {events} events"
    );
    shop
}

/// A webhook of the API. The second server has no brokers, so that all messages go through the
/// server that is killed.
struct Partner {
    second: Server,
    old: Webhook,
    new: Webhook,
}

impl Partner {
    const PATH: &str = "/v1/webhooks/partner";

    async fn create(shop: &Deployment) -> Self {
        std::fs::write(shop.site.path().join("second.toml"), ALLOWED).expect("a file");
        let second = shop.command().env("STANCHION_CONFIG", "second.toml");
        let old = Webhook::start().await;
        let new = Webhook::start().await;
        let second = shop.serve(second).await;
        let input = json!({"url": old.url, "types": ["product.created"]});
        shop.put(Self::PATH, input).await;
        Self { second, old, new }
    }

    async fn change(&self) {
        self.old.respond(|_| Some(503));
        let input = json!({"url": self.new.url, "types": ["product.*"], "window": 2});
        self.second.put(Self::PATH, input).await;
    }

    /// Checks that every product has reached one of the URLs, and that none does after the
    /// deletion.
    async fn delete(self, shop: &Deployment, outcome: &mut Outcome) {
        let missing = async || {
            let mut missing = outcome.products.clone();
            for event in [self.old.accepted(), self.new.accepted()].concat() {
                missing.remove(event["subject"].as_str().expect("a subject"));
            }
            missing
        };
        until("the webhook has lost events", missing, BTreeSet::is_empty).await;
        self.second
            .until(Self::PATH, |status| status["backlog"] == 0)
            .await;
        shop.delete(Self::PATH).await;
        assert_eq!(self.second.get("/v1/webhooks").await["items"], json!([]));
        let requests = self.new.requests().len();
        outcome.create_products(shop, 1).await;
        hold("a deleted webhook gets nothing", Duration::from_secs(1)).await;
        assert_eq!(self.new.requests().len(), requests);
    }
}

async fn commits_fail(shop: &Deployment, count: usize) {
    let mut times = BTreeSet::new();
    shop.source("in", |status| {
        let time = status["last_error"]["time"].to_string();
        times.extend(reports(status, "cannot enqueue").then_some(time));
        times.len() >= count
    })
    .await;
}

/// Lets messages and events pile up, and injects a fault when they start to move.
async fn disturb(
    broker: &Broker,
    (shop, input): (&Deployment, &Queue),
    outcome: &mut Outcome,
    round: usize,
    numbers: Range<u64>,
) {
    let run = async |enabled| {
        shop.set_switch("webhook.out", enabled).await;
        shop.set_switch("source.in", enabled).await;
    };
    let enqueued = shop.metric(r#"outcome="enqueued""#, 0.0).await;
    run(false).await;
    input.publish(numbers.clone()).await;
    outcome
        .create_products(shop, (numbers.end - numbers.start) / 10)
        .await;
    run(true).await;
    shop.metric(r#"outcome="enqueued""#, enqueued + 1.0).await;
    // The last duration is longer than the timeouts of all clients.
    let duration = Duration::from_secs([1, 3, 1, 16][round % 4]);
    match round % 3 {
        0 => {
            broker.pause().await;
            hold("the broker is paused", duration).await;
            broker.resume().await;
        }
        1 => {
            broker.proxy().cut();
            hold("the connections are cut", duration).await;
            broker.proxy().heal();
        }
        _ => {
            run(false).await;
            hold("the switches are off", duration).await;
            run(true).await;
        }
    }
    outcome.assert_jobs(shop, numbers.end).await;
}

/// What the worker has done, and what the subscriber must get.
#[derive(Default)]
pub(super) struct Outcome {
    /// Number of completed jobs for each message.
    completions: BTreeMap<u64, u32>,
    products: BTreeSet<String>,
}

impl Outcome {
    async fn create_products(&mut self, shop: &Deployment, count: u64) {
        for _ in 0..count {
            let sku = format!("P-{}", self.products.len());
            self.products.insert(shop.product(&sku).await);
        }
    }

    async fn work(&mut self, shop: &Deployment) {
        for number in shop.work().await {
            let completions = self.completions.entry(number).or_default();
            *completions += 1;
            assert!(
                *completions == 1 || !has_id(number),
                "message {number} has run twice"
            );
        }
    }

    /// Works until each valid message below `count` has run. Those with an id must run once.
    pub(super) async fn assert_jobs(&mut self, shop: &Deployment, count: u64) {
        let missing = async || {
            self.work(shop).await;
            (0..count).find(|number| !is_invalid(*number) && !self.completions.contains_key(number))
        };
        until("a message is lost", missing, Option::is_none).await;
    }

    async fn assert_events(&self, output: &Queue) {
        let mut missing = self.products.clone();
        let clock = Clock::system();
        let mut receiver = output.receiver().await;
        let end = clock.monotonic() + RECOVERY;
        while !missing.is_empty() {
            assert!(clock.monotonic() < end, "{} events are lost", missing.len());
            for message in receiver.receive().await.expect("events") {
                let event: Value = serde_json::from_slice(&message.body).expect("JSON");
                missing.remove(event["subject"].as_str().expect("a subject"));
            }
            receiver.acknowledge().await.expect("an acknowledgement");
        }
    }
}
