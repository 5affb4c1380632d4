//! A webhook: one server holds its lease, sends the events and saves the cursor.

mod definition;
mod delivery;
mod event_id;
mod failed;
mod log;
mod restored;
mod row;
mod scout;
mod send;
mod window;

use std::panic::AssertUnwindSafe;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::http::HeaderMap;
use futures_util::FutureExt as _;
use metrics::{counter, gauge};
use stanchion_brokers::{BrokerError, Endpoint, Settings, WebhookClient};
use stanchion_guard::{Name, Switch};
use stanchion_http_client::AddressPolicy;
use stanchion_jobs::{CANCELLED_TOPIC, COMPLETED_TOPIC};
use stanchion_kernel::{Clock, Timestamp};
use stanchion_stock::{ORDER_TOPIC, QUANTITY_TOPIC};
use stanchion_store::{Migrations, Store, StoreError, migrations};
use stanchion_web::audit::{Action, Entry};
use stanchion_web::auth::Caller;
use stanchion_web::{Problem, ProblemKind};
use tokio::sync::{Semaphore, watch};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use self::log::Log;
use crate::cloud_event::{Encoder, Types};
use crate::events::every;
use crate::problems::conflict;
use crate::{Attempt, ConnectionState, LastError, Services, WebhookStatus};
pub(crate) use definition::{Definition, Secrets};
use delivery::Delivery;
pub(crate) use restored::restore_dumped_cursors;
pub use restored::{backed_up_positions, restore_cursors};
pub(crate) use row::Record;
use row::{Cursor, Row, State};
pub use row::{is_stored, resume};

/// Tables of this crate.
pub const MIGRATIONS: Migrations = migrations! {
    component: "events",
    steps: ["0001_init", "0002_event_ids", "0003_location"],
};

/// Duration of the lease, and so the longest pause after its holder has crashed.
const LEASE: Duration = Duration::from_secs(6);
const RENEW_INTERVAL: Duration = Duration::from_millis(1_500);
/// Interval at which a changed cursor is saved. After a crash, the events since then are sent
/// again.
const SAVE_INTERVAL: Duration = Duration::from_millis(250);
const ACQUIRE_INTERVAL: Duration = Duration::from_millis(500);
/// Number of changes that a status counts.
const COUNTED_CHANGES: usize = 10_000;
/// Largest number of pages of that size that it reads to find them.
const COUNTED_PAGES: usize = 4;
const OBSERVE_INTERVAL: Duration = Duration::from_secs(5);
/// Interval at which new attempts are stored.
const LOG_INTERVAL: Duration = Duration::from_secs(1);

/// What a webhook sends, and where.
pub(crate) struct Spec {
    pub(crate) name: Name,
    pub(crate) endpoint: Endpoint,
    pub(crate) settings: Settings,
    pub(crate) headers: HeaderMap,
    pub(crate) types: Types,
    pub(crate) encoder: Encoder,
    pub(crate) window: u16,
    pub(crate) drop_unroutable: bool,
    /// The addresses that it may call; `None` for all.
    pub(crate) policy: Option<AddressPolicy>,
    /// `None` for a configured webhook.
    pub(crate) created_by: Option<String>,
    pub(crate) updated_by: Option<String>,
    pub(crate) url_set_by: Option<String>,
    pub(crate) secret_set_by: Option<String>,
    /// Reason why nothing can be sent. The events then wait as in an outage.
    pub(crate) defect: Option<String>,
}

impl Spec {
    pub(crate) fn is_configured(&self) -> bool {
        self.created_by.is_none()
    }
}

/// One revision of a webhook in this process.
pub(crate) struct Webhook {
    pub(crate) spec: Arc<Spec>,
    row: Row,
    /// Value of the label `webhook` in its metrics.
    label: String,
    /// Cancelled when the webhook is changed or deleted.
    pub(crate) retired: CancellationToken,
    /// The permit for a test event.
    tests: Semaphore,
    client: OnceLock<Result<WebhookClient, BrokerError>>,
    /// End of the pause that the receiver has asked for, by the monotonic clock.
    wait_ends_ms: AtomicU64,
    log: Log,
}

