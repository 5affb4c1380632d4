//! RabbitMQ: the conformance suite, and the cases of this broker only.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

use std::time::Duration;

use lapin::options::QueueDeclareOptions;
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, Channel, Connection};
use stanchion_brokers::BrokerError::{self, Config, Unavailable, Unroutable};
use stanchion_brokers::{CONTENT_TYPE, Endpoint};
use stanchion_kernel::Timestamp;
use stanchion_testkit::{Broker, BrokerKind, BrokerOptions, Direction, eventually, hold};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use crate::conformance::{self, Queue, events, next_batch, take};

const DEADLINE: Duration = Duration::from_secs(60);
const ADD_READER: &str = r#"rabbit_auth_backend_internal:add_user(<<"reader">>, <<"secret">>, <<"test">>),
    rabbit_auth_backend_internal:set_permissions(<<"reader">>, <<"/">>, <<"^$">>, <<"^$">>, <<".*">>, <<"test">>)."#;
const RAISE_ALARM: &str = "rabbit_alarm:set_alarm({{resource_limit, memory, node()}, []}).";

#[test]
fn invalid_amqp_urls_are_refused() {
    let long = format!("={:0251}", 0);
    for rest in [
        "",
        "s=a",
        "=a&queue=b",
        "=a&exchange=b",
        "=a&ca_file=b",
        "=a&create=yes",
        &long,
    ] {
        let endpoint = Endpoint::parse(&format!("amqp://host?queue{rest}"));
        assert_fails(endpoint, Config, "invalid");
    }
    let unescaped = Endpoint::parse("amqp://guest:12/34@host?queue=a");
    assert_fails(unescaped, Config, "percent-encode");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs RabbitMQ"]
async fn rabbitmq_loses_nothing_and_reports_every_fault() {
    let broker = &start(false).await;
    let metrics = tokio::runtime::Handle::current().metrics();
    let tasks = metrics.num_alive_tasks();
    let own_cases = async {
        tokio::join!(
            an_existing_queue_is_used_as_it_is(broker),
            a_missing_queue_is_left_to_its_owner(broker),
            missing_things_are_errors(broker),
            unparsable_properties_block_nothing(broker),
            async { assert_eq!(dead_letters_after_failures(broker, 30).await, 0) },
            async { assert_eq!(dead_letters_after_failures(broker, 1).await, 1) },
            only_the_refused_events_of_a_batch_fail(broker),
            large_messages_wait_outside_of_our_memory(broker),
        );
    };
    conformance::run(broker, own_cases).await;
    an_alarm_stops_only_senders(broker).await;
    // One task owns each socket, and another lives as long as lapin's thread. The wait is shorter
    // than a heartbeat timeout.
    let have_ended = async || metrics.num_alive_tasks() <= tasks;
    eventually("all connections end", Duration::from_secs(8), have_ended).await;
}

#[tokio::test]
#[ignore = "needs RabbitMQ"]
async fn slow_rabbitmq_checks_the_certificate_and_the_password() {
    let broker = &start(true).await;
    let queue = Queue::create(broker, "tls").await;
    let url = broker.url("tls");
    take(&mut *queue.receiver().await, &queue.send("a", 3).await).await;
    let (public, _) = url.split_once("&ca_file").unwrap();
    assert_refused(broker, public, "invalid peer certificate").await;
    assert_refused(broker, &url.replace("%40", "x"), "the password").await;
    assert_refused(broker, &format!("{url}.missing"), "a PEM file").await;
}

async fn an_existing_queue_is_used_as_it_is(broker: &Broker) {
    broker.tool(["eval", ADD_READER]).await;
    let url = |name| broker.url(name).replace("guest:guest", "reader:secret");
    assert_refused(
        broker,
        &broker.for_source(&url("absent")),
        "create the queue `absent`",
    )
    .await;
    let admin = Admin::connect(broker.port()).await;
    admin.declare("classic", table("x-max-length", 9)).await;
    let queue = Queue::at(broker, "classic", &url("classic"));
    let mut reader = queue.receiver().await;
    let plain = BasicProperties::default().with_timestamp(7);
    admin.publish("classic", b"a", plain.clone()).await;
    let first = next_batch(&mut *reader).await.remove(0);
    assert_eq!(first.id, None);
    assert_eq!(first.published_at, Some(Timestamp::from_micros(7_000_000)));

    let mut headers = table("timestamp_in_ms", 1_234);
    headers.insert("traceparent".into(), AMQPValue::LongString("00-a".into()));
    let traced = plain.with_headers(headers);
    admin.publish("classic", b"b", traced).await;
    let second = next_batch(&mut *reader).await.remove(0);
    assert_eq!(second.traceparent.as_deref(), Some("00-a"));
    assert_eq!(second.published_at, Some(Timestamp::from_micros(1_234_000)));
    // This covers only the second message.
    reader.acknowledge().await.unwrap();
    reader.close().await;
    assert_eq!(next_batch(&mut *queue.receiver().await).await, [first]);
    let mut results = queue.sender().await.send(&events("a", 1)).await;
    assert_fails(results.remove(0), Config, "may write");
}

async fn a_missing_queue_is_left_to_its_owner(broker: &Broker) {
    let queue = Queue::at(broker, "owned", &broker.url("owned"));
    let early = queue.endpoint.receiver(&queue.settings).await;
    assert_fails(early, Config, "add `create=true`");
    let owner = Admin::connect(broker.port()).await;
    owner.declare("owned", table("x-max-priority", 5)).await;
    let mut receiver = queue.endpoint.receiver(&queue.settings).await.unwrap();
    take(&mut *receiver, &queue.send("a", 1).await).await;
    let sender = queue.source.sender(&queue.settings).await;
    assert_fails(sender, Config, "only for sources");
}

async fn missing_things_are_errors(broker: &Broker) {
    let url = broker.url("gone");
    assert_refused(broker, &url.replace("/?", "/x?"), "vhost x not found").await;
    assert_refused(broker, &url.replace(":guest", ":x"), "the password").await;
    for kind in ["queue", "exchange"] {
        let Queue {
            endpoint, settings, ..
        } = Queue::at(broker, "gone", &url.replace("queue", kind));
        let text = format!("{kind} `gone`");
        assert_fails(endpoint.sender(&settings).await, Config, &text);
    }
    let queue = Queue::create(broker, "gone").await;
    let mut receiver = queue.receiver().await;
    take(&mut *receiver, &queue.send("a", 1).await).await;
    let Admin(admin) = Admin::connect(broker.port()).await;
    let deleted = admin.queue_delete("gone".into(), <_>::default());
    deleted.await.unwrap();
    assert_fails(receiver.receive().await, Unavailable, "deleted");
}

async fn unparsable_properties_block_nothing(broker: &Broker) {
    // The producer's bytes pass a relay that turns `~~~~` into invalid UTF-8.
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let server = TcpStream::connect(("127.0.0.1", broker.port())).await;
    tokio::spawn(async move {
        let (mut from_client, mut to_client) = listener.accept().await.unwrap().0.into_split();
        let (mut from_server, mut to_server) = server.unwrap().into_split();
        tokio::spawn(async move { tokio::io::copy(&mut from_server, &mut to_client).await });
        let mut bytes = Vec::with_capacity(1 << 16);
        while let Ok(1..) = from_client.read_buf(&mut bytes).await {
            while let Some(at) = bytes.windows(4).position(|window| window == b"~~~~") {
                bytes[at] = 0xFF;
            }
            to_server.write_all(&bytes).await.unwrap();
            bytes.clear();
        }
    });
    let producer = Admin::connect(port).await;
    let mut receiver = Queue::create(broker, "binary").await.receiver().await;
    producer.bind("binary", "amq.fanout", "").await;
    let good = BasicProperties::default().with_content_type("a".into());
    let good = good.with_priority(1).with_message_id("id".into());
    for (key, properties, id) in [
        ("", good.clone().with_correlation_id("~~~~".into()), "id"),
        ("", good.clone().with_headers(table("~~~~", 1)), "id"),
        ("", good.clone().with_message_id("~~~~".into()), "none"),
        ("~~~~", good, "id"),
    ] {
        producer.route("amq.fanout", key, b"a", properties).await;
        let message = next_batch(&mut *receiver).await.remove(0);
        assert_eq!(message.id.as_deref().unwrap_or("none"), id);
        assert_eq!(message.body, "a");
    }
}

/// Sends `count` messages, lets up to 25 receivers fail in a row, and returns the number of dead
/// letters.
async fn dead_letters_after_failures(broker: &Broker, count: usize) -> usize {
    let name = format!("failing{count}");
    let dead = format!("failing{count}.dead");
    let queue = Queue::create(broker, &name).await;
    let admin = Admin::connect(broker.port()).await;
    queue.send("a", count).await;
    let are_back = async || admin.count(&name).await + admin.count(&dead).await == count;
    for _ in 0..25 {
        if admin.count(&dead).await == 0 {
            next_batch(&mut *queue.receiver().await).await;
            eventually("all messages are back", DEADLINE, are_back).await;
        }
    }
    admin.count(&dead).await
}

async fn only_the_refused_events_of_a_batch_fail(broker: &Broker) {
    let admin = Admin::connect(broker.port()).await;
    let mut full = table("x-max-length", 0);
    let overflow = "reject-publish".into();
    full.insert("x-overflow".into(), AMQPValue::LongString(overflow));
    for (name, arguments) in [("open", FieldTable::default()), ("full", full)] {
        admin.declare(name, arguments).await;
        admin.bind(name, "amq.topic", name).await;
    }
    let url = broker.url("amq.topic").replace("queue", "exchange");
    let mut sender = Queue::at(broker, "mixed", &url).sender().await;
    let mut events = events("a", 240);
    for (index, event) in events.iter_mut().enumerate() {
        event.r#type = ["open", "lost", "full"][index % 3].to_owned();
    }
    let results = [sender.send(&events).await, sender.send(&events).await].concat();
    assert_eq!(results.len(), 480);
    for results in results.chunks(3) {
        assert_eq!(results[0], Ok(()));
        assert_fails(results[1].clone(), Unroutable, "not routed to any queue");
        assert_fails(results[2].clone(), Unavailable, "is full");
    }
    let sent = admin.0.basic_get("open".into(), <_>::default()).await;
    let sent = sent.unwrap().unwrap().delivery.properties;
    assert_eq!(sent.delivery_mode(), &Some(2));
    assert_eq!(sent.content_type(), &Some(CONTENT_TYPE.into()));
    assert_eq!(sent.kind(), &Some("open".into()));
}

async fn large_messages_wait_outside_of_our_memory(broker: &Broker) {
    let admin = Admin::connect(broker.port()).await;
    admin.declare("large", FieldTable::default()).await;
    let queue = Queue::create(broker, "large").await;
    let mut receiver = queue.receiver().await;
    take(&mut *receiver, &queue.send("small", 1).await).await;
    for body in [b'a', b'b', b'c'].map(|byte| vec![byte; 11 << 20]) {
        admin.publish("large", &body, <_>::default()).await;
    }
    let have_left = async || broker.proxy().delivered_bytes(Direction::ToClient) > 22 << 20;
    eventually("two messages have left", DEADLINE, have_left).await;
    hold("a slow commit", Duration::from_secs(2)).await;
    assert_eq!(receiver.backlog().await, Ok(0));
    let mut count = next_batch(&mut *receiver).await.len();
    assert!(count < 3);
    while count < 3 {
        count += next_batch(&mut *receiver).await.len();
    }
}

async fn an_alarm_stops_only_senders(broker: &Broker) {
    let queue = Queue::create(broker, "alarm").await;
    let sent = queue.send("a", 5).await;
    broker.tool(["eval", RAISE_ALARM]).await;
    let mut results = queue.sender().await.send(&events("b", 1)).await;
    assert_fails(results.remove(0), Unavailable, "blocks publishers");
    take(&mut *queue.receiver().await, &sent).await;
}

async fn start(tls: bool) -> Broker {
    Broker::start(BrokerKind::RabbitMq, BrokerOptions { tls, proxy: true }).await
}

#[track_caller]
fn assert_fails<T>(result: Result<T, BrokerError>, kind: fn(String) -> BrokerError, text: &str) {
    let error = result.err().expect(text);
    assert_eq!(error, kind(error.to_string()));
    assert!(error.to_string().contains(text), "{error}");
}

async fn assert_refused(broker: &Broker, url: &str, text: &str) {
    let settings = Queue::at(broker, "refused", &broker.url("refused")).settings;
    let endpoint = Endpoint::parse(url).unwrap();
    assert_fails(endpoint.receiver(&settings).await, Config, text);
}

fn table(name: &str, value: i64) -> FieldTable {
    let mut table = FieldTable::default();
    table.insert(name.into(), AMQPValue::LongLongInt(value));
    table
}

/// A client that is not ours.
struct Admin(Channel);

impl Admin {
    async fn connect(port: u16) -> Self {
        let url = format!("amqp://127.0.0.1:{port}/%2F?heartbeat=10");
        let connection = Connection::connect(&url, <_>::default()).await.unwrap();
        Self(connection.create_channel().await.unwrap())
    }

    async fn declare(&self, queue: &str, arguments: FieldTable) {
        let options = QueueDeclareOptions::durable();
        let declared = self.0.queue_declare(queue.into(), options, arguments);
        declared.await.unwrap();
    }

    async fn bind(&self, queue: &str, exchange: &str, key: &str) {
        let [queue, exchange, key] = [queue, exchange, key].map(Into::into);
        let options = <_>::default();
        let bound = self
            .0
            .queue_bind(queue, exchange, key, options, <_>::default());
        bound.await.unwrap();
    }

    async fn publish(&self, queue: &str, body: &[u8], properties: BasicProperties) {
        self.route("", queue, body, properties).await;
    }

    async fn route(&self, exchange: &str, key: &str, body: &[u8], with: BasicProperties) {
        let exchange = exchange.into();
        let key = key.into();
        let options = <_>::default();
        let sent = self.0.basic_publish(exchange, key, options, body, with);
        sent.await.unwrap();
    }

    async fn count(&self, queue: &str) -> usize {
        let passive = QueueDeclareOptions::default().passive();
        let queue = self.0.queue_declare(queue.into(), passive, <_>::default());
        queue.await.unwrap().message_count() as usize
    }
}
