//! Idempotency keys. The response to a request is stored in the transaction of its effect, and
//! returned again for a retry.

use std::time::Duration;

use rusqlite::{Connection, OptionalExtension as _};
use stanchion_kernel::Timestamp;

use crate::postgres::{
    Executor as _, InTransaction as _, PgQuery, PgTransaction, Pipeline, query, query_as,
};
use crate::store::{Backend, Store};
use crate::{StoreError, Tx, TxKind};

const CLAIM_SQLITE: &str = include_str!("idempotency/claim_sqlite.sql");
const CLAIM_POSTGRES: &str = include_str!("idempotency/claim_postgres.sql");
const CLAIM_SHARED_POSTGRES: &str = include_str!("idempotency/claim_shared_postgres.sql");
const STORE_SQLITE: &str = "INSERT INTO stanchion_store_idempotency (caller, route, key, fingerprint, status, headers, body, expires_at_us) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)";
const SELECT_SQLITE: &str = "SELECT fingerprint, status, headers, body FROM stanchion_store_idempotency WHERE caller = ?1 AND route = ?2 AND key = ?3";
const SELECT_POSTGRES: &str = "SELECT fingerprint, status::bigint, headers, body FROM stanchion_store.idempotency WHERE caller = $1 AND route = $2 AND key = $3";
const RESPONSE_SQLITE: &str = "UPDATE stanchion_store_idempotency SET status = ?4, headers = ?5, body = ?6 WHERE caller = ?1 AND route = ?2 AND key = ?3";
const RESPONSE_POSTGRES: &str = "UPDATE stanchion_store.idempotency SET status = $4::bigint, headers = $5, body = $6 WHERE caller = $1 AND route = $2 AND key = $3";
const PRUNE_SQLITE: &str = "DELETE FROM stanchion_store_idempotency WHERE rowid IN (SELECT rowid FROM stanchion_store_idempotency WHERE expires_at_us <= ?1 LIMIT 5000)";
const PRUNE_POSTGRES: &str = include_str!("idempotency/prune_postgres.sql");

/// An idempotency key with its scope: caller and route.
#[derive(Clone, Debug)]
pub struct IdempotencyKey {
    /// Caller: the id of an API key or the subject of a token.
    pub caller: String,
    /// Method and route, for example `POST /v1/products`.
    pub route: String,
    /// Key of the client, 1 to 255 bytes.
    pub key: String,
    /// Hash of the request. It distinguishes a retry from another request with the same key.
    pub fingerprint: [u8; 32],
}

/// A stored response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredResponse {
    /// HTTP status, 100 to 599.
    pub status: u16,
    /// Headers as a JSON object of strings.
    pub headers: String,
    /// Response body.
    pub body: Vec<u8>,
}

impl StoredResponse {
    /// Returns what a [shared key](IdempotencyKey::shared) stores in place of a response.
    pub fn empty() -> Self {
        Self {
            status: 200,
            headers: "{}".to_owned(),
            body: Vec::new(),
        }
    }
}

/// Result of a claim.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Claim {
    /// The key is new. Execute the request, then call [`IdempotencyKey::respond`] in the same
    /// transaction.
    Fresh,
    /// The request is a retry. Return this response and change nothing.
    Answered(StoredResponse),
    /// The key was used with another request body.
    Mismatch,
}

type StoredRow = (Vec<u8>, Option<i64>, Option<String>, Option<Vec<u8>>);

impl IdempotencyKey {
    /// Returns the key that all callers share who send this same request with this same key.
    ///
    /// A client that has got a new API key between two attempts is another caller. A write that
    /// must not happen twice therefore also stores this key, without its response. Callers who
    /// merely use the same key for different requests still do not meet.
    #[must_use]
    pub fn shared(&self) -> Self {
        let hash = u128::from_be_bytes(std::array::from_fn(|index| self.fingerprint[index]));
        Self {
            // Clients' keys rise with time. If they come first, new rows share their index pages.
            caller: format!("request:{}", self.key),
            key: format!("{hash:032x}"),
            ..self.clone()
        }
    }

