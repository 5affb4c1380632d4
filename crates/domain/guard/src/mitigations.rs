//! Switches and mitigations of one server.

mod state;
mod sync;

use std::collections::BTreeSet;
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::time::Duration;

use metrics::{Counter, counter};
use stanchion_kernel::{Ids, Uuid};
use stanchion_store::{Store, StoreError};
use tokio::sync::Notify;

use crate::traffic::Traffic;
use crate::{
    Action, Class, Effect, Entry, GuardError, Mitigation, Name, Origin, Request, Route, Switch,
    backend,
};
use state::State;

pub use sync::Confirmation;

/// Settings of [`Mitigations`].
#[derive(Clone, Debug)]
pub struct MitigationsConfig {
    /// Name of this process. It must differ from the names of all others.
    pub server: String,
    /// Longest time to live of a new mitigation.
    pub max_ttl: Duration,
}

impl MitigationsConfig {
    /// Creates the settings of a server with mitigations of up to 24 hours.
    pub fn new(server: impl Into<String>) -> Self {
        Self {
            server: server.into(),
            max_ttl: Duration::from_hours(24),
        }
    }
}

/// A mitigation that is in effect on this server.
#[derive(Clone, Debug)]
pub struct Active {
    /// The mitigation.
    pub mitigation: Mitigation,
    /// Entry of its start in the audit trail.
    pub entry: Entry,
    /// Time until its end.
    pub remaining: Duration,
    /// Number of requests that it has affected on this server in the last 60 seconds.
    pub changed_requests: u64,
}

/// Current value of a switch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SwitchState {
    /// Value in effect.
    pub is_enabled: bool,
    /// Value without mitigations.
    pub permanent: bool,
    /// Name and remaining time of the mitigation that sets the switch.
    pub mitigation: Option<(Name, Duration)>,
}

/// Switches and mitigations of one server. Cheap to clone.
///
/// All checks and changes work in memory, and each mitigation ends by the monotonic clock.
/// [`Mitigations::follow`] exchanges the changes with other servers whenever the database is
/// available.
#[derive(Clone, Debug)]
pub struct Mitigations(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    store: Store,
    ids: Ids,
    config: MitigationsConfig,
    state: RwLock<State>,
    traffic: Traffic,
    changed: Notify,
    by_switch: Counter,
    by_limit: Counter,
}

impl Mitigations {
    /// Loads the current state. The schema of [`MIGRATIONS`](crate::MIGRATIONS) must exist.
    pub async fn open(
        store: &Store,
        ids: Ids,
        config: MitigationsConfig,
    ) -> Result<Self, StoreError> {
        let requests = |effect: &'static str| counter!("stanchion_guard_mitigated_requests_total", "effect" => effect);
        let mitigations = Self(Arc::new(Inner {
            store: store.clone(),
            ids,
            config,
            state: RwLock::default(),
            traffic: Traffic::new(),
            changed: Notify::new(),
            by_switch: requests("switch"),
            by_limit: requests("limit"),
        }));
        mitigations.exchange().await?;
        Ok(mitigations)
    }

    /// Returns the name of this server.
    pub fn server(&self) -> &str {
        &self.0.config.server
    }

    /// Returns the longest time to live of a mitigation.
    pub fn max_ttl(&self) -> Duration {
        self.0.config.max_ttl
    }

    /// Registers a route, for example `GET /v1/products`. Returns `None` for [`Class::Control`],
    /// which cannot be limited.
    pub fn route(&self, name: String, class: Class) -> Option<Arc<Route>> {
        (class != Class::Control).then(|| self.0.traffic.route(name, class))
    }

    /// Lists the registered routes of a class, in any order.
    pub fn routes_of(&self, class: Class) -> Vec<String> {
        self.0.traffic.routes_of(class)
    }

    /// Counts a request that depends on a switch, and returns the value of the switch.
    pub fn check_switch(&self, switch: &Switch) -> SwitchState {
        let now_us = self.now_us();
        self.0.traffic.of_switch(switch).add(now_us);
        let state = self.state();
        let (value, mitigation) = state.switch(switch, now_us);
        if let Some(held) = mitigation.filter(|_| value.is_enabled != value.permanent) {
            held.changed.add(now_us);
            self.0.by_switch.increment(1);
        }
        value
    }

