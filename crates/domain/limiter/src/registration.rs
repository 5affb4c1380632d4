//! Registration of the servers that share limits, in their database.

use std::num::NonZeroU16;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use rusqlite::Connection;
use stanchion_kernel::Uuid;
use stanchion_store::{Backend, Store, StoreError};

use crate::ServerCount;

/// Interval at which a server renews its registration.
pub const RENEW_EVERY: Duration = Duration::from_secs(10);
/// Age at which a registration expires, by the database's clock. A crashed server is counted for as long.
const EXPIRY: Duration = Duration::from_secs(30);

const RENEW_POSTGRES: &str = include_str!("registration/renew_postgres.sql");
const COUNT_POSTGRES: &str = include_str!("registration/count_postgres.sql");
const END_POSTGRES: &str = include_str!("registration/end_postgres.sql");
const EXPIRE_SQLITE: &str = include_str!("registration/expire_sqlite.sql");
const RENEW_SQLITE: &str = include_str!("registration/renew_sqlite.sql");
const COUNT_SQLITE: &str = include_str!("registration/count_sqlite.sql");
const END_SQLITE: &str = include_str!("registration/end_sqlite.sql");

/// Registration of one server. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Registration {
    store: Store,
    id: Uuid,
    count: ServerCount,
    renewals: Arc<Mutex<Renewals>>,
}

/// Recent renewals of this server. After an outage of the database, other servers have expired although they run. Their number is
/// known again when they had time to renew.
#[derive(Debug, Default)]
struct Renewals {
    last: Option<Duration>,
    /// Start of the period without a missed renewal.
    regular_since: Duration,
}

impl Renewals {
    /// Adds a renewal, and returns whether every running server had time for its own.
    fn add(&mut self, now: Duration) -> bool {
        let is_missed = |last| now.saturating_sub(last) > 2 * RENEW_EVERY;
        if self.last.is_none_or(is_missed) {
            self.regular_since = now;
        }
        self.last = Some(now);
        now.saturating_sub(self.regular_since) >= EXPIRY
    }
}

impl Registration {
    /// A registration under a new `id`, which begins with the first [`Registration::renew`] and updates `count`.
    #[must_use]
    pub fn new(store: &Store, id: Uuid, count: ServerCount) -> Self {
        let store = store.clone();
        let renewals = Arc::default();
        Self {
            store,
            id,
            count,
            renewals,
        }
    }

    /// Renews the registration, deletes expired ones and returns the number of registered servers, this one included.
    ///
    /// The [`ServerCount`] does not fall in the first 30 seconds, and in the first 30 seconds after an outage of the database.
    ///
    /// # Errors
    /// Those of the database. The last count remains.
    pub async fn renew(&self) -> Result<NonZeroU16, StoreError> {
        let expiry_us = i64::try_from(EXPIRY.as_micros()).unwrap_or(i64::MAX);
        let others: i64 = match self.store.backend() {
            Backend::Postgres(postgres) => {
                let renew = sqlx::query_scalar(RENEW_POSTGRES)
                    .bind(self.id)
                    .bind(expiry_us);
                let renew = renew.fetch_one(postgres.pool());
                postgres.timed("limit_servers", renew).await?
            }
            Backend::Sqlite(sqlite) => {
                let (id, now_us) = (*self.id.as_bytes(), self.store.clock().now().as_micros());
                let renew = move |connection: &Connection| -> Result<i64, StoreError> {
                    connection.execute(EXPIRE_SQLITE, [now_us - expiry_us])?;
                    connection.execute(RENEW_SQLITE, (id, now_us))?;
                    Ok(connection.query_row(COUNT_SQLITE, [id], |row| row.get(0))?)
                };
                sqlite.write_unhinted("limit_servers", renew).await?
            }
        };
        let others = u16::try_from(others).unwrap_or(u16::MAX);
        let servers = NonZeroU16::MIN.saturating_add(others);
        let mut renewals = self.renewals.lock().unwrap_or_else(PoisonError::into_inner);
        if renewals.add(self.store.clock().monotonic()) || servers > self.count.get() {
            self.count.set(servers);
        }
        Ok(servers)
    }

    /// Raises the [`ServerCount`] if servers have registered since the last renewal. It only reads, so it can run every second.
    ///
    /// # Errors
    /// Those of the database. The last count remains.
    pub async fn count_new_servers(&self) -> Result<(), StoreError> {
        let others: i64 = match self.store.backend() {
            Backend::Postgres(postgres) => {
                let expiry_us = i64::try_from(EXPIRY.as_micros()).unwrap_or(i64::MAX);
                let count = sqlx::query_scalar(COUNT_POSTGRES)
                    .bind(self.id)
                    .bind(expiry_us);
                postgres
                    .timed("limit_servers_count", count.fetch_one(postgres.pool()))
                    .await?
            }
            Backend::Sqlite(sqlite) => {
                let id = *self.id.as_bytes();
                let count = move |connection: &Connection| -> Result<i64, StoreError> {
                    Ok(connection.query_row(COUNT_SQLITE, [id], |row| row.get(0))?)
                };
                sqlite.read("limit_servers_count", count).await?
            }
        };
        let servers = NonZeroU16::MIN.saturating_add(u16::try_from(others).unwrap_or(u16::MAX));
        self.count.set(servers.max(self.count.get()));
        Ok(())
    }

    /// Ends the registration, so that other servers stop counting this one.
    ///
    /// # Errors
    /// Those of the database. The registration expires then.
    pub async fn end(&self) -> Result<(), StoreError> {
        match self.store.backend() {
            Backend::Postgres(postgres) => {
                let end = sqlx::query(END_POSTGRES).bind(self.id);
                let end = end.execute(postgres.pool());
                postgres.timed("limit_servers_end", end).await?;
            }
            Backend::Sqlite(sqlite) => {
                let id = *self.id.as_bytes();
                let end = move |connection: &Connection| -> Result<(), StoreError> {
                    connection.execute(END_SQLITE, [id])?;
                    Ok(())
                };
                sqlite.write_unhinted("limit_servers_end", end).await?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_missed_renewals_the_other_servers_have_time_to_renew() {
        let mut renewals = Renewals::default();
        let mut are_all_known = |seconds| renewals.add(Duration::from_secs(seconds));
        for (seconds, expected) in [(0, false), (10, false), (29, false), (40, true), (60, true)] {
            assert_eq!(are_all_known(seconds), expected, "{seconds}");
        }
        for (seconds, expected) in [(100, false), (110, false), (129, false), (130, true)] {
            assert_eq!(are_all_known(seconds), expected, "{seconds}");
        }
    }
}
