//! Cron expressions with five fields, in a time zone. Pure.

use croner::parser::{CronParser, Seconds, Year};
use jiff::Zoned;
use jiff::tz::TimeZone;
use stanchion_kernel::Timestamp;

use crate::error::Invalid;

/// Maximum length of an expression in characters.
pub const MAX_CRON: usize = 128;
/// Start of the search for any match, in the year 4900. Only the lasting rules of a time zone apply
/// there, and the search is short, because croner gives up in the year 5000.
const FAR_FUTURE: Timestamp = Timestamp::from_micros(92_462_000_000 * 1_000_000);

/// A cron expression: minute, hour, day of the month, month and day of the week, by default in UTC.
///
/// Names (`MON`, `JAN`), steps, ranges and lists work as in cron. If both day fields are
/// restricted, a day has to match one of them. The extensions `L`, `W`, `#` and `@daily` and
/// similar are supported too.
///
/// When daylight saving time skips a fixed time of day, it matches at the end of the gap. When the
/// time repeats, it matches only the first time. Expressions with several times of day, such as
/// `*/15 * * * *`, match whenever the clock shows one of them.
#[derive(Clone, Debug)]
pub struct Cron {
    text: String,
    cron: croner::Cron,
    zone: TimeZone,
}

impl Cron {
    /// Parses an expression.
    ///
    /// # Errors
    /// [`Invalid::Cron`] if the expression does not have five valid fields, is longer than
    /// [`MAX_CRON`], or never matches, such as the thirtieth of February.
    pub fn parse(text: &str) -> Result<Self, Invalid> {
        if text.len() > MAX_CRON {
            let bound = format!("it is longer than {MAX_CRON} characters");
            return Err(Invalid::Cron(bound));
        }
        let parser = CronParser::builder()
            .seconds(Seconds::Disallowed)
            .year(Year::Disallowed)
            .build();
        let cron = parser.parse(text);
        let cron = cron.map_err(|error| Invalid::Cron(error.to_string()))?;
        let text = text.to_owned();
        let zone = TimeZone::UTC;
        Self { text, cron, zone }.if_it_matches()
    }

    fn if_it_matches(self) -> Result<Self, Invalid> {
        let never = || Invalid::Cron("it never matches".to_owned());
        self.next_after(FAR_FUTURE).map(|_| self).ok_or_else(never)
    }

    /// Moves the expression to an IANA time zone, such as `Europe/Berlin`. The rules of all zones
    /// are compiled in.
    ///
    /// # Errors
    /// [`Invalid::TimeZone`]; [`Invalid::Cron`] if daylight saving time skips all matches.
    pub fn in_time_zone(self, name: &str) -> Result<Self, Invalid> {
        let zone = TimeZone::get(name).ok().filter(|zone| !zone.is_unknown());
        let zone = zone.ok_or(Invalid::TimeZone)?;
        Self { zone, ..self }.if_it_matches()
    }

    /// Returns the text of the expression.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// Returns the first match after a time; `None` at the end of the calendar.
    #[must_use]
    pub fn next_after(&self, moment: Timestamp) -> Option<Timestamp> {
        let next = self.cron.find_next_occurrence(&self.local(moment)?, false);
        Some(timestamp(&next.ok()?))
    }

    /// Returns the latest scheduled time that is after `fired` and not after `now`, if there is
    /// one. Earlier ones that were missed are skipped. All servers calculate the same time, so they
    /// can use it to enqueue the job only once.
    #[must_use]
    pub fn due(&self, fired: Timestamp, now: Timestamp) -> Option<Timestamp> {
        let last = self.cron.find_previous_occurrence(&self.local(now)?, true);
        let last = timestamp(&last.ok()?);
        (last > fired).then_some(last)
    }

    /// Returns the local time, without fractions of a second.
    fn local(&self, moment: Timestamp) -> Option<Zoned> {
        let second = jiff::Timestamp::from_second(moment.as_micros().div_euclid(1_000_000));
        Some(second.ok()?.to_zoned(self.zone.clone()))
    }
}

fn timestamp(local: &Zoned) -> Timestamp {
    Timestamp::from_micros(local.timestamp().as_microsecond())
}

#[cfg(test)]
mod tests;
