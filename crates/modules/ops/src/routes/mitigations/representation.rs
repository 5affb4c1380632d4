//! Entries of the audit trail and confirmations in responses.

use std::str::FromStr;

use serde::Serialize;
use stanchion_guard::{Action, Effect, Entry, Mitigation, Origin, Switch, UnknownName};
use stanchion_kernel::Timestamp;
use stanchion_web::auth::Caller;
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::ToSchema;

use crate::Ops;
use crate::problems::to_problem;

/// Kind of a change.
#[derive(Default, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum GuardAction {
    #[default]
    StartMitigation,
    EndMitigation,
    SetSwitch,
}

/// A change of a mitigation or a switch.
#[derive(Default, Serialize, ToSchema)]
pub(crate) struct GuardChange {
    /// Name of the mitigation.
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    action: GuardAction,
    /// Name of the switch.
    #[serde(skip_serializing_if = "Option::is_none")]
    switch: Option<String>,
    /// Value of the switch.
    #[serde(skip_serializing_if = "Option::is_none")]
    enabled: Option<bool>,
    /// Requests that are limited.
    #[serde(skip_serializing_if = "Option::is_none")]
    scope: Option<String>,
    /// Limit on each server.
    #[serde(skip_serializing_if = "Option::is_none")]
    requests_per_second: Option<u32>,
    /// Time to live of the mitigation.
    #[serde(skip_serializing_if = "Option::is_none")]
    ttl_seconds: Option<u32>,
    reason: Option<String>,
    /// Name given by the caller; otherwise the same as `credential`.
    author: String,
    /// Id of the API key, or subject of the token.
    credential: String,
    /// Server that received the change.
    server: String,
    /// Time of the change.
    #[schema(value_type = String, format = DateTime)]
    at: Timestamp,
}

/// Result of a change of a mitigation or a switch.
#[derive(Default, Serialize, ToSchema)]
pub(crate) struct GuardResult {
    /// Server that responds.
    pub(super) server: String,
    /// When starting a mitigation: the number of requests to this server in the last 60 seconds
    /// that it would have affected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) affected_requests: Option<u64>,
    /// Whether the change is stored in the database, including its synchronous standby. If not,
    /// send it to each server yourself. This server stores it once the database is available.
    pub(super) stored: bool,
    /// Servers on which the change is in effect. Empty for a dry run.
    pub(super) confirmed_by: Vec<String>,
    /// Servers that did not confirm the change within two seconds. They cannot be determined while
    /// the database is unavailable.
    pub(super) unconfirmed: Vec<String>,
}

impl From<Entry> for GuardChange {
    fn from(entry: Entry) -> Self {
        let Origin {
            credential,
            author,
            reason,
            ..
        } = entry.origin;
        let (action, name, ttl_seconds, effect) = match entry.action {
            Action::Start(new) => (
                GuardAction::StartMitigation,
                Some(new.name),
                Some(new.ttl_seconds),
                Some(new.effect),
            ),
            Action::End(name) => (GuardAction::EndMitigation, Some(name), None, None),
            Action::Set(switch, value) => (
                GuardAction::SetSwitch,
                None,
                None,
                Some(Effect::Switch(switch, value)),
            ),
        };
        let mut change = Self {
            name: name.map(String::from),
            action,
            ttl_seconds,
            reason,
            author: author.unwrap_or_else(|| credential.clone()),
            credential,
            server: entry.server,
            at: entry.at,
            ..Self::default()
        };
        match effect {
            Some(Effect::Switch(switch, value)) => {
                change.switch = Some(switch.into());
                change.enabled = Some(value);
            }
            Some(Effect::Limit(scope, rate)) => {
                change.scope = Some(scope.into());
                change.requests_per_second = Some(rate);
            }
            None => {}
        }
        change
    }
}

/// Returns the origin of a caller's action.
pub(crate) fn origin(caller: &Caller, author: Option<String>, reason: Option<String>) -> Origin {
    Origin {
        credential: caller.key(),
        credential_name: Some(caller.name().to_owned()),
        address: Some(caller.client),
        author,
        reason,
    }
}

/// Applies an action and waits for the other servers.
pub(crate) async fn apply(
    ops: &Ops,
    caller: &Caller,
    action: Action,
    origin: Origin,
) -> Result<GuardResult, Problem> {
    require_queues(ops, caller, &action)?;
    // A typo must not look like a pause.
    if let Action::Set(switch, false)
    | Action::Start(Mitigation {
        effect: Effect::Switch(switch, false),
        ..
    }) = &action
        && matches!(switch, Switch::Source(_) | Switch::Webhook(_))
        && !(ops.config.switches)().contains(switch)
    {
        let detail = format!("this server has no source or webhook for `{switch}`");
        return Err(Problem::new(ProblemKind::NOT_FOUND).detail(detail));
    }
    let mitigations = &ops.host.guard.mitigations;
    let barrier = ops.host.store.barrier();
    let entry = mitigations.apply(action, origin).map_err(to_problem)?;
    let confirmation = mitigations
        .confirm(&entry, ops.host.http.max_wait() / 2)
        .await;
    // The change is in effect without the standby, so its absence is reported instead of failing
    // the request.
    let stored = confirmation.is_stored
        && tokio::time::timeout(ops.host.http.max_wait() / 4, barrier.wait())
            .await
            .is_ok_and(|replicated| replicated.is_ok());
    Ok(GuardResult {
        server: entry.server,
        affected_requests: None,
        stored,
        confirmed_by: confirmation.confirmed,
        unconfirmed: confirmation.unconfirmed,
    })
}

/// Checks that an action pauses or resumes only queues of the caller, also by ending or replacing a
/// mitigation.
fn require_queues(ops: &Ops, caller: &Caller, action: &Action) -> Result<(), Problem> {
    let (name, new) = match action {
        Action::Set(switch, value) => (None, Some(Effect::Switch(switch.clone(), *value))),
        Action::Start(new) => (Some(&new.name), Some(new.effect.clone())),
        Action::End(name) => (Some(name), None),
    };
    let active = ops.host.guard.mitigations.active().into_iter();
    let old = active.filter(|old| Some(&old.mitigation.name) == name);
    for effect in old.map(|old| old.mitigation.effect).chain(new) {
        if let Effect::Switch(Switch::Queue(queue), _) = effect {
            caller.require_queue(&queue.to_string())?;
        }
    }
    Ok(())
}

/// Parses the last part of a path. The problem lists the valid names.
pub(crate) fn in_path<T: FromStr<Err = UnknownName>>(name: &str) -> Result<T, Problem> {
    let unknown =
        |error| Problem::new(ProblemKind::NOT_FOUND).detail(format!("the end of the path {error}"));
    name.parse().map_err(unknown)
}
