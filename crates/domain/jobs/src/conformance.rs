//! The conformance suite of the queue: one case for each promise that every database must keep.

mod cancels;
mod claims;
mod cleanup;
mod concurrency;
mod dead_letters;
mod dependencies;
mod enqueues;
mod handovers;
mod lists;
mod poison;
mod rates;
mod rescues;
mod schedules;
mod settlements;
mod transactions;

use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::{Clock, Entropy, Ids, Timestamp};
use stanchion_store::Store;

use crate::backend::{
    Claim, Heartbeat, Holder, JobStore, LeaseStatus, Quota, RescueRules, Rescued, Verdict,
};
use crate::model::{
    Args, Claimed, Fence, InputHash, JobId, JobRow, Kind, LeaseId, NewJob, Outcome, Priority,
    QueueName, Reason, Settlement, Worker,
};
use crate::states::State;

/// The queue under test on two servers with one database. It is empty.
#[derive(Clone, Debug)]
pub struct Subject {
    /// The store of the first server.
    pub store: Store,
    /// The first server.
    pub backend: Arc<dyn JobStore>,
    /// The second server.
    pub other: Arc<dyn JobStore>,
    /// Generator of ids.
    pub ids: Ids,
}

/// Calls `$callback!` with the list of all cases. This is the only place that lists them.
///
/// Tokens after the name of the callback come first in its input, for example
/// `conformance_cases!(define_tests open;)`.
#[macro_export]
macro_rules! conformance_cases {
    ($callback:ident $($arguments:tt)*) => {
        $callback! {
            $($arguments)*
            enqueues::a_job_is_read_as_it_was_enqueued,
            enqueues::a_unique_job_is_enqueued_once_by_two_servers,
            enqueues::a_unique_key_prevents_duplicates_within_its_scope,
            enqueues::the_first_of_two_jobs_with_a_unique_key_is_enqueued,
            enqueues::a_duplicate_can_expedite_its_own_unstarted_job,
            claims::every_job_is_claimed_once_by_two_servers,
            claims::jobs_are_claimed_in_the_order_in_which_they_are_due,
            claims::quotas_limit_each_queue_and_priority,
            claims::quotas_are_filled_in_order_up_to_the_limit,
            claims::a_delayed_job_is_claimed_when_it_is_due,
            claims::a_job_of_a_slow_transaction_is_claimed,
            claims::a_returned_job_is_claimed_again,
            settlements::a_completed_job_is_in_the_history,
            settlements::an_expired_fence_changes_nothing,
            settlements::a_completed_job_is_never_reopened,
            settlements::a_failed_job_is_counted_and_retried_later,
            settlements::attempt_numbers_only_increase,
            settlements::a_snooze_and_a_shutdown_are_no_failures,
            settlements::the_last_attempts_are_recorded,
            settlements::each_settlement_of_a_batch_needs_a_valid_fence,
            settlements::a_parked_job_waits_for_a_worker_that_knows_its_kind,
            settlements::a_parked_job_waits_for_a_worker_of_its_queue,
            transactions::a_job_is_enqueued_only_if_its_transaction_commits,
            transactions::only_a_commit_with_jobs_wakes_workers,
            transactions::an_effect_and_the_completion_are_atomic,
            transactions::a_job_is_dead_only_if_its_transaction_commits,
            transactions::a_held_job_is_not_rescued,
            transactions::an_expired_fence_cannot_be_held,
            rescues::an_expired_lease_is_rescued_once_and_is_no_failure,
            rescues::a_renewed_lease_is_not_rescued,
            rescues::a_job_that_loses_too_many_leases_is_dead,
            rescues::a_rescue_is_limited,
            rescues::an_expired_lease_is_valid_until_it_is_rescued,
            rescues::a_prolonged_lease_is_not_rescued,
            rescues::a_slow_rescue_changes_nothing,
            rescues::a_rescue_ends_only_leases_in_its_scope,
            poison::a_job_without_named_content_shares_no_quarantine,
            poison::a_quarantine_ends_after_its_retention,
            poison::only_inputs_of_started_jobs_are_suspected,
            poison::a_suspected_input_runs_alone_and_is_cleared,
            poison::a_suspected_input_is_cleared_by_any_end_without_a_crash,
            poison::lone_crashes_quarantine_an_input_and_no_other,
            poison::a_suspected_job_that_never_started_is_not_quarantined,
            poison::one_crash_of_two_jobs_with_the_same_input_counts_once,
            poison::a_reported_crash_makes_the_input_suspected,
            poison::poison_is_a_crash_only_if_the_attempt_had_started,
            poison::new_jobs_with_a_suspected_input_are_set_aside,
            poison::due_jobs_with_suspected_inputs_are_reported,
            cancels::a_waiting_job_is_cancelled_at_once,
            cancels::the_holder_of_a_job_is_notified_of_its_cancellation,
            cancels::a_cancelled_job_of_a_dead_worker_is_not_requeued,
            cancels::a_job_that_fails_after_its_cancellation_is_cancelled,
            cancels::only_the_holder_reports_progress,
            dead_letters::dead_letters_are_requeued_by_filter_within_a_limit,
            dead_letters::a_requeued_job_has_its_attempts_and_new_arguments,
            dead_letters::a_dry_run_changes_nothing,
            dead_letters::only_dead_letters_appear_in_the_feed,
            dead_letters::a_dead_letter_with_a_taken_unique_key_is_skipped,
            dead_letters::requeued_poison_runs_alone,
            dead_letters::old_history_is_deleted_in_limited_batches,
            cleanup::a_discarded_job_keeps_only_a_remembered_key,
            cleanup::unfinished_jobs_are_cancelled_in_steps,
            cleanup::steps_pass_jobs_that_stay_dead,
            cleanup::a_filter_retries_only_waiting_jobs_that_have_failed,
            cleanup::a_step_examines_a_bounded_number_of_jobs,
            lists::pages_contain_every_job_once,
            lists::filters_are_exact,
            lists::retrying_jobs_are_counted_separately_and_can_run_now,
            lists::a_wait_does_not_include_earlier_attempts,
            lists::the_depth_counts_waiting_running_and_parked_jobs,
            lists::recent_jobs_have_their_times,
            lists::ended_jobs_are_counted_once_by_queue,
            lists::holders_are_listed_with_the_number_of_their_jobs,
            concurrency::the_end_of_a_job_admits_the_next_of_its_key,
            concurrency::a_job_keeps_its_slot_until_it_has_ended,
            concurrency::neither_a_priority_nor_a_retry_skips_the_wait_list,
            concurrency::the_limit_of_the_oldest_job_counts,
            concurrency::a_delayed_job_asks_for_its_slot_when_it_is_due,
            concurrency::slots_change_only_if_their_transaction_commits,
            concurrency::blocked_jobs_are_counted_and_listed_apart,
            concurrency::a_wait_list_is_counted_where_no_other_job_waits,
            concurrency::a_stuck_key_is_found_among_more_keys_than_are_counted,
            concurrency::many_requests_for_one_key_do_not_delay_another,
            concurrency::racing_servers_keep_the_limit_and_leave_no_job_blocked,
            concurrency::thousands_of_keys_are_admitted,
            dependencies::a_job_starts_after_all_that_it_waits_for,
            dependencies::a_dead_letter_blocks_until_it_is_retried,
            dependencies::an_end_without_a_completion_cancels_all_later_jobs,
            dependencies::a_dependent_job_is_on_no_wait_list,
            dependencies::a_completed_job_is_kept_while_another_waits_for_it,
            dependencies::many_dependent_jobs_are_unblocked_in_steps,
            dependencies::a_completion_during_the_enqueue_strands_no_job,
            dependencies::a_check_during_a_completion_postpones_no_job,
            dependencies::only_jobs_that_ask_for_it_announce_their_end,
            handovers::only_new_completions_claim_the_next_jobs,
            handovers::a_result_can_be_large_or_dropped,
            rates::servers_share_the_tokens_of_a_queue,
            rates::a_token_is_there_when_the_claim_said,
            rates::retries_and_suspects_pay_too,
            rates::a_job_that_is_set_aside_pays_only_when_it_is_claimed,
            rates::a_rate_covers_all_priorities_and_no_other_queue,
            rates::a_changed_rate_keeps_the_used_tokens,
            rates::the_number_of_rates_is_bounded,
            schedules::a_tick_is_fired_once_by_two_servers,
            schedules::a_schedule_replaces_only_the_definition_that_was_read,
            schedules::a_tick_before_the_last_one_is_not_fired,
            schedules::a_schedule_that_is_ahead_of_the_clock_starts_again,
            schedules::stored_schedules_are_bounded_and_belong_to_their_producer,
        }
    };
}

