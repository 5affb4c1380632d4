use rusqlite::{Connection, ToSql, named_params};
use stanchion_kernel::Timestamp;
use stanchion_store::{Rendered, Statement, StoreError};

use super::claim::columns;
use crate::backend::depth::{Count, merge};
use crate::backend::page::{Search, paged, sorted};
use crate::backend::row::{self, Columns};
use crate::backend::{
    Filter, Page, QueueDepth, Range, RunningAttempt, Sample, Scan, Standing, Summary, Throughput,
};
use crate::error::corrupt;
use crate::model::{ConcurrencyKey, Fence, JobId, JobRow, Kind, QueueName, Reason, Worker};
use crate::states::State;

pub(super) static UNFINISHED: Statement =
    Statement::new("jobs_unfinished", include_str!("unfinished.sql"));
pub(super) static ENDED: Statement = Statement::new("jobs_ended", include_str!("ended.sql"));
pub(super) const UNFINISHED_BY_ID: &str =
    "SELECT id, queue, kind, state, input, failures, concurrency_key, NULL
    FROM stanchion_jobs_jobs WHERE id = ?1 LIMIT ?2";
pub(super) const UNFINISHED_AFTER: &str =
    "SELECT id, queue, kind, state, input, failures, concurrency_key, NULL
    FROM stanchion_jobs_jobs WHERE id > ?1 ORDER BY id LIMIT ?2";
pub(super) const DEAD_BY_ID: &str =
    "SELECT id, queue, kind, state, input, failures, concurrency_key, reason
    FROM stanchion_jobs_history WHERE state = 'dead' AND id = ?1 LIMIT ?2";
pub(super) const DEAD_AFTER: &str =
    "SELECT id, queue, kind, state, input, failures, concurrency_key, reason
    FROM stanchion_jobs_history WHERE state = 'dead' AND state <> 'completed' AND id > ?1
    ORDER BY id LIMIT ?2";
pub(super) const STANDING: &str =
    "SELECT id, queue, state, producer FROM stanchion_jobs_jobs WHERE id = ?1
    UNION ALL
    SELECT id, queue, state, producer FROM stanchion_jobs_history WHERE id = ?1";
pub(super) const DEPTH: &str = include_str!("depth.sql");
pub(super) const RECENT: &str = include_str!("recent.sql");
pub(super) const THROUGHPUT: &str = include_str!("throughput.sql");
pub(super) const RUNNING: &str = include_str!("running.sql");
pub(super) const HOLDERS: &str = "SELECT worker, count(*) FROM stanchion_jobs_jobs WHERE state = 'running' AND worker IS NOT NULL GROUP BY worker ORDER BY worker";

pub(super) fn job(
    connection: &Connection,
    now: Timestamp,
    id: JobId,
) -> Result<Option<JobRow>, StoreError> {
    let mut jobs = find(connection, now, &Search::one(id))?;
    Ok(jobs.pop())
}

pub(super) fn page(
    connection: &Connection,
    now: Timestamp,
    filter: &Filter,
    before: Option<JobId>,
    limit: u32,
) -> Result<Page, StoreError> {
    let search = Search::page(filter, before, limit);
    Ok(paged(find(connection, now, &search)?, limit))
}

fn find(
    connection: &Connection,
    now: Timestamp,
    search: &Search,
) -> Result<Vec<JobRow>, StoreError> {
    let mut jobs = Vec::new();
    for (statement, flags) in [
        (&UNFINISHED, search.unfinished_flags()),
        (&ENDED, search.ended_flags()),
    ] {
        if let Some(flags) = flags {
            let rendered = statement.sqlite(&flags);
            let mut statement = connection.prepare_cached(rendered.sql)?;
            bind(&mut statement, rendered, now, search)?;
            let mut rows = statement.raw_query();
            while let Some(row) = rows.next()? {
                jobs.push(row::job(row)?);
            }
        }
    }
    Ok(jobs)
}

