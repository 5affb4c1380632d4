//! Pipelines in a transaction from the application's own sqlx pool. sqlx cannot pipeline, so each
//! statement costs a round trip.

use futures_util::TryStreamExt as _;
use futures_util::future::BoxFuture;
use sqlx::encode::IsNull;
use sqlx::postgres::types::Oid;
use sqlx::postgres::{PgArgumentBuffer, PgDatabaseError, PgSeverity, PgTypeInfo};
use sqlx::{AssertSqlSafe, Either, PgConnection, Postgres, Row as _, ValueRef as _};
use tokio_postgres::types::Type;

use super::request::{Kind, Request, Response};
use super::row::Source;
use super::value::{BoxError, Encoded};
use super::{Executor, InTransaction, PgError, PgRow, Pipeline, Responses, Savepoint};
use crate::StoreError;

impl Executor for sqlx::PgTransaction<'_> {
    fn send(&mut self, pipeline: Pipeline) -> BoxFuture<'_, Result<Responses, PgError>> {
        Box::pin(async move {
            for request in &pipeline.0 {
                request.check()?;
            }
            let mut responses = Vec::new();
            for request in &pipeline.0 {
                let response = execute(self, request).await;
                responses.push(response.map_err(|error| request.explain(error.into()))?);
            }
            Ok(Responses(responses))
        })
    }
}

impl InTransaction for sqlx::PgTransaction<'_> {
    fn defer(&mut self, pipeline: Pipeline) -> BoxFuture<'_, Result<(), PgError>> {
        Box::pin(async move { self.send(pipeline).await.map(drop) })
    }

    fn savepoint(&mut self) -> BoxFuture<'_, Result<Box<dyn Savepoint + '_>, PgError>> {
        let connection: &mut PgConnection = self;
        Box::pin(async move {
            let nested: Box<dyn Savepoint> = Box::new(sqlx::Connection::begin(connection).await?);
            Ok(nested)
        })
    }
}

impl Savepoint for sqlx::PgTransaction<'_> {
    fn transaction(&mut self) -> &mut dyn InTransaction {
        self
    }

    fn release<'a>(self: Box<Self>) -> BoxFuture<'a, Result<(), PgError>>
    where
        Self: 'a,
    {
        Box::pin(async move { Ok((*self).commit().await?) })
    }

    fn rollback<'a>(self: Box<Self>) -> BoxFuture<'a, Result<(), PgError>>
    where
        Self: 'a,
    {
        Box::pin(async move { Ok((*self).rollback().await?) })
    }
}

async fn execute(connection: &mut PgConnection, request: &Request) -> sqlx::Result<Response> {
    let sql = AssertSqlSafe(request.sql().into_owned());
    let mut response = Response::default();
    if request.kind == Kind::Script {
        sqlx::Executor::execute(connection, sql).await?;
        return Ok(response);
    }
    let mut query = sqlx::query(sql).persistent(request.kind == Kind::Prepared);
    for (value, kind) in std::iter::zip(request.values(), &request.signature.types) {
        query = query.bind(Typed(value, Oid(kind.oid())));
    }
    let mut results = sqlx::Executor::fetch_many(connection, query);
    while let Some(result) = results.try_next().await? {
        match result {
            Either::Left(done) => response.rows_affected = done.rows_affected(),
            Either::Right(row) => response.rows.push(PgRow(Source::Sqlx(row))),
        }
    }
    Ok(response)
}

pub(super) fn column(row: &sqlx::postgres::PgRow, index: usize) -> Option<(Type, Encoded<'_>)> {
    let value = row.try_get_raw(index).ok()?;
    let kind = Type::from_oid(value.type_info().oid()?.0)?;
    Some((kind, Encoded(value.as_bytes().ok())))
}

/// A parameter whose type is known only at run time.
struct Typed<'a>(Encoded<'a>, Oid);

impl sqlx::Type<Postgres> for Typed<'_> {
    fn type_info() -> PgTypeInfo {
        PgTypeInfo::with_oid(Oid(Type::UNKNOWN.oid()))
    }
}

impl sqlx::Encode<'_, Postgres> for Typed<'_> {
    fn encode_by_ref(&self, buffer: &mut PgArgumentBuffer) -> Result<IsNull, BoxError> {
        let Encoded(bytes) = self.0;
        sqlx::Encode::<Postgres>::encode(bytes, buffer)
    }

    fn produces(&self) -> Option<PgTypeInfo> {
        Some(PgTypeInfo::with_oid(self.1))
    }
}

impl From<sqlx::Error> for PgError {
    fn from(error: sqlx::Error) -> Self {
        use sqlx::Error;
        if let Error::Database(response) = &error
            && let Some(response) = response.try_downcast_ref::<PgDatabaseError>()
        {
            let is_fatal = matches!(response.severity(), PgSeverity::Fatal | PgSeverity::Panic);
            return Self::of_response(
                response.code(),
                response.message(),
                response.routine(),
                is_fatal,
            );
        }
        match error {
            Error::Io(io) => Self::of_io(&io),
            Error::Tls(_) | Error::Protocol(_) | Error::PoolClosed => Self::lost(error.to_string()),
            Error::PoolTimedOut => super::pool::EXHAUSTED.into(),
            _ => StoreError::Database(error.to_string()).into(),
        }
    }
}

impl From<sqlx::Error> for StoreError {
    fn from(error: sqlx::Error) -> Self {
        PgError::from(error).into()
    }
}
