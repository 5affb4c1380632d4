use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use stanchion_kernel::Entropy;
use tokio::sync::Semaphore;

use super::Run;
use super::virtual_time::VirtualTime;

const CONNECTIONS: usize = 32;

/// A simulated database that contains the versions of products.
pub(super) struct Database {
    pub(super) time: Arc<VirtualTime>,
    entropy: Entropy,
    /// Mean time of a message between a server and the database or Redis. The times are distributed
    /// exponentially.
    message_time: Duration,
    load_time: Duration,
    versions: Vec<AtomicUsize>,
    connections: Semaphore,
    loads: AtomicU64,
    /// Loads that run or wait for a connection.
    open_loads: AtomicU64,
    peak_loads: AtomicU64,
}

impl Database {
    pub(super) fn new(time: &Arc<VirtualTime>, run: &Run) -> Self {
        Self {
            time: Arc::clone(time),
            entropy: Entropy::seeded(run.seed),
            message_time: run.round_trip / 2,
            load_time: run.load_time,
            versions: (0..run.products).map(|_| AtomicUsize::new(0)).collect(),
            connections: Semaphore::new(CONNECTIONS),
            loads: AtomicU64::new(0),
            open_loads: AtomicU64::new(0),
            peak_loads: AtomicU64::new(0),
        }
    }

    /// Random number greater than 0 and at most 1.
    pub(super) fn share(&self) -> f64 {
        let bits = u32::from_le_bytes(self.entropy.bytes());
        (f64::from(bits) + 1.0) / 4_294_967_296.0
    }

    /// Waits for a random time with this mean.
    pub(super) async fn wait(&self, mean: Duration) {
        self.time.sleep(mean.mul_f64(-self.share().ln())).await;
    }

    /// Waits for a message between a server and the database or Redis.
    pub(super) async fn message(&self) {
        self.wait(self.message_time).await;
    }

    /// Reads the version of a product.
    pub(super) async fn load(&self, product: usize) -> usize {
        self.loads.fetch_add(1, Ordering::Relaxed);
        let open = self.open_loads.fetch_add(1, Ordering::Relaxed) + 1;
        self.peak_loads.fetch_max(open, Ordering::Relaxed);
        let version = self.query(self.load_time, || self.version(product)).await;
        self.open_loads.fetch_sub(1, Ordering::Relaxed);
        version
    }

    /// Writes a product and returns its new version.
    pub(super) async fn write(&self, product: usize) -> usize {
        let write = || self.versions[product].fetch_add(1, Ordering::Relaxed) + 1;
        self.query(Duration::ZERO, write).await
    }

    /// Saves versions that a cache has assigned, in one statement.
    pub(super) async fn save(&self, versions: &BTreeMap<usize, usize>) {
        let save = || {
            for (product, version) in versions {
                self.versions[*product].store(*version, Ordering::Relaxed);
            }
        };
        self.query(Duration::ZERO, save).await;
    }

    /// Runs a query, which takes effect when it arrives, and then keeps its connection busy for
    /// `work`.
    pub(super) async fn query<T>(&self, work: Duration, effect: impl FnOnce() -> T) -> T {
        let _connection = self.connections.acquire().await;
        self.message().await;
        let result = effect();
        self.time.sleep(work).await;
        self.message().await;
        result
    }

    pub(super) fn version(&self, product: usize) -> usize {
        self.versions[product].load(Ordering::Relaxed)
    }

    pub(super) fn loads(&self) -> u64 {
        self.loads.load(Ordering::Relaxed)
    }

    pub(super) fn peak_loads(&self) -> u64 {
        self.peak_loads.load(Ordering::Relaxed)
    }
}
