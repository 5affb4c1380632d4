//! Finds out whether statements can stay prepared behind a pooler.
//!
//! This is no setting, because a wrong value would be dangerous. All clients number their
//! statements in the same way, so on a shared server connection the same name could run the
//! statement of another client.

use std::time::Duration;

use super::options::{BEGIN, Options};
use super::request::{Kind, Request};
use super::wire::Wire;
use super::{Executor as _, PgError, Pipeline, Responses, query_scalar};

/// A PgBouncer that tracks prepared statements gives them names of its own. This statement looks
/// for itself.
const IS_RENAMED: &str = "SELECT coalesce(bool_and(name LIKE 'PGBOUNCER%'), false) FROM pg_prepared_statements WHERE statement = $1";

/// Asks a pooler whether it tracks prepared statements. Without a response it is assumed not to,
/// which is safe.
pub(super) async fn probe(options: Options, timeout: Duration) -> bool {
    let probe = async {
        let mut wire = Wire::connect(&options, options.tls().ok()?).await.ok()?;
        tracks_statements(&mut wire).await.ok()
    };
    let tracks = matches!(tokio::time::timeout(timeout, probe).await, Ok(Some(true)));
    tracing::info!(prepared_statements = tracks, "connecting through a pooler");
    tracks
}

pub(super) async fn tracks_statements(wire: &mut Wire) -> Result<bool, PgError> {
    let begin = Request::new(Kind::Begin, BEGIN);
    wire.send(Pipeline(vec![begin.into()])).await?;
    let mut pipeline = Pipeline::new();
    let is_renamed = pipeline.add(query_scalar(IS_RENAMED).bind(IS_RENAMED));
    let response = wire.run_named(pipeline.0.remove(0)).await?;
    // This closes the statement within the transaction. Another pooler would leave it on its server
    // connection.
    let is_renamed = Responses(vec![response]).one(is_renamed)?;
    wire.reset().await?;
    Ok(is_renamed)
}
