//! The documented rules of quotas and receipts, in terms of local dates.

use std::collections::BTreeMap;

use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use stanchion_limiter::{Period, Receipt};

use super::Event;

const MINUTE: SignedDuration = SignedDuration::from_mins(1);

pub(super) struct Oracle {
    period: Period,
    zone: TimeZone,
    /// Whether each key has its own row, so that every denial must be necessary.
    is_exact: bool,
    now: Timestamp,
    /// Latest time that the clock has shown.
    latest: Timestamp,
    allowance: u64,
    /// Tokens by key and first day of the period.
    used: BTreeMap<&'static str, BTreeMap<Date, u64>>,
    issued: Vec<Issued>,
}

struct Issued {
    receipt: Receipt,
    key: &'static str,
    tokens: u64,
    at: Timestamp,
    period: Date,
}

impl Oracle {
    pub(super) fn new(period: Period, zone: TimeZone, is_exact: bool) -> Self {
        Self {
            period,
            zone,
            is_exact,
            now: Timestamp::UNIX_EPOCH,
            latest: Timestamp::UNIX_EPOCH,
            allowance: 0,
            used: BTreeMap::new(),
            issued: Vec::new(),
        }
    }

    pub(super) fn judge(&mut self, event: Event) -> Result<(), &'static str> {
        match event {
            Event::Clock(now) => {
                self.now = now;
                self.latest = self.latest.max(now);
            }
            Event::Allowance(tokens) => self.allowance = tokens,
            Event::Checked {
                key,
                cost,
                allowed,
                receipt,
            } => return self.check(key, cost, allowed, receipt),
            Event::Returned {
                key,
                receipt,
                is_accepted,
            } => return self.give_back(key, receipt, is_accepted),
        }
        Ok(())
    }

    /// Returns the period that pays: the current one, or a later one in which the key has already
    /// taken tokens.
    fn period_of(&self, key: &str) -> Date {
        let today = self.now.to_zoned(self.zone.clone()).date();
        let current = match self.period {
            Period::Day => today,
            Period::Month => today.first_of_month(),
        };
        let last = self.used.get(key).and_then(BTreeMap::last_key_value);
        last.map_or(current, |(period, _)| current.max(*period))
    }

    fn check(
        &mut self,
        key: &'static str,
        cost: u64,
        allowed: bool,
        receipt: Option<Receipt>,
    ) -> Result<(), &'static str> {
        let period = self.period_of(key);
        let periods = self.used.entry(key).or_default();
        let used = periods.get(&period).unwrap_or(&0) + cost;
        let fits = used <= self.allowance;
        if allowed && !fits {
            return Err("a key got more than its quota");
        }
        if !allowed && fits && self.is_exact {
            return Err("a key was denied although it had tokens left");
        }
        if allowed {
            periods.insert(period, used);
            self.issued.extend(receipt.map(|receipt| Issued {
                receipt,
                key,
                tokens: cost,
                at: self.now,
                period,
            }));
        }
        Ok(())
    }

    fn give_back(
        &mut self,
        key: &'static str,
        receipt: Receipt,
        is_accepted: bool,
    ) -> Result<(), &'static str> {
        let period = self.period_of(key);
        let valid = self.issued.iter_mut().find(|issued| {
            issued.receipt == receipt
                && issued.key == key
                && self.now.duration_since(issued.at).abs() < MINUTE
        });
        match valid {
            None if is_accepted => Err("an invalid receipt was accepted"),
            // It may have been deleted before the clock was set back.
            Some(issued) if !is_accepted && self.latest < issued.at + MINUTE => {
                Err("a valid receipt was refused")
            }
            Some(issued) if is_accepted => {
                let tokens = std::mem::take(&mut issued.tokens);
                if issued.period == period {
                    *self.used.entry(key).or_default().entry(period).or_default() -= tokens;
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }
}
