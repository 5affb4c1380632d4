use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ring::hmac;
use stanchion_kernel::settings::Secret;
use stanchion_kernel::{Clock, Timestamp};

use crate::BrokerError;

/// Settings of a connection besides its URL.
#[derive(Clone)]
pub struct Settings {
    /// Name of the source or webhook. The broker shows it, and the default consumer group of Kafka
    /// is `stanchion-NAME`.
    pub name: String,
    /// Environment variables. SQS takes its credentials from those that start with `AWS_`.
    pub variables: Vec<(String, String)>,
    /// Keys that sign webhooks. Without any, requests are unsigned, as for a chat server.
    pub signing_keys: Vec<SigningKey>,
    /// Time of the last replay. A FIFO queue of SQS drops an event that it got in the last five
    /// minutes, unless this has changed since.
    pub replayed_at: Option<Timestamp>,
    /// Clock for timestamps and signatures.
    pub clock: Clock,
}

/// A key that signs webhooks with HMAC-SHA256.
#[derive(Clone, Debug)]
pub struct SigningKey {
    key: hmac::Key,
    /// Kept to hide it in responses.
    pub(crate) secret: Secret,
    expires_at: Option<Timestamp>,
}

impl SigningKey {
    /// Reads a secret: `whsec_` and 24 to 64 bytes in Base64.
    pub fn parse(secret: &str) -> Result<Self, BrokerError> {
        let encoded = secret.strip_prefix("whsec_");
        let bytes = encoded.and_then(|encoded| BASE64_STANDARD.decode(encoded).ok());
        match bytes.filter(|bytes| (24..=64).contains(&bytes.len())) {
            Some(bytes) => Ok(Self {
                key: hmac::Key::new(hmac::HMAC_SHA256, &bytes),
                secret: Secret::new(secret),
                expires_at: None,
            }),
            None => Err(BrokerError::Config(
                "a secret must be `whsec_` followed by 24 to 64 bytes in Base64; create one with `echo whsec_$(openssl rand -base64 32)`".to_owned(),
            )),
        }
    }

    /// Sets the time from which the key signs nothing, for the old key of a rotation.
    #[must_use]
    pub fn until(self, expires_at: Option<Timestamp>) -> Self {
        Self { expires_at, ..self }
    }

    pub(crate) fn sign(&self, content: &str, now: Timestamp) -> Option<String> {
        self.expires_at.is_none_or(|end| now < end).then(|| {
            let signature = hmac::sign(&self.key, content.as_bytes());
            format!("v1,{}", BASE64_STANDARD.encode(signature))
        })
    }
}
