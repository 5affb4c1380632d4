//! Conformance suite for backends. Each case is named after a promise, and panics when the backend breaks it.

mod bursts;
mod calls;
mod history;
mod lender;
mod postpaid;
mod time;

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::Clock;

use crate::backend::{Backend, Lender};
use crate::{Check, Decision, Limit, Rate};

use lender::{ends, grants, returns, room};

pub use history::{Admission, Excess, History};

/// A boxed future without borrows.
pub type Boxed<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// A backend under test. It has not been used yet, and all its buckets are full.
#[derive(Clone)]
pub struct Subject {
    /// The backend.
    pub backend: Arc<dyn Backend>,
    /// The same buckets as seen by another server; the backend itself if it serves one process only.
    pub other: Arc<dyn Backend>,
    /// The backend after a restart: with empty buckets, or with all that it has stored.
    pub newborn: Arc<dyn Backend>,
    /// Lets time pass on the clock of the buckets.
    pub pass: Arc<dyn Fn(Duration) -> Boxed<()> + Send + Sync>,
    /// Wall clock of the buckets.
    pub clock: Clock,
    /// Consistency between servers.
    pub sharing: Sharing,
}

/// Consistency of a bucket between servers.
#[derive(Clone)]
pub enum Sharing {
    /// Every server sees the current state.
    Exact,
    /// Servers receive the admissions of others with a delay. Until then, each server can admit up to the burst.
    Late {
        /// Number of servers.
        servers: u64,
        /// Waits until all servers know the tokens that were admitted before.
        synchronize: Arc<dyn Fn() -> Boxed<()> + Send + Sync>,
    },
}

impl Subject {
    /// Waits until earlier calls have taken effect on all servers.
    async fn synchronize(&self) {
        match &self.sharing {
            Sharing::Exact => {}
            Sharing::Late { synchronize, .. } => synchronize().await,
        }
    }
}

impl fmt::Debug for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Subject")
            .field("backend", &self.backend)
            .finish_non_exhaustive()
    }
}

/// A lender under test, in the same state as a [`Subject`].
#[derive(Clone)]
pub struct LenderSubject {
    /// The lender.
    pub lender: Arc<dyn Lender>,
    /// Lets time pass on the clock of the buckets, and only slightly more than requested.
    pub pass: Arc<dyn Fn(Duration) -> Boxed<()> + Send + Sync>,
}

impl fmt::Debug for LenderSubject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LenderSubject")
            .field("lender", &self.lender)
            .finish_non_exhaustive()
    }
}

/// A test case for a [`Subject`] or a [`LenderSubject`].
pub struct Case<S> {
    /// Name, which states the promise.
    pub name: &'static str,
    /// Tests a subject. Panics when the promise is broken.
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
/// When a promise is broken.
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

/// A limit with one token per minute, which is too slow to matter in a case.
fn slow(name: &str, burst: u64) -> Limit {
    Limit::new(name, Rate::new(1, Duration::from_mins(1)), burst).expect("a limit")
}

/// Takes single tokens until one is denied, or until more than the burst was admitted. Returns their number.
async fn drain(backend: &dyn Backend, limit: &Limit, key: &str) -> u64 {
    let mut given = 0;
    while given <= limit.burst() && check(backend, limit, key, 1).await.allowed {
        given += 1;
    }
    given
}

async fn check(backend: &dyn Backend, limit: &Limit, key: &str, cost: u64) -> Decision {
    let check = Check::new(limit, key, cost).expect("a check");
    let asked = backend.check(&[check]).await.expect("a result");
    assert_eq!(asked.len(), 1, "a decision for each check");
    asked[0]
}
