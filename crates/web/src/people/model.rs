use std::net::IpAddr;

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::StoreError;

use crate::role::Role;
use crate::scope::Scope;
use crate::secret::Secret;

/// A staff account.
pub struct Person {
    /// Id, which never changes.
    pub id: Uuid,
    /// Name, 1 to 100 characters.
    pub name: String,
    /// Email address in lower case.
    pub email: String,
    /// Name of a [`Role`], or of one that a later release has added.
    pub role: String,
    /// Hash in the PHC string format; `None` while a link is pending, and after a removal.
    pub password_hash: Option<String>,
    /// The only process that accepts the password, if the link came from temporary credentials.
    pub(super) process_tag: Option<Vec<u8>>,
    /// Time of the invitation.
    pub created_at: Timestamp,
    /// Sender of the invitation, as `person:ID` or `key:ID`; `None` for the command line.
    pub created_by: Option<String>,
    /// Time of removal.
    pub removed_at: Option<Timestamp>,
}

impl Person {
    /// Whether the person can sign in.
    pub fn has_password(&self) -> bool {
        self.password_hash.is_some()
    }
}

/// A person to invite.
#[derive(Debug)]
pub struct NewPerson {
    /// Name, 1 to 100 characters.
    pub name: String,
    /// Email address, at most 254 bytes.
    pub email: String,
    /// Role.
    pub role: Role,
}

/// A new link that sets a person's password once.
pub struct PasswordLink {
    /// The person.
    pub person: Person,
    /// The link's secret, which cannot be read again.
    pub token: Secret,
    /// Time of expiry.
    pub expires_at: Timestamp,
}

/// A new session. A request needs both its id and its secret.
pub struct Session {
    /// Random id for the `Authorization` header.
    pub id: Uuid,
    /// Secret for the cookie.
    pub secret: Secret,
    /// The person.
    pub person: Person,
}

/// The browser in which a session starts.
pub struct Browser {
    /// Its address.
    pub address: IpAddr,
    /// Its `User-Agent`, of which the first 256 characters are stored.
    pub user_agent: Option<String>,
    /// Its present session cookie. That session ends.
    pub replaced: Option<Secret>,
}

/// A session as its person sees it.
#[derive(Debug)]
pub struct ListedSession {
    /// A hash of the session's id, because the id itself is half of the credentials.
    pub public_id: Uuid,
    /// Whether it is the caller's session.
    pub is_current: bool,
    /// Address from which it was started; `None` if release 0.2 has started it.
    pub address: Option<String>,
    /// The `User-Agent` that has started it, if it is known.
    pub user_agent: Option<String>,
    /// Time of the sign-in.
    pub created_at: Timestamp,
    /// Time at which it ends unless it is extended.
    pub expires_at: Timestamp,
}

/// Returns [`ListedSession::public_id`].
pub(super) fn public_id(session: Uuid) -> Uuid {
    let mut bytes = [0; 16];
    blake3::Hasher::new_derive_key("stanchion 2027-01 public id of a session")
        .update(session.as_bytes())
        .finalize_xof()
        .fill(&mut bytes);
    Uuid::from_bytes(bytes)
}

/// Error of an operation on people, or of a caller who manages API keys.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PeopleError {
    /// Names of the invalid fields, each with the reason.
    #[error("{}", describe(.0))]
    Invalid(Vec<(&'static str, &'static str)>),
    /// The email address is in use.
    #[error(
        "another person has this email address; if they need a new link, create it on their page or with `stanchion people reset-password`"
    )]
    EmailTaken,
    /// The person is unknown.
    #[error("this person does not exist or has been removed")]
    NotFound,
    /// The caller has no such session.
    #[error("this session does not exist or has ended")]
    UnknownSession,
    /// The link is unknown, used, expired or withdrawn.
    #[error("this link has expired or has already been used; ask an owner for a new one")]
    InvalidLink,
    /// The change would leave the shop without an owner.
    #[error("this is the last owner who can sign in; make someone else an owner first")]
    LastOwner,
    /// The role has a scope that the caller lacks.
    #[error("managing a person with this role requires the scope `{0}`")]
    MissingScope(Scope),
    /// An account would let the caller escape its expiry, its queues or its rate limits.
    #[error(
        "managing people requires an owner, or an API key that neither expires nor is restricted to certain queues or limits"
    )]
    LimitedCaller,
    /// The API key stems from a person who has since lost the authority to create it.
    #[error(
        "this API key can no longer manage people or keys, because it stems from a person who was removed or got another role or password; use a new key"
    )]
    OrphanedKey,
    /// The session's password was entered too long ago.
    #[error(
        "changing people, creating API keys and ending other sessions require a recent password; sign in again"
    )]
    ReauthenticationRequired,
    /// The change would outlive the caller's temporary credentials.
    #[error(
        "the demo can only change people who were invited in the demo; use `stanchion people` instead"
    )]
    TemporaryCaller,
    /// The credentials were valid when the request began.
    #[error("the credentials are no longer valid; sign in again")]
    Unauthenticated,
    /// Errors of the database.
    #[error(transparent)]
    Store(#[from] StoreError),
}

fn describe(errors: &[(&str, &str)]) -> String {
    let sentences: Vec<String> = errors
        .iter()
        .map(|(field, why)| format!("the {field} {why}"))
        .collect();
    sentences.join("; ")
}

/// Returns an email address as it is stored, so that `Ada@Shop.example` signs in as `ada@shop.example`.
pub fn normalize_email(email: &str) -> String {
    email.trim().to_lowercase()
}

/// We send no mail, so this only catches slips, such as a name in the wrong field or a pasted zero-width space.
pub(super) fn is_email(text: &str) -> bool {
    let has_both_parts = text
        .split_once('@')
        .is_some_and(|(user, domain)| !user.is_empty() && !domain.is_empty());
    has_both_parts
        && text.len() <= 254
        && text
            .chars()
            .all(|c| c.is_ascii_graphic() || c.is_alphanumeric())
}

pub(super) fn check(name: &str, email: &str) -> Result<(), PeopleError> {
    let mut errors = Vec::new();
    if name.trim().is_empty() || name.chars().count() > 100 || name.chars().any(char::is_control) {
        errors.push((
            "name",
            "must have 1 to 100 characters without control characters",
        ));
    }
    if !is_email(email) {
        errors.push(("email", "must be an address such as ada@shop.example"));
    }
    if errors.is_empty() {
        Ok(())
    } else {
        Err(PeopleError::Invalid(errors))
    }
}
