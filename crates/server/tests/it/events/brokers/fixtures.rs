//! A producer and a consumer, and what the broker tests do with a [`Deployment`].

use std::ops::Range;
use std::time::Duration;

use serde_json::{Value, json};
use stanchion_brokers::{Endpoint, Event, Receiver, Settings};
use stanchion_testkit::{Broker, Clock};
use tokio::time::{MissedTickBehavior, interval};

use crate::deployment::Deployment;
use crate::process::DEADLINE;

/// Limit of a wait. A webhook backs off for as long as its broker was away, and a restart can take
/// a minute on a busy machine.
pub(super) const RECOVERY: Duration = Duration::from_secs(120);

/// Repeats `read` until its result fulfills a condition. Unlike `eventually`, it costs little CPU
/// time in a long wait, and shows the last result.
pub(super) async fn until<T: std::fmt::Debug>(
    name: &str,
    mut read: impl AsyncFnMut() -> T,
    mut condition: impl FnMut(&T) -> bool,
) -> T {
    let clock = Clock::system();
    let mut ticks = interval(Duration::from_millis(200));
    let end = clock.monotonic() + RECOVERY;
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let last = read().await;
        if condition(&last) {
            return last;
        }
        assert!(clock.monotonic() < end, "timeout: {name}: {last:?}");
    }
}

pub(super) fn is_invalid(number: u64) -> bool {
    number % 100 == 42
}

/// Whether the producer gives a message an id. Without one, it still gets an id from SQS and Kafka.
pub(super) fn has_id(number: u64) -> bool {
    number % 10 != 9
}

/// Whether the last error of a source or webhook contains `text`.
pub(super) fn reports(status: &Value, text: &str) -> bool {
    status["last_error"]["message"].to_string().contains(text)
}

/// A queue or topic.
pub(super) struct Queue {
    pub(super) url: String,
    source_url: String,
    endpoint: Endpoint,
    settings: Settings,
}

impl Queue {
    pub(super) async fn create(broker: &Broker, name: &str) -> Self {
        let _installed_already = rustls::crypto::ring::default_provider().install_default();
        let url = broker.create(name).await;
        let queue = Self {
            endpoint: Endpoint::parse(&url).expect("a URL"),
            source_url: broker.for_source(&url),
            url,
            // On Kafka, this name shares the consumer group, and so the backlog, with the source.
            settings: Settings {
                name: name.to_owned(),
                variables: broker.variables(),
                signing_keys: Vec::new(),
                replayed_at: None,
                clock: Clock::system(),
            },
        };
        // On RabbitMQ, the first receiver declares the queue.
        queue.receiver().await.close().await;
        queue
    }

    /// Returns the section of a source with the name of this queue, followed by `more`.
    pub(super) fn source(&self, more: &str) -> String {
        let name = &self.settings.name;
        let url = &self.source_url;
        format!("[sources.{name}]\nurl = '{url}'\nqueue = 'work'\nkinds = ['count']\n{more}\n")
    }

    pub(super) async fn receiver(&self) -> Box<dyn Receiver> {
        let endpoint = Endpoint::parse(&self.source_url).expect("a URL");
        let receiver = endpoint.receiver(&self.settings).await;
        receiver.expect("a receiver")
    }

    pub(super) async fn has_backlog(&self, count: u64) {
        let mut receiver = self.receiver().await;
        let backlog = async || receiver.backlog().await.expect("a backlog");
        until("the backlog", backlog, |backlog| *backlog == count).await;
    }

    /// Sends jobs whose `args` are these numbers. Even numbers have an id in the body too.
    pub(super) async fn publish(&self, numbers: Range<u64>) {
        let message = |number| {
            let id = has_id(number).then_some(number);
            let job = json!({"kind": "count", "args": number, "id": id.filter(|id| id % 2 == 0)});
            let body = if is_invalid(number) {
                json!(number)
            } else {
                job
            };
            (id, body.to_string())
        };
        self.send(numbers.map(message)).await;
    }

