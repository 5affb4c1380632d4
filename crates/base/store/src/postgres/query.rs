//! Single statements.

use std::borrow::Cow;

use super::request::{Kind, Request, SizeLimit};
use super::{Decode, Executor, FromRow, Parameter, PgError, PgRow, Pipeline, Responses, Slot};
use crate::StoreError;

/// A statement with its values, whose rows are read as `T`. Run it alone, or [add](Pipeline::add)
/// it to a pipeline.
///
/// Its columns must have built-in types or domains of them. Cast an array of a domain, as in
/// `array_agg(sku)::text[]`, because the driver would look that type up in the middle of a
/// pipeline.
#[derive(Debug)]
#[must_use]
pub struct PgQuery<T = PgRow> {
    pub(super) request: Box<Request>,
    pub(super) convert: fn(PgRow) -> Result<T, StoreError>,
}

/// Starts a statement. Values from outside belong into [parameters](PgQuery::bind), never into
/// `sql`.
pub fn query(sql: impl Into<Cow<'static, str>>) -> PgQuery {
    PgQuery {
        request: Box::new(Request::new(Kind::Prepared, sql)),
        convert: Ok,
    }
}

/// Starts a statement that returns the first column of each row.
pub fn query_scalar<T: for<'a> Decode<'a>>(sql: impl Into<Cow<'static, str>>) -> PgQuery<T> {
    query(sql).map(|row| row.try_get(0))
}

/// Starts a statement that returns each row as a tuple.
pub fn query_as<T: FromRow>(sql: impl Into<Cow<'static, str>>) -> PgQuery<T> {
    query(sql).map(T::from_row)
}

/// Creates a script of one or more statements, which have no parameters and return no rows. They
/// must neither begin nor end a transaction.
pub fn script(sql: impl Into<Cow<'static, str>>) -> PgQuery {
    let mut script = query(sql);
    script.request.kind = Kind::Script;
    script
}

impl PgQuery {
    /// Makes this write a `WITH` clause of another one. `main` gets the number of values that are
    /// bound so far, and returns the SQL of that other write.
    pub(crate) fn combine(mut self, main: fn(usize) -> String) -> Self {
        let signature = &mut self.request.signature;
        let main = main(signature.types.len());
        signature.sql = format!("WITH combined AS (\n{}\n)\n{main}", signature.sql).into();
        self
    }

    /// Converts each row.
    pub fn map<T>(self, convert: fn(PgRow) -> Result<T, StoreError>) -> PgQuery<T> {
        PgQuery {
            request: self.request,
            convert,
        }
    }
}

impl<T> PgQuery<T> {
    /// Adds the next value: first `$1`, then `$2`.
    pub fn bind<P: Parameter>(mut self, value: P) -> Self {
        self.request.bind(&value, P::TYPE);
        self
    }

    /// Records the statement's duration under `name`, for metrics, traces and incident reports. In
    /// a pipeline, that is the time from the previous response to its own, so the first statement's
    /// duration includes the network latency.
    pub fn named(mut self, name: &'static str) -> Self {
        self.request.name = Some(name);
        self
    }

    /// Does not keep the statement prepared, so the server parses it on each call. Use it for a
    /// statement that is rare, or whose columns vary.
    pub fn unprepared(mut self) -> Self {
        self.request.kind = Kind::Unprepared;
        self
    }

    /// Makes an `INSERT`, `UPDATE` or `DELETE` fail with `error` unless it changes exactly this
    /// many rows. For a statement that starts with `SELECT`, it checks the number of rows found
    /// instead, and the rows are not returned.
    ///
    /// The server does the check, because the `COMMIT` of the same pipeline has run by the time
    /// that we see a count. The statement must have no `RETURNING`, and all its values must be
    /// bound before this call.
    pub fn expect_rows(self, rows: usize, error: fn() -> StoreError) -> Self {
        let mut query = self.bind(i64::try_from(rows).unwrap_or(i64::MAX));
        let request = &mut query.request;
        request.signature.expected_rows = Some(request.signature.types.len());
        request.wrong_row_count = Some(error);
        query
    }

    /// Limits the memory that a result takes. Consecutive rows form groups, such as the rows of one
    /// product, and `starts_group` recognizes a group's first row. Once the rows exceed
    /// `max_bytes`, the current group is completed, and later rows are discarded as they arrive.
    /// [`Responses::rows_affected`] still counts them. In a `sqlx` transaction, this limit has no
    /// effect.
    pub fn truncate(mut self, max_bytes: usize, starts_group: fn(&PgRow) -> bool) -> Self {
        self.request.size_limit = Some(SizeLimit {
            max_bytes,
            starts_group,
        });
        self
    }

    /// Replaces the statement's errors, for example a duplicate key with a conflict. This also
    /// applies if the statement is deferred, and its error is reported by a later pipeline.
    pub fn map_err(mut self, map: fn(StoreError) -> StoreError) -> Self {
        self.request.map_error = map;
        self
    }

    /// Runs the statement, and returns its rows.
    pub async fn fetch_all(self, executor: impl Executor) -> Result<Vec<T>, PgError> {
        let (mut responses, slot) = self.run(executor).await?;
        Ok(responses.all(slot)?)
    }

    /// Runs the statement, and returns its first row if it has one.
    pub async fn fetch_optional(self, executor: impl Executor) -> Result<Option<T>, PgError> {
        let (mut responses, slot) = self.run(executor).await?;
        Ok(responses.optional(slot)?)
    }

    /// Runs the statement, and returns its first row. It is an error if there is none.
    pub async fn fetch_one(self, executor: impl Executor) -> Result<T, PgError> {
        let (mut responses, slot) = self.run(executor).await?;
        Ok(responses.one(slot)?)
    }

    /// Runs the statement, and returns the number of rows that it has changed or selected.
    pub async fn execute(self, executor: impl Executor) -> Result<u64, PgError> {
        let (responses, slot) = self.run(executor).await?;
        Ok(responses.rows_affected(&slot))
    }

    async fn run(self, mut executor: impl Executor) -> Result<(Responses, Slot<T>), PgError> {
        let mut pipeline = Pipeline::new();
        let slot = pipeline.add(self);
        Ok((executor.send(pipeline).await?, slot))
    }
}
