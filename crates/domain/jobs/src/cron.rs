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
/// Name and number of values of each field.
const FIELDS: [(&str, u32); 5] = [
    ("minute", 60),
    ("hour", 24),
    ("day-of-month", 31),
    ("month", 12),
    ("day-of-week", 7),
];
/// Number of matching days after which two expressions count as equal. It covers more than a year.
const COMPARED_DAYS: usize = 400;

/// A cron expression: minute, hour, day of the month, month and day of the week, by default in UTC.
///
/// Names (`MON`, `JAN`), steps, ranges and lists work as in Vixie cron. If one of the two day
/// fields starts with `*`, a day has to match both, so `17 3 1-7 * */7` means the first Sunday of
/// each month. Otherwise it has to match only one of them. The extensions `L`, `W`, `#` and
/// `@daily` and similar are supported too.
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
    /// [`MAX_CRON`], or never matches, such as the thirtieth of February. Also if a step is larger
    /// than its field's number of values: `*/90 * * * *` would match every hour, and not every 90
    /// minutes.
    pub fn parse(text: &str) -> Result<Self, Invalid> {
        let cron = Self::parse_lenient(text)?;
        match cron.warning() {
            Some(warning) => Err(Invalid::Cron(warning)),
            None => Ok(cron),
        }
    }

    /// Like [`Cron::parse`], but accepts a step that is too large, so that an existing schedule
    /// keeps running. [`Cron::warning`] describes such a step.
    ///
    /// # Errors
    /// The other errors of [`Cron::parse`].
    pub fn parse_lenient(text: &str) -> Result<Self, Invalid> {
        Self::with_day_rule(text, DayRule::of(text))?.if_it_matches()
    }

    fn with_day_rule(text: &str, day_rule: DayRule) -> Result<Self, Invalid> {
        if text.len() > MAX_CRON {
            let bound = format!("it is longer than {MAX_CRON} characters");
            return Err(Invalid::Cron(bound));
        }
        let parser = CronParser::builder()
            .seconds(Seconds::Disallowed)
            .year(Year::Disallowed)
            .dom_and_dow(day_rule == DayRule::Both)
            .build();
        let cron = parser.parse(text);
        let cron = cron.map_err(|error| Invalid::Cron(error.to_string()))?;
        let text = text.to_owned();
        let zone = TimeZone::UTC;
        Ok(Self { text, cron, zone })
    }

    /// Describes the first step that is larger than its field's number of values, if there is one.
    #[must_use]
    pub fn warning(&self) -> Option<String> {
        let mut fields = self.text.split_whitespace().zip(FIELDS);
        fields.find_map(|(field, (name, values))| {
            let step = steps(field).find(|step| *step > values)?;
            Some(format!(
                "the step {step} is larger than the {values} values of the {name} field, so it \
                 matches only the first value of its range"
            ))
        })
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

/// Which of the two day fields a day has to match.
#[derive(Clone, Copy, PartialEq, Eq)]
enum DayRule {
    Both,
    Either,
}

impl DayRule {
    fn of(text: &str) -> Self {
        let fields: Vec<&str> = text.split_whitespace().collect();
        match fields[..] {
            [_, _, day, _, weekday] if day.starts_with('*') || weekday.starts_with('*') => {
                Self::Both
            }
            _ => Self::Either,
        }
    }
}

/// Whether an expression loses days because a day field starts with `*`, such as `17 3 1-7 * */7`.
/// It matches more days in a scheduler that gives this meaning only to a plain `*`.
#[must_use]
pub fn star_narrows_days(text: &str) -> bool {
    let fields: Vec<&str> = text.split_whitespace().collect();
    let [_, _, day, month, weekday] = fields[..] else {
        return false;
    };
    let midnights = format!("0 0 {day} {month} {weekday}");
    let days = |day_rule: DayRule| -> Option<Vec<Timestamp>> {
        let cron = Cron::with_day_rule(&midnights, day_rule).ok()?;
        let first = cron.next_after(FAR_FUTURE);
        let ticks = std::iter::successors(first, |tick| cron.next_after(*tick));
        Some(ticks.take(COMPARED_DAYS).collect())
    };
    let has_plain_star = day == "*" || weekday == "*";
    !has_plain_star
        && DayRule::of(text) == DayRule::Both
        && days(DayRule::Both) != days(DayRule::Either)
}

/// Returns the steps in a field, such as 2 and 5 for `0-10/2,30-59/5`.
fn steps(field: &str) -> impl Iterator<Item = u32> {
    field.split(',').filter_map(|item| {
        let (_, step) = item.split_once('/')?;
        step.split('#').next()?.parse().ok()
    })
}

fn timestamp(local: &Zoned) -> Timestamp {
    Timestamp::from_micros(local.timestamp().as_microsecond())
}

#[cfg(test)]
mod tests;
