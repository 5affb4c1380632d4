//! Publishing to a queue or an exchange.

use async_trait::async_trait;
use futures_util::future::try_join_all;
use lapin::options::{BasicPublishOptions, ExchangeDeclareOptions};
use lapin::types::ShortString;
use lapin::{BasicProperties, Confirmation, ExchangeKind};
use stanchion_kernel::Clock;

use super::link::{Link, call};
use super::receiver::count;
use super::{Address, Target};
use crate::{BrokerError, CONTENT_TYPE, Event, Sender, Settings};

const BATCH_SIZE: usize = 256;
const PERSISTENT: u8 = 2;
const ADVICE: &str = "create it if it is missing, and check that the user may write to it";
const BLOCKED: &str = "the broker blocks publishers; check its memory and disk alarms";
const REFUSED: &str = "the broker has refused the event; check whether the queue is full";
const UNROUTABLE: &str =
    "the event was not routed to any queue; create a queue, or bind one to the event's type";

pub(super) struct Publisher {
    link: Link,
    target: Target,
    /// The operation, for errors.
    action: String,
    clock: Clock,
}

impl Publisher {
    pub(super) async fn open(address: &Address, settings: &Settings) -> Result<Self, BrokerError> {
        let mut link = Link::open(address, &settings.name).await?;
        // The size of a batch bounds the returned messages.
        link.relay.permits.close();
        let channel = &link.channel;
        let target = address.target.clone();
        let action = match &target {
            Target::Queue(name) => format!("publish to the queue `{name}`"),
            Target::Exchange(name) => format!("publish to the exchange `{name}`"),
        };
        let prepare = async {
            channel.confirm_select(<_>::default()).await?;
            match &target {
                Target::Queue(name) => count(channel, name).await.map(drop),
                Target::Exchange(name) => {
                    let options = ExchangeDeclareOptions {
                        passive: true,
                        ..<_>::default()
                    };
                    let name = name.clone();
                    let kind = ExchangeKind::Topic;
                    let table = <_>::default();
                    channel.exchange_declare(name, kind, options, table).await
                }
            }
        };
        call(&action, ADVICE, prepare).await?;
        let clock = settings.clock.clone();
        Ok(Self {
            link,
            target,
            action,
            clock,
        })
    }

    async fn publish(&self, event: &Event) -> lapin::Result<Confirmation> {
        let r#type = ShortString::truncated(&event.r#type);
        let (exchange, key) = match &self.target {
            Target::Queue(name) => ("".into(), name.clone()),
            Target::Exchange(name) => (name.clone(), r#type.clone()),
        };
        let properties = BasicProperties::default()
            .with_delivery_mode(PERSISTENT)
            .with_content_type(CONTENT_TYPE.into())
            .with_message_id(ShortString::truncated(&event.id))
            .with_type(r#type)
            .with_timestamp((self.clock.now().as_millis() / 1_000).unsigned_abs());
        let options = BasicPublishOptions {
            mandatory: true,
            immediate: false,
        };
        let channel = &self.link.channel;
        let body = event.body.as_bytes();
        let sent = channel.basic_publish(exchange, key, options, body, properties);
        sent.await?.await
    }
}

#[async_trait]
impl Sender for Publisher {
    fn batch_size(&self) -> usize {
        BATCH_SIZE
    }

    async fn send(&mut self, events: &[Event]) -> Vec<Result<(), BrokerError>> {
        // lapin attaches a returned message to whichever confirm comes next. So only all confirms
        // together tell which events were unroutable, and the whole batch fails if one confirm is
        // missing.
        let all = try_join_all(events.iter().map(|event| self.publish(event)));
        let failure = |reason| format!("cannot {}: {reason}", self.action);
        let confirms = match call(&self.action, ADVICE, all).await {
            Ok(confirms) => confirms,
            Err(_) if self.link.connection.status().blocked() => {
                let message = failure(BLOCKED);
                return vec![Err(BrokerError::Unavailable(message)); events.len()];
            }
            Err(error) => return vec![Err(error); events.len()],
        };
        let acks: Vec<_> = confirms.iter().map(Confirmation::is_ack).collect();
        let returned = confirms.into_iter().filter_map(Confirmation::take_message);
        let ids = returned.filter_map(|message| message.properties.message_id().clone());
        let returned: Vec<_> = ids.collect();
        let result = |(event, is_ack): (&Event, bool)| {
            let is_returned = returned.contains(&ShortString::truncated(&event.id));
            match (is_returned, is_ack) {
                (true, _) => Err(BrokerError::Unroutable(failure(UNROUTABLE))),
                // A full queue says nothing about the event, which must keep its place in the
                // order.
                (false, false) => Err(BrokerError::Unavailable(failure(REFUSED))),
                (false, true) => Ok(()),
            }
        };
        events.iter().zip(acks).map(result).collect()
    }
}