macro_rules! define_run {
    ($($module:ident :: $case:ident),* $(,)?) => {
        /// Runs the case `name` on an empty queue.
        ///
        /// # Panics
        /// If the queue breaks the promise that the case is named after, or if there is no such
        /// case.
        pub async fn run(name: &str, subject: Subject) {
            match name {
                $(stringify!($case) => Box::pin($module::$case(subject)).await,)*
                _ => panic!("unknown conformance case `{name}`"),
            }
        }
    };
}

conformance_cases!(define_run);

/// Lease that does not expire during a test.
const LONG: Duration = Duration::from_mins(10);
/// Lease that expires at once.
const SHORT: Duration = Duration::from_micros(1);

impl Subject {
    /// Creates a subject from the same queue on two servers.
    #[must_use]
    pub fn new(store: Store, backend: Arc<dyn JobStore>, other: Arc<dyn JobStore>) -> Self {
        let ids = Ids::new(Clock::system(), Entropy::system());
        Self {
            store,
            backend,
            other,
            ids,
        }
    }

    fn id(&self) -> JobId {
        JobId(self.ids.next())
    }

    /// Creates a job of kind `work` in queue `main`. Its arguments name its input.
    fn work(&self, args: &str) -> NewJob {
        let args = Args::of(&args).expect("arguments");
        NewJob {
            input: InputHash::of(&kind("work"), &args),
            ..NewJob::new(self.id(), kind("work"), queue("main"), args)
        }
    }

