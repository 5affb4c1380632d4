//! Promises of a worker, on both databases.

pub(crate) mod alone;
mod attempts;
pub(crate) mod bench;
mod bisection;
mod cancels;
mod clocks;
mod effects;
pub(crate) mod faults;
mod leases;
mod limits;
mod maintenance_on_postgres;
mod parked;
mod remote;
mod schedules;
mod shares;
mod shutdown;

/// Runs cases, each an `async fn(Subject)`, on both databases.
macro_rules! on_both {
    ($($module:ident :: $case:ident),* $(,)?) => {
        mod on_sqlite {
            $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            async fn $case() {
                let (subject, _directory) = crate::databases::sqlite().await;
                super::$module::$case(subject).await;
            })*
        }

        mod on_postgres {
            $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            #[ignore = "needs PostgreSQL"]
            async fn $case() {
                let (subject, _database) = crate::databases::postgres().await;
                super::$module::$case(subject).await;
            })*
        }
    };
}

on_both! {
    attempts::each_job_runs_once,
    attempts::a_failing_job_is_retried_and_becomes_a_dead_letter,
    attempts::a_panic_does_not_affect_other_jobs,
    attempts::a_panic_while_reading_arguments_does_not_affect_other_jobs,
    attempts::a_panic_outside_of_the_handler_costs_a_lease_only,
    attempts::a_handler_that_panics_when_it_is_dropped_has_timed_out,
    attempts::a_handler_that_hangs_times_out,
    attempts::a_snooze_is_no_failure,
    attempts::a_handler_chooses_the_delay_of_its_retry,
    attempts::a_permanent_failure_is_not_retried,
    attempts::a_unique_job_runs_once,
    parked::a_job_of_an_unknown_kind_waits_for_a_worker_that_knows_it,
    parked::a_parked_job_waits_for_a_worker_of_its_queue,
    parked::a_job_with_unreadable_arguments_can_be_requeued_with_others,
    cancels::a_running_job_is_asked_to_stop,
    cancels::a_handler_that_does_not_stop_is_dropped,
    cancels::a_cancelled_waiting_job_never_starts,
    cancels::progress_is_visible_while_the_job_runs,
    shutdown::a_stopping_worker_lets_its_jobs_end,
    shutdown::a_stopping_worker_returns_jobs_without_a_failure,
    shutdown::the_jobs_of_a_vanished_worker_return_to_the_queue,
    leases::a_lease_is_kept_while_all_async_threads_are_blocked,
    leases::a_worker_that_lost_its_lease_changes_nothing,
    leases::no_lease_is_lost_while_the_database_is_blocked,
    effects::an_effect_and_its_completion_are_one,
    faults::a_result_is_stored_after_an_outage,
    faults::a_rejected_result_does_not_affect_others,
    faults::a_suspected_job_starts_after_the_result_of_the_one_before_is_stored,
    faults::a_worker_continues_after_failed_claims,
    remote::concurrent_reports_share_their_commits,
    remote::a_rejected_report_does_not_affect_others,
    remote::a_new_server_waits_a_whole_lease_for_heartbeats,
    remote::a_stopping_server_ends_no_leases,
    remote::a_heartbeat_keeps_the_duration_of_its_lease,
    remote::a_worker_without_kinds_gets_suspected_and_parked_jobs,
    remote::a_parked_job_of_a_known_kind_keeps_its_place,
    remote::only_the_first_completion_within_reach_counts,
    remote::a_completion_frees_the_unique_key_and_clears_the_input,
    bisection::a_crashing_job_is_the_only_dead_letter_of_ten_slots,
    bisection::a_healthy_job_survives_workers_that_are_killed,
    bisection::suspects_run_in_halves_and_keep_their_priority,
    bisection::a_suspect_reserves_one_worker_in_all_queues_for_a_while,
    bisection::leases_that_expire_one_by_one_are_one_group,
    alone::a_worker_runs_half_as_many_jobs_beside_suspects,
    alone::repeated_crashes_quarantine_an_input_and_no_other,
    alone::a_suspected_job_that_another_worker_takes_blocks_no_claims,
    limits::a_tenant_with_many_jobs_leaves_the_workers_to_the_others,
    limits::a_worker_admits_a_delayed_job,
    limits::a_worker_wakes_for_each_token,
    limits::waiting_requests_wake_for_each_token,
    schedules::two_workers_run_a_schedule_once,
    shares::every_priority_gets_its_share_of_the_completions,
    shares::jobs_that_do_not_fit_wait,
}
