//! A cache as it is usually built: entries expire, and the server that writes removes or replaces
//! the entry after the commit.
//!
//! It has the common protections against a stampede: single flight, TTL jitter, early refresh and a
//! concurrency limit.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::{OnceCell, Semaphore};

use super::database::Database;
use crate::lock;

/// Largest number of concurrent loads of a server.
pub(super) const MAX_LOADS: usize = 8;

/// Entries in the memory of a server, or in a Redis that all servers share.
#[derive(Default)]
pub(super) struct Entries(Mutex<HashMap<usize, Entry>>);

#[derive(Clone, Copy)]
struct Entry {
    version: usize,
    expires_at: Duration,
    /// Duration of the load.
    took: Duration,
}

/// The cache of one server.
pub(super) struct Usual {
    database: Arc<Database>,
    entries: Arc<Entries>,
    ttl: Duration,
    loads: Mutex<HashMap<usize, Arc<OnceCell<usize>>>>,
    permits: Semaphore,
}

impl Usual {
    pub(super) fn new(database: &Arc<Database>, entries: &Arc<Entries>, ttl: Duration) -> Self {
        Self {
            database: Arc::clone(database),
            entries: Arc::clone(entries),
            ttl,
            loads: Mutex::default(),
            permits: Semaphore::new(MAX_LOADS),
        }
    }

    pub(super) async fn read(&self, product: usize) -> usize {
        let entry = lock(&self.entries.0).get(&product).copied();
        if let Some(entry) = entry
            && !self.is_due(&entry)
        {
            return entry.version;
        }
        let load = Arc::clone(lock(&self.loads).entry(product).or_default());
        let load_once = async {
            let _permit = self.permits.acquire().await;
            let version = self.load(product).await;
            lock(&self.loads).remove(&product);
            version
        };
        *load.get_or_init(|| load_once).await
    }

    /// Reads without single flight, early refresh or a concurrency limit.
    pub(super) async fn read_unprotected(&self, product: usize) -> usize {
        let entry = lock(&self.entries.0).get(&product).copied();
        match entry {
            Some(entry) if self.database.time.now() < entry.expires_at => entry.version,
            _ => self.load(product).await,
        }
    }

    pub(super) fn remove(&self, product: usize) {
        lock(&self.entries.0).remove(&product);
    }

    pub(super) fn store(&self, product: usize, version: usize, took: Duration) {
        let early = self.ttl.mul_f64(self.database.share() / 10.0);
        let entry = Entry {
            version,
            expires_at: self.database.time.now() + self.ttl - early,
            took,
        };
        lock(&self.entries.0).insert(product, entry);
    }

    async fn load(&self, product: usize) -> usize {
        let began = self.database.time.now();
        let version = self.database.load(product).await;
        self.store(product, version, self.database.time.now() - began);
        version
    }

    /// Whether an entry has expired, or this reader should refresh it early (XFetch).
    fn is_due(&self, entry: &Entry) -> bool {
        let head_start = entry.took.mul_f64(-self.database.share().ln());
        self.database.time.now() + head_start >= entry.expires_at
    }
}
