use super::Usage;
use crate::lease::LendingBucket;

/// A row of the database backend.
#[derive(Clone, Debug)]
pub enum Row {
    /// A token bucket, or the marker that keeps a cost with an id from being applied twice.
    Bucket(LendingBucket),
    /// What a key has used of a quota.
    Usage(Usage),
    /// The record of a receipt.
    Receipt(ReceiptRecord),
}

/// Tokens that a [`Receipt`](crate::Receipt) can give back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReceiptRecord {
    /// Zero after they were given back.
    pub(super) tokens: u64,
    pub(super) issued_us: u64,
    /// End of the quota's period that paid; zero for a token bucket.
    pub(super) period_end_us: u64,
}

#[cfg(feature = "store")]
mod stored {
    use std::time::Duration;

    use super::{LendingBucket, ReceiptRecord, Row, Usage};
    use crate::lease::micros;
    use crate::{Period, RECEIPT_LIFETIME};

    /// A monthly quota's row from before the migration `0003_plans` has this kind too, until its
    /// next change.
    const DAILY_USAGE: u64 = 1;
    const RECEIPT: u64 = 2;
    const MONTHLY_USAGE: u64 = 3;
    /// Shortest time for which the row of a full bucket is kept. An open transaction with an
    /// earlier time may still need it.
    const KEEP_FULL: Duration = Duration::from_mins(1);
    /// Time for which a day's usage is kept afterwards, in case the clock is set back into it.
    const KEEP_DAILY_USAGE: Duration = Duration::from_hours(7 * 24);
    /// Time for which a month's usage is kept afterwards. It is listed during the next month.
    const KEEP_MONTHLY_USAGE: Duration = Duration::from_hours(32 * 24);

    /// The form in which a store keeps it. Like a bucket, the other kinds have five little-endian
    /// numbers of 8 bytes. The first one is zero, which no bucket has, and the second one is the
    /// kind.
    impl Row {
        /// Serializes the row for storage.
        #[must_use]
        pub fn to_bytes(&self) -> Vec<u8> {
            let numbers = match self {
                Self::Bucket(bucket) => return bucket.to_bytes(),
                Self::Usage(usage) => {
                    let kind = match usage.period {
                        Period::Day => DAILY_USAGE,
                        Period::Month => MONTHLY_USAGE,
                    };
                    [
                        0,
                        kind,
                        usage.used,
                        usage.previously_used,
                        usage.period_end_us,
                    ]
                }
                Self::Receipt(record) => [
                    0,
                    RECEIPT,
                    record.tokens,
                    record.issued_us,
                    record.period_end_us,
                ],
            };
            numbers.into_iter().flat_map(u64::to_le_bytes).collect()
        }

        /// Reads the output of [`Row::to_bytes`]; `None` when the content is invalid.
        #[must_use]
        pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
            let numbers: [[u8; 8]; 5] = *bytes.as_chunks().0.first_chunk()?;
            match numbers.map(u64::from_le_bytes) {
                [
                    0,
                    kind @ (DAILY_USAGE | MONTHLY_USAGE),
                    used,
                    previously_used,
                    period_end_us,
                ] => Some(Self::Usage(Usage {
                    used,
                    previously_used,
                    period_end_us,
                    period: if kind == DAILY_USAGE {
                        Period::Day
                    } else {
                        Period::Month
                    },
                })),
                [0, RECEIPT, tokens, issued_us, period_end_us] => {
                    Some(Self::Receipt(ReceiptRecord {
                        tokens,
                        issued_us,
                        period_end_us,
                    }))
                }
                _ => LendingBucket::from_bytes(bytes).map(Self::Bucket),
            }
        }

        /// Time from which the row no longer counts toward its limit's maximum number of buckets.
        #[must_use]
        pub fn used_until_us(&self) -> u64 {
            match self {
                Self::Bucket(bucket) => bucket.full_at_us(),
                Self::Usage(usage) => usage.period_end_us,
                Self::Receipt(record) => record.issued_us.saturating_add(micros(RECEIPT_LIFETIME)),
            }
        }

        /// The moment from which the row may be deleted.
        #[must_use]
        pub fn kept_until_us(&self) -> u64 {
            let margin = match self {
                Self::Usage(usage) if usage.period == Period::Month => KEEP_MONTHLY_USAGE,
                Self::Usage(_) => KEEP_DAILY_USAGE,
                Self::Bucket(_) | Self::Receipt(_) => KEEP_FULL,
            };
            self.used_until_us().saturating_add(micros(margin))
        }
    }
}
