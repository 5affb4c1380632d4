//! Immutable objects on local disk, S3 or Azure, with references in the database.
//!
//! The key of an object depends on its content, so that an object is written once and never
//! changes. An object is deleted some time after its last reference is gone:
//!
//! 1. [`Objects::hold`] adds a reference in the caller's transaction. The object is written
//!    **after** the commit. If the object must be written before its owner exists, call
//!    [`Objects::stage`] first and [`Objects::adopt`] later. Without `adopt` the object is
//!    collected.
//! 2. [`Objects::release`] removes all of an owner's references, and marks those objects as
//!    candidates for deletion.
//! 3. [`Objects::collect`] locks an object that has been marked for the grace period and checks its
//!    references again. If there are none, it commits the start of the deletion, deletes the
//!    object, and removes the row.
//!
//! If a new reference races with a deletion, it either comes before the lock and prevents the
//! deletion, or fails because the deletion has begun. In the second case, the caller retries and
//! writes the object again. No transaction waits for the object store. The grace period protects
//! readers that know a key without a reference, and staged objects that are still being written.
//!
//! All servers of a database must use the same object store. See [`Objects::record_identity`].
//!
//! Only the database that owns the object store deletes objects. A copy of that database, or
//! another database that uses the same object store, deletes nothing. See [`Objects::claim`].

mod download;
mod error;
mod heartbeat;
mod identity;
mod inbox;
mod key;
mod owner;
mod pause;
pub mod place;
mod references;
mod root;
mod unfinished;

use std::fmt;
use std::path::{Path as FilePath, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::stream::BoxStream;
use object_store::path::Path;
use object_store::{
    GetOptions, GetRange, ObjectStore, ObjectStoreExt as _, PutMode, PutOptions, PutPayload,
};
use stanchion_kernel::Uuid;
use stanchion_kernel::breaker::{Breaker, BreakerConfig};
use stanchion_kernel::calls::{self, CallKind};
use tokio::io::AsyncReadExt as _;

use crate::{Store, StoreError, Tx};

pub use error::ObjectsError;
pub use inbox::Inbox;
pub use key::{NotAKey, ObjectKey};
pub use owner::IfAlive;
pub use pause::Pause;

/// Name of the setting that holds the object store's URL, for error messages.
pub const SETTING: &str = "`media.store`";
/// Size of the parts of an upload. S3 does not accept smaller ones.
const PART_BYTES: usize = 5 << 20;
/// Default timeout for a request.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Timeout for the deletion of an object.
const DELETE_TIMEOUT: Duration = Duration::from_secs(30);
/// Time after which a deletion with unknown result is retried.
const RETRY_AFTER: Duration = Duration::from_mins(1);

/// An object store and the references to its objects. Cheap to clone.
#[derive(Clone)]
pub struct Objects {
    store: Store,
    objects: Arc<dyn ObjectStore>,
    prefix: Path,
    directory: Option<PathBuf>,
    timeout: Duration,
    breaker: Arc<Breaker>,
}

impl fmt::Debug for Objects {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Objects")
            .field("objects", &self.objects.to_string())
            .finish_non_exhaustive()
    }
}

/// Requested bytes of an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wanted {
    /// All bytes.
    All,
    /// Bytes from the first position up to, but not including, the second one.
    Between(u64, u64),
    /// All bytes from this position.
    From(u64),
    /// This number of bytes at the end.
    Last(u64),
}

impl Wanted {
    /// Range within an object of this size; `None` if it is empty.
    fn of(self, bytes: u64) -> Option<std::ops::Range<u64>> {
        let range = match self {
            Self::All => 0..bytes,
            Self::Between(from, to) => from..to.min(bytes),
            Self::From(from) => from..bytes,
            Self::Last(count) => bytes.saturating_sub(count)..bytes,
        };
        (range.start < range.end).then_some(range)
    }
}

/// An object that is being read.
pub struct Found {
    /// Size of the whole object.
    pub bytes: u64,
    /// Range of the bytes in the stream.
    pub range: std::ops::Range<u64>,
    /// Bytes in this range.
    pub stream: BoxStream<'static, Result<Bytes, ObjectsError>>,
}

impl fmt::Debug for Found {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Found")
            .field("bytes", &self.bytes)
            .field("range", &self.range)
            .finish_non_exhaustive()
    }
}

/// Result of a garbage collection by [`Objects::collect`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Collected {
    /// Deleted objects.
    pub deleted: u64,
    /// Marked objects that have references again.
    pub kept: u64,
}

