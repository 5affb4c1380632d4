//! Staff accounts, their sessions, and the links that set their passwords.
//!
//! The rules here span several rows. Two owners must not remove each other at the same time, and a
//! sign-in with the old password must not slip past a reset. Such writes are rare and short, so
//! each one locks the whole table of people, and checks its rules under that lock. Reads never wait
//! for it. Passwords are hashed beforehand, by the caller.
//!
//! An API key outlives its creator, because checkout may depend on it. But when that person is
//! removed, or gets another role or password, the key and its descendants become *orphaned*: they
//! can no longer manage people or keys, or a removed owner would invite himself again. Keys are
//! created under the same lock, so a stolen session cannot create one just after the password has
//! changed.
//!
//! The demo prints a temporary API key, which must not lead to lasting access. So a link that is
//! created with it is temporary too, and so are the password, the sessions and the API keys that
//! follow from that link.

mod accounts;
mod first_owner;
mod model;
mod rows;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use stanchion_kernel::{Ids, Uuid};
use stanchion_store::query::Query;
use stanchion_store::{Store, StoreError, Tx};

use crate::audit::{self, Action, Actor, Entry};
use crate::caller::{Caller, Identity};
use crate::keys::{CreateKeyError, CreatedKey, Keys, NewKey};
use crate::secret::Secret;

pub use crate::role::Role;
pub use accounts::Assertion;
pub use model::{
    Account, Browser, ListedSession, NewPerson, PasswordLink, PeopleError, Person, Session,
    SignInMethods, normalize_email,
};

/// Lifetime of a link, which an owner has to pass on by hand.
const LINK_LIFETIME: Duration = Duration::from_hours(24);
/// Lifetime of a sign-in link, which is opened by whoever has printed it.
const SIGN_IN_LINK_LIFETIME: Duration = Duration::from_mins(15);
/// Time after which a session ends unless it is extended.
const IDLE_TIMEOUT: Duration = Duration::from_hours(2);
/// Time after which a session ends in any case.
pub(crate) const SESSION_LIFETIME: Duration = Duration::from_hours(12);
/// The same for a group's member, whose removal from the group we notice only at their next
/// sign-in.
const GROUP_SESSION_LIFETIME: Duration = Duration::from_hours(1);
/// Time after authenticating in which a session can change people, create API keys and end other
/// sessions.
const RECENT_SIGN_IN: Duration = Duration::from_mins(10);
/// Number of sessions that a person can have. Expired ones count too, so the table needs no
/// cleanup.
const MAX_SESSIONS: u32 = 10;

/// The people of a shop. Cheap to clone.
///
/// The parameter `by` is the caller who asks for a change, or `None` for the command line, which
/// may do everything.
#[derive(Clone, Debug)]
pub struct People {
    store: Store,
    ids: Ids,
    keys: Keys,
    methods: SignInMethods,
    /// Hash of the link that creates the first owner, if this server has printed one.
    first_owner_link: Arc<OnceLock<[u8; 32]>>,
}

impl People {
    /// Opens the people in `store`. Their sessions are verified by `keys`.
    pub fn new(store: &Store, ids: Ids, keys: Keys, methods: SignInMethods) -> Self {
        Self {
            store: store.clone(),
            ids,
            keys,
            methods,
            first_owner_link: Arc::default(),
        }
    }

    /// Returns the ways in which people can sign in.
    pub fn methods(&self) -> &SignInMethods {
        &self.methods
    }

    /// Lists up to `limit` people, newest first, before the id `before`. Removed people are
    /// included.
    pub async fn list(&self, before: Option<Uuid>, limit: u32) -> Result<Vec<Person>, StoreError> {
        let list = rows::list(before.unwrap_or(Uuid::max()), limit);
        self.read(list).await
    }

