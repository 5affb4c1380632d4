//! API keys. They are stored as keyed hashes and cached. A revocation updates the cache.
//!
//! A person's session is verified like an API key with the scopes of their role, and shares the
//! cache. So it ends on all servers just as fast. It has a table of its own, and is neither listed
//! nor revoked here.

mod cache;
mod revocation;
mod rows;

use std::convert::Infallible;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use stanchion_kernel::{Ids, Timestamp, Uuid};
use stanchion_store::feed::{Change, Consumer, Follower, Kind, Page, Start, append};
use stanchion_store::{Migrations, Store, StoreError, Tx, migrations};
use subtle::ConstantTimeEq as _;

use crate::audit::{self, Action, Entry};
use crate::caller::Caller;
use crate::name_set::NameSet;
use crate::scope::Scope;
use cache::Cache;

pub use revocation::Revocation;

/// Schema of the API keys, people and the audit log. It needs the schema of `stanchion-store`.
pub const MIGRATIONS: Migrations = migrations! {
    component: "web",
    steps: [
        "0001_init",
        "0002_people",
        "0003_keys_by_person",
        "0004_key_restrictions",
        "0005_session_origins",
        "0006_audit_log",
        "0007_provider_accounts",
        "0008_people_by_account",
        "0009_account_emails",
        "0010_backfill",
    ],
};

/// Topic of API keys in the change feed.
pub const TOPIC: &str = "key";
/// Purpose of the hash key. The key is derived from this text, so that another text makes all API
/// keys invalid.
const HASH_CONTEXT: &str = "stanchion 2026-11 api key hash";
/// Length of the tag of temporary keys. It leaves 192 bits of their secrets and hashes.
const TAG_BYTES: usize = 8;
/// Pause between two reads of the outdated keys.
const REFRESH: Duration = Duration::from_millis(200);
/// Largest number of keys that one statement lists or revokes.
const MAX_DESCENDANTS: u32 = 1_000;
/// Scope of the keys that each server loads before their first use.
pub const OPERATOR_SCOPE: &str = Scope::Ops.as_str();
/// The same holds for readers of metrics, and for senders of telemetry and of alerts.
const OUTAGE_SCOPES: [&str; 4] = [
    OPERATOR_SCOPE,
    Scope::MetricsRead.as_str(),
    Scope::TelemetryWrite.as_str(),
    Scope::TelemetryPeer.as_str(),
];
/// Largest number of these keys for each scope.
const MAX_OPERATORS: u32 = 100;
/// Longest wait of an operator for the database, and validity of the key during an outage.
const OPERATOR_TIMEOUT: Duration = Duration::from_millis(500);
const OPERATOR_VALIDITY: Duration = Duration::from_hours(24);

/// A stored API key, without its secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyRecord {
    /// Id, the public part of the key.
    pub id: Uuid,
    /// Name, 1 to 100 characters.
    pub name: String,
    /// Keyed hash of the secret.
    pub hash: [u8; 32],
    /// Scopes.
    pub scopes: Vec<String>,
    /// Queues that the scopes apply to.
    pub queues: NameSet,
    /// Rate limits that the scopes apply to.
    pub limits: NameSet,
    /// Time of creation.
    pub created_at: Timestamp,
    /// Time of expiry; `None` for no expiry.
    pub expires_at: Option<Timestamp>,
    /// Time of revocation.
    pub revoked_at: Option<Timestamp>,
    /// Creator; `None` for the command line.
    pub created_by: Option<KeyCreator>,
    /// The person, if this is a session.
    pub(crate) session_of: Option<Uuid>,
}

/// Creator of an API key. Its text is the name of a caller, as in `key:ID`, `person:ID` or
/// `token:SUBJECT`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeyCreator {
    /// Id of another key.
    Key(Uuid),
    /// Id of a person.
    Person(Uuid),
    /// Subject of a token.
    Token(String),
}

impl fmt::Display for KeyCreator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Key(id) => write!(f, "key:{id}"),
            Self::Person(id) => write!(f, "person:{id}"),
            Self::Token(subject) => write!(f, "token:{subject}"),
        }
    }
}

