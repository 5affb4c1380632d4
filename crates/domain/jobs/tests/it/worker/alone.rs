use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use stanchion_jobs::backend::{Claim, Holder, Quota, RescueRules, Verdict};
use stanchion_jobs::conformance::Subject;
use stanchion_jobs::{
    Context, Failure, Fence, JobStore, LeaseId, Outcome, Priority, Reason, Settlement, State,
    Worker,
};
use stanchion_testkit::{eventually, hold, on_both_databases};

use super::bench::{
    Gate, LONG, Work, all_become, becomes, config, enqueue, handlers, queue, row, start, works,
};
use crate::databases::TestQueue;

on_both_databases! {
    a_worker_runs_half_as_many_jobs_beside_suspects
    repeated_crashes_quarantine_an_input_and_no_other
    a_suspected_job_that_another_worker_takes_blocks_no_claims
}

pub(crate) fn holder(subject: &Subject, lease_for: Duration) -> Holder {
    Holder {
        worker: Worker::new("claims").unwrap(),
        lease: LeaseId(subject.ids.next()),
        lease_for,
    }
}

/// A claim of jobs of the queue `main` that count as started.
pub(crate) fn claim(holder: Holder, jobs: u32) -> Claim {
    let quota = Quota {
        queue: queue("main"),
        priority: Priority::NORMAL,
        jobs,
    };
    Claim {
        holder,
        quotas: vec![quota],
        max_jobs: jobs,
        starts: true,
    }
}

/// Stores the outcome of an attempt, whose fence must be valid.
pub(crate) async fn settle(job_store: &dyn JobStore, fence: Fence, outcome: Outcome) {
    let verdicts = job_store.settle(vec![Settlement { fence, outcome }]).await;
    assert_eq!(verdicts.unwrap(), [Verdict::Held]);
}

pub(crate) const AT_ONCE: Duration = Duration::from_micros(1);

/// Claims and starts all waiting jobs, as a worker that then dies.
pub(super) async fn crash(subject: &Subject, jobs: u32) {
    let claim = claim(holder(subject, AT_ONCE), jobs);
    let claimed = subject.backend.claim(claim).await.unwrap();
    assert_eq!(claimed.len(), jobs as usize);
    rescued(subject, jobs).await;
}

pub(super) async fn rescued(subject: &Subject, jobs: u32) {
    let found = AtomicU32::new(0);
    let all = || async {
        let rescued = subject.backend.rescue(RescueRules::default(), 100).await;
        let more = u32::try_from(rescued.unwrap().len()).unwrap();
        found.fetch_add(more, Ordering::SeqCst) + more == jobs
    };
    eventually("all jobs are rescued", LONG, all).await;
}

/// Highest numbers of jobs that ran at the same time.
#[derive(Debug, Default)]
struct Concurrency {
    running: AtomicU32,
    highest: AtomicU32,
    highest_with_suspected: AtomicU32,
}

async fn a_worker_runs_half_as_many_jobs_beside_suspects(TestQueue { subject, .. }: TestQueue) {
    let mut ids = Vec::new();
    for n in 0..4 {
        ids.push(enqueue(&subject, &format!("suspected {n}")).await);
    }
    crash(&subject, 4).await;
    for n in 0..40 {
        ids.push(enqueue(&subject, &format!("other {n}")).await);
    }
    let seen = Arc::<Concurrency>::default();
    let counts = Arc::clone(&seen);
    let worker = works(&subject, move |what: String, _context: Context| {
        let seen = Arc::clone(&counts);
        async move {
            let running = seen.running.fetch_add(1, Ordering::SeqCst) + 1;
            seen.highest.fetch_max(running, Ordering::SeqCst);
            let is_suspected = what.starts_with("suspected");
            let peak = &seen.highest_with_suspected;
            let mut ticks = tokio::time::interval(Duration::from_millis(2));
            let mut elapsed = 0;
            // A suspect waits for company, because a busy machine may start the next job late.
            while elapsed < 10 || (is_suspected && peak.load(Ordering::SeqCst) < 2) {
                if is_suspected {
                    peak.fetch_max(seen.running.load(Ordering::SeqCst), Ordering::SeqCst);
                }
                ticks.tick().await;
                elapsed += 1;
            }
            seen.running.fetch_sub(1, Ordering::SeqCst);
            Ok(())
        }
    });
    all_become(&subject, &ids, State::Completed).await;
    worker.stop().await;
    assert_eq!(seen.highest_with_suspected.load(Ordering::SeqCst), 2);
    let highest = seen.highest.load(Ordering::SeqCst);
    assert!(highest > 2, "the limit outlasts the suspects");
}

