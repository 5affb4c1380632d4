use std::time::Duration;

use stanchion_jobs::backend::Retention;
use stanchion_jobs::{Maintenance, WorkerConfig};
use stanchion_testkit::eventually;

use super::bench::{LONG, Work, config, handlers, nothing, start};
use crate::databases;

/// Adds more history than one round of the maintenance deletes.
const HISTORY: &str = "
INSERT INTO stanchion_jobs.history (
    id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
    backoff_cap_us, jitter, attempt, failures, lost_leases, alone, created_at, run_at, finished_at, attempts
)
SELECT gen_random_uuid(), 'main', 'work', 4, 'completed', '1', sha256(''), 1, 1, 1, 1, 1, 'full', 1, 0, 0, false, now(), now(),
    now() - interval '1 hour', '[]'
FROM generate_series(1, 45000);
";
const COUNT: &str = "SELECT count(*) FROM stanchion_jobs.history";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_large_history_is_deleted_without_long_pauses() {
    let (subject, database) = databases::postgres().await;
    database.psql(HISTORY).await;
    let rarely = WorkerConfig {
        retention: Retention {
            suspected: Duration::ZERO,
            done: Duration::from_secs(1),
            dead: LONG,
        },
        maintenance: Maintenance {
            cleanup: Duration::from_hours(1),
            ..config("one").maintenance
        },
        ..config("one")
    };
    let worker = start(&subject, handlers::<Work>(nothing), rarely);
    eventually("the history is deleted", LONG, || async {
        database.psql(COUNT).await.trim() == "0"
    })
    .await;
    worker.stop().await;
}
