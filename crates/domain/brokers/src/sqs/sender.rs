use async_trait::async_trait;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use futures_util::future::join_all;
use ring::digest::{SHA256, digest};
use serde_json::{Value, json};
use stanchion_kernel::Timestamp;

use super::client::{Client, refusal_of_entry};
use super::{CONCURRENCY, REQUEST_SIZE};
use crate::{BrokerError, Event, Sender};

const ACTION: &str = "SendMessageBatch";

pub(super) struct SqsSender {
    pub(super) client: Client,
    pub(super) is_fifo: bool,
    pub(super) replayed_at: Option<Timestamp>,
}

#[async_trait]
impl Sender for SqsSender {
    fn batch_size(&self) -> usize {
        CONCURRENCY * REQUEST_SIZE
    }

    async fn send(&mut self, events: &[Event]) -> Vec<Result<(), BrokerError>> {
        let requests = events
            .chunks(REQUEST_SIZE)
            .map(|chunk| self.send_ten(chunk));
        join_all(requests).await.concat()
    }
}

impl SqsSender {
    async fn send_ten(&self, events: &[Event]) -> Vec<Result<(), BrokerError>> {
        match self.request(events).await {
            Ok(results) => results,
            // SQS refuses a whole request that is too large, so each event gets its own.
            Err(BrokerError::Rejected(_)) if events.len() > 1 => {
                let results = join_all(events.chunks(1).map(|chunk| self.request(chunk))).await;
                let flatten =
                    |result: Result<_, _>| result.unwrap_or_else(|error| vec![Err(error)]);
                results.into_iter().flat_map(flatten).collect()
            }
            Err(error) => vec![Err(error); events.len()],
        }
    }

    async fn request(&self, events: &[Event]) -> Result<Vec<Result<(), BrokerError>>, BrokerError> {
        let entries = events.iter().map(|event| self.entry(event)).collect();
        let results = self.client.batch(ACTION, entries).await?;
        Ok(results
            .into_iter()
            .map(|result| result.map_err(|failure| refusal_of_entry(ACTION, &failure)))
            .collect())
    }

    fn entry(&self, event: &Event) -> Value {
        let mut entry = json!({ "MessageBody": event.body });
        if self.is_fifo {
            entry["MessageGroupId"] = group(&event.key).into();
            entry["MessageDeduplicationId"] = match self.replayed_at {
                Some(time) => format!("{}.{}", event.id, time.as_micros()).into(),
                None => event.id.as_str().into(),
            };
        }
        entry
    }
}

/// Returns the key if SQS allows it as the name of a group, else its hash.
fn group(key: &str) -> String {
    if (1..=128).contains(&key.len()) && key.bytes().all(|byte| byte.is_ascii_graphic()) {
        return key.to_owned();
    }
    BASE64_STANDARD.encode(digest(&SHA256, key.as_bytes()))
}
