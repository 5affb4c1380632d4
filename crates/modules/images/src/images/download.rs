//! Downloads of images by URL, with protection against server-side request forgery (SSRF).

use std::collections::HashMap;
use std::error::Error;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::{StreamExt as _, TryStreamExt as _};
use reqwest::header::{ACCEPT, ACCEPT_ENCODING, LOCATION};
use reqwest::{Client, Response, Url};
use stanchion_http_client::{Refused, retry_after};
use stanchion_kernel::Uuid;
use stanchion_shop::ShopError::{self, BadUrl, Download, HostPaused};
use tokio::sync::OnceCell;

use super::memory::Locks;
use super::{Images, Upload};

const MAX_REDIRECTS: usize = 5;
const SLOTS_PER_HOST: usize = 4;
/// Time between the turns of jobs that found no slot. It bounds the cost of a large backlog, which would otherwise be polled.
const PACE: Duration = Duration::from_millis(50);
/// Time for which further failures with the same host and cause are not logged.
const LOG_INTERVAL: Duration = Duration::from_hours(1);
/// Largest number of failures that are logged within this time.
const MAX_LOGGED: usize = 1_000;
/// Shortest pause, so that `Retry-After: 0` or a date in the past causes no busy loop.
const MIN_PAUSE: Duration = Duration::from_secs(1);
/// Largest number of hosts whose pauses are remembered.
const MAX_PAUSES: usize = 10_000;
/// Shop CDNs convert other formats, such as HEIC, to one of these.
const FORMATS: &str = "image/jpeg, image/png, image/webp, image/gif";

/// State of the downloads of a process.
#[derive(Debug, Default)]
pub(super) struct Downloads {
    client: OnceCell<Client>,
    hosts: Mutex<Hosts>,
    /// End of the pause of each host that has sent `Retry-After`.
    pauses: Mutex<HashMap<String, Duration>>,
    /// Time of the last log line for each host and cause of a failure.
    logged: Mutex<HashMap<(String, String), Duration>>,
    /// Jobs with the same URL run one after another, so that the later ones find the image.
    pub(super) sources: Locks,
}

impl Downloads {
    /// Returns the end of a host's pause, if it has one.
    fn paused_until(&self, host: &str, now: Duration) -> Option<Duration> {
        self.pauses().get(host).copied().filter(|end| *end > now)
    }

    /// Stops the requests to a host. A shorter pause from a concurrent request does not end a longer one.
    fn pause(&self, host: &str, now: Duration, wait: Duration) {
        let mut pauses = self.pauses();
        pauses.retain(|_, end| *end > now);
        if pauses.len() < MAX_PAUSES {
            let end = pauses.entry(host.to_owned()).or_default();
            *end = (now + wait).max(*end);
        }
    }

