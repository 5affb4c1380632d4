//! Counts the servers that share limits. Each one registers in the database, and renews its
//! registration regularly.

use std::num::NonZeroU16;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use stanchion_kernel::Uuid;
use stanchion_store::query::Query;
use stanchion_store::{Store, StoreError};

use crate::ServerCount;

/// Interval at which a server renews its registration.
pub const RENEW_EVERY: Duration = Duration::from_secs(10);
/// Age at which a registration expires, by the database's clock. A crashed server is counted for as
/// long.
const EXPIRY: Duration = Duration::from_secs(30);

/// Registration of one server. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Registration {
    store: Store,
    id: Uuid,
    count: ServerCount,
    renewals: Arc<Mutex<Renewals>>,
}

/// Recent renewals of this server. After an outage of the database, other servers have expired
/// although they run. Their number is known again when they had time to renew.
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
    /// Creates a registration with a unique `id`. It takes effect with the first
    /// [`Registration::renew`], and keeps `count` up to date.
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

    /// Renews the registration, deletes expired ones and returns the number of registered servers,
    /// this one included.
    ///
    /// For 30 seconds after the start or a database outage, the [`ServerCount`] can only rise,
    /// because other servers may not have renewed yet.
    ///
    /// # Errors
    /// Those of the database. The last count remains.
    pub async fn renew(&self) -> Result<NonZeroU16, StoreError> {
        let renew = "INSERT INTO stanchion_limiter.servers (id, seen_at) VALUES ($1, now())
            ON CONFLICT (id) DO UPDATE SET seen_at = excluded.seen_at";
        let renew = Query::new("limit_servers", renew).bind(self.id);
        renew.execute(&self.store).await?;
        // Rows that another client has locked are skipped, because they must not delay the renewal.
        let expire = "DELETE FROM stanchion_limiter.servers WHERE id {in SELECT id
            FROM stanchion_limiter.servers WHERE seen_at < now() - $1
            FOR UPDATE SKIP LOCKED
        }";
        let expire = Query::new("limit_servers_expire", expire).bind_duration(EXPIRY);
        expire.execute(&self.store).await?;
        let servers = self.count_servers().await?;
        let mut renewals = self.renewals.lock().unwrap_or_else(PoisonError::into_inner);
        if renewals.add(self.store.clock().monotonic()) || servers > self.count.get() {
            self.count.set(servers);
        }
        Ok(servers)
    }

    /// Raises the [`ServerCount`] if servers have registered since the last renewal. It only reads,
    /// so it can run every second.
    ///
    /// # Errors
    /// Those of the database. The last count remains.
    pub async fn count_new_servers(&self) -> Result<(), StoreError> {
        let servers = self.count_servers().await?;
        self.count.set(servers.max(self.count.get()));
        Ok(())
    }

    /// Counts the other registered servers and this one.
    async fn count_servers(&self) -> Result<NonZeroU16, StoreError> {
        let sql = "SELECT count(*) AS others FROM stanchion_limiter.servers WHERE id <> $1 AND seen_at >= now() - $2";
        let count = Query::new("limit_servers_count", sql)
            .bind(self.id)
            .bind_duration(EXPIRY)
            .read(&self.store, |row| row.get::<i64>("others"));
        let others = count.await?.pop().unwrap_or_default();
        Ok(NonZeroU16::MIN.saturating_add(u16::try_from(others).unwrap_or(u16::MAX)))
    }

    /// Ends the registration, so that other servers stop counting this one.
    ///
    /// # Errors
    /// Those of the database. The registration expires then.
    pub async fn end(&self) -> Result<(), StoreError> {
        let sql = "DELETE FROM stanchion_limiter.servers WHERE id = $1";
        let end = Query::new("limit_servers_end", sql).bind(self.id);
        end.execute(&self.store).await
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
