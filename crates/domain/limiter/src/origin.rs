//! How many tokens does a bucket have if the backend has no record of it? Pure.
//!
//! Assuming a full bucket would grant an extra burst after each restart of Redis. Assuming an empty
//! one would reject every new customer. So we compute how many tokens it can have earned in the
//! worst case.
//!
//! A backend knows all tokens that were spent since its own start. If the limit is younger than
//! that, an unknown bucket was never used, and is full. Otherwise it may have been empty at that
//! start: with 10 tokens a minute and a Redis that restarted 30 seconds ago, it has 5.
//!
//! The rate may have changed in the meantime, so a limit keeps a history of its versions. The same
//! history tells a known bucket at which moment a new rate began to apply.

use std::fmt;
use std::sync::Arc;

use stanchion_kernel::Timestamp;

use crate::bucket::{Bucket, Shape};
use crate::lease::micros;

/// Largest number of versions in a history.
const MAX_VERSIONS: usize = 4;

/// How many tokens a bucket has before its first use.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Initial {
    /// Full if the limit was created after the backend started, or if the backend never loses data.
    /// Otherwise the bucket counts as empty at the backend's start, and has refilled since.
    #[default]
    Auto,
    /// Always full. Each time that the backend loses its data, a key can get one extra burst.
    Full,
    /// Empty when the limit is created and whenever the backend loses its data, and refilling from
    /// then on.
    Empty,
}

/// The times at which a limit was created and last changed.
///
/// It tells a backend whether an unknown bucket can have been used before, and from when a new rate
/// applies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LimitHistory {
    pub(crate) created_us: u64,
    /// Buckets that were empty before this moment were full at a later change.
    refilled_us: u64,
    /// Start and shape of each version, the oldest first.
    versions: Vec<(u64, Shape)>,
}

impl LimitHistory {
    /// Starts the history of a limit that was created at `created`, and admitted no calls before.
    #[must_use]
    pub fn new(created: Timestamp, shape: Shape) -> Self {
        let created_us = unix_us(created);
        Self {
            created_us,
            refilled_us: 0,
            versions: vec![(created_us, shape)],
        }
    }

    /// Returns the history with a change of the rate or burst at the time `at`. Returns `None` if
    /// nothing has changed, or if `at` is before the latest change.
    #[must_use]
    pub fn changed(&self, at: Timestamp, shape: Shape) -> Option<Self> {
        let at_us = unix_us(at);
        let &(since_us, old) = self.versions.last()?;
        if old == shape || at_us < since_us {
            return None;
        }
        let refilled_us = at_us.saturating_sub(micros(old.time_for(old.burst(), 0)));
        let kept = &self.versions[self.versions.len().saturating_sub(MAX_VERSIONS - 1)..];
        Some(Self {
            created_us: self.created_us,
            refilled_us: if refilled_us >= since_us {
                refilled_us
            } else {
                self.refilled_us
            },
            versions: [kept, &[(at_us, shape)]].concat(),
        })
    }

    /// Reads the text of a history; `None` if it is invalid.
    #[cfg(feature = "store")]
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let numbers = text.split(' ').map(|number| number.parse().ok());
        let numbers: Vec<u64> = numbers.collect::<Option<_>>()?;
        let (&[created_us, refilled_us], versions) = numbers.split_first_chunk()?;
        let version = |&[since_us, per_token, per_micro, burst]: &[u64; 4]| {
            Some((since_us, Shape::stored(per_token, per_micro, burst)?))
        };
        let versions = versions.as_chunks().0.iter().map(version);
        Some(Self {
            created_us,
            refilled_us,
            versions: versions.collect::<Option<_>>()?,
        })
    }

    /// Whole tokens at the last change in a bucket that was empty at `at_us`, and the later of both
    /// moments.
    fn refill(&self, mut at_us: u64) -> (u64, u64) {
        let mut tokens = 0;
        for (&(_, shape), &(until_us, _)) in self.versions.iter().zip(self.versions.iter().skip(1))
        {
            if until_us > at_us {
                tokens = holding(shape, tokens, at_us)
                    .peek(shape, until_us, 0)
                    .tokens;
                at_us = until_us;
            }
        }
        (tokens, at_us)
    }
}

/// Numbers with spaces between them, for the database and the script of Redis.
impl fmt::Display for LimitHistory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.created_us, self.refilled_us)?;
        self.versions.iter().try_for_each(|(since_us, shape)| {
            let per_token = shape.units_per_token();
            let per_micro = shape.units_per_micro();
            write!(f, " {since_us} {per_token} {per_micro} {}", shape.burst())
        })
    }
}

/// A limit's [`Initial`] setting and its history. They decide how many tokens an unknown bucket
/// has, and how an idle bucket catches up on changes of the limit.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Origin {
    pub(crate) initial: Initial,
    /// `None` if the age of the limit is unknown.
    pub(crate) history: Option<Arc<LimitHistory>>,
    /// Whether one key has this rate and burst, so that it cannot share a bucket with others.
    pub(crate) is_override: bool,
}

