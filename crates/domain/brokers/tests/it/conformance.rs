//! The behavior that all brokers share. The test file of each broker calls [`run`].

use std::collections::BTreeSet;
use std::time::Duration;

use stanchion_brokers::{BrokerError, Endpoint, Event, Message, Receiver, Sender, Settings};
use stanchion_kernel::Clock;
use stanchion_testkit::{Broker, Direction, eventually};
use tokio::sync::Mutex;

/// Limit of every wait. It covers the timeout after which a broker gives up on a vanished receiver.
pub(crate) const DEADLINE: Duration = Duration::from_secs(90);

/// Runs all cases on a broker with the option `proxy`. `own_cases` run beside the first ones, and
/// end before the broker is disturbed.
pub(crate) async fn run(broker: &Broker, own_cases: impl Future<Output = ()>) {
    tokio::join!(
        own_cases,
        messages_arrive_with_id_body_and_time(broker),
        only_unacknowledged_messages_return(broker, "dropped", async |old| drop(old)),
        only_unacknowledged_messages_return(broker, "closed", async |old| old.close().await),
        counting_takes_no_message(broker),
    );
    a_restart_loses_nothing(broker, silence_ends_every_call(broker)).await;
}

async fn messages_arrive_with_id_body_and_time(broker: &Broker) {
    let queue = Queue::create(broker, "arrive").await;
    let clock = Clock::system();
    // RabbitMQ's timestamps have whole seconds.
    let start = clock.now().saturating_sub(Duration::from_secs(1));
    let sent = queue.send("new", 30).await;
    let mut receiver = queue.receiver().await;
    let messages = take(&mut *receiver, &sent).await;
    assert_eq!((messages.len(), bodies(&messages)), (30, sent));
    let ids: BTreeSet<_> = messages
        .iter()
        .filter_map(|message| message.id.as_ref())
        .collect();
    assert_eq!(ids.len(), 30, "each message has its own id");
    for message in &messages {
        let at = message.published_at.expect("a message has a time");
        assert!(start <= at && at <= clock.now(), "{message:?}");
    }
    let rest = within("an empty queue gives no message", receiver.receive()).await;
    assert_eq!(rest, Ok(Vec::new()));
}

async fn only_unacknowledged_messages_return(
    broker: &Broker,
    name: &str,
    end: impl AsyncFnOnce(Box<dyn Receiver>),
) {
    let queue = Queue::create(broker, name).await;
    let mut old = queue.receiver().await;
    take(&mut *old, &queue.send("acknowledged", 12).await).await;
    let open = queue.send("open", 12).await;
    let held = next_batch(&mut *old).await;
    within("the receiver ends", end(old)).await;
    // The acknowledged messages are older and have the same keys, so they would return first.
    let returned = take(&mut *queue.receiver().await, &open).await;
    assert_eq!(bodies(&returned), open, "{name}");
    for message in held {
        let is_same = |other: &Message| other.id == message.id && other.body == message.body;
        assert!(returned.iter().any(is_same), "{name}: {message:?}");
    }
}

async fn counting_takes_no_message(broker: &Broker) {
    let queue = Queue::create(broker, "count").await;
    let counter = Mutex::new(queue.receiver().await);
    let backlog = async || counter.lock().await.backlog().await.expect("a backlog");
    assert_eq!(backlog().await, 0);
    let sent = queue.send("waiting", 25).await;
    eventually("25 messages wait", DEADLINE, async || backlog().await == 25).await;
    let mut receiver = queue.receiver().await;
    take(&mut *receiver, &sent).await;
    eventually("no message waits", DEADLINE, async || backlog().await == 0).await;
}

async fn silence_ends_every_call(broker: &Broker) {
    let (idle, busy) = tokio::join!(Queue::create(broker, "idle"), Queue::create(broker, "busy"));
    let mut polling = idle.receiver().await;
    let mut holding = busy.receiver().await;
    let mut counting = idle.receiver().await;
    let mut sender = idle.sender().await;
    take(&mut *polling, &idle.send("first", 1).await).await;
    busy.send("held", 1).await;
    next_batch(&mut *holding).await;

    broker.proxy().drop_bytes(Direction::Both);
    let lost = events("lost", 2);
    let (received, acknowledged, counted, connected, sent) = tokio::join!(
        // A client can need several calls to tell a silent broker from an empty queue.
        within("`receive` fails", nonempty(&mut *polling)),
        within("`acknowledge` fails", holding.acknowledge()),
        within("`backlog` fails", counting.backlog()),
        within("connecting fails", idle.source.receiver(&idle.settings)),
        within("`send` fails", sender.send(&lost)),
    );
    let received = received.map(drop);
    let counted = counted.map(drop);
    let connected = connected.map(drop);
    let mut results = [&[received, counted, connected][..], &sent].concat();
    assert_eq!(sent.len(), 2);
    // AMQP has no response to an acknowledgement, so only the next call can fail.
    results.extend((!broker.url("").starts_with("amqp")).then_some(acknowledged));
    let is_unavailable = |result: &Result<_, _>| matches!(result, Err(BrokerError::Unavailable(_)));
    assert!(results.iter().all(is_unavailable), "{results:?}");
    broker.proxy().heal();
}