impl Webhook {
    pub(crate) fn new(spec: Arc<Spec>, label: &str, record: &Record, services: &Services) -> Self {
        let webhook = Self {
            row: Row {
                store: services.host.store.clone(),
                name: record.name.clone(),
                id: record.id.clone(),
                revision: record.revision.clone(),
                holder: services.process.clone(),
            },
            label: label.to_owned(),
            retired: CancellationToken::new(),
            tests: Semaphore::new(1),
            client: OnceLock::new(),
            wait_ends_ms: AtomicU64::new(0),
            log: Log::default(),
            spec,
        };
        for outcome in ["delivered", "failed", "set_aside", "dropped"] {
            webhook.count(outcome, 0);
        }
        webhook
    }

    /// Whether this is the revision in the database.
    pub(crate) fn is_at(&self, record: &Record) -> bool {
        self.row.revision == record.revision
    }

    /// Ends a deleted webhook. Its gauges outlive it, and must not keep an alert firing.
    pub(crate) fn remove(&self) {
        self.retired.cancel();
        let labels = [("webhook", self.label.clone())];
        gauge!("stanchion_webhook_paused", &labels).set(0);
        gauge!("stanchion_webhook_backlog", &labels).set(0);
        gauge!("stanchion_webhook_failed_events", &labels).set(0);
        gauge!("stanchion_webhook_lag_seconds", &labels).set(0);
    }

    /// Does all background work, until `stop` or until the webhook is retired.
    pub(crate) async fn run(self: Arc<Self>, services: Arc<Services>, stop: CancellationToken) {
        let end = self.retired.child_token();
        let flush = || async {
            let _best_effort = self.log.flush(&self.row).await;
        };
        let chores = async {
            tokio::select! {
                () = stop.cancelled() => end.cancel(),
                () = every(OBSERVE_INTERVAL, || self.observe(&services)) => {}
                () = every(LOG_INTERVAL, flush) => {}
            }
        };
        tokio::join!(
            self.compete(&services, &end),
            end.run_until_cancelled(chores)
        );
        flush().await;
    }

    /// Sends the events whenever this server gets the lease, until `stop`.
    async fn compete(self: &Arc<Self>, services: &Services, stop: &CancellationToken) {
        let mut was_failing = false;
        while !stop.is_cancelled() {
            if !self.is_paused(services) {
                let held = self.hold(services, stop).await;
                if let (Err(error), false) = (&held, was_failing) {
                    tracing::warn!(webhook = %self.spec.name, %error, "cannot use a webhook's lease");
                }
                was_failing = held.is_err();
            }
            stop.run_until_cancelled(sleep(ACQUIRE_INTERVAL)).await;
        }
    }

    async fn hold(
        self: &Arc<Self>,
        services: &Services,
        stop: &CancellationToken,
    ) -> Result<(), StoreError> {
        let asked_at = self.clock().monotonic();
        let Some((fence, state)) = self.row.acquire(LEASE).await? else {
            return Ok(());
        };
        tracing::info!(webhook = %self.spec.name, "this server now sends a webhook's events");
        let state = watch::Sender::new(state);
        let delivery = AssertUnwindSafe(Delivery::new(self, services, &state).run());
        tokio::select! {
            // The lease comes first, so that a process that was suspended sends nothing more.
            biased;
            () = self.keep_lease(fence, &state, asked_at) => {}
            () = services.interrupted(stop, || self.is_paused(services)) => {}
            _panic = AssertUnwindSafe(self.retry_failed()).catch_unwind() => {}
            _gap_or_panic = delivery.catch_unwind() => {}
        }
        let last = state.borrow().clone();
        self.row.save(fence, &last, Duration::ZERO).await.map(drop)
    }

    /// Saves the state and renews the lease. Returns when the lease is lost, or just before it may
    /// expire.
    async fn keep_lease(&self, fence: i64, state: &watch::Sender<State>, mut renewed_at: Duration) {
        let clock = self.clock();
        let mut changes = state.subscribe();
        loop {
            let renew = async {
                sleep(SAVE_INTERVAL).await;
                let _changed_or_due =
                    timeout(RENEW_INTERVAL - SAVE_INTERVAL, changes.changed()).await;
                let asked_at = clock.monotonic();
                let state = changes.borrow_and_update().clone();
                (self.row.save(fence, &state, LEASE).await, asked_at)
            };
            let left = (renewed_at + LEASE - SAVE_INTERVAL).saturating_sub(clock.monotonic());
            match timeout(left, renew).await {
                Ok((Ok(true), asked_at)) => renewed_at = asked_at,
                Ok((Err(_), _)) => {}
                Ok((Ok(false), _)) | Err(_) => return,
            }
        }
    }

