use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use stanchion_jobs::{Context, Failure, Job, JobResult, State};
use stanchion_testkit::on_both_databases;

use super::bench::{becomes, enqueue, jobs, rows, works};
use crate::databases::TestQueue;

on_both_databases! {
    an_effect_and_its_completion_are_one
}

/// Effect of a job: a row without a unique key, so that a second effect would be visible.
struct Effect;

impl Job for Effect {
    const KIND: &'static str = "effect";
    type Args = String;

    fn queue() -> &'static str {
        "effects"
    }
}

async fn an_effect_and_its_completion_are_one(TestQueue { subject, .. }: TestQueue) {
    let store = subject.store.clone();
    let queue = jobs(&subject);
    let runs = Arc::new(AtomicU32::new(0));
    let counted = Arc::clone(&runs);
    let worker = works(&subject, move |what: String, context: Context| {
        let store = store.clone();
        let queue = queue.clone();
        let runs = Arc::clone(&counted);
        async move {
            runs.fetch_add(1, Ordering::SeqCst);
            let mut tx = store.begin().await?;
            context.hold(&mut tx).await?;
            queue.enqueue::<Effect>(Some(&mut tx), &what).await?;
            context.set_result(&what)?;
            // Without this call, the worker completes the job after the handler.
            if what != "later" {
                context.complete(&mut tx).await?;
            }
            if what == "fails" && context.attempt() == 1 {
                tx.rollback().await?;
                return Err(Failure::from(std::io::Error::other("no disk")));
            }
            tx.commit().await?;
            // A panic after the commit has no effect.
            assert!(what != "panics", "too late");
            Ok(())
        }
    });
    for what in ["plain", "fails", "panics", "later"] {
        let id = enqueue(&subject, what).await;
        let result = becomes(&subject, id, State::Completed).await.result;
        assert_eq!(result, JobResult::of(&what).ok());
    }
    worker.stop().await;
    let left = rows::<Effect>(&subject).await;
    let mut left: Vec<_> = left.iter().map(|job| job.args.as_str()).collect();
    left.sort_unstable();
    assert_eq!(left, ["\"fails\"", "\"later\"", "\"panics\"", "\"plain\""]);
    assert_eq!(runs.load(Ordering::SeqCst), 5);
}
