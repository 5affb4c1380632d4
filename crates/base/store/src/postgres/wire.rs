//! One socket to PostgreSQL, and the responses that are still due on it.
//!
//! Pipelining can commit half a write. Take the pipeline `UPDATE`, `INSERT`, `COMMIT`. If the
//! `INSERT` first had to wait for its preparation, or could not be encoded, the `COMMIT` would
//! overtake it. If it failed, the `COMMIT` would roll back, and the driver would report that as a
//! success. So:
//!
//! * The driver has no task of its own, and writes only while we wait for a response. By then the
//!   whole pipeline is in its queue.
//! * No statement waits for its preparation. The first call sends the text with the values, and
//!   prepares it for later calls.
//! * We follow the state of the transaction, and each response after a failure repeats the first
//!   error.
//! * Due responses belong to the wire and not to a caller's future, so they are still read if that
//!   future is dropped.
//!
//! The order of a pipeline rests on a detail that tokio-postgres does not promise: a call queues
//! its messages when it is first polled. `Cargo.toml` therefore pins the driver's version. Before
//! you raise it, run `tests/it/postgres_pipelines.rs`. If the driver queues a statement later,
//! `a_cold_connection_needs_no_further_round_trip` fails.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use foldhash::HashMap;
use futures_util::future::BoxFuture;
use futures_util::stream::{self, Stream};
use futures_util::{FutureExt as _, StreamExt as _, TryStreamExt as _};
use tokio::sync::Mutex;
use tokio_postgres::error::Severity;
use tokio_postgres::types::Type;
use tokio_postgres::{AsyncMessage, Client, Error, SimpleQueryMessage, Statement};
use tokio_postgres_rustls::MakeRustlsConnect;

use super::error::Cause;
use super::options::Options;
use super::request::{Kind, Request, Response, Signature};
use super::row::Source;
use super::{Executor, PgError, PgRow, Pipeline, Responses};
use crate::StoreError;

/// Number of prepared statements at which a connection is replaced.
const MAX_PREPARED: usize = 512;

pub(crate) struct Wire {
    client: Arc<Client>,
    /// Declared after `client`, because it ends the session only when that is gone.
    driver: Driver,
    due: VecDeque<Due>,
    transaction: TransactionState,
    /// `None` stands for a statement whose preparation is due. No statement is removed, because the
    /// driver would then close it at a time of its own choice, which is unsafe behind a pooler.
    prepared: HashMap<Signature, Option<Statement>>,
    keeps_statements: bool,
    is_retired: bool,
}

enum TransactionState {
    Idle,
    Open,
    Failed(PgError),
}

struct Due {
    request: Arc<Request>,
    is_preparation: bool,
    /// The mutex is never locked. It only makes transactions `Sync`.
    reply: Mutex<BoxFuture<'static, Result<Reply, Error>>>,
}

impl Due {
    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<Result<Reply, Error>> {
        self.reply.get_mut().poll_unpin(cx)
    }
}

enum Reply {
    Response(Response),
    Prepared(Statement),
}

type Messages = Box<dyn Stream<Item = Result<AsyncMessage, Error>> + Send + Sync + Unpin>;

/// The part of the driver that reads and writes the socket.
struct Driver {
    /// The error is the reason why the socket is closed.
    messages: Result<Messages, PgError>,
    has_warned: bool,
    notifications: VecDeque<String>,
}

impl Wire {
    pub(super) async fn connect(options: &Options, tls: MakeRustlsConnect) -> Result<Self, Error> {
        let connect = options.config.connect(tls);
        let (client, connection) = connect.boxed().await?;
        // As in `Due`, the mutex is never locked.
        let mut connection = Mutex::new(connection);
        Ok(Self {
            client: Arc::new(client),
            driver: Driver {
                messages: Ok(Box::new(stream::poll_fn(move |cx| {
                    connection.get_mut().poll_message(cx)
                }))),
                has_warned: false,
                notifications: VecDeque::new(),
            },
            due: VecDeque::new(),
            transaction: TransactionState::Idle,
            prepared: HashMap::default(),
            keeps_statements: options.keeps_statements,
            is_retired: false,
        })
    }

    /// Queues all requests or none. They are sent with the next wait for a response. No earlier
    /// response may be due.
    pub(super) fn enqueue(&mut self, requests: &[Arc<Request>]) -> Result<(), PgError> {
        if let Err(reason) = &self.driver.messages {
            return Err(reason.clone().unsent());
        }
        self.driver.has_warned = false;
        requests
            .iter()
            .try_for_each(|request| self.enqueue_one(request))
            .map_err(|error| self.close(error.into()))
    }

