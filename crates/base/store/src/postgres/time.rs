use sqlx::error::BoxDynError;
use sqlx::postgres::{PgTypeInfo, PgValueFormat, PgValueRef};
use sqlx::types::time::OffsetDateTime;
use sqlx::{Decode, Postgres, Type};
use stanchion_kernel::Timestamp;

/// The start of the year 2000, from which PostgreSQL counts, in microseconds since the Unix epoch.
const EPOCH_US: i64 = 946_684_800_000_000;
/// The first day of the year 1 and the last day of the year 9999.
const FIRST_US: i64 = -62_135_596_800_000_000;
const LAST_US: i64 = 253_402_214_400_000_000;

/// A `timestamptz` of a stored row. `infinity` and other times outside of the years 1 to 9999 are read as the nearest valid day.
///
/// An operator may well set an expiry to `infinity`. The types of the crate `time` would then fail every query that returns the row.
#[derive(Clone, Copy, Debug)]
pub struct StoredTime(Timestamp);

impl StoredTime {
    /// Returns the time.
    pub const fn get(self) -> Timestamp {
        self.0
    }
}

impl Type<Postgres> for StoredTime {
    fn type_info() -> PgTypeInfo {
        <OffsetDateTime as Type<Postgres>>::type_info()
    }
}

impl Decode<'_, Postgres> for StoredTime {
    fn decode(value: PgValueRef<'_>) -> Result<Self, BoxDynError> {
        Ok(Self(match value.format() {
            PgValueFormat::Binary => {
                let us = <i64 as Decode<Postgres>>::decode(value)?;
                Timestamp::from_micros(us.saturating_add(EPOCH_US).clamp(FIRST_US, LAST_US))
            }
            PgValueFormat::Text => Timestamp::from_datetime(Decode::<Postgres>::decode(value)?),
        }))
    }
}
