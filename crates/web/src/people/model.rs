use std::net::IpAddr;

use serde::Serialize;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::StoreError;
use utoipa::ToSchema;

use crate::audit::Actor;
use crate::auth::oidc::UnknownClaim;
use crate::role::Role;
use crate::scope::Scope;
use crate::secret::Secret;

pub(super) const MAX_NAME_CHARS: usize = 100;

/// A staff account.
pub struct Person {
    /// Id, which never changes.
    pub id: Uuid,
    /// Name, 1 to 100 characters.
    pub name: String,
    /// Email address in lower case.
    pub email: String,
    /// Name of a [`Role`], unless the row is damaged.
    pub role: String,
    /// Hash in the PHC string format; `None` while a link is pending, and after a removal.
    pub password_hash: Option<String>,
    /// The only process that accepts the password, if the link came from temporary credentials.
    pub(super) process_tag: Option<Vec<u8>>,
    /// Their account at the identity provider, once it is linked.
    pub account: Option<Account>,
    /// The provider's group that has granted the role; `None` for an invited person.
    pub group: Option<String>,
    /// Time of the invitation.
    pub created_at: Timestamp,
    /// Sender of the invitation, as `person:ID` or `key:ID`; `None` for the command line and for a
    /// group.
    pub created_by: Option<String>,
    /// Time of removal.
    pub removed_at: Option<Timestamp>,
}

impl Person {
    /// Whether the person has a password. A group's member never has one.
    pub fn has_password(&self) -> bool {
        self.password_hash.is_some()
    }

    /// Forgets the password, and an account that a thief could have linked with it. A group's
    /// member could not.
    pub(super) fn forget_credentials(&mut self) {
        self.password_hash = None;
        if self.group.is_none() {
            self.account = None;
        }
    }

    pub(super) fn as_actor(&self, browser: &Browser) -> Actor {
        Actor::person(self.id, &self.name, browser.address)
    }
}

/// An account at an identity provider.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = OidcAccount)]
pub struct Account {
    /// The provider's issuer.
    pub issuer: String,
    /// The account's id there, from the claim `sub`.
    pub subject: String,
    /// The account's verified email address when it was last used; `null` if none is known.
    pub email: Option<String>,
}

/// The ways in which people can sign in.
#[derive(Clone, Debug)]
pub struct SignInMethods {
    /// Whether passwords are accepted.
    pub passwords: bool,
    /// Issuer of the identity provider, if there is one.
    pub issuer: Option<String>,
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

/// A new link that lets a person in once.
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
    /// Its current session cookie. That session ends.
    pub replaced: Option<Secret>,
}

/// A session as its person sees it.
#[derive(Debug)]
pub struct ListedSession {
    /// A hash of the session's id, because the id itself is half of the credentials.
    pub public_id: Uuid,
    /// Whether it is the caller's session.
    pub is_current: bool,
    /// Address from which it was started, if it is known.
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
    /// This server has not printed the link, or the shop is no longer new.
    #[error(
        "this link ended when its server stopped, or when the shop got a person or an API key; sign in, or create an owner with `stanchion people invite`"
    )]
    InvalidFirstOwnerLink,
    /// The provider has confirmed someone who has no role here.
    #[error(
        "your company account has no access to this shop; open your invitation, link the account while you are signed in, or ask an owner"
    )]
    NoAccess,
    /// A group's member has the address of a person who is not linked to their account.
    #[error(
        "a person with your email address already exists; sign in as that person and link your company account, or ask an owner for a link"
    )]
    NotLinked,
    /// The decision needs a claim that we could not read.
    #[error(transparent)]
    UnknownClaim(#[from] UnknownClaim),
    /// The provider does not vouch for the account's address.
    #[error("the identity provider has not verified your email address; ask its administrator")]
    UnverifiedEmail,
    /// The account's address is malformed, or could pass for another one.
    #[error(
        "your company account's email address has a character that we do not accept; ask the identity provider's administrator"
    )]
    UnacceptableEmail,
    /// The person has another address than the account.
    #[error(
        "your company account has another email address than the one that was invited; use the matching account, or ask an owner to invite this address"
    )]
    OtherEmail,
    /// The person has an account.
    #[error("you have already linked a company account; ask an owner to reset your sign-in")]
    AlreadyLinked,
    /// The account belongs to another person.
    #[error("this company account is already linked to another person")]
    AccountTaken,
    /// The change would bypass the person's group.
    #[error(
        "this person's access follows their group at the identity provider; change it there, or remove the person and invite them"
    )]
    ManagedByGroup,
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
        "this API key can no longer manage people or keys, because it stems from a person who was removed, got another role or password, or has their role from a group; use a new key"
    )]
    OrphanedKey,
    /// The person has authenticated too long ago.
    #[error(
        "changing people, creating API keys and ending other sessions require a recent sign-in; sign in again"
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

/// Returns an email address as it is stored, so that `Ada@Shop.example` signs in as
/// `ada@shop.example`.
pub fn normalize_email(email: &str) -> String {
    email.trim().to_lowercase()
}

/// We send no mail, so this only catches slips, such as a name in the wrong field or a pasted
/// zero-width space.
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

pub(super) fn is_name(text: &str) -> bool {
    !text.trim().is_empty()
        && text.chars().count() <= MAX_NAME_CHARS
        && !text.contains(char::is_control)
}

pub(super) fn check(name: &str, email: &str) -> Result<(), PeopleError> {
    let mut errors = Vec::new();
    if !is_name(name) {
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
