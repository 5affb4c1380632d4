//! Downloads that continue after a broken or silent connection.
//!
//! `object_store` counts its retries from the start of a request, so it does not resume a download
//! that breaks after some minutes. Here each received byte renews the retries.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt as _, TryStreamExt as _};
use object_store::path::Path;
use object_store::{Error, GetOptions, GetResult, GetResultPayload, ObjectStore, Result};

/// The pauses before the attempts to continue at one position.
const PAUSES: [Duration; 6] = [
    Duration::ZERO,
    Duration::from_secs(1),
    Duration::from_secs(2),
    Duration::from_secs(4),
    Duration::from_secs(8),
    Duration::from_secs(16),
];

struct Download {
    store: Arc<dyn ObjectStore>,
    at: Path,
    /// The version whose first bytes were received.
    e_tag: String,
    /// The bytes that are still missing.
    rest: Range<u64>,
    chunks: BoxStream<'static, Result<Bytes>>,
}

/// Makes the stream of `found` resumable. A local file and an object without an `ETag` stay as they
/// are.
pub(super) fn resumable(store: &Arc<dyn ObjectStore>, mut found: GetResult) -> GetResult {
    found.payload = match (found.payload, &found.meta.e_tag) {
        (GetResultPayload::Stream(chunks), Some(e_tag)) => {
            let download = Download {
                store: Arc::clone(store),
                at: found.meta.location.clone(),
                e_tag: e_tag.clone(),
                rest: found.range.clone(),
                chunks,
            };
            GetResultPayload::Stream(stream::try_unfold(download, Download::next).boxed())
        }
        (payload, _) => payload,
    };
    found
}

impl Download {
    async fn next(mut self) -> Result<Option<(Bytes, Self)>> {
        let mut chunk = self.chunks.try_next().await;
        for pause in PAUSES {
            // The other errors are final, such as that of a replaced object.
            let Err(error @ Error::Generic { .. }) = &chunk else {
                break;
            };
            if self.rest.is_empty() {
                return Ok(None);
            }
            tracing::warn!(object = %self.at, %error, "resuming a download");
            tokio::time::sleep(pause).await;
            chunk = self.resume().await;
        }
        let Some(chunk) = chunk? else {
            return Ok(None);
        };
        self.rest.start += chunk.len() as u64;
        Ok(Some((chunk, self)))
    }

    /// Requests the rest, and returns its first chunk.
    async fn resume(&mut self) -> Result<Option<Bytes>> {
        let options = GetOptions {
            if_match: Some(self.e_tag.clone()),
            range: Some(self.rest.clone().into()),
            ..GetOptions::default()
        };
        self.chunks = self.store.get_opts(&self.at, options).await?.into_stream();
        self.chunks.try_next().await
    }
}