impl Objects {
    /// Checks the arguments of [`Objects::open`], and that the store exists and can be read. It
    /// creates nothing.
    ///
    /// # Errors
    /// [`ObjectsError::Config`], and those of [`place::probe`].
    pub async fn probe(url: &str, settings: &[(String, String)]) -> Result<(), ObjectsError> {
        place::probe(&place::open_existing(url, settings, SETTING)?).await
    }

    /// Whether the database refers to any object.
    pub async fn has_references(store: &Store) -> Result<bool, StoreError> {
        Ok(!references::newest(store, Uuid::nil()).await?.is_empty())
    }

    /// Opens `file:DIRECTORY`, `s3://BUCKET/PREFIX` or `az://CONTAINER/PREFIX`. The references are
    /// in `store`.
    ///
    /// `settings` contains the credentials, region and endpoint of S3 or Azure. The names are the
    /// usual environment variables, for example `AWS_ACCESS_KEY_ID` or
    /// `AZURE_STORAGE_ACCOUNT_NAME`. Other settings are ignored.
    ///
    /// A missing directory is created now. Later, all requests fail with [`ObjectsError::NoStore`]
    /// while the directory, bucket or container does not exist.
    ///
    /// # Errors
    /// [`ObjectsError::Config`] if the URL is invalid, a directory cannot be created, or this build
    /// does not include the feature.
    pub fn open(
        store: &Store,
        url: &str,
        settings: &[(String, String)],
    ) -> Result<Self, ObjectsError> {
        Ok(Self::on(store, url, place::open(url, settings, SETTING)?))
    }

    /// Like [`Objects::open`], but creates a missing directory only if the database has no objects.
    /// Otherwise the directory is probably on a volume that is not mounted, and requests fail until
    /// it appears.
    ///
    /// # Errors
    /// Those of [`Objects::open`], and errors of the database.
    pub async fn attach(
        store: &Store,
        url: &str,
        settings: &[(String, String)],
    ) -> Result<Self, ObjectsError> {
        match place::missing_directory(url) {
            Some(directory) if Self::has_references(store).await? => Ok(Self::on(
                store,
                url,
                place::open_missing(directory, SETTING)?,
            )),
            _ => Self::open(store, url, settings),
        }
    }

    fn on(store: &Store, url: &str, (objects, prefix): place::Place) -> Self {
        Self {
            store: store.clone(),
            objects,
            prefix,
            directory: place::directory(url).map(PathBuf::from),
            timeout: TIMEOUT,
            breaker: breaker(store, TIMEOUT),
        }
    }

