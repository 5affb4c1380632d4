//! Rows of a result.

use std::fmt::Display;

use tokio_postgres::types::Type;

use super::value::{Decode, Encoded};
use crate::StoreError;

/// A row of a result.
pub struct PgRow(pub(super) Source);

pub(super) enum Source {
    Own(tokio_postgres::Row),
    #[cfg(feature = "sqlx")]
    Sqlx(sqlx::postgres::PgRow),
}

impl std::fmt::Debug for PgRow {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PgRow").finish_non_exhaustive()
    }
}

impl PgRow {
    /// Reads a column by its name, or by its position from 0.
    ///
    /// # Errors
    /// [`StoreError::Corrupt`] if the value does not fit `T`, [`StoreError::Database`] if there is
    /// no such column.
    pub fn try_get<'a, T: Decode<'a>, C: ColumnIndex + Copy>(
        &'a self,
        column: C,
    ) -> Result<T, StoreError> {
        let (kind, Encoded(bytes)) = self.encoded(&column)?;
        if bytes.is_some() && !T::accepts(&kind) {
            return Err(unreadable(&column, &format_args!("its type is {kind}")));
        }
        T::from_sql_nullable(&kind, bytes).map_err(|error| unreadable(&column, &error))
    }

    fn encoded(&self, column: &dyn ColumnIndex) -> Result<(Type, Encoded<'_>), StoreError> {
        let found = column.position(self).and_then(|index| match &self.0 {
            Source::Own(row) => {
                let kind = row.columns().get(index)?.type_().clone();
                Some((kind, row.try_get(index).ok()?))
            }
            #[cfg(feature = "sqlx")]
            Source::Sqlx(row) => super::foreign::column(row, index),
        });
        found.ok_or_else(|| StoreError::Database(format!("the result has no column `{column}`")))
    }
}

fn unreadable(column: &dyn Display, reason: &dyn Display) -> StoreError {
    StoreError::Corrupt(format!("cannot read the column `{column}`: {reason}"))
}

/// The name or the position of a column.
pub trait ColumnIndex: Display {
    #[doc(hidden)]
    fn position(&self, row: &PgRow) -> Option<usize>;
}

impl ColumnIndex for usize {
    fn position(&self, _: &PgRow) -> Option<usize> {
        Some(*self)
    }
}

/// If several columns have the name, the last one counts.
impl ColumnIndex for &str {
    fn position(&self, row: &PgRow) -> Option<usize> {
        match &row.0 {
            Source::Own(row) => row
                .columns()
                .iter()
                .rposition(|column| column.name() == *self),
            #[cfg(feature = "sqlx")]
            Source::Sqlx(row) => sqlx::ColumnIndex::index(self, row).ok(),
        }
    }
}

/// A tuple with the first columns of a row.
pub trait FromRow: Sized {
    #[doc(hidden)]
    fn from_row(row: PgRow) -> Result<Self, StoreError>;
}

macro_rules! tuple {
    ($($column:ident $index:literal),*) => {
        impl<$($column: for<'a> Decode<'a>),*> FromRow for ($($column,)*) {
            fn from_row(row: PgRow) -> Result<Self, StoreError> {
                Ok(($(row.try_get::<$column, usize>($index)?,)*))
            }
        }
    };
}

tuple!(A 0, B 1);
tuple!(A 0, B 1, C 2);
tuple!(A 0, B 1, C 2, D 3);
tuple!(A 0, B 1, C 2, D 3, E 4);
tuple!(A 0, B 1, C 2, D 3, E 4, F 5);