    async fn enqueue(&self, jobs: Vec<NewJob>) {
        let wanted = jobs.len();
        let enqueued = self.backend.enqueue(jobs).await.expect("enqueued");
        assert_eq!(enqueued.len(), wanted);
    }

    async fn enqueue_job(&self, job: NewJob) -> JobId {
        let id = job.id;
        self.enqueue(vec![job]).await;
        id
    }

    /// Enqueues one job of kind `work` and returns its id.
    async fn enqueue_one(&self, args: &str) -> JobId {
        self.enqueue_job(self.work(args)).await
    }

    /// Enqueues jobs with different inputs, one after the other.
    async fn enqueue_many(&self, jobs: u32) -> Vec<JobId> {
        let mut ids = Vec::new();
        for n in 0..jobs {
            ids.push(self.enqueue_one(&format!("job {n}")).await);
        }
        ids
    }

    /// Enqueues a job that tolerates only one expired lease.
    async fn enqueue_fragile(&self, mut job: NewJob) -> JobId {
        job.policy.max_lost_leases = 1;
        self.enqueue_job(job).await
    }

    fn holder(&self, lease_for: Duration) -> Holder {
        Holder {
            worker: Worker::new("tester").expect("a name"),
            lease: LeaseId(self.ids.next()),
            lease_for,
        }
    }

    /// Creates a request for jobs of the queue `main` with normal priority. They start at once.
    fn request(&self, jobs: u32, lease_for: Duration) -> Claim {
        Claim {
            holder: self.holder(lease_for),
            quotas: vec![Quota {
                queue: queue("main"),
                priority: Priority::NORMAL,
                jobs,
            }],
            max_jobs: jobs,
            starts: true,
        }
    }

    async fn claim(&self, jobs: u32, lease_for: Duration) -> Vec<Claimed> {
        let request = self.request(jobs, lease_for);
        self.backend.claim(request).await.expect("claimed")
    }

    /// Claims one job with a long lease.
    async fn claim_one(&self) -> Claimed {
        self.claim_for(LONG).await
    }

    async fn claim_for(&self, lease_for: Duration) -> Claimed {
        // A claim can skip a job that was locked or committed late. A later one finds it.
        for _ in 0..10_000 {
            if let Some(claimed) = self.claim(1, lease_for).await.pop() {
                return claimed;
            }
            tokio::task::yield_now().await;
        }
        panic!("nothing to claim");
    }

    async fn claim_suspected(&self, lease_for: Duration) -> Option<Claimed> {
        let mut holder = self.holder(lease_for);
        // A new worker has room for every suspect.
        holder.worker = Worker::new(&holder.lease.0.to_string()).expect("a name");
        let claimed = self
            .backend
            .claim_suspected(vec![queue("main")], holder)
            .await;
        claimed.expect("a result")
    }

