use std::time::Duration;

use metrics::{counter, gauge};
use tokio::sync::watch;

use super::position::{Position, Start, Transactions};
use super::{ClientPosition, Entry, Read, poll_postgres, poll_sqlite};
use crate::store::{Backend, Store};
use crate::{Reserved, StoreError};

/// Default number of entries for one poll.
const PAGE: usize = 2_000;

/// A consumer of the change feed with its position in memory.
#[derive(Debug)]
pub struct Tail {
    store: Store,
    name: &'static str,
    position: Position,
    page: usize,
    hints: watch::Receiver<u64>,
    /// Start of the last successful poll.
    read_at: Duration,
    /// Whether the position was saved between two pages, so that the next page comes from an old
    /// snapshot.
    has_old_snapshot: bool,
    is_in_background: bool,
}

/// Result of a poll.
#[derive(Debug, PartialEq, Eq)]
pub struct Polled {
    /// New entries. The changes of a key are in commit order.
    pub entries: Vec<Entry>,
    /// Whether changes may be missing, because entries were pruned unread, or the database was
    /// restored or failed over. The consumer must rebuild its state, and continues with the next
    /// change.
    pub lagged: bool,
    /// Whether more entries may be waiting, usually because the page is full, so that the consumer
    /// should poll again at once. When a series of such polls ends with `false`, all changes that
    /// were committed before its first poll have been delivered.
    pub continues: bool,
}

impl Store {
    /// Starts a consumer. `name` is a label for metrics.
    ///
    /// On a standby, polls fail until the promotion. The next one is then [lagged](Polled::lagged).
    pub async fn tail(&self, name: &'static str, start: Start) -> Result<Tail, StoreError> {
        let position = match position_at(self, start).await {
            Err(StoreError::ReadOnly(_)) => Position::UNKNOWN,
            position => position?,
        };
        Ok(Tail::at(self, name, position))
    }

    /// Like [`Store::tail`], for a consumer that continues at a saved position.
    pub fn tail_from(&self, name: &'static str, position: ClientPosition) -> Tail {
        Tail::at(self, name, position.0)
    }
}

/// Position of a new consumer. It also updates the incarnation of the store.
pub(crate) async fn position_at(store: &Store, start: Start) -> Result<Position, StoreError> {
    let position = match store.backend() {
        Backend::Sqlite(sqlite) => poll_sqlite::start(sqlite, start).await?,
        Backend::Postgres(postgres) => poll_postgres::start(store, postgres, start).await?,
    };
    store.set_incarnation(position.incarnation);
    Ok(position)
}

impl Tail {
    fn at(store: &Store, name: &'static str, position: Position) -> Self {
        // The webhook starts before the first poll, so that no hint is lost in between.
        let mut hints = store.hints().subscribe();
        hints.mark_changed();
        Self {
            store: store.clone(),
            name,
            has_old_snapshot: position.reading.is_some(),
            position,
            page: PAGE,
            is_in_background: false,
            hints,
            read_at: store.clock().monotonic(),
        }
    }

    /// Sets the largest number of entries for one poll, at least 1.
    #[must_use]
    pub fn page(mut self, entries: usize) -> Self {
        self.page = entries.max(1);
        self
    }

    /// Marks a consumer whose work on a page is slow, such as a search index. It reads through the
    /// shared pool, so that its large pages do not hold up caches and API key revocations on the
    /// feed's reserved connection. Such a consumer must report its own lag metric, because the age
    /// of an entry when it is read leaves out the time to process it.
    #[must_use]
    pub fn in_background(mut self) -> Self {
        self.is_in_background = true;
        self
    }

    /// Returns which transactions this consumer has read. On PostgreSQL, the value advances only
    /// with the last page of a snapshot, so it can stay the same after a poll that
    /// [continues](Polled::continues).
    pub fn transactions(&self) -> Transactions {
        self.position.transactions()
    }

    /// Position after the last poll.
    pub fn position(&self) -> ClientPosition {
        ClientPosition(self.position.clone())
    }

    pub(super) fn name(&self) -> &'static str {
        self.name
    }

    pub(super) fn now(&self) -> Duration {
        self.store.clock().monotonic()
    }

    pub(super) fn poll_interval(&self) -> Duration {
        self.store.config().feed_poll
    }

    /// Waits for a hint or the poll interval, then polls once.
    ///
    /// # Errors
    /// Errors of the database. The next call continues at the same position.
    pub async fn next(&mut self) -> Result<Polled, StoreError> {
        self.wait().await;
        self.poll().await
    }

    /// Waits for a hint or the poll interval.
    pub async fn wait(&mut self) {
        let wait = self.poll_interval();
        // The caller polls after a timeout, too, because hints can be lost.
        let _hint_or_timeout = tokio::time::timeout(wait, self.hints.changed()).await;
    }

    /// Polls once, without waiting.
    pub async fn poll(&mut self) -> Result<Polled, StoreError> {
        let started = self.now();
        let polled = self.read().await;
        match &polled {
            Ok(_) => self.read_at = started,
            Err(_) => self.set_lag(self.now().saturating_sub(self.read_at)),
        }
        polled
    }

    async fn read(&mut self) -> Result<Polled, StoreError> {
        self.hints.mark_unchanged();
        let backend = if self.is_in_background {
            self.store.backend().clone()
        } else {
            self.store.backend().reserved(Reserved::Feed)
        };
        let (entries, position) = match read(&backend, &self.position, self.page).await? {
            Read::Page(entries, position) => (entries, position),
            Read::Missed => return self.start_over().await,
            Read::Replaced(instance) => {
                self.store.renew(instance).await?;
                return self.start_over().await;
            }
        };
        // After a full page there may be more entries. The next call must not wait for a hint.
        let continues = entries.len() == self.page || std::mem::take(&mut self.has_old_snapshot);
        if continues {
            self.hints.mark_changed();
        }
        self.position = position;
        self.measure(&entries);
        Ok(Polled {
            entries,
            lagged: false,
            continues,
        })
    }

    async fn start_over(&mut self) -> Result<Polled, StoreError> {
        self.position = position_at(&self.store, Start::Now).await?;
        counter!("stanchion_feed_lagged_total", "consumer" => self.name).increment(1);
        tracing::warn!(
            consumer = self.name,
            "changes may be missing; the consumer starts again with the next change"
        );
        Ok(Polled {
            entries: Vec::new(),
            lagged: true,
            continues: false,
        })
    }

    fn measure(&self, entries: &[Entry]) {
        let delivered = u64::try_from(entries.len()).unwrap_or(u64::MAX);
        counter!("stanchion_feed_delivered_total", "consumer" => self.name).increment(delivered);
        let age = entries.first().map_or(Duration::ZERO, |oldest| {
            let age_us = self
                .store
                .clock()
                .now()
                .as_micros()
                .saturating_sub(oldest.at.as_micros());
            Duration::from_micros(u64::try_from(age_us).unwrap_or_default())
        });
        self.set_lag(age);
    }

    fn set_lag(&self, lag: Duration) {
        if !self.is_in_background {
            gauge!("stanchion_feed_lag_seconds", "consumer" => self.name).set(lag.as_secs_f64());
        }
    }
}

/// Reads up to `limit` entries after a position.
pub(super) async fn read(
    backend: &Backend,
    after: &Position,
    limit: usize,
) -> Result<Read, StoreError> {
    match backend {
        Backend::Sqlite(sqlite) => poll_sqlite::poll(sqlite, after, limit).await,
        Backend::Postgres(postgres) => poll_postgres::poll(postgres, after, limit).await,
    }
}
