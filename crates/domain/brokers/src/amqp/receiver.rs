//! Receiving from a queue.

use std::io;
use std::time::Duration;

use async_trait::async_trait;
use futures_util::StreamExt as _;
use futures_util::stream::ReadyChunks;
use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicCancelOptions, QueueDeclareOptions};
use lapin::types::{AMQPValue, FieldTable, ShortString};
use lapin::{Channel, Consumer};
use stanchion_kernel::Timestamp;

use super::Address;
use super::link::{Link, NOT_FOUND, call, reply_code};
use crate::{BrokerError, MAX_BATCH, Message, Receiver, Settings};

const WAIT: Duration = Duration::from_secs(4);
/// Two batches, so that the next one arrives during a commit.
const PREFETCH: u16 = 2 * MAX_BATCH as u16;
/// Number of failed deliveries from which messages are taken one by one. A lost connection counts
/// against every prefetched message, so a series of failures would otherwise bring all of them to
/// the queue's delivery limit.
const SUSPECT_DELIVERIES: i64 = 3;
const ADVICE: &str = "check that the queue exists and that the user may read it";

pub(super) struct Queue {
    address: Address,
    name: ShortString,
    source: String,
    /// Connection for the backlog. On the other one, a response can wait behind messages for which
    /// there is no room.
    control: Link,
    consumption: Option<Consumption>,
}

struct Consumption {
    link: Link,
    deliveries: ReadyChunks<Consumer>,
    prefetch: u16,
    /// Delivery tags of the last batch. A channel counts them from 1.
    tags: Vec<u64>,
    /// Number of acknowledged messages.
    acknowledged: u64,
}

impl Queue {
    pub(super) async fn open(
        address: &Address,
        name: &ShortString,
        settings: &Settings,
    ) -> Result<Self, BrokerError> {
        let mut control = Link::open(address, &settings.name).await?;
        if address.creates_queue {
            let action = format!("find or create the queue `{name}`");
            let advice = "create it, or give the user the permissions to configure, write and read";
            call(&action, advice, declare(&mut control, name)).await?;
        } else {
            // Our arguments would make the declaration of the queue's owner fail.
            let action = format!("find the queue `{name}`");
            let advice = "have its owner declare it, or add `create=true` to the URL";
            call(&action, advice, count(&control.channel, name)).await?;
        }
        Ok(Self {
            address: address.clone(),
            name: name.clone(),
            source: settings.name.clone(),
            control,
            consumption: None,
        })
    }
}

#[async_trait]
impl Receiver for Queue {
    async fn receive(&mut self) -> Result<Vec<Message>, BrokerError> {
        let action = format!("receive from the queue `{}`", self.name);
        let consumption = match &mut self.consumption {
            Some(consumption) => consumption,
            None => {
                let link = Link::open(&self.address, &self.source).await?;
                let deliveries =
                    call(&action, ADVICE, consume(&link.channel, &self.name, 1)).await?;
                self.consumption.insert(Consumption {
                    link,
                    deliveries,
                    prefetch: 1,
                    tags: Vec::new(),
                    acknowledged: 0,
                })
            }
        };
        call(&action, ADVICE, consumption.receive(&self.name)).await
    }

    async fn acknowledge(&mut self) -> Result<(), BrokerError> {
        match &mut self.consumption {
            Some(consumption) => call("acknowledge", ADVICE, consumption.acknowledge()).await,
            None => Ok(()),
        }
    }

    async fn backlog(&mut self) -> Result<u64, BrokerError> {
        let action = format!("count the messages of the queue `{}`", self.name);
        call(&action, ADVICE, count(&self.control.channel, &self.name)).await
    }

    async fn close(self: Box<Self>) {
        match &self.consumption {
            Some(consumption) => _ = tokio::join!(consumption.link.close(), self.control.close()),
            None => self.control.close().await,
        }
    }
}

impl Consumption {
    async fn receive(&mut self, queue: &ShortString) -> lapin::Result<Vec<Message>> {
        self.tags.clear();
        let Ok(batch) = tokio::time::timeout(WAIT, self.deliveries.next()).await else {
            return Ok(Vec::new());
        };
        let canceled =
            "the broker has canceled the consumer, for example because the queue was deleted";
        let batch = batch.ok_or_else(|| io::Error::other(canceled))?;
        let batch = batch.into_iter().collect::<lapin::Result<Vec<_>>>()?;
        let channel = &self.link.channel;
        if !channel.status().connected() {
            // The broker has requeued these messages already.
            return Err(io::Error::from(io::ErrorKind::ConnectionAborted).into());
        }
        let is_suspect =
            |delivery| integer(delivery, "x-delivery-count") >= Some(SUSPECT_DELIVERIES);
        if self.prefetch == 1 && !batch.iter().any(is_suspect) {
            // A new prefetch needs a new consumer. The old one gets nothing more, because its
            // message is unacknowledged. It leaves last, because an auto-delete queue ends with its
            // last consumer.
            let deliveries = consume(channel, queue, PREFETCH).await?;
            let options = BasicCancelOptions { nowait: true };
            let old = self.deliveries.get_ref().tag();
            channel.basic_cancel(old, options).await?;
            self.deliveries = deliveries;
            self.prefetch = PREFETCH;
        }
        for delivery in &batch {
            self.tags.push(delivery.delivery_tag);
            let _released = self.link.relay.permits.try_recv();
        }
        Ok(batch.into_iter().map(message).collect())
    }

