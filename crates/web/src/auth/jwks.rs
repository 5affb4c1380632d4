use std::error::Error;
use std::path::PathBuf;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use metrics::counter;
use stanchion_kernel::breaker::{Breaker, BreakerConfig, State};
use stanchion_kernel::observe::{Dependency, breaker};
use stanchion_kernel::settings::redact;
use stanchion_kernel::{Clock, Timestamp};
use tokio::sync::{Semaphore, watch};

use super::jwk_set::{Algorithm, KeySet, VerifyingKey};
use crate::config::read_file;

/// Maximum size of the document in bytes.
const MAX_DOCUMENT_BYTES: usize = 256 * 1024;
/// Timeout of a download.
const FETCH_TIMEOUT: Duration = Duration::from_secs(5);
/// Time after the start of a reload for which requests wait for its keys.
const MAX_WAIT: Duration = Duration::from_secs(1);
/// Shortest pause before an extra reload, which an unknown key id or a failed reload triggers. The
/// pause is a thirtieth of the refresh interval, within these two bounds.
const MIN_RELOAD_PAUSE: Duration = Duration::from_secs(1);
/// Longest pause before an extra reload. Tokens that are signed with a new key can get 503 for this
/// long.
const MAX_RELOAD_PAUSE: Duration = Duration::from_secs(10);

/// Maximum number of requests that wait for a reload. Further requests fail immediately.
const MAX_WAITING: usize = 16;

/// Public keys from a JWKS file or URL. If a reload fails, the previous keys stay valid.
#[derive(Clone, Debug)]
pub(crate) struct Jwks(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    source: Source,
    issuer: Dependency,
    breaker: Breaker,
    clock: Clock,
    refresh_every: Duration,
    unknown_every: Duration,
    current: RwLock<Arc<KeySet>>,
    reload: watch::Sender<Reload>,
    waiting: Semaphore,
}

/// State of the only or the last reload, with its monotonic time.
#[derive(Clone, Copy, Debug)]
enum Reload {
    RunningSince(Duration),
    Ended {
        at: Duration,
        /// Start of the reload; `None` if it failed.
        complete_since: Option<Timestamp>,
    },
}

/// Error for a key that may be missing only because the issuer's current keys are not loaded yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct KeyPending {
    pub(crate) retry_after_seconds: u32,
}

#[derive(Debug)]
enum Source {
    File(PathBuf),
    Url(reqwest::Client, reqwest::Url),
}

/// Error while loading the public keys of tokens.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum JwksError {
    /// Invalid configuration.
    #[error("auth.jwks: {0}")]
    Config(String),
    /// The file or URL is unreadable.
    #[error("cannot read the JWKS: {0}")]
    Read(String),
    /// The document is larger than 256 KiB.
    #[error("the JWKS is larger than {MAX_DOCUMENT_BYTES} bytes")]
    TooLarge,
    /// The document is not a JWK set.
    #[error("the JWKS is not a JWK set: {0}")]
    Parse(#[from] serde_json::Error),
    /// The file has no supported key.
    #[error("the JWKS has no RS256, ES256 or EdDSA key")]
    Empty,
}

impl Jwks {
    /// Loads the keys. A file must be readable. A URL that does not respond is retried later.
    /// `dependency` names it in metrics.
    pub(crate) async fn open(
        source: &str,
        dependency: &'static str,
        refresh_every: Duration,
        clock: Clock,
    ) -> Result<Self, JwksError> {
        let source = if source.starts_with("http://") || source.starts_with("https://") {
            Source::Url(
                client(source)?,
                source.parse().map_err(|_| invalid_url(source))?,
            )
        } else {
            Source::File(PathBuf::from(source))
        };
        let must_work = matches!(source, Source::File(_));
        let began = clock.monotonic();
        // Reloads are rare, so that three failures in a row open the breaker.
        let settings = BreakerConfig {
            window: 3,
            error_percent: 100,
            ..BreakerConfig::for_timeout(FETCH_TIMEOUT)
        };
        let jwks = Self(Arc::new(Inner {
            source,
            issuer: Dependency::new(dependency),
            breaker: breaker(dependency, settings, &clock),
            clock,
            refresh_every,
            unknown_every: (refresh_every / 30).clamp(MIN_RELOAD_PAUSE, MAX_RELOAD_PAUSE),
            current: RwLock::default(),
            reload: watch::Sender::new(Reload::RunningSince(began)),
            waiting: Semaphore::new(MAX_WAITING),
        }));
        match jwks.load().await {
            Err(error) if must_work => Err(error),
            Ok(0) if must_work => Err(JwksError::Empty),
            _ => Ok(jwks),
        }
    }

