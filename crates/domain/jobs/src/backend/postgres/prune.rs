use stanchion_store::StoreError;
use stanchion_store::postgres::{Executor, query, query_scalar};

use super::convert::committed;
use crate::backend::{Retention, micros};
use crate::states::State;

pub(super) const PRUNE_COMPLETED: &str = include_str!("prune_completed.sql");
pub(super) const PRUNE_UNSUCCESSFUL: &str = include_str!("prune_unsuccessful.sql");
pub(super) const PRUNE_SUSPECTED: &str = include_str!("prune_suspected.sql");

/// Deletes up to `limit` old jobs, and returns their number. Also deletes old suspected inputs.
pub(super) async fn prune(
    connection: &mut dyn Executor,
    keep: Retention,
    limit: u32,
) -> Result<u64, StoreError> {
    let mut pruned = 0;
    for (state, keep) in keep.by_state() {
        let left = i64::from(limit).saturating_sub(pruned);
        let query = if state == State::Completed {
            query_scalar(PRUNE_COMPLETED).bind(micros(keep)).bind(left)
        } else {
            query_scalar(PRUNE_UNSUCCESSFUL)
                .bind(micros(keep))
                .bind(left)
                .bind(state.as_str())
        };
        let deleted: i64 = committed(query.fetch_one(&mut *connection).await)?;
        pruned += deleted;
    }
    let query = query(PRUNE_SUSPECTED)
        .bind(micros(keep.suspected))
        .bind(i64::from(limit));
    committed(query.execute(connection).await)?;
    Ok(pruned.unsigned_abs())
}
