//! Messages, events, and the two interfaces of every broker.

use async_trait::async_trait;
use bytes::Bytes;
use stanchion_kernel::Timestamp;

/// Largest number of messages that [`Receiver::receive`] returns.
pub const MAX_BATCH: usize = 1_000;
/// Media type of an event: a CloudEvent in structured mode.
pub const CONTENT_TYPE: &str = "application/cloudevents+json";

/// A message that a broker has delivered.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Message {
    /// Id that is the same in every delivery of this message; `None` if a RabbitMQ producer has set
    /// no `message_id`. A producer can reuse an id, so compare the body too.
    pub id: Option<String>,
    /// The body, which can be empty.
    pub body: Bytes,
    /// Whether this is a Kafka record without a value, which marks its key as deleted.
    pub is_tombstone: bool,
    /// Time of publishing, by the clock of the broker or the producer.
    pub published_at: Option<Timestamp>,
    /// The header or attribute `traceparent`, unchecked.
    pub traceparent: Option<String>,
}

/// An event to send.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// Id that is the same in every attempt: at most 80 letters, digits, `-` and `_`.
    pub id: String,
    /// Type, such as `product.updated`. RabbitMQ routes by it.
    pub r#type: String,
    /// Key whose events keep their order: the key of a Kafka record, and the group in a FIFO queue
    /// of SQS.
    pub key: String,
    /// The body. A broker gets it with the media type [`CONTENT_TYPE`], and a webhook as
    /// `application/json`.
    pub body: String,
}

/// Error of a broker or a webhook. The message never contains a secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BrokerError {
    /// An error that the operator must fix, such as a wrong password or a missing queue. The
    /// message names the next step.
    #[error("{0}")]
    Config(String),
    /// The destination cannot be reached, is overloaded, or has not responded in time. Drop the
    /// connection.
    #[error("{0}")]
    Unavailable(String),
    /// The destination works, but has refused one event. The connection stays usable.
    #[error("{0}")]
    Rejected(String),
    /// Like `Rejected`, for an event that no queue of RabbitMQ takes.
    #[error("{0}")]
    Unroutable(String),
}

/// A connection that receives the messages of one queue or topic.
///
/// Every call has a timeout. After an error or a canceled call, drop the receiver: the broker then
/// delivers the unacknowledged messages again. A receiver takes no message from the broker before
/// its first [`Receiver::receive`].
#[async_trait]
pub trait Receiver: Send {
    /// Returns up to [`MAX_BATCH`] messages as soon as there is one, or none after five seconds at
    /// most.
    async fn receive(&mut self) -> Result<Vec<Message>, BrokerError>;

    /// Acknowledges all messages of the last [`Receiver::receive`].
    async fn acknowledge(&mut self) -> Result<(), BrokerError>;

    /// Returns the approximate number of messages that wait in the broker.
    async fn backlog(&mut self) -> Result<u64, BrokerError>;

    /// Leaves within two seconds, so that other receivers get the remaining messages without
    /// waiting for a timeout.
    async fn close(self: Box<Self>);
}

/// A connection that sends events to one queue, exchange or topic. Every call has a timeout.
#[async_trait]
pub trait Sender: Send {
    /// Returns the largest number of events for one [`Sender::send`].
    fn batch_size(&self) -> usize;

    /// Sends events with different keys, in any order, and returns one result for each. `Ok` means
    /// that the destination has confirmed the event. After any error but [`BrokerError::Rejected`]
    /// and [`BrokerError::Unroutable`], drop the sender.
    async fn send(&mut self, events: &[Event]) -> Vec<Result<(), BrokerError>>;
}
