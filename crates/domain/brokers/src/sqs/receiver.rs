use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::join_all;
use serde_json::{Value, json};
use stanchion_kernel::Timestamp;

use super::client::{Client, not_sqs};
use super::{CONCURRENCY, REQUEST_SIZE};
use crate::{BrokerError, Message, Receiver};

const POLL_SECONDS: u8 = 5;
/// Time after which SQS delivers an unacknowledged message again. It replaces the queue's own
/// timeout, which can be hours, because a message is held only for one commit.
const VISIBILITY_SECONDS: u8 = 15;
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct SqsReceiver {
    client: Client,
    /// Receipt handles of the last batch.
    receipts: Vec<String>,
}

#[async_trait]
impl Receiver for SqsReceiver {
    async fn receive(&mut self) -> Result<Vec<Message>, BrokerError> {
        self.receipts.clear();
        let mut batch = self.poll(POLL_SECONDS).await?;
        if batch.len() == REQUEST_SIZE {
            // An error here must not waste the deliveries of the other requests. If it lasts, the
            // next call reports it.
            let more = join_all((1..CONCURRENCY).map(|_| self.poll(0))).await;
            batch.extend(more.into_iter().flatten().flatten());
        }
        let messages;
        (self.receipts, messages) = batch.into_iter().unzip();
        Ok(messages)
    }

    async fn acknowledge(&mut self) -> Result<(), BrokerError> {
        let failures = self.settle("DeleteMessageBatch", json!({})).await?;
        match failures.iter().find(|failure| !is_expired(failure)) {
            None => Ok(()),
            Some(failure) => Err(BrokerError::Unavailable(format!(
                "SQS did not delete a message: {}",
                failure["Code"]
            ))),
        }
    }

    async fn backlog(&mut self) -> Result<u64, BrokerError> {
        self.client.backlog().await
    }

    async fn close(mut self: Box<Self>) {
        let entry = json!({ "VisibilityTimeout": 0 });
        let release = self.settle("ChangeMessageVisibilityBatch", entry);
        let _messages_return_anyway = tokio::time::timeout(CLOSE_TIMEOUT, release).await;
    }
}

impl SqsReceiver {
    pub(super) fn new(client: Client) -> Self {
        let receipts = Vec::new();
        Self { client, receipts }
    }

    async fn poll(&self, wait_seconds: u8) -> Result<Vec<(String, Message)>, BrokerError> {
        let request = json!({
            "MaxNumberOfMessages": REQUEST_SIZE,
            "WaitTimeSeconds": wait_seconds,
            "VisibilityTimeout": VISIBILITY_SECONDS,
            "MessageSystemAttributeNames": ["SentTimestamp"],
            "MessageAttributeNames": ["traceparent"],
        });
        let response = self.client.call("ReceiveMessage", request).await?;
        let messages = response["Messages"].as_array().into_iter().flatten();
        messages
            .map(|message| delivery(message).ok_or_else(not_sqs))
            .collect()
    }

    /// Calls an action with a copy of `entry` for each message of the last batch, and returns the
    /// failures of single entries.
    async fn settle(&mut self, action: &str, entry: Value) -> Result<Vec<Value>, BrokerError> {
        let with_receipt = |receipt: &String| {
            let mut entry = entry.clone();
            entry["ReceiptHandle"] = receipt.as_str().into();
            entry
        };
        let receipts = std::mem::take(&mut self.receipts);
        let request = |receipts: &[String]| {
            self.client
                .batch(action, receipts.iter().map(with_receipt).collect())
        };
        let mut failures = Vec::new();
        for results in join_all(receipts.chunks(REQUEST_SIZE).map(request)).await {
            failures.extend(results?.into_iter().filter_map(Result::err));
        }
        Ok(failures)
    }
}

/// Reads a message with its receipt handle.
fn delivery(fields: &Value) -> Option<(String, Message)> {
    let string = |value: &Value| value.as_str().map(str::to_owned);
    let sent_ms = fields["Attributes"]["SentTimestamp"].as_str();
    let sent_us = sent_ms.and_then(|millis| millis.parse::<i64>().ok()?.checked_mul(1_000));
    let message = Message {
        id: Some(string(&fields["MessageId"])?),
        body: string(&fields["Body"])?.into(),
        is_tombstone: false,
        published_at: sent_us.map(Timestamp::from_micros),
        traceparent: string(&fields["MessageAttributes"]["traceparent"]["StringValue"]),
    };
    Some((string(&fields["ReceiptHandle"])?, message))
}

/// Whether a receipt was older than the visibility timeout. That is harmless, because the message
/// is delivered again with the same id. A FIFO queue reports it as an invalid parameter.
fn is_expired(failure: &Value) -> bool {
    failure["Code"] == "ReceiptHandleIsInvalid" || failure["Code"] == "InvalidParameterValue"
}