/// The time since which a backend knows about every spent token, usually when it started. The
/// default is for a store that never loses data, and whose clock is Unix time.
#[derive(Clone, Copy, Debug, Default)]
pub struct Start {
    /// On the clock of its buckets.
    pub(crate) own_us: u64,
    /// Since 1970.
    pub(crate) unix_us: u64,
}

impl Start {
    /// Converts a moment since 1970 to the clock of the buckets.
    pub(crate) fn own(self, unix_us: u64) -> u64 {
        unix_us
            .saturating_add(self.own_us)
            .saturating_sub(self.unix_us)
    }
}

impl Origin {
    fn versions(&self) -> &[(u64, Shape)] {
        self.history
            .as_ref()
            .map_or(&[], |history| &history.versions)
    }

    /// Start of the latest version, since 1970; 0 without a history.
    pub(crate) fn since_us(&self) -> u64 {
        self.versions().last().map_or(0, |(since_us, _)| *since_us)
    }

    /// Returns the moments and shapes of the versions that a bucket has missed since its last use
    /// at `at_us`.
    ///
    /// The version of that use is included if the bucket `is_outdated`, because a server may have
    /// used it before it learned of the change. A change that is not in the history, or in the
    /// future of this clock, must be applied at `now_us` afterwards.
    pub(crate) fn missed(
        &self,
        is_outdated: bool,
        start: Start,
        at_us: u64,
        now_us: u64,
    ) -> impl Iterator<Item = (u64, Shape)> {
        let versions = self.versions();
        let begun = versions.partition_point(|&(since_us, _)| start.own(since_us) <= at_us);
        let missed = versions[begun.saturating_sub(is_outdated.into())..].iter();
        let missed = missed.map(move |&(since_us, shape)| (start.own(since_us).max(at_us), shape));
        missed.take_while(move |&(since_us, _)| since_us <= now_us)
    }

    /// Whether the buckets start empty at a moment that this clock has not reached, because a clock
    /// was ahead at the limit's creation.
    ///
    /// An unknown bucket would then stay empty. The limit evidently exists, so a backend stores the
    /// bucket, and fills it from now on.
    pub(crate) fn is_ahead(&self, start: Start, now_us: u64) -> bool {
        let history = self.history.as_ref();
        self.initial == Initial::Empty
            && history.is_some_and(|history| start.own(history.created_us) > now_us)
    }

    /// Returns an unknown bucket of a backend that can lose its buckets.
    pub(crate) fn bucket(&self, shape: Shape, start: Start) -> Bucket {
        let full = Bucket::full(shape, start.own_us);
        let history = match (self.initial, &self.history) {
            (Initial::Full, _) => return full,
            (_, None) => return Bucket::empty(start.own_us),
            (Initial::Auto, Some(history)) if start.unix_us <= history.created_us => return full,
            (_, Some(history)) => history,
        };
        let empty_us = start.unix_us.max(history.created_us);
        if empty_us < history.refilled_us {
            return full;
        }
        let (tokens, at_us) = history.refill(empty_us);
        holding(shape, tokens, start.own(at_us))
    }

    /// Returns an unknown bucket of a store that remembers every spent token.
    pub(crate) fn durable_bucket(&self, shape: Shape, now_us: u64) -> Bucket {
        match self.initial {
            Initial::Empty => self.bucket(shape, Start::default()),
            Initial::Auto | Initial::Full => Bucket::full(shape, now_us),
        }
    }

    /// Returns the origin of one of `by` shares of the limit.
    pub(crate) fn divided(&self, by: u64, which: u64) -> Self {
        let share = |&(since_us, shape): &(u64, Shape)| Some((since_us, shape.divided(by, which)?));
        let divided = |history: &LimitHistory| {
            Arc::new(LimitHistory {
                versions: history.versions.iter().filter_map(share).collect(),
                ..*history
            })
        };
        Self {
            history: self.history.as_deref().map(divided),
            ..*self
        }
    }

    /// Returns the origin of a key that has had its own shape since a moment.
    #[cfg(feature = "store")]
    pub(crate) fn overridden(&self, shape: Shape, since: Timestamp) -> Self {
        let overridden = |history: &LimitHistory| {
            Arc::new(LimitHistory {
                created_us: history.created_us,
                // The bucket of this key has not filled at the rates of the limit.
                refilled_us: 0,
                versions: vec![(unix_us(since), shape)],
            })
        };
        Self {
            initial: self.initial,
            history: self.history.as_deref().map(overridden),
            is_override: true,
        }
    }
}

fn holding(shape: Shape, tokens: u64, at_us: u64) -> Bucket {
    let mut bucket = Bucket::empty(at_us);
    bucket.refund(shape, at_us, tokens);
    bucket
}

pub(crate) fn unix_us(moment: Timestamp) -> u64 {
    u64::try_from(moment.as_micros()).unwrap_or_default()
}