async fn repeated_crashes_quarantine_an_input_and_no_other(TestQueue { subject, .. }: TestQueue) {
    // A worker dies while it runs two jobs, and then six times while it runs one of them alone.
    let poison = enqueue(&subject, "poison").await;
    let neighbor = enqueue(&subject, "neighbor").await;
    crash(&subject, 2).await;
    for _ in 0..6 {
        let fence = take_suspected(&subject, holder(&subject, AT_ONCE)).await;
        assert_eq!(fence.job, poison);
        let started = subject.backend.start(vec![fence]).await;
        assert_eq!(started.unwrap(), [Verdict::Held]);
        rescued(&subject, 1).await;
    }
    // The handler of another job reports the death of its child process.
    let reported = enqueue(&subject, "reported").await;
    let worker = works(&subject, |what: String, _context: Context| async move {
        assert!(what != "poison", "it runs again");
        match &*what {
            "reported" => Err(Failure::Crash("signal 11".to_owned())),
            _ => Ok(()),
        }
    });
    let letter = becomes(&subject, poison, State::Dead).await;
    assert_eq!(letter.reason, Some(Reason::Poison));
    becomes(&subject, neighbor, State::Completed).await;
    let letter = becomes(&subject, reported, State::Dead).await;
    assert_eq!((letter.reason, letter.attempt), (Some(Reason::Poison), 2));
    assert_eq!(letter.attempts[0].reason, Reason::Crash);
    // New jobs with these inputs do not start.
    for what in ["poison", "reported"] {
        let same = enqueue(&subject, what).await;
        let letter = becomes(&subject, same, State::Dead).await;
        let end = (letter.reason, letter.attempt, letter.started_at);
        assert_eq!(end, (Some(Reason::Poison), 1, None));
    }
    worker.stop().await;
}

/// Claims the waiting suspected job and keeps it. A claim skips the job while that of a running
/// worker has locked it.
async fn take_suspected(subject: &Subject, holder: Holder) -> Fence {
    let fence = OnceLock::new();
    let take = || async {
        let queues = vec![queue("main")];
        let holder = holder.clone();
        let claimed = subject.backend.claim_suspected(queues, holder).await;
        claimed
            .unwrap()
            .is_some_and(|job| fence.set(job.fence).is_ok())
    };
    eventually("the suspect is claimed", LONG, take).await;
    fence.into_inner().unwrap()
}

async fn a_suspected_job_that_another_worker_takes_blocks_no_claims(
    TestQueue { subject, .. }: TestQueue,
) {
    enqueue(&subject, "suspected").await;
    crash(&subject, 1).await;
    let fence = take_suspected(&subject, holder(&subject, LONG)).await;
    let gate = Gate::new();
    let inside = Arc::clone(&gate);
    let handlers = handlers::<Work>(move |what: String, _context: Context| {
        let gate = Arc::clone(&inside);
        async move {
            if what == "long" {
                gate.pass().await;
            }
            Ok(())
        }
    });
    // A suspect waits longer for the jobs of a worker with a long lease.
    let mut config = config("worker");
    config.lease = LONG;
    let worker = start(&subject, handlers, config);
    let long = enqueue(&subject, "long").await;
    gate.entered(1).await;
    // While the suspected job waits, the worker claims no others.
    settle(&*subject.backend, fence, Outcome::GiveBack).await;
    hold("the worker sees the job", Duration::from_millis(500)).await;
    let other = enqueue(&subject, "other").await;
    hold("the worker claims nothing", Duration::from_millis(300)).await;
    assert_eq!(row(&subject, other).await.state, State::Waiting);
    take_suspected(&subject, holder(&subject, LONG)).await;
    becomes(&subject, other, State::Completed).await;
    assert_eq!(row(&subject, long).await.state, State::Running);
    gate.open(1);
    becomes(&subject, long, State::Completed).await;
    worker.stop().await;
}
