#![expect(
    clippy::unwrap_used,
    reason = "a test that unwraps a missing value has failed"
)]

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use krafka::Kafka;
use krafka::admin::{AdminClient, NewTopic};
use krafka::consumer::{OffsetAndMetadata, TopicPartition};
use stanchion_brokers::{BrokerError, CONTENT_TYPE, Endpoint, Receiver};
use stanchion_testkit::{
    Broker, BrokerKind, BrokerOptions, assert_matches, eventually, hold, in_repository,
};

use crate::conformance::{
    self, DEADLINE, Queue, bodies, events, next_batch, nonempty, take, within,
};

#[tokio::test]
#[ignore = "needs Kafka"]
async fn kafka_conforms() {
    let tls = false;
    let proxy = true;
    let broker = &Broker::start(BrokerKind::Kafka, BrokerOptions { tls, proxy }).await;
    let own_cases = async {
        let kafka = Kafka::builder(format!("127.0.0.1:{}", broker.port()));
        let kafka = &kafka.connect().await.unwrap();
        let admin = &kafka.admin();
        tokio::join!(
            the_java_client_and_ours_understand_each_other(broker),
            a_changed_topic_is_read_completely(broker, admin),
            latest_skips_only_the_history(broker, admin),
            an_invalid_commit_skips_nothing(broker, kafka, 1_000, ""),
            an_invalid_commit_skips_nothing(broker, kafka, 1, "topic_id=deleted"),
            three_receivers_share_the_partitions(broker),
            the_partitions_of_a_killed_server_move(broker),
            only_the_large_event_is_rejected(broker, admin),
        );
    };
    conformance::run(broker, own_cases).await;
}

async fn the_java_client_and_ours_understand_each_other(broker: &Broker) {
    let sent = Queue::create(broker, "events").await.send("new", 1).await;
    let expected = format!("SKU-0 {CONTENT_TYPE} {}", sent.first().unwrap());
    assert_eq!(java(broker, "records").await, expected);

    let open = async |name| Queue::at(broker, name, &broker.url(name)).receiver().await;
    let mut receiver = open("java").await;
    let names = "gzip,snappy,lz4,zstd,,headers,committed".split(',');
    let mut expected: BTreeSet<_> = names.map(str::to_owned).collect();
    expected.insert("x".repeat(5_000_000));
    let messages = take(&mut *receiver, &expected).await;
    assert_eq!(messages.len(), 44, "no aborted record arrives");
    let empty = messages.iter().filter(|message| message.body.is_empty());
    assert!(empty.eq(messages.iter().filter(|message| message.is_tombstone)));
    let traced = messages
        .iter()
        .find(|message| message.body == "headers")
        .unwrap();
    assert_eq!(traced.traceparent.as_deref(), Some("00-trace"));
    // The second group never gets a message to acknowledge.
    for mut receiver in [receiver, open("aborted").await] {
        let drained = async {
            while receiver.backlog().await.unwrap() > 0 {
                assert_eq!(receiver.receive().await.unwrap(), []);
            }
        };
        within("markers are no backlog", drained).await;
    }
}

async fn a_changed_topic_is_read_completely(broker: &Broker, admin: &AdminClient) {
    let queue = Queue::create(broker, "changed").await;
    let mut receiver = queue.receiver().await;
    let old = take(&mut *receiver, &queue.send("same", 10).await).await;
    let deleted = admin.delete_topics(["changed"], <_>::default());
    deleted.await.unwrap();
    eventually("the topic is missing", DEADLINE, async || {
        let error = queue.source.receiver(&queue.settings).await.err();
        matches!(error, Some(BrokerError::Config(reason)) if reason.contains("create the topic"))
    })
    .await;
    broker.create("changed").await;
    let sent = queue.send("same", 30).await;
    fails(&mut *receiver, "recreated").await;
    receiver = queue.receiver().await;
    let new = take(&mut *receiver, &sent).await;
    let ids: BTreeSet<_> = old.iter().chain(&new).map(|message| &message.id).collect();
    assert_eq!(ids.len(), 40);

    let added = admin.create_partitions([("changed", 6)], <_>::default());
    added.await.unwrap();
    fails(&mut *receiver, "new partitions").await;
    receiver = queue.receiver().await;
    take(&mut *receiver, &queue.send("more", 30).await).await;
}

