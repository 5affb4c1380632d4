//! People who sign in at an identity provider.
//!
//! A person is found by issuer and subject. At many providers anyone can choose their own email
//! address, so an address never lets anyone in. It can only keep someone out: no account is linked
//! to a person with another address, and a group adds no one whose address we already know.

use std::time::Duration;

use stanchion_store::Tx;

use super::model::{self, Account, Browser, NewPerson, PeopleError, Person, Session};
use super::{People, Proof, entry, normalize_email, rows};
use crate::audit::{Action, Actor, Entry};
use crate::auth::oidc::{GroupRole, UnknownClaim};
use crate::caller::{Caller, Identity};
use crate::secret::Secret;

/// What the provider has confirmed about someone who is signing in.
#[derive(Debug)]
pub struct Assertion {
    pub(crate) issuer: String,
    pub(crate) subject: String,
    pub(crate) name: Option<String>,
    pub(crate) verified_email: Result<Option<String>, UnknownClaim>,
    /// The first configured group of which they are a member.
    pub(crate) group: Result<Option<GroupRole>, UnknownClaim>,
    /// Time since the provider has asked for their credentials.
    pub(crate) age: Duration,
}

impl Assertion {
    /// Returns the account's id at the provider.
    pub fn subject(&self) -> &str {
        &self.subject
    }

    fn account(&self) -> Account {
        Account {
            issuer: self.issuer.clone(),
            subject: self.subject.clone(),
            email: self.email().ok(),
        }
    }

    /// Returns the verified address as we store it.
    fn email(&self) -> Result<String, PeopleError> {
        let stated = self
            .verified_email
            .clone()?
            .ok_or(PeopleError::UnverifiedEmail)?;
        // The Kelvin sign lowercases to `k`, so an address that is different at the provider would
        // become a colleague's here.
        let imitates_ascii =
            |c: char| !c.is_ascii() && c.to_lowercase().any(|lower| lower.is_ascii());
        let email = normalize_email(&stated);
        if stated.contains(imitates_ascii) || !model::is_email(&email) {
            return Err(PeopleError::UnacceptableEmail);
        }
        Ok(email)
    }
}

impl People {
    /// Starts a session for the person whom the provider has confirmed. With the token of their
    /// link, it first links their account.
    pub async fn sign_in_with_provider(
        &self,
        assertion: Assertion,
        invitation: Option<&Secret>,
        browser: &Browser,
    ) -> Result<Session, PeopleError> {
        let mut tx = rows::lock(&self.store).await?;
        let mut entries = Vec::new();
        let mut person = if let Some(token) = invitation {
            let person = self.accept_invitation(&mut tx, token, &assertion).await?;
            entries.push(linked(person.as_actor(browser), &person));
            person
        } else if let Some(person) = rows::find_by_account(&mut tx, &assertion.account()).await? {
            person
        } else {
            let person = self.add_member(&mut tx, &assertion).await?;
            entries.push(linked(person.as_actor(browser), &person));
            person
        };
        person.account = Some(assertion.account());
        let mut ended = Vec::new();
        if person.group.is_some() {
            let Some(group) = assertion.group? else {
                self.shut_out(tx, &person, browser).await?;
                return Err(PeopleError::NoAccess);
            };
            if person.role != group.role.as_str() {
                ended = rows::end_access(&mut tx, person.id).await?;
                rows::set_role(&mut tx, person.id, group.role, None).await?;
                let previous = std::mem::replace(&mut person.role, group.role.as_str().to_owned());
                let updated = entry(person.as_actor(browser), Action::PersonUpdated, &person)
                    .detail("role", group.role.as_str())
                    .detail("previous_role", previous)
                    .detail("group", group.name.as_str());
                entries.push(updated);
            }
            person.group = Some(group.name);
        }
        rows::update(&mut tx, &person).await?;
        let proof = Proof::Provider { age: assertion.age };
        self.commit_sign_in(tx, person, proof, browser, entries, ended)
            .await
    }