    /// Drops the waiting events. The subscriber gets `feed.gap` instead.
    pub(crate) async fn skip(&self, by: &Caller) -> Result<(), Problem> {
        let mut state = self.row.read().await?.ok_or(ProblemKind::NOT_FOUND)?;
        state.cursor = Cursor::after_gap(&self.row.store).await?;
        let entry = Entry::new(by, Action::WebhookSkipped).named_target(&self.row.name);
        Ok(self.row.replace(&state, entry).await?)
    }

    /// Moves the cursor back to a point in time, and never forward.
    pub(crate) async fn replay(&self, since: Timestamp, by: &Caller) -> Result<(), Problem> {
        let store = &self.row.store;
        let now = self.clock().now();
        let earliest = now.saturating_sub(store.config().feed_retention);
        if !(earliest..=now).contains(&since) {
            let why =
                format!("must be from {earliest} to {now}; the change feed keeps nothing older");
            return Err(Problem::invalid("/since", why));
        }
        let mut state = self.row.read().await?.ok_or(ProblemKind::NOT_FOUND)?;
        let position = store.position_before(since).await?;
        let cursor = &mut state.cursor;
        let mut waiting = store.changes(&cursor.position, COUNTED_CHANGES).await?;
        if waiting.is_none() {
            // The subscriber must still learn that it has missed changes.
            *cursor = cursor.skip_gap(store).await?;
            waiting = store.changes(&cursor.position, COUNTED_CHANGES).await?;
        }
        if !waiting.is_some_and(|page| page.entries.iter().any(|entry| entry.at < since)) {
            cursor.position = position;
        }
        state.replayed_at = Some(now);
        let entry = Entry::new(by, Action::WebhookReplayed)
            .named_target(&self.row.name)
            .detail("since", since.to_string());
        Ok(self.row.replace(&state, entry).await?)
    }

    /// Sends a test event. Its result is logged, and has no effect on other events.
    pub(crate) async fn test(&self, services: &Services) -> Result<Attempt, Problem> {
        if !self.spec.endpoint.is_http() {
            return Err(conflict("a test event cannot be sent to a broker"));
        }
        // A restored copy must not call the webhooks of production.
        if self.is_paused(services) {
            return Err(conflict("an operator or a restore has paused the webhook"));
        }
        let busy = |_| conflict("another test event is in progress");
        let _permit = self.tests.try_acquire().map_err(busy)?;
        let host = &services.host;
        let encoder = &self.spec.encoder;
        let event = encoder.test(host.ids.next(), &self.row.name, host.clock.now());
        let timeout = WebhookClient::TIMEOUT.min(host.http.max_wait());
        let (attempt, _) = self.post(&event, timeout).await;
        let _best_effort = self.log.flush(&self.row).await;
        Ok(attempt)
    }

    /// Returns the log of all servers, the newest attempt first.
    pub(crate) async fn attempts(&self) -> Result<Vec<Attempt>, StoreError> {
        Ok(self.row.attempts().await?.1)
    }

    /// Returns the status; `None` if the webhook was deleted.
    pub(crate) async fn status(
        &self,
        services: &Services,
    ) -> Result<Option<WebhookStatus>, StoreError> {
        let Some(mut state) = self.row.read().await? else {
            return Ok(None);
        };
        let spec = &self.spec;
        let now = self.clock().now();
        if let Some(message) = spec.defect.clone() {
            state.connection = ConnectionState::Failing;
            state.last_error = Some(LastError { time: now, message });
        }
        let store = &services.host.store;
        let backlog = self.backlog(store, state.cursor.clone()).await?;
        let events = match backlog {
            Some((events, _)) => events,
            None => self.backlog_after_gap(store, &state.cursor).await?,
        };
        let wait = self.wait().filter(|_| !self.is_gone());
        Ok(Some(WebhookStatus {
            name: spec.name.to_string(),
            url: spec.endpoint.to_string(),
            header_names: spec.headers.keys().map(ToString::to_string).collect(),
            types: spec.types.names(),
            window: spec.endpoint.is_http().then_some(spec.window),
            created_by: spec.created_by.clone(),
            updated_by: spec.updated_by.clone(),
            url_set_by: spec.url_set_by.clone(),
            secret_set_by: spec.secret_set_by.clone(),
            paused: self.is_paused(services),
            gone: self.is_gone(),
            retry_at: wait.map(|wait| now.saturating_add(wait)),
            connection: state.connection,
            backlog: events,
            lag_seconds: backlog
                .map(|(_, oldest)| oldest.map_or(0.0, |at| now.since(at).as_secs_f64())),
            failed_events: self.count_failed().await?,
            last_error: state.last_error,
        }))
    }

