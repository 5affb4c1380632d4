//! Collects the drafts of a reader in batches.

use std::collections::HashSet;
use std::hash::{DefaultHasher, Hash, Hasher as _};
use std::io;
use std::sync::Arc;

use stanchion_catalog::Markets;
use stanchion_kernel::Uuid;
use tokio::sync::{OwnedSemaphorePermit, mpsc};

use super::{BadLine, Run};
use crate::plan::{Draft, Keys};

/// Number of rows that fills a batch. Other writers wait for its transaction, and a limit check
/// fails after one second. Smaller batches are slower, because each commit writes most of the same
/// index pages again.
pub(super) const MAX_ROWS: usize = 1_000;
/// Size that fills a batch, because long descriptions take longer to write.
const MAX_BYTES: usize = 2 << 20;
/// Size from which a process holds only one batch at a time. A single product can be that large.
pub(super) const LARGE_BYTES: usize = 3 << 20;
/// Number of batches that wait for the database.
const QUEUE: usize = 2;

/// A draft in a batch.
pub(super) struct Item {
    pub draft: Box<dyn Draft>,
    pub keys: Keys,
    /// The [`hash`] of each key. A collision only makes one draft wait for another.
    pub hashes: Vec<u64>,
    /// The id of the product if it is new. It is chosen here, so that the ids follow the file's
    /// order although batches overtake each other.
    pub id: Uuid,
    /// The line of NDJSON, for the check for duplicates. The readers of CSV check their rows
    /// themselves.
    pub line: Option<u64>,
}

impl Item {
    pub(super) fn new(run: &Run, draft: impl Draft, line: Option<u64>) -> Self {
        let keys = draft.keys();
        let ids = keys.ids.iter().map(hash);
        let slugs = keys.slugs.iter().map(|slug| hash(("slug", slug)));
        let hashes = ids.chain(slugs).chain(keys.skus.iter().map(hash)).collect();
        Self {
            draft: Box::new(draft),
            keys,
            hashes,
            id: run.importer.ids.next(),
            line,
        }
    }
}

pub(super) fn hash(key: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    key.hash(&mut hasher);
    hasher.finish()
}

/// Drafts that are written together.
#[derive(Default)]
pub(super) struct Batch {
    pub items: Vec<Item>,
    pub hashes: HashSet<u64>,
    /// Permit of a large batch.
    pub permit: Option<OwnedSemaphorePermit>,
    rows: usize,
    bytes: usize,
}

pub(super) enum Parsed {
    Bad(BadLine),
    Batch(Batch),
}

/// The sending side of a reader. Its methods fail once the import has ended.
pub(crate) struct Batcher {
    run: Arc<Run>,
    batch: Batch,
    out: mpsc::Sender<Parsed>,
}

impl Batcher {
    pub(super) fn new(run: Arc<Run>) -> (Self, mpsc::Receiver<Parsed>) {
        let (out, parsed) = mpsc::channel(QUEUE);
        let batch = Batch::default();
        (Self { run, batch, out }, parsed)
    }

    /// The shop's markets at the start of the import.
    pub(crate) fn markets(&self) -> &Markets {
        &self.run.markets
    }

    /// Checks that the import can continue.
    pub(crate) fn check(&self) -> io::Result<()> {
        if self.out.is_closed() {
            return Err(io::ErrorKind::BrokenPipe.into());
        }
        self.run.target.check()
    }

    /// Adds a draft; see [`Item::line`].
    pub(crate) async fn add(&mut self, draft: impl Draft, line: Option<u64>) -> io::Result<()> {
        self.check()?;
        let item = Item::new(&self.run, draft, line);
        let batch = &mut self.batch;
        batch.hashes.extend(&item.hashes);
        batch.rows += item.draft.rows().max(1);
        batch.bytes += item.draft.bytes();
        batch.items.push(item);
        if batch.rows >= MAX_ROWS || batch.bytes >= MAX_BYTES {
            self.flush().await?;
        }
        Ok(())
    }

    /// Reports a line that cannot become a draft.
    pub(crate) async fn reject(&self, line: BadLine) -> io::Result<()> {
        self.send(Parsed::Bad(line)).await
    }

    /// Sends the drafts that were added so far.
    pub(crate) async fn flush(&mut self) -> io::Result<()> {
        let mut batch = std::mem::take(&mut self.batch);
        if batch.items.is_empty() {
            return Ok(());
        }
        if batch.bytes >= LARGE_BYTES {
            let permits = Arc::clone(&self.run.importer.large_batch);
            batch.permit = permits.acquire_owned().await.ok();
        }
        self.send(Parsed::Batch(batch)).await
    }

    async fn send(&self, parsed: Parsed) -> io::Result<()> {
        let sent = self.out.send(parsed).await;
        sent.map_err(|_| io::ErrorKind::BrokenPipe.into())
    }
}
