use stanchion_kernel::Uuid;
use stanchion_store::StoreError;
use stanchion_store::postgres::{Executor, query};

use super::convert::uuids;
use crate::backend::ending::kept_scope;
use crate::backend::requeue::{DeadLetter, RequeuedLetter, plan};
use crate::backend::{Changed, Requeue, row};
use crate::states::State;

pub(super) const DEAD: &str = include_str!("dead.sql");
pub(super) const REQUEUE: &str = include_str!("requeue.sql");

pub(super) async fn requeue(
    connection: &mut dyn Executor,
    requeue: &Requeue,
) -> Result<Changed, StoreError> {
    let rows = query(DEAD).bind(uuids(&requeue.ids));
    let rows = rows.fetch_all(&mut *connection).await?;
    let letters: Result<Vec<DeadLetter>, StoreError> = rows.iter().map(row::dead_letter).collect();
    let (requeues, requeued) = plan(letters?, requeue)?;
    if !requeues.is_empty() {
        requeue_letters(connection, &requeues).await?;
    }
    Ok(requeued)
}

async fn requeue_letters(
    connection: &mut dyn Executor,
    requeues: &[RequeuedLetter],
) -> Result<(), StoreError> {
    let ids: Vec<Uuid> = requeues.iter().map(|requeue| requeue.id.0).collect();
    let args: Vec<&str> = requeues
        .iter()
        .map(|requeue| requeue.args.as_str())
        .collect();
    let inputs: Vec<[u8; 32]> = requeues.iter().map(|requeue| requeue.input.0).collect();
    query(REQUEUE)
        .bind(ids)
        .bind(args)
        .bind(inputs)
        .bind(kept_scope(State::Dead))
        .execute(connection)
        .await?;
    Ok(())
}
