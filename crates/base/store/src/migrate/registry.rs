//! Keeps a migration away from a database that is in use.
//!
//! A process runs only on the schema of its own release. So while steps are missing, every process
//! that uses the database belongs to an earlier release, and the steps would break it.
//!
//! A registration outlives a process that was killed. To tell the two apart, the migration waits
//! until each registration has either expired or been renewed.

use std::collections::BTreeMap;
use std::time::Duration;

use stanchion_kernel::Timestamp;

use crate::StoreError;
use crate::query::{Query, Row};

const POLL: Duration = Duration::from_millis(250);

/// A table in which running processes register, and renew their rows before they expire.
#[derive(Clone, Copy, Debug)]
pub struct Registry {
    /// Crate whose first step creates the table.
    pub component: &'static str,
    /// Query for `name` and `expires_at` of the rows that have not expired.
    pub query: fn() -> Query,
}

/// Name of a process, and the end of its registration.
pub(super) type Registration = (String, Timestamp);

pub(super) fn registration(row: &Row<'_>) -> Result<Registration, StoreError> {
    Ok((row.get("name")?, row.time("expires_at")?))
}

/// Result of one attempt to migrate.
pub(super) enum Attempt<T> {
    Done(T),
    /// Nothing has changed, because these processes are registered.
    InUse(Vec<Registration>),
}

/// Repeats `attempt` until it is done, or until a registered process proves to be alive.
pub(super) async fn when_unused<T, F>(attempt: impl Fn() -> F) -> Result<T, StoreError>
where
    F: Future<Output = Result<Attempt<T>, StoreError>>,
{
    let mut first_seen = None;
    loop {
        let registered: BTreeMap<_, _> = match attempt().await? {
            Attempt::Done(result) => return Ok(result),
            Attempt::InUse(registered) => registered.into_iter().collect(),
        };
        let names: Vec<&str> = registered.keys().map(String::as_str).collect();
        let names = names.join(", ");
        let first_seen = first_seen.get_or_insert_with(|| {
            tracing::warn!("the migration needs up to a minute to learn whether these processes still run: {names}");
            registered.clone()
        });
        let is_renewed = |(name, expires_at)| first_seen.get(name) != Some(expires_at);
        if registered.iter().any(is_renewed) {
            return Err(StoreError::InUse(names));
        }
        tokio::time::sleep(POLL).await;
    }
}
