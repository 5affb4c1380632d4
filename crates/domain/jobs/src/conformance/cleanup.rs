use std::sync::Arc;

use super::enqueues::{scoped, unique};
use super::{LONG, Subject, assert_ended, dead, kind, queue, retry};
use crate::backend::{Changed, Filter, SkipReason};
use crate::cleanup::{Action, Selection};
use crate::jobs::{Jobs, MAX_BULK, MAX_PAGE};
use crate::model::{Enqueued, JobId, NewJob, Reason, RunAt, UniqueScope};
use crate::states::State;

impl Subject {
    /// Plans and applies one step. Also returns the start of the next one.
    pub(super) async fn step(
        &self,
        action: &Action,
        selection: &Selection,
        limit: u32,
    ) -> (Changed, Option<JobId>) {
        let jobs = Jobs::new(Arc::clone(&self.backend), self.ids.clone());
        let plan = jobs.plan(action, selection, limit).await.expect("a plan");
        let changed = jobs.apply(action, &plan.jobs, MAX_PAGE).await;
        let mut changed = changed.expect("a result");
        changed.left.extend(plan.left);
        (changed, plan.next)
    }

    /// Runs all steps, and returns the changed jobs of each.
    async fn steps(&self, action: Action, filter: Filter, limit: u32) -> Vec<Vec<JobId>> {
        let mut selection = by_filter(filter);
        let mut steps = Vec::new();
        while steps.is_empty() || selection.after.is_some() {
            assert!(steps.len() < 10, "the steps make no progress");
            let (changed, next) = self.step(&action, &selection, limit).await;
            steps.push(changed.jobs);
            selection.after = next;
        }
        steps
    }

    fn delayed(&self, args: &str) -> NewJob {
        NewJob {
            run_at: RunAt::After(LONG),
            ..self.work(args)
        }
    }
}

pub(super) fn by_id(ids: &[JobId]) -> Selection {
    Selection {
        ids: Some(ids.to_vec()),
        ..Selection::default()
    }
}

pub(super) fn by_filter(filter: Filter) -> Selection {
    Selection {
        filter,
        ..Selection::default()
    }
}

pub(super) async fn a_discarded_job_keeps_only_a_remembered_key(subject: Subject) {
    let remembered = || scoped(&subject, "a", UniqueScope::Remembered);
    let until_dead = || scoped(&subject, "b", UniqueScope::UnfinishedOrDead);
    let kept = subject.dead_letter(remembered(), Reason::Panic).await;
    let freed = subject.dead_letter(until_dead(), Reason::Error).await;
    let waiting = subject.enqueue_one("waiting").await;
    let before = subject.now().await;
    subject.wait_past(before).await;

    let all = by_id(&[waiting, freed, kept, kept]);
    let (changed, _) = subject.step(&Action::Discard, &all, 9).await;
    assert_eq!(changed.jobs, [kept, freed]);
    assert_eq!(changed.left, [(waiting, SkipReason::NoMatch)]);
    let job = subject.job(kept).await;
    assert_ended(&job, State::Cancelled, Reason::Panic);
    assert!(job.finished_at > Some(before), "its retention starts now");
    let depth = subject.backend.depth(9).await.expect("a result");
    assert_eq!((depth[0].dead, depth[0].backlog), (0, 1));
    let load = subject.backend.throughput(before, subject.now().await, 9);
    assert_eq!(load.await.expect("a result"), []);
    assert_eq!(subject.requeue(by_id(&[kept]), 9).await.jobs, []);
    let again = subject.backend.discard(vec![kept, waiting]).await;
    assert_eq!(again.expect("a result"), []);

    let jobs = vec![remembered(), until_dead()];
    let expected = [Enqueued::Duplicate { of: kept }, Enqueued::New(jobs[1].id)];
    let enqueued = subject.backend.enqueue(jobs).await;
    assert_eq!(enqueued.expect("a result"), expected);
}

