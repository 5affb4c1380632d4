//! Days in the shop's time zone.

use std::fmt;

use jiff::civil::{Date, date};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp as Instant};
use serde::{Deserialize, Serialize};
use stanchion_kernel::Timestamp;

const FIRST_DATE: Date = date(1970, 1, 1);

/// A day as the number of days since 1970-01-01. Its text is `YYYY-MM-DD`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Day(pub i64);

impl Day {
    fn of(date: Date) -> Self {
        Self(date.duration_since(FIRST_DATE).as_hours() / 24)
    }

    fn date(self) -> Date {
        FIRST_DATE.saturating_add(SignedDuration::from_secs(self.0.saturating_mul(86_400)))
    }
}

impl fmt::Display for Day {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.date().fmt(f)
    }
}

impl From<Day> for String {
    fn from(day: Day) -> Self {
        day.to_string()
    }
}

impl TryFrom<String> for Day {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        // The parser also accepts a date with a time, whose offset it would ignore.
        let day = text.parse().ok().map(Self::of);
        day.filter(|day| day.0 >= 0 && day.to_string() == text)
            .ok_or("expected a date such as 2027-01-31, from 1970 on")
    }
}

/// Converts between times and the days of a time zone, which can have 23 or 25 hours.
#[derive(Clone, Debug)]
pub struct Calendar(pub(super) TimeZone);

impl Calendar {
    pub(super) fn named(name: &str) -> Option<Self> {
        let zone = TimeZone::get(name).ok();
        zone.filter(|zone| !zone.is_unknown()).map(Self)
    }

    /// Returns the IANA name of the time zone.
    #[must_use]
    pub fn time_zone(&self) -> &str {
        self.0.iana_name().unwrap_or("UTC")
    }

    /// Returns the day of a time.
    #[must_use]
    pub fn day_of(&self, time: Timestamp) -> Day {
        self.day_of_second(seconds(time))
    }

    pub(super) fn day_of_second(&self, second: i64) -> Day {
        let instant = Instant::from_second(second).unwrap_or_default();
        Day::of(self.0.to_datetime(instant).date())
    }

    /// Returns the start of a day, in seconds since 1970.
    #[must_use]
    pub fn start_of(&self, day: Day) -> i64 {
        let midnight = self.0.to_timestamp(day.date().into());
        midnight.unwrap_or(Instant::MAX).as_second()
    }
}

/// Returns a time in seconds since 1970.
pub(super) fn seconds(time: Timestamp) -> i64 {
    time.as_millis() / 1_000
}

#[cfg(test)]
mod tests {
    use super::*;

    fn day(text: &str) -> Day {
        Day::try_from(text.to_owned()).unwrap()
    }

    #[test]
    fn a_day_follows_daylight_saving_time() {
        // In Santiago, the clocks skip midnight itself.
        for (zone, date, hours) in [
            ("Europe/Berlin", "2026-03-29", 23),
            ("Europe/Berlin", "2026-10-25", 25),
            ("America/Santiago", "2026-09-06", 23),
        ] {
            let calendar = Calendar::named(zone).unwrap();
            let day = day(date);
            let start = calendar.start_of(day);
            let end = calendar.start_of(Day(day.0 + 1));
            assert_eq!(end - start, hours * 3_600, "{zone} {date}");
            let days = [start - 1, start, end - 1].map(|second| calendar.day_of_second(second));
            assert_eq!(days, [Day(day.0 - 1), day, day]);
        }
    }

    #[test]
    fn only_a_plain_date_is_a_day() {
        assert_eq!(day("1970-01-02"), Day(1));
        for text in [
            "2027-01-03T23:00-05:00",
            "20270103",
            "2027-02-30",
            "1969-12-31",
            "",
        ] {
            assert!(Day::try_from(text.to_owned()).is_err(), "{text}");
        }
    }
}
