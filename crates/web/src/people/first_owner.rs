//! The link that creates a new shop's first owner.
//!
//! The link exists only in the memory of the server that has printed it. So it ends with that
//! process, even after a crash, and leaves nothing in the database. It needs no record of its use
//! either: it works only while the database has no people and no API keys, and their rows are never
//! deleted. That also ends the links of all other servers.

use stanchion_store::StoreError;
use subtle::ConstantTimeEq as _;

use super::model::{self, Browser, NewPerson, PeopleError, Session};
use super::{People, Proof, Role, entry, normalize_email, rows};
use crate::audit::Action;
use crate::secret::Secret;

impl People {
    /// Whether the database has never had a person or an API key.
    pub async fn is_new_shop(&self) -> Result<bool, StoreError> {
        let found = rows::any_person_or_key()
            .read(&self.store, |_| Ok(()))
            .await?;
        Ok(found.is_empty())
    }

    /// Whether an owner can sign in. One who has not accepted their invitation yet does not count.
    pub async fn has_owner(&self) -> Result<bool, StoreError> {
        let found = rows::any_owner(&self.methods)
            .read(&self.store, |_| Ok(()))
            .await?;
        Ok(!found.is_empty())
    }

    /// Returns the token of a link that creates the first owner, which only this value and its
    /// clones accept. There is only one such link, so later calls return `None`.
    pub fn create_first_owner_link(&self) -> Option<Secret> {
        let token = Secret(self.keys.new_secret(false));
        self.first_owner_link.set(self.keys.hash(&token.0)).ok()?;
        Some(token)
    }

    /// Checks that a link can still create the first owner. A wrong token costs no query.
    pub async fn check_first_owner_link(&self, token: &Secret) -> Result<(), PeopleError> {
        if self.is_first_owner_link(token) && self.is_new_shop().await? {
            Ok(())
        } else {
            Err(PeopleError::InvalidFirstOwnerLink)
        }
    }

    /// Creates the first owner with their password, and starts their session. After an error, the
    /// link can be used again.
    pub async fn create_first_owner(
        &self,
        token: &Secret,
        name: String,
        email: &str,
        password_hash: String,
        browser: &Browser,
    ) -> Result<Session, PeopleError> {
        let email = normalize_email(email);
        model::check(&name, &email)?;
        let mut tx = rows::lock(&self.store).await?;
        if !self.is_first_owner_link(token)
            || rows::exists(&mut tx, rows::any_person_or_key()).await?
        {
            return Err(PeopleError::InvalidFirstOwnerLink);
        }
        let new = NewPerson {
            name,
            email,
            role: Role::Owner,
        };
        let mut person = rows::insert(&mut tx, self.ids.next(), new, None)
            .await?
            .ok_or(PeopleError::EmailTaken)?;
        person.password_hash = Some(password_hash);
        rows::update(&mut tx, &person).await?;
        let created = entry(person.as_actor(browser), Action::PersonInvited, &person)
            .detail("role", person.role.as_str())
            .detail("first_owner", true);
        self.commit_sign_in(tx, person, Proof::Link, browser, vec![created], Vec::new())
            .await
    }

    fn is_first_owner_link(&self, token: &Secret) -> bool {
        self.first_owner_link
            .get()
            .is_some_and(|hash| bool::from(hash.ct_eq(&self.keys.hash(&token.0))))
    }
}