    /// Counts a request, and checks the limits of its scopes.
    ///
    /// # Errors
    /// The name of the mitigation that rejects the request.
    pub fn check_limits(&self, request: &Request<'_>) -> Result<(), Name> {
        let now_us = self.now_us();
        self.0.traffic.add(request, now_us);
        for (mitigation, held) in self.state().active(now_us) {
            if let Effect::Limit(scope, per_second) = &mitigation.effect
                && request.is_in(scope)
                && held.requests.add(now_us) >= *per_second
            {
                held.changed.add(now_us);
                self.0.by_limit.increment(1);
                return Err(mitigation.name.clone());
            }
        }
        Ok(())
    }

    /// Returns the value of a switch, without counting a request.
    pub fn switch(&self, switch: &Switch) -> SwitchState {
        self.state().switch(switch, self.now_us()).0
    }

    /// Lists the fixed switches, and the switches of queues that are set.
    pub fn switches(&self) -> BTreeSet<Switch> {
        self.state()
            .set_switches(self.now_us())
            .chain(Switch::FIXED)
            .collect()
    }

    /// Lists the mitigations in effect.
    pub fn active(&self) -> Vec<Active> {
        let state = self.state();
        let now_us = self.now_us();
        let active = state.active(now_us).map(|(mitigation, held)| Active {
            mitigation: mitigation.clone(),
            entry: held.entry.clone(),
            remaining: held.remaining(now_us),
            changed_requests: held.changed.above(0, now_us),
        });
        active.collect()
    }

    /// Checks a mitigation without starting it. Returns the number of requests to this server in
    /// the last 60 seconds that it would have changed. For an address, a key or a queue the number
    /// can be too high, because they share 1,024 counters.
    pub fn dry_run(&self, mitigation: &Mitigation, origin: &Origin) -> Result<u64, GuardError> {
        origin.check(true)?;
        let traffic = &self.0.traffic;
        let now_us = self.now_us();
        let max_seconds = self.0.config.max_ttl.as_secs();
        if !(1..=max_seconds).contains(&mitigation.ttl_seconds.into()) {
            let field = "ttl_seconds";
            let why = format!("must be from 1 to {max_seconds}");
            return Err(GuardError::Invalid { field, why });
        }
        self.state()
            .check(&Action::Start(mitigation.clone()), origin, now_us)?;
        match &mitigation.effect {
            Effect::Switch(switch, value) if self.switch(switch).permanent == *value => Ok(0),
            Effect::Switch(switch, _) => Ok(traffic.of_switch(switch).above(0, now_us)),
            Effect::Limit(scope, per_second) => traffic
                .above(scope, *per_second, now_us)
                .ok_or_else(|| GuardError::Invalid {
                    field: "scope",
                    why: "must name a route that can be limited, such as `route:GET /v1/products`"
                        .to_owned(),
                }),
        }
    }

    /// Applies an action to this server immediately. [`Mitigations::confirm`] waits for the other
    /// servers.
    ///
    /// # Errors
    /// [`GuardError`] if nothing has changed.
    pub fn apply(&self, action: Action, origin: Origin) -> Result<Entry, GuardError> {
        match &action {
            Action::Start(mitigation) => self.dry_run(mitigation, &origin).map(drop)?,
            Action::End(_) | Action::Set(..) => origin.check(false)?,
        }
        let entry = Entry {
            id: self.0.ids.next(),
            at: self.0.store.clock().now(),
            server: self.server().to_owned(),
            action,
            origin,
        };
        let entry = self.state_mut().add(entry, self.now_us())?;
        // The log is the only record if this process ends before the database is available.
        tracing::info!(
            entry = backend::to_json(&entry),
            "a switch or a mitigation was changed"
        );
        self.0.changed.notify_one();
        Ok(entry)
    }

    /// Reads up to `limit` entries of the audit trail, newest first, before the id `before`.
    pub async fn history(
        &self,
        before: Option<Uuid>,
        limit: u32,
    ) -> Result<Vec<Entry>, StoreError> {
        backend::history(&self.0.store, before.unwrap_or(Uuid::max()), limit).await
    }

    /// Whether the database has entries for [`take_unaudited`](crate::take_unaudited).
    pub async fn has_unaudited(&self) -> Result<bool, StoreError> {
        backend::has_unaudited(&self.0.store).await
    }

    fn now_us(&self) -> u64 {
        self.0.store.clock().coarse_us()
    }

    fn state(&self) -> RwLockReadGuard<'_, State> {
        self.0.state.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn state_mut(&self) -> RwLockWriteGuard<'_, State> {
        self.0.state.write().unwrap_or_else(PoisonError::into_inner)
    }
}
