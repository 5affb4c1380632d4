//! Statements that share a round trip.

use std::sync::Arc;

use futures_util::future::BoxFuture;

use super::request::{Request, Response};
use super::{PgError, PgQuery, PgRow};
use crate::StoreError;

/// Statements that are sent together, and cost one round trip.
///
/// The server runs them in order, each with a snapshot of its own. So if one statement waits for a
/// lock, the next one sees what was committed during that wait. The first error fails the pipeline.
/// Several statements that write need a transaction, because each would otherwise commit alone.
#[derive(Debug, Default)]
#[must_use = "a pipeline does nothing unless it is sent"]
pub struct Pipeline(pub(super) Vec<Arc<Request>>);

/// A handle for one statement in a pipeline. Use it to take that statement's rows from the
/// [`Responses`].
#[derive(Debug)]
pub struct Slot<T = PgRow> {
    index: usize,
    convert: fn(PgRow) -> Result<T, StoreError>,
}

/// The results of a pipeline. Its methods take only the slots of that pipeline, and fail if a row
/// cannot be converted.
#[derive(Debug, Default)]
pub struct Responses(pub(super) Vec<Response>);

/// A pool, a connection or a transaction.
pub trait Executor: Send {
    /// Sends a pipeline, and waits for all responses. If the future is dropped, the statements can
    /// still run.
    fn send(&mut self, pipeline: Pipeline) -> BoxFuture<'_, Result<Responses, PgError>>;
}

impl<E: Executor + ?Sized> Executor for &mut E {
    fn send(&mut self, pipeline: Pipeline) -> BoxFuture<'_, Result<Responses, PgError>> {
        (**self).send(pipeline)
    }
}

impl Pipeline {
    /// Creates an empty pipeline.
    pub fn new() -> Self {
        Self::default()
    }

    /// Appends a statement.
    pub fn add<T>(&mut self, query: PgQuery<T>) -> Slot<T> {
        self.0.push(query.request.into());
        Slot {
            index: self.0.len() - 1,
            convert: query.convert,
        }
    }

    /// Whether it has no statement.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl<T> From<PgQuery<T>> for Pipeline {
    fn from(query: PgQuery<T>) -> Self {
        Self(vec![query.request.into()])
    }
}

impl Responses {
    /// Takes a statement's rows.
    #[expect(clippy::needless_pass_by_value, reason = "rows can be taken only once")]
    pub fn all<T>(&mut self, slot: Slot<T>) -> Result<Vec<T>, StoreError> {
        let rows = std::mem::take(&mut self.0[slot.index].rows);
        rows.into_iter().map(slot.convert).collect()
    }

    /// Takes a statement's first row, if it has one.
    pub fn optional<T>(&mut self, slot: Slot<T>) -> Result<Option<T>, StoreError> {
        self.0[slot.index].rows.truncate(1);
        Ok(self.all(slot)?.pop())
    }

    /// Takes a statement's first row. It is an error if there is none.
    pub fn one<T>(&mut self, slot: Slot<T>) -> Result<T, StoreError> {
        self.optional(slot)?
            .ok_or_else(|| StoreError::Database("a statement returned no row".to_owned()))
    }

    /// Returns the number of rows that a statement has changed or selected.
    pub fn rows_affected<T>(&self, slot: &Slot<T>) -> u64 {
        self.0[slot.index].rows_affected
    }
}