    /// Finds the key of a token that was issued at `issued`. An unknown key id triggers a reload,
    /// at most once per interval.
    ///
    /// Clients sign their users out if a token is invalid. The result is `None` only if a complete
    /// reload began after `issued`.
    pub(crate) async fn find(
        &self,
        kid: Option<&str>,
        algorithm: Algorithm,
        issued: Timestamp,
    ) -> Result<Option<VerifyingKey>, KeyPending> {
        if let Some(key) = self.current().find(kid, algorithm) {
            return Ok(Some(key.clone()));
        }
        self.start_reload(self.0.unknown_every);
        if self.0.breaker.state() == State::Closed {
            self.wait_for_reload().await;
        }
        // The state is read before the keys, because they are replaced before a reload ends.
        let reload = *self.0.reload.borrow();
        if let Some(key) = self.current().find(kid, algorithm) {
            return Ok(Some(key.clone()));
        }
        match reload {
            Reload::Ended {
                complete_since: Some(since),
                ..
            } if since >= issued => Ok(None),
            Reload::Ended { at, .. } => Err(self.pending_until(at + self.0.unknown_every)),
            Reload::RunningSince(began) => Err(self.pending_until(began + MAX_WAIT)),
        }
    }

    fn pending_until(&self, next: Duration) -> KeyPending {
        let wait = next.saturating_sub(self.0.clock.monotonic());
        KeyPending {
            retry_after_seconds: wait.as_secs_f64().ceil().max(1.0) as u32,
        }
    }

    /// Reloads the keys periodically, and earlier after a failure. Runs until it is cancelled.
    pub(crate) async fn follow(&self) {
        let mut reload = self.0.reload.subscribe();
        loop {
            let ended = reload.wait_for(|reload| matches!(reload, Reload::Ended { .. }));
            let is_complete = matches!(
                ended.await.as_deref(),
                Ok(Reload::Ended {
                    complete_since: Some(_),
                    ..
                })
            );
            let pause = if is_complete {
                self.0.refresh_every
            } else {
                self.0.unknown_every
            };
            tokio::time::sleep(pause).await;
            self.start_reload(Duration::ZERO);
        }
    }

    fn current(&self) -> Arc<KeySet> {
        Arc::clone(
            &self
                .0
                .current
                .read()
                .unwrap_or_else(PoisonError::into_inner),
        )
    }

    /// Reloads the keys in a task of its own, because a request can be cancelled. Does nothing if a
    /// reload is running or ended less than `min_age` ago.
    fn start_reload(&self, min_age: Duration) {
        let now = self.0.clock.monotonic();
        let starts = self.0.reload.send_if_modified(|reload| {
            let is_due = match *reload {
                Reload::RunningSince(_) => false,
                Reload::Ended { at, .. } => now.saturating_sub(at) >= min_age,
            };
            if is_due {
                *reload = Reload::RunningSince(now);
            }
            is_due
        });
        if starts {
            let jwks = self.clone();
            tokio::spawn(async move { jwks.load().await });
        }
    }

    /// Waits until no reload is running, or until [`MAX_WAIT`] after its start. Returns immediately
    /// if too many requests wait.
    async fn wait_for_reload(&self) {
        let mut reload = self.0.reload.subscribe();
        let Reload::RunningSince(began) = *reload.borrow() else {
            return;
        };
        let Ok(_permit) = self.0.waiting.try_acquire() else {
            return;
        };
        let elapsed = self.0.clock.monotonic().saturating_sub(began);
        let ended = reload.wait_for(|reload| matches!(reload, Reload::Ended { .. }));
        let _ = tokio::time::timeout(MAX_WAIT.saturating_sub(elapsed), ended).await;
    }

    async fn read(&self) -> Result<KeySet, JwksError> {
        let permit = self.0.breaker.acquire();
        let permit = permit.map_err(|open| JwksError::Read(open.to_string()))?;
        let document = self.0.source.read().await;
        permit.finish(document.is_ok());
        Ok(KeySet::parse(&document?)?)
    }

