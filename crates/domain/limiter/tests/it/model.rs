use std::time::Duration;

use stanchion_limiter::backend::MAX_CHECKS;
use stanchion_limiter::{
    Check, InvalidLimit, Limit, LimiterError, MAX_FILL, MAX_KEY, MAX_NAME, Rate,
};

use crate::memory;

fn limit(rate: Rate, burst: u64) -> Result<Limit, InvalidLimit> {
    Limit::new("limit", rate, burst)
}

#[test]
fn an_invalid_limit_is_rejected_with_the_reason() {
    let error = |rate, burst| limit(rate, burst).expect_err("an error");
    assert_eq!(error(Rate::per_second(0), 1), InvalidLimit::Zero);
    assert_eq!(error(Rate::per_second(1), 0), InvalidLimit::Zero);
    assert_eq!(error(Rate::new(1, Duration::ZERO), 1), InvalidLimit::Zero);
    let odd = Duration::from_nanos(1_500);
    assert_eq!(error(Rate::new(1, odd), 1), InvalidLimit::Period);
    assert_eq!(error(Rate::new(1, Duration::MAX), 1), InvalidLimit::Period);
    assert_eq!(
        error(Rate::per_second(1), u64::MAX),
        InvalidLimit::Resolution
    );
    assert_eq!(
        error(Rate::new(u64::MAX, Duration::from_micros(1)), 1),
        InvalidLimit::Resolution
    );
    assert_eq!(error(Rate::new(1, MAX_FILL), 2), InvalidLimit::Fill);
    for name in ["", "A", "a b", "a\0", &"a".repeat(MAX_NAME + 1)] {
        let refused = Limit::new(name, Rate::per_second(1), 1);
        assert_eq!(
            refused.expect_err("an error"),
            InvalidLimit::Name,
            "{name:?}"
        );
    }
    for (tokens, period) in [(1, 86_400), (10_000_000, 1)] {
        limit(Rate::new(tokens, Duration::from_secs(period)), 1_000).expect("a limit");
    }
}

#[tokio::test]
async fn an_invalid_check_is_rejected() {
    let limit = limit(Rate::per_second(1), 10).expect("a limit");
    for key in ["", &"k".repeat(MAX_KEY + 1)] {
        assert_eq!(
            Check::new(&limit, key, 1).expect_err("an error"),
            LimiterError::InvalidKey
        );
    }
    for cost in [11, u64::MAX] {
        let refused = Check::new(&limit, "k", cost).expect_err("an error");
        assert_eq!(refused, LimiterError::CostAboveBurst { cost, burst: 10 });
    }
    let keys: Vec<String> = (0..=MAX_CHECKS).map(|n| n.to_string()).collect();
    let checks = keys
        .iter()
        .map(|key| Check::new(&limit, key, 1).expect("a check"));
    let checks: Vec<_> = checks.collect();
    let backend = memory::subject().backend;
    assert_eq!(
        backend.check(&checks).await,
        Err(LimiterError::TooManyChecks)
    );
    let peek = Check::new(&limit, "0", 0).expect("a check");
    assert_eq!(
        backend.check(&[peek]).await.expect("a result")[0].remaining,
        10
    );
}
