use std::net::IpAddr;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use stanchion_kernel::{Timestamp, Uuid};

use crate::{GuardError, Name, Scope, Switch};

/// Lifetime of a permanent setting: 100 years. A restore to PostgreSQL rounds times after the
/// year 2255.
const PERMANENT: Duration = Duration::from_hours(100 * 365 * 24);
/// Maximum length of an author or a reason, in characters.
const MAX_TEXT: usize = 500;

/// A change of behavior for a limited time.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub struct Mitigation {
    /// Name. A mitigation replaces an earlier one with the same name.
    pub name: Name,
    /// Change of behavior.
    pub effect: Effect,
    /// Time to live, at least 1.
    pub ttl_seconds: u32,
}

/// Change of behavior.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Effect {
    /// Enables or disables a switch.
    Switch(Switch, bool),
    /// Each server admits this number of requests of a scope in each second.
    Limit(Scope, u32),
}

/// Request of an operator.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Action {
    /// Starts or replaces a mitigation.
    Start(Mitigation),
    /// Ends a mitigation early.
    End(Name),
    /// Enables or disables a switch permanently.
    Set(Switch, bool),
}

/// Author and reason of an action.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub struct Origin {
    /// Verified identity of the caller.
    pub credential: String,
    /// Name of that person or API key. Old entries lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub credential_name: Option<String>,
    /// The caller's address. Old entries lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<IpAddr>,
    /// Name that the caller has stated: one line of 1 to 500 characters.
    pub author: Option<String>,
    /// One line of 1 to 500 characters. It is required for the start of a mitigation.
    pub reason: Option<String>,
}

/// Entry of the audit trail. The newest entry for a mitigation or a switch is its current state.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub struct Entry {
    /// Id. Newer entries have greater ids.
    pub id: Uuid,
    /// Time by the clock of `server`.
    pub at: Timestamp,
    /// Server that received the action.
    pub server: String,
    /// The action.
    pub action: Action,
    /// Author and reason.
    pub origin: Origin,
}

impl Effect {
    /// Whether both effects set the same switch or scope.
    pub(crate) fn has_target_of(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Switch(one, _), Self::Switch(other, _)) => one == other,
            (Self::Limit(one, _), Self::Limit(other, _)) => one == other,
            _ => false,
        }
    }

    /// Whether both effects set the same switch or scope to different values.
    pub(crate) fn contradicts(&self, other: &Self) -> bool {
        self != other && self.has_target_of(other)
    }
}

impl Action {
    /// Key of the mitigation or the switch.
    pub(crate) fn subject(&self) -> String {
        match self {
            Self::Start(Mitigation { name, .. }) | Self::End(name) => format!("mitigation:{name}"),
            Self::Set(switch, _) => format!("switch:{switch}"),
        }
    }

    /// Time for which the action has an effect.
    pub(crate) fn lifetime(&self) -> Duration {
        match self {
            Self::Start(mitigation) => Duration::from_secs(mitigation.ttl_seconds.into()),
            Self::End(_) => Duration::ZERO,
            Self::Set(..) => PERMANENT,
        }
    }
}

impl Origin {
    /// Start of the credential of a server that acts by itself. Its mitigations give way to every
    /// decision of an operator.
    pub const AUTOMATIC: &str = "investigator:";

    /// Whether a server has acted by itself.
    pub fn is_automatic(&self) -> bool {
        self.credential.starts_with(Self::AUTOMATIC)
    }

    /// Checks the author and the reason.
    pub fn check(&self, needs_reason: bool) -> Result<(), GuardError> {
        let is_invalid = |text: &String| {
            text.trim().is_empty()
                || text.chars().count() > MAX_TEXT
                || text.contains(char::is_control)
        };
        for (field, text, is_required) in [
            ("author", &self.author, false),
            ("reason", &self.reason, needs_reason),
        ] {
            if text.as_ref().map_or(is_required, is_invalid) {
                let why = format!("must be one line of 1 to {MAX_TEXT} characters");
                return Err(GuardError::Invalid { field, why });
            }
        }
        Ok(())
    }
}
