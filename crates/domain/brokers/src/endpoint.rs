//! URLs of brokers and webhooks.

use std::fmt;

use stanchion_http_client::AddressPolicy;
use stanchion_kernel::settings::redact;

use crate::{BrokerError, Receiver, Sender, Settings, WebhookClient, webhook};

/// A queue, exchange, topic or webhook. Its `Display` and `Debug` forms contain no secret.
#[derive(Clone)]
pub struct Endpoint {
    address: Address,
    shown: String,
}

#[derive(Clone)]
enum Address {
    #[cfg(feature = "amqp")]
    Amqp(crate::amqp::Address),
    #[cfg(feature = "kafka")]
    Kafka(Box<crate::kafka::Address>),
    #[cfg(feature = "sqs")]
    Sqs(crate::sqs::Address),
    Webhook(url::Url),
}

impl Endpoint {
    /// Checks a URL without connecting.
    ///
    /// # Errors
    /// [`BrokerError::Config`] for an invalid URL, an unknown parameter, or a broker that this
    /// build lacks.
    pub fn parse(url: &str) -> Result<Self, BrokerError> {
        let address = match url.split_once("://").unwrap_or_default().0 {
            #[cfg(feature = "amqp")]
            "amqp" | "amqps" => Address::Amqp(crate::amqp::Address::parse(url)?),
            #[cfg(feature = "kafka")]
            "kafka" => Address::Kafka(crate::kafka::Address::parse(url)?.into()),
            #[cfg(feature = "sqs")]
            "sqs" => Address::Sqs(crate::sqs::Address::parse(url)?),
            "http" | "https" => Address::Webhook(webhook::parse(url)?),
            scheme => return Err(unsupported(scheme)),
        };
        // The path of a webhook is often its only secret.
        let webhook = webhook::parse(url).ok();
        let origin = webhook.map(|url| url.origin());
        let origin = origin.filter(url::Origin::is_tuple);
        let shown = origin.map_or_else(
            || redact(url).into_owned(),
            |origin| origin.ascii_serialization(),
        );
        Ok(Self { address, shown })
    }

    /// Whether this is an HTTP endpoint, which cannot be received from.
    pub fn is_http(&self) -> bool {
        matches!(self.address, Address::Webhook(_))
    }

    /// Checks that the URL has all that a receiver needs, without connecting.
    pub fn check_source(&self) -> Result<(), BrokerError> {
        match &self.address {
            #[cfg(feature = "amqp")]
            Address::Amqp(address) => address.source_queue().map(drop),
            #[cfg(feature = "kafka")]
            Address::Kafka(address) => address.start().map(drop),
            #[cfg(feature = "sqs")]
            Address::Sqs(_) => Ok(()),
            Address::Webhook(_) => Err(BrokerError::Config(
                "a source needs the URL of a broker".to_owned(),
            )),
        }
    }

    /// Whether this is an exchange of RabbitMQ, which routes events by their type.
    pub fn is_exchange(&self) -> bool {
        #[cfg(feature = "amqp")]
        if let Address::Amqp(address) = &self.address {
            return address.is_exchange();
        }
        false
    }

    /// Checks the host of a new webhook if it is an address or `localhost`. The addresses of a name
    /// are checked at each connection.
    pub fn check_address(&self, policy: &AddressPolicy) -> Result<(), BrokerError> {
        match &self.address {
            Address::Webhook(url) => policy
                .check_in_advance(url)
                .map_err(|refused| BrokerError::Config(refused.to_string())),
            #[cfg(any(feature = "amqp", feature = "kafka", feature = "sqs"))]
            _ => Ok(()),
        }
    }

    /// Prepares the requests to a webhook, without sending one. A URL from an API caller needs a
    /// `policy`.
    ///
    /// # Errors
    /// [`BrokerError::Config`] for a broker, and for an address that the policy refuses.
    pub fn webhook(
        &self,
        settings: &Settings,
        policy: Option<&AddressPolicy>,
    ) -> Result<WebhookClient, BrokerError> {
        match &self.address {
            Address::Webhook(url) => {
                if let Some(policy) = policy {
                    policy
                        .check(url)
                        .map_err(|refused| BrokerError::Config(refused.to_string()))?;
                }
                WebhookClient::new(url, settings, policy)
            }
            #[cfg(any(feature = "amqp", feature = "kafka", feature = "sqs"))]
            _ => Err(BrokerError::Config(format!(
                "`{}` needs the URL of a webhook",
                settings.name
            ))),
        }
    }

    /// Connects, and checks the credentials and the queue or topic. Takes no message.
    pub async fn receiver(&self, settings: &Settings) -> Result<Box<dyn Receiver>, BrokerError> {
        match &self.address {
            #[cfg(feature = "amqp")]
            Address::Amqp(address) => address.receiver(settings).await,
            #[cfg(feature = "kafka")]
            Address::Kafka(address) => address.receiver(settings).await,
            #[cfg(feature = "sqs")]
            Address::Sqs(address) => address.receiver(settings).await,
            Address::Webhook(_) => Err(no_broker(settings)),
        }
    }

    /// Connects, and checks the credentials and the exchange, queue or topic.
    pub async fn sender(&self, settings: &Settings) -> Result<Box<dyn Sender>, BrokerError> {
        match &self.address {
            #[cfg(feature = "amqp")]
            Address::Amqp(address) => address.sender(settings).await,
            #[cfg(feature = "kafka")]
            Address::Kafka(address) => address.sender(settings).await,
            #[cfg(feature = "sqs")]
            Address::Sqs(address) => address.sender(settings).await,
            Address::Webhook(_) => Err(no_broker(settings)),
        }
    }

    /// Checks a source without taking a message, and returns its backlog.
    pub async fn try_source(&self, settings: &Settings) -> Result<u64, BrokerError> {
        #[cfg(feature = "sqs")]
        if let Address::Sqs(address) = &self.address {
            address.try_receiving(settings).await?;
        }
        self.receiver(settings).await?.backlog().await
    }

    /// Checks a destination without sending an event. A webhook gets a `HEAD` request, and may
    /// respond with any status.
    pub async fn check_destination(&self, settings: &Settings) -> Result<(), BrokerError> {
        match &self.address {
            Address::Webhook(url) => WebhookClient::new(url, settings, None)?.reach().await,
            #[cfg(feature = "sqs")]
            Address::Sqs(address) => address.try_sending(settings).await,
            #[cfg(any(feature = "amqp", feature = "kafka"))]
            _ => self.sender(settings).await.map(drop),
        }
    }
}

fn no_broker(settings: &Settings) -> BrokerError {
    BrokerError::Config(format!("`{}` needs the URL of a broker", settings.name))
}

fn unsupported(scheme: &str) -> BrokerError {
    let feature = scheme.replace("amqps", "amqp");
    BrokerError::Config(match feature.as_str() {
        "amqp" | "kafka" | "sqs" => format!(
            "this build lacks the feature `{feature}`; build it with `cargo build --release --features {feature}`"
        ),
        _ => "the URL must start with amqp://, amqps://, kafka://, sqs://, https:// or http://"
            .to_owned(),
    })
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.shown)
    }
}

impl fmt::Debug for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.shown)
    }
}
