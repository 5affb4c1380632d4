//! A source on one broker: latency, intake rate and two crashes.

use std::time::Duration;

use anyhow::{Result, ensure};
use stanchion_brokers::{Endpoint, Event, Sender, Settings};
use stanchion_testkit::{Broker, BrokerKind, BrokerOptions, hold};

use super::shop::{Shop, job};
use super::{Bench, DEADLINE, SAMPLES};
use crate::database::Database;
use crate::load::number;

const SWITCH: &str = "source.lab";
const CONNECTED: &str = r#"stanchion_source_connected{source="lab"}"#;
const ENQUEUED: &str = r#"stanchion_source_messages_total{source="lab",outcome="enqueued"}"#;
const DUPLICATE: &str = r#"stanchion_source_messages_total{source="lab",outcome="duplicate"}"#;

struct Source<'a> {
    shop: Shop<'a>,
    broker: &'a Broker,
    endpoint: Endpoint,
    /// Number of messages so far.
    published: u64,
}

#[derive(Clone, Copy)]
enum Crash {
    Broker,
    Server,
}

pub(super) async fn measure(
    bench: &Bench,
    name: &str,
    kind: BrokerKind,
    bulk_rate: f64,
) -> Result<()> {
    let messages = bench.messages;
    let broker = Broker::start(kind, BrokerOptions::default()).await;
    let url = broker.create("lab").await;
    let source_url = broker.for_source(&url);
    let variables = vec![
        ("STANCHION_SOURCES__LAB__URL", source_url.as_str()),
        ("STANCHION_SOURCES__LAB__QUEUE", "lab"),
        ("STANCHION_SOURCES__LAB__KINDS", "order.export"),
    ];
    let mut source = Source {
        shop: Shop::start(bench, Database::Postgresql, variables).await?,
        broker: &broker,
        endpoint: Endpoint::parse(&url)?,
        published: SAMPLES,
    };
    // On RabbitMQ, the source creates the queue.
    source.shop.reach(CONNECTED, 1.0).await?;

    let mut sender = source.sender().await?;
    let publish = async |number| send(&mut *sender, &[number]).await;
    let claim = async |_| source.shop.claim().await;
    let what = format!("{name}, publishing to job start");
    bench.latencies(&what, true, publish, claim).await?;

    let _warm_up = source.intake(messages / 10).await?;
    let rate = source.intake(messages).await?;
    let what = format!("{name}, intake");
    let ratio = rate / bulk_rate;
    let beside = format!("{ratio:.2} × {bulk_rate:.0}/s of bulk requests");
    bench.row(&what, format!("{rate:.0}/s"), beside, None);

    // The server is the last, because `ENQUEUED` equals `published` only until its restart.
    for (crash, victim) in [(Crash::Broker, "broker"), (Crash::Server, "server")] {
        let (seconds, redeliveries) = source.crash(crash, messages / 4).await?;
        let what = format!("{name}, recovery from a {victim} crash");
        let jobs = source.published;
        let beside = format!("{redeliveries} redeliveries; exactly {jobs} jobs");
        bench.row(&what, format!("{seconds:.1} s"), beside, None);
    }
    Ok(())
}

impl Source<'_> {
    async fn sender(&self) -> Result<Box<dyn Sender>> {
        let settings = Settings {
            name: "producer".to_owned(),
            variables: self.broker.variables(),
            signing_keys: Vec::new(),
            replayed_at: None,
            clock: self.shop.bench.clock.clone(),
        };
        Ok(self.endpoint.sender(&settings).await?)
    }

    /// Pauses the source and publishes messages.
    async fn fill(&mut self, messages: u64) -> Result<()> {
        self.shop.set_switch(SWITCH, false).await?;
        hold("the source leaves", Duration::from_millis(300)).await;
        let mut sender = self.sender().await?;
        let numbers: Vec<_> = (self.published..self.published + messages).collect();
        for batch in numbers.chunks(sender.batch_size()) {
            send(&mut *sender, batch).await?;
        }
        self.published += messages;
        Ok(())
    }

    /// Returns the rate at which waiting messages become jobs.
    async fn intake(&mut self, messages: u64) -> Result<f64> {
        self.fill(messages).await?;
        self.shop.drain(SWITCH, ENQUEUED, self.published).await
    }

    /// Kills a process during an intake, and returns the seconds until the next job and the number
    /// of redeliveries. Fails unless each message has become exactly one job.
    async fn crash(&mut self, crash: Crash, messages: u64) -> Result<(f64, f64)> {
        let bench = self.shop.bench;
        let kill_at = number(self.published + messages / 5);
        self.fill(messages).await?;
        let [mut known] = self.shop.server.metrics([DUPLICATE]).await;
        self.shop.set_switch(SWITCH, true).await?;
        let mut enqueued = self.shop.reach(ENQUEUED, kill_at).await?;
        let total = number(self.published);
        let killed_at = bench.clock.monotonic();
        ensure!(enqueued < total, "the kill is late; raise --messages");
        let mut start = killed_at;
        match crash {
            Crash::Broker => {
                self.broker.sigkill().await;
                self.broker.start_again().await;
                start = bench.clock.monotonic();
                [enqueued] = self.shop.server.metrics([ENQUEUED]).await;
            }
            Crash::Server => {
                self.shop.crash().await?;
                enqueued = 0.0;
                known = 0.0;
            }
        }
        self.shop.reach(ENQUEUED, total.min(enqueued + 1.0)).await?;
        let seconds = bench.seconds_since(start);
        self.settle(killed_at).await?;
        let [duplicates] = self.shop.server.metrics([DUPLICATE]).await;
        Ok((seconds, duplicates - known))
    }

    /// Waits for all jobs and for late redeliveries, and checks the number of jobs.
    async fn settle(&self, killed_at: Duration) -> Result<()> {
        let since_kill = || self.shop.bench.clock.monotonic() - killed_at;
        while self.shop.jobs().await? < self.published && since_kill() < DEADLINE {
            hold("the intake continues", Duration::from_millis(250)).await;
        }
        hold("a redelivery can come last", Duration::from_secs(1)).await;
        let jobs = self.shop.jobs().await?;
        let messages = self.published;
        ensure!(jobs == messages, "{jobs} jobs for {messages} messages");
        Ok(())
    }
}

/// Publishes the jobs with these numbers, and waits for the confirms.
async fn send(sender: &mut dyn Sender, numbers: &[u64]) -> Result<()> {
    let event = |&number: &u64| Event {
        id: number.to_string(),
        r#type: "lab".to_owned(),
        key: number.to_string(),
        body: job(number).to_string(),
    };
    let events: Vec<_> = numbers.iter().map(event).collect();
    let confirms = sender.send(&events).await;
    Ok(confirms.into_iter().collect::<Result<_, _>>()?)
}