    /// Like [`IdempotencyKey::shared`], for requests that differ but have the same `effect`.
    #[must_use]
    pub fn shared_by(&self, effect: &str) -> Self {
        let mut key = self.clone();
        key.fingerprint = blake3::hash(effect.as_bytes()).into();
        key.shared()
    }

    /// Claims the key for this request, and remembers it for the duration `keep`. On PostgreSQL
    /// this waits for a concurrent transaction with the same key.
    ///
    /// # Errors
    /// [`StoreError::Busy`] if that transaction does not finish within the lock timeout, or another
    /// error of the database.
    pub async fn claim(&self, tx: &mut Tx, keep: Duration) -> Result<Claim, StoreError> {
        let keep_us = micros(keep);
        match tx.kind() {
            TxKind::Sqlite(tx, clock) => {
                let key = self.clone();
                let now = clock.now().as_micros();
                tx.run(move |connection| key.claim_sqlite(connection, now, keep_us))
                    .await
            }
            TxKind::Postgres(tx) => self.claim_postgres(tx, keep_us).await,
        }
    }

    /// Like [`IdempotencyKey::claim`], and also stores the [shared key](IdempotencyKey::shared),
    /// without a further round trip. Returns `None` if another caller has stored that first. Commit
    /// the transaction only if the key is [fresh](Claim::Fresh).
    ///
    /// # Errors
    /// Those of [`IdempotencyKey::claim`].
    pub async fn claim_for_all_callers(
        &self,
        tx: &mut Tx,
        keep: Duration,
    ) -> Result<Option<Claim>, StoreError> {
        let keep_us = micros(keep);
        let shared = self.shared();
        match tx.kind() {
            TxKind::Sqlite(tx, clock) => {
                let key = self.clone();
                let now = clock.now().as_micros();
                let claim = move |connection: &Connection| {
                    let claim = key.claim_sqlite(connection, now, keep_us)?;
                    if claim == Claim::Fresh {
                        if shared.claim_sqlite(connection, now, keep_us)? != Claim::Fresh {
                            return Ok(None);
                        }
                        shared.respond_sqlite(connection, &StoredResponse::empty())?;
                    }
                    Ok(Some(claim))
                };
                tx.run(claim).await
            }
            TxKind::Postgres(tx) => {
                Box::pin(tx.begin()).await?;
                let mut claims = Pipeline::new();
                let own = claims.add(self.claim_query(CLAIM_POSTGRES, keep_us));
                let shared = claims.add(shared.claim_query(CLAIM_SHARED_POSTGRES, keep_us));
                let claimed = tx.send(claims).await?;
                if claimed.rows_affected(&own) == 0 {
                    return self.read_postgres(tx).await.map(Some);
                }
                Ok((claimed.rows_affected(&shared) == 1).then_some(Claim::Fresh))
            }
        }
    }

    fn claim_sqlite(
        &self,
        connection: &Connection,
        now: i64,
        keep: i64,
    ) -> Result<Claim, StoreError> {
        let id = (&self.caller, &self.route, &self.key);
        let claimed = connection.prepare_cached(CLAIM_SQLITE)?.execute((
            id.0,
            id.1,
            id.2,
            self.fingerprint,
            now,
            now.saturating_add(keep),
        ))?;
        if claimed == 1 {
            return Ok(Claim::Fresh);
        }
        let row: Option<StoredRow> = connection
            .prepare_cached(SELECT_SQLITE)?
            .query_row(id, |row| {
                Ok((row.get(0)?, row.get(1)?, row.get(2)?, row.get(3)?))
            })
            .optional()?;
        self.judge(row)
    }

    async fn claim_postgres(
        &self,
        tx: &mut PgTransaction,
        keep_us: i64,
    ) -> Result<Claim, StoreError> {
        // The claim writes, so it cannot travel with `BEGIN`.
        Box::pin(tx.begin()).await?;
        let claim = self.claim_query(CLAIM_POSTGRES, keep_us);
        if claim.execute(&mut *tx).await? == 1 {
            return Ok(Claim::Fresh);
        }
        self.read_postgres(tx).await
    }