/// Runs `meanwhile` before the restart, so that the waits of both cases overlap.
async fn a_restart_loses_nothing(broker: &Broker, meanwhile: impl Future<Output = ()>) {
    let queue = Queue::create(broker, "restart").await;
    let mut old = queue.receiver().await;
    // After these deliveries, the old receiver's next tag would cover all later messages on a new
    // channel of RabbitMQ.
    take(&mut *old, &queue.send("acknowledged", 20).await).await;
    queue.send("held", 1).await;
    next_batch(&mut *old).await;
    meanwhile.await;

    let mut expected = queue.send("before", 10).await;
    broker.sigkill().await;
    broker.start_again().await;
    expected.extend(queue.send("after", 10).await);
    let _may_fail = within("the old `acknowledge` ends", old.acknowledge()).await;
    drop(old);
    take(&mut *queue.receiver().await, &expected).await;
}

/// A queue or topic, with the settings for its connections.
pub(crate) struct Queue {
    pub(crate) endpoint: Endpoint,
    /// The same with the parameters of a source.
    pub(crate) source: Endpoint,
    pub(crate) settings: Settings,
}

impl Queue {
    /// Describes the queue at `url` without connecting, and installs ring for rustls as the server
    /// does.
    pub(crate) fn at(broker: &Broker, name: &str, url: &str) -> Self {
        let _installed_already = rustls::crypto::ring::default_provider().install_default();
        let settings = Settings {
            name: name.to_owned(),
            variables: broker.variables(),
            signing_keys: Vec::new(),
            replayed_at: None,
            clock: Clock::system(),
        };
        let endpoint = Endpoint::parse(url).expect("the URL is valid");
        let source = Endpoint::parse(&broker.for_source(url)).expect("the URL is valid");
        Self {
            endpoint,
            source,
            settings,
        }
    }

    pub(crate) async fn create(broker: &Broker, name: &str) -> Self {
        let queue = Self::at(broker, name, &broker.create(name).await);
        // On RabbitMQ, the first receiver declares the queue.
        queue.receiver().await.close().await;
        queue
    }

    pub(crate) async fn receiver(&self) -> Box<dyn Receiver> {
        let receiver = self.source.receiver(&self.settings).await;
        receiver.expect("a receiver connects")
    }

    pub(crate) async fn sender(&self) -> Box<dyn Sender> {
        let sender = self.endpoint.sender(&self.settings).await;
        sender.expect("a sender connects")
    }

    /// Sends [`events`] and returns their bodies.
    pub(crate) async fn send(&self, prefix: &str, count: usize) -> BTreeSet<String> {
        let events = events(prefix, count);
        let mut sender = self.sender().await;
        for batch in events.chunks(sender.batch_size()) {
            assert_eq!(sender.send(batch).await, vec![Ok(()); batch.len()]);
        }
        events.into_iter().map(|event| event.body).collect()
    }
}

/// Returns events with different keys. The prefix is part of their ids and bodies.
pub(crate) fn events(prefix: &str, count: usize) -> Vec<Event> {
    let event = |number| Event {
        id: format!("{prefix}-{number}"),
        r#type: "product.updated".to_owned(),
        key: format!("SKU-{number}"),
        body: format!(r#"{{"{prefix}": {number}, "name": "Größe <&> 靴"}}"#),
    };
    (0..count).map(event).collect()
}

/// Receives and acknowledges until all expected bodies have arrived, and returns every message on
/// the way.
pub(crate) async fn take(receiver: &mut dyn Receiver, expected: &BTreeSet<String>) -> Vec<Message> {
    let mut messages = Vec::new();
    while !expected.is_subset(&bodies(&messages)) {
        let name = format!("{:?} arrives", (expected - &bodies(&messages)).first());
        messages.extend(within(&name, nonempty(receiver)).await.expect(&name));
        assert_eq!(receiver.acknowledge().await, Ok(()));
        assert!(
            messages.len() < 10 * expected.len() + 1_000,
            "messages repeat"
        );
    }
    messages
}

/// Waits for at least one message, and does not acknowledge it.
pub(crate) async fn next_batch(receiver: &mut dyn Receiver) -> Vec<Message> {
    let batch = within("a message arrives", nonempty(receiver)).await;
    batch.expect("a message arrives")
}

pub(crate) async fn nonempty(receiver: &mut dyn Receiver) -> Result<Vec<Message>, BrokerError> {
    loop {
        let batch = receiver.receive().await?;
        if !batch.is_empty() {
            return Ok(batch);
        }
    }
}

pub(crate) fn bodies(messages: &[Message]) -> BTreeSet<String> {
    let body = |message: &Message| String::from_utf8_lossy(&message.body).into_owned();
    messages.iter().map(body).collect()
}

pub(crate) async fn within<T>(name: &str, future: impl Future<Output = T>) -> T {
    let result = tokio::time::timeout(DEADLINE, future).await;
    result.unwrap_or_else(|_| panic!("timeout after {DEADLINE:?}: {name}"))
}