    /// Loads the keys, and marks the reload as ended. Returns the number of keys.
    async fn load(&self) -> Result<usize, JwksError> {
        let began = self.0.clock.now();
        let read = self.read().await;
        let outcome = if read.is_ok() { "ok" } else { "failed" };
        counter!("stanchion_auth_jwks_refreshes_total", "outcome" => outcome).increment(1);
        // After an error, the previous keys stay valid.
        let loaded = read.map(|keys| {
            let count = keys.len();
            if count == 0 {
                tracing::warn!(
                    "the JWKS has no RS256, ES256 or EdDSA key; all tokens are rejected"
                );
            }
            let current = self.0.current.write();
            *current.unwrap_or_else(PoisonError::into_inner) = Arc::new(keys);
            count
        });
        self.0.issuer.record(match &loaded {
            Ok(_) => Ok(()),
            Err(error) => Err(error),
        });
        self.0.reload.send_replace(Reload::Ended {
            at: self.0.clock.monotonic(),
            complete_since: loaded.is_ok().then_some(began),
        });
        loaded
    }
}

impl Source {
    async fn read(&self) -> Result<Vec<u8>, JwksError> {
        let document = match self {
            Self::File(path) => {
                let file = path.clone();
                let read = tokio::task::spawn_blocking(move || read_file(&file)).await;
                read.unwrap_or_else(|error| Err(error.into()))
                    .map_err(|error| JwksError::Read(format!("{}: {error}", path.display())))?
            }
            Self::Url(client, url) => return fetch(client, url.clone()).await,
        };
        if document.len() > MAX_DOCUMENT_BYTES {
            return Err(JwksError::TooLarge);
        }
        Ok(document)
    }
}

async fn fetch(client: &reqwest::Client, url: reqwest::Url) -> Result<Vec<u8>, JwksError> {
    let request = client
        .get(url)
        .header("accept", "application/jwk-set+json, application/json");
    let response = request
        .send()
        .await
        .and_then(reqwest::Response::error_for_status)
        .map_err(failed)?;
    read_body(response).await
}

fn failed(error: reqwest::Error) -> JwksError {
    JwksError::Read(describe(error))
}

/// Describes a failed request by its causes, such as an untrusted certificate, and without its URL.
pub(super) fn describe(error: reqwest::Error) -> String {
    let error = error.without_url();
    let causes = std::iter::successors(Some(&error as &dyn Error), |&error| error.source());
    let causes: Vec<String> = causes.map(ToString::to_string).collect();
    causes.join(": ")
}

/// Reads a response of up to [`MAX_DOCUMENT_BYTES`].
pub(super) async fn read_body(mut response: reqwest::Response) -> Result<Vec<u8>, JwksError> {
    let mut document = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(failed)? {
        if document.len() + chunk.len() > MAX_DOCUMENT_BYTES {
            return Err(JwksError::TooLarge);
        }
        document.extend_from_slice(&chunk);
    }
    Ok(document)
}

pub(super) fn client(url: &str) -> Result<reqwest::Client, JwksError> {
    stanchion_http_client::for_url(url)
        .timeout(FETCH_TIMEOUT)
        .redirect(reqwest::redirect::Policy::none())
        .build()
        .map_err(|error| JwksError::Config(error.to_string()))
}

fn invalid_url(source: &str) -> JwksError {
    JwksError::Config(format!("`{}` is not a URL", redact(source)))
}

#[cfg(test)]
mod tests {
    use stanchion_kernel::ManualClock;
    use stanchion_testkit::{eventually, within};
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::{TcpListener, TcpStream};

    use super::*;

    /// Key of RFC 8037, appendix A.2.
    const DOCUMENT: &str = r#"{"keys":[{"kty":"OKP","crv":"Ed25519","alg":"EdDSA","kid":"new","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}"#;

    const DEADLINE: Duration = Duration::from_secs(60);

    type Found = Result<Option<VerifyingKey>, KeyPending>;

    async fn find(jwks: Jwks, issued: Timestamp) -> Found {
        jwks.find(Some("new"), Algorithm::EdDSA, issued).await
    }