    fn claim_query(&self, sql: &'static str, keep_us: i64) -> PgQuery {
        self.identify(query(sql))
            .bind(self.fingerprint)
            .bind(keep_us)
    }

    /// Reads a key that could not be claimed.
    async fn read_postgres(&self, tx: &mut PgTransaction) -> Result<Claim, StoreError> {
        let select = self.identify(query_as(SELECT_POSTGRES));
        self.judge(select.fetch_optional(tx).await?)
    }

    /// Binds the caller, the route and the key.
    fn identify<T>(&self, query: PgQuery<T>) -> PgQuery<T> {
        query.bind(&self.caller).bind(&self.route).bind(&self.key)
    }

    fn judge(&self, row: Option<StoredRow>) -> Result<Claim, StoreError> {
        let Some((fingerprint, status, headers, body)) = row else {
            return Err(StoreError::Conflict(
                "the idempotency key has just expired".to_owned(),
            ));
        };
        if fingerprint != self.fingerprint {
            return Ok(Claim::Mismatch);
        }
        match (
            status.and_then(|status| u16::try_from(status).ok()),
            headers,
            body,
        ) {
            (Some(status), Some(headers), Some(body)) => Ok(Claim::Answered(StoredResponse {
                status,
                headers,
                body,
            })),
            _ => Err(StoreError::Corrupt(
                "an idempotency key has no response".to_owned(),
            )),
        }
    }

    /// Stores the response for a new key. Call it in the transaction of the claim.
    pub async fn respond(&self, tx: &mut Tx, response: &StoredResponse) -> Result<(), StoreError> {
        match tx.kind() {
            TxKind::Sqlite(tx, _) => {
                let key = self.clone();
                let response = response.clone();
                tx.run(move |connection| key.respond_sqlite(connection, &response))
                    .await
            }
            TxKind::Postgres(tx) => {
                let respond = self
                    .identify(query(RESPONSE_POSTGRES))
                    .bind(i64::from(response.status))
                    .bind(&response.headers)
                    .bind(&response.body);
                Ok(tx.defer(respond.into()).await?)
            }
        }
    }

    fn respond_sqlite(
        &self,
        connection: &Connection,
        response: &StoredResponse,
    ) -> Result<(), StoreError> {
        connection.prepare_cached(RESPONSE_SQLITE)?.execute((
            &self.caller,
            &self.route,
            &self.key,
            response.status,
            &response.headers,
            &response.body,
        ))?;
        Ok(())
    }
}

/// Stores the responses to several requests without claiming their keys first, and remembers them
/// for the duration `keep`. This suits a batch whose keys are nearly always new.
///
/// # Errors
/// [`StoreError::Duplicate`] if a key is stored already, even an expired one, [`StoreError::Busy`]
/// if another transaction holds it for 100 ms, or another error of the database. The transaction
/// must then be rolled back. On PostgreSQL the statement is deferred, so the error comes from the
/// transaction's next statement or its commit.
pub async fn store_responses(
    tx: &mut Tx,
    responses: Vec<(IdempotencyKey, StoredResponse)>,
    keep: Duration,
) -> Result<(), StoreError> {
    if responses.is_empty() {
        return Ok(());
    }
    match tx.kind() {
        TxKind::Sqlite(tx, clock) => {
            let now = clock.now();
            tx.run(move |connection| store_responses_sqlite(connection, now, &responses, keep))
                .await
        }
        TxKind::Postgres(tx) => {
            let store = store_responses_postgres(&responses, keep);
            Ok(tx.defer(store.into()).await?)
        }
    }
}

/// Returns the statement of [`store_responses`] for PostgreSQL.
pub fn store_responses_postgres(
    responses: &[(IdempotencyKey, StoredResponse)],
    keep: Duration,
) -> PgQuery {
    bind_responses(query(store_sql(0)), responses, keep).named("idempotency_store")
}

/// Adds [`store_responses`] to a write without a `WITH` clause. As one statement, the two need no
/// transaction, which saves a round trip.
pub fn with_responses_postgres(
    write: PgQuery,
    responses: &[(IdempotencyKey, StoredResponse)],
    keep: Duration,
) -> PgQuery {
    bind_responses(write.combine(store_sql), responses, keep)
}

