//! Downloads of images by URL, with protection against server-side request forgery (SSRF).
//!
//! A process has a few download slots for each host. They rarely run out, because a worker claims
//! only as many jobs as it can render. But while a slow host keeps its jobs waiting, the worker
//! claims further ones, since a claim cannot tell which of them are for other hosts. Those that
//! find no slot are snoozed until their *turn*. Each priority has its own sequence of turns, so an
//! urgent job does not queue behind a bulk import.

use std::collections::{BTreeMap, HashMap};
use std::error::Error;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::{StreamExt as _, TryStreamExt as _};
use reqwest::header::{ACCEPT, ACCEPT_ENCODING, LOCATION};
use reqwest::{Client, Response, Url};
use stanchion_http_client::{Refused, retry_after};
use stanchion_jobs::Priority;
use stanchion_kernel::Uuid;
use stanchion_shop::ShopError::{self, BadUrl, Download, HostPaused};
use tokio::sync::OnceCell;

use super::Images;
use super::memory::Locks;
use super::upload::SavedFile;

const MAX_REDIRECTS: usize = 5;
const SLOTS_PER_HOST: usize = 4;
/// Time between the turns of jobs that found no slot. It bounds the cost of a large backlog, which
/// would otherwise be polled.
const PACE: Duration = Duration::from_millis(50);
/// Longest wait for a slot, which a worker with more cores than slots needs even for a fast host.
/// It is also the shortest snooze.
const SLOT_WAIT: Duration = Duration::from_secs(1);
/// Time that a snoozed job may need to be claimed after its turn has come.
const TURN_GRACE: Duration = Duration::from_secs(2);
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

    /// Stops the requests to a host. A shorter pause from a concurrent request does not end a
    /// longer one.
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

/// The hosts in use for each purpose. `None` has the turns of the jobs that found all slots of the
/// process taken.
type Hosts = HashMap<(&'static str, Option<String>), Host>;

/// Permit for one download. Its reference count is the number of permits of its host, plus one.
pub(super) type Slot = Arc<()>;

/// The downloads from one host, and the jobs that wait for it.
#[derive(Debug, Default)]
struct Host {
    slot: Slot,
    /// Last turn that was given to each priority.
    turns: BTreeMap<Priority, Duration>,
}

impl Host {
    fn used(&self) -> usize {
        Arc::strong_count(&self.slot) - 1
    }

    /// Returns the number of slots that a job must leave free: one if a more urgent job waits for
    /// its turn.
    fn reserved(&self, priority: Priority) -> usize {
        usize::from(self.turns.keys().any(|waiting| *waiting < priority))
    }

    fn next_turn(&mut self, priority: Priority, earliest: Duration) -> Duration {
        let turn = self.turns.entry(priority).or_default();
        *turn = earliest.max(*turn + PACE);
        *turn
    }
}

impl Images {
    /// Takes a slot for the host of `url`. Each `purpose` has its own, so that the jobs of an
    /// import do not lock out requests.
    pub(crate) async fn slot(
        &self,
        purpose: &'static str,
        url: &str,
        priority: Priority,
    ) -> Result<Slot, ShopError> {
        let url = Url::parse(url).ok();
        let host = url.as_ref().and_then(Url::host_str).unwrap_or_default();
        let deadline = self.store.clock().monotonic() + SLOT_WAIT;
        loop {
            if let Some(slot) = self.try_slot(purpose, host, priority, deadline)? {
                return Ok(slot);
            }
            tokio::time::sleep(PACE).await;
        }
    }

    /// Returns `None` if the caller should wait for a slot, which it does until `deadline` unless
    /// others have already waited in vain.
    fn try_slot(
        &self,
        purpose: &'static str,
        name: &str,
        priority: Priority,
        deadline: Duration,
    ) -> Result<Option<Slot>, ShopError> {
        let now = self.store.clock().monotonic();
        let total = self.settings.download_slots;
        let hosts = self.downloads.hosts.lock();
        let mut hosts = hosts.unwrap_or_else(PoisonError::into_inner);
        hosts.retain(|_, host| {
            host.turns.retain(|_, turn| *turn + TURN_GRACE > now);
            host.used() > 0 || !host.turns.is_empty()
        });
        if let Some(end) = self.downloads.paused_until(name, now) {
            // The turns begin after the pause, so that the waiting jobs do not all return at once.
            let host = hosts.entry((purpose, Some(name.to_owned()))).or_default();
            let turn = host.next_turn(priority, end);
            return Err(HostPaused(turn.saturating_sub(now)));
        }
        let own = hosts.iter().filter(|(key, _)| key.0 == purpose);
        let used: usize = own.map(|(_, host)| host.used()).sum();
        let reserved = hosts.entry((purpose, None)).or_default().reserved(priority);
        let is_full = used + reserved >= total;
        // Without any free slot, all hosts share their turns.
        let name = (!is_full).then(|| name.to_owned());
        let host = hosts.entry((purpose, name)).or_default();
        let limit = SLOTS_PER_HOST.min(total.div_ceil(2));
        if !is_full && host.used() + host.reserved(priority) < limit {
            return Ok(Some(Arc::clone(&host.slot)));
        }
        if now < deadline && !host.turns.contains_key(&priority) {
            return Ok(None);
        }
        let turn = host.next_turn(priority, now + SLOT_WAIT);
        Err(ShopError::HostBusy(turn.saturating_sub(now)))
    }

    /// Saves the file at `url` for [`Images::accept`]. The caller holds a slot. Errors contain
    /// neither credentials nor the query.
    pub(crate) async fn download(&self, product: Uuid, url: &str) -> Result<SavedFile, ShopError> {
        self.cache.require_writable(product).await?;
        let url = Url::parse(url).map_err(|why| BadUrl(format!("the URL is invalid: {why}")))?;
        let response = self.get(url.clone()).await?;
        let bytes = response.bytes_stream().map_err(|why| failed(&url, why));
        self.save(bytes.boxed()).await
    }

    /// Logs the failed download of a job, once for each host and cause, because an import can have
    /// a million URLs of one host.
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
            // A slot covers neither the target of a redirect nor a pause that began after it was
            // taken.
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
