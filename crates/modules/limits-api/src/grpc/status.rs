//! Converts limits and decisions to Envoy's messages. No I/O.

use std::time::Duration;

use stanchion_limiter::{Decision, Limit, Rate};

use super::messages::rate_limit_response::rate_limit::Unit;
use super::messages::rate_limit_response::{Code, DescriptorStatus, RateLimit};

const DAY_S: u64 = 24 * 60 * 60;

/// Units of time with their seconds, sorted by length.
const UNITS: [(Unit, u64); 7] = [
    (Unit::Second, 1),
    (Unit::Minute, 60),
    (Unit::Hour, 60 * 60),
    (Unit::Day, DAY_S),
    (Unit::Week, 7 * DAY_S),
    (Unit::Month, 30 * DAY_S),
    (Unit::Year, 365 * DAY_S),
];

/// Status of a descriptor with a limit.
pub(super) fn limited(limit: &Limit, decision: &Decision, code: Code) -> DescriptorStatus {
    let (requests_per_unit, unit) = per_unit(limit.nominal_rate());
    DescriptorStatus {
        code: code.into(),
        current_limit: Some(RateLimit {
            requests_per_unit,
            unit: unit.into(),
            name: limit.name().to_string(),
        }),
        limit_remaining: u32::try_from(decision.remaining).unwrap_or(u32::MAX),
        duration_until_reset: Some(proto_duration(decision.reset_after)),
    }
}

/// Status of a descriptor without a matching rule.
pub(super) fn unlimited() -> DescriptorStatus {
    DescriptorStatus {
        code: Code::Ok.into(),
        ..DescriptorStatus::default()
    }
}

/// Converts a rate to tokens per unit of time. Prefers the unit that equals its period, then the
/// shortest unit with an integer of tokens. Other rates are rounded down to a number per year.
fn per_unit(rate: Rate) -> (u32, Unit) {
    let period_us = rate.period().as_micros().max(1);
    let tokens = |seconds: u64| {
        let units = u128::from(rate.tokens()).saturating_mul(u128::from(seconds) * 1_000_000);
        let whole = units.is_multiple_of(period_us);
        (u32::try_from(units / period_us).unwrap_or(u32::MAX), whole)
    };
    let is_period = |(_, seconds): &&(Unit, u64)| rate.period() == Duration::from_secs(*seconds);
    let is_whole = |(_, seconds): &&(Unit, u64)| tokens(*seconds).1;
    let exact = UNITS.iter().find(is_period);
    let exact = exact.or_else(|| UNITS.iter().find(is_whole));
    let (unit, seconds) = *exact.unwrap_or(&UNITS[UNITS.len() - 1]);
    (tokens(seconds).0, unit)
}

fn proto_duration(duration: Duration) -> prost_types::Duration {
    prost_types::Duration {
        seconds: i64::try_from(duration.as_secs()).unwrap_or(i64::MAX),
        nanos: i32::try_from(duration.subsec_nanos()).unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests {
    use stanchion_limiter::{Check, Period, Quota};

    use super::*;

    #[test]
    fn a_quota_is_reported_with_its_exact_number() {
        let quota = Quota::new(Period::Month, "UTC").unwrap();
        let limit = Limit::new("plan", quota.bucket_rate(10_007), 10_007)
            .unwrap()
            .with_quota(Some(quota));
        let decision = Decision::not_asked(&Check::new(&limit, "key", 1).unwrap());
        let reported = limited(&limit, &decision, Code::Ok).current_limit.unwrap();
        assert_eq!(reported.requests_per_unit, 10_007);
        assert_eq!(reported.unit, i32::from(Unit::Month));
    }

    #[test]
    fn a_rate_is_converted_without_rounding_if_possible() {
        let converted =
            |tokens, period_ms| per_unit(Rate::new(tokens, Duration::from_millis(period_ms)));
        assert_eq!(converted(60, 60_000), (60, Unit::Minute));
        assert_eq!(converted(5, 100), (50, Unit::Second));
        assert_eq!(converted(1, 2_000), (30, Unit::Minute));
        assert_eq!(converted(1, 7 * 86_400_000), (1, Unit::Week));
        assert_eq!(converted(1, 7_000), (86_400, Unit::Week));
        assert_eq!(converted(1, 11_000), (2_866_909, Unit::Year));
        assert_eq!(converted(u64::MAX, 1_000), (u32::MAX, Unit::Second));
    }
}