    /// Sends bodies with their ids.
    pub(super) async fn send(&self, messages: impl IntoIterator<Item = (Option<u64>, String)>) {
        let event = |(key, (id, body)): (usize, (Option<u64>, _))| Event {
            id: id.map(|id| id.to_string()).unwrap_or_default(),
            r#type: "test".to_owned(),
            key: key.to_string(),
            body,
        };
        let events: Vec<_> = messages.into_iter().enumerate().map(event).collect();
        let mut sender = self
            .endpoint
            .sender(&self.settings)
            .await
            .expect("a sender");
        // A broker that has just started can be too slow for larger batches.
        for batch in events.chunks(if events.len() > 100 { 80 } else { 20 }) {
            assert_eq!(sender.send(batch).await, vec![Ok(()); batch.len()]);
        }
    }
}

impl Deployment {
    /// Waits until the source `name` fulfills a condition.
    pub(super) async fn source(&self, name: &str, condition: impl FnMut(&Value) -> bool) -> Value {
        let read = async || {
            let mut all = self.items("/v1/sources").await.into_iter();
            all.find(|source| source["name"] == name)
                .expect("the source")
        };
        until("the source", read, condition).await
    }

    /// Waits until the first webhook fulfills a condition.
    pub(super) async fn webhook(&self, condition: impl FnMut(&Value) -> bool) -> Value {
        let read = async || self.items("/v1/webhooks").await.remove(0);
        until("the webhook", read, condition).await
    }

    /// Waits until a filter matches `count` jobs, and returns them.
    pub(super) async fn jobs(&self, filter: &str, count: usize) -> Vec<Value> {
        let path = format!("/v1/jobs?limit=200&{filter}");
        until(
            &path,
            async || self.items(&path).await,
            |items| items.len() == count,
        )
        .await
    }

    pub(super) async fn items(&self, path: &str) -> Vec<Value> {
        serde_json::from_value(self.get(path).await["items"].take()).expect("items")
    }

    /// Waits until the first metric whose line contains `series` has at least this value, and
    /// returns the value.
    pub(super) async fn metric(&self, series: &str, least: f64) -> f64 {
        let read = async || {
            let text = self.server.scrape().await;
            let mut lines = text.lines().filter(|line| !line.starts_with('#'));
            let line = lines.find(|line| line.contains(series))?;
            line.rsplit(' ').next()?.parse().ok()
        };
        let value = until(series, read, |value| *value >= Some(least)).await;
        value.expect("a value")
    }

    /// Completes all due jobs as a remote worker, and returns their numbers.
    pub(super) async fn work(&self) -> Vec<u64> {
        let mut numbers = Vec::new();
        loop {
            let claim = json!({"worker": "test", "max": 100, "lease_seconds": 600});
            let claimed = self.post("/v1/queues/work/claim", claim).await;
            let jobs = claimed["jobs"].as_array().expect("jobs");
            if jobs.is_empty() {
                return numbers;
            }
            let fence = |job: &Value| json!({"id": job["id"], "attempt": 1, "lease": job["lease"]});
            let fences = json!({"jobs": jobs.iter().map(fence).collect::<Vec<_>>()});
            let results = self.post("/v1/jobs/complete", fences).await;
            assert!(!results.to_string().contains("problem"), "{results}");
            numbers.extend(jobs.iter().filter_map(|job| job["args"].as_u64()));
        }
    }

    /// Makes every commit of a source fail, or ends that. Other writes still succeed, so a webhook
    /// can save its cursor.
    pub(super) async fn refuse_jobs(&self, refuses: bool) {
        let (postgres, sqlite) = if refuses {
            (
                "ALTER TABLE stanchion_jobs.uniques ADD CONSTRAINT refuse CHECK (false) NOT VALID",
                "CREATE TRIGGER refuse BEFORE INSERT ON stanchion_jobs_uniques BEGIN SELECT RAISE(ABORT, 'refused'); END",
            )
        } else {
            (
                "ALTER TABLE stanchion_jobs.uniques DROP CONSTRAINT refuse",
                "DROP TRIGGER refuse",
            )
        };
        if !self.site.is_sqlite() {
            self.site.execute(postgres).await;
            return;
        }
        let file = self.site.connect();
        file.busy_timeout(DEADLINE).expect("a timeout");
        let transaction = format!("BEGIN IMMEDIATE; {sqlite}; COMMIT");
        file.execute_batch(&transaction).expect("a commit");
    }
}
