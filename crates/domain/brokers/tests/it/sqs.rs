use serde_json::json;
use stanchion_brokers::{BrokerError, Endpoint};
use stanchion_testkit::{Broker, BrokerKind, BrokerOptions, S3, http_client};

use crate::conformance::{self, Queue, events, next_batch, take};

#[test]
fn an_invalid_url_is_refused() {
    assert!(Endpoint::parse("sqs://sqs.eu-west-1.amazonaws.com/123456789012/a.fifo").is_ok());
    let paths = [
        "h/q",
        "h/1/",
        "h/1/q/x",
        "h/1/q#x",
        "key:secret@h/1/q",
        "h:x/1/q",
    ];
    let parameters = [
        "h/1/q?tls=no",
        "h/1/q?tls=false&tls=false",
        "h/1/q?secret=1",
    ];
    for rest in paths.iter().chain(&parameters) {
        let error = Endpoint::parse(&format!("sqs://{rest}")).unwrap_err();
        assert!(!error.to_string().contains("secret"), "{error}");
    }
}

#[tokio::test]
#[ignore = "needs ElasticMQ and moto"]
async fn sqs_conforms() {
    let options = BrokerOptions {
        tls: false,
        proxy: true,
    };
    let broker = Broker::start(BrokerKind::ElasticMq, options).await;
    // The receipt of this message expires during the other cases.
    let late = Queue::create(&broker, "late").await;
    let sent = late.send("late", 1).await;
    let mut slow = late.receiver().await;
    next_batch(&mut *slow).await;
    let own_cases = async {
        a_fifo_queue_keeps_the_order_and_drops_copies(&broker).await;
        a_message_keeps_its_trace(&broker).await;
        only_the_invalid_event_of_a_batch_fails(&broker).await;
        a_busy_queue_gives_large_batches_and_close_returns_them(&broker).await;
        a_wrong_setting_names_the_next_step(&broker).await;
        take(&mut *late.receiver().await, &sent).await;
        assert_eq!(
            slow.acknowledge().await,
            Ok(()),
            "an expired receipt is harmless"
        );
    };
    conformance::run(&broker, own_cases).await;
}

async fn a_busy_queue_gives_large_batches_and_close_returns_them(broker: &Broker) {
    let queue = Queue::create(broker, "large").await;
    queue.send("large", 90).await;
    let mut receiver = queue.receiver().await;
    assert_eq!(next_batch(&mut *receiver).await.len(), 80);
    receiver.close().await;
    assert_eq!(queue.receiver().await.backlog().await, Ok(90));
}

async fn only_the_invalid_event_of_a_batch_fails(broker: &Broker) {
    let queue = Queue::create(broker, "partial").await;
    let mut events = events("partial", 20);
    events[3].body = "\u{0} is not allowed".to_owned();
    events[14].body = "x".repeat((1 << 20) + 1);
    let results = queue.sender().await.send(&events).await;
    for (index, result) in results.iter().enumerate() {
        let is_rejected = matches!(result, Err(BrokerError::Rejected(_)));
        assert_eq!(is_rejected, [3, 14].contains(&index), "{results:?}");
    }
    assert_eq!(queue.receiver().await.backlog().await, Ok(18));
}

async fn a_fifo_queue_keeps_the_order_and_drops_copies(broker: &Broker) {
    let queue = Queue::create(broker, "ordered.fifo").await;
    let mut events = events("ordered", 3);
    let mut sender = queue.sender().await;
    for index in [0, 1, 0, 2] {
        events[index].key = "not a valid group: Größe".to_owned();
        assert_eq!(sender.send(&events[index..=index]).await, [Ok(())]);
    }
    let bodies: Vec<_> = events.into_iter().map(|event| event.body).collect();
    let messages = take(
        &mut *queue.receiver().await,
        &bodies.iter().cloned().collect(),
    )
    .await;
    assert!(messages.iter().map(|message| &message.body).eq(&bodies));
}

async fn a_message_keeps_its_trace(broker: &Broker) {
    let queue = Queue::create(broker, "traced").await;
    let origin = format!("http://127.0.0.1:{}", broker.port());
    let body = json!({
        "QueueUrl": format!("{origin}/000000000000/traced"),
        "MessageBody": "{}",
        "MessageAttributes": { "traceparent": { "DataType": "String", "StringValue": "00-1-2-01" } },
    });
    let request = http_client().post(origin);
    let request = request.header("content-type", "application/x-amz-json-1.0");
    let request = request.header("x-amz-target", "AmazonSQS.SendMessage");
    request
        .json(&body)
        .send()
        .await
        .expect("ElasticMQ responds");
    let messages = next_batch(&mut *queue.receiver().await).await;
    assert_eq!(messages[0].traceparent.as_deref(), Some("00-1-2-01"));
}

async fn a_wrong_setting_names_the_next_step(broker: &Broker) {
    let refuses = async |queue: &Queue, step: &str| {
        let receiver = queue.endpoint.receiver(&queue.settings).await.err();
        let sender = queue.endpoint.sender(&queue.settings).await.err();
        for error in [receiver, sender] {
            let is_right =
                matches!(&error, Some(BrokerError::Config(reason)) if reason.contains(step));
            assert!(is_right, "{step}: {error:?}");
        }
    };
    let mut queue = Queue::at(broker, "missing", &broker.url("missing"));
    refuses(&queue, "create the queue").await;
    let token = ("AWS_SESSION_TOKEN".to_owned(), "token\n".to_owned());
    queue.settings.variables.push(token);
    refuses(&queue, "line break").await;
    queue.settings.variables.clear();
    refuses(&queue, "set AWS_REGION").await;

    // ElasticMQ accepts any key. After this request, moto checks keys and signatures.
    let moto = S3::start().await;
    let origin = &moto.settings()[0].1;
    let request = http_client().post(format!("{origin}/moto-api/reset-auth"));
    request.body("0").send().await.expect("moto responds");
    let url = origin.replace("http", "sqs") + "/123456789012/any?tls=false";
    refuses(&Queue::at(broker, "unknown", &url), "the AWS credentials").await;
}