/// Binds the parameters of a search.
fn bind(
    statement: &mut rusqlite::Statement<'_>,
    rendered: Rendered,
    now: Timestamp,
    search: &Search,
) -> Result<(), StoreError> {
    let filter = &search.filter;
    for parameter in rendered.parameters {
        let name = format!(":{parameter}");
        let at = statement.parameter_index(&name)?;
        let at = at.ok_or_else(|| corrupt(format!("no parameter `{name}`")))?;
        let value: &dyn ToSql = match *parameter {
            "id" => &search.id.map(|id| *id.0.as_bytes()),
            "before" => &search.before.map(|id| *id.0.as_bytes()),
            "state" => &filter.state.map(State::as_str),
            "queue" => &filter.queue.as_ref().map(QueueName::as_str),
            "within" => &{
                let names = filter.within.iter().flatten().map(QueueName::as_str);
                format!(" {} ", names.collect::<Vec<_>>().join(" "))
            },
            "kind" => &filter.kind.as_ref().map(Kind::as_str),
            "reason" => &filter.reason.map(Reason::as_str),
            "input" => &filter.input.map(|input| input.0),
            "concurrency_key" => &filter.concurrency_key.as_ref().map(ConcurrencyKey::as_str),
            "blocked" => &filter.blocked,
            "limit" => &search.limit,
            "now" => &now.as_micros(),
            other => return Err(corrupt(format!("unknown parameter `{other}`"))),
        };
        statement.raw_bind_parameter(at, value)?;
    }
    Ok(())
}

pub(super) fn summaries(connection: &Connection, scan: &Scan) -> Result<Vec<Summary>, StoreError> {
    let mut statement = connection.prepare_cached(match (&scan.range, scan.dead) {
        (Range::Ids(_), false) => UNFINISHED_BY_ID,
        (Range::After(..), false) => UNFINISHED_AFTER,
        (Range::Ids(_), true) => DEAD_BY_ID,
        (Range::After(..), true) => DEAD_AFTER,
    })?;
    let searches = match &scan.range {
        Range::Ids(ids) => sorted(ids).into_iter().map(|id| (id.0, 1)).collect(),
        Range::After(after, limit) => vec![(after.map(|id| id.0).unwrap_or_default(), *limit)],
    };
    let mut found = Vec::new();
    for (id, limit) in searches {
        let mut rows = statement.query((id.as_bytes(), limit))?;
        while let Some(row) = rows.next()? {
            found.push(row::summary(row)?);
        }
    }
    Ok(found)
}

pub(super) fn standings(
    connection: &Connection,
    ids: &[JobId],
) -> Result<Vec<Standing>, StoreError> {
    let mut standing = connection.prepare_cached(STANDING)?;
    let mut found = Vec::with_capacity(ids.len());
    for id in sorted(ids) {
        if let Some(row) = standing.query([id.0.as_bytes()])?.next()? {
            found.push(row::standing(row)?);
        }
    }
    Ok(found)
}

pub(super) fn depth(
    connection: &Connection,
    now: Timestamp,
    count_to: u32,
) -> Result<Vec<QueueDepth>, StoreError> {
    let mut depth = connection.prepare_cached(DEPTH)?;
    let mut rows = depth.query(named_params! {
        ":now": now.as_micros(),
        ":count_to": count_to,
    })?;
    let mut counts = Vec::new();
    while let Some(row) = rows.next()? {
        let mut columns = Columns::of(row);
        counts.push(Count {
            state: columns.next()?,
            queue: columns.queue()?,
            priority: columns.priority()?,
            jobs: columns.next()?,
            age_us: columns.next()?,
        });
    }
    Ok(merge(counts, count_to))
}

pub(super) fn recent(connection: &Connection, limit: u32) -> Result<Vec<Sample>, StoreError> {
    let mut recent = connection.prepare_cached(RECENT)?;
    recent
        .query_and_then([limit], |row| row::sample(row))?
        .collect()
}

pub(super) fn throughput(
    connection: &Connection,
    since: Timestamp,
    until: Timestamp,
    count_to: u32,
) -> Result<Vec<Throughput>, StoreError> {
    let mut throughput = connection.prepare_cached(THROUGHPUT)?;
    let parameters = named_params! {
        ":since": since.as_micros(),
        ":until": until.as_micros(),
        ":count_to": count_to,
    };
    throughput
        .query_and_then(parameters, |row| row::throughput(row))?
        .collect()
}

pub(super) fn holders(connection: &Connection) -> Result<Vec<(Worker, u64)>, StoreError> {
    let mut holders = connection.prepare_cached(HOLDERS)?;
    holders
        .query_and_then([], |row| row::holder(row))?
        .collect()
}

pub(super) fn running(
    connection: &Connection,
    fences: &[Fence],
) -> Result<Vec<RunningAttempt>, StoreError> {
    let mut running = connection.prepare_cached(RUNNING)?;
    let mut found = Vec::with_capacity(fences.len());
    for fence in fences {
        let mut rows = running.query(columns(fence))?;
        if let Some(row) = rows.next()? {
            found.push(row::running(row)?);
        }
    }
    Ok(found)
}
