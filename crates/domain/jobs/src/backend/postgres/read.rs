use stanchion_kernel::Timestamp;
use stanchion_store::postgres::{Executor, PgQuery, query, query_scalar};
use stanchion_store::{Rendered, Statement, StoreError};

use super::claim::columns;
use super::convert::uuids;
use crate::backend::page::{Search, paged};
use crate::backend::{
    Filter, Page, Range, RunningAttempt, Sample, Scan, Standing, Summary, Throughput, row,
};
use crate::error::corrupt;
use crate::model::{ConcurrencyKey, Fence, JobId, JobRow, QueueName, Reason, Worker};
use crate::states::State;

pub(super) static UNFINISHED: Statement =
    Statement::new("jobs_unfinished", include_str!("unfinished.sql"));
pub(super) static ENDED: Statement = Statement::new("jobs_ended", include_str!("ended.sql"));
pub(super) const UNFINISHED_BY_ID: &str =
    "SELECT id, queue, kind, state, input, failures, concurrency_key, NULL::text
    FROM stanchion_jobs.jobs WHERE id = ANY ($1::uuid[]) ORDER BY id";
pub(super) const UNFINISHED_AFTER: &str =
    "SELECT id, queue, kind, state, input, failures, concurrency_key, NULL::text
    FROM stanchion_jobs.jobs WHERE id > $1 ORDER BY id LIMIT $2";
pub(super) const DEAD_BY_ID: &str =
    "SELECT id, queue, kind, state, input, failures, concurrency_key, reason
    FROM stanchion_jobs.history WHERE state = 'dead' AND id = ANY ($1::uuid[]) ORDER BY id";
pub(super) const DEAD_AFTER: &str =
    "SELECT id, queue, kind, state, input, failures, concurrency_key, reason
    FROM stanchion_jobs.history WHERE state = 'dead' AND id > $1 ORDER BY id LIMIT $2";
pub(super) const STANDINGS: &str =
    "SELECT id, queue, state::text, producer FROM stanchion_jobs.jobs WHERE id = ANY ((SELECT $1::uuid[])::uuid[])
    UNION ALL
    SELECT id, queue, state::text, producer FROM stanchion_jobs.history WHERE id = ANY ((SELECT $1::uuid[])::uuid[])";
pub(super) const RECENT: &str = include_str!("recent.sql");
pub(super) const THROUGHPUT: &str = include_str!("throughput.sql");
pub(super) const HOLDERS: &str = include_str!("holders.sql");
pub(super) const RUNNING: &str = include_str!("running.sql");
const NOW: &str = "SELECT clock_timestamp()";

/// Finds a job. The third search finds one that was requeued between the first two.
pub(super) async fn job(
    connection: &mut dyn Executor,
    id: JobId,
) -> Result<Option<JobRow>, StoreError> {
    let search = Search::one(id);
    for statement in [&UNFINISHED, &ENDED, &UNFINISHED] {
        let query = bind(statement.postgres(&["id"]), &search)?;
        if let Some(row) = query.fetch_optional(&mut *connection).await? {
            return Ok(Some(row::job(&row)?));
        }
    }
    Ok(None)
}

pub(super) async fn page(
    connection: &mut dyn Executor,
    filter: &Filter,
    before: Option<JobId>,
    limit: u32,
) -> Result<Page, StoreError> {
    let search = Search::page(filter, before, limit);
    let mut jobs = Vec::new();
    for (statement, flags) in [
        (&UNFINISHED, search.unfinished_flags()),
        (&ENDED, search.ended_flags()),
    ] {
        if let Some(flags) = flags {
            let query = bind(statement.postgres(&flags), &search)?;
            for row in &query.fetch_all(&mut *connection).await? {
                jobs.push(row::job(row)?);
            }
        }
    }
    Ok(paged(jobs, limit))
}