    /// Finds a person, even a removed one.
    pub async fn get(&self, id: Uuid) -> Result<Person, PeopleError> {
        let mut found = self.read(rows::by_id(id)).await?;
        found.pop().ok_or(PeopleError::NotFound)
    }

    /// Finds the person who has an email address now.
    pub async fn find_by_email(&self, email: &str) -> Result<Option<Person>, StoreError> {
        let email = normalize_email(email);
        if !model::is_email(&email) {
            return Ok(None);
        }
        Ok(self.read(rows::by_email(email)).await?.pop())
    }

    /// Finds the person whose password a link can set.
    pub async fn find_by_link(&self, token: &Secret) -> Result<Person, PeopleError> {
        let find = rows::by_link(self.keys.hash(&token.0), false);
        let mut found = self.read(find).await?;
        found.pop().ok_or(PeopleError::InvalidLink)
    }

    /// Adds a person without a password, and returns the link that sets it. Someone whose link has
    /// expired unused is invited again, with the new name and role.
    pub async fn invite(
        &self,
        mut new: NewPerson,
        by: Option<&Caller>,
    ) -> Result<PasswordLink, PeopleError> {
        new.email = normalize_email(&new.email);
        model::check(&new.name, &new.email)?;
        require_role(by, new.role)?;
        let mut tx = self.begin_as(by).await?;
        let find = rows::by_email(new.email.clone());
        let Some(mut person) = rows::find_one(&mut tx, find).await? else {
            let person = rows::insert(&mut tx, self.ids.next(), new, by.map(Caller::key)).await?;
            let person = person.ok_or(PeopleError::EmailTaken)?;
            return self
                .commit_link(tx, person, Action::PersonInvited, by)
                .await;
        };
        // An invitation must never take away a way to sign in.
        if person.has_password()
            || person.account.is_some()
            || rows::has_unexpired_link(&mut tx, person.id).await?
        {
            return Err(PeopleError::EmailTaken);
        }
        self.check_changeable(&person, by)?;
        if person.role != new.role.as_str() {
            rows::set_role(&mut tx, person.id, new.role, by.map(Caller::key)).await?;
            new.role.as_str().clone_into(&mut person.role);
        }
        person.name = new.name;
        rows::record_reset(&mut tx, person.id, by.map(Caller::key)).await?;
        self.commit_link(tx, person, Action::PersonInvited, by)
            .await
    }

    /// Ends a person's credentials and sessions, which may have been stolen, and returns the link
    /// with which they choose new ones.
    pub async fn create_link(
        &self,
        id: Uuid,
        by: Option<&Caller>,
    ) -> Result<PasswordLink, PeopleError> {
        let (mut tx, person) = self.begin_change(id, by).await?;
        // The command line can always print another link, so it locks no one out.
        if by.is_some() {
            self.require_other_owner(&mut tx, &person).await?;
        }
        rows::record_reset(&mut tx, id, by.map(Caller::key)).await?;
        self.commit_link(tx, person, Action::PersonLinkCreated, by)
            .await
    }

    /// Returns a link that starts a session without a password or the identity provider. It
    /// replaces the person's unused link, and ends nothing else. Only the command line may call
    /// this, because the link bypasses the provider's second factor.
    pub async fn create_sign_in_link(&self, id: Uuid) -> Result<PasswordLink, PeopleError> {
        let (mut tx, person) = self.begin_change(id, None).await?;
        let token = Secret(self.keys.new_secret(false));
        let hash = self.keys.hash(&token.0);
        rows::delete_link(&mut tx, id).await?;
        let expires_at =
            rows::insert_link(&mut tx, id, hash, None, true, SIGN_IN_LINK_LIFETIME).await?;
        let created = entry(None, Action::PersonLinkCreated, &person).detail("signs_in", true);
        self.commit(tx, [created], &[]).await?;
        Ok(PasswordLink {
            person,
            token,
            expires_at,
        })
    }