/// Returns the statement that stores responses, with its parameters after `offset` others.
fn store_sql(offset: usize) -> String {
    format!(
        include_str!("idempotency/store_postgres.sql"),
        callers = offset + 1,
        routes = offset + 2,
        keys = offset + 3,
        fingerprints = offset + 4,
        statuses = offset + 5,
        headers = offset + 6,
        bodies = offset + 7,
        keep_us = offset + 8,
    )
}

fn bind_responses(
    statement: PgQuery,
    responses: &[(IdempotencyKey, StoredResponse)],
    keep: Duration,
) -> PgQuery {
    fn column<'a, T, V>(rows: &[&'a T], value: impl Fn(&'a T) -> V) -> Vec<V> {
        rows.iter().map(|row| value(row)).collect()
    }
    let (keys, values): (Vec<_>, Vec<_>) =
        responses.iter().map(|(key, value)| (key, value)).unzip();
    statement
        .bind(column(&keys, |key| key.caller.as_str()))
        .bind(column(&keys, |key| key.route.as_str()))
        .bind(column(&keys, |key| key.key.as_str()))
        .bind(column(&keys, |key| key.fingerprint))
        .bind(column(&values, |response| i32::from(response.status)))
        .bind(column(&values, |response| response.headers.as_str()))
        .bind(column(&values, |response| response.body.as_slice()))
        .bind(micros(keep))
}

/// Like [`store_responses`], within a write to SQLite.
///
/// # Errors
/// Those of [`store_responses`].
pub fn store_responses_sqlite(
    connection: &Connection,
    now: Timestamp,
    responses: &[(IdempotencyKey, StoredResponse)],
    keep: Duration,
) -> Result<(), StoreError> {
    let mut store = connection.prepare_cached(STORE_SQLITE)?;
    for (key, response) in responses {
        store.execute((
            &key.caller,
            &key.route,
            &key.key,
            key.fingerprint,
            response.status,
            &response.headers,
            &response.body,
            now.as_micros().saturating_add(micros(keep)),
        ))?;
    }
    Ok(())
}

fn micros(duration: Duration) -> i64 {
    i64::try_from(duration.as_micros()).unwrap_or(i64::MAX)
}

impl Store {
    /// Decides which server runs a periodic task that only one of them should run. Returns `true`
    /// if the caller should run it now, and `false` if any server has started it less than
    /// `interval` ago.
    pub async fn begin_periodic_task(
        &self,
        name: &str,
        interval: Duration,
    ) -> Result<bool, StoreError> {
        let key = IdempotencyKey {
            caller: "stanchion".to_owned(),
            route: "periodic task".to_owned(),
            key: name.to_owned(),
            fingerprint: [0; 32],
        };
        let begun = StoredResponse {
            status: 202,
            headers: "{}".to_owned(),
            body: Vec::new(),
        };
        let mut tx = self.begin().await?;
        let is_due = key.claim(&mut tx, interval).await? == Claim::Fresh;
        if is_due {
            key.respond(&mut tx, &begun).await?;
        }
        tx.commit().await?;
        Ok(is_due)
    }

    /// Deletes expired idempotency keys and returns their number.
    pub async fn prune_idempotency_keys(&self) -> Result<u64, StoreError> {
        match self.backend() {
            Backend::Sqlite(sqlite) => {
                let now = self.clock().now().as_micros();
                let write = move |connection: &Connection| -> Result<u64, StoreError> {
                    let rows = connection.execute(PRUNE_SQLITE, [now])?;
                    Ok(u64::try_from(rows).unwrap_or(u64::MAX))
                };
                sqlite.write_unhinted("idempotency_prune", write).await
            }
            Backend::Postgres(postgres) => {
                let prune = query(PRUNE_POSTGRES).execute(postgres.pool().for_writes());
                let pruned = postgres.timed("idempotency_prune", prune).await;
                pruned.map_err(StoreError::of_commit)
            }
        }
    }
}