pub(super) async fn unfinished_jobs_are_cancelled_in_steps(subject: Subject) {
    let letter = subject.dead_work("dead", Reason::Error).await;
    let running = subject.enqueue_one("running").await;
    subject.claim_one().await;
    let waiting = subject.enqueue_job(unique(&subject, "a")).await;
    let elsewhere = NewJob {
        queue: queue("elsewhere"),
        ..subject.work("elsewhere")
    };
    let elsewhere = subject.enqueue_job(elsewhere).await;
    let delayed = subject.enqueue_job(subject.delayed("later")).await;
    let filter = Filter {
        within: Some(vec![queue("main")]),
        ..Filter::default()
    };
    let steps = subject.steps(Action::Cancel, filter, 2).await;
    assert_eq!(steps, [vec![running, waiting], vec![delayed]]);
    let held = subject.job(running).await;
    assert_eq!((held.state, held.cancel_requested), (State::Running, true));
    for id in [waiting, delayed] {
        assert_ended(&subject.job(id).await, State::Cancelled, Reason::Cancelled);
    }
    assert_eq!(subject.state(letter).await, State::Dead);
    assert_eq!(subject.state(elsewhere).await, State::Waiting);
    let next = subject.enqueue_job(unique(&subject, "a")).await;
    assert_eq!(subject.state(next).await, State::Waiting, "the key is free");
}

pub(super) async fn steps_pass_jobs_that_stay_dead(subject: Subject) {
    let blocked = unique(&subject, "a");
    subject.dead_letter(blocked, Reason::Error).await;
    let dying = subject.dead_work("dying", Reason::Error).await;
    let last = subject.dead_work("last", Reason::Error).await;
    let holder = NewJob {
        run_at: RunAt::After(LONG),
        ..unique(&subject, "a")
    };
    subject.enqueue_job(holder).await;
    let mut selection = Selection::default();
    for expected in [None, Some(dying), Some(last)] {
        let (changed, next) = subject.step(&Action::Retry(None), &selection, 1).await;
        assert_eq!(changed.jobs, expected.into_iter().collect::<Vec<_>>());
        if expected.is_some() {
            subject.attempt(dead(Reason::Error)).await;
        }
        selection.after = next;
    }
    assert_eq!(selection.after, None);
}

pub(super) async fn a_filter_retries_only_waiting_jobs_that_have_failed(subject: Subject) {
    let failed = subject.enqueue_one("failed").await;
    subject.attempt(retry(LONG)).await;
    let delayed = subject.enqueue_job(subject.delayed("later")).await;
    let steps = subject.steps(Action::Retry(None), Filter::default(), 9);
    assert_eq!(steps.await, [[]], "the default is dead letters");
    let waiting = Filter {
        state: Some(State::Waiting),
        ..Filter::default()
    };
    let steps = subject.steps(Action::Retry(None), waiting, 9).await;
    assert_eq!(steps, [[failed]]);
    assert_eq!(subject.claim_one().await.fence.job, failed);
    assert!(subject.claim(9, LONG).await.is_empty());
    assert_eq!(subject.requeue(by_id(&[delayed]), 9).await.jobs, [delayed]);
    assert_eq!(subject.claim_one().await.fence.job, delayed);
}

pub(super) async fn a_step_examines_a_bounded_number_of_jobs(subject: Subject) {
    for _ in 0..2 {
        let others = (0..MAX_BULK).map(|_| subject.work("other"));
        subject.enqueue(others.collect()).await;
    }
    let rare = NewJob {
        kind: kind("rare"),
        ..subject.work("rare")
    };
    let filter = Filter {
        kind: Some(rare.kind.clone()),
        ..Filter::default()
    };
    let rare = subject.enqueue_job(rare).await;
    let steps = subject.steps(Action::Cancel, filter, 9).await;
    assert_eq!(steps, [vec![], vec![rare]]);
}
