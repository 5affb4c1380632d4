use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use stanchion_jobs::share::SHARES_PERMILLE;
use stanchion_jobs::{Context, Failure, Job, NewJob, Priority, State, Weight, WorkerConfig};
use stanchion_testkit::{eventually, hold, on_both_databases};

use super::bench::{LONG, Work, becomes, config, enqueue_all, handlers, jobs, start, works};
use crate::databases::TestQueue;

on_both_databases! {
    every_priority_gets_its_share_of_the_completions
    jobs_that_do_not_fit_wait
}

/// Number of waiting jobs of each priority.
const EACH: usize = 150;
/// Number of completions that are checked; no priority becomes empty during these.
const CHECKED: usize = 300;

async fn every_priority_gets_its_share_of_the_completions(TestQueue { subject, .. }: TestQueue) {
    let jobs = jobs(&subject);
    for priority in Priority::all() {
        let new = (0..EACH).map(|n| NewJob {
            priority,
            ..jobs.job::<Work>(&format!("{priority} {n}")).unwrap()
        });
        jobs.enqueue_all(None, new.collect()).await.unwrap();
    }
    let done = Arc::new(Mutex::new(Vec::new()));
    let seen = Arc::clone(&done);
    let worker = works(&subject, move |_what: String, context: Context| {
        let level = context.claimed().priority.level();
        seen.lock().unwrap().push(level);
        async { Ok(()) }
    });
    let enough = || async { done.lock().unwrap().len() >= CHECKED };
    eventually("enough are done", LONG, enough).await;
    worker.stop().await;
    let done = done.lock().unwrap();
    for priority in Priority::all() {
        let mine = done
            .iter()
            .take(CHECKED)
            .filter(|level| **level == priority.level());
        let mine = mine.count();
        let share = SHARES_PERMILLE[usize::from(priority.level())];
        let least = CHECKED * usize::try_from(share).unwrap() / 1000;
        // The tolerance covers the first claim and one turn of each priority.
        assert!(mine + 9 >= least, "priority {priority}: {mine} of {least}");
    }
}

/// A kind that needs half of the memory.
struct Heavy;

impl Job for Heavy {
    const KIND: &'static str = "heavy";
    type Args = u32;

    fn queue() -> &'static str {
        "main"
    }

    fn weight() -> Weight {
        Weight {
            cpu_millis: 10,
            memory_bytes: 512 << 20,
        }
    }
}

async fn jobs_that_do_not_fit_wait(TestQueue { subject, .. }: TestQueue) {
    let running = Arc::new(AtomicU32::new(0));
    let peak = Arc::new(AtomicU32::new(0));
    let now = Arc::clone(&running);
    let highest = Arc::clone(&peak);
    let heavy = move |_n: u32, _context: Context| {
        let now = Arc::clone(&now);
        let highest = Arc::clone(&highest);
        async move {
            highest.fetch_max(now.fetch_add(1, Ordering::SeqCst) + 1, Ordering::SeqCst);
            hold("a heavy job runs", Duration::from_millis(5)).await;
            now.fetch_sub(1, Ordering::SeqCst);
            Ok::<(), Failure>(())
        }
    };
    let ids = enqueue_all::<Heavy>(&subject, 0..20).await;
    let wide = WorkerConfig {
        concurrency: 16,
        ..config("one")
    };
    let worker = start(&subject, handlers::<Heavy>(heavy), wide);
    for id in ids {
        assert_eq!(becomes(&subject, id, State::Completed).await.attempt, 1);
    }
    worker.stop().await;
    assert_eq!(peak.load(Ordering::SeqCst), 2);
}
