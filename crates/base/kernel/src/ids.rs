use std::sync::{Arc, Mutex, PoisonError};

use uuid::{Builder, Uuid};

use crate::{Clock, Entropy};

/// Generator of UUIDv7 ids (RFC 9562 §5.7): 48 bits of milliseconds and 74 random bits.
///
/// Each id is greater than the one before, also within a millisecond or after the clock went back.
/// In these cases the random bits are those of the last id plus a random number (RFC 9562 §6.2,
/// method 2).
#[derive(Clone, Debug)]
pub struct Ids {
    clock: Clock,
    entropy: Entropy,
    last: Arc<Mutex<Last>>,
}

#[derive(Debug, Default)]
struct Last {
    millis: u64,
    tail: u128,
}

/// The random part of a UUIDv7: 12 bits before the variant and 62 after it.
const TAIL_BITS: u32 = 74;
const TAIL_MASK: u128 = (1 << TAIL_BITS) - 1;

impl Ids {
    /// Creates a generator. Ids of its clones are also in order.
    pub fn new(clock: Clock, entropy: Entropy) -> Self {
        Self {
            clock,
            entropy,
            last: Arc::default(),
        }
    }

    /// Returns the next id.
    pub fn next(&self) -> Uuid {
        let now = u64::try_from(self.clock.now().as_millis()).unwrap_or_default();
        let random = u128::from_le_bytes(self.entropy.bytes());
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        if now > last.millis {
            // The highest bit is 0, so that further ids of this millisecond do not overflow.
            *last = Last {
                millis: now,
                tail: random & (TAIL_MASK >> 1),
            };
        } else {
            last.tail += 1 + (random & 0xffff_ffff);
            if last.tail > TAIL_MASK {
                *last = Last {
                    millis: last.millis + 1,
                    tail: random & (TAIL_MASK >> 1),
                };
            }
        }
        assemble(last.millis, last.tail)
    }
}

fn assemble(millis: u64, tail: u128) -> Uuid {
    let high = (tail >> 62) & 0xfff;
    let low = tail & ((1 << 62) - 1);
    let bits = (u128::from(millis) << 80) | (high << 64) | low;
    // The builder sets the bits of version and variant.
    Builder::from_u128(bits)
        .with_version(uuid::Version::SortRand)
        .with_variant(uuid::Variant::RFC4122)
        .into_uuid()
}