    /// Key set of an issuer that rejects the first connection.
    async fn unavailable() -> (Jwks, ManualClock, TcpListener) {
        let issuer = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let source = format!("http://{}/", issuer.local_addr().unwrap());
        let (clock, time) = Clock::manual(Timestamp::default());
        let refresh_every = Duration::from_mins(5);
        let opened = Jwks::open(&source, "issuer", refresh_every, clock);
        let rejected = async { drop(accept(&issuer).await) };
        let (jwks, ()) = tokio::join!(opened, rejected);
        time.advance(MAX_RELOAD_PAUSE);
        (jwks.unwrap(), time, issuer)
    }

    async fn accept(issuer: &TcpListener) -> TcpStream {
        let accepted = within("a connection to the issuer", DEADLINE, issuer.accept());
        accepted.await.unwrap().0
    }

    async fn respond(mut connection: TcpStream, document: &str) {
        let mut head = [0; 2048];
        let read = within("a request", DEADLINE, connection.read(&mut head));
        assert!(read.await.unwrap() > 0);
        let length = document.len();
        let response = format!("HTTP/1.1 200 OK\r\ncontent-length: {length}\r\n\r\n{document}");
        connection.write_all(response.as_bytes()).await.unwrap();
    }

    #[tokio::test]
    async fn a_slow_reload_delays_few_requests_and_survives_their_end() {
        let (jwks, time, issuer) = unavailable().await;
        let issued = Timestamp::default();
        let start = || tokio::spawn(find(jwks.clone(), issued));
        let waiting: Vec<_> = (0..MAX_WAITING).map(|_| start()).collect();
        let connection = accept(&issuer).await;
        eventually("all places are taken", FETCH_TIMEOUT, || async {
            jwks.0.waiting.available_permits() == 0
        })
        .await;
        let further = tokio::time::timeout(MAX_WAIT / 2, find(jwks.clone(), issued)).await;
        assert!(further.expect("an immediate error").is_err());

        waiting.iter().for_each(tokio::task::JoinHandle::abort);
        time.advance(MAX_WAIT);
        let late = tokio::time::timeout(FETCH_TIMEOUT / 2, find(jwks.clone(), issued)).await;
        assert!(late.expect("an early error").is_err());

        respond(connection, DOCUMENT).await;
        let mut reload = jwks.0.reload.subscribe();
        let ended = reload.wait_for(|reload| matches!(reload, Reload::Ended { .. }));
        within("the reload ends", DEADLINE, ended).await.unwrap();
        assert!(
            matches!(find(jwks, issued).await, Ok(Some(_))),
            "the first reload continued"
        );
    }

    #[tokio::test]
    async fn no_request_waits_for_an_issuer_that_has_failed_three_times() {
        let (jwks, time, issuer) = unavailable().await;
        for _ in 0..2 {
            let started = tokio::spawn(find(jwks.clone(), Timestamp::default()));
            drop(accept(&issuer).await);
            assert!(started.await.unwrap().is_err());
            time.advance(Duration::from_secs(10));
        }
        let found = futures_util::FutureExt::now_or_never(find(jwks.clone(), Timestamp::default()));
        assert!(matches!(found, Some(Err(_))));
        respond(accept(&issuer).await, DOCUMENT).await;
        let is_closed = || async { jwks.0.breaker.state() == State::Closed };
        eventually("the trial closes the breaker", FETCH_TIMEOUT, is_closed).await;
    }

    #[tokio::test]
    async fn a_key_is_missing_only_after_a_complete_reload_that_began_after_the_issue() {
        let (jwks, time, issuer) = unavailable().await;
        let now = || jwks.0.clock.now();
        let started = tokio::spawn(find(jwks.clone(), now()));
        drop(accept(&issuer).await);
        let failed = started.await.unwrap();
        assert_eq!(
            failed.unwrap_err().retry_after_seconds,
            10,
            "the reload failed"
        );

        time.advance(Duration::from_secs(10));
        let issued = now();
        let started = tokio::spawn(find(jwks.clone(), issued));
        respond(accept(&issuer).await, "{\"keys\":[]}").await;
        assert!(matches!(started.await.unwrap(), Ok(None)));
        time.advance(Duration::from_secs(1));
        assert!(matches!(find(jwks.clone(), issued).await, Ok(None)));
        let newer = find(jwks.clone(), now()).await;
        assert_eq!(newer.unwrap_err().retry_after_seconds, 9);
    }
}