    /// Links the caller's own person to an account with the same address. Their password stays.
    ///
    /// Only a new password or a reset unlinks an account. Otherwise, someone could swap their
    /// company's account for one that it cannot disable.
    pub async fn link_account(
        &self,
        assertion: Assertion,
        by: &Caller,
    ) -> Result<Person, PeopleError> {
        let Identity::Person(id) = by.identity else {
            return Err(PeopleError::NotFound);
        };
        let (mut tx, mut person) = self.begin_change(id, Some(by)).await?;
        if person.account.is_some() {
            return Err(PeopleError::AlreadyLinked);
        }
        link(&mut tx, &mut person, &assertion).await?;
        self.commit(tx, [linked(by.into(), &person)], &[]).await?;
        Ok(person)
    }

    /// Uses up a link.
    async fn accept_invitation(
        &self,
        tx: &mut Tx,
        token: &Secret,
        assertion: &Assertion,
    ) -> Result<Person, PeopleError> {
        let mut person = rows::find_one(tx, rows::by_link(self.keys.hash(&token.0), false))
            .await?
            .ok_or(PeopleError::InvalidLink)?;
        // An account that is about to be refused must not replace the member's own.
        if person.group.is_some() && assertion.group.clone()?.is_none() {
            return Err(PeopleError::NoAccess);
        }
        link(tx, &mut person, assertion).await?;
        rows::delete_link(tx, person.id).await?;
        Ok(person)
    }

    /// Adds a group's member at their first sign-in.
    async fn add_member(&self, tx: &mut Tx, assertion: &Assertion) -> Result<Person, PeopleError> {
        let group = assertion.group.clone()?.ok_or(PeopleError::NoAccess)?;
        let email = assertion.email()?;
        if rows::was_removed(tx, &assertion.account(), email.clone()).await? {
            return Err(PeopleError::NoAccess);
        }
        let name = assertion
            .name
            .clone()
            .filter(|name| model::is_name(name))
            .unwrap_or_else(|| email.chars().take(model::MAX_NAME_CHARS).collect());
        let new = NewPerson {
            name,
            email,
            role: group.role,
        };
        let mut person = rows::insert(tx, self.ids.next(), new, None)
            .await?
            .ok_or(PeopleError::NotLinked)?;
        person.group = Some(group.name);
        link(tx, &mut person, assertion).await?;
        Ok(person)
    }

    /// Ends the sessions and links of someone who has left their group. The person stays, because
    /// they may join it again.
    async fn shut_out(
        &self,
        mut tx: Tx,
        person: &Person,
        browser: &Browser,
    ) -> Result<(), PeopleError> {
        let ended = rows::end_access(&mut tx, person.id).await?;
        let left = (!ended.is_empty()).then(|| {
            entry(person.as_actor(browser), Action::SessionEnded, person)
                .detail("left_group", person.group.clone())
        });
        Ok(self.commit(tx, left, &ended).await?)
    }
}

/// Links an account. It must have the person's address, or it could be a private one that the
/// company cannot disable.
async fn link(tx: &mut Tx, person: &mut Person, assertion: &Assertion) -> Result<(), PeopleError> {
    // The account would outlast the demo's temporary API key.
    if person.process_tag.is_some() {
        return Err(PeopleError::TemporaryCaller);
    }
    if assertion.email()? != person.email {
        return Err(PeopleError::OtherEmail);
    }
    let account = assertion.account();
    let holder = rows::find_by_account(tx, &account).await?;
    if holder.is_some_and(|holder| holder.id != person.id) {
        return Err(PeopleError::AccountTaken);
    }
    person.account = Some(account);
    Ok(rows::update(tx, person).await?)
}

fn linked(actor: Actor, person: &Person) -> Entry {
    let account = person.account.as_ref();
    entry(actor, Action::PersonLinked, person)
        .detail("issuer", account.map(|account| account.issuer.as_str()))
        .detail("subject", account.map(|account| account.subject.as_str()))
        .detail(
            "account_email",
            account.and_then(|account| account.email.as_deref()),
        )
        .detail("role", person.role.as_str())
        .detail("group", person.group.as_deref())
}
