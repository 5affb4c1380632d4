//! What an entry can record.

use serde::Deserialize;

/// Declares the actions with their names.
macro_rules! actions {
    ($($(#[$doc:meta])* $variant:ident = $name:literal,)*) => {
        /// What has happened. The part of its name before the dot is the kind of its target.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Action {
            $($(#[$doc])* $variant,)*
        }

        impl Action {
            /// All actions.
            pub const ALL: &[Self] = &[$(Self::$variant),*];

            /// Returns the name, such as `person.invited`.
            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }
        }
    };
}

actions! {
    /// A person was added, or invited again.
    PersonInvited = "person.invited",
    /// A person got another name or role.
    PersonUpdated = "person.updated",
    /// A person was removed.
    PersonRemoved = "person.removed",
    /// A link that lets a person in was created.
    PersonLinkCreated = "person.link_created",
    /// A person set a password.
    PersonPasswordChanged = "person.password_changed",
    /// A person was linked to an account at the identity provider.
    PersonLinked = "person.linked",
    /// A person signed in. The target is the person.
    SessionStarted = "session.started",
    /// A person signed out, or ended another session. The target is the person.
    SessionEnded = "session.ended",
    /// A count of failed sign-ins.
    SessionRefused = "session.refused",
    /// A count of other requests that got 401 or 403.
    RequestRefused = "request.refused",
    /// An API key was created.
    KeyCreated = "key.created",
    /// An API key was revoked.
    KeyRevoked = "key.revoked",
    /// The database was switched to another `auth.secret`.
    SecretChanged = "secret.changed",
    /// A rate limit was created.
    LimitCreated = "limit.created",
    /// A rate limit was changed.
    LimitUpdated = "limit.updated",
    /// A rate limit was deleted.
    LimitDeleted = "limit.deleted",
    /// A bucket key got its own rate and burst.
    LimitOverrideSet = "limit.override_set",
    /// A bucket key lost its own rate and burst.
    LimitOverrideDeleted = "limit.override_deleted",
    /// A webhook was created.
    WebhookCreated = "webhook.created",
    /// A webhook was changed.
    WebhookUpdated = "webhook.updated",
    /// A webhook was deleted.
    WebhookDeleted = "webhook.deleted",
    /// A webhook got a new signing secret.
    WebhookSecretRotated = "webhook.secret_rotated",
    /// A webhook was resumed although its receiver had asked for a pause, and its failed events
    /// were sent again.
    WebhookResumed = "webhook.resumed",
    /// A webhook's past events were sent again.
    WebhookReplayed = "webhook.replayed",
    /// A webhook's waiting events were dropped.
    WebhookSkipped = "webhook.skipped",
    /// A switch was set permanently.
    SwitchSet = "switch.set",
    /// A mitigation was started, replaced or renewed.
    MitigationStarted = "mitigation.started",
    /// A mitigation was ended early.
    MitigationEnded = "mitigation.ended",
    /// A market was created.
    MarketCreated = "market.created",
    /// A market was changed.
    MarketUpdated = "market.updated",
    /// The database was restored from a backup.
    BackupRestored = "backup.restored",
}

impl Action {
    fn kind(self) -> &'static str {
        let name = self.as_str();
        name.split_once('.').map_or(name, |(kind, _)| kind)
    }

    /// Returns the prefix of the target's id.
    pub(super) fn target_kind(self) -> &'static str {
        match self.kind() {
            // A session's id is half of its credentials.
            "session" => "person",
            kind => kind,
        }
    }
}

/// The actions to list. An unknown name is an error, so that a typo does not look like an empty
/// log.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "String")]
pub enum ActionFilter {
    /// One action, such as `key.created`.
    Exactly(Action),
    /// All actions of one kind, such as `key.*`.
    Kind(String),
}

impl TryFrom<String> for ActionFilter {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let mut actions = Action::ALL.iter().copied();
        let found = match text.strip_suffix(".*") {
            Some(kind) => actions
                .any(|action| action.kind() == kind)
                .then(|| Self::Kind(kind.to_owned())),
            None => actions
                .find(|action| action.as_str() == text)
                .map(Self::Exactly),
        };
        found.ok_or("must be an action such as `key.created`, or a kind such as `key.*`")
    }
}
