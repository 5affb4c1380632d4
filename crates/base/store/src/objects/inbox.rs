//! A bucket or directory that others write and we only read.

use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::stream::BoxStream;
use object_store::ObjectStoreExt as _;
use object_store::path::Path;

use super::ObjectsError;
use super::place::{self, Place};

/// Files with any names in an object store. They are never changed or deleted. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Inbox(Place);

impl Inbox {
    /// Opens a URL like [`Objects::open`](super::Objects::open), but creates no directory: an empty
    /// one would hide a typo.
    ///
    /// # Errors
    /// [`ObjectsError::Config`], or [`ObjectsError::NoStore`] for a missing directory.
    pub fn open(url: &str, settings: &[(String, String)]) -> Result<Self, ObjectsError> {
        place::open_existing(url, settings, "`media.inbox`").map(Self)
    }

    /// Checks that the inbox exists and can be read.
    pub async fn probe(&self) -> Result<(), ObjectsError> {
        place::probe(&self.0).await
    }

    /// Reads the file with this key below the prefix of the URL.
    ///
    /// # Errors
    /// [`ObjectsError::NotFound`], also for a key with `..` or an empty segment;
    /// [`ObjectsError::NoStore`], [`ObjectsError::Unavailable`].
    pub async fn read(
        &self,
        key: &str,
    ) -> Result<BoxStream<'static, Result<Bytes, ObjectsError>>, ObjectsError> {
        let chunks = self.0.0.get(&self.path(key)?).await?.into_stream();
        Ok(chunks.map(|chunk| Ok(chunk?)).boxed())
    }

    /// Returns whether the file with this key exists.
    pub async fn contains(&self, key: &str) -> Result<bool, ObjectsError> {
        let found = self.0.0.head(&self.path(key)?).await;
        match found.map_err(ObjectsError::from) {
            Err(ObjectsError::NotFound) => Ok(false),
            found => found.map(|_| true),
        }
    }

    fn path(&self, key: &str) -> Result<Path, ObjectsError> {
        let (_, prefix) = &self.0;
        // `Path::join` would escape characters such as `#` and `%`.
        Path::parse(format!("{prefix}/{key}")).map_err(|_| ObjectsError::NotFound)
    }
}
