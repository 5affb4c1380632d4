//! Webhooks, as the Standard Webhooks specification defines them: <https://www.standardwebhooks.com>.

use std::error::Error;
use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::join_all;
use reqwest::{Client, Response, header, redirect};
use stanchion_kernel::Clock;
use url::Url;

use crate::{BrokerError, CONTENT_TYPE, Event, Sender, Settings, SigningKey};

/// Number of concurrent requests to one endpoint.
const CONCURRENCY: usize = 8;
const TIMEOUT: Duration = Duration::from_secs(15);
/// Size up to which a response is read, so that its connection can be used again.
const MAX_RESPONSE_BYTES: usize = 64 * 1024;

pub(crate) fn parse(url: &str) -> Result<Url, BrokerError> {
    Url::parse(url).map_err(|error| BrokerError::Config(format!("the URL is invalid: {error}")))
}

pub(crate) struct Webhook {
    client: Client,
    url: Url,
    keys: Vec<SigningKey>,
    clock: Clock,
}

#[async_trait]
impl Sender for Webhook {
    fn batch_size(&self) -> usize {
        CONCURRENCY
    }

    async fn send(&mut self, events: &[Event]) -> Vec<Result<(), BrokerError>> {
        join_all(events.iter().map(|event| self.post(event))).await
    }
}

impl Webhook {
    pub(crate) fn new(url: &Url, settings: &Settings) -> Result<Self, BrokerError> {
        let client = stanchion_http_client::for_url(url.as_str())
            .redirect(redirect::Policy::none())
            .user_agent(concat!("Stanchion/", env!("CARGO_PKG_VERSION")))
            .timeout(TIMEOUT);
        // A machine without root certificates can still send plain HTTP.
        let client = match url.scheme() {
            "http" => client.tls_certs_only([]),
            _ => client,
        };
        Ok(Self {
            client: client.build().map_err(unavailable)?,
            url: url.clone(),
            keys: settings.signing_keys.clone(),
            clock: settings.clock.clone(),
        })
    }

    pub(crate) async fn reach(&self) -> Result<(), BrokerError> {
        let response = self.client.head(self.url.clone()).send().await;
        response.map(drop).map_err(unavailable)
    }

    /// Signs each attempt with the present time, because receivers reject a timestamp that is five minutes old.
    async fn post(&self, event: &Event) -> Result<(), BrokerError> {
        let timestamp = self.clock.now().as_micros() / 1_000_000;
        let content = format!("{}.{timestamp}.{}", event.id, event.body);
        let signatures: Vec<_> = self.keys.iter().map(|key| key.sign(&content)).collect();
        let request = self.client.post(self.url.clone());
        let request = match self.keys.is_empty() {
            true => request.header(header::CONTENT_TYPE, "application/json"),
            false => request
                .header(header::CONTENT_TYPE, CONTENT_TYPE)
                .header("webhook-id", &event.id)
                .header("webhook-timestamp", timestamp)
                .header("webhook-signature", signatures.join(" ")),
        };
        let response = request
            .body(event.body.clone())
            .send()
            .await
            .map_err(unavailable)?;
        let status = response.status();
        discard(response).await;
        let message = || format!("the endpoint has responded with {status}");
        match status.as_u16() {
            200..300 => Ok(()),
            408 | 429 | 502..=504 => Err(BrokerError::Unavailable(message())),
            _ => Err(BrokerError::Rejected(message())),
        }
    }
}

async fn discard(mut response: Response) {
    let mut bytes = 0;
    while bytes < MAX_RESPONSE_BYTES
        && let Ok(Some(chunk)) = response.chunk().await
    {
        bytes += chunk.len();
    }
}

/// Describes a failed request by its causes, and without its URL, which can contain a secret.
pub(crate) fn unavailable(error: reqwest::Error) -> BrokerError {
    let error = error.without_url();
    let causes = std::iter::successors(Some(&error as &dyn Error), |&error| error.source());
    let causes: Vec<String> = causes.map(ToString::to_string).collect();
    BrokerError::Unavailable(causes.join(": "))
}
