//! Backends and lenders under test, and the calls that all cases share.

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::Clock;

use crate::backend::{Backend, Lender};
use crate::{Check, Decision, Limit, Rate};

/// A boxed future without borrows.
pub type Boxed<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// A backend under test. It has not been used yet, and all its buckets are full.
#[derive(Clone)]
pub struct Subject {
    /// The backend.
    pub backend: Arc<dyn Backend>,
    /// The same buckets as seen by another server; the backend itself if it serves one process
    /// only.
    pub other: Arc<dyn Backend>,
    /// The backend after a restart: with empty buckets, or with all that it has stored.
    pub newborn: Arc<dyn Backend>,
    /// Lets time pass on the clock of the buckets.
    pub pass: Arc<dyn Fn(Duration) -> Boxed<()> + Send + Sync>,
    /// Wall clock of the buckets.
    pub clock: Clock,
    /// Consistency between servers.
    pub sharing: Sharing,
}

/// Consistency of a bucket between servers.
#[derive(Clone)]
pub enum Sharing {
    /// Every server sees the current state.
    Exact,
    /// Servers receive the admissions of others with a delay. Until then, each server can admit up
    /// to the burst.
    Late {
        /// Number of servers.
        servers: u64,
        /// Waits until all servers know the tokens that were admitted before.
        synchronize: Arc<dyn Fn() -> Boxed<()> + Send + Sync>,
    },
}

impl Subject {
    /// Waits until earlier calls have taken effect on all servers.
    pub(super) async fn synchronize(&self) {
        match &self.sharing {
            Sharing::Exact => {}
            Sharing::Late { synchronize, .. } => synchronize().await,
        }
    }
}

impl fmt::Debug for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Subject")
            .field("backend", &self.backend)
            .finish_non_exhaustive()
    }
}

/// A lender under test, in the same state as a [`Subject`].
#[derive(Clone)]
pub struct LenderSubject {
    /// The lender.
    pub lender: Arc<dyn Lender>,
    /// Lets time pass on the clock of the buckets, and only slightly more than requested.
    pub pass: Arc<dyn Fn(Duration) -> Boxed<()> + Send + Sync>,
}

impl fmt::Debug for LenderSubject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LenderSubject")
            .field("lender", &self.lender)
            .finish_non_exhaustive()
    }
}

/// A limit with one token per minute, which is too slow to matter in a case.
pub(super) fn slow(name: &str, burst: u64) -> Limit {
    Limit::new(name, Rate::new(1, Duration::from_mins(1)), burst).expect("a limit")
}

/// Takes single tokens until one is denied, or until more than the burst was admitted. Returns
/// their number.
pub(super) async fn drain(backend: &dyn Backend, limit: &Limit, key: &str) -> u64 {
    let mut given = 0;
    while given <= limit.burst() && check(backend, limit, key, 1).await.allowed {
        given += 1;
    }
    given
}

pub(super) async fn check(backend: &dyn Backend, limit: &Limit, key: &str, cost: u64) -> Decision {
    let check = Check::new(limit, key, cost).expect("a check");
    let asked = backend.check(&[check]).await.expect("a result");
    assert_eq!(asked.len(), 1, "a decision for each check");
    asked[0]
}
