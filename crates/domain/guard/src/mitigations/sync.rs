//! Exchange of entries and confirmations through the database.

use std::collections::BTreeSet;
use std::time::Duration;

use metrics::gauge;
use stanchion_store::StoreError;
use tokio::sync::watch;

use crate::backend::{self, Applied};
use crate::{Entry, Mitigations, Switch};

/// Interval at which a server reads the entries.
const POLL: Duration = Duration::from_millis(250);
/// Interval at which a server renews its registration, and age at which a registration expires.
const RENEW: Duration = Duration::from_secs(10);
const EXPIRY: Duration = Duration::from_secs(30);
/// Longest wait for confirmations, and interval at which they are read.
const CONFIRM_WITHIN: Duration = Duration::from_secs(2);
const CONFIRM_POLL: Duration = Duration::from_millis(25);

/// Servers that have applied an entry.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Confirmation {
    /// Whether the database has the entry. Otherwise this server stores it later, unless it ends
    /// before.
    pub is_stored: bool,
    /// Servers that have applied the entry or a newer one. This server is the first.
    pub confirmed: Vec<String>,
    /// Other servers that were running in the last 30 seconds. They are unknown without the
    /// database.
    pub unconfirmed: Vec<String>,
}

impl Mitigations {
    /// Stores the entries of this server, applies those of other servers, and updates the metrics.
    /// Runs until it is cancelled. Only one call may run at a time.
    pub async fn follow(&self) {
        tokio::join!(self.poll(), self.observe());
    }

    /// Waits until all running servers have applied an entry, for `timeout` or two seconds at most.
    pub async fn confirm(&self, entry: &Entry, timeout: Duration) -> Confirmation {
        let mut confirmation = Confirmation {
            confirmed: vec![self.server().to_owned()],
            ..Confirmation::default()
        };
        let wait = async {
            while !self.read_confirmation(entry, &mut confirmation).await {
                tokio::time::sleep(CONFIRM_POLL).await;
            }
        };
        let _complete_or_timeout = tokio::time::timeout(timeout.min(CONFIRM_WITHIN), wait).await;
        confirmation
    }

    /// Ends the registration after [`Mitigations::follow`], so that other servers do not wait for
    /// this one. Takes two seconds at most.
    pub async fn leave(&self) {
        let leave = async {
            self.exchange().await?;
            backend::register(
                &self.0.store,
                self.server(),
                &Applied::new(),
                Duration::ZERO,
            )
            .await
        };
        let _expires_otherwise = tokio::time::timeout(CONFIRM_WITHIN, leave).await;
    }

    /// Updates a confirmation. Returns whether it is complete.
    async fn read_confirmation(&self, entry: &Entry, confirmation: &mut Confirmation) -> bool {
        confirmation.is_stored = self
            .state()
            .unstored
            .iter()
            .all(|held| held.entry.id != entry.id);
        if !confirmation.is_stored {
            return false;
        }
        let Ok(servers) = backend::servers(&self.0.store).await else {
            return false;
        };
        confirmation.confirmed.truncate(1);
        confirmation.unconfirmed.clear();
        let subject = entry.action.subject();
        for (server, applied) in servers
            .into_iter()
            .filter(|(server, _)| server != self.server())
        {
            if applied.get(&subject) >= Some(&entry.id) {
                confirmation.confirmed.push(server);
            } else {
                confirmation.unconfirmed.push(server);
            }
        }
        confirmation.unconfirmed.is_empty()
    }

    /// Stores the entries of this server and reads all current ones. Entries are also read if the
    /// database rejects writes.
    pub(super) async fn exchange(&self) -> Result<(), StoreError> {
        let stored = self.store_entries().await;
        let current = backend::current(&self.0.store).await?;
        self.state_mut().replace(current, self.now_us());
        stored
    }

    async fn store_entries(&self) -> Result<(), StoreError> {
        loop {
            let Some(held) = self.state().unstored.front().cloned() else {
                return Ok(());
            };
            backend::append(&self.0.store, &held.entry, held.remaining(self.now_us())).await?;
            self.state_mut().unstored.pop_front();
        }
    }

    async fn poll(&self) {
        // The registration has a loop of its own, because a write can wait for a long time.
        let (applied, changed) = watch::channel(self.state().applied());
        let read = async {
            let mut was_failing = false;
            loop {
                let exchanged = self.exchange().await;
                if let (Err(error), false) = (&exchanged, was_failing) {
                    tracing::warn!(%error, "cannot synchronize mitigations with other servers");
                }
                was_failing = exchanged.is_err();
                let now = self.state().applied();
                if *applied.borrow() != now {
                    applied.send_replace(now);
                }
                let _changed_or_timeout =
                    tokio::time::timeout(POLL, self.0.changed.notified()).await;
            }
        };
        tokio::join!(read, self.stay_registered(changed));
    }

    async fn stay_registered(&self, mut changed: watch::Receiver<Applied>) {
        loop {
            let applied = changed.borrow_and_update().clone();
            let registered =
                backend::register(&self.0.store, self.server(), &applied, EXPIRY).await;
            let pause = if registered.is_ok() {
                RENEW
            } else {
                RENEW / 10
            };
            let _changed_or_timeout = tokio::time::timeout(pause, changed.changed()).await;
        }
    }

    /// Logs the start and the end of each mitigation on this server, and updates the gauges.
    async fn observe(&self) {
        let mut before = BTreeSet::new();
        loop {
            let now: BTreeSet<_> = self
                .active()
                .into_iter()
                .map(|active| active.mitigation.name)
                .collect();
            for name in now.difference(&before) {
                tracing::info!(%name, "a mitigation has started");
            }
            for name in before.difference(&now) {
                tracing::info!(%name, "a mitigation has ended");
            }
            gauge!("stanchion_guard_mitigations").set(now.len() as f64);
            for switch in Switch::FIXED {
                let value = u8::from(self.switch(&switch).is_enabled);
                gauge!("stanchion_guard_switch_enabled", "switch" => switch.to_string()).set(value);
            }
            before = now;
            tokio::time::sleep(POLL).await;
        }
    }
}
