//! Encoding of operations for the script, and decoding of its replies. Pure.

use std::collections::HashMap;
use std::time::Duration;

use redis::{Cmd, Value};

use super::RedisConfig;
use super::probe::Reading;
use crate::backend::{Epoch, Settled};
use crate::bucket::Level;
use crate::lease::micros;
use crate::operation::{BucketRef, Operation, Response};
use crate::{Initial, LimiterError, RETRY_WINDOW};

/// Whether an operation may take tokens.
pub(super) fn takes(operation: &Operation) -> bool {
    match operation {
        Operation::Check(checks) => checks.iter().any(|(_, cost)| *cost > 0),
        Operation::Charge(_, cost) => *cost > 0,
        Operation::Lend { .. } => true,
        Operation::Refund(..) | Operation::Settle(..) => false,
    }
}

/// Whether an operation may be sent again when its outcome is unknown. A repeated check takes at
/// most twice, and leases have an identity; without a marker, a repeated refund would create
/// tokens, and a repeated postpaid cost a debt.
pub(super) fn is_repeatable(operation: &Operation) -> bool {
    match operation {
        Operation::Charge(bucket, cost) | Operation::Refund(bucket, cost) => {
            *cost == 0 || bucket.marker.is_some()
        }
        _ => true,
    }
}

/// Arguments of the script for a batch of operations.
#[derive(Default)]
struct Arguments {
    /// Index of each bucket in `keys`.
    indexes: HashMap<String, usize>,
    keys: Vec<String>,
    arguments: Vec<Vec<u8>>,
}

/// Appends the keys and arguments of operations on buckets with the same hash tag to the script
/// command.
pub(super) fn encode(
    mut command: Cmd,
    epoch_key: &str,
    config: &RedisConfig,
    reading: Option<Reading>,
    operations: &[&Operation],
) -> Cmd {
    let mut arguments = Arguments::default();
    for operation in operations {
        arguments.operation(operation);
    }
    command.arg(arguments.keys.len() + 2).arg(epoch_key);
    // The name of a limit has no `@`.
    command.arg(format!("{epoch_key}@node"));
    for key in &arguments.keys {
        command.arg(key);
    }
    command.arg(match (config.quarantine, config.acknowledged_by) {
        (None, 0) => "unprotected",
        _ if reading.is_some_and(|reading| reading.is_managed) => "managed",
        (Some(_), _) => "fenced",
        (None, _) => "acknowledged",
    });
    command.arg(micros(config.quarantine_after_loss()));
    command.arg(match reading {
        None => "unknown",
        Some(reading) if reading.is_primary => "primary",
        Some(_) => "replica",
    });
    match reading.and_then(|reading| reading.evicted_keys) {
        Some(count) => command.arg(count),
        None => command.arg(""),
    };
    for word in &arguments.arguments {
        command.arg(word.as_slice());
    }
    command
}

impl Arguments {
    fn word(&mut self, word: impl AsRef<[u8]>) {
        self.arguments.push(word.as_ref().to_vec());
    }

    fn number(&mut self, number: u64) {
        self.arguments.push(number.to_string().into_bytes());
    }

    fn count(&mut self, count: usize) {
        self.arguments.push(count.to_string().into_bytes());
    }

    fn operation(&mut self, operation: &Operation) {
        for marker in operation.buckets().flat_map(|bucket| &bucket.former_marker) {
            self.keys.push(marker.clone());
            self.word("unless");
            self.count(self.keys.len());
        }
        for marker in operation.buckets().flat_map(|bucket| &bucket.marker) {
            self.keys.push(marker.clone());
            self.word("once");
            self.count(self.keys.len());
            self.number(micros(RETRY_WINDOW) / 1_000);
        }
        match operation {
            Operation::Check(checks) => {
                self.word("check");
                self.count(checks.len());
                for (bucket, cost) in checks {
                    self.bucket(bucket);
                    self.number(*cost);
                }
            }
            Operation::Charge(bucket, cost) => {
                self.word("charge");
                self.bucket(bucket);
                self.number(*cost);
            }
            Operation::Refund(bucket, cost) => {
                self.word("refund");
                self.bucket(bucket);
                self.number(*cost);
            }
            Operation::Lend {
                bucket,
                id,
                tokens,
                lifetime,
                settled,
            } => {
                self.word("lend");
                self.bucket(bucket);
                self.word(id.0.as_bytes());
                self.number(*tokens);
                self.number(micros(*lifetime));
                self.settled(settled);
            }
            Operation::Settle(bucket, settled) => {
                self.word("settle");
                self.bucket(bucket);
                self.settled(settled);
            }
        }
    }