async fn latest_skips_only_the_history(broker: &Broker, admin: &AdminClient) {
    let queue = Queue::create(broker, "latest").await;
    queue.send("history", 30).await;
    // Each new endpoint stands for a restarted server.
    let restart = || Endpoint::parse(&format!("{}?start=latest", broker.url("latest"))).unwrap();
    let connect = async |endpoint: &Endpoint| endpoint.receiver(&queue.settings).await.unwrap();
    let first = restart();
    assert_eq!(connect(&first).await.backlog().await, Ok(0));
    let mut sent = queue.send("before-the-first-poll", 30).await;
    let mut receiver = connect(&first).await;
    // The server stops before it has acknowledged anything.
    next_batch(&mut *receiver).await;
    receiver.close().await;

    let added = admin.create_partitions([("latest", 6)], <_>::default());
    added.await.unwrap();
    eventually("the broker has the partitions", DEADLINE, async || {
        let topics = admin.describe_topics(["latest"], <_>::default()).await;
        topics.unwrap()["latest"].as_ref().unwrap().partitions.len() == 6
    })
    .await;
    sent.extend(queue.send("while-stopped", 30).await);
    let mut receiver = connect(&restart()).await;
    assert_eq!(receiver.backlog().await, Ok(60));
    assert_eq!(bodies(&take(&mut *receiver, &sent).await), sent);
}

async fn an_invalid_commit_skips_nothing(broker: &Broker, kafka: &Kafka, offset: i64, tag: &str) {
    let topic = &format!("offset-{offset}");
    let queue = Queue::create(broker, topic).await;
    let sent = queue.send("new", 30).await;
    let other = kafka.consumer(format!("stanchion-{topic}"));
    let other = other.enable_auto_commit(false).build().await.unwrap();
    other.subscribe([topic]).await.unwrap();
    let offset = OffsetAndMetadata::with_metadata(offset, tag);
    eventually("the commit is accepted", DEADLINE, async || {
        other.poll(Duration::from_millis(100)).await.unwrap();
        let commit = [(TopicPartition::new(topic, 0), &offset)];
        other.commit_offsets(commit).await.is_ok()
    })
    .await;
    other.close().await.unwrap();
    take(&mut *queue.receiver().await, &sent).await;
}

async fn three_receivers_share_the_partitions(broker: &Broker) {
    let queue = Queue::create(broker, "shared").await;
    let mut receivers = join_all([(); 3].map(|()| queue.receiver())).await;
    let mut sent = queue.send("first", 30).await;
    let mut seen = next_batch(&mut *receivers[0]).await;
    for joining in &mut receivers[1..] {
        assert_eq!(joining.receive().await.unwrap(), []);
    }
    // The rebalance has begun, and waits for the first receiver.
    receivers[0].acknowledge().await.unwrap();
    let settled = async {
        let mut shared_rounds = 0;
        while shared_rounds < 3 || bodies(&seen) != sent {
            if shared_rounds < 3 {
                sent.extend(queue.send(&sent.len().to_string(), 30).await);
            }
            let batches = receivers.iter_mut().map(async |receiver| {
                let batch = receiver.receive().await.unwrap();
                receiver.acknowledge().await.unwrap();
                batch
            });
            let batches = join_all(batches).await;
            shared_rounds += usize::from(batches.iter().all(|batch| !batch.is_empty()));
            seen.extend(batches.concat());
        }
    };
    within("all receivers get messages", settled).await;
    assert_eq!(seen.len(), sent.len(), "no message arrives twice");
}

async fn the_partitions_of_a_killed_server_move(broker: &Broker) {
    let queue = Queue::create(broker, "killed").await;
    let (sent, mut survivor) = tokio::join!(queue.send("open", 30), queue.receiver());
    // The receiver outlives its runtime, so it cannot leave the group.
    let killed = tokio::task::spawn_blocking(move || {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let mut receiver = runtime.block_on(queue.receiver());
        runtime.block_on(next_batch(&mut *receiver));
        std::mem::forget(receiver);
    });
    killed.await.unwrap();
    let moved = tokio::time::timeout(Duration::from_secs(25), take(&mut *survivor, &sent));
    moved.await.expect("the session ends soon");
}