    /// Changes a person's name or role. A new role ends their sessions and links, and orphans their
    /// API keys.
    pub async fn update(
        &self,
        id: Uuid,
        name: Option<String>,
        role: Option<Role>,
        by: Option<&Caller>,
    ) -> Result<Person, PeopleError> {
        let (mut tx, mut person) = self.begin_change(id, by).await?;
        let mut previous_name = None;
        if let Some(name) = name
            && person.name != name
        {
            model::check(&name, &person.email)?;
            previous_name = Some(std::mem::replace(&mut person.name, name));
        }
        let mut previous_role = None;
        let mut ended = Vec::new();
        if let Some(role) = role
            && person.role != role.as_str()
        {
            if person.group.is_some() {
                return Err(PeopleError::ManagedByGroup);
            }
            require_role(by, role)?;
            self.require_other_owner(&mut tx, &person).await?;
            ended = rows::end_access(&mut tx, id).await?;
            rows::set_role(&mut tx, id, role, by.map(Caller::key)).await?;
            previous_role = Some(std::mem::replace(
                &mut person.role,
                role.as_str().to_owned(),
            ));
        }
        rows::update(&mut tx, &person).await?;
        let updated = (previous_name.is_some() || previous_role.is_some()).then(|| {
            entry(by, Action::PersonUpdated, &person)
                .detail("role", person.role.as_str())
                .detail("previous_role", previous_role)
                .detail("previous_name", previous_name)
        });
        self.commit(tx, updated, &ended).await?;
        self.get(id).await
    }

    /// Removes a person, and ends their sessions and links. Their API keys are orphaned, but stay
    /// valid.
    pub async fn remove(&self, id: Uuid, by: Option<&Caller>) -> Result<(), PeopleError> {
        let (mut tx, person) = self.begin_change(id, by).await?;
        self.require_other_owner(&mut tx, &person).await?;
        rows::remove(&mut tx, id).await?;
        let ended = rows::end_access(&mut tx, id).await?;
        let removed =
            entry(by, Action::PersonRemoved, &person).detail("role", person.role.as_str());
        Ok(self.commit(tx, [removed], &ended).await?)
    }

    /// Creates an API key for a caller who may manage keys. It is temporary if the caller's
    /// credentials are.
    pub async fn create_key(&self, new: NewKey, by: &Caller) -> Result<CreatedKey, PeopleError> {
        let tx = self.begin_as(Some(by)).await?;
        let is_temporary = self.is_temporary(Some(by));
        let created = self.keys.commit_key(tx, new, is_temporary, Some(by)).await;
        created.map_err(|error| match error {
            CreateKeyError::InvalidCreator => PeopleError::Unauthenticated,
            CreateKeyError::Store(error) => error.into(),
        })
    }

    /// Returns those of the API keys that are orphaned.
    pub async fn orphaned_keys(&self, keys: &[Uuid]) -> Result<Vec<Uuid>, StoreError> {
        rows::orphaned(keys)
            .read(&self.store, |row| row.get("id"))
            .await
    }

    /// Checks that a caller may revoke API keys. That is urgent and grants nothing, so it needs
    /// neither the lock nor a recent sign-in.
    pub async fn check_revoker(&self, by: &Caller) -> Result<(), PeopleError> {
        if let Identity::Key(id) = by.identity
            && self.orphaned_keys(&[id]).await?.contains(&id)
        {
            return Err(PeopleError::OrphanedKey);
        }
        Ok(())
    }

    /// Checks that the caller's session is recent enough to change who has access.
    pub async fn check_recent(&self, by: &Caller) -> Result<(), PeopleError> {
        Ok(self.begin_as(Some(by)).await?.rollback().await?)
    }

