//! Finds out whether statements can stay prepared behind a pooler.
//!
//! This is no setting, because a wrong value would be dangerous. All clients number their statements in the same way, so on a shared
//! server connection the same name could run the statement of another client.

use std::time::Duration;

use sqlx::postgres::PgConnectOptions;
use sqlx::{Connection as _, Error, PgConnection};

/// A PgBouncer that tracks prepared statements gives them names of its own. This statement looks for itself.
const IS_RENAMED: &str = "SELECT coalesce(bool_and(name LIKE 'PGBOUNCER%'), false) FROM pg_prepared_statements WHERE statement = $1";

/// Asks a pooler whether it tracks prepared statements. Without a response it is assumed not to, which is safe.
pub(super) async fn probe(options: PgConnectOptions, timeout: Duration) -> bool {
    let probe = async {
        let mut connection =
            PgConnection::connect_with(&options.statement_cache_capacity(1)).await?;
        let tracks = tracks_statements(&mut connection).await?;
        connection.close().await.map(|()| tracks)
    };
    let tracks = matches!(tokio::time::timeout(timeout, probe).await, Ok(Ok(true)));
    tracing::info!(prepared_statements = tracks, "connecting through a pooler");
    tracks
}

pub(super) async fn tracks_statements(connection: &mut PgConnection) -> Result<bool, Error> {
    let mut tx = connection.begin().await?;
    let is_renamed = sqlx::query_scalar(IS_RENAMED).bind(IS_RENAMED);
    let is_renamed = is_renamed.fetch_one(&mut *tx).await?;
    // Another pooler would leave the statement on its server connection.
    tx.clear_cached_statements().await?;
    tx.rollback().await?;
    Ok(is_renamed)
}