async fn only_the_large_event_is_rejected(broker: &Broker, admin: &AdminClient) {
    let topic = NewTopic::new("small", 1, 1).unwrap();
    let topic = topic.with_config("max.message.bytes", "9000");
    admin.create_topics([topic], <_>::default()).await.unwrap();
    let queue = Queue::at(broker, "small", &broker.url("small"));
    let exists = async || queue.endpoint.sender(&queue.settings).await.is_ok();
    eventually("the topic exists", DEADLINE, exists).await;
    let mut events = events("small", 30);
    events[9].body = "x".repeat(10_000);
    let mut results = queue.sender().await.send(&events).await;
    assert_matches!(results.remove(9), Err(BrokerError::Rejected(_)));
    assert_eq!(results, vec![Ok(()); 29]);
    assert_eq!(queue.receiver().await.backlog().await, Ok(29));
}

#[tokio::test]
#[ignore = "needs Kafka"]
async fn slow_kafka_receivers_never_stall_silently() {
    let broker = &Broker::start(BrokerKind::Kafka, BrokerOptions::default()).await;
    let resumes = async {
        let queue = Queue::create(broker, "idle").await;
        let (sent, mut receiver) = tokio::join!(queue.send("held", 30), queue.receiver());
        next_batch(&mut *receiver).await;
        hold("no poll, so the member leaves", Duration::from_secs(35)).await;
        assert_eq!(receiver.acknowledge().await, Ok(()));
        take(&mut *receiver, &sent).await;
    };
    let reports = async {
        let queue = Queue::create(broker, "denied").await;
        let mut receiver = queue.receiver().await;
        take(&mut *receiver, &queue.send("allowed", 30).await).await;
        java(broker, "deny").await;
        queue.send("denied", 1).await;
        fails(&mut *receiver, "may read the topic").await;
    };
    tokio::join!(resumes, reports);
}

#[tokio::test]
#[ignore = "needs Kafka"]
async fn slow_kafka_checks_passwords_and_certificates() {
    let tls = true;
    let proxy = false;
    let broker = &Broker::start(BrokerKind::Kafka, BrokerOptions { tls, proxy }).await;
    for sasl in ["plain", "scram-sha-256", "scram-sha-512"] {
        let url = broker.create(sasl).await;
        let url = url.replace("sasl=plain", &format!("sasl={sasl}"));
        let queue = Queue::at(broker, sasl, &url);
        take(&mut *queue.receiver().await, &queue.send("new", 3).await).await;
        let unknown_authority = url.split_once("&ca_file").unwrap().0;
        for url in [&url.replace('@', "secret@"), unknown_authority] {
            let queue = Queue::at(broker, sasl, url);
            let error = queue.source.receiver(&queue.settings).await.err();
            let is_config =
                matches!(&error, Some(BrokerError::Config(reason)) if !reason.contains("secret"));
            assert!(is_config, "{error:?}");
        }
    }
}

#[test]
fn kafka_urls_are_checked_and_never_show_the_password() {
    let valid = "kafka://me:secret@a:1,[::1]:2/t?sasl=plain&tls=true&group=g&start=latest";
    assert!(
        !Endpoint::parse(valid)
            .unwrap()
            .to_string()
            .contains("secret")
    );
    for (right, wrong) in [
        ("a:1", "a"),
        ("/t", "/"),
        ("secret", "1/secret"),
        ("secret", "?secret"),
        ("me:secret@", ""),
        ("sasl=plain&", ""),
        ("tls=true", "ca_file=ca.pem"),
        ("group=g", "tls=true"),
        ("group", "grup"),
        ("latest", "now"),
    ] {
        let error = Endpoint::parse(&valid.replacen(right, wrong, 1)).unwrap_err();
        assert!(!error.to_string().contains("secret"), "{error}");
    }
}

async fn fails(receiver: &mut dyn Receiver, reason: &str) {
    let error = within(reason, nonempty(receiver)).await.unwrap_err();
    assert!(error.to_string().contains(reason), "{error}");
}

async fn java(broker: &Broker, command: &str) -> String {
    let source = in_repository("crates/domain/brokers/tests/it/KafkaFixtures.java");
    let source = source.to_str().expect("a path in UTF-8");
    let server = format!("127.0.0.1:{}", broker.port());
    broker.tool([source, &server, command]).await
}
