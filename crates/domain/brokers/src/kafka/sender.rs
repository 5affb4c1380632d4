//! An idempotent producer.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::join_all;
use krafka::producer::{Acks, Producer};
use krafka::{CloseOptions, Kafka, Record};

use super::{REQUEST_TIMEOUT, TIMEOUT, explain, in_background, timed_out};
use crate::{BrokerError, CONTENT_TYPE, Event, Sender};

const ACTION: &str = "send to Kafka";
const BATCH_SIZE: usize = 500;
/// Room for a whole batch of events, because each partition has only one request in flight.
const BATCH_BYTES: usize = 512 * 1024;

struct KafkaSender {
    producer: Arc<Producer>,
    topic: String,
}

pub(super) async fn connect(kafka: &Kafka, topic: String) -> krafka::Result<Box<dyn Sender>> {
    let producer = kafka
        .producer()
        .acks(Acks::All)
        .idempotent(true)
        .linger(Duration::ZERO)
        .batch_size(BATCH_BYTES)
        .delivery_timeout(REQUEST_TIMEOUT)
        .metrics_push(false);
    let producer = Arc::new(producer.build().await?);
    Ok(Box::new(KafkaSender { producer, topic }))
}

impl KafkaSender {
    /// Sends one event. The result is a timeout if the call is canceled.
    async fn deliver(&self, event: &Event, result: &mut Result<(), BrokerError>) {
        let record = Record::new(&self.topic, event.body.clone())
            .key(event.key.clone())
            .header("content-type", CONTENT_TYPE);
        *result = Err(timed_out(ACTION));
        let sent = self.producer.send(record).await;
        *result = sent.map(drop).map_err(|error| explain(ACTION, &error));
    }
}

#[async_trait]
impl Sender for KafkaSender {
    fn batch_size(&self) -> usize {
        BATCH_SIZE
    }

    async fn send(&mut self, events: &[Event]) -> Vec<Result<(), BrokerError>> {
        let mut results = vec![Err(timed_out(ACTION)); events.len()];
        let _timed_out = tokio::time::timeout(TIMEOUT, async {
            let all = events.iter().zip(&mut results);
            join_all(all.map(|(event, result)| self.deliver(event, result))).await;
            // Kafka rejects the records of a request to one partition together, so only an attempt
            // alone shows the faulty one.
            for (event, result) in events.iter().zip(&mut results) {
                if matches!(result, Err(BrokerError::Rejected(_))) {
                    self.deliver(event, result).await;
                }
            }
        })
        .await;
        results
    }
}

impl Drop for KafkaSender {
    /// Discards unsent events, which could otherwise arrive after the newer events of the next
    /// sender.
    fn drop(&mut self) {
        let producer = Arc::clone(&self.producer);
        let at_once = CloseOptions::new();
        in_background(async move { producer.close_with(at_once.timeout(Duration::ZERO)).await });
    }
}
