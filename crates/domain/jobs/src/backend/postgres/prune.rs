use stanchion_store::postgres::{Executor, query, query_scalar};
use stanchion_store::{Statement, StoreError};

use super::convert::committed;
use crate::backend::{Retention, micros};
use crate::states::State;

pub(super) static PRUNE: Statement = Statement::new("jobs_prune", include_str!("prune.sql"));
pub(super) const PRUNE_SUSPECTED: &str = include_str!("prune_suspected.sql");

/// Deletes up to `limit` old jobs, and returns their number. Also deletes old suspected inputs.
pub(super) async fn prune(
    connection: &mut dyn Executor,
    keep: Retention,
    limit: u32,
) -> Result<u64, StoreError> {
    let mut pruned = 0;
    for (state, keep) in keep.by_state() {
        let rendered = PRUNE.postgres(if state == State::Completed {
            &["done"]
        } else {
            &[]
        });
        let query = query_scalar(rendered.sql)
            .bind(state.as_str())
            .bind(micros(keep))
            .bind(i64::from(limit).saturating_sub(pruned));
        let deleted: i64 = committed(query.fetch_one(&mut *connection).await)?;
        pruned += deleted;
    }
    let query = query(PRUNE_SUSPECTED)
        .bind(micros(keep.suspected))
        .bind(i64::from(limit));
    committed(query.execute(connection).await)?;
    Ok(pruned.unsigned_abs())
}
