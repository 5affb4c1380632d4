//! Failures that other projects have shipped. The transports have theirs in
//! `crates/domain/brokers/tests`.

use std::time::Duration;

use serde_json::{Value, json};
use stanchion_testkit::{Broker, assert_lacks, hold, http_client, id_of};
use tokio::time::timeout;

use super::fixtures::{Queue, reports};
use crate::deployment::Deployment;
use crate::process::{fail, succeed};

/// Publishes a body that is not UTF-8, which our own sender cannot do.
const PUBLISH_BINARY: &str = r#"X = rabbit_misc:r(<<"/">>, exchange, <<>>),
    Content = rabbit_basic:build_content(rabbit_basic:properties([]), <<255, 0, 254>>),
    {ok, Message} = mc_amqpl:message(X, <<"mixed">>, Content),
    rabbit_queue_type:publish_at_most_once(X, Message)."#;
const RAISE_ALARM: &str = "rabbit_alarm:set_alarm({{resource_limit, memory, node()}, []}).";

/// Pauses a source, fills its queue and sends it a delayed job, beside a source with the URL
/// `wrong`. Returns the stopped shop.
pub(super) async fn a_source_obeys_its_operator(
    broker: &Broker,
    wrong: &str,
    advice: &str,
) -> (Deployment, Queue) {
    let queue = Queue::create(broker, "orders").await;
    let more =
        format!("max_backlog = 10\n[sources.wrong]\nurl = '{wrong}'\nkinds = ['image.import']");
    let shop = Deployment::with_variables(&queue.source(&more), broker.variables()).await;
    queue.publish(0..1).await;
    shop.jobs("queue=work", 1).await;
    shop.set_switch("source.orders", false).await;
    hold("the pause reaches the source", Duration::from_secs(1)).await;
    shop.source("orders", |status| status["paused"] == true)
        .await;
    queue.publish(1..10).await;

    let error = fail(shop.command().args(["serve", "--check"])).await;
    let line = error.lines().find(|line| line.contains("`sources.wrong`"));
    assert!(line.is_some_and(|line| line.contains(advice)), "{error}");
    let status = shop
        .source("wrong", |status| {
            status["connection"] == "failing" && reports(status, advice)
        })
        .await;
    let shown = format!("{error}{status}");
    assert_lacks(&shown, "hunter2");
    shop.source("orders", |status| {
        status["backlog"] == 9 && status["lag_seconds"].as_f64() > Some(1.0)
    })
    .await;
    shop.metric(r#"stanchion_source_backlog{source="orders"}"#, 9.0)
        .await;
    shop.jobs("queue=work", 1).await;

    shop.set_switch("source.orders", true).await;
    shop.source("orders", |status| status["queue_full"] == true)
        .await;
    let delayed = json!({"kind": "count", "args": 10, "delay_seconds": 13 * 3600});
    queue.send([(None, delayed.to_string())]).await;
    hold("a full queue takes nothing", Duration::from_secs(2)).await;
    assert_eq!(shop.items("/v1/jobs?queue=work").await.len(), 10);
    assert_eq!(shop.work().await.len(), 10);

    shop.jobs("queue=work&state=waiting", 1).await;
    assert_eq!(shop.work().await, [0; 0], "the job is delayed");
    shop.source("orders", |status| {
        status["backlog"] == 0 && status["lag_seconds"] == 0.0
    })
    .await;
    // The backlog does not include held messages. RabbitMQ takes them back at the stop, and SQS
    // counts them apart.
    shop.server.stop().await;
    queue.has_backlog(0).await;
    if let Some(url) = queue.url.strip_prefix("sqs") {
        let url = format!(
            "http{url}&Action=GetQueueAttributes&AttributeName.1=ApproximateNumberOfMessagesNotVisible"
        );
        let response = http_client().get(url).send().await;
        let held = response.expect("a response").text().await;
        assert!(held.expect("a body").contains("<Value>0</Value>"));
    }
    (shop, queue)
}

pub(super) async fn delayed_jobs_have_their_own_limit(broker: &Broker) {
    let queue = Queue::create(broker, "later").await;
    let config = queue.source("max_backlog = 5\nmax_delayed = 8");
    let shop = Deployment::with_variables(&config, broker.variables()).await;
    let delayed = |_| {
        (
            None,
            json!({"kind": "count", "delay_seconds": 86_400}).to_string(),
        )
    };
    queue.send((0..7).map(delayed)).await;
    shop.jobs("queue=work", 7).await;
    queue.publish(0..1).await;
    shop.jobs("queue=work", 8).await;
    assert_eq!(shop.work().await, [0]);

    queue.send((7..8).map(delayed)).await;
    shop.source("later", |status| status["queue_full"] == true)
        .await;
    queue.publish(1..2).await;
    hold("a full queue takes nothing", Duration::from_secs(1)).await;
    let waiting = shop.items("/v1/jobs?queue=work&state=waiting").await;
    assert_eq!(waiting.len(), 8);
    let cancel = format!("/v1/jobs/{}/cancel", id_of(&waiting[0]));
    shop.post(&cancel, Value::Null).await;
    shop.jobs("queue=work", 10).await;
    assert_eq!(shop.work().await, [1]);
}

pub(super) async fn a_restored_copy_takes_nothing(mut shop: Deployment, queue: &Queue) {
    succeed(shop.command().args(["backup", "monday"])).await;
    succeed(shop.on_copy().args(["restore", "monday"])).await;
    queue.publish(20..23).await;
    shop.server = shop.serve(shop.on_copy()).await;
    shop.source("orders", |status| {
        status["backlog"] == 3 && status["lag_seconds"].as_f64() > Some(1.0)
    })
    .await;
    assert_eq!(shop.work().await, [0; 0]);
    succeed(shop.on_copy().args(["events", "resume"])).await;
    shop.jobs("queue=work&state=waiting", 4).await;
}

/// Only RabbitMQ accepts all of these messages. The events of their dead letters go to an exchange
/// without bindings.
pub(super) async fn malformed_messages_become_dead_letters(broker: &Broker) {
    let queue = Queue::create(broker, "mixed").await;
    let unbound = broker.url("amq.topic").replace("queue", "exchange");
    let mut shop =
        Deployment::on_sqlite(&queue.source(&format!("[webhooks.lost]\nurl = '{unbound}'"))).await;
    let job = |kind: &str| json!({"kind": kind, "args": 7}).to_string();
    let malformed = [
        ("{not JSON".to_owned(), "not JSON"),
        (String::new(), "not JSON"),
        ("x".repeat(2 << 20), "more than 1048576 bytes"),
        (job("message.invalid"), "not in `sources.mixed.kinds`"),
        (job("mail"), "not in `sources.mixed.kinds`"),
    ];
    broker.tool(["eval", PUBLISH_BINARY]).await;
    queue
        .send(malformed.iter().map(|(body, _)| (None, body.clone())))
        .await;
    queue.publish(0..3).await;
    shop.jobs("queue=work", 3).await;
    let dead = shop.jobs("kind=message.invalid&state=dead", 6).await;
    let find = |field: &str, body: &str| {
        let letter = dead
            .iter()
            .find(|letter| letter["args"][field] == body[..body.len().min(32 << 10)]);
        letter.unwrap_or_else(|| panic!("no dead letter for {body:.40}"))
    };
    assert_eq!(find("body_base64", "/wD+")["args"]["bytes"], 3);
    for (body, reason) in &malformed {
        let letter = find("body", body);
        assert_eq!(letter["args"]["source"], "mixed");
        assert!(letter["message"].to_string().contains(reason), "{reason}");
    }

    shop.webhook(|status| reports(status, "not routed to any queue") && status["backlog"] == 6)
        .await;
    assert_eq!(shop.metric(r#"outcome="delivered""#, 0.0).await, 0.0);

    shop.server.stop().await;
    let corrected = shop
        .command()
        .env("STANCHION_SOURCES__MIXED__KINDS", "mail");
    shop.server = shop.serve(corrected).await;
    let id = find("body", &job("mail"))["id"].as_str().expect("an id");
    let retry = format!("/v1/jobs/{id}/retry");
    let forged = json!({"edit": {"source": "other"}});
    let (status, _) = shop.call(reqwest::Method::POST, &retry, &forged).await;
    assert_eq!(status, 403);
    shop.post(&retry, Value::Null).await;
    assert_eq!(shop.jobs("kind=mail", 1).await[0]["args"], 7);
}

pub(super) async fn a_test_event_of_s3_makes_no_job(broker: &Broker) {
    let queue = Queue::create(broker, "uploads").await;
    let config = format!(
        "media.inbox = 'file:inbox'\n[sources.uploads]\nurl = '{}'\nformat = 's3'",
        queue.url
    );
    let shop = Deployment::with_variables(&config, broker.variables()).await;
    let event = json!({"Service": "Amazon S3", "Event": "s3:TestEvent", "Bucket": "inbox"});
    queue.send([(None, event.to_string())]).await;
    shop.metric(r#"outcome="ignored""#, 1.0).await;
    shop.jobs("queue=images", 0).await;
}

/// Leaves RabbitMQ blocked, and stops the shop.
pub(super) async fn a_blocked_publisher_delays_nothing_else(broker: &Broker, shop: &Deployment) {
    broker.tool(["eval", RAISE_ALARM]).await;
    shop.product("B-1").await;
    shop.webhook(|status| reports(status, "blocks publishers"))
        .await;
    hold("the next attempt begins", Duration::from_millis(500)).await;
    let meanwhile = async {
        shop.product("B-2").await;
        shop.server.stop().await;
    };
    // That attempt hangs for ten seconds.
    timeout(Duration::from_secs(8), meanwhile)
        .await
        .expect("nothing waits for the broker");
}

pub(super) async fn unroutable_events_are_dropped_only_on_request(broker: &Broker) {
    let url = broker.url("amq.topic").replace("queue", "exchange");
    let section = |name| format!("[webhooks.{name}]\nurl = '{url}'\ntypes = ['product.*']\n");
    let config = section("keeps") + &section("drops") + "drop_unroutable = true";
    let shop = Deployment::on_sqlite(&config).await;
    shop.product("A").await;
    let dropped = r#"webhook="drops",outcome="dropped""#;
    assert_eq!(shop.metric(dropped, 1.0).await, 1.0);
    shop.webhook(|status| status["backlog"] == 0).await;
    let failed = r#"webhook="keeps",outcome="failed""#;
    shop.metric(failed, 4.0).await;
    assert_eq!(shop.get("/v1/webhooks/keeps").await["backlog"], 1);
}