    fn pauses(&self) -> MutexGuard<'_, HashMap<String, Duration>> {
        self.pauses.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// For each purpose and host, a counter of its slots in use, and the last turn that was given out.
type Hosts = HashMap<(&'static str, Option<String>), (Slot, Duration)>;

/// Permit for one download. Its reference count is the number of permits of its host, plus one.
pub(super) type Slot = Arc<()>;

impl Images {
    /// Takes a slot for the host of `url`. Each `purpose` has its own, so that the jobs of an import do not lock out requests.
    pub(crate) fn slot(&self, purpose: &'static str, url: &str) -> Result<Slot, ShopError> {
        let url = Url::parse(url).ok();
        let host = url.as_ref().and_then(Url::host_str).unwrap_or_default();
        let now = self.store.clock().monotonic();
        let total = self.settings.download_slots;
        let hosts = self.downloads.hosts.lock();
        let mut hosts = hosts.unwrap_or_else(PoisonError::into_inner);
        let used = |slot: &Slot| Arc::strong_count(slot) - 1;
        hosts.retain(|_, (slot, turn)| used(slot) > 0 || *turn > now);
        if let Some(end) = self.downloads.paused_until(host, now) {
            // The turns begin after the pause, so that the waiting jobs do not all return at once.
            let (_, turn) = hosts.entry((purpose, Some(host.to_owned()))).or_default();
            *turn = end.max(*turn + PACE);
            return Err(HostPaused(turn.saturating_sub(now)));
        }
        // Without any free slot, all hosts share one sequence of turns.
        let own = hosts.iter().filter(|(key, _)| key.0 == purpose);
        let is_full = own.map(|(_, (slot, _))| used(slot)).sum::<usize>() >= total;
        let host = (!is_full).then(|| host.to_owned());
        let (slot, turn) = hosts.entry((purpose, host)).or_default();
        if !is_full && used(slot) < SLOTS_PER_HOST.min(total.div_ceil(2)) {
            return Ok(Arc::clone(slot));
        }
        *turn = now.max(*turn) + PACE;
        Err(ShopError::HostBusy(turn.saturating_sub(now)))
    }

    /// Like [`Images::receive`], for the file at `url`. The caller holds a slot. Errors contain neither credentials nor the query.
    pub(crate) async fn download(
        &self,
        sender: &str,
        product: Uuid,
        url: &str,
    ) -> Result<Upload, ShopError> {
        self.cache.require_writable(product).await?;
        let url = Url::parse(url).map_err(|why| BadUrl(format!("the URL is invalid: {why}")))?;
        let response = self.get(url.clone()).await?;
        let bytes = response.bytes_stream().map_err(|why| failed(&url, why));
        self.receive(sender, product, bytes.boxed()).await
    }

    /// Logs the failed download of a job, once for each host and cause, because an import can have a million URLs of one host.
    pub(super) fn log_failure(&self, url: &str, error: &ShopError) {
        let cause = match error {
            // See `describe`.
            BadUrl(text) | Download(text) => {
                text.split_once(": ").map_or(&**text, |halves| halves.1)
            }
            ShopError::Media(_) | ShopError::Undecodable(_) => {
                "the file is not an acceptable image"
            }
            HostPaused(_) => "paused",
            _ => return,
        };
        let url = Url::parse(url).ok();
        let host = url.as_ref().and_then(Url::host_str).unwrap_or_default();
        let now = self.store.clock().monotonic();
        let logged = self.downloads.logged.lock();
        let mut logged = logged.unwrap_or_else(PoisonError::into_inner);
        logged.retain(|_, at| now.saturating_sub(*at) < LOG_INTERVAL);
        let key = (host.to_owned(), cause.to_owned());
        if logged.len() < MAX_LOGGED && !logged.contains_key(&key) {
            logged.insert(key, now);
            tracing::warn!(host, %error, "cannot download an image; similar failures are not logged for an hour");
        }
    }

    /// Requests a file and follows redirects. One deadline applies to all requests and to the body.
    async fn get(&self, mut url: Url) -> Result<Response, ShopError> {
        let cell = &self.downloads.client;
        let client = cell.get_or_try_init(async || self.client()).await;
        let client = client.map_err(|why| failed(&url, why))?;
        let clock = self.store.clock();
        let deadline = clock.monotonic() + self.settings.upload_timeout / 2;
        for _ in 0..=MAX_REDIRECTS {
            let ("http" | "https", Some(host)) = (url.scheme(), url.host_str()) else {
                return Err(BadUrl("a URL must begin with http:// or https://".into()));
            };
            let checked = self.settings.addresses.check(&url);
            checked.map_err(|refused| BadUrl(describe(&url, refused)))?;
            // A slot covers neither the target of a redirect nor a pause that began after it was taken.
            let now = clock.monotonic();
            if let Some(end) = self.downloads.paused_until(host, now) {
                return Err(HostPaused(end.saturating_sub(now)));
            }
            let request = client.get(url.clone()).header(ACCEPT, FORMATS);
            let request = request.header(ACCEPT_ENCODING, "identity");
            let request = request.timeout(deadline.saturating_sub(clock.monotonic()));
            let response = request.send().await.map_err(|why| failed(&url, why))?;
            let status = response.status();
            let location = response.headers().get(LOCATION);
            let next = location
                .and_then(|location| url.join(str::from_utf8(location.as_bytes()).ok()?).ok());
            let reason = describe(&url, format_args!("the host responded with {status}"));
            url = match (status.as_u16(), next) {
                (200, _) => return Ok(response),
                (301..=303 | 307 | 308, Some(next)) => next,
                (429 | 503, _) => {
                    let wait = retry_after(response.headers(), clock.now().to_datetime().into());
                    let wait = wait.ok_or(Download(reason))?.max(MIN_PAUSE);
                    self.downloads.pause(host, clock.monotonic(), wait);
                    return Err(HostPaused(wait));
                }
                (408 | 500.., _) => return Err(Download(reason)),
                _ => return Err(BadUrl(reason)),
            };
        }
        Err(BadUrl(describe(&url, "too many redirects")))
    }

    fn client(&self) -> reqwest::Result<Client> {
        let builder = || {
            let client = self.settings.addresses.client();
            client
                .pool_idle_timeout(Duration::from_secs(5))
                .user_agent(concat!("Stanchion/", env!("CARGO_PKG_VERSION")))
        };
        // A machine without root certificates can still use plain HTTP.
        let without_roots = |_| builder().tls_certs_only([]).build();
        builder().build().or_else(without_roots)
    }
}

fn failed(url: &Url, error: reqwest::Error) -> ShopError {
    let error = error.without_url();
    let mut cause: &dyn Error = &error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    if cause.is::<Refused>() {
        BadUrl(describe(url, cause))
    } else {
        Download(describe(url, cause))
    }
}

fn describe(url: &Url, reason: impl std::fmt::Display) -> String {
    let origin = url.origin().ascii_serialization();
    format!("cannot download {origin}{}: {reason}", url.path())
}
