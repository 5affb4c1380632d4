use stanchion_jobs::backend::Requeue;
use stanchion_jobs::{Args, Context, Failure, Job, Reason, State, WorkerConfig};
use stanchion_testkit::on_both_databases;

use super::bench::{
    Work, becomes, config, enqueue, enqueue_with, handlers, jobs, nothing, queue, row, start, works,
};
use crate::databases::TestQueue;

on_both_databases! {
    a_job_of_an_unknown_kind_waits_for_a_worker_that_knows_it
    a_parked_job_waits_for_a_worker_of_its_queue
    a_job_with_unreadable_arguments_can_be_requeued_with_others
}

/// A kind that the first worker does not know.
struct Rare;

impl Job for Rare {
    const KIND: &'static str = "rare";
    type Args = String;

    fn queue() -> &'static str {
        "main"
    }
}

async fn a_job_of_an_unknown_kind_waits_for_a_worker_that_knows_it(
    TestQueue { subject, .. }: TestQueue,
) {
    let first = works(&subject, nothing);
    let rare = jobs(&subject).enqueue::<Rare>(None, &String::new()).await;
    let rare = rare.unwrap().id();
    let parked = becomes(&subject, rare, State::Parked).await;
    let end = (parked.failures, parked.attempts[0].reason);
    assert_eq!(end, (0, Reason::UnknownKind));
    // Other jobs still run.
    let known = enqueue(&subject, "known").await;
    becomes(&subject, known, State::Completed).await;
    first.stop().await;
    let second = start(&subject, handlers::<Rare>(nothing), config("two"));
    let done = becomes(&subject, rare, State::Completed).await;
    assert_eq!(done.failures, 0);
    second.stop().await;
}

async fn a_parked_job_waits_for_a_worker_of_its_queue(TestQueue { subject, .. }: TestQueue) {
    let rare = |name| {
        enqueue_with(&subject, "rare", move |job| {
            job.kind = Rare::KIND.parse().unwrap();
            job.queue = queue(name);
        })
    };
    let id = rare("main").await;
    let other = rare("elsewhere").await;
    let config_elsewhere = WorkerConfig {
        queues: vec![queue("elsewhere")],
        ..config("two")
    };
    let first = [config("one"), config_elsewhere];
    let first = first.map(|config| start(&subject, handlers::<Work>(nothing), config));
    becomes(&subject, id, State::Parked).await;
    becomes(&subject, other, State::Parked).await;
    for worker in first {
        worker.stop().await;
    }
    // This worker knows the kind and works on one of the queues.
    let second = start(&subject, handlers::<Rare>(nothing), config("three"));
    becomes(&subject, id, State::Completed).await;
    second.stop().await;
    let other = row(&subject, other).await;
    assert_eq!((other.state, other.attempt), (State::Parked, 1));
}

/// An older version of [`Work`] with numbers as arguments.
struct OldWork;

impl Job for OldWork {
    const KIND: &'static str = Work::KIND;
    type Args = u32;

    fn queue() -> &'static str {
        "main"
    }
}

async fn a_job_with_unreadable_arguments_can_be_requeued_with_others(
    TestQueue { subject, .. }: TestQueue,
) {
    let worker = works(&subject, |what: String, _context: Context| async move {
        assert_eq!(what, "fixed");
        Ok::<(), Failure>(())
    });
    let old = jobs(&subject).enqueue::<OldWork>(None, &7).await.unwrap();
    let letter = becomes(&subject, old.id(), State::Dead).await;
    let end = (letter.attempt, letter.reason);
    assert_eq!(end, (1, Some(Reason::Arguments)));
    assert!(letter.message.unwrap().contains("expected a string"));
    let requeue = Requeue {
        ids: vec![old.id()],
        edit: Some(Args::of(&"fixed").unwrap()),
        dry_run: false,
    };
    let requeued = subject.backend.requeue(requeue).await.unwrap();
    assert_eq!(requeued.jobs, [old.id()]);
    becomes(&subject, old.id(), State::Completed).await;
    worker.stop().await;
}
