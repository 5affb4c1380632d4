use std::time::Duration;

use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};

use super::{InvalidLimit, Rate};
use crate::bucket::Shape;

/// Calendar period of a [`Quota`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Period {
    /// From midnight to midnight.
    Day,
    /// From midnight on the first of a month.
    Month,
}

/// The period and time zone of a limit such as "10,000 calls a month", which resets at the start of
/// each period instead of refilling gradually; see [`Limit::with_quota`](crate::Limit::with_quota).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Quota {
    period: Period,
    zone: TimeZone,
}

impl Quota {
    /// Creates a quota whose periods begin at midnight in an IANA time zone, such as
    /// `Europe/Berlin`. The rules of all zones are compiled in.
    ///
    /// # Errors
    /// [`InvalidLimit::TimeZone`] when there is no such zone.
    pub fn new(period: Period, time_zone: &str) -> Result<Self, InvalidLimit> {
        match TimeZone::get(time_zone) {
            Ok(zone) if zone.iana_name().is_some() => Ok(Self { period, zone }),
            _ => Err(InvalidLimit::TimeZone),
        }
    }

    /// The period.
    #[must_use]
    pub fn period(&self) -> Period {
        self.period
    }

    /// Name of the time zone.
    #[must_use]
    pub fn time_zone(&self) -> &str {
        self.zone.iana_name().unwrap_or_default()
    }

    /// Returns a rate of `tokens` per period, counting a day as 24 hours and a month as 30 days.
    #[must_use]
    pub fn nominal_rate(&self, tokens: u64) -> Rate {
        let days = match self.period {
            Period::Day => 1,
            Period::Month => 30,
        };
        Rate::new(tokens, Duration::from_hours(24 * days))
    }

    /// Returns the token bucket rate that approximates a quota of `tokens`, for backends other than
    /// the database.
    ///
    /// A bucket cannot represent a rate such as 10,007 a month exactly, so the last digits are
    /// rounded down to zeros until it can.
    #[must_use]
    pub fn bucket_rate(&self, tokens: u64) -> Rate {
        let steps = std::iter::successors(Some(1_u64), |step| step.checked_mul(10));
        steps
            .map(|step| self.nominal_rate(tokens - tokens % step))
            .find(|rate| Shape::new(*rate, tokens).is_ok())
            .unwrap_or_else(|| self.nominal_rate(tokens))
    }

    /// Returns the end of the period that contains a moment. Both are microseconds since 1970.
    pub(crate) fn end_us(&self, now_us: u64) -> u64 {
        let end = self.end(now_us);
        end.and_then(|end| end.as_microsecond().try_into().ok())
            .unwrap_or(u64::MAX)
    }

    /// Returns `None` beyond the year 9999.
    fn end(&self, now_us: u64) -> Option<Timestamp> {
        let now = Timestamp::from_microsecond(now_us.try_into().ok()?).ok()?;
        let today = self.zone.to_datetime(now).date();
        let first_days = match self.period {
            Period::Day => today.series(1.day()),
            Period::Month => today.first_of_month().series(1.month()),
        };
        // A period begins at its first midnight. If daylight saving time then turns the date back,
        // the new period goes on.
        first_days
            .filter_map(|day| self.zone.to_timestamp(day.into()).ok())
            .find(|start| *start > now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn micros(text: &str) -> u64 {
        let moment: Timestamp = text.parse().unwrap();
        moment.as_microsecond().try_into().unwrap()
    }

    #[test]
    fn a_period_ends_at_the_first_local_midnight() {
        use Period::{Day, Month};
        #[rustfmt::skip]
        let cases = [
            (Day, "UTC", "2027-01-01T00:00Z", "2027-01-02T00:00Z"),
            (Day, "Asia/Kathmandu", "2027-01-01T23:59:59.999999+05:45", "2027-01-02T00:00+05:45"),
            // Days of 23 and 25 hours.
            (Day, "Europe/Berlin", "2025-03-30T00:00+01:00", "2025-03-31T00:00+02:00"),
            (Day, "Europe/Berlin", "2025-10-26T00:00+02:00", "2025-10-27T00:00+01:00"),
            // Midnight is skipped, and then it happens twice.
            (Day, "America/Havana", "2025-03-08T12:00-05:00", "2025-03-09T01:00-04:00"),
            (Day, "America/Havana", "2025-11-01T12:00-04:00", "2025-11-02T00:00-04:00"),
            (Day, "America/Havana", "2025-11-02T00:30-04:00", "2025-11-03T00:00-05:00"),
            // A minute after midnight, the date went back to November 6.
            (Day, "America/St_Johns", "2010-11-06T23:30-03:30", "2010-11-08T00:00-03:30"),
            // December 30 did not exist.
            (Day, "Pacific/Apia", "2011-12-29T12:00-10:00", "2011-12-31T00:00+14:00"),
            (Month, "Europe/Berlin", "2028-01-31T23:30Z", "2028-03-01T00:00+01:00"),
            (Month, "America/New_York", "2027-12-31T23:59-05:00", "2028-01-01T00:00-05:00"),
        ];
        for (period, zone, now, end) in cases {
            let quota = Quota::new(period, zone).unwrap();
            assert_eq!(quota.end_us(micros(now)), micros(end), "{zone} {now}");
        }
    }

    #[test]
    fn only_iana_time_zones_are_accepted() {
        for zone in ["", "Mars/Olympus", "+02:00", "Etc/Unknown"] {
            assert_eq!(Quota::new(Period::Day, zone), Err(InvalidLimit::TimeZone));
        }
        let quota = Quota::new(Period::Day, "europe/berlin").unwrap();
        assert_eq!(quota.time_zone(), "Europe/Berlin");
    }

    #[test]
    fn the_rate_of_the_bucket_is_rounded_down_only_if_necessary() {
        let quota = Quota::new(Period::Month, "UTC").unwrap();
        let rates = [7, 10_007, 999_999_999_999].map(|tokens| quota.bucket_rate(tokens).tokens());
        assert_eq!(rates, [7, 10_000, 999_900_000_000]);
    }
}
