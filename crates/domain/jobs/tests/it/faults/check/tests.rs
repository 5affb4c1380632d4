use stanchion_kernel::Uuid;

use super::*;

const JOB: JobId = JobId(Uuid::from_u128(1));

/// A job that failed once and then completed.
fn completed() -> History {
    let expected = Expected {
        plan: Plan::FailsOnce,
        acknowledged: true,
    };
    let job = Summary {
        id: JOB,
        state: State::Completed,
        reason: None,
        attempt: 2,
        failures: 1,
        max_attempts: 3,
        lost_leases: 0,
        max_lost_leases: 5,
        ended: vec![(1, Reason::Error)],
    };
    let effect = Effect {
        job: JOB,
        attempt: 2,
    };
    History {
        expected: BTreeMap::from([(JOB, expected)]),
        jobs: vec![job],
        effects: vec![effect],
    }
}

/// A poisonous job that is a dead letter.
fn dead() -> History {
    let mut history = completed();
    plan(&mut history, Plan::Panics);
    history.effects.clear();
    let job = &mut history.jobs[0];
    job.state = State::Dead;
    job.reason = Some(Reason::Panic);
    job.failures = 2;
    job.ended = vec![(1, Reason::Panic), (2, Reason::Panic)];
    history
}

fn plan(history: &mut History, plan: Plan) {
    history.expected.get_mut(&JOB).unwrap().plan = plan;
}

/// Returns the breaches after a change of a correct history.
fn after(mut history: History, change: impl FnOnce(&mut History)) -> Vec<Breach> {
    assert_eq!(history.breaches(), []);
    change(&mut history);
    let breaches = history.breaches().into_iter();
    breaches.map(|(_, breach)| breach).collect()
}

#[test]
fn lost_duplicated_and_unexpected_jobs_are_found() {
    let lost = after(dead(), |history| history.jobs.clear());
    assert_eq!(lost, [Breach::Lost]);
    let not_acknowledged = after(dead(), |history| {
        history.jobs.clear();
        history.expected.get_mut(&JOB).unwrap().acknowledged = false;
    });
    assert_eq!(not_acknowledged, []);
    let unexpected = after(dead(), |history| history.expected.clear());
    assert_eq!(unexpected, [Breach::Unexpected]);
    let duplicated = after(dead(), |history| history.jobs.push(history.jobs[0].clone()));
    assert_eq!(duplicated, [Breach::Duplicated]);
}

#[test]
fn missing_and_additional_effects_are_found() {
    let missing = after(completed(), |history| history.effects.clear());
    assert_eq!(missing, [Breach::NoEffect]);
    let repeated = after(completed(), |history| {
        history.effects.push(history.effects[0]);
    });
    assert_eq!(repeated, [Breach::Repeated(2)]);
    let old = after(completed(), |history| history.effects[0].attempt = 1);
    assert_eq!(old, [Breach::EffectOfOldAttempt]);
    let of_dead = after(dead(), |history| history.effects = completed().effects);
    assert_eq!(of_dead, [Breach::UnexpectedEffect]);
    let of_no_job = after(completed(), |history| {
        let job = JobId(Uuid::from_u128(2));
        history.effects.push(Effect { job, attempt: 1 });
    });
    assert_eq!(of_no_job, [Breach::UnexpectedEffect]);
}

#[test]
fn a_wrong_end_is_found() {
    let waiting = after(dead(), |history| history.jobs[0].state = State::Waiting);
    assert_eq!(waiting, [Breach::Unfinished(State::Waiting)]);
    let not_completed = after(dead(), |history| plan(history, Plan::Succeeds));
    let expected = Breach::NotCompleted(State::Dead, Some(Reason::Panic));
    assert_eq!(not_completed, [expected]);
    let not_dead = after(completed(), |history| plan(history, Plan::Aborts));
    assert_eq!(not_dead, [Breach::NotDead(State::Completed)]);
    let other = after(dead(), |history| {
        history.jobs[0].reason = Some(Reason::LostLease);
    });
    assert_eq!(other, [Breach::WrongReason(Some(Reason::LostLease))]);
}

#[test]
fn missing_and_additional_attempts_are_found() {
    let failures = after(dead(), |history| history.jobs[0].max_attempts = 1);
    assert_eq!(failures, [Breach::TooManyAttempts]);
    let leases = after(dead(), |history| history.jobs[0].lost_leases = 19);
    assert_eq!(leases, [Breach::TooManyAttempts]);
    let gap = after(dead(), |history| {
        history.jobs[0].ended[0] = (2, Reason::Panic);
    });
    assert_eq!(gap, [Breach::MissingAttempt]);
    let not_counted = after(dead(), |history| {
        history.jobs[0].ended[0] = (1, Reason::LostLease);
    });
    assert_eq!(not_counted, [Breach::MissingAttempt]);
}
