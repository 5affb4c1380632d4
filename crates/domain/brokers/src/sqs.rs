//! Amazon SQS, through its JSON protocol:
//! <https://docs.aws.amazon.com/AWSSimpleQueueService/latest/APIReference/>.

mod client;
mod receiver;
mod sender;

use serde_json::json;
use url::Url;

use self::client::Client;
use crate::{BrokerError, Receiver, Sender, Settings};

/// Largest number of messages in one request, as SQS defines it.
const REQUEST_SIZE: usize = 10;
/// Number of concurrent requests. A message has at most 1 MiB, so this also limits a received batch
/// to 80 MiB.
const CONCURRENCY: usize = 8;

#[derive(Clone)]
pub(crate) struct Address {
    /// The queue URL as AWS shows it.
    queue: Url,
}

impl Address {
    pub(crate) fn parse(url: &str) -> Result<Self, BrokerError> {
        let (scheme, url) = match url.split_once('?') {
            None => ("https", url),
            Some((url, "tls=true")) => ("https", url),
            Some((url, "tls=false")) => ("http", url),
            Some(_) => {
                let message = "the only parameter of an SQS URL is `tls=true` or `tls=false`";
                return Err(BrokerError::Config(message.to_owned()));
            }
        };
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_.:[]".contains(c);
        let is_valid = |part: &str| !part.is_empty() && part.chars().all(is_plain);
        let rest = url.trim_start_matches("sqs://");
        match Url::parse(&format!("{scheme}://{rest}")) {
            Ok(queue) if rest.split('/').map(is_valid).eq([true; 3]) => Ok(Self { queue }),
            _ => Err(BrokerError::Config(
                "the URL must have the form sqs://sqs.REGION.amazonaws.com/ACCOUNT/QUEUE, without credentials".to_owned(),
            )),
        }
    }

    pub(crate) async fn receiver(
        &self,
        settings: &Settings,
    ) -> Result<Box<dyn Receiver>, BrokerError> {
        let client = Client::connect(&self.queue, settings).await?;
        Ok(Box::new(receiver::SqsReceiver::new(client)))
    }

    pub(crate) async fn sender(&self, settings: &Settings) -> Result<Box<dyn Sender>, BrokerError> {
        Ok(Box::new(sender::SqsSender {
            client: Client::connect(&self.queue, settings).await?,
            is_fifo: self.queue.path().ends_with(".fifo"),
            replayed_at: settings.replayed_at,
        }))
    }

    /// Tries the permissions of a receiver, with requests that cannot reach a message.
    pub(crate) async fn try_receiving(&self, settings: &Settings) -> Result<(), BrokerError> {
        let client = Client::connect(&self.queue, settings).await?;
        let too_many = json!({ "MaxNumberOfMessages": REQUEST_SIZE + 1, "VisibilityTimeout": 0 });
        client.try_action("ReceiveMessage", too_many).await?;
        let unknown = json!({ "Entries": [{ "Id": "0", "ReceiptHandle": "unknown" }] });
        client.try_action("DeleteMessageBatch", unknown).await
    }

    /// Tries the permission of a sender, with a batch that has no message.
    pub(crate) async fn try_sending(&self, settings: &Settings) -> Result<(), BrokerError> {
        let client = Client::connect(&self.queue, settings).await?;
        let empty = json!({ "Entries": [] });
        client.try_action("SendMessageBatch", empty).await
    }
}