    /// Claims a suspected job that must exist.
    async fn suspected(&self, lease_for: Duration) -> Claimed {
        let claimed = self.claim_suspected(lease_for).await;
        claimed.expect("a suspected job")
    }

    /// Marks a claimed job as started.
    async fn start(&self, claimed: &Claimed) {
        let verdicts = self.backend.start(vec![claimed.fence]).await;
        assert_eq!(verdicts.expect("a result"), [Verdict::Held]);
    }

    async fn settle(&self, fence: Fence, outcome: Outcome) -> Verdict {
        let settlement = Settlement { fence, outcome };
        let verdicts = self.backend.settle(vec![settlement]).await;
        verdicts.expect("a result")[0]
    }

    /// Settles a job with a valid fence.
    async fn end(&self, fence: Fence, outcome: Outcome) {
        assert_eq!(self.settle(fence, outcome).await, Verdict::Held);
    }

    /// Claims the next job and ends its attempt.
    async fn attempt(&self, outcome: Outcome) -> Claimed {
        let claimed = self.claim_one().await;
        self.end(claimed.fence, outcome).await;
        claimed
    }

    /// Claims the next job and waits until its lease has expired.
    async fn claim_expired(&self) -> Claimed {
        let claimed = self.claim_for(SHORT).await;
        self.wait_for_expiry(&claimed).await;
        claimed
    }

    /// Simulates the death of a process: the leases expire and are rescued.
    async fn crash(&self, claimed: &[Claimed]) {
        for one in claimed {
            self.wait_for_expiry(one).await;
        }
        assert_eq!(self.rescue().await.len(), claimed.len());
    }

    /// Lets a process die on the next job.
    async fn crash_next(&self) {
        self.crash(&[self.claim_for(SHORT).await]).await;
    }

    async fn renew(&self, fence: Fence, lease: Duration) -> LeaseStatus {
        let progress = None;
        let renew = self
            .backend
            .renew(vec![Heartbeat { fence, progress }], lease);
        renew.await.expect("a result")[0]
    }

    async fn now(&self) -> Timestamp {
        self.backend.now().await.expect("a clock")
    }

    async fn rescue(&self) -> Vec<Rescued> {
        let rescued = self.backend.rescue(RescueRules::default(), 100).await;
        rescued.expect("a result")
    }

    async fn job(&self, id: JobId) -> JobRow {
        let job = self.backend.job(id).await.expect("a result");
        job.expect("a job")
    }

    async fn state(&self, id: JobId) -> State {
        self.job(id).await.state
    }

    /// Waits until the lease of a job has expired by the database's clock.
    async fn wait_for_expiry(&self, claimed: &Claimed) {
        let until = self.job(claimed.fence.job).await.leased_until;
        self.wait_past(until.expect("a lease")).await;
    }

    /// Waits until the database's clock is past a time.
    async fn wait_past(&self, at: Timestamp) {
        for _ in 0..1_000_000 {
            if self.now().await > at {
                return;
            }
            tokio::task::yield_now().await;
        }
        panic!("the database's clock stands still");
    }

    /// Enqueues a job, makes it a dead letter and returns its id.
    async fn dead_letter(&self, job: NewJob, reason: Reason) -> JobId {
        let id = self.enqueue_job(job).await;
        assert_eq!(self.attempt(dead(reason)).await.fence.job, id);
        id
    }

    async fn dead_work(&self, args: &str, reason: Reason) -> JobId {
        self.dead_letter(self.work(args), reason).await
    }
}

fn queue(name: &str) -> QueueName {
    QueueName::new(name).expect("a name")
}

fn kind(name: &str) -> Kind {
    Kind::new(name).expect("a name")
}

fn priority(level: u8) -> Priority {
    Priority::new(level).expect("a priority")
}

fn retry(after: Duration) -> Outcome {
    Outcome::Retry {
        after,
        reason: Reason::Error,
        message: "it broke".to_owned(),
    }
}

fn dead(reason: Reason) -> Outcome {
    Outcome::Dead {
        reason,
        message: "for good".to_owned(),
    }
}

fn ids(claimed: &[Claimed]) -> Vec<JobId> {
    claimed.iter().map(|one| one.fence.job).collect()
}

#[track_caller]
fn assert_ended(job: &JobRow, state: State, reason: Reason) {
    assert_eq!((job.state, job.reason), (state, Some(reason)));
}
