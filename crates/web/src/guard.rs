//! Load shedding, switches and the limits of mitigations, with problems as errors.

use std::sync::Arc;

use axum::http::StatusCode;
use stanchion_guard::{Class, Mitigations, Request, Route, Shedder, Slot, Switch};
use stanchion_incident::Tag;
use stanchion_kernel::calls::{self, CallKind};
use stanchion_shop::{Cached, Source};

use crate::auth::{Caller, Identity};
use crate::problem::{Problem, ProblemKind};

/// Largest `Retry-After` of a disabled feature, because an operator can enable it at any time.
const MAX_RETRY_SECONDS: u64 = 30;

/// Protection from overload. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Guard {
    /// Automatic load shedding.
    pub shedder: Arc<Shedder>,
    /// Switches and mitigations.
    pub mitigations: Mitigations,
}

impl Guard {
    /// Rejects a request unless a switch has its normal value.
    pub(crate) fn require_default(&self, switch: &Switch) -> Result<(), Problem> {
        if switch.is_enabled_by_default() {
            calls::tag(Tag::Feature.attribute(), switch);
        }
        let state = self.mitigations.check_switch(switch);
        if state.is_enabled == switch.is_enabled_by_default() {
            return Ok(());
        }
        let left = state
            .mitigation
            .map_or(u64::MAX, |(_, left)| left.as_secs() + 1);
        let value = if state.is_enabled {
            "enabled"
        } else {
            "disabled"
        };
        Err(Problem::new(ProblemKind::SwitchedOff)
            .detail(format!("an operator has {value} the switch `{switch}`"))
            .with("switch", switch.to_string())
            .retry_after(left.min(MAX_RETRY_SECONDS) as u32))
    }

    /// Rejects a request that exceeds the limit of a mitigation.
    pub(crate) fn check_limits(&self, route: &Route, caller: &Caller) -> Result<(), Problem> {
        let key = match caller.identity {
            Identity::Key(id) => Some(id),
            Identity::Anonymous | Identity::Token(_) => None,
        };
        let request = Request {
            route,
            client: caller.client,
            key,
        };
        self.mitigations.check_limits(&request).map_err(|name| {
            let problem = Problem::new(ProblemKind::Overloaded)
                .detail("an operator has limited these requests");
            problem.with("mitigation", name.to_string())
        })
    }

    /// Waits for a slot of the adaptive limit.
    pub(crate) async fn admit(&self, class: Class, caller: &Caller) -> Result<Slot<'_>, Problem> {
        let _wait = calls::begin(CallKind::Queue, "admission");
        Ok(self.shedder.admit(class, caller.id).await?)
    }

    /// Runs a load of the cache within the concurrency limit of its class.
    pub(crate) async fn load<T, E: Into<Problem>>(
        &self,
        class: Class,
        caller: &Caller,
        load: impl Future<Output = Result<Cached<T>, E>>,
    ) -> Result<Cached<T>, Problem> {
        let slot = self.admit(class, caller).await?;
        let loaded = load.await.map_err(Into::into);
        match loaded.as_ref().map(|found| found.source) {
            Ok(Source::Loaded | Source::Bypassed) => slot.finish(true),
            // The value did not come from the database, so that its latency would distort the limit.
            Ok(_) => {}
            Err(problem) => finish(slot, problem.kind().status()),
        }
        loaded
    }
}

/// Releases a slot. Other errors than 503 do not depend on the load.
pub(crate) fn finish(slot: Slot<'_>, status: StatusCode) {
    if status.is_success() || status == StatusCode::SERVICE_UNAVAILABLE {
        slot.finish(status.is_success());
    }
}