    fn enqueue_one(&mut self, request: &Arc<Request>) -> Result<(), StoreError> {
        request.check()?;
        let keeps = request.kind == Kind::Prepared && self.keeps_statements && !self.is_retired;
        let known = keeps.then(|| self.prepared.get(&request.signature).cloned());
        let is_new = matches!(known, Some(None));
        let statement = known.flatten().flatten();
        self.start(Due {
            request: Arc::clone(request),
            is_preparation: false,
            reply: execute(Arc::clone(&self.client), Arc::clone(request), statement)
                .boxed()
                .into(),
        })?;
        if is_new {
            self.prepared.insert(request.signature.clone(), None);
            self.is_retired = self.prepared.len() >= MAX_PREPARED;
            self.start(Due {
                request: Arc::clone(request),
                is_preparation: true,
                reply: prepare(Arc::clone(&self.client), Arc::clone(request))
                    .boxed()
                    .into(),
            })?;
        }
        Ok(())
    }

    /// The first poll puts the messages into the driver's queue. It can finish only if they are
    /// invalid.
    fn start(&mut self, mut due: Due) -> Result<(), StoreError> {
        if let Poll::Ready(Err(error)) = due.poll(&mut Context::from_waker(Waker::noop())) {
            return Err(StoreError::Database(error.to_string()));
        }
        self.due.push_back(due);
        Ok(())
    }

    /// Waits for the response to the next request.
    pub(super) async fn receive(&mut self) -> Result<Response, PgError> {
        let response = self.receive_one().await;
        if response.is_ok() && self.due.front().is_some_and(|due| due.is_preparation) {
            let prepared = self.receive_one().await;
            // Outside of a transaction, the statement has committed and must not be reported as
            // failed.
            if self.is_in_transaction() {
                prepared?;
            }
        }
        response
    }

    async fn receive_one(&mut self) -> Result<Response, PgError> {
        let reply = poll_fn(|cx| {
            let Some(due) = self.due.front_mut() else {
                return Poll::Ready(None);
            };
            self.driver.poll(cx);
            due.poll(cx).map(Some)
        })
        .await;
        let (Some(reply), Some(due)) = (reply, self.due.pop_front()) else {
            return Err(PgError::closed());
        };
        match reply {
            Ok(Reply::Response(response)) => self.succeed(due.request.kind).map(|()| response),
            Ok(Reply::Prepared(statement)) => {
                let signature = due.request.signature.clone();
                self.prepared.insert(signature, Some(statement));
                Ok(Response::default())
            }
            Err(error) => {
                if due.is_preparation {
                    self.prepared.remove(&due.request.signature);
                }
                Err(self.fail(&due.request, &error))
            }
        }
    }

    fn succeed(&mut self, kind: Kind) -> Result<(), PgError> {
        use TransactionState::{Failed, Idle, Open};
        self.transaction = match (std::mem::replace(&mut self.transaction, Idle), kind) {
            (Failed(first), Kind::Commit) => return Err(first),
            (_, Kind::Commit | Kind::Rollback) => Idle,
            (_, Kind::Begin | Kind::RollbackToSavepoint) => Open,
            (unchanged, _) => unchanged,
        };
        Ok(())
    }

    fn fail(&mut self, request: &Request, error: &Error) -> PgError {
        let mut failure = request.explain(match &self.driver.messages {
            Err(reason) if error.is_closed() => reason.clone(),
            _ => PgError::of_driver(error),
        });
        if request.kind == Kind::Begin {
            // The statements behind it may run without a transaction.
            failure.cause = Cause::Lost;
        }
        // The driver returns an error before the end of its response, and a pooler must get nothing
        // until a transaction has ended.
        if failure.cause == Cause::Lost || matches!(request.kind, Kind::Commit | Kind::Rollback) {
            self.close(failure.clone());
        }
        self.is_retired |= failure.cause == Cause::OutdatedStatement;
        match &self.transaction {
            TransactionState::Failed(first) if failure.cause != Cause::Lost => {
                return first.clone();
            }
            TransactionState::Open => self.transaction = TransactionState::Failed(failure.clone()),
            _ => {}
        }
        failure
    }

    /// Reads the responses for which nobody waits any longer. An error among them still fails its
    /// transaction.
    pub(super) async fn drain(&mut self) {
        while !self.due.is_empty() {
            let _abandoned = self.receive_one().await;
        }
    }

    /// Reads all due responses, and rolls back an open transaction.
    pub(super) async fn reset(&mut self) -> Result<(), PgError> {
        self.drain().await;
        if self.is_in_transaction() {
            let rollback = Request::new(Kind::Rollback, "ROLLBACK");
            self.send(Pipeline(vec![rollback.into()])).await?;
        }
        Ok(())
    }

    /// Waits for the payload of the next `NOTIFY`.
    pub(crate) async fn notification(&mut self) -> Result<String, PgError> {
        poll_fn(|cx| {
            self.driver.poll(cx);
            match (self.driver.notifications.pop_front(), &self.driver.messages) {
                (Some(payload), _) => Poll::Ready(Ok(payload)),
                (None, Err(reason)) => Poll::Ready(Err(reason.clone())),
                (None, Ok(_)) => Poll::Pending,
            }
        })
        .await
    }

    /// Closes the socket without sending what is queued, and returns `reason`.
    pub(super) fn close(&mut self, reason: PgError) -> PgError {
        self.driver.messages = Err(reason.clone());
        self.due.clear();
        reason
    }

    /// Keeps the connection from returning to its pool.
    pub(super) fn retire(&mut self) {
        self.is_retired = true;
    }