    /// Starts a session for a person whose password the caller has verified. A `new_hash` replaces
    /// that password.
    ///
    /// # Errors
    /// [`PeopleError::Unauthenticated`] if the password has changed since `verified` was read.
    pub async fn sign_in(
        &self,
        verified: &Person,
        new_hash: Option<String>,
        browser: &Browser,
    ) -> Result<Session, PeopleError> {
        let mut tx = rows::lock(&self.store).await?;
        let person = rows::find_one(&mut tx, rows::by_id(verified.id))
            .await?
            .filter(|person| {
                person.has_password() && person.password_hash == verified.password_hash
            })
            .ok_or(PeopleError::Unauthenticated)?;
        self.commit_session(tx, person, Proof::Password, new_hash, browser)
            .await
    }

    /// Uses up a link, and starts a session. Only a sign-in link works without a new password.
    pub async fn use_link(
        &self,
        token: &Secret,
        new_hash: Option<String>,
        browser: &Browser,
    ) -> Result<Session, PeopleError> {
        let mut tx = rows::lock(&self.store).await?;
        let find = rows::by_link(self.keys.hash(&token.0), new_hash.is_none());
        let person = rows::find_one(&mut tx, find)
            .await?
            .ok_or(PeopleError::InvalidLink)?;
        if new_hash.is_some() && person.group.is_some() {
            return Err(PeopleError::ManagedByGroup);
        }
        rows::delete_link(&mut tx, person.id).await?;
        self.commit_session(tx, person, Proof::Link, new_hash, browser)
            .await
    }

    /// Restarts the idle timeout of a session that has not expired, unless it is that of a group's
    /// member.
    pub async fn extend_session(&self, id: Uuid) -> Result<(), StoreError> {
        rows::extend_session(&self.store, id, IDLE_TIMEOUT, SESSION_LIFETIME).await
    }

    /// Ends the session with which the caller has signed in.
    pub async fn sign_out(&self, session: Uuid, by: &Caller) -> Result<(), StoreError> {
        let tx = self.store.begin().await?;
        self.commit_end(tx, session, by).await
    }

    /// Lists the sessions of the person who has the session `current`, newest first.
    pub async fn sessions(&self, current: Uuid) -> Result<Vec<ListedSession>, StoreError> {
        rows::sessions_beside(current)
            .read(&self.store, rows::listed_session)
            .await
    }

    /// Ends one of the caller's own sessions. That needs a recent sign-in, or a thief could keep
    /// signing the person out.
    pub async fn end_session(&self, public_id: Uuid, by: &Caller) -> Result<(), PeopleError> {
        let current = by.session().ok_or(PeopleError::UnknownSession)?;
        let mut tx = self.begin_as(Some(by)).await?;
        let own: Vec<Uuid> = rows::sessions_beside(current)
            .run_in(&mut tx, |row| row.get("id"))
            .await?;
        let session = own
            .into_iter()
            .find(|id| model::public_id(*id) == public_id)
            .ok_or(PeopleError::UnknownSession)?;
        Ok(self.commit_end(tx, session, by).await?)
    }

    async fn commit_end(&self, mut tx: Tx, session: Uuid, by: &Caller) -> Result<(), StoreError> {
        rows::delete_session(&mut tx, session).await?;
        let mut ended =
            Entry::new(by, Action::SessionEnded).detail("current", by.session() == Some(session));
        if let Identity::Person(id) = by.identity {
            ended = ended.target(id, by.name());
        }
        self.commit(tx, [ended], &[session]).await
    }

    /// Commits a change with its entries in the audit log, and tells all servers which sessions it
    /// has ended.
    async fn commit(
        &self,
        mut tx: Tx,
        entries: impl IntoIterator<Item = Entry>,
        ended: &[Uuid],
    ) -> Result<(), StoreError> {
        for entry in entries {
            audit::record(&mut tx, entry).await?;
        }
        self.keys.commit_revocation(tx, ended).await
    }

