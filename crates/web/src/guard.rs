//! Load shedding, switches and the limits of mitigations, with problems as errors.

use std::sync::Arc;

use axum::http::StatusCode;
use stanchion_guard::{
    Class, Mitigations, MitigationsConfig, Name, Overloaded, Request, Route, Shedder,
    ShedderConfig, Slot, Switch,
};
use stanchion_kernel::Pacer;
use stanchion_kernel::calls::{self, CallKind};
use stanchion_kernel::settings::millis;

use crate::caller::{Caller, Identity};
use crate::problem::{Problem, ProblemKind};

/// Largest `Retry-After` of a disabled feature, because an operator can enable it at any time.
const MAX_RETRY_SECONDS: u64 = 30;

stanchion_kernel::section! {
    /// `[guard]`: load shedding and mitigations.
    [guard] GuardSection {
        /// Whether reads, writes and lists have adaptive concurrency limits. `server.max_in_flight`
        /// applies either way.
        adaptive: bool = ShedderConfig::default().enabled, Boolean;
        /// Maximum time that a list request waits in the queue during an overload. Writes can wait
        /// four times as long, and reads six times.
        max_wait_ms: u64 = millis(ShedderConfig::default().max_wait), Integer(1..=60_000);
        /// Maximum time to live of a mitigation.
        max_ttl_seconds: u64 = MitigationsConfig::new("").max_ttl.as_secs(), Integer(1..=604_800);
    }
}

/// Error of an operation that an operator has stopped with a switch.
#[derive(Clone, Debug, thiserror::Error)]
#[error("an operator has {} the switch `{switch}`", if *.is_enabled { "enabled" } else { "disabled" })]
pub struct SwitchedOff {
    switch: Switch,
    is_enabled: bool,
    /// The mitigation without which the switch would have its normal value.
    mitigation: Option<Name>,
    retry_seconds: u32,
}

impl From<SwitchedOff> for Problem {
    fn from(error: SwitchedOff) -> Self {
        let problem = Self::new(ProblemKind::SWITCHED_OFF)
            .detail(error.to_string())
            .with("switch", error.switch.to_string())
            .retry_after(error.retry_seconds);
        match error.mitigation {
            Some(name) => problem.with("mitigation", name.to_string()),
            None => problem,
        }
    }
}

impl From<Overloaded> for Problem {
    fn from(Overloaded: Overloaded) -> Self {
        Self::new(ProblemKind::OVERLOADED)
    }
}

/// Protection from overload. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Guard {
    /// Automatic load shedding.
    pub shedder: Arc<Shedder>,
    /// Switches and mitigations.
    pub mitigations: Mitigations,
    /// Pace of bulk work, by the latency of sales.
    pub pacer: Pacer,
}

impl Guard {
    /// Checks that a switch has its normal value.
    ///
    /// # Errors
    /// If an operator or a mitigation has changed it.
    pub fn require_default(&self, switch: &Switch) -> Result<(), SwitchedOff> {
        if switch.is_enabled_by_default() {
            calls::tag(calls::FEATURE_TAG, switch);
        }
        let state = self.mitigations.check_switch(switch);
        if state.is_enabled == switch.is_enabled_by_default() {
            return Ok(());
        }
        let left = state
            .mitigation
            .as_ref()
            .map_or(u64::MAX, |(_, left)| left.as_secs() + 1);
        let is_temporary = state.is_enabled != state.permanent;
        Err(SwitchedOff {
            switch: switch.clone(),
            is_enabled: state.is_enabled,
            mitigation: state
                .mitigation
                .filter(|_| is_temporary)
                .map(|mitigation| mitigation.0),
            retry_seconds: left.min(MAX_RETRY_SECONDS) as u32,
        })
    }

    /// Rejects a request that exceeds the limit of a mitigation.
    pub(crate) fn check_limits(&self, route: &Route, caller: &Caller) -> Result<(), Problem> {
        let key = match caller.identity {
            Identity::Key(id) => Some(id),
            Identity::Anonymous | Identity::Person(_) | Identity::Token(_) => None,
        };
        let request = Request {
            route,
            client: caller.client,
            key,
        };
        self.mitigations.check_limits(&request).map_err(|name| {
            let problem = Problem::new(ProblemKind::OVERLOADED)
                .detail("an operator has limited these requests");
            problem.with("mitigation", name.to_string())
        })
    }

    /// Rejects a caller at once if [`Guard::admit`] would.
    ///
    /// # Errors
    /// `overloaded`.
    pub fn check(&self, class: Class, caller: &Caller) -> Result<(), Problem> {
        Ok(self.shedder.check(class, caller.id)?)
    }

    /// Waits for a slot of the adaptive limit. Move it into work that can outlive the request, and
    /// release it with [`finish`].
    ///
    /// # Errors
    /// `overloaded`.
    pub async fn admit(&self, class: Class, caller: &Caller) -> Result<Slot, Problem> {
        // Requests that wait for the database can use up all permits, but a search does not need
        // it.
        if caller.is_excess && caller.identity == Identity::Anonymous && class != Class::Searches {
            return Err(self.shedder.reject(class).into());
        }
        let _wait = calls::begin(CallKind::Queue, "admission");
        Ok(self.shedder.admit(class, caller.id).await?)
    }
}

/// Releases a slot. Other errors than 503 do not depend on the load.
pub fn finish(slot: Slot, status: StatusCode) {
    if status.is_success() || status == StatusCode::SERVICE_UNAVAILABLE {
        slot.finish(status.is_success());
    }
}
