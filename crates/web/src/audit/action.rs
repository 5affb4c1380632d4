//! What an entry can record.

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
}

impl Action {
    /// Returns the prefix of the target's id.
    pub(super) fn target_kind(self) -> &'static str {
        match self.as_str().split_once('.') {
            // A session's id is half of its credentials.
            Some(("session", _)) => "person",
            Some((kind, _)) => kind,
            None => self.as_str(),
        }
    }
}