    async fn acknowledge(&mut self) -> lapin::Result<()> {
        let tags = std::mem::take(&mut self.tags);
        self.acknowledged += tags.len() as u64;
        // One frame covers all messages up to its tag, so it fits only if no earlier batch is open.
        let multiple = tags.last() == Some(&self.acknowledged);
        let channel = &self.link.channel;
        let options = BasicAckOptions { multiple };
        for &tag in &tags[if multiple { tags.len() - 1 } else { 0 }..] {
            channel.basic_ack(tag, options).await?;
        }
        Ok(())
    }
}

async fn consume(
    channel: &Channel,
    queue: &ShortString,
    prefetch: u16,
) -> lapin::Result<ReadyChunks<Consumer>> {
    channel.basic_qos(prefetch, <_>::default()).await?;
    let consumer = channel.basic_consume(queue.clone(), "".into(), <_>::default(), <_>::default());
    Ok(consumer.await?.ready_chunks(MAX_BATCH))
}

/// Returns the number of messages that no consumer holds. A missing queue is an error that closes
/// the channel.
pub(super) async fn count(channel: &Channel, queue: &ShortString) -> lapin::Result<u64> {
    let options = QueueDeclareOptions::default().passive();
    let queue = channel.queue_declare(queue.clone(), options, FieldTable::default());
    Ok(queue.await?.message_count().into())
}

/// Creates a missing queue, and its dead-letter queue before it, so that a crash cannot leave a
/// queue without one.
async fn declare(link: &mut Link, queue: &ShortString) -> lapin::Result<()> {
    if exists(link, queue).await? {
        return Ok(());
    }
    let dead = ShortString::from(format!("{queue}.dead"));
    let text = |text: &str| AMQPValue::LongString(text.into());
    if !exists(link, &dead).await? {
        // Without a limit, so that looking at a dead letter never deletes it.
        create(link, &dead, &[("x-delivery-limit", AMQPValue::LongInt(-1))]).await?;
    }
    let arguments = [
        ("x-dead-letter-exchange", text("")),
        ("x-dead-letter-routing-key", text(dead.as_str())),
        ("x-dead-letter-strategy", text("at-least-once")),
        // RabbitMQ ignores the strategy without this.
        ("x-overflow", text("reject-publish")),
    ];
    create(link, queue, &arguments).await
}

async fn exists(link: &mut Link, queue: &ShortString) -> lapin::Result<bool> {
    match count(&link.channel, queue).await {
        Err(error) if reply_code(&error) == Some(NOT_FOUND) => {
            link.channel = link.connection.create_channel().await?;
            Ok(false)
        }
        result => result.map(|_| true),
    }
}

async fn create(
    link: &Link,
    queue: &ShortString,
    arguments: &[(&str, AMQPValue)],
) -> lapin::Result<()> {
    let mut table = FieldTable::default();
    let quorum = ("x-queue-type", AMQPValue::LongString("quorum".into()));
    for (name, value) in arguments.iter().chain([&quorum]) {
        table.insert((*name).into(), value.clone());
    }
    let options = QueueDeclareOptions::durable();
    let created = link.channel.queue_declare(queue.clone(), options, table);
    created.await.map(drop)
}

fn message(delivery: Delivery) -> Message {
    let properties = &delivery.properties;
    let seconds = properties
        .timestamp()
        .and_then(|seconds| i64::try_from(seconds).ok());
    let millis = integer(&delivery, "timestamp_in_ms").or_else(|| seconds?.checked_mul(1_000));
    let id = properties.message_id().as_ref().filter(|id| !id.is_empty());
    let micros = millis.and_then(|millis| millis.checked_mul(1_000));
    let traceparent = header(&delivery, "traceparent").and_then(AMQPValue::as_long_string);
    Message {
        id: id.map(ToString::to_string),
        published_at: micros.map(Timestamp::from_micros),
        traceparent: traceparent.map(ToString::to_string),
        body: delivery.data.into(),
        is_tombstone: false,
    }
}

fn header<'a>(delivery: &'a Delivery, name: &str) -> Option<&'a AMQPValue> {
    delivery.properties.headers().as_ref()?.inner().get(name)
}

fn integer(delivery: &Delivery, name: &str) -> Option<i64> {
    match *header(delivery, name)? {
        AMQPValue::LongLongInt(value) => Some(value),
        AMQPValue::Timestamp(value) => value.try_into().ok(),
        // Clients in JavaScript send large numbers like this.
        AMQPValue::Double(value) => Some(value as i64),
        _ => None,
    }
}
