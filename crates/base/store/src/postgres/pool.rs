use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{BoxFuture, select_ok};
use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt as _, StreamExt as _, TryStreamExt as _};
use sqlx::pool::PoolConnection;
use sqlx::postgres::{PgListener, PgPoolOptions, PgQueryResult, PgRow, PgStatement, PgTypeInfo};
use sqlx::{
    AssertSqlSafe, Either, Error, Execute, Executor, PgConnection, PgPool, Postgres as Pg,
    SqlSafeStr as _, SqlStr, Transaction,
};
use stanchion_kernel::calls::{self, CallKind};

use super::connection::{Connection, Inner};
use super::hosts::Hosts;
use super::reachability::Reachability;
use crate::error::Unreachable;

/// Time after which reserved work also waits for its other pool, because another caller may have taken the free connection.
const LONG_WAIT: Duration = Duration::from_millis(100);

/// Connections to the server. A single statement can run on the pool itself: `query.fetch_all(postgres.pool())`.
#[derive(Clone, Debug)]
pub struct Pool {
    connections: PgPool,
    /// The connection of [`Reserved`](crate::Reserved) work.
    pub(super) own: Option<PgPool>,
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
            own: None,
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
            own: None,
            reachability,
            begin: Some(begin.into()),
            listening: listening.map(Arc::new),
        }
    }

    /// Number of open connections. Reserved ones count only for their own work.
    pub fn size(&self) -> u32 {
        self.own.as_ref().unwrap_or(&self.connections).size()
    }

    /// Number of those that are free.
    pub fn num_idle(&self) -> usize {
        self.own.as_ref().unwrap_or(&self.connections).num_idle()
    }

    /// Whether the shared pool has a free connection, or room for another one.
    pub(super) fn has_spare(&self) -> bool {
        has_spare(&self.connections)
    }

    pub(crate) fn is_pooled(&self) -> bool {
        self.begin.is_some()
    }

    /// Gets a connection for single statements.
    pub(super) async fn acquire(&self) -> Result<Connection, Error> {
        Ok(Connection::new(match &self.begin {
            None => Inner::Direct(self.connect().await?),
            Some(_) => Inner::Pooled(self.begin().await?),
        }))
    }

    /// Takes a connection out of the pool for good, so that its session state cannot reach other work.
    pub(crate) async fn detach(&self) -> Result<PgConnection, Error> {
        Ok(self.connect().await?.detach())
    }

    pub(super) async fn begin(&self) -> Result<Transaction<'static, Pg>, Error> {
        match &self.begin {
            // An open connection can work while the server rejects new ones.
            None => Transaction::begin(self.connect().await?, None).await,
            // A pooler accepts connections without its server, and the first statement then waits.
            Some(begin) => {
                let begin = async {
                    let begin = AssertSqlSafe(Arc::clone(begin)).into_sql_str();
                    Transaction::begin(self.free_connection().await?, Some(begin)).await
                };
                self.wait(begin).await
            }
        }
    }

    async fn connect(&self) -> Result<PoolConnection<Pg>, Error> {
        self.wait(self.free_connection()).await
    }

    async fn wait<T>(&self, connect: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        let _wait = calls::begin(CallKind::Pool, "postgres");
        match self.own {
            // The breaker also opens if other work exhausts the shared pool.
            Some(_) => self.reachability.without_breaker(Box::pin(connect)).await,
            None => self.reachability.or_unreachable(connect).await,
        }
    }

    /// Takes the own connection, or a shared one while that is busy.
    fn free_connection(&self) -> BoxFuture<'_, Result<PoolConnection<Pg>, Error>> {
        let (first, second) = match &self.own {
            None => return self.connections.acquire().boxed(),
            Some(own) if has_spare(own) => (own, &self.connections),
            Some(own) => (&self.connections, own),
        };
        // Waiting for both at once would abort the attempts of the slower one to connect.
        let prefers_first = has_spare(first);
        let second = async move {
            if prefers_first {
                tokio::time::sleep(LONG_WAIT).await;
            }
            second.acquire().await
        };
        let either = select_ok([first.acquire().boxed(), second.boxed()]);
        either.map(|taken| Ok(taken?.0)).boxed()
    }

    /// Takes a connection for notifications; `None` if there can be none behind a pooler.
    pub(crate) async fn listener(&self) -> Result<Option<PgListener>, Error> {
        let connections = match self.listening.as_deref().cloned() {
            None if self.is_pooled() => return Ok(None),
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

fn has_spare(pool: &PgPool) -> bool {
    pool.num_idle() > 0 || pool.size() < pool.options().get_max_connections()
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