    /// Reads people, without the temporary passwords of other processes.
    async fn read(&self, query: Query) -> Result<Vec<Person>, StoreError> {
        let mut people = query.read(&self.store, rows::person).await?;
        for person in &mut people {
            if let Some(tag) = &person.process_tag
                && *tag != self.keys.process_tag
            {
                person.password_hash = None;
            }
        }
        Ok(people)
    }

    fn is_temporary(&self, by: Option<&Caller>) -> bool {
        by.and_then(|caller| caller.record.as_deref())
            .is_some_and(|record| self.keys.is_temporary(record))
    }

    /// Takes the lock, and checks the caller again. A cache may accept a removed owner for another
    /// second, which is enough to invite a friend.
    async fn begin_as(&self, by: Option<&Caller>) -> Result<Tx, PeopleError> {
        let mut tx = rows::lock(&self.store).await?;
        let Some(credential) = by.and_then(|caller| caller.record.as_ref()) else {
            return Ok(tx);
        };
        let id = credential.id;
        if !rows::is_unrevoked(&mut tx, id).await? {
            return Err(PeopleError::Unauthenticated);
        }
        if credential.session_of.is_some() {
            if !rows::is_recent_session(&mut tx, id, RECENT_SIGN_IN).await? {
                return Err(PeopleError::ReauthenticationRequired);
            }
        } else if rows::exists(&mut tx, rows::orphaned(&[id])).await? {
            return Err(PeopleError::OrphanedKey);
        }
        Ok(tx)
    }

    /// Takes the lock, and reads a person whom the caller may change.
    async fn begin_change(
        &self,
        id: Uuid,
        by: Option<&Caller>,
    ) -> Result<(Tx, Person), PeopleError> {
        let mut tx = self.begin_as(by).await?;
        let person = rows::find_one(&mut tx, rows::by_id(id))
            .await?
            .filter(|person| person.removed_at.is_none())
            .ok_or(PeopleError::NotFound)?;
        self.check_changeable(&person, by)?;
        Ok((tx, person))
    }

    fn check_changeable(&self, person: &Person, by: Option<&Caller>) -> Result<(), PeopleError> {
        // A damaged role could have been any, so only an owner may repair it.
        require_role(by, person.role.parse().unwrap_or(Role::Owner))?;
        if self.is_temporary(by) && person.process_tag.is_none() {
            return Err(PeopleError::TemporaryCaller);
        }
        Ok(())
    }

    async fn commit_link(
        &self,
        mut tx: Tx,
        mut person: Person,
        action: Action,
        by: Option<&Caller>,
    ) -> Result<PasswordLink, PeopleError> {
        let is_temporary = self.is_temporary(by);
        person.process_tag = is_temporary.then(|| self.keys.process_tag.to_vec());
        person.forget_credentials();
        rows::update(&mut tx, &person).await?;
        let ended = rows::end_access(&mut tx, person.id).await?;
        let creator = by.and_then(|caller| match caller.identity {
            Identity::Key(id) | Identity::Person(id) => Some(id),
            Identity::Anonymous | Identity::Token(_) => None,
        });
        let token = Secret(self.keys.new_secret(is_temporary));
        let hash = self.keys.hash(&token.0);
        let expires_at =
            rows::insert_link(&mut tx, person.id, hash, creator, false, LINK_LIFETIME).await?;
        let created = entry(by, action, &person).detail("role", person.role.as_str());
        self.commit(tx, [created], &ended).await?;
        Ok(PasswordLink {
            person,
            token,
            expires_at,
        })
    }

    async fn commit_session(
        &self,
        mut tx: Tx,
        mut person: Person,
        proof: Proof,
        new_hash: Option<String>,
        browser: &Browser,
    ) -> Result<Session, PeopleError> {
        let mut entries = Vec::new();
        let mut ended = Vec::new();
        if new_hash.is_some() {
            let changed = entry(
                person.as_actor(browser),
                Action::PersonPasswordChanged,
                &person,
            );
            let account = person.account.as_ref();
            entries.push(changed.detail(
                "unlinked_subject",
                account.map(|account| account.subject.as_str()),
            ));
            person.forget_credentials();
            person.password_hash = new_hash;
            rows::update(&mut tx, &person).await?;
            ended = rows::end_access(&mut tx, person.id).await?;
        }
        self.commit_sign_in(tx, person, proof, browser, entries, ended)
            .await
    }

