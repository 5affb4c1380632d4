//! A subscription: one server holds its lease, sends the events and saves the cursor.

mod delivery;
mod row;
mod window;

use std::panic::AssertUnwindSafe;
use std::time::Duration;

use futures_util::FutureExt as _;
use metrics::{counter, gauge};
use stanchion_brokers::{Endpoint, Settings};
use stanchion_guard::{Name, Switch};
use stanchion_store::StoreError;
use tokio::sync::{Semaphore, watch};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::cloud_event::{Encoder, Types};
use crate::{Services, SubscriptionStatus};
use delivery::Delivery;
pub use row::MIGRATIONS;
use row::{Cursor, Row, State};

/// Duration of the lease, and so the longest pause after its holder has crashed.
const LEASE: Duration = Duration::from_secs(6);
const RENEW_INTERVAL: Duration = Duration::from_millis(1_500);
/// Interval at which a changed cursor is saved. After a crash, the events since then are sent again.
const SAVE_INTERVAL: Duration = Duration::from_millis(250);
const ACQUIRE_INTERVAL: Duration = Duration::from_millis(500);
/// Number of changes that a status reads.
const COUNTED_CHANGES: usize = 10_000;

pub(crate) struct Subscription {
    pub(crate) name: Name,
    pub(crate) endpoint: Endpoint,
    pub(crate) settings: Settings,
    pub(crate) types: Types,
    pub(crate) encoder: Encoder,
    /// One permit for each running `event.deliver`, so that a hanging destination leaves the worker to the others.
    pub(crate) retries: Semaphore,
}

impl Subscription {
    pub(crate) const OBSERVE_INTERVAL: Duration = Duration::from_secs(5);

    /// Makes a new subscription start at the present. On a standby it starts after the promotion, with `feed.gap`.
    pub(crate) async fn create(&self, services: &Services) -> Result<(), StoreError> {
        for outcome in ["delivered", "failed", "set_aside"] {
            self.count(outcome, 0);
        }
        match self.row(services).create().await {
            // The next read of the state creates a missing row.
            Err(StoreError::ReadOnly(_)) => Ok(()),
            created => created,
        }
    }

    /// Sends the events whenever this server gets the lease, until `stop`.
    pub(crate) async fn run(&self, services: &Services, stop: &CancellationToken) {
        let mut was_failing = false;
        while !stop.is_cancelled() {
            if !self.is_paused(services) {
                let held = self.hold(services, stop).await;
                if let (Err(error), false) = (&held, was_failing) {
                    tracing::warn!(subscription = %self.name, %error, "cannot use the lease of a subscription");
                }
                was_failing = held.is_err();
            }
            stop.run_until_cancelled(sleep(ACQUIRE_INTERVAL)).await;
        }
    }

    async fn hold(&self, services: &Services, stop: &CancellationToken) -> Result<(), StoreError> {
        let (row, asked_at) = (self.row(services), self.settings.clock.monotonic());
        let Some((fence, state)) = row.acquire(LEASE).await? else {
            return Ok(());
        };
        tracing::info!(subscription = %self.name, "this server sends the events of a subscription");
        let state = watch::Sender::new(state);
        let delivery = AssertUnwindSafe(Delivery::new(self, services, &state).run());
        tokio::select! {
            // The lease comes first, so that a process that was suspended sends nothing more.
            biased;
            () = self.keep_lease(&row, fence, &state, asked_at) => {}
            () = services.interrupted(stop, || self.is_paused(services)) => {}
            _panic = delivery.catch_unwind() => {}
        }
        let last = state.borrow().clone();
        row.save(fence, &last, Duration::ZERO).await.map(drop)
    }

    /// Saves the state and renews the lease. Returns when the lease is lost, or just before it may expire.
    async fn keep_lease(
        &self,
        row: &Row<'_>,
        fence: i64,
        state: &watch::Sender<State>,
        mut renewed_at: Duration,
    ) {
        let (clock, mut changes) = (&self.settings.clock, state.subscribe());
        loop {
            let renew = async {
                sleep(SAVE_INTERVAL).await;
                let _changed_or_due =
                    timeout(RENEW_INTERVAL - SAVE_INTERVAL, changes.changed()).await;
                let (asked_at, state) = (clock.monotonic(), changes.borrow_and_update().clone());
                (row.save(fence, &state, LEASE).await, asked_at)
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
    pub(crate) async fn skip(&self, services: &Services) -> Result<(), StoreError> {
        let row = self.row(services);
        let state = State {
            cursor: Cursor::after_gap(&services.host.store).await?,
            ..row.read().await?
        };
        row.replace(&state).await
    }

    pub(crate) async fn status(
        &self,
        services: &Services,
    ) -> Result<SubscriptionStatus, StoreError> {
        let State {
            cursor,
            connection,
            last_error,
        } = self.row(services).read().await?;
        let page = services
            .host
            .store
            .changes(&cursor.position, COUNTED_CHANGES)
            .await?;
        let entries = page.iter().flat_map(|page| &page.entries);
        let waiting = entries
            .clone()
            .filter(|entry| self.types.of(&entry.change).is_some());
        let times: Vec<_> = cursor
            .gap
            .into_iter()
            .chain(waiting.map(|entry| entry.at))
            .collect();
        // After a full page of other types, an event can be as old as the last change that was read.
        let unread = entries
            .clone()
            .nth(COUNTED_CHANGES - 1)
            .map(|entry| entry.at);
        let oldest = times.first().copied().or(unread);
        let lag = oldest.map_or(Duration::ZERO, |at| self.settings.clock.now().since(at));
        Ok(SubscriptionStatus {
            name: self.name.to_string(),
            url: self.endpoint.to_string(),
            types: self.types.names(),
            paused: self.is_paused(services),
            connection,
            backlog: if page.is_some() {
                times.len() as u64
            } else {
                1
            },
            lag_seconds: page.is_some().then_some(lag.as_secs_f64()),
            last_error,
        })
    }

    /// Updates the gauges. Every server reports the same values, so that they do not depend on the holder.
    pub(crate) async fn observe(&self, services: &Services) {
        let labels = [("subscription", self.name.to_string())];
        gauge!("stanchion_subscription_paused", &labels).set(u8::from(self.is_paused(services)));
        let lag = gauge!("stanchion_subscription_lag_seconds", &labels);
        match self.status(services).await {
            Ok(status) => {
                gauge!("stanchion_subscription_backlog", &labels).set(status.backlog as f64);
                // Changes that have left the feed are at least as old as its retention, or were lost with the database.
                let retention = services.host.store.config().feed_retention;
                lag.set(status.lag_seconds.unwrap_or(retention.as_secs_f64()));
            }
            // Without its row, the subscription sends nothing.
            Err(_) => lag.increment(Self::OBSERVE_INTERVAL),
        }
    }

    pub(crate) fn is_paused(&self, services: &Services) -> bool {
        services.is_disabled(&[
            Switch::Subscriptions,
            Switch::Subscription(self.name.clone()),
        ])
    }

    pub(crate) fn count(&self, outcome: &'static str, events: usize) {
        counter!("stanchion_subscription_events_total", "subscription" => self.name.to_string(), "outcome" => outcome).increment(events as u64);
    }

    fn row<'a>(&self, services: &'a Services) -> Row<'a> {
        Row {
            store: &services.host.store,
            name: self.name.to_string(),
            holder: &services.process,
        }
    }
}
