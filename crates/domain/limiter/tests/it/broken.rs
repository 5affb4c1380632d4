//! Wrong backends, each of which must fail a named case of the conformance suite.

mod backends;
mod lenders;

use std::panic::AssertUnwindSafe;
use std::time::Duration;

use futures_util::FutureExt as _;
use stanchion_limiter::conformance::Case;

/// Attempts for an error that depends on the order of concurrent calls.
const ATTEMPTS: usize = 20;

/// Whether a case rejects a wrong subject.
async fn rejects<S>(cases: &[Case<S>], name: &str, subject: impl Fn() -> S) -> bool {
    let case = cases.iter().find(|case| case.name == name);
    let case = case.expect("a case");
    for _ in 0..ATTEMPTS {
        let examined = AssertUnwindSafe((case.examine)(subject())).catch_unwind();
        let examined = tokio::time::timeout(Duration::from_secs(30), examined);
        if examined.await.is_ok_and(|examined| examined.is_err()) {
            return true;
        }
    }
    false
}

/// Defines a test for each wrong subject, with the case that must reject it.
macro_rules! rejected {
    ($cases:ident, $subject:ident: $($test:ident: $wrong:ident by $case:ident,)*) => {
        $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
        async fn $test() {
            let subject = || $subject(Wrong::$wrong);
            assert!(crate::broken::rejects($cases, stringify!($case), subject).await);
        })*
    };
}
use rejected;
