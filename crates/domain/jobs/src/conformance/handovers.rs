use super::{LONG, Subject, ids, queue};
use crate::backend::CompletionReport;
use crate::model::{Claimed, JobId, JobResult, MAX_RESULT_BYTES, Outcome};
use crate::states::State;

fn report(job: &Claimed) -> CompletionReport {
    CompletionReport {
        fence: job.fence,
        result: None,
        within: None,
    }
}

impl Subject {
    /// Returns the number of completed jobs, and the claimed ones.
    async fn hand_over(&self, reports: Vec<CompletionReport>) -> (usize, Option<Vec<JobId>>) {
        let next = Some((self.request(1, LONG), &[][..]));
        let done = self.backend.try_complete(reports, next).await;
        let (attempts, batch) = done.expect("a result");
        (attempts.len(), batch.map(|batch| ids(&batch.jobs)))
    }
}

pub(super) async fn only_new_completions_claim_the_next_jobs(subject: Subject) {
    let jobs = subject.enqueue_many(4).await;
    let held = subject.claim(2, LONG).await;
    let foreign = CompletionReport {
        within: Some([queue("other")].into()),
        ..report(&held[0])
    };
    assert_eq!(subject.hand_over(vec![foreign]).await, (0, None));
    let first = subject.hand_over(vec![report(&held[0])]).await;
    assert_eq!(first, (1, Some(vec![jobs[2]])));
    let partly_repeated = held.iter().map(report).collect();
    assert_eq!(subject.hand_over(partly_repeated).await, (1, None));
    assert_eq!(subject.state(jobs[1]).await, State::Completed);
    assert_eq!(subject.state(jobs[3]).await, State::Waiting);
}

pub(super) async fn a_result_can_be_large_or_dropped(subject: Subject) {
    let large = JobResult::of(&"x".repeat(MAX_RESULT_BYTES - 2)).expect("a result");
    for (result, stored) in [
        (large.clone(), Some(large)),
        (JobResult::dropped("why"), None),
    ] {
        let jobs = subject.enqueue_many(2).await;
        let outcome = Outcome::Completed(Some(result.clone()));
        subject.attempt(outcome).await;
        let report = CompletionReport {
            result: Some(result),
            ..report(&subject.claim_one().await)
        };
        assert_eq!(subject.hand_over(vec![report]).await.0, 1);
        for id in jobs {
            let job = subject.job(id).await;
            assert_eq!(job.is_result_dropped(), stored.is_none());
            assert_eq!(job.result, stored);
        }
    }
}
