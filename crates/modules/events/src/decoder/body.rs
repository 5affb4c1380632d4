//! Finds the JSON in a message. Common producers wrap it in an envelope, or put bytes in front of
//! it.

use serde::Deserialize;
use serde_json::value::{RawValue, Value};
use stanchion_brokers::Message;

/// Size above which a message is not parsed.
const MAX_MESSAGE_BYTES: usize = 1 << 20;

/// The form in which SNS passes a message on to SQS, unless the webhook has raw message delivery.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct SnsEnvelope {
    r#type: String,
    topic_arn: String,
    message_id: String,
    message: String,
}

/// Returns the message that was published to SNS; `None` for any other message.
pub(super) fn without_envelope(message: &Message) -> Option<Message> {
    if message.body.len() > MAX_MESSAGE_BYTES {
        return None;
    }
    let envelope: SnsEnvelope = serde_json::from_slice(&message.body).ok()?;
    let is_sns = envelope.r#type == "Notification" && envelope.topic_arn.starts_with("arn:");
    is_sns.then(|| Message {
        // If SNS delivers a message twice, the copies have different ids in SQS.
        id: Some(envelope.message_id),
        body: envelope.message.into(),
        ..message.clone()
    })
}

/// Checks that a body is JSON. The error is the reason why it is not.
pub(super) fn parse(body: &[u8]) -> Result<&RawValue, String> {
    if body.len() > MAX_MESSAGE_BYTES {
        return Err(format!(
            "the message has more than {MAX_MESSAGE_BYTES} bytes"
        ));
    }
    let (json, advice) = match body {
        // The byte order mark of .NET and PowerShell.
        [0xef, 0xbb, 0xbf, json @ ..] => (json, ""),
        // The serializers of Confluent's Schema Registry write a zero and the id of the schema.
        // Avro can look like a JSON number.
        [0, _, _, _, _, json @ ..] if json.starts_with(b"{") => (json, ""),
        [0, ..] => (body, "; Avro and Protobuf are not supported"),
        [0x1f, 0x8b, ..] => (body, "; send it without gzip"),
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => (body, "; send it as UTF-8"),
        _ => (body, ""),
    };
    // A raw value alone would pass on input that crashes the parsers of workers: deep nesting,
    // `1e999` and unpaired surrogates.
    let parsed = serde_json::from_slice::<Value>(json).and_then(|_| serde_json::from_slice(json));
    parsed.map_err(|why| format!("the message is not JSON: {why}{advice}"))
}
