use bytes::Bytes;
use futures_util::StreamExt as _;
use object_store::{ObjectStoreExt as _, PutPayload, WriteMultipart};
use serde::{Deserialize, Serialize};
use stanchion_store::objects::place::Place;

use super::ArchiveError;

/// Size and checksum of an object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Digest {
    /// Size in bytes.
    pub bytes: u64,
    /// BLAKE3, in hexadecimal digits.
    pub hash: String,
}

/// Largest size of an object that is written at once, and smallest size of a part.
const PART_BYTES: u64 = 5 << 20;
/// S3 accepts at most 10,000 parts.
const MAX_PARTS: u64 = 9_000;
/// Number of parts in memory.
const PARTS: usize = 2;

/// Copies an object; without a target, only reads it. Returns its size and checksum, or `None` if
/// it does not exist.
///
/// # Errors
/// [`ArchiveError::Unreadable`] if the object exists but cannot be read, or
/// [`ArchiveError::Damaged`] if it differs from `expected`. The target is then not written.
pub(super) async fn transfer(
    from: &Place,
    to: Option<&Place>,
    expected: Option<&Digest>,
) -> Result<Option<Digest>, ArchiveError> {
    let found = match from.0.get(&from.1).await {
        Ok(found) => found,
        Err(object_store::Error::NotFound { .. }) => return Ok(None),
        Err(error) => return Err(unreadable(from, error)),
    };
    let size = found.meta.size;
    if expected.is_some_and(|expected| expected.bytes != size) {
        return Err(ArchiveError::Damaged(from.1.to_string()));
    }
    let mut upload = None;
    let mut whole = Vec::new();
    if let Some((store, at)) = to.filter(|_| size > PART_BYTES) {
        let part = usize::try_from(PART_BYTES.max(size / MAX_PARTS)).unwrap_or(usize::MAX);
        let parts = store.put_multipart(at).await?;
        upload = Some(WriteMultipart::new_with_chunk_size(parts, part));
    }
    let copy = async {
        let mut hasher = blake3::Hasher::new();
        let mut bytes = 0;
        let mut chunks = found.into_stream();
        while let Some(chunk) = chunks.next().await {
            let chunk = chunk.map_err(|error| unreadable(from, error))?;
            hasher.update(&chunk);
            bytes += chunk.len() as u64;
            match &mut upload {
                Some(upload) => {
                    upload.wait_for_capacity(PARTS).await?;
                    upload.put(chunk);
                }
                None if to.is_some() => whole.extend_from_slice(&chunk),
                None => {}
            }
        }
        let hash = hasher.finalize().to_hex().to_string();
        let digest = Digest { bytes, hash };
        match expected {
            Some(expected) if *expected != digest => Err(ArchiveError::Damaged(from.1.to_string())),
            _ => Ok(digest),
        }
    };
    match (copy.await, upload, to) {
        (Ok(digest), Some(upload), _) => {
            upload.finish().await?;
            Ok(Some(digest))
        }
        (Ok(digest), None, Some((store, at))) => {
            store.put(at, PutPayload::from(Bytes::from(whole))).await?;
            Ok(Some(digest))
        }
        (Ok(digest), None, None) => Ok(Some(digest)),
        (Err(error), Some(upload), _) => {
            upload.abort().await?;
            Err(error)
        }
        (Err(error), None, _) => Err(error),
    }
}

fn unreadable((_, at): &Place, error: object_store::Error) -> ArchiveError {
    ArchiveError::Unreadable {
        object: at.to_string(),
        error: error.into(),
    }
}
