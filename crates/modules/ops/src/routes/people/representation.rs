use serde::{Deserialize, Serialize};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_web::json::not_null;
use stanchion_web::people::{Account, PasswordLink, Person, Role};
use utoipa::ToSchema;

use crate::creations::Creation;
use crate::routes::keys::view::KeyView;

/// A person to invite.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct PersonInput {
    /// Name, without control characters.
    #[schema(min_length = 1, max_length = 100, example = "Ada Moreno")]
    pub(super) name: String,
    /// Email address with which the person signs in.
    #[schema(max_length = 254, example = "ada@shop.example")]
    pub(super) email: String,
    pub(super) role: Role,
}

/// Changes to a person. Omitted fields keep their values.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct PersonPatch {
    /// Name, without control characters.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false, min_length = 1, max_length = 100)]
    pub(super) name: Option<String>,
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false)]
    pub(super) role: Option<Role>,
}

/// A staff account.
#[derive(Serialize, ToSchema)]
#[schema(as = Person)]
pub(crate) struct PersonView {
    /// Id of the person.
    id: Uuid,
    /// Name of the person.
    name: String,
    /// Email address, in lower case.
    email: String,
    #[schema(value_type = Role)]
    role: String,
    /// Whether the person has a password; `false` until they set one with their invitation or reset
    /// link, and after their removal.
    has_password: bool,
    /// The account at the identity provider with which the person signs in.
    oidc_account: Option<Account>,
    /// The provider's group that granted the role at the person's last successful sign-in; `null`
    /// for an invited person.
    group: Option<String>,
    /// Time of the invitation.
    #[schema(value_type = String, format = DateTime)]
    created_at: Timestamp,
    /// Sender of the invitation, as `person:ID` or `key:ID`; `null` for the command line and for a
    /// group.
    created_by: Option<String>,
    /// Time of removal.
    #[schema(value_type = Option<String>, format = DateTime)]
    removed_at: Option<Timestamp>,
}

impl From<Person> for PersonView {
    fn from(person: Person) -> Self {
        Self {
            id: person.id,
            has_password: person.has_password(),
            oidc_account: person.account,
            group: person.group,
            name: person.name,
            email: person.email,
            role: person.role,
            created_at: person.created_at,
            created_by: person.created_by,
            removed_at: person.removed_at,
        }
    }
}

/// Page of people.
#[derive(Serialize, ToSchema)]
pub(crate) struct PersonPage {
    /// People, newest first.
    pub(super) items: Vec<PersonView>,
    /// Value of `cursor` for the next page; `null` on the last page.
    pub(super) next_cursor: Option<Uuid>,
}

/// A person and what they have set up.
#[derive(Serialize, ToSchema)]
pub(crate) struct PersonDetails {
    #[serde(flatten)]
    pub(super) person: PersonView,
    /// Valid API keys that the person created, directly or through other keys. At most 1,000 are
    /// listed.
    pub(super) valid_keys: Vec<KeyView>,
    /// The people, schedules and webhooks that the person set up, either directly or with their API
    /// keys, even revoked ones.
    pub(super) creations: Vec<Creation>,
}

/// A link that sets a person's password once.
#[derive(Serialize, ToSchema)]
#[schema(as = PasswordLink)]
pub(crate) struct LinkView {
    person: PersonView,
    /// Secret for the link `https://HOST/#token=TOKEN`. It cannot be read again.
    token: String,
    /// Expiry time.
    #[schema(value_type = String, format = DateTime)]
    expires_at: Timestamp,
}

impl From<PasswordLink> for LinkView {
    fn from(link: PasswordLink) -> Self {
        Self {
            person: link.person.into(),
            token: link.token.encode(),
            expires_at: link.expires_at,
        }
    }
}
