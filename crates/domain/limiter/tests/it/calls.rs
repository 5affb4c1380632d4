//! Calls of a backend for one bucket.

use stanchion_limiter::backend::Backend;
use stanchion_limiter::{Check, Decision, Limit, LimiterError};

pub(crate) async fn try_check(
    backend: &dyn Backend,
    limit: &Limit,
    key: &str,
    cost: u64,
) -> Result<Decision, LimiterError> {
    Ok(backend.check(&[Check::new(limit, key, cost)?]).await?[0])
}

pub(crate) async fn check(backend: &dyn Backend, limit: &Limit, key: &str, cost: u64) -> Decision {
    try_check(backend, limit, key, cost)
        .await
        .expect("a result")
}

/// Whether one token can be taken.
pub(crate) async fn allows(backend: &dyn Backend, limit: &Limit, key: &str) -> bool {
    check(backend, limit, key, 1).await.allowed
}

/// Returns the remaining tokens, and takes none.
pub(crate) async fn left(backend: &dyn Backend, limit: &Limit, key: &str) -> u64 {
    check(backend, limit, key, 0).await.remaining
}