fn bind(rendered: Rendered, search: &Search) -> Result<PgQuery, StoreError> {
    let mut query = query(rendered.sql);
    let filter = &search.filter;
    for parameter in rendered.parameters {
        query = match *parameter {
            "id" => query.bind(search.id.map(|id| id.0)),
            "before" => query.bind(search.before.map(|id| id.0)),
            "state" => query.bind(filter.state.map(State::as_str)),
            "queue" => query.bind(filter.queue.as_ref().map(|queue| queue.as_str().to_owned())),
            "within" => {
                let names = filter.within.iter().flatten().map(QueueName::as_str);
                query.bind(names.collect::<Vec<_>>())
            }
            "kind" => query.bind(filter.kind.as_ref().map(|kind| kind.as_str().to_owned())),
            "reason" => query.bind(filter.reason.map(Reason::as_str)),
            "input" => query.bind(filter.input.map(|input| input.0)),
            "concurrency_key" => {
                query.bind(filter.concurrency_key.as_ref().map(ConcurrencyKey::as_str))
            }
            "blocked" => query.bind(filter.blocked),
            "limit" => query.bind(i64::from(search.limit)),
            other => return Err(corrupt(format!("unknown parameter `{other}`"))),
        };
    }
    Ok(query)
}

pub(super) async fn summaries(
    connection: &mut dyn Executor,
    scan: &Scan,
) -> Result<Vec<Summary>, StoreError> {
    let (by_id, after_id) = if scan.dead {
        (DEAD_BY_ID, DEAD_AFTER)
    } else {
        (UNFINISHED_BY_ID, UNFINISHED_AFTER)
    };
    let query = match &scan.range {
        Range::Ids(ids) => query(by_id).bind(uuids(ids)),
        Range::After(after, limit) => query(after_id)
            .bind(after.map(|id| id.0).unwrap_or_default())
            .bind(i64::from(*limit)),
    };
    let rows = query.fetch_all(connection).await?;
    rows.iter().map(row::summary).collect()
}

pub(super) async fn standings(
    connection: &mut dyn Executor,
    ids: &[JobId],
) -> Result<Vec<Standing>, StoreError> {
    let query = query(STANDINGS).bind(uuids(ids));
    let rows = query.fetch_all(connection).await?;
    rows.iter().map(row::standing).collect()
}

pub(super) async fn recent(
    connection: &mut dyn Executor,
    limit: u32,
) -> Result<Vec<Sample>, StoreError> {
    let query = query(RECENT).bind(i64::from(limit));
    let rows = query.fetch_all(connection).await?;
    rows.iter().map(row::sample).collect()
}

pub(super) async fn throughput(
    connection: &mut dyn Executor,
    since: Timestamp,
    until: Timestamp,
    count_to: u32,
) -> Result<Vec<Throughput>, StoreError> {
    let query = query(THROUGHPUT)
        .bind(since.to_datetime())
        .bind(until.to_datetime())
        .bind(i64::from(count_to));
    let rows = query.fetch_all(connection).await?;
    rows.iter().map(row::throughput).collect()
}

pub(super) async fn holders(
    connection: &mut dyn Executor,
) -> Result<Vec<(Worker, u64)>, StoreError> {
    let rows = query(HOLDERS).fetch_all(connection).await?;
    rows.iter().map(row::holder).collect()
}

pub(super) async fn running(
    connection: &mut dyn Executor,
    fences: &[Fence],
) -> Result<Vec<RunningAttempt>, StoreError> {
    let (ids, attempts, leases) = columns(fences.iter().copied());
    let query = query(RUNNING).bind(ids).bind(attempts).bind(leases);
    let rows = query.fetch_all(connection).await?;
    rows.iter().map(row::running).collect()
}

pub(super) async fn now(connection: &mut dyn Executor) -> Result<Timestamp, StoreError> {
    let now = query_scalar(NOW).fetch_one(connection).await?;
    Ok(Timestamp::from_datetime(now))
}