    /// Inserts a session and commits. `entries` and `ended` are the audit entries and the ended
    /// sessions of what the transaction has done so far.
    async fn commit_sign_in(
        &self,
        mut tx: Tx,
        person: Person,
        proof: Proof,
        browser: &Browser,
        mut entries: Vec<Entry>,
        mut ended: Vec<Uuid>,
    ) -> Result<Session, PeopleError> {
        // The browser overwrites its cookie, so only someone who has copied the old one could still
        // use that session.
        if let Some(cookie) = &browser.replaced {
            ended.extend(rows::delete_session_by_hash(&mut tx, self.keys.hash(&cookie.0)).await?);
        }
        ended.extend(rows::trim_sessions(&mut tx, person.id, MAX_SESSIONS - 1).await?);
        // An id from `Ids` could be guessed from the time, and from other ids of this server.
        let id = Uuid::from_bytes(self.store.entropy().bytes());
        let secret = Secret(self.keys.new_secret(person.process_tag.is_some()));
        let hash = self.keys.hash(&secret.0);
        let expires_in = if person.group.is_some() {
            GROUP_SESSION_LIFETIME
        } else {
            IDLE_TIMEOUT
        };
        let age = proof.age();
        rows::insert_session(&mut tx, id, person.id, hash, browser, expires_in, age).await?;
        entries.push(proof.entry(&person, browser));
        self.commit(tx, entries, &ended).await?;
        Ok(Session { id, secret, person })
    }

    /// Checks that the shop keeps an owner without this person.
    async fn require_other_owner(&self, tx: &mut Tx, person: &Person) -> Result<(), PeopleError> {
        if rows::lasting_owners(tx, &self.methods).await? == [person.id] {
            return Err(PeopleError::LastOwner);
        }
        Ok(())
    }
}

/// How a person has shown who they are.
#[derive(Clone, Copy)]
enum Proof {
    Password,
    Link,
    Provider { age: Duration },
}

impl Proof {
    /// Returns the time since the person has authenticated, unless they did so in this request.
    fn age(self) -> Option<Duration> {
        match self {
            Self::Password | Self::Link => None,
            Self::Provider { age } => Some(age),
        }
    }

    fn entry(self, person: &Person, browser: &Browser) -> Entry {
        let method = match self {
            Self::Password => "password",
            Self::Link => "link",
            Self::Provider { .. } => "oidc",
        };
        entry(person.as_actor(browser), Action::SessionStarted, person).detail("method", method)
    }
}

/// Creates an entry about a person. People can have the same name, so it has their address too.
fn entry(actor: impl Into<Actor>, action: Action, person: &Person) -> Entry {
    Entry::new(actor, action)
        .target(person.id, &person.name)
        .detail("email", person.email.as_str())
}

/// Checks that a caller would gain nothing from an account with this role: no scope, no queue, no
/// rate limit and no time.
fn require_role(by: Option<&Caller>, role: Role) -> Result<(), PeopleError> {
    let Some(caller) = by else {
        return Ok(());
    };
    if let Some(scope) = role
        .scopes()
        .iter()
        .find(|scope| !caller.scopes.allows(**scope))
    {
        return Err(PeopleError::MissingScope(*scope));
    }
    let is_unlimited_key = caller.record.as_ref().is_some_and(|key| {
        key.expires_at.is_none() && !key.queues.is_restricted() && !key.limits.is_restricted()
    });
    if is_unlimited_key || caller.session().is_some() {
        Ok(())
    } else {
        Err(PeopleError::LimitedCaller)
    }
}
