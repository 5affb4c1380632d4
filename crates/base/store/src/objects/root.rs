//! The difference between a missing object and a missing bucket, container or directory.
//!
//! `object_store` reports both as `NotFound`, and silently creates a missing directory again.
//! Callers take a missing object as final, whereas a missing store is an outage.

use std::fmt;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::Arc;

use async_trait::async_trait;
use futures_util::stream::BoxStream;
use futures_util::{StreamExt as _, TryStreamExt as _};
use object_store::path::Path;
use object_store::{
    CopyOptions, Error, GetOptions, GetResult, ListResult, MultipartUpload, ObjectMeta,
    ObjectStore, ObjectStoreExt as _, PutMultipartOptions, PutOptions, PutPayload, PutResult,
    Result,
};

/// Error for a bucket, container or directory that does not exist.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct MissingRoot(pub(super) String);

impl MissingRoot {
    /// Describes a `root` such as `bucket images`, which `setting` names.
    pub(super) fn new(root: &str, setting: &str) -> Self {
        Self(format!(
            "the {root} does not exist: correct {setting}, or create it"
        ))
    }

    /// Finds this error in one of a [`Rooted`] store.
    pub(super) fn of(error: &Error) -> Option<&Self> {
        match error {
            Error::Generic { source, .. } => source.downcast_ref(),
            _ => None,
        }
    }

    fn error(&self) -> Error {
        Error::Generic {
            store: "object store",
            source: Box::new(self.clone()),
        }
    }

    /// Replaces an error if the response of S3 or Azure says that the root is missing.
    fn classify(&self, error: Error) -> Error {
        let (Error::NotFound { source, .. } | Error::Generic { source, .. }) = &error else {
            return error;
        };
        // The library offers the XML of the response only as text. The key follows the first code,
        // or is percent-encoded.
        match source.to_string().split_once("<Code>") {
            Some((_, code)) if code.starts_with("NoSuchBucket<") => self.error(),
            Some((_, code)) if code.starts_with("ContainerNotFound<") => self.error(),
            _ => error,
        }
    }
}

/// An object store that returns `NotFound` only if its root exists.
#[derive(Debug)]
pub(super) struct Rooted {
    pub(super) inner: Arc<dyn ObjectStore>,
    /// Root of a local store.
    pub(super) directory: Option<PathBuf>,
    pub(super) missing: MissingRoot,
}

impl Rooted {
    async fn check_directory(&self) -> Result<()> {
        if let Some(directory) = &self.directory
            && let Err(error) = tokio::fs::metadata(directory).await
            && error.kind() == ErrorKind::NotFound
        {
            return Err(self.missing.error());
        }
        Ok(())
    }

    async fn send<T>(&self, request: impl Future<Output = Result<T>>) -> Result<T> {
        self.check_directory().await?;
        request.await.map_err(|error| self.missing.classify(error))
    }

    fn stream<T: 'static>(
        &self,
        results: BoxStream<'static, Result<T>>,
    ) -> BoxStream<'static, Result<T>> {
        let missing = self.missing.clone();
        results
            .map_err(move |error| missing.classify(error))
            .boxed()
    }
}

impl fmt::Display for Rooted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.inner)
    }
}

#[async_trait]
impl ObjectStore for Rooted {
    async fn get_opts(&self, at: &Path, options: GetOptions) -> Result<GetResult> {
        let is_head = options.head;
        let found = self.inner.get_opts(at, options).await;
        if let Err(Error::NotFound { .. }) = &found {
            self.check_directory().await?;
            // The response to HEAD has no body that says what is missing.
            if is_head && self.directory.is_none() {
                self.send(self.inner.get(at)).await?;
            }
        }
        found.map_err(|error| self.missing.classify(error))
    }

    async fn put_opts(&self, at: &Path, bytes: PutPayload, how: PutOptions) -> Result<PutResult> {
        self.send(self.inner.put_opts(at, bytes, how)).await
    }

    async fn put_multipart_opts(
        &self,
        at: &Path,
        options: PutMultipartOptions,
    ) -> Result<Box<dyn MultipartUpload>> {
        self.send(self.inner.put_multipart_opts(at, options)).await
    }

    fn delete_stream(
        &self,
        paths: BoxStream<'static, Result<Path>>,
    ) -> BoxStream<'static, Result<Path>> {
        self.stream(self.inner.delete_stream(paths))
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        self.stream(self.inner.list(prefix))
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        self.send(self.inner.list_with_delimiter(prefix)).await
    }

    async fn copy_opts(&self, from: &Path, to: &Path, options: CopyOptions) -> Result<()> {
        self.send(self.inner.copy_opts(from, to, options)).await
    }
}
