//! An object store whose errors mean what they say. Callers take three of them as final, which
//! `object_store` does not report reliably:
//!
//! * `NotFound` can also be a missing bucket, container or directory, which is an outage. The
//!   library even creates a missing directory again.
//! * `AlreadyExists` can also be a conflict with another write, which may still fail.
//! * `PermissionDenied` is missing if the refusal is inside the response to a batch of deletions.

use std::fmt;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures_util::stream::BoxStream;
use futures_util::{StreamExt as _, TryStreamExt as _};
use object_store::path::Path;
use object_store::{
    CopyOptions, Error, GetOptions, GetResult, ListResult, MultipartUpload, ObjectMeta,
    ObjectStore, ObjectStoreExt as _, PutMultipartOptions, PutOptions, PutPayload, PutResult,
    Result,
};

use super::download;

/// The pauses in milliseconds before the attempts of a write that conflicts with another one.
const CONFLICT_PAUSES_MS: [u64; 4] = [0, 100, 400, 1_600];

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

/// Recognizes Azure's refusal of one deletion in a batch. The library offers its status only at the
/// end of a text.
fn classify_refusal(error: Error) -> Error {
    let is_refusal = |text: String| {
        let status = text.rsplit_once(" (code: ").map(|(_, status)| status);
        matches!(status, Some("401)" | "403)" | "409)" | "412)"))
    };
    match error {
        Error::Generic { source, .. } if is_refusal(source.to_string()) => {
            let path = String::new();
            Error::PermissionDenied { path, source }
        }
        error => error,
    }
}

/// An object store with the errors that this module describes, and with resumable downloads.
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
        let found = found.map_err(|error| self.missing.classify(error))?;
        Ok(download::resumable(&self.inner, found))
    }

    async fn put_opts(&self, at: &Path, bytes: PutPayload, how: PutOptions) -> Result<PutResult> {
        for pause_ms in CONFLICT_PAUSES_MS {
            if pause_ms > 0 {
                tokio::time::sleep(Duration::from_millis(pause_ms)).await;
            }
            let put = self.inner.put_opts(at, bytes.clone(), how.clone());
            let put = self.send(put).await;
            if !matches!(put, Err(Error::AlreadyExists { .. })) {
                return put;
            }
            match self.head(at).await {
                Ok(_) => return put,
                Err(Error::NotFound { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Err(Error::Generic {
            store: "object store",
            source: format!("another write of {at} is still in progress").into(),
        })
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
        let deleted = self.stream(self.inner.delete_stream(paths));
        deleted.map_err(classify_refusal).boxed()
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
