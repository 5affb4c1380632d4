//! Effect of a long-running snapshot on the rate.

use std::path::Path;
use std::time::Duration;

use anyhow::Context as _;
use sqlx::{Connection as _, PgConnection};
use stanchion_kernel::Clock;

use super::Bench;
use super::setup::{Settings, Setup};
use super::throughput::{FEW, Flow};
use crate::database::Database;
use crate::load::number;
use crate::summary::Summary;

const ON_POSTGRES: &str = include_str!("snapshot.sql");
const ON_SQLITE: &str = include_str!("snapshot.sqlite.sql");
const ROWS: &str = include_str!("rows.sql");
/// Longest snapshot on SQLite, in seconds. A longer one has the same result, but the log of SQLite becomes very large.
const LONGEST_ON_SQLITE_S: u32 = 20;
/// Time that PostgreSQL has to clean up, in addition to the time of the snapshot. Autovacuum starts every minute.
const CLEAN_UP: Duration = Duration::from_mins(5);
const POLL: Duration = Duration::from_secs(1);
/// Fraction of the dead rows that may be left after the clean-up.
const LEFT: f64 = 0.1;

/// An open snapshot. Dropping it closes it.
enum Snapshot {
    Postgres(PgConnection),
    Sqlite(rusqlite::Connection),
}

impl Snapshot {
    async fn open(setup: &Setup) -> anyhow::Result<Self> {
        Ok(match setup.file() {
            Some(file) => {
                let connection = rusqlite::Connection::open(file)?;
                connection.execute_batch(ON_SQLITE)?;
                Self::Sqlite(connection)
            }
            None => {
                let mut connection = PgConnection::connect(&setup.url).await?;
                sqlx::raw_sql(ON_POSTGRES).execute(&mut connection).await?;
                Self::Postgres(connection)
            }
        })
    }

    async fn close(self) -> anyhow::Result<()> {
        match self {
            Self::Postgres(connection) => connection.close().await?,
            Self::Sqlite(connection) => drop(connection),
        }
        Ok(())
    }
}

pub(super) async fn measure(bench: &mut Bench, database: Database) -> anyhow::Result<()> {
    if !bench.runs_on(database, "snapshot") {
        return Ok(());
    }
    let open_s = match database {
        Database::Postgresql => bench.snapshot,
        Database::Sqlite => bench.snapshot.min(LONGEST_ON_SQLITE_S),
    };
    let setup = Setup::open(bench, database).await?;
    let flow = Flow::start(&setup, Settings::Batches, FEW).await?;
    let (cost, before) = (setup.cost(), flow.completed());
    let mut without = flow.rates(bench.seconds).await;
    let cost_without = cost.per_job(flow.completed() - before);
    let snapshot = Snapshot::open(&setup).await?;
    let windows = (open_s / bench.seconds).max(1);
    // The last fifth has the most dead rows. At least three windows are needed, because a checkpoint can slow one down.
    let last = (windows / 5).max(3).min(windows);
    for _ in last..windows {
        flow.rate(bench.seconds).await;
    }
    let (cost, before) = (setup.cost(), flow.completed());
    let mut loaded = Vec::new();
    for _ in 0..last {
        loaded.push(flow.rate(bench.seconds).await);
    }
    let cost = cost.per_job(flow.completed() - before);
    let (rows, log) = (rows(&setup).await?, setup.file().map(|file| log_mib(&file)));
    snapshot.close().await?;
    let completed = number(flow.completed());
    flow.stop().await?;
    if let Some(log) = log {
        bench.report.note(
            "SQLite, its log when the snapshot ends",
            format!("{log:.0} MiB"),
            format!("{completed:.0} jobs"),
        );
    }
    if let Some(rows) = rows {
        let limit = CLEAN_UP + Duration::from_secs(open_s.into());
        clean_up(bench, &setup, (rows, completed), limit).await?;
    }
    // The rate without a snapshot is measured again, because the history has grown and the machine may have changed its speed.
    let flow = Flow::start(&setup, Settings::Batches, FEW).await?;
    without.extend(flow.rates(bench.seconds).await);
    flow.stop().await?;
    let what = format!(
        "{}, the same while a snapshot is open, the last {} of {open_s} s",
        database.title(),
        last * bench.seconds
    );
    bench.ratio(&what, (Summary::of(&loaded), Summary::of(&without)));
    let what = format!("{}, cost while a snapshot is open", database.title());
    let details = format!("{cost_without} before it");
    bench.report.note(&what, cost, details);
    Ok(())
}

/// Returns the size of the write-ahead log, which cannot be emptied before the snapshot ends.
fn log_mib(file: &Path) -> f64 {
    let mut log = file.as_os_str().to_owned();
    log.push("-wal");
    let bytes = std::fs::metadata(log).map_or(0, |log| log.len());
    number(bytes) / f64::from(1 << 20)
}

/// Rows in the tables of the queue.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Rows {
    /// Dead rows that are not cleaned up.
    dead: f64,
    /// Rows that were updated or deleted since the start.
    replaced: f64,
}

/// Counts rows on PostgreSQL; `None` on SQLite, which has no dead rows.
async fn rows(setup: &Setup) -> anyhow::Result<Option<Rows>> {
    let Some(line) = setup.query(ROWS).await else {
        return Ok(None);
    };
    parse(&line).context("no statistics").map(Some)
}

fn parse(line: &str) -> Option<Rows> {
    let (dead, replaced) = line.trim().split_once('|')?;
    Some(Rows {
        dead: dead.parse().ok()?,
        replaced: replaced.parse().ok()?,
    })
}

/// Waits until PostgreSQL has cleaned up the dead rows.
async fn clean_up(
    bench: &mut Bench,
    setup: &Setup,
    (before, completed): (Rows, f64),
    limit: Duration,
) -> anyhow::Result<()> {
    bench.report.note(
        "PostgreSQL, dead rows per job",
        format!("{:.2}", before.replaced / completed),
        format!("{completed:.0} jobs"),
    );
    let clock = Clock::system();
    let ended = clock.monotonic();
    let (mut now, mut took) = (before, Duration::ZERO);
    while now.dead > LEFT * before.dead && took < limit {
        tokio::time::sleep(POLL).await;
        now = rows(setup).await?.unwrap_or_default();
        took = clock.monotonic() - ended;
    }
    bench.report.row(
        "PostgreSQL, dead rows after the snapshot ended",
        format!("{:.0} after {:.0} s", now.dead, took.as_secs_f64()),
        format!("{:.0} when it ended", before.dead),
        "≤ a tenth",
        Some(now.dead <= LEFT * before.dead),
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_counts_are_parsed() {
        let rows = Rows {
            dead: 12.0,
            replaced: 345.0,
        };
        assert_eq!(parse("12|345\n"), Some(rows));
        assert_eq!(parse(""), None);
    }
}
