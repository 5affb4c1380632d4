use std::time::Duration;

use crate::Strategy;

/// The settings of a [`Stock`](crate::Stock).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StockConfig {
    /// The strategy of [`Stock::new`](crate::Stock::new).
    pub strategy: Strategy,
    /// Largest number of attempts at a command, 1 or more.
    pub attempts: u32,
    /// Longest time that a command waits in the queue.
    ///
    /// Once its batch starts, the batch gets the same time again for its attempts, so that one
    /// command's long wait does not cut short the retries of the others. An attempt that has begun
    /// is bounded only by the store's timeouts.
    pub deadline: Duration,
    /// Maximum backoff after the first failed attempt. It doubles with each further attempt.
    pub first_pause: Duration,
    /// Upper limit of the backoff between attempts.
    pub longest_pause: Duration,
    /// Largest number of commands that wait in the queue, 1 or more. Half as many may wait for
    /// locked rows.
    pub max_waiting: usize,
    /// Largest number of lines in a batch, 1 or more.
    pub batch_lines: usize,
    /// How long idempotency keys and their outcomes are kept, by the database's clock.
    pub keep_outcomes: Duration,
    /// Shortest lifetime of a reservation.
    pub shortest_ttl: Duration,
    /// Longest lifetime of a reservation, including its extensions.
    pub longest_ttl: Duration,
    /// Lifetime of a reservation if the call names none.
    pub default_ttl: Duration,
    /// The SKUs that are sold without tracking their stock, such as downloads; `None` if all are
    /// tracked.
    pub uncounted: Option<UncountedSkus>,
    /// Whether each write also records its SKUs as [`Pending`](stanchion_store::feed::Pending),
    /// which the server turns into `quantity.changed` events. It is off by default, because these
    /// records pile up unless a task consumes them.
    pub notes_changed_skus: bool,
}

/// A query for the SKUs that are always available, on the tables of the application in the same
/// database.
///
/// It has the column `sku` and no parameters, as in
/// `SELECT sku FROM products WHERE NOT track_stock`. The stock uses it as a subquery in the
/// transaction of each reservation and looks up single SKUs, so the column needs an index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UncountedSkus {
    /// The query for SQLite.
    pub sqlite: &'static str,
    /// The query for PostgreSQL.
    pub postgres: &'static str,
}

impl Default for StockConfig {
    fn default() -> Self {
        Self {
            strategy: Strategy::default(),
            attempts: 10,
            deadline: Duration::from_secs(2),
            first_pause: Duration::from_millis(2),
            longest_pause: Duration::from_millis(100),
            max_waiting: 4096,
            batch_lines: 1000,
            keep_outcomes: Duration::from_hours(24),
            shortest_ttl: Duration::from_secs(1),
            longest_ttl: Duration::from_hours(7 * 24),
            default_ttl: Duration::from_mins(15),
            uncounted: None,
            notes_changed_skus: false,
        }
    }
}