/// A new API key.
#[derive(Clone, Debug)]
pub struct NewKey {
    /// Name, 1 to 100 characters.
    pub name: String,
    /// Scopes.
    pub scopes: Vec<String>,
    /// Queues that the scopes apply to.
    pub queues: NameSet,
    /// Rate limits that the scopes apply to.
    pub limits: NameSet,
    /// Lifetime; `None` for no expiry. A key expires no later than the key that created it.
    pub expires_in: Option<Duration>,
    /// Creator; `None` for the command line.
    pub created_by: Option<KeyCreator>,
}

/// Error while creating an API key.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CreateKeyError {
    /// The creator is no longer valid.
    #[error("the creator of this key has been revoked or has expired")]
    InvalidCreator,
    /// Errors of the database, also for a name with an invalid length.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// A created API key with its secret, which is shown only once.
#[derive(Clone)]
pub struct CreatedKey {
    /// The stored key.
    pub record: KeyRecord,
    /// The secret.
    pub secret: [u8; 32],
}

/// API keys of a database. Cheap to clone.
///
/// This server rejects a revoked key immediately, and other servers within a second. They learn of
/// the revocation through the change feed. A server that has had no contact with the feed for
/// almost a second reads each key from the database: before the request in [`Keys::verify`], and in
/// the background for [`Keys::verify_read`].
#[derive(Clone, Debug)]
pub struct Keys {
    store: Store,
    ids: Ids,
    cache: Cache,
    hash_key: [u8; 32],
    /// Random start of the secret and of the hash of each temporary key.
    pub(crate) process_tag: [u8; TAG_BYTES],
    read_validity: Duration,
}

impl Keys {
    /// Opens the API keys in `store`, after [`Store::ready`] and with the schema of [`MIGRATIONS`].
    ///
    /// The cache works only while [`Keys::follow`] runs in a task.
    pub fn new(store: &Store, ids: Ids) -> Self {
        let hash_key = store.instance().derive_key(HASH_CONTEXT);
        Self {
            store: store.clone(),
            ids,
            cache: Cache::new(store.clock().clone()),
            hash_key,
            process_tag: store.entropy().bytes(),
            read_validity: Duration::ZERO,
        }
    }

    /// Sets the time for which [`Keys::verify_read`] accepts known keys while the change feed
    /// cannot be read. The default is zero.
    #[must_use]
    pub fn valid_in_outage(mut self, validity: Duration) -> Self {
        self.read_validity = validity;
        self
    }

    /// Verifies a key; `None` if it is missing, revoked or expired, or has another secret. The
    /// comparison takes constant time.
    pub async fn verify(
        &self,
        id: Uuid,
        secret: &[u8; 32],
    ) -> Result<Option<Arc<KeyRecord>>, StoreError> {
        let hash = self.hash(secret);
        let with_secret = |key: Option<&Arc<KeyRecord>>| {
            key.filter(|key| bool::from(key.hash.ct_eq(&hash))).cloned()
        };
        if let Some(known) = self.cache.get(id, with_secret) {
            return Ok(known);
        }
        Ok(with_secret(self.load(id).await?.as_ref()))
    }

    /// Reads a valid key or session from the database into the cache.
    async fn load(&self, id: Uuid) -> Result<Option<Arc<KeyRecord>>, StoreError> {
        let generation = self.cache.generation();
        let mut found = rows::find_live(&self.store, id).await?;
        if found.is_none() {
            found = rows::find_session(&self.store, id).await?;
        }
        let Some((record, remaining)) = found else {
            self.cache.put_invalid(generation, id);
            return Ok(None);
        };
        let record = Arc::new(record);
        self.cache.put(generation, Arc::clone(&record), remaining);
        Ok(Some(record))
    }

    /// Like [`Keys::verify`], for requests that may need no database. A key that this server has
    /// verified never waits for the database, because [`Keys::follow`] removes revoked keys. It
    /// stays valid for the time of [`Keys::valid_in_outage`] after the last successful poll of the
    /// change feed.
    ///
    /// # Errors
    /// Errors of the database for all other keys.
    pub async fn verify_read(
        &self,
        id: Uuid,
        secret: &[u8; 32],
    ) -> Result<Option<Arc<KeyRecord>>, StoreError> {
        match self.verify_in_outage(id, secret, self.read_validity) {
            Some(known) => Ok(Some(known)),
            None => self.verify(id, secret).await,
        }
    }

