use stanchion_kernel::Timestamp;
use stanchion_store::StoreError;
use stanchion_store::postgres::{Executor, query};
use time::OffsetDateTime;

use super::claim::queue_columns;
use super::scan_ranges::{End, Index, Position, QueuePriority};
use crate::backend::QueueDepth;
use crate::backend::depth::{Count, merge};
use crate::backend::row::Columns;

pub(super) const DEPTH: &str = include_str!("depth.sql");

/// Counts jobs by queue and priority. Known queues are counted from their cursors, running jobs
/// from `running`. Returns the starts of the next count, too.
pub(super) async fn depth(
    connection: &mut dyn Executor,
    known: &[(QueuePriority, Position)],
    running: Timestamp,
    count_to: u32,
) -> Result<(Vec<QueueDepth>, Vec<End>), StoreError> {
    let (queues, levels) = queue_columns(known.iter().map(|(queue, _)| queue));
    let starts = known.iter().map(|(_, start)| start.time.to_datetime());
    let query = query(DEPTH)
        .bind(i64::from(count_to))
        .bind(queues)
        .bind(levels)
        .bind(starts.collect::<Vec<OffsetDateTime>>())
        .bind(running.to_datetime());
    let mut counts = Vec::new();
    let mut ends = Vec::new();
    let mut next_running: Option<Timestamp> = None;
    for row in &query.fetch_all(connection).await? {
        let mut columns = Columns::of(row);
        let count = Count {
            state: columns.next()?,
            queue: columns.queue()?,
            priority: columns.priority()?,
            jobs: columns.next()?,
            age_us: columns.next()?,
        };
        let next_at = columns.optional_time()?;
        let counted_at = columns.time()?;
        // New leases expire after this count.
        let running = next_running.unwrap_or(counted_at);
        next_running = Some(running);
        match next_at {
            Some(at) if count.state == "running" => next_running = Some(running.min(at)),
            Some(at) => ends.push(End {
                index: Index::Waiting((count.queue.clone(), count.priority)),
                position: Position::at(at),
                is_complete: true,
            }),
            None => {}
        }
        counts.push(count);
    }
    ends.extend(next_running.map(|at| End {
        index: Index::Running,
        position: Position::at(at),
        is_complete: false,
    }));
    Ok((merge(counts, count_to), ends))
}

#[cfg(test)]
mod tests {
    use stanchion_store::Backend;
    use stanchion_store::postgres::query_scalar;
    use stanchion_testkit::Postgres;

    use super::*;
    use crate::backend::plans::migrated;
    use crate::model::{Priority, QueueName};

    const ROWS: &str = include_str!("depth_rows.sql");

    fn second(seconds: i64) -> Timestamp {
        Timestamp::from_micros(seconds * 1_000_000)
    }

    fn queue(name: &str, level: u8) -> QueuePriority {
        (QueueName::new(name).unwrap(), Priority::new(level).unwrap())
    }

    /// Queue and priority with the numbers of ready, scheduled and running jobs.
    fn numbers(depths: Vec<QueueDepth>) -> Vec<(String, u8, [u64; 3])> {
        let depths = depths.into_iter().map(|one| {
            let counts = [one.backlog, one.scheduled, one.in_flight];
            (one.queue.to_string(), one.priority.level(), counts)
        });
        depths.collect()
    }

    fn next_start(ends: &[End], index: &Index) -> Timestamp {
        let end = ends.iter().find(|end| end.index == *index);
        end.unwrap().position.time
    }

    #[tokio::test]
    #[ignore = "needs PostgreSQL"]
    async fn known_queues_are_counted_from_their_cursors_and_others_are_found() {
        let database = Postgres::shared().await.empty_database().await;
        let store = migrated(database.url()).await;
        database.psql(ROWS).await;
        let Backend::Postgres(postgres) = store.backend() else {
            panic!("PostgreSQL")
        };
        let mut connection = postgres.acquire().await.unwrap();
        let mut all = [
            ("a".to_owned(), 4, [2, 0, 0]),
            ("b".to_owned(), 0, [1, 0, 0]),
            ("b".to_owned(), 4, [3, 0, 2]),
            ("b".to_owned(), 9, [1, 0, 0]),
            ("c".to_owned(), 4, [0, 1, 0]),
        ];
        let counted = depth(&mut connection, &[], second(0), 100).await.unwrap();
        assert_eq!(numbers(counted.0), all);
        let next = |index| next_start(&counted.1, &index);
        assert_eq!(next(Index::Waiting(queue("b", 4))), second(1));
        assert_eq!(next(Index::Running), second(5));
        let idle = next(Index::Waiting(queue("c", 4)));
        assert!(idle > second(100), "no job was ready");

        let known = [(queue("b", 4), Position::at(second(2)))];
        let counted = depth(&mut connection, &known, second(6), 100);
        all[2].2 = [2, 0, 1];
        assert_eq!(numbers(counted.await.unwrap().0), all);

        // The next lease can be shorter than the current ones, so the next count starts now at the
        // latest.
        let later = "UPDATE stanchion_jobs.jobs SET leased_until = now() + interval '1 day' WHERE state = 'running'";
        database.psql(later).await;
        let (_, ends) = depth(&mut connection, &[], second(0), 100).await.unwrap();
        let next = next_start(&ends, &Index::Running);
        let now: OffsetDateTime = query_scalar("SELECT now()")
            .fetch_one(&mut connection)
            .await
            .unwrap();
        assert!(next > idle && next < Timestamp::from_datetime(now));
    }
}
