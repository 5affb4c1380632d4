use std::time::Duration;

/// URL and limits of a database.
#[derive(Clone, Debug)]
pub struct StoreConfig {
    /// `sqlite:PATH` or
    /// `postgres://user:password@host:port/database?sslmode=verify-full&sslrootcert=FILE`.
    /// PostgreSQL can have several hosts, separated by commas. An unsupported parameter is an
    /// error.
    pub url: String,
    /// SQLite: whether a missing database is created. Otherwise it is an error.
    pub create: bool,
    /// PostgreSQL: whether `url` is a pooler in transaction mode, such as PgBouncer.
    pub pooler: bool,
    /// PostgreSQL: URL of the server behind the pooler, for migrations and notifications. Without
    /// it, consumers of the feed poll.
    pub direct_url: Option<String>,
    /// Largest number of connections of this process (PostgreSQL, at least 2) or of reader threads
    /// (SQLite, at least 1). The three [`Reserved`](crate::Reserved) ones are additional.
    pub max_connections: u32,
    /// Longest wait for a connection, for a write lock, or for room in an internal queue. The error
    /// is [`StoreError::Busy`](crate::StoreError::Busy).
    pub acquire_timeout: Duration,
    /// PostgreSQL: timeout for a lock, also of a whole table. It should not exceed the deadlines of
    /// callers.
    pub lock_timeout: Duration,
    /// Timeout for one statement.
    pub statement_timeout: Duration,
    /// Time after which an idle transaction is rolled back.
    pub idle_transaction_timeout: Duration,
    /// SQLite: largest number of waiting writes, at least 1.
    pub write_queue: usize,
    /// SQLite: largest size of the database file in bytes; 0 for no limit.
    pub max_bytes: u64,
    /// Interval for polling the change feed. Consumers are normally notified of a commit at once.
    /// If that notification is lost, they see the change after at most this time.
    pub feed_poll: Duration,
    /// Time for which the feed keeps its entries. A consumer that is offline for longer gets a
    /// notice that it missed some.
    pub feed_retention: Duration,
    /// Secret for keyed hashes and cursors; `None` for the secret in the database.
    pub secret: Option<Vec<u8>>,
}

impl StoreConfig {
    /// Default settings for a database at `url`.
    pub fn new(url: impl Into<String>) -> Self {
        Self {
            url: url.into(),
            create: true,
            pooler: false,
            direct_url: None,
            max_connections: 8,
            acquire_timeout: Duration::from_secs(5),
            lock_timeout: Duration::from_secs(5),
            statement_timeout: Duration::from_secs(8),
            idle_transaction_timeout: Duration::from_secs(10),
            write_queue: 1024,
            max_bytes: 0,
            feed_poll: Duration::from_millis(250),
            feed_retention: Duration::from_hours(7 * 24),
            secret: None,
        }
    }
}

/// Default settings for the database at a URL.
impl<Url: Into<String>> From<Url> for StoreConfig {
    fn from(url: Url) -> Self {
        Self::new(url)
    }
}