    /// Whether it may serve another caller. This notices if the server has closed an idle
    /// connection.
    pub(super) fn is_reusable(&mut self) -> bool {
        if self.due.is_empty() {
            self.driver.poll(&mut Context::from_waker(Waker::noop()));
        }
        self.driver.messages.is_ok() && !self.is_retired
    }

    /// Whether no response is due and no transaction is open.
    pub(super) fn is_idle(&self) -> bool {
        self.due.is_empty() && !self.is_in_transaction()
    }

    fn is_in_transaction(&self) -> bool {
        !matches!(self.transaction, TransactionState::Idle)
    }

    /// Whether the server has sent a warning during the last pipeline.
    pub(super) fn has_warned(&self) -> bool {
        self.driver.has_warned
    }

    /// Prepares a statement, and then runs it under its name. It is closed when its rows are
    /// dropped.
    pub(super) async fn run_named(&mut self, request: Arc<Request>) -> Result<Response, PgError> {
        let client = Arc::clone(&self.client);
        let named = Arc::clone(&request);
        let reply = async move {
            let statement = client
                .prepare_typed(&named.sql(), &named.signature.types)
                .await?;
            execute(client, named, Some(statement)).await
        };
        self.start(Due {
            request,
            is_preparation: false,
            reply: reply.boxed().into(),
        })?;
        self.receive().await
    }
}

/// Sends a pipeline as it is, without timeouts or metrics.
impl Executor for Wire {
    fn send(&mut self, pipeline: Pipeline) -> BoxFuture<'_, Result<Responses, PgError>> {
        Box::pin(async move {
            self.drain().await;
            self.enqueue(&pipeline.0)?;
            let mut responses = Vec::new();
            for _ in &pipeline.0 {
                responses.push(self.receive().await?);
            }
            Ok(Responses(responses))
        })
    }
}

impl Drop for Wire {
    fn drop(&mut self) {
        if !self.due.is_empty() {
            self.close(PgError::closed());
        }
    }
}

impl Driver {
    fn poll(&mut self, cx: &mut Context<'_>) {
        while let Ok(messages) = &mut self.messages
            && let Poll::Ready(message) = messages.poll_next_unpin(cx)
        {
            match message {
                Some(Ok(AsyncMessage::Notice(notice)))
                    if notice.parsed_severity() == Some(Severity::Warning) =>
                {
                    tracing::warn!(warning = notice.message(), "PostgreSQL has sent a warning");
                    self.has_warned = true;
                }
                Some(Ok(AsyncMessage::Notification(notification))) => {
                    self.notifications
                        .push_back(notification.payload().to_owned());
                }
                Some(Ok(_)) => {}
                Some(Err(error)) => {
                    self.messages = Err(PgError {
                        cause: Cause::Lost,
                        ..PgError::of_driver(&error)
                    });
                }
                None => self.messages = Err(PgError::closed()),
            }
        }
    }
}

/// Sends `Terminate` if that needs no wait. The server would otherwise log a lost client.
impl Drop for Driver {
    fn drop(&mut self) {
        self.poll(&mut Context::from_waker(Waker::noop()));
    }
}

async fn execute(
    client: Arc<Client>,
    request: Arc<Request>,
    statement: Option<Statement>,
) -> Result<Reply, Error> {
    let mut response = Response::default();
    let rows = match (request.kind, statement) {
        (_, Some(statement)) => client.query_raw(&statement, request.values()).await?,
        (Kind::Prepared | Kind::Unprepared, None) => {
            let values = std::iter::zip(request.values(), request.signature.types.clone());
            client.query_typed_raw(&request.sql(), values).await?
        }
        (Kind::Begin, None) => {
            let messages = client.simple_query(&request.sql()).await?;
            response.is_read_only = messages.iter().any(
                |message| matches!(message, SimpleQueryMessage::Row(row) if row.get(0) == Some("on")),
            );
            return Ok(Reply::Response(response));
        }
        _ => {
            client.batch_execute(&request.sql()).await?;
            return Ok(Reply::Response(response));
        }
    };
    let mut rows = pin!(rows);
    let mut bytes = 0;
    let mut is_full = false;
    while let Some(row) = rows.try_next().await? {
        let size = row.raw_size_bytes();
        let row = PgRow(Source::Own(row));
        if let Some(limit) = &request.size_limit {
            is_full |= bytes > limit.max_bytes && (limit.starts_group)(&row);
        }
        if !is_full {
            bytes += size;
            response.rows.push(row);
        }
    }
    response.rows_affected = rows.rows_affected().unwrap_or_default();
    Ok(Reply::Response(response))
}

async fn prepare(client: Arc<Client>, request: Arc<Request>) -> Result<Reply, Error> {
    let sql = request.sql();
    let statement = client.prepare_typed(&sql, &request.signature.types).await?;
    for column in statement.columns() {
        let is_built_in = Type::from_oid(column.type_().oid()).is_some();
        debug_assert!(is_built_in, "`{}` needs a cast in {sql}", column.name());
    }
    Ok(Reply::Prepared(statement))
}
