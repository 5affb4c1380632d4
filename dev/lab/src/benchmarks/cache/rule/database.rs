use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use stanchion_kernel::Entropy;
use tokio::sync::Semaphore;

use super::virtual_time::VirtualTime;

/// Mean time of a message between a server and the database or Redis. The times are distributed exponentially.
const MESSAGE: Duration = Duration::from_micros(250);
const CONNECTIONS: usize = 32;

/// A simulated database that contains the versions of products.
pub(super) struct Database {
    pub(super) time: Arc<VirtualTime>,
    entropy: Entropy,
    versions: Vec<AtomicUsize>,
    connections: Semaphore,
    loads: AtomicU64,
}

impl Database {
    pub(super) fn new(time: &Arc<VirtualTime>, products: usize) -> Self {
        Self {
            time: Arc::clone(time),
            entropy: Entropy::seeded(1),
            versions: (0..products).map(|_| AtomicUsize::new(0)).collect(),
            connections: Semaphore::new(CONNECTIONS),
            loads: AtomicU64::new(0),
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

    /// Waits for a message between a server and Redis.
    pub(super) async fn message(&self) {
        self.wait(MESSAGE).await;
    }

    /// Reads the version of a product.
    pub(super) async fn load(&self, product: usize) -> usize {
        self.loads.fetch_add(1, Ordering::Relaxed);
        let read = || self.versions[product].load(Ordering::Relaxed);
        self.query(read).await
    }

    /// Writes a product and returns its new version.
    pub(super) async fn write(&self, product: usize) -> usize {
        let write = || self.versions[product].fetch_add(1, Ordering::Relaxed) + 1;
        self.query(write).await
    }

    /// Runs a query, which takes effect between its two messages.
    pub(super) async fn query<T>(&self, effect: impl FnOnce() -> T) -> T {
        let _connection = self.connections.acquire().await;
        self.wait(MESSAGE).await;
        let result = effect();
        self.wait(MESSAGE).await;
        result
    }

    pub(super) fn loads(&self) -> u64 {
        self.loads.load(Ordering::Relaxed)
    }
}