    /// Counts `feed.gap` and the events that will follow it. The cursor moves past missing changes
    /// only once the webhook sends again, and after a restore it is paused.
    async fn backlog_after_gap(&self, store: &Store, lost: &Cursor) -> Result<u64, StoreError> {
        let backlog = self.backlog(store, lost.skip_gap(store).await?).await?;
        Ok(backlog.map_or(1, |(events, _)| events))
    }

    /// Returns the number of events after a cursor, and the time of the oldest one; `None` if
    /// changes are missing.
    async fn backlog(
        &self,
        store: &Store,
        cursor: Cursor,
    ) -> Result<Option<(u64, Option<Timestamp>)>, StoreError> {
        let mut position = cursor.position;
        let mut events = u64::from(cursor.gap.is_some());
        let mut oldest = cursor.gap;
        let mut counted = 0;
        let mut unread = None;
        for _ in 0..COUNTED_PAGES {
            let Some(page) = store.changes(&position, COUNTED_CHANGES).await? else {
                return Ok(None);
            };
            for entry in &page.entries {
                let is_wanted = self.spec.types.of(&entry.change).is_some();
                // These are so frequent that they would crowd out the events of a webhook that does
                // not get them.
                let is_frequent = matches!(
                    &*entry.change.topic,
                    QUANTITY_TOPIC | ORDER_TOPIC | COMPLETED_TOPIC | CANCELLED_TOPIC
                );
                counted += usize::from(is_wanted || !is_frequent);
                if is_wanted {
                    events += u64::from(counted <= COUNTED_CHANGES);
                    oldest.get_or_insert(entry.at);
                }
            }
            // After a full page of other types, an event can be as old as the last change that was
            // read.
            unread = page.entries.get(COUNTED_CHANGES - 1).map(|entry| entry.at);
            if unread.is_none() || counted >= COUNTED_CHANGES {
                break;
            }
            position = page.next;
        }
        Ok(Some((events, oldest.or(unread))))
    }

    /// Updates the gauges. Every server reports the same values, so that they do not depend on the
    /// holder.
    async fn observe(&self, services: &Services) {
        let labels = [("webhook", self.label.clone())];
        let is_paused = self.is_paused(services) || self.is_gone();
        gauge!("stanchion_webhook_paused", &labels).set(u8::from(is_paused));
        let lag = gauge!("stanchion_webhook_lag_seconds", &labels);
        match self.status(services).await {
            Ok(None) => {}
            Ok(Some(status)) => {
                gauge!("stanchion_webhook_backlog", &labels).set(status.backlog as f64);
                gauge!("stanchion_webhook_failed_events", &labels).set(status.failed_events as f64);
                // Changes that have left the feed are at least as old as its retention, or were
                // lost with the database.
                let retention = services.host.store.config().feed_retention;
                lag.set(status.lag_seconds.unwrap_or(retention.as_secs_f64()));
            }
            // Without its row, the webhook sends nothing.
            Err(_) => lag.increment(OBSERVE_INTERVAL),
        }
    }

    pub(crate) fn is_paused(&self, services: &Services) -> bool {
        services.is_disabled(&[Switch::Webhooks, Switch::Webhook(self.spec.name.clone())])
    }

    pub(crate) fn count(&self, outcome: &'static str, events: usize) {
        counter!("stanchion_webhook_events_total", "webhook" => self.label.clone(), "outcome" => outcome).increment(events as u64);
    }

    fn clock(&self) -> &Clock {
        self.row.store.clock()
    }
}