    /// Adds a bucket by its index in KEYS.
    fn bucket(&mut self, bucket: &BucketRef) {
        let next = self.keys.len() + 1;
        let index = *self.indexes.entry(bucket.key.clone()).or_insert(next);
        if index == next {
            self.keys.push(bucket.key.clone());
        }
        self.count(index);
        self.number(bucket.shape.units_per_token());
        self.number(bucket.shape.units_per_micro());
        self.number(bucket.shape.burst());
        // The script reads the origin when it loads the bucket.
        if index == next {
            self.word(match bucket.origin.initial {
                Initial::Auto => "auto",
                Initial::Full => "full",
                Initial::Empty => "empty",
            });
            let history = bucket.origin.history.as_ref();
            self.word(history.map(ToString::to_string).unwrap_or_default());
        }
    }

    fn settled(&mut self, settled: &[Settled]) {
        self.count(settled.len());
        for one in settled {
            self.word(one.id.0.as_bytes());
            self.word(one.epoch.0.as_bytes());
            self.number(one.unspent);
        }
    }
}

/// Reads the script's replies to a number of operations.
///
/// # Errors
/// [`LimiterError::Unavailable`] when the value is invalid.
pub(super) fn decode(value: &Value, count: usize) -> Result<Vec<Response>, LimiterError> {
    let read = || -> Option<Vec<Response>> {
        let (epoch, responses) = list(value)?.split_first()?;
        let Value::BulkString(epoch) = epoch else {
            return None;
        };
        let epoch = Epoch(std::str::from_utf8(epoch).ok()?.into());
        responses
            .iter()
            .map(|response| one(response, &epoch))
            .collect()
    };
    let responses = read().filter(|responses| responses.len() == count);
    responses.ok_or_else(|| LimiterError::Unavailable("Redis sent an invalid response".to_owned()))
}

fn list(value: &Value) -> Option<&[Value]> {
    match value {
        Value::Array(values) => Some(values),
        _ => None,
    }
}

fn one(response: &Value, epoch: &Epoch) -> Option<Response> {
    let whole = |value: &Value| match value {
        Value::Int(number) => u64::try_from(*number).ok(),
        _ => None,
    };
    let numbers: Option<Vec<u64>> = list(response)?.iter().map(whole).collect();
    let numbers = numbers?;
    let (granted, levels) = match numbers.split_first() {
        None => (true, &[][..]),
        Some((granted, levels)) => (*granted == 1, levels),
    };
    let levels = levels.chunks(4).map(|level| match level {
        [tokens, until_held, until_full, owed] => Some(Level {
            holds: *until_held == 0,
            tokens: *tokens,
            owed: *owed,
            until_held: Duration::from_micros(*until_held),
            until_full: Duration::from_micros(*until_full),
        }),
        _ => None,
    });
    Some(Response {
        granted,
        is_quarantined: numbers.first() == Some(&2),
        levels: levels.collect::<Option<_>>()?,
        epoch: epoch.clone(),
    })
}

/// Combines the replies of all parts of a bucket to their shares of a postpaid cost; `None` if one
/// is invalid.
pub(super) fn sum(mut responses: Vec<Response>, cost: u64) -> Option<Response> {
    let mut sum = responses.pop()?;
    let level = sum.levels.first_mut()?;
    for response in &responses {
        let part = response.levels.first()?;
        sum.granted |= response.granted;
        sum.is_quarantined |= response.is_quarantined;
        level.tokens += part.tokens;
        level.owed += part.owed;
        level.until_held = level.until_held.max(part.until_held);
        level.until_full = level.until_full.max(part.until_full);
    }
    sum.granted &= level.tokens + cost > level.owed;
    let repaid = level.tokens.min(level.owed);
    level.tokens -= repaid;
    level.owed -= repaid;
    if sum.granted {
        level.until_held = Duration::ZERO;
        sum.is_quarantined = false;
    }
    Some(sum)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_debt_of_one_part_counts_against_the_tokens_of_the_others() {
        let part = |tokens, owed| {
            let numbers = [i64::from(tokens > 0), tokens, owed, 9, owed].map(Value::Int);
            one(&Value::Array(numbers.to_vec()), &Epoch("".into())).unwrap()
        };
        for (owed, expected) in [(4, (true, 1, 0)), (5, (false, 0, 0)), (7, (false, 0, 2))] {
            let sum = sum(vec![part(5, 0), part(0, owed)], 0).unwrap();
            let level = sum.levels[0];
            assert_eq!((sum.granted, level.tokens, level.owed), expected);
            assert_eq!(level.until_held.is_zero(), sum.granted);
        }
    }
}
