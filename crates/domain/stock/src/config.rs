use std::time::Duration;

use crate::Strategy;

/// The settings of a [`Stock`](crate::Stock).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StockConfig {
    /// The strategy of [`Stock::new`](crate::Stock::new).
    pub strategy: Strategy,
    /// Largest number of attempts at a command, 1 or more.
    pub attempts: u32,
    /// Longest wait of a command in the queue. From the start of its batch, attempts begin within the same time again, so that
    /// a command that has waited for long does not end the retries of the others. An attempt in progress is bounded by the
    /// timeouts of the store.
    pub deadline: Duration,
    /// Longest pause after the first attempt. It doubles with each attempt.
    pub first_pause: Duration,
    /// Longest pause after any attempt.
    pub longest_pause: Duration,
    /// Largest number of commands that wait in the queue, 1 or more. Half as many may wait for locked rows.
    pub max_waiting: usize,
    /// Largest number of lines in a batch, 1 or more.
    pub batch_lines: usize,
    /// Retention of the outcomes of keyed commands, by the database's clock.
    pub keep_outcomes: Duration,
    /// Shortest lifetime of a reservation.
    pub shortest_ttl: Duration,
    /// Longest lifetime of a reservation, including its extensions.
    pub longest_ttl: Duration,
    /// Lifetime of a reservation if the call names none.
    pub default_ttl: Duration,
    /// The SKUs that are sold without counting; `None` if all are counted.
    pub uncounted: Option<UncountedSkus>,
    /// Whether each write also notes its SKUs as [`Pending`](stanchion_store::feed::Pending), from which the server makes
    /// `quantity.changed`. It is off by default, because the notes pile up unless a task removes them.
    pub notes_changed_skus: bool,
}

/// A query for the SKUs that are always available, on the tables of the application in the same database.
///
/// It has the column `sku` and no parameters, as in `SELECT sku FROM products WHERE NOT track_stock`. The stock uses it as a subquery
/// in the transaction of each reservation and looks up single SKUs, so the column needs an index.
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