    /// Sets the timeout for the start of a read, and for a write of up to 5 MiB, with all retries.
    /// The default is 10 seconds.
    #[must_use]
    pub fn with_timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self.breaker = breaker(&self.store, timeout);
        self
    }

    /// Adds references from `owner` to objects, which protects them from deletion. If an object
    /// does not exist yet, write it after the commit. Before that, a concurrent garbage collection
    /// could still delete it.
    pub async fn hold(tx: &mut Tx, owner: Uuid, keys: &[ObjectKey]) -> Result<(), StoreError> {
        references::hold(tx, owner, keys).await
    }

    /// Registers an object that will be written before it has a reference. It is collected after
    /// the grace period, unless it gets a reference.
    pub async fn stage(&self, key: &ObjectKey) -> Result<(), StoreError> {
        let mut tx = self.store.begin().await?;
        let key = vec![key.to_string()];
        references::claim(&mut tx, key.clone()).await?;
        references::mark(&mut tx, key).await?;
        tx.commit().await
    }

    /// Adds a reference from `owner` to a staged object that has been written. Returns `false`,
    /// without a reference, if the object has been collected after the grace period.
    pub async fn adopt(tx: &mut Tx, owner: Uuid, key: &ObjectKey) -> Result<bool, StoreError> {
        let exists = references::unmark(tx, key.as_str()).await?;
        if exists {
            references::refer(tx, owner, vec![key.to_string()]).await?;
        }
        Ok(exists)
    }

    /// Whether `owner` has a reference to the object.
    pub async fn refers(tx: &mut Tx, owner: Uuid, key: &ObjectKey) -> Result<bool, StoreError> {
        references::refers(tx, owner, key.as_str()).await
    }

    /// Removes all references of `owner`.
    pub async fn release(tx: &mut Tx, owner: Uuid) -> Result<(), StoreError> {
        references::release(tx, owner).await
    }

    /// Writes an object atomically. Returns `false` if the key exists already.
    pub async fn put(&self, key: &ObjectKey, bytes: Bytes) -> Result<bool, ObjectsError> {
        let options = PutOptions::from(PutMode::Create);
        let at = self.at(key.as_str());
        let put = self.objects.put_opts(&at, PutPayload::from(bytes), options);
        match self.call(put).await? {
            Ok(_) => Ok(true),
            Err(object_store::Error::AlreadyExists { .. }) => Ok(false),
            Err(error) => Err(error.into()),
        }
    }

    /// Writes a file as an object, atomically and in parts of 5 MiB. Returns `false` if the key
    /// exists already.
    pub async fn put_file(&self, key: &ObjectKey, file: &FilePath) -> Result<bool, ObjectsError> {
        let mut file = tokio::fs::File::open(file).await?;
        let first = part(&mut file).await?;
        if first.len() < PART_BYTES {
            return self.put(key, first).await;
        }
        let at = self.at(key.as_str());
        match self.call(self.objects.head(&at)).await? {
            Ok(_) => return Ok(false),
            Err(object_store::Error::NotFound { .. }) => {}
            Err(error) => return Err(error.into()),
        }
        // A concurrent upload of the same key writes the same bytes.
        let mut upload = self.call(self.objects.put_multipart(&at)).await??;
        let sent = async {
            let mut next = first;
            while !next.is_empty() {
                self.call(upload.put_part(PutPayload::from(next))).await??;
                next = part(&mut file).await?;
            }
            self.call(upload.complete()).await??;
            Ok(true)
        };
        let sent = sent.await;
        if sent.is_err() {
            // The caller does not wait for a second timeout.
            let key = key.clone();
            tokio::spawn(async move {
                if let Err(error) = upload.abort().await {
                    tracing::warn!(%key, %error, "cannot remove the parts of a failed upload");
                }
            });
        }
        sent
    }

    /// Reads an object.
    ///
    /// # Errors
    /// [`ObjectsError::NotFound`], [`ObjectsError::Range`] if the range is empty, or
    /// [`ObjectsError::Unavailable`].
    pub async fn get(&self, key: &ObjectKey, wanted: Wanted) -> Result<Found, ObjectsError> {
        let at = self.at(key.as_str());
        let range = match wanted {
            Wanted::All => None,
            // Some stores do not support ranges from the end.
            part => {
                let bytes = self.call(self.objects.head(&at)).await??.size;
                Some(part.of(bytes).ok_or(ObjectsError::Range { bytes })?)
            }
        };
        let options = GetOptions {
            range: range.map(GetRange::Bounded),
            ..GetOptions::default()
        };
        let found = self.call(self.objects.get_opts(&at, options)).await??;
        Ok(Found {
            bytes: found.meta.size,
            range: found.range.clone(),
            stream: found
                .into_stream()
                .map(|bytes| bytes.map_err(ObjectsError::from))
                .boxed(),
        })
    }

    /// Deletes up to `limit` objects that have been marked for `grace` and have no references.
    ///
    /// # Errors
    /// [`ObjectsError::NotOwner`], [`ObjectsError::Unavailable`] or [`ObjectsError::Store`];
    /// objects that were deleted before the failure stay deleted. The failed deletion is retried
    /// after a minute and does not delay other objects. Until then the object cannot get a
    /// reference, unless the object store has rejected the deletion.
    pub async fn collect(&self, grace: Duration, limit: u32) -> Result<Collected, ObjectsError> {
        let mut collected = Collected::default();
        let mut is_owner = false;
        while collected.deleted + collected.kept < u64::from(limit) {
            let clock = self.store.clock();
            let until = clock.monotonic().saturating_add(DELETE_TIMEOUT);
            let mut tx = self.store.begin().await?;
            let Some(key) = references::marked(&mut tx, grace, RETRY_AFTER).await? else {
                break;
            };
            if references::is_referred(&mut tx, &key).await? {
                references::unmark(&mut tx, &key).await?;
                tx.commit().await?;
                collected.kept += 1;
                continue;
            }
            if !is_owner {
                tx.rollback().await?;
                self.claim().await?;
                is_owner = true;
                continue;
            }
            let began_at = references::begin_delete(&mut tx, &key).await?;
            tx.commit().await?;
            let left = until.saturating_sub(clock.monotonic());
            let is_deleted = self.delete(&key, left).await?;
            let mut tx = self.store.begin().await?;
            if !is_deleted {
                references::cancel_delete(&mut tx, &key, began_at).await?;
                tx.commit().await?;
                let reason =
                    "the credentials or a retention rule do not allow the deletion of objects";
                return Err(ObjectsError::Unavailable(reason.to_owned()));
            }
            references::finish_delete(&mut tx, &key, began_at).await?;
            tx.commit().await?;
            collected.deleted += 1;
        }
        Ok(collected)
    }

    /// Removes the files of interrupted uploads from a local directory and returns their number. S3
    /// and Azure have their own rules for incomplete uploads.
    ///
    /// # Errors
    /// [`ObjectsError::File`] if the directory cannot be read, or [`ObjectsError::NotOwner`].
    pub async fn tidy(&self, older_than: Duration) -> Result<u64, ObjectsError> {
        let Some(directory) = self.directory.clone() else {
            return Ok(0);
        };
        self.claim().await?;
        let removing = move || unfinished::remove(&directory, older_than);
        let removed = tokio::task::spawn_blocking(removing).await;
        Ok(removed.map_err(std::io::Error::other).flatten()?)
    }

    /// Checks that the object store exists and responds.
    ///
    /// # Errors
    /// [`ObjectsError::NoStore`] or [`ObjectsError::Unavailable`].
    pub async fn ping(&self) -> Result<(), ObjectsError> {
        use object_store::Error::{NotFound, PermissionDenied};

        match self.call(self.objects.get(&self.at("ping"))).await? {
            Ok(_) | Err(NotFound { .. } | PermissionDenied { .. }) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    /// Sends a request through the circuit breaker. The outer error means that there is no
    /// response.
    async fn call<T>(
        &self,
        request: impl Future<Output = object_store::Result<T>>,
    ) -> Result<object_store::Result<T>, ObjectsError> {
        let permit = self.breaker.acquire();
        let permit = permit.map_err(|open| ObjectsError::Unavailable(open.to_string()))?;
        let _call = calls::begin(CallKind::Dependency, "image store");
        let response = tokio::time::timeout(self.timeout, request).await;
        permit.finish(match &response {
            // An open breaker would hide the name of the wrong setting.
            Ok(Err(error)) if root::MissingRoot::of(error).is_some() => true,
            // Errors of a directory concern one file, or only writes.
            Ok(Err(object_store::Error::Generic { .. })) => self.directory.is_some(),
            response => response.is_ok(),
        });
        response.map_err(|_elapsed| ObjectsError::Unavailable("timeout".to_owned()))
    }

    /// Deletes an object. Returns `false` if the store rejected it. After an error the result is
    /// unknown.
    async fn delete(&self, key: &str, within: Duration) -> Result<bool, ObjectsError> {
        use object_store::Error::{NotFound, PermissionDenied, Unauthenticated};

        let timeout = || ObjectsError::Unavailable("timeout".to_owned());
        // After a long pause of this process another collector may have finished, and the key may
        // be in use again.
        if within.is_zero() {
            return Err(timeout());
        }
        let at = self.at(key);
        let deleted = tokio::time::timeout(within, self.objects.delete(&at)).await;
        match deleted.map_err(|_elapsed| timeout())? {
            Ok(()) | Err(NotFound { .. }) => Ok(true),
            Err(PermissionDenied { .. } | Unauthenticated { .. }) => Ok(false),
            Err(error) => Err(error.into()),
        }
    }

    /// The object store and the prefix of all keys.
    pub fn place(&self) -> place::Place {
        (Arc::clone(&self.objects), self.prefix.clone())
    }

    fn at(&self, key: &str) -> Path {
        place::join(&self.prefix, key)
    }
}

fn breaker(store: &Store, timeout: Duration) -> Arc<Breaker> {
    let config = BreakerConfig::for_timeout(timeout);
    Arc::new(stanchion_kernel::observe::breaker(
        "image_store",
        config,
        store.clock(),
    ))
}

/// Reads the next part of a file. The last one is shorter.
async fn part(file: &mut tokio::fs::File) -> std::io::Result<Bytes> {
    let byte_limit = u64::try_from(PART_BYTES).unwrap_or(u64::MAX);
    let mut part = Vec::with_capacity(PART_BYTES);
    file.take(byte_limit).read_to_end(&mut part).await?;
    Ok(part.into())
}
