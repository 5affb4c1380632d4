//! Apache Kafka, through the client `krafka`.

mod receiver;
mod sender;

use std::collections::HashMap;
use std::time::Duration;

use krafka::admin::{DescribeTopicsOptions, TopicDescription};
use krafka::auth::{AuthConfig, TlsConfig};
use krafka::error::ErrorCode;
use krafka::{Kafka, KrafkaError};
use percent_encoding::percent_decode_str;

use self::receiver::Start;
use crate::{BrokerError, Receiver, Sender, Settings};

/// Limit of one request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Limit of one call, in which the client repeats failed requests.
const TIMEOUT: Duration = Duration::from_secs(14);
/// Age at which the client reads the topic's description again. A receiver notices a changed topic
/// or a dead broker this way.
const METADATA_MAX_AGE: Duration = Duration::from_secs(3);

#[derive(Clone)]
pub(crate) struct Address {
    /// `HOST:PORT`, separated by commas.
    servers: String,
    topic: String,
    group: Option<String>,
    start: Option<Start>,
    security: AuthConfig,
}

impl Address {
    /// Parses by hand, because a list of hosts is not a valid URL. No error quotes the URL: an
    /// unescaped `/` or `?` would make the rest of a password look like a topic or a parameter.
    pub(crate) fn parse(url: &str) -> Result<Self, BrokerError> {
        let rest = url.trim_start_matches("kafka://");
        let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
        let (authority, topic) = rest.split_once('/').unwrap_or((rest, ""));
        let (login, servers) = authority.rsplit_once('@').unwrap_or(("", authority));
        let is_server = |server: &str| {
            let (host, port) = server.rsplit_once(':').unwrap_or_default();
            url::Host::parse(host).is_ok() && port.parse::<u16>().is_ok()
        };
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
        let is_topic = (1..=249).contains(&topic.len()) && topic.chars().all(is_allowed);
        if !servers.split(',').all(is_server) || !is_topic {
            return Err(invalid(
                "write kafka://HOST:PORT,HOST:PORT/TOPIC, and percent-encode the password",
            ));
        }
        let mut parameters = HashMap::new();
        for (name, value) in url::form_urlencoded::parse(query.as_bytes()).into_owned() {
            let is_known = ["tls", "sasl", "group", "start", "ca_file"].contains(&name.as_str());
            if !is_known || value.is_empty() || parameters.insert(name, value).is_some() {
                return Err(invalid(
                    "use only the parameters tls, sasl, group, start and ca_file, each once and with a value",
                ));
            }
        }
        let start = match parameters.get("start").map(String::as_str) {
            None => None,
            Some("earliest") => Some(Start::Earliest),
            Some("latest") => Some(Start::Latest(<_>::default())),
            Some(_) => return Err(invalid("set `start` to earliest or latest")),
        };
        Ok(Self {
            start,
            servers: servers.to_owned(),
            topic: topic.to_owned(),
            security: security(login, &parameters)?,
            group: parameters.remove("group"),
        })
    }

    /// Returns where a new consumer group starts. It has no default, because either choice can do
    /// harm.
    pub(crate) fn start(&self) -> Result<&Start, BrokerError> {
        let next_step = "add `start=earliest` to create a job for every record that the topic has kept, or `start=latest` for new records only";
        self.start.as_ref().ok_or_else(|| invalid(next_step))
    }

    pub(crate) async fn receiver(
        &self,
        settings: &Settings,
    ) -> Result<Box<dyn Receiver>, BrokerError> {
        let group = self.group.clone();
        let start = self.start()?;
        let group = group.unwrap_or_else(|| format!("stanchion-{}", settings.name));
        let connect = async {
            let (kafka, topic) = self.connect(settings).await?;
            receiver::connect(&kafka, &topic, group, start).await
        };
        bounded("connect to Kafka", connect).await
    }

    pub(crate) async fn sender(&self, settings: &Settings) -> Result<Box<dyn Sender>, BrokerError> {
        if self.group.is_some() || self.start.is_some() {
            return Err(invalid(
                "remove `group` and `start`, which are only for sources",
            ));
        }
        let connect = async {
            let (kafka, topic) = self.connect(settings).await?;
            sender::connect(&kafka, topic.name).await
        };
        bounded("connect to Kafka", connect).await
    }

