//! A statement as it goes to the server, and its response.

use std::borrow::Cow;
use std::ops::Range;

use bytes::BytesMut;
use tokio_postgres::types::{IsNull, ToSql, Type};

use super::error::{Cause, WRONG_ROW_COUNT};
use super::value::Encoded;
use super::{PgError, PgRow};
use crate::StoreError;

/// A statement whose values are already encoded.
pub(super) struct Request {
    pub(super) kind: Kind,
    pub(super) signature: Signature,
    /// The name under which its duration is recorded.
    pub(super) name: Option<&'static str>,
    pub(super) map_error: fn(StoreError) -> StoreError,
    pub(super) wrong_row_count: Option<fn() -> StoreError>,
    pub(super) size_limit: Option<SizeLimit>,
    /// The reason why a value could not be encoded.
    invalid: Option<String>,
    bytes: BytesMut,
    /// The place of each value in `bytes`; `None` for `NULL`.
    values: Vec<Option<Range<usize>>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// Stays prepared, if the connection allows that.
    Prepared,
    Unprepared,
    /// Any number of statements without parameters or rows.
    Script,
    Begin,
    Commit,
    Rollback,
    RollbackToSavepoint,
}

/// The arguments of [`PgQuery::truncate`](super::PgQuery::truncate).
pub(super) struct SizeLimit {
    pub(super) max_bytes: usize,
    pub(super) starts_group: fn(&PgRow) -> bool,
}

/// The identity of a prepared statement.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Signature {
    pub(super) sql: Cow<'static, str>,
    pub(super) types: Vec<Type>,
    /// The number of the parameter with the expected number of changed rows.
    pub(super) expected_rows: Option<usize>,
}

#[derive(Debug, Default)]
pub(super) struct Response {
    pub(super) rows: Vec<PgRow>,
    pub(super) rows_affected: u64,
    /// Whether a [`Kind::Begin`] behind a pooler has reached a read-only server.
    pub(super) is_read_only: bool,
}

impl Request {
    pub(super) fn new(kind: Kind, sql: impl Into<Cow<'static, str>>) -> Self {
        Self {
            kind,
            signature: Signature {
                sql: sql.into(),
                types: Vec::new(),
                expected_rows: None,
            },
            name: None,
            map_error: std::convert::identity,
            wrong_row_count: None,
            size_limit: None,
            invalid: None,
            bytes: BytesMut::new(),
            values: Vec::new(),
        }
    }

    pub(super) fn bind(&mut self, value: &dyn ToSql, kind: Type) {
        let start = self.bytes.len();
        match value.to_sql_checked(&kind, &mut self.bytes) {
            Ok(IsNull::No) => self.values.push(Some(start..self.bytes.len())),
            Ok(IsNull::Yes) => self.values.push(None),
            Err(error) => self.invalid = Some(format!("cannot encode a {kind}: {error}")),
        }
        self.signature.types.push(kind);
    }

    /// Fails if a value could not be encoded.
    pub(super) fn check(&self) -> Result<(), StoreError> {
        match &self.invalid {
            Some(reason) => Err(StoreError::Database(reason.clone())),
            None => Ok(()),
        }
    }

    pub(super) fn values(&self) -> Vec<Encoded<'_>> {
        self.values
            .iter()
            .map(|place| Encoded(place.clone().map(|place| &self.bytes[place])))
            .collect()
    }

    /// Returns the text for the server.
    pub(super) fn sql(&self) -> Cow<'_, str> {
        let sql = &self.signature.sql;
        let returning = if sql.starts_with("SELECT") {
            ""
        } else {
            "RETURNING 1"
        };
        match self.signature.expected_rows {
            None => Cow::Borrowed(sql),
            // Plain SQL has no `RAISE`. A failing cast serves as well as a function, and needs
            // neither a migration nor a grant.
            Some(expected) => Cow::Owned(format!(
                "WITH changed AS (\n{sql}\n{returning})\n\
                 SELECT ('{WRONG_ROW_COUNT}' || count(*))::integer FROM changed HAVING count(*) <> ${expected}"
            )),
        }
    }

    /// Gives a failure the meaning that it has for this statement.
    pub(super) fn explain(&self, mut failure: PgError) -> PgError {
        failure.error = match self.wrong_row_count {
            Some(error) if failure.cause == Cause::WrongRowCount => error(),
            _ => (self.map_error)(failure.error),
        };
        failure
    }
}

/// Shows no values, because they can be secrets.
impl std::fmt::Debug for Request {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.signature.fmt(f)
    }
}
