//! Webhooks, as the Standard Webhooks specification defines them:
//! <https://www.standardwebhooks.com>.

mod excerpt;

use std::error::Error;
use std::time::Duration;

use reqwest::header::HeaderMap;
use reqwest::{Client, Response, header, redirect};
use stanchion_http_client::AddressPolicy;
use stanchion_kernel::Clock;
use url::Url;

use self::excerpt::excerpt;
use crate::{BrokerError, Event, Settings, SigningKey};

/// Size up to which a response is read, so that its connection can be used again.
const MAX_RESPONSE_BYTES: usize = 64 * 1024;
const SIGNATURE: &str = "webhook-signature";

pub(crate) fn parse(url: &str) -> Result<Url, BrokerError> {
    Url::parse(url).map_err(|error| BrokerError::Config(format!("the URL is invalid: {error}")))
}

/// An HTTP endpoint for events. Any number of requests can run at once, and share its connections.
pub struct WebhookClient {
    client: Client,
    url: Url,
    keys: Vec<SigningKey>,
    headers: HeaderMap,
    clock: Clock,
}

/// The response of a webhook.
#[derive(Clone, Debug)]
pub struct Reply {
    /// HTTP status.
    pub status: u16,
    /// The wait that a `Retry-After` header asks for, at most an hour.
    pub retry_after: Option<Duration>,
    /// The first 500 characters of the body, without the secrets of the request.
    pub body: String,
}

impl Reply {
    /// Returns whether the status confirms the event, blames the event, or says that the endpoint
    /// cannot take any.
    pub fn result(&self) -> Result<(), BrokerError> {
        let message = || format!("the endpoint responded with {}", self.status);
        match self.status {
            200..300 => Ok(()),
            408 | 410 | 429 | 502..=504 => Err(BrokerError::Unavailable(message())),
            _ => Err(BrokerError::Rejected(message())),
        }
    }
}

impl WebhookClient {
    /// Time in which an endpoint should respond.
    pub const TIMEOUT: Duration = Duration::from_secs(15);

    pub(crate) fn new(
        url: &Url,
        settings: &Settings,
        policy: Option<&AddressPolicy>,
    ) -> Result<Self, BrokerError> {
        let client = match policy {
            Some(policy) => policy.client(),
            None => stanchion_http_client::for_url(url.as_str()),
        };
        let client = client
            .redirect(redirect::Policy::none())
            .user_agent(concat!("Stanchion/", env!("CARGO_PKG_VERSION")))
            .timeout(Self::TIMEOUT);
        // A machine without root certificates can still send plain HTTP.
        let client = match url.scheme() {
            "http" => client.tls_certs_only([]),
            _ => client,
        };
        Ok(Self {
            client: client.build().map_err(unavailable)?,
            url: url.clone(),
            keys: settings.signing_keys.clone(),
            headers: HeaderMap::new(),
            clock: settings.clock.clone(),
        })
    }

    /// Adds headers to every event. Their values are treated as secrets.
    #[must_use]
    pub fn with_headers(self, mut headers: HeaderMap) -> Self {
        for value in headers.values_mut() {
            value.set_sensitive(true);
        }
        Self { headers, ..self }
    }

    pub(crate) async fn reach(&self) -> Result<(), BrokerError> {
        let response = self.client.head(self.url.clone()).send().await;
        response.map(drop).map_err(unavailable)
    }

    /// Sends an event. Each attempt is signed with the current time, because receivers reject a
    /// timestamp that is five minutes old.
    ///
    /// # Errors
    /// [`BrokerError::Unavailable`] if there is no response within `timeout`.
    pub async fn post(&self, event: &Event, timeout: Duration) -> Result<Reply, BrokerError> {
        let now = self.clock.now();
        let timestamp = now.as_micros() / 1_000_000;
        let content = format!("{}.{timestamp}.{}", event.id, event.body);
        let signatures = self.keys.iter().filter_map(|key| key.sign(&content, now));
        let request = self.client.post(self.url.clone()).timeout(timeout);
        let request = request.headers(self.headers.clone());
        // Common web frameworks reject or skip a body with the media type of CloudEvents.
        let request = request.header(header::CONTENT_TYPE, "application/json");
        let request = if self.keys.is_empty() {
            request
        } else {
            request
                .header("webhook-id", &event.id)
                .header("webhook-timestamp", timestamp)
                .header(SIGNATURE, signatures.collect::<Vec<_>>().join(" "))
        };
        let request = request.body(event.body.clone()).build();
        let request = request.map_err(unavailable)?;
        // These include the credentials of the URL, in Base64.
        let sent = request.headers().clone();
        let response = self.client.execute(request).await.map_err(unavailable)?;
        let now = self.clock.now().to_datetime().into();
        Ok(Reply {
            status: response.status().as_u16(),
            retry_after: stanchion_http_client::retry_after(response.headers(), now),
            body: self.start_of(response, &sent).await,
        })
    }

    /// Reads the response to a request with the headers `sent`.
    async fn start_of(&self, mut response: Response, sent: &HeaderMap) -> String {
        let mut bytes = Vec::new();
        while bytes.len() < MAX_RESPONSE_BYTES
            && let Ok(Some(chunk)) = response.chunk().await
        {
            bytes.extend_from_slice(&chunk);
        }
        let url = &self.url;
        let mut secrets = vec![url.path(), url.username()];
        secrets.extend(url.query());
        secrets.extend(url.password());
        secrets.extend(self.keys.iter().map(|key| key.secret.reveal()));
        for (name, value) in sent {
            if value.is_sensitive() || name == SIGNATURE {
                secrets.extend(value.to_str());
            }
        }
        excerpt(&String::from_utf8_lossy(&bytes), &secrets)
    }
}

/// Describes a failed request by its causes, and without its URL, which can contain a secret.
pub(crate) fn unavailable(error: reqwest::Error) -> BrokerError {
    let error = error.without_url();
    let causes = std::iter::successors(Some(&error as &dyn Error), |&error| error.source());
    let causes: Vec<String> = causes.map(ToString::to_string).collect();
    BrokerError::Unavailable(causes.join(": "))
}
