//! Faulty queues. The conformance suite must reject each fault with the named case.

pub(crate) mod wrong;

use futures_util::FutureExt as _;
use stanchion_jobs::conformance::{self, Subject};

use crate::databases;
use wrong::{Broken, Wrong};

/// Whether a conformance case fails if both servers have this fault.
async fn rejects(correct: Subject, wrong: Wrong, name: &str) -> bool {
    let broken = |inner| Broken::new(inner, &correct.store, wrong);
    let (backend, other) = (broken(&correct.backend), broken(&correct.other));
    let case = conformance::run(name, Subject::new(correct.store.clone(), backend, other));
    std::panic::AssertUnwindSafe(case)
        .catch_unwind()
        .await
        .is_err()
}

macro_rules! rejected {
    ($($(#[$mark:meta])? $test:ident: $database:ident $wrong:ident by $case:ident,)*) => {
        $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
        $(#[$mark])?
        async fn $test() {
            let (correct, _database) = databases::$database().await;
            let case = stringify!($case);
            assert!(rejects(correct, Wrong::$wrong, case).await, "{:?} was not found", Wrong::$wrong);
        })*
    };
}

rejected! {
    a_completion_without_a_fence: sqlite CompletesWithoutFence by an_expired_fence_changes_nothing,
    #[ignore = "needs PostgreSQL"]
    a_completion_without_a_fence_on_postgres: postgres CompletesWithoutFence by an_expired_fence_changes_nothing,
    a_rescue_of_a_completed_job: sqlite RescuesCompleted by a_completed_job_is_never_reopened,
    #[ignore = "needs PostgreSQL"]
    an_acknowledgement_before_the_effect_on_postgres:
        postgres AcknowledgesBeforeTheEffect by an_effect_and_the_completion_are_atomic,
    a_retry_with_the_same_attempt_number: sqlite ForgetsAttempts by attempt_numbers_only_increase,
    #[ignore = "needs PostgreSQL"]
    a_dead_letter_outside_the_transaction_on_postgres: postgres LosesDeadLetters by a_job_is_dead_only_if_its_transaction_commits,
    #[ignore = "needs PostgreSQL"]
    a_hold_without_a_check_on_postgres: postgres HoldsNothing by an_expired_fence_cannot_be_held,
    #[ignore = "needs PostgreSQL"]
    a_hold_without_a_lock_on_postgres: postgres HoldsWithoutLock by a_held_job_is_not_rescued,
    a_shutdown_that_counts_as_a_failure: sqlite ChargesShutdowns by a_snooze_and_a_shutdown_are_no_failures,
    unlimited_lost_leases: sqlite NeverGivesUp by a_job_that_loses_too_many_leases_is_dead,
    a_quarantine_of_other_jobs:
        sqlite QuarantinesOthers by lone_crashes_quarantine_an_input_and_no_other,
    a_suspected_input_beside_other_jobs: sqlite ClaimsSuspected by a_suspected_input_runs_alone_and_is_cleared,
    a_tick_on_each_server: sqlite FiresTwice by a_tick_is_fired_once_by_two_servers,
    #[ignore = "needs PostgreSQL"]
    an_own_transaction_instead_of_the_callers_on_postgres:
        postgres OwnTransaction by a_job_is_enqueued_only_if_its_transaction_commits,
    a_job_without_its_unique_key:
        sqlite ForgetsUniqueness by a_unique_job_is_enqueued_once_by_two_servers,
    a_claim_beyond_its_quotas: sqlite IgnoresQuotas by quotas_limit_each_queue_and_priority,
    a_cancellation_without_a_notification: sqlite HidesCancellations by the_holder_of_a_job_is_notified_of_its_cancellation,
    a_dry_run_with_effects: sqlite NeverDry by a_dry_run_changes_nothing,
    a_claim_that_starts_everything: sqlite StartsEverything by only_inputs_of_started_jobs_are_suspected,
    #[ignore = "needs PostgreSQL"]
    a_suspected_job_that_its_claim_starts_on_postgres:
        postgres StartsSuspected by a_suspected_job_that_never_started_is_not_quarantined,
    a_count_without_cancelled_jobs: sqlite ForgetsCancelled by ended_jobs_are_counted_once_by_queue,
    a_wrong_number_of_held_jobs: sqlite HidesHolders by holders_are_listed_with_the_number_of_their_jobs,
    an_unparked_job_of_another_queue:
        sqlite UnparksElsewhere by a_parked_job_waits_for_a_worker_of_its_queue,
}
