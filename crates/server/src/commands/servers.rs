//! Requests to several servers at once, so that an unreachable one does not delay the others.

use std::time::Duration;

use anyhow::Context as _;
use futures_util::future::join_all;
use reqwest::{Client, ClientBuilder, Method, RequestBuilder, StatusCode, Url};
use serde_json::{Value, json};
use stanchion_web::HttpConfig;

use super::serve::own_url;
use super::{Session, printable};

const TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Debug, clap::Args)]
pub(super) struct ServerArguments {
    /// Server URL; defaults to the configured server
    #[arg(long, value_name = "URL", value_parser = parse_url)]
    server: Option<Url>,
    /// API key with the scope ops
    #[arg(long, env = "STANCHION_KEY", hide_env_values = true)]
    key: Option<String>,
}

impl ServerArguments {
    pub(super) fn connect(self, session: &Session) -> anyhow::Result<Servers> {
        Servers::new(
            self.server.into_iter().collect::<Vec<_>>(),
            self.key,
            &session.config.server,
        )
    }
}

pub(super) struct Servers {
    /// A client for each URL, because only some of them may be behind a proxy.
    servers: Vec<(Url, Client)>,
    key: String,
}

/// Response of one server.
pub(super) struct Response {
    pub(super) url: Url,
    /// `None` without a valid response. `detail` in the body is then the reason.
    pub(super) status: Option<StatusCode>,
    pub(super) body: Value,
}

impl Response {
    pub(super) fn is_success(&self) -> bool {
        self.status.is_some_and(|status| status.is_success())
    }
}

/// Returns the API key of the arguments, or else the one in `STANCHION_KEY_FILE`.
pub(super) fn key_or_file(key: Option<String>) -> Option<String> {
    let key = key.filter(|key| !key.is_empty());
    let mut variables = stanchion_kernel::settings::variables().into_iter();
    key.or_else(|| Some(variables.find(|(name, _)| name == "STANCHION_KEY")?.1))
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
        let key = key_or_file(key).context(
            "an API key with the scope `ops` is required: set STANCHION_KEY, STANCHION_KEY_FILE or --key",
        )?;
        let is_own = urls.is_empty();
        if is_own {
            urls.push(own_url(own).parse()?);
        }
        let with_client = |url: Url| {
            let client = client(url.as_str(), is_own).timeout(TIMEOUT);
            anyhow::Ok((url, client.build()?))
        };
        let servers = urls
            .into_iter()
            .map(with_client)
            .collect::<Result<_, _>>()?;
        Ok(Self { servers, key })
    }

    /// Sends a request to a single server, and returns the body of a successful response.
    pub(super) async fn call(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> anyhow::Result<Value> {
        let response = self
            .send(method, path, &[], body)
            .await
            .pop()
            .context("no server")?;
        let reason = response.body["detail"]
            .as_str()
            .or(response.body["title"].as_str());
        anyhow::ensure!(
            response.is_success(),
            "{}: {}",
            response.url,
            printable(reason.unwrap_or("the request failed"))
        );
        Ok(response.body)
    }

    /// Sends a request for `/v1/PATH` to all servers.
    pub(super) async fn send(
        &self,
        method: Method,
        path: &str,
        query: &[(&str, Option<&str>)],
        body: Option<&Value>,
    ) -> Vec<Response> {
        let send = async |(base, client): &(Url, Client)| {
            let mut url = base.clone();
            url.set_path(&format!("{}/v1/{path}", base.path().trim_end_matches('/')));
            let query = query
                .iter()
                .filter_map(|(name, value)| Some((name, (*value)?)));
            url.query_pairs_mut().extend_pairs(query);
            let mut request = client.request(method.clone(), url).bearer_auth(&self.key);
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
            Response {
                url: base.clone(),
                status,
                body,
            }
        };
        join_all(self.servers.iter().map(send)).await
    }
}

/// Prepares a client for a server. `is_own` means that it runs on this machine, with this
/// configuration.
pub(super) fn client(url: &str, is_own: bool) -> ClientBuilder {
    if is_own {
        // The certificate has the public name of the server, and not its address on this machine.
        stanchion_http_client::direct().tls_danger_accept_invalid_certs(true)
    } else {
        stanchion_http_client::for_url(url)
    }
}

async fn fetch(request: RequestBuilder) -> anyhow::Result<(StatusCode, Value)> {
    let response = request.send().await.context("no response")?;
    let status = response.status();
    if status == StatusCode::NO_CONTENT {
        return Ok((status, Value::Null));
    }
    let body = response.json().await.map(Value::Object);
    Ok((
        status,
        body.with_context(|| format!("the response ({status}) is not from Stanchion"))?,
    ))
}
