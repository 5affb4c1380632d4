//! Text format of the updates between nodes.

use std::fmt;
use std::time::Duration;

use crate::bucket::Shape;
use crate::gossip::Spent;
use crate::{Limit, Rate};

/// Identity of a bucket: a [`LimitId`], and a hash of the limit's name and the key. It hides the
/// key and has a fixed length.
pub(super) type BucketId = [u8; 16];
/// Hash of a limit's name. A node can get counters of a limit before it knows that limit.
pub(super) type LimitId = [u8; 4];

/// Prefix of the names of counters.
pub(super) const COUNTERS: &str = "c/";
/// Name of the heartbeat.
pub(super) const HEARTBEAT: &str = "beat";
/// Largest length of a counter's text.
const MAX_TEXT: usize = 7 * 21;
/// Longest name of a node, in bytes.
pub(super) const MAX_NAME: usize = 64;

pub(super) fn bucket(limit: &str, key: &str) -> BucketId {
    let mut hasher = blake3::Hasher::new();
    // A name has no NUL, so no two pairs look the same.
    for part in [limit.as_bytes(), b"\0", key.as_bytes()] {
        hasher.update(part);
    }
    let mut id = BucketId::default();
    hasher.finalize_xof().fill(&mut id);
    id[..4].copy_from_slice(&blake3::hash(limit.as_bytes()).as_bytes()[..4]);
    id
}

pub(super) fn limit_of(id: &BucketId) -> LimitId {
    [id[0], id[1], id[2], id[3]]
}

pub(super) fn counter_name(id: &BucketId) -> String {
    format!("{COUNTERS}{:032x}", u128::from_be_bytes(*id))
}

/// Parses the name of a counter without its prefix.
pub(super) fn parse_name(text: &str) -> Option<BucketId> {
    if text.len() != 32 {
        return None;
    }
    let id = u128::from_str_radix(text, 16).ok()?;
    Some(id.to_be_bytes())
}

/// Counter of a node for a bucket, with the limit of the bucket. Nodes that do not know the bucket
/// yet need the limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct CounterUpdate {
    pub(super) spent: Spent,
    pub(super) rate: Rate,
    pub(super) burst: u64,
    /// Start of this version of the limit, since 1970; 0 if it is unknown.
    pub(super) since_us: u64,
}

impl CounterUpdate {
    pub(super) fn new(spent: Spent, limit: &Limit) -> Self {
        Self {
            spent,
            rate: limit.rate(),
            burst: limit.burst(),
            since_us: limit.origin().since_us(),
        }
    }

    pub(super) fn shape(&self) -> Option<Shape> {
        Shape::new(self.rate, self.burst).ok()
    }

    pub(super) fn parse(text: &str) -> Option<Self> {
        if text.len() > MAX_TEXT {
            return None;
        }
        let [era, taken, returned, tokens, period_us, burst, since_us] = numbers(text, ' ')?;
        Some(Self {
            spent: Spent {
                era,
                taken,
                returned,
            },
            rate: Rate::new(tokens, Duration::from_micros(period_us)),
            burst,
            since_us,
        })
    }
}

impl fmt::Display for CounterUpdate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Spent {
            era,
            taken,
            returned,
        } = self.spent;
        let tokens = self.rate.tokens();
        let period_us = self.rate.period().as_micros();
        let burst = self.burst;
        let since = self.since_us;
        write!(
            f,
            "{era} {taken} {returned} {tokens} {period_us} {burst} {since}"
        )
    }
}

/// Name and start time of a node.
pub(super) type Member = (Box<str>, u64);

/// Heartbeat of a node: its clock, its round, and the latest received clock of each other node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Heartbeat {
    pub(super) clock_us: u64,
    pub(super) round: u64,
    pub(super) received: Vec<(Member, u64)>,
}

impl Heartbeat {
    /// Parses a heartbeat; `None` when it is invalid or has more than `nodes` nodes.
    pub(super) fn parse(text: &str, nodes: usize) -> Option<Self> {
        let mut parts = text.split(';');
        let [clock_us, round] = numbers(parts.next()?, ' ')?;
        let mut received = Vec::new();
        for part in parts {
            let (name, rest) = part.split_once(' ')?;
            let [generation, clock_us] = numbers(rest, ' ')?;
            if received.len() >= nodes || !is_name(name) {
                return None;
            }
            received.push(((name.into(), generation), clock_us));
        }
        Some(Self {
            clock_us,
            round,
            received,
        })
    }
}

impl fmt::Display for Heartbeat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.clock_us, self.round)?;
        for ((name, generation), clock_us) in &self.received {
            write!(f, ";{name} {generation} {clock_us}")?;
        }
        Ok(())
    }
}

/// Whether this is a valid name for a node.
pub(super) fn is_name(name: &str) -> bool {
    let is_plain =
        |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"-_.".contains(&byte);
    (1..=MAX_NAME).contains(&name.len()) && name.bytes().all(is_plain)
}

fn numbers<const N: usize>(text: &str, between: char) -> Option<[u64; N]> {
    let numbers: Option<Vec<u64>> = text.split(between).map(|part| part.parse().ok()).collect();
    numbers?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn news_are_parsed_as_they_were_written() {
        let limit = Limit::new("limit", Rate::per_second(5), 9).unwrap();
        let spent = Spent {
            era: u64::MAX,
            taken: u64::MAX,
            returned: 3,
        };
        let update = CounterUpdate::new(spent, &limit);
        assert_eq!(CounterUpdate::parse(&update.to_string()), Some(update));
        assert_eq!(update.shape(), Some(limit.shape()));
        let heartbeat = Heartbeat {
            clock_us: 1,
            round: 2,
            received: vec![(("a".into(), 3), 4), (("b-1".into(), 5), 6)],
        };
        assert_eq!(
            Heartbeat::parse(&heartbeat.to_string(), 2),
            Some(heartbeat.clone())
        );
        assert_eq!(Heartbeat::parse(&heartbeat.to_string(), 1), None);
        let id = bucket("limit", "key");
        let place = counter_name(&id);
        assert_eq!(parse_name(place.strip_prefix(COUNTERS).unwrap()), Some(id));
        assert_ne!(bucket("limi", "tkey"), id);
    }

    #[test]
    fn invalid_news_are_rejected() {
        let long = "9".repeat(MAX_TEXT + 1);
        for text in [
            "",
            "1 2 3",
            "1 2 3 4 5 6 7 8",
            "1 2 3 4 5 6 -7",
            "1 2 3 4 5 6 x",
            &long,
        ] {
            assert_eq!(CounterUpdate::parse(text), None, "{text}");
        }
        for text in [
            "",
            "1",
            "1 2 3",
            "1 2;",
            "1 2;A 1 2",
            "1 2;a 1",
            "1 2;a 1 x",
        ] {
            assert_eq!(Heartbeat::parse(text, 9), None, "{text}");
        }
        for text in ["", "ff", &"x".repeat(32), &"f".repeat(33)] {
            assert_eq!(parse_name(text), None, "{text}");
        }
    }
}