    async fn connect(&self, settings: &Settings) -> krafka::Result<(Kafka, TopicDescription)> {
        let kafka = Kafka::builder(&self.servers)
            .client_id(format!("stanchion-{}", settings.name))
            .security(self.security.clone())
            .request_timeout(REQUEST_TIMEOUT)
            .metadata_max_age(METADATA_MAX_AGE)
            .allow_auto_create_topics(false)
            // The task that closes idle connections would outlive the client by a minute.
            .connections_max_idle(None)
            .connect()
            .await?;
        let admin = kafka.admin();
        let options = DescribeTopicsOptions::default();
        let mut topics = admin.describe_topics([&self.topic], options).await?;
        match topics.remove(&self.topic) {
            Some(Err(KrafkaError::Broker {
                code: ErrorCode::UnknownTopicOrPartition,
                ..
            }))
            | None => Err(KrafkaError::unknown_topic(&self.topic)),
            Some(topic) => Ok((kafka, topic?)),
        }
    }
}

fn security(login: &str, parameters: &HashMap<String, String>) -> Result<AuthConfig, BrokerError> {
    let parameter = |name: &str| parameters.get(name).map(String::as_str);
    let decode = |text| {
        let decoded = percent_decode_str(text).decode_utf8();
        decoded.map_err(|_| invalid("encode the user and the password in UTF-8"))
    };
    let (user, password) = login.split_once(':').unwrap_or((login, ""));
    let user = decode(user)?;
    let password = decode(password)?;
    let has_login = !user.is_empty() && !password.is_empty();
    let sasl = match parameter("sasl") {
        None if login.is_empty() => AuthConfig::plaintext(),
        Some("plain") if has_login => AuthConfig::sasl_plain(user, password),
        Some("scram-sha-256") if has_login => AuthConfig::sasl_scram_sha256(user, password),
        Some("scram-sha-512") if has_login => AuthConfig::sasl_scram_sha512(user, password),
        _ => {
            return Err(invalid(
                "use USER:PASSWORD@ together with sasl=plain, sasl=scram-sha-256 or sasl=scram-sha-512",
            ));
        }
    };
    match (parameter("tls"), parameter("ca_file")) {
        (None | Some("false"), None) => Ok(sasl),
        (Some("true"), None) => Ok(sasl.with_tls(TlsConfig::new())),
        (Some("true"), Some(path)) => Ok(sasl.with_tls(TlsConfig::new().with_ca_cert(path))),
        _ => Err(invalid(
            "set `tls` to true or false; `ca_file` needs tls=true",
        )),
    }
}

fn invalid(next_step: &str) -> BrokerError {
    BrokerError::Config(format!("invalid Kafka URL: {next_step}"))
}

/// Runs a call of the client for at most [`TIMEOUT`].
async fn bounded<T>(
    action: &str,
    call: impl Future<Output = krafka::Result<T>>,
) -> Result<T, BrokerError> {
    let result = tokio::time::timeout(TIMEOUT, call).await;
    let result = result.map_err(|_| timed_out(action))?;
    result.map_err(|error| explain(action, &error))
}

fn timed_out(action: &str) -> BrokerError {
    BrokerError::Unavailable(format!(
        "cannot {action}: no response within {TIMEOUT:?}; check the brokers and their `advertised.listeners`"
    ))
}

fn explain(action: &str, error: &KrafkaError) -> BrokerError {
    let failed = format!("cannot {action}: {error}");
    let fix = |next_step| BrokerError::Config(format!("{failed}; {next_step}"));
    match error {
        KrafkaError::Auth { .. } | KrafkaError::Config { .. } => {
            fix("check the user, the password, `sasl`, `tls` and `ca_file` in the URL")
        }
        KrafkaError::UnknownTopic { .. } => fix("create the topic, or correct the URL"),
        KrafkaError::Network(_) => BrokerError::Unavailable(format!(
            "{failed}; check that the brokers are running, and whether they need `tls` or `sasl`"
        )),
        KrafkaError::Broker { code, .. } => match code {
            ErrorCode::TopicAuthorizationFailed
            | ErrorCode::GroupAuthorizationFailed
            | ErrorCode::ClusterAuthorizationFailed => {
                fix("allow a source to read the topic and the group, and a webhook to write")
            }
            ErrorCode::MessageTooLarge
            | ErrorCode::RecordListTooLarge
            | ErrorCode::InvalidRecord => BrokerError::Rejected(format!(
                "{failed}; check the topic's settings, such as `max.message.bytes`"
            )),
            _ => BrokerError::Unavailable(failed),
        },
        _ => BrokerError::Unavailable(failed),
    }
}

/// Runs the cleanup of a dropped client, unless the runtime has ended.
fn in_background(cleanup: impl Future<Output: Send> + Send + 'static) {
    if let Ok(runtime) = tokio::runtime::Handle::try_current() {
        runtime.spawn(cleanup);
    }
}