    /// Like [`Keys::verify_read`], for an operator during an outage of up to 24 hours. The newest
    /// 100 keys with [`OPERATOR_SCOPE`] are known before their first use. A known key waits for the
    /// database for 500 ms at most.
    ///
    /// # Errors
    /// Errors of the database for all other keys.
    pub async fn verify_operator(
        &self,
        id: Uuid,
        secret: &[u8; 32],
    ) -> Result<Option<Arc<KeyRecord>>, StoreError> {
        let known = || self.verify_in_outage(id, secret, OPERATOR_VALIDITY);
        let verify = self.verify(id, secret);
        if known().is_none() {
            return verify.await;
        }
        match tokio::time::timeout(OPERATOR_TIMEOUT, verify).await {
            Ok(Ok(verified)) => Ok(verified),
            Ok(Err(_)) | Err(_) => Ok(known()),
        }
    }

    /// Whether [`Keys::verify`] needs a query for a secret that this server has not verified
    /// before.
    pub fn may_be_guess(&self, id: Uuid, secret: &[u8; 32]) -> bool {
        !self.cache.is_known(id, || self.hash(secret))
    }

    /// Returns a key that this server has verified, unless it knows of a revocation. Needs no
    /// query.
    pub(crate) fn recall(&self, id: Uuid, secret: &[u8; 32]) -> Option<Arc<KeyRecord>> {
        self.verify_in_outage(id, secret, OPERATOR_VALIDITY)
    }

    /// Creates a key for the command line or the server itself. Requests use
    /// [`People::create_key`](crate::people::People::create_key), which checks the caller.
    ///
    /// # Errors
    /// Errors of the database, and [`CreateKeyError::InvalidCreator`] if the creator was revoked or
    /// has expired.
    pub async fn create(&self, new: NewKey) -> Result<CreatedKey, CreateKeyError> {
        self.commit_key(self.store.begin().await?, new, false, None)
            .await
    }

    /// Creates a key that only this value and its clones accept. It is useless on other servers,
    /// after a restart and in a backup.
    pub async fn create_temporary(&self, new: NewKey) -> Result<CreatedKey, CreateKeyError> {
        self.commit_key(self.store.begin().await?, new, true, None)
            .await
    }

    /// Whether only this process accepts a key or a session.
    pub(crate) fn is_temporary(&self, record: &KeyRecord) -> bool {
        record.hash.starts_with(&self.process_tag)
    }

    /// Returns the secret for a new key, session or link.
    pub(crate) fn new_secret(&self, is_temporary: bool) -> [u8; 32] {
        let mut secret: [u8; 32] = self.store.entropy().bytes();
        if is_temporary {
            secret[..TAG_BYTES].copy_from_slice(&self.process_tag);
        }
        secret
    }

    /// Inserts a key, and commits the transaction.
    pub(crate) async fn commit_key(
        &self,
        mut tx: Tx,
        new: NewKey,
        is_temporary: bool,
        by: Option<&Caller>,
    ) -> Result<CreatedKey, CreateKeyError> {
        let secret = self.new_secret(is_temporary);
        let id = self.ids.next();
        let record = rows::insert(&mut tx, id, self.hash(&secret), new).await?;
        let record = record.ok_or(CreateKeyError::InvalidCreator)?;
        let entry = Entry::new(by, Action::KeyCreated)
            .target(id, &record.name)
            .detail("scopes", record.scopes.clone())
            .detail("queues", json!(record.queues.names()))
            .detail("limits", json!(record.limits.names()))
            .detail("expires_at", json!(record.expires_at));
        audit::record(&mut tx, entry).await?;
        append(&mut tx, vec![change(id, Kind::Created)]).await?;
        tx.commit().await?;
        Ok(CreatedKey { record, secret })
    }

    /// Lists up to `limit` keys, newest first, before the id `before`. Revoked and expired keys are
    /// included.
    pub async fn list(
        &self,
        before: Option<Uuid>,
        limit: u32,
    ) -> Result<Vec<KeyRecord>, StoreError> {
        rows::list(&self.store, before.unwrap_or(Uuid::max()), limit).await
    }

    /// Lists up to 1,000 valid keys that a key or a person has created, directly or through other
    /// keys.
    pub async fn descendants(&self, id: Uuid) -> Result<Vec<KeyRecord>, StoreError> {
        rows::descendants(&self.store, id, MAX_DESCENDANTS).await
    }

