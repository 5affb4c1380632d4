use std::time::Duration;

use stanchion_limiter::backend::MAX_CHECKS;
use stanchion_limiter::{
    Check, InvalidLimit, Limit, LimiterError, MAX_FILL, MAX_KEY, MAX_NAME, Rate,
};

use crate::calls::left;
use crate::memory;

const SECOND: Duration = Duration::from_secs(1);

fn limit(rate: Rate, burst: u64) -> Result<Limit, InvalidLimit> {
    Limit::new("limit", rate, burst)
}

#[test]
fn an_invalid_limit_is_rejected_with_the_reason() {
    for (tokens, period, burst, error) in [
        (0, SECOND, 1, InvalidLimit::Zero),
        (1, SECOND, 0, InvalidLimit::Zero),
        (1, Duration::ZERO, 1, InvalidLimit::Zero),
        (1, Duration::from_nanos(1_500), 1, InvalidLimit::Period),
        (1, Duration::MAX, 1, InvalidLimit::Period),
        (1, SECOND, u64::MAX, InvalidLimit::Resolution),
        (u64::MAX, SECOND / 1_000_000, 1, InvalidLimit::Resolution),
        (1, MAX_FILL, 2, InvalidLimit::Fill),
    ] {
        assert_eq!(limit(Rate::new(tokens, period), burst), Err(error));
    }
    for name in ["", "A", "a b", "a\0", &"a".repeat(MAX_NAME + 1)] {
        let refused = Limit::new(name, Rate::per_second(1), 1);
        assert_eq!(refused, Err(InvalidLimit::Name), "{name:?}");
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
    assert_eq!(left(&*backend, &limit, "0").await, 10);
}
