//! Conformance suite for backends. Each case is named after a guarantee, and panics if the backend
//! breaks it.

mod bursts;
mod calls;
mod history;
mod lender;
mod postpaid;
mod subject;
mod time;

use std::fmt;

use lender::{ends, grants, returns, room};

pub use history::{Admission, Excess, History};
pub use subject::{Boxed, LenderSubject, Sharing, Subject};

/// A test case for a [`Subject`] or a [`LenderSubject`].
pub struct Case<S> {
    /// Name, which states the guarantee under test.
    pub name: &'static str,
    /// Tests a subject. Panics if the guarantee is broken.
    pub examine: fn(S) -> Boxed<()>,
}

impl<S> fmt::Debug for Case<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

/// Runs all cases, each with a new subject.
///
/// # Panics
/// If a guarantee is broken.
pub async fn examine<S>(cases: &[Case<S>], subject: impl AsyncFn() -> S) {
    for case in cases {
        eprintln!("{}", case.name);
        (case.examine)(subject().await).await;
    }
}

macro_rules! cases {
    ($($module:ident :: $name:ident),* $(,)?) => {
        &[$(Case {
            name: stringify!($name),
            examine: |subject| Box::pin($module::$name(subject)),
        }),*]
    };
}

/// All cases for backends.
pub const CASES: &[Case<Subject>] = cases![
    bursts::a_bucket_gives_its_burst_and_no_more,
    bursts::keys_and_limits_have_buckets_of_their_own,
    bursts::concurrent_calls_on_two_servers_get_no_more_than_the_burst,
    bursts::a_restart_does_not_grant_the_burst_again,
    bursts::a_limit_that_starts_full_admits_its_burst_at_once,
    bursts::refunded_tokens_are_available_up_to_the_burst,
    calls::a_cost_of_zero_takes_nothing,
    calls::several_limits_take_all_tokens_or_none,
    calls::a_call_with_a_duplicate_bucket_is_rejected,
    calls::a_changed_limit_keeps_the_tokens_that_fit,
    postpaid::a_postpaid_cost_is_taken_below_zero,
    postpaid::a_debt_is_bounded,
    postpaid::a_refund_pays_a_debt_and_a_reset_fills_the_bucket,
    postpaid::a_cost_with_an_id_is_applied_once,
    time::tokens_come_back_at_the_rate,
    time::a_call_after_retry_after_is_allowed,
    time::retry_after_holds_for_a_changed_limit_a_debt_and_a_higher_cost,
    time::a_change_applies_from_its_moment,
];

/// All cases for lenders, which must also pass [`CASES`].
pub const LENDER_CASES: &[Case<LenderSubject>] = cases![
    grants::lent_tokens_are_not_in_the_bucket,
    grants::a_lease_is_granted_completely_or_not_at_all,
    grants::a_repeated_request_gets_the_same_lease,
    grants::concurrent_holders_get_no_more_than_the_burst,
    grants::leases_beyond_the_bound_are_refused,
    grants::a_request_out_of_bounds_is_refused,
    room::a_bucket_does_not_fill_in_place_of_lent_tokens,
    room::a_refund_does_not_replace_lent_tokens,
    room::a_changed_limit_still_counts_lent_tokens,
    room::a_call_after_the_end_of_a_lease_is_allowed,
    ends::an_expired_lease_is_never_credited,
    ends::a_lease_is_active_for_its_whole_lifetime,
    ends::a_bucket_gets_nothing_for_the_time_before_a_lease_ended,
    returns::a_settlement_counts_once,
    returns::no_more_tokens_return_than_were_lent,
    returns::a_lease_of_another_epoch_is_not_credited,
    returns::a_request_settles_before_it_lends,
];
