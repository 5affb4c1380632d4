use serde::{Deserialize, Serialize};
use stanchion_kernel::section;
use stanchion_kernel::settings::{ServerUrl, millis};
use stanchion_store::StoreConfig;

section! {
    /// `[database]`: the database and its limits.
    [database] DatabaseSection {
        /// The database: an SQLite file, which `stanchion serve` creates if it is missing, or a
        /// PostgreSQL server.
        url: ServerUrl = ServerUrl::new("sqlite:stanchion-data/stanchion.db"),
            Url(&["sqlite:", "postgres://", "postgresql://"]);
        /// PostgreSQL: kind of connection pooler that `url` points to, such as PgBouncer. Use
        /// `transaction` if it assigns a server connection to each transaction. See
        /// `docs/poolers.md`.
        pooler: PoolerWord = PoolerWord::None, Choice(&["none", "transaction"]);
        /// PostgreSQL: URL of the server behind the pooler, used for migrations and change feed
        /// notifications.
        direct_url: Option<ServerUrl> = None, Url(&["postgres://", "postgresql://"]);
        /// Whether `stanchion serve` migrates an old PostgreSQL schema. SQLite is always migrated.
        auto_migrate: bool = false, Boolean;
        /// PostgreSQL: maximum number of connections of this process. SQLite: number of reader
        /// threads. Sales, the change feed and API key checks each have one extra.
        max_connections: u32 = defaults().max_connections, Integer(2..=1_000);
        /// Maximum wait for a connection or a lock, after which the request gets 503 with
        /// `Retry-After`. On PostgreSQL, the wait for a lock is at most `stock.deadline_ms`.
        acquire_timeout_ms: u64 = millis(defaults().acquire_timeout), Integer(10..=3_600_000);
        /// Timeout for a statement, which the database then cancels.
        statement_timeout_ms: u64 = millis(defaults().statement_timeout), Integer(10..=3_600_000);
        /// Timeout for an idle transaction, which is then rolled back.
        idle_transaction_timeout_ms: u64 = millis(defaults().idle_transaction_timeout), Integer(10..=3_600_000);
        /// SQLite: maximum size of the database file; writes beyond it get 507. With 0, only the
        /// disk limits the size.
        max_bytes: u64 = defaults().max_bytes, Integer(0..=1 << 50);
    }
}

/// Returns the defaults of the store.
pub(super) fn defaults() -> StoreConfig {
    StoreConfig::new("")
}

/// Pooler between the service and PostgreSQL.
#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum PoolerWord {
    /// No pooler, or one that assigns a server connection to each client.
    #[default]
    None,
    /// A pooler that assigns a server connection to each transaction.
    Transaction,
}
