//! RabbitMQ, over AMQP 0-9-1.

mod link;
mod receiver;
mod relay;
mod sender;

use std::collections::BTreeMap;

use lapin::types::ShortString;
use lapin::uri::{AMQPScheme, AMQPUri};

use crate::{BrokerError, Receiver, Sender, Settings};

/// Longest name of a queue or exchange. AMQP allows 255 bytes, and the dead-letter queue adds a
/// suffix.
const MAX_NAME_BYTES: usize = 250;
/// Time between heartbeats that we ask for. A connection fails after twice this time without a
/// byte.
const HEARTBEAT_SECONDS: u16 = 5;

#[derive(Clone)]
pub(crate) struct Address {
    uri: AMQPUri,
    target: Target,
    ca_file: Option<String>,
    /// Whether a receiver creates a missing queue.
    creates_queue: bool,
}

#[derive(Clone)]
enum Target {
    Queue(ShortString),
    Exchange(ShortString),
}

impl Address {
    pub(crate) fn parse(url: &str) -> Result<Self, BrokerError> {
        // The reason repeats no part of the URL, because a password that is not percent-encoded can
        // end up in any part.
        let invalid = |reason: &str| BrokerError::Config(format!("the URL is invalid: {reason}"));
        let (server, query) = url.split_once('?').unwrap_or((url, ""));
        let unescaped = "percent-encode the user, the password and the vhost";
        let path = url.splitn(4, '/').nth(3).unwrap_or_default();
        if path
            .split('?')
            .next()
            .is_some_and(|vhost| vhost.contains('@'))
        {
            return Err(invalid(unescaped));
        }
        let uri = server.parse::<AMQPUri>();
        let mut uri = uri.map_err(|error| invalid(&format!("{error}; {unescaped}")))?;
        uri.query.heartbeat = Some(HEARTBEAT_SECONDS);
        if uri.vhost.is_empty() {
            uri.vhost.push('/');
        }
        let mut parameters = BTreeMap::new();
        for (key, value) in url::form_urlencoded::parse(query.as_bytes()).into_owned() {
            if value.is_empty() || parameters.insert(key, value).is_some() {
                return Err(invalid("each parameter needs exactly one value"));
            }
        }
        let [queue, exchange, ca_file, create] =
            ["queue", "exchange", "ca_file", "create"].map(|key| parameters.remove(key));
        if !parameters.is_empty() || query.contains('#') {
            return Err(invalid(
                "it allows only `queue`, `exchange`, `create` and `ca_file`",
            ));
        }
        let creates_queue = create.map_or(Ok(false), |flag| flag.parse());
        let creates_queue = creates_queue.map_err(|_| invalid("`create` must be true or false"))?;
        if ca_file.is_some() && uri.scheme == AMQPScheme::AMQP {
            return Err(invalid("`ca_file` needs amqps://"));
        }
        let target = match (queue, exchange) {
            (Some(name), None) if name.len() <= MAX_NAME_BYTES => Target::Queue(name.into()),
            (None, Some(name)) if name.len() <= MAX_NAME_BYTES => Target::Exchange(name.into()),
            _ => {
                return Err(invalid(
                    "it needs either `queue=NAME` or `exchange=NAME`, with a name of at most 250 bytes",
                ));
            }
        };
        Ok(Self {
            uri,
            target,
            ca_file,
            creates_queue,
        })
    }

    /// Returns the queue of a receiver.
    pub(crate) fn source_queue(&self) -> Result<&ShortString, BrokerError> {
        match &self.target {
            Target::Queue(queue) => Ok(queue),
            Target::Exchange(_) => Err(BrokerError::Config(
                "cannot receive from an exchange; bind a queue to it and use `queue=NAME`"
                    .to_owned(),
            )),
        }
    }

    pub(crate) fn is_exchange(&self) -> bool {
        matches!(self.target, Target::Exchange(_))
    }

    pub(crate) async fn receiver(
        &self,
        settings: &Settings,
    ) -> Result<Box<dyn Receiver>, BrokerError> {
        let queue = self.source_queue()?;
        Ok(Box::new(
            receiver::Queue::open(self, queue, settings).await?,
        ))
    }

    pub(crate) async fn sender(&self, settings: &Settings) -> Result<Box<dyn Sender>, BrokerError> {
        if self.creates_queue {
            let message = "the URL is invalid: remove `create`, which is only for sources";
            return Err(BrokerError::Config(message.to_owned()));
        }
        Ok(Box::new(sender::Publisher::open(self, settings).await?))
    }
}
