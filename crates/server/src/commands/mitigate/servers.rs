//! Requests to several servers at once, so that an unreachable one does not delay the others.

use std::time::Duration;

use anyhow::Context as _;
use futures_util::future::join_all;
use reqwest::{Client, Method, RequestBuilder, StatusCode, Url};
use serde_json::{Value, json};
use stanchion_http::HttpConfig;

use crate::commands::serve::own_url;

const TIMEOUT: Duration = Duration::from_secs(10);

pub(super) struct Servers {
    client: Client,
    urls: Vec<Url>,
    key: String,
}

/// Response of one server.
pub(super) struct Answer {
    pub(super) url: Url,
    /// `None` without a valid response. `detail` in the body is then the reason.
    pub(super) status: Option<StatusCode>,
    pub(super) body: Value,
}

impl Answer {
    pub(super) fn is_success(&self) -> bool {
        self.status.is_some_and(|status| status.is_success())
    }
}

pub(super) fn parse_url(text: &str) -> Result<Url, &'static str> {
    let is_valid = |url: &Url| matches!(url.scheme(), "http" | "https") && url.password().is_none();
    text.parse()
        .ok()
        .filter(is_valid)
        .ok_or("must be a URL such as http://10.0.0.1:8080")
}

impl Servers {
    pub(super) fn new(
        mut urls: Vec<Url>,
        key: Option<String>,
        own: &HttpConfig,
    ) -> anyhow::Result<Self> {
        let key =
            key.context("an API key with the scope `ops` is required: set STANCHION_KEY or --key")?;
        let mut client = Client::builder().timeout(TIMEOUT).no_proxy();
        if urls.is_empty() {
            // The certificate has the public name of the server, and not its address on this machine.
            client = client.tls_danger_accept_invalid_certs(true);
            urls.push(own_url(own).parse()?);
        }
        Ok(Self {
            client: client.build()?,
            urls,
            key,
        })
    }

    /// Sends a request for `/v1/PATH` to all servers.
    pub(super) async fn send(
        &self,
        method: Method,
        path: &str,
        query: &[(&str, Option<&str>)],
        body: Option<&Value>,
    ) -> Vec<Answer> {
        let send = async |base: &Url| {
            let mut url = base.clone();
            url.set_path(&format!("{}/v1/{path}", base.path().trim_end_matches('/')));
            let query = query
                .iter()
                .filter_map(|(name, value)| Some((name, (*value)?)));
            url.query_pairs_mut().extend_pairs(query);
            let mut request = self
                .client
                .request(method.clone(), url)
                .bearer_auth(&self.key);
            if let Some(body) = body {
                request = request.json(body);
            }
            let (status, body) = match fetch(request).await {
                Ok((status, body)) => (Some(status), body),
                Err(error) => (
                    None,
                    json!({"detail": format!("{error}: {}", error.root_cause())}),
                ),
            };
            Answer {
                url: base.clone(),
                status,
                body,
            }
        };
        join_all(self.urls.iter().map(send)).await
    }
}

async fn fetch(request: RequestBuilder) -> anyhow::Result<(StatusCode, Value)> {
    let response = request.send().await.context("no response")?;
    let status = response.status();
    let body = response.json().await.map(Value::Object);
    Ok((
        status,
        body.with_context(|| format!("the response ({status}) is not from Stanchion"))?,
    ))
}
