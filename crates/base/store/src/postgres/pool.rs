use std::sync::Arc;

use futures_util::future::BoxFuture;
use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt as _, TryStreamExt as _};
use sqlx::pool::PoolConnection;
use sqlx::postgres::{PgListener, PgPoolOptions, PgQueryResult, PgRow, PgStatement, PgTypeInfo};
use sqlx::{
    AssertSqlSafe, Either, Error, Execute, Executor, PgPool, Postgres as Pg, SqlStr, Transaction,
};
use stanchion_kernel::calls::{self, CallKind};

use super::connection::{Connection, Inner};
use super::hosts::Hosts;
use super::reachability::Reachability;
use crate::error::Unreachable;

/// Connections to the server. A single statement can run on the pool itself: `query.fetch_all(postgres.pool())`.
#[derive(Clone, Debug)]
pub struct Pool {
    connections: PgPool,
    reachability: Reachability,
    /// Behind a pooler: the statements that begin a transaction.
    begin: Option<Arc<str>>,
    /// Behind a pooler: the hosts for notifications; `None` if only the pooler is known.
    listening: Option<Arc<Hosts>>,
}

impl Pool {
    pub(super) fn direct(connections: PgPool, reachability: Reachability) -> Self {
        Self {
            listening: None,
            connections,
            reachability,
            begin: None,
        }
    }

    /// Connections to a pooler in transaction mode.
    pub(super) fn pooled(
        connections: PgPool,
        reachability: Reachability,
        begin: String,
        listening: Option<Hosts>,
    ) -> Self {
        Self {
            connections,
            reachability,
            begin: Some(begin.into()),
            listening: listening.map(Arc::new),
        }
    }

    /// Number of open connections.
    #[must_use]
    pub fn size(&self) -> u32 {
        self.connections.size()
    }

    /// Number of free connections.
    #[must_use]
    pub fn num_idle(&self) -> usize {
        self.connections.num_idle()
    }

    /// Whether there is a free connection, or room for another one.
    pub(super) fn has_spare(&self) -> bool {
        let most = self.connections.options().get_max_connections();
        self.num_idle() > 0 || self.size() < most
    }

    /// Gets a connection for single statements.
    pub(super) async fn acquire(&self) -> Result<Connection, Error> {
        Ok(Connection::new(match &self.begin {
            None => Inner::Direct(self.connect().await?),
            Some(_) => Inner::Pooled(self.begin().await?),
        }))
    }

    pub(super) async fn begin(&self) -> Result<Transaction<'static, Pg>, Error> {
        match &self.begin {
            // An open connection can work while the server rejects new ones.
            None => Transaction::begin(self.connect().await?, None).await,
            // A pooler accepts connections without its server, and the first statement then waits.
            Some(begin) => {
                let _wait = calls::begin(CallKind::Pool, "postgres");
                let begin = AssertSqlSafe(Arc::clone(begin));
                let begin = self.connections.begin_with(begin);
                self.reachability.or_unreachable(begin).await
            }
        }
    }

    async fn connect(&self) -> Result<PoolConnection<Pg>, Error> {
        let _wait = calls::begin(CallKind::Pool, "postgres");
        let acquire = self.connections.acquire();
        self.reachability.or_unreachable(acquire).await
    }

    /// Takes a connection for notifications; `None` if there can be none behind a pooler.
    pub(crate) async fn listener(&self) -> Result<Option<PgListener>, Error> {
        let connections = match self.listening.as_deref().cloned() {
            None if self.begin.is_some() => return Ok(None),
            None => self.connections.clone(),
            Some(mut hosts) => {
                let selected = hosts.select().await;
                selected.map_err(|error| Unreachable(error.to_string().into()))?;
                PgPoolOptions::new().connect_lazy_with(hosts.current())
            }
        };
        let listener = PgListener::connect_with(&connections);
        self.reachability.or_unreachable(listener).await.map(Some)
    }
}

impl<'c> Executor<'c> for &Pool {
    type Database = Pg;

    fn execute<'e, 'q: 'e, E>(self, query: E) -> BoxFuture<'e, Result<PgQueryResult, Error>>
    where
        'c: 'e,
        E: 'q + Execute<'q, Pg>,
    {
        let pool = self.clone();
        Box::pin(async move {
            let mut connection = pool.acquire().await?;
            let result = connection.execute(query).await?;
            connection.finish().await?;
            Ok(result)
        })
    }

    /// Reads the whole result before the first row is returned. [`Postgres::acquire`](super::Postgres::acquire) gets a connection that
    /// returns each row as it arrives.
    fn fetch_many<'e, 'q: 'e, E>(
        self,
        query: E,
    ) -> BoxStream<'e, Result<Either<PgQueryResult, PgRow>, Error>>
    where
        'c: 'e,
        E: 'q + Execute<'q, Pg>,
    {
        let pool = self.clone();
        let run = async move {
            let mut connection = pool.acquire().await?;
            let results: Vec<_> = connection.fetch_many(query).try_collect().await?;
            connection.finish().await?;
            Ok::<_, Error>(stream::iter(results.into_iter().map(Ok)))
        };
        stream::once(run).try_flatten().boxed()
    }

    fn fetch_optional<'e, 'q: 'e, E>(self, query: E) -> BoxFuture<'e, Result<Option<PgRow>, Error>>
    where
        'c: 'e,
        E: 'q + Execute<'q, Pg>,
    {
        let pool = self.clone();
        Box::pin(async move {
            let mut connection = pool.acquire().await?;
            let row = connection.fetch_optional(query).await?;
            connection.finish().await?;
            Ok(row)
        })
    }

    fn prepare_with<'e>(
        self,
        sql: SqlStr,
        parameters: &'e [PgTypeInfo],
    ) -> BoxFuture<'e, Result<PgStatement, Error>>
    where
        'c: 'e,
    {
        let pool = self.clone();
        Box::pin(async move { pool.acquire().await?.prepare_with(sql, parameters).await })
    }
}
