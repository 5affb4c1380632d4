use sqlx::postgres::PgArguments;
use sqlx::{PgConnection, Postgres};
use stanchion_kernel::Uuid;
use stanchion_store::{Statement, StoreError};

use crate::backend::ending::kept_scope;
use crate::backend::page::Search;
use crate::backend::requeue::{DeadLetter, RequeuedLetter, plan};
use crate::backend::row;
use crate::backend::{Filter, Requeue, Requeued, Selection};
use crate::error::corrupt;
use crate::model::Reason;
use crate::states::State;

pub(super) static DEAD: Statement = Statement::new("jobs_dead", include_str!("dead.sql"));
pub(super) const REQUEUE: &str = include_str!("requeue.sql");

pub(super) async fn requeue(
    connection: &mut PgConnection,
    requeue: &Requeue,
    limit: u32,
) -> Result<Requeued, StoreError> {
    let rows = find(&requeue.selection, limit)?;
    let rows = rows.fetch_all(&mut *connection).await?;
    let letters: Result<Vec<DeadLetter>, StoreError> = rows.iter().map(row::dead_letter).collect();
    let (requeues, requeued) = plan(letters?, requeue)?;
    if !requeues.is_empty() {
        requeue_letters(connection, &requeues).await?;
    }
    Ok(requeued)
}

fn find(
    selection: &Selection,
    limit: u32,
) -> Result<sqlx::query::Query<'static, Postgres, PgArguments>, StoreError> {
    let (ids, filter) = match selection {
        Selection::Ids(ids) => (Some(ids.iter().map(|id| id.0).collect()), Filter::default()),
        Selection::Filter(filter) => (None, filter.clone()),
    };
    let mut features = Search::page(&filter, None, limit).features();
    if ids.is_some() {
        features.push("ids");
    }
    let rendered = DEAD.postgres(&features);
    let mut query = sqlx::query(rendered.sql);
    for parameter in rendered.parameters {
        query = match *parameter {
            "ids" => query.bind::<Option<Vec<Uuid>>>(ids.clone()),
            "queue" => query.bind(filter.queue.as_ref().map(|queue| queue.as_str().to_owned())),
            "kind" => query.bind(filter.kind.as_ref().map(|kind| kind.as_str().to_owned())),
            "reason" => query.bind(filter.reason.map(Reason::as_str)),
            "input" => query.bind(filter.input.map(|input| input.0)),
            "limit" => query.bind(i64::from(limit)),
            other => return Err(corrupt(format!("unknown parameter `{other}`"))),
        };
    }
    Ok(query)
}

async fn requeue_letters(
    connection: &mut PgConnection,
    requeues: &[RequeuedLetter],
) -> Result<(), StoreError> {
    let ids: Vec<Uuid> = requeues.iter().map(|requeue| requeue.id.0).collect();
    let args: Vec<&str> = requeues
        .iter()
        .map(|requeue| requeue.args.as_str())
        .collect();
    let inputs: Vec<[u8; 32]> = requeues.iter().map(|requeue| requeue.input.0).collect();
    sqlx::query(REQUEUE)
        .bind(ids)
        .bind(args)
        .bind(inputs)
        .bind(kept_scope(State::Dead))
        .execute(connection)
        .await?;
    Ok(())
}
