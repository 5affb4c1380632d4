//! The Rust types of parameters and columns.

use std::error::Error;

use bytes::{BufMut as _, BytesMut};
use stanchion_kernel::{Timestamp, Uuid};
use time::OffsetDateTime;
use tokio_postgres::types::{FromSql, IsNull, ToSql, Type, accepts, to_sql_checked};

pub(super) type BoxError = Box<dyn Error + Send + Sync>;

/// A value that a statement can take: an [`Element`], or a list of them as an array.
///
/// Each parameter declares its type. PostgreSQL would otherwise infer one of our domains, which the
/// driver has to look up in the middle of a pipeline.
pub trait Parameter: ToSql {
    #[doc(hidden)]
    const TYPE: Type;
}

/// A boolean, a signed number, a text, bytes, a UUID or a time, or an `Option` of one.
pub trait Element: Parameter {
    #[doc(hidden)]
    const ARRAY: Type;
}

/// A type that a column can be read as. It must match exactly, so an `integer` is no `i64`.
pub trait Decode<'a>: FromSql<'a> {}

impl<'a, T: FromSql<'a>> Decode<'a> for T {}

macro_rules! elements {
    ($($rust:ty => $single:ident, $array:ident;)*) => {$(
        impl Parameter for $rust {
            const TYPE: Type = Type::$single;
        }

        impl Element for $rust {
            const ARRAY: Type = Type::$array;
        }
    )*};
}

elements! {
    bool => BOOL, BOOL_ARRAY;
    i16 => INT2, INT2_ARRAY;
    i32 => INT4, INT4_ARRAY;
    i64 => INT8, INT8_ARRAY;
    f64 => FLOAT8, FLOAT8_ARRAY;
    &str => TEXT, TEXT_ARRAY;
    String => TEXT, TEXT_ARRAY;
    &[u8] => BYTEA, BYTEA_ARRAY;
    [u8; 32] => BYTEA, BYTEA_ARRAY;
    Vec<u8> => BYTEA, BYTEA_ARRAY;
    Uuid => UUID, UUID_ARRAY;
    OffsetDateTime => TIMESTAMPTZ, TIMESTAMPTZ_ARRAY;
    Interval => INTERVAL, INTERVAL_ARRAY;
}

impl<T: Parameter> Parameter for &T {
    const TYPE: Type = T::TYPE;
}

impl<T: Element> Element for &T {
    const ARRAY: Type = T::ARRAY;
}

impl<T: Parameter> Parameter for Option<T> {
    const TYPE: Type = T::TYPE;
}

impl<T: Element> Element for Option<T> {
    const ARRAY: Type = T::ARRAY;
}

impl<T: Element> Parameter for Vec<T> {
    const TYPE: Type = T::ARRAY;
}

impl<T: Element> Parameter for &[T] {
    const TYPE: Type = T::ARRAY;
}

/// An `interval` of this many microseconds.
#[derive(Debug)]
pub(crate) struct Interval(pub(crate) i64);

impl ToSql for Interval {
    fn to_sql(&self, _: &Type, out: &mut BytesMut) -> Result<IsNull, BoxError> {
        out.put_i64(self.0);
        // Days and months.
        out.put_i32(0);
        out.put_i32(0);
        Ok(IsNull::No)
    }

    accepts!(INTERVAL);
    to_sql_checked!();
}

/// A value in PostgreSQL's binary format.
pub(super) struct Encoded<'a>(pub(super) Option<&'a [u8]>);

/// Shows no value, because the driver's debug log prints every parameter.
impl std::fmt::Debug for Encoded<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("***")
    }
}

impl ToSql for Encoded<'_> {
    fn to_sql(&self, _: &Type, out: &mut BytesMut) -> Result<IsNull, BoxError> {
        self.0.to_sql(&Type::BYTEA, out)
    }

    fn accepts(_: &Type) -> bool {
        true
    }

    to_sql_checked!();
}

impl<'a> FromSql<'a> for Encoded<'a> {
    fn from_sql(_: &Type, bytes: &'a [u8]) -> Result<Self, BoxError> {
        Ok(Self(Some(bytes)))
    }

    fn from_sql_null(_: &Type) -> Result<Self, BoxError> {
        Ok(Self(None))
    }

    fn accepts(_: &Type) -> bool {
        true
    }
}

/// The start of the year 2000, from which PostgreSQL counts, in microseconds since the Unix epoch.
const EPOCH_US: i64 = 946_684_800_000_000;
/// The first day of the year 1 and the last day of the year 9999.
const FIRST_US: i64 = -62_135_596_800_000_000;
const LAST_US: i64 = 253_402_214_400_000_000;

/// A `timestamptz` of a stored row. `infinity` and other times outside of the years 1 to 9999 are
/// read as the nearest valid day.
///
/// An operator may well set an expiry to `infinity`. The types of the crate `time` would then fail
/// every query that returns the row.
#[derive(Clone, Copy, Debug)]
pub struct StoredTime(Timestamp);

impl StoredTime {
    /// Returns the time.
    pub const fn get(self) -> Timestamp {
        self.0
    }
}

impl FromSql<'_> for StoredTime {
    fn from_sql(_: &Type, bytes: &[u8]) -> Result<Self, BoxError> {
        let us = i64::from_sql(&Type::INT8, bytes)?.saturating_add(EPOCH_US);
        Ok(Self(Timestamp::from_micros(us.clamp(FIRST_US, LAST_US))))
    }

    accepts!(TIMESTAMPTZ);
}