    /// Lists the ids of all keys that a person has created, directly or through other keys, whether
    /// they are valid or not.
    pub async fn created_by_person(&self, person: Uuid) -> Result<Vec<Uuid>, StoreError> {
        rows::created_by_person(&self.store, person).await
    }

    /// Commits a transaction that has ended these keys or sessions, and removes them from every
    /// server's cache.
    pub(crate) async fn commit_revocation(
        &self,
        mut tx: Tx,
        revoked: &[Uuid],
    ) -> Result<(), StoreError> {
        let changes: Vec<Change> = revoked
            .iter()
            .map(|id| change(*id, Kind::Deleted))
            .collect();
        append(&mut tx, changes).await?;
        // The second call removes keys that a concurrent read has put back before the commit.
        self.cache.remove(revoked);
        let committed = tx.commit().await;
        self.cache.remove(revoked);
        committed
    }

    /// Follows the change feed and keeps the cache up to date. Returns only if the feed cannot be
    /// opened.
    ///
    /// # Errors
    /// Errors of the database at the start.
    pub async fn follow(&self) -> Result<Infallible, StoreError> {
        let tail = self.store.tail("keys", Start::Now).await?;
        let follower = Follower::default();
        let mut revocations = Revocations {
            keys: self,
            has_operators: false,
        };
        tokio::select! {
            error = follower.follow(tail, &mut revocations) => Err(error),
            never = self.refresh() => Ok(never),
        }
    }

    /// Reads outdated keys again, so that no request has to.
    async fn refresh(&self) -> Infallible {
        loop {
            tokio::time::sleep(REFRESH).await;
            for id in self.cache.outdated() {
                if self.load(id).await.is_err_and(|error| error.is_transient()) {
                    break;
                }
            }
        }
    }

    async fn load_operators(&self) -> Result<(), StoreError> {
        for scope in OUTAGE_SCOPES {
            for id in rows::with_scope(&self.store, scope, MAX_OPERATORS).await? {
                if self.cache.get_in_outage(id, OPERATOR_VALIDITY).is_none() {
                    self.load(id).await?;
                }
            }
        }
        Ok(())
    }

    /// Verifies a key by the cache alone.
    fn verify_in_outage(
        &self,
        id: Uuid,
        secret: &[u8; 32],
        validity: Duration,
    ) -> Option<Arc<KeyRecord>> {
        let known = self.cache.get_in_outage(id, validity);
        known.filter(|key| bool::from(key.hash.ct_eq(&self.hash(secret))))
    }

    /// Hashes a secret. Another process does not recognize the tag of a temporary key, and so
    /// computes another hash.
    pub(crate) fn hash(&self, secret: &[u8; 32]) -> [u8; 32] {
        let mut hash = *blake3::keyed_hash(&self.hash_key, secret).as_bytes();
        if secret[..TAG_BYTES].ct_eq(&self.process_tag).into() {
            hash[..TAG_BYTES].copy_from_slice(&self.process_tag);
        }
        hash
    }
}

/// Removes changed keys from the cache.
struct Revocations<'a> {
    keys: &'a Keys,
    /// Whether the cache has the keys that must work during an outage.
    has_operators: bool,
}

impl Consumer for Revocations<'_> {
    type Error = StoreError;

    async fn apply(&mut self, page: &Page) -> Result<(), StoreError> {
        let cache = &self.keys.cache;
        if page.has_gap {
            cache.clear();
        }
        let changes = page.entries.iter().map(|entry| &entry.change);
        let changes = changes.filter(|change| change.topic == TOPIC);
        let changed: Vec<Uuid> = changes.filter_map(|c| c.key.parse().ok()).collect();
        cache.remove(&changed);
        if let Some(time) = page.fresh_as_of {
            cache.confirm(time);
        }
        // A failure here must not hold up the next revocation.
        if !self.has_operators || page.has_gap || !changed.is_empty() {
            self.has_operators = self.keys.load_operators().await.is_ok();
        }
        Ok(())
    }
}

fn change(id: Uuid, kind: Kind) -> Change {
    let version = if kind == Kind::Created { 1 } else { 2 };
    Change {
        topic: TOPIC.into(),
        key: id.to_string(),
        version,
        kind,
        state: None,
    }
}
