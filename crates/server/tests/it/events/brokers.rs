//! Sources and webhooks on real brokers. A broker takes long to start, so each has one test with
//! many cases.

mod bulk;
mod cases;
mod faults;
mod fixtures;

use stanchion_testkit::{Broker, BrokerKind, BrokerOptions};

use self::fixtures::Queue;
use crate::deployment::Deployment;

#[tokio::test]
#[ignore = "needs RabbitMQ and PostgreSQL"]
async fn rabbitmq_loses_nothing() {
    let broker = &start(BrokerKind::RabbitMq).await;
    let operations = async {
        let wrong = broker.url("orders").replace(":guest", ":hunter2");
        let (shop, queue) = cases::a_source_obeys_its_operator(broker, &wrong, "password").await;
        cases::a_restored_copy_takes_nothing(shop, &queue).await;
    };
    let own_cases = async {
        tokio::join!(
            operations,
            cases::delayed_jobs_have_their_own_limit(broker),
            cases::unroutable_events_are_dropped_only_on_request(broker),
            cases::malformed_messages_become_dead_letters(broker)
        );
    };
    // A quorum queue gives up on a message after 21 deliveries.
    let shop = faults::run(broker, Deployment::on_postgres, 25, own_cases).await;
    cases::a_blocked_publisher_delays_nothing_else(broker, &shop).await;
}

#[tokio::test]
#[ignore = "needs RabbitMQ"]
async fn rabbitmq_loses_nothing_on_sqlite() {
    let broker = &start(BrokerKind::RabbitMq).await;
    faults::run(broker, Deployment::on_sqlite, 3, async {}).await;
}

#[tokio::test]
#[ignore = "needs RabbitMQ"]
async fn rabbitmq_turns_a_bulk_of_files_into_images_through_all_faults() {
    bulk::run(&start(BrokerKind::RabbitMq).await).await;
}

#[tokio::test]
#[ignore = "needs ElasticMQ"]
async fn sqs_loses_nothing() {
    let broker = &start(BrokerKind::ElasticMq).await;
    let missing = broker.url("missing");
    let own_cases = async {
        tokio::join!(
            cases::a_source_obeys_its_operator(broker, &missing, "create the queue"),
            cases::delayed_jobs_have_their_own_limit(broker),
            cases::a_test_event_of_s3_makes_no_job(broker)
        );
    };
    let on_sqlite =
        async |config: &str| Deployment::with_variables(config, broker.variables()).await;
    faults::run(broker, on_sqlite, 3, own_cases).await;
}

#[tokio::test]
#[ignore = "needs Kafka"]
async fn kafka_loses_nothing() {
    let broker = &start(BrokerKind::Kafka).await;
    let missing = broker.for_source(&broker.url("missing"));
    let own_cases = async {
        cases::a_source_obeys_its_operator(broker, &missing, "create the topic").await;
    };
    faults::run(broker, Deployment::on_sqlite, 3, own_cases).await;
}

#[tokio::test]
#[ignore = "needs RabbitMQ and PostgreSQL"]
async fn slow_a_source_lets_go_of_its_messages_while_the_database_refuses_them() {
    let broker = &start(BrokerKind::RabbitMq).await;
    let queue = Queue::create(broker, "in").await;
    let shop = Deployment::on_postgres(&queue.source("")).await;
    shop.refuse_jobs(true).await;
    queue.publish(0..50).await;
    shop.source("in", |status| status["connection"] == "connected")
        .await;
    shop.source("in", |status| status["connection"] == "failing")
        .await;
    queue.has_backlog(50).await;
    shop.refuse_jobs(false).await;
    faults::Outcome::default().assert_jobs(&shop, 50).await;
}

async fn start(kind: BrokerKind) -> Broker {
    let tls = false;
    let proxy = true;
    Broker::start(kind, BrokerOptions { tls, proxy }).await
}
