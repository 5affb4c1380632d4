//! Jobs that the primary has committed, but its synchronous standby has not confirmed.

use stanchion_jobs::{Enqueued, Job, Jobs, JobsError, UniqueScope};
use stanchion_store::StoreError;
use stanchion_testkit::{PostgresPair, assert_matches};

use crate::databases::{MIGRATIONS, open};

struct Invoice;

impl Job for Invoice {
    const KIND: &'static str = "invoice";
    type Args = u8;

    fn queue() -> &'static str {
        "invoices"
    }

    fn unique(order: &u8) -> Option<(Vec<u8>, UniqueScope)> {
        Some((vec![*order], UniqueScope::Unfinished))
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_duplicate_waits_for_the_synchronous_standby() {
    let pair = PostgresPair::synchronous().await;
    let url = pair.url();
    open(&url).await.migrate(&MIGRATIONS).await.unwrap();
    let jobs = Jobs::builder().connect(url.as_str()).await.unwrap();
    pair.isolate_standby().await;
    // The first attempt writes the job, and the second one only finds it.
    for _ in 0..2 {
        let attempt = async {
            let result = jobs.enqueue::<Invoice>(None, &7).await;
            assert_matches!(result, Err(JobsError::Store(StoreError::CommitUnknown(_))));
        };
        tokio::join!(attempt, pair.terminate_waiting_commits());
    }
    pair.link.heal();
    let result = jobs.enqueue::<Invoice>(None, &7).await;
    assert_matches!(result, Ok(Enqueued::Duplicate { .. }));
}
