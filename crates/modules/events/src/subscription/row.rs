//! The row of a subscription, in either database.

use std::sync::LazyLock;
use std::time::Duration;

use rusqlite::{Connection, OptionalExtension as _, params_from_iter, types::Value};
use serde::{Deserialize, Serialize};
use stanchion_kernel::Timestamp;
use stanchion_store::feed::ClientPosition;
use stanchion_store::{Backend, Migration, Migrations, Statement, Store, StoreError};

use crate::{ConnectionState, LastError};

/// Tables of this crate.
pub const MIGRATIONS: Migrations = Migrations {
    component: "events",
    sqlite: &[Migration {
        version: 1,
        name: "init",
        sql: include_str!("../../migrations/sqlite/0001_init.sql"),
    }],
    postgres: &[Migration {
        version: 1,
        name: "init",
        sql: include_str!("../../migrations/postgres/0001_init.sql"),
    }],
};

static CREATE: LazyLock<Statement> =
    LazyLock::new(|| Statement::new("subscription_create", include_str!("create.sql")));
static READ: LazyLock<Statement> =
    LazyLock::new(|| Statement::new("subscription_read", include_str!("read.sql")));
static ACQUIRE: LazyLock<Statement> =
    LazyLock::new(|| Statement::new("subscription_acquire", include_str!("acquire.sql")));
static SAVE: LazyLock<Statement> =
    LazyLock::new(|| Statement::new("subscription_save", include_str!("save.sql")));
static REPLACE: LazyLock<Statement> =
    LazyLock::new(|| Statement::new("subscription_replace", include_str!("replace.sql")));

/// The point from which a subscription continues.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub(super) struct Cursor {
    pub(super) position: ClientPosition,
    /// Time of a `feed.gap` that must be sent first.
    pub(super) gap: Option<Timestamp>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub(super) struct State {
    pub(super) cursor: Cursor,
    pub(super) connection: ConnectionState,
    pub(super) last_error: Option<LastError>,
}

pub(super) struct Row<'a> {
    pub(super) store: &'a Store,
    pub(super) name: String,
    /// Name of this process.
    pub(super) holder: &'a str,
}

/// Values of a statement, besides those of the row.
#[derive(Default)]
struct Change<'a> {
    state: Option<&'a State>,
    fence: i64,
    lease: Duration,
}

impl Row<'_> {
    /// Creates the row at the newest change, unless it exists.
    pub(super) async fn create(&self) -> Result<(), StoreError> {
        let cursor = Cursor {
            position: self.store.newest_change().await?,
            gap: None,
        };
        self.create_at(cursor).await.map(drop)
    }

    /// Reads the state. The row is missing only if the server has started on a standby, or the database was replaced under it. It is then
    /// created with a gap.
    pub(super) async fn read(&self) -> Result<State, StoreError> {
        if let Some((_, state)) = self.run(&READ, Change::default()).await? {
            return Ok(state);
        }
        self.create_at(Cursor::after_gap(self.store).await?).await
    }

    async fn create_at(&self, cursor: Cursor) -> Result<State, StoreError> {
        let state = State::at(cursor);
        let change = Change {
            state: Some(&state),
            ..Change::default()
        };
        self.run(&CREATE, change).await?;
        Ok(state)
    }

    /// Takes the lease, and returns its fence; `None` if another process holds it.
    pub(super) async fn acquire(
        &self,
        lease: Duration,
    ) -> Result<Option<(i64, State)>, StoreError> {
        self.run(
            &ACQUIRE,
            Change {
                lease,
                ..Change::default()
            },
        )
        .await
    }

    /// Saves the state and renews the lease. Returns `false` and changes nothing if the fence is outdated.
    pub(super) async fn save(
        &self,
        fence: i64,
        state: &State,
        lease: Duration,
    ) -> Result<bool, StoreError> {
        let saved = self.run(
            &SAVE,
            Change {
                state: Some(state),
                fence,
                lease,
            },
        );
        Ok(saved.await?.is_some())
    }

    /// Replaces the state, also while another process holds the lease.
    pub(super) async fn replace(&self, state: &State) -> Result<(), StoreError> {
        self.run(
            &REPLACE,
            Change {
                state: Some(state),
                ..Change::default()
            },
        )
        .await
        .map(drop)
    }

    async fn run(
        &self,
        statement: &Statement,
        change: Change<'_>,
    ) -> Result<Option<(i64, State)>, StoreError> {
        let corrupt = |error: serde_json::Error| StoreError::Corrupt(error.to_string());
        let state = serde_json::to_string(&change.state).map_err(corrupt)?;
        let value = |name: &&str| match *name {
            "name" => Value::Text(self.name.clone()),
            "holder" => Value::Text(self.holder.to_owned()),
            "state" => Value::Text(state.clone()),
            "fence" => Value::Integer(change.fence),
            "lease_us" => Value::Integer(change.lease.as_micros().try_into().unwrap_or_default()),
            _now_us => Value::Integer(self.store.clock().now().as_micros()),
        };
        let row: Option<(i64, String)> = match self.store.backend() {
            Backend::Sqlite(sqlite) => {
                let statement = statement.sqlite(&[]);
                let values: Vec<Value> = statement.parameters.iter().map(value).collect();
                let run = move |connection: &Connection| -> Result<_, StoreError> {
                    let mut statement = connection.prepare_cached(statement.sql)?;
                    Ok(statement
                        .query_row(params_from_iter(values), |row| row.try_into())
                        .optional()?)
                };
                match statement.sql.starts_with("SELECT") {
                    true => sqlite.read(statement.name, run).await?,
                    false => sqlite.write_unhinted(statement.name, run).await?,
                }
            }
            Backend::Postgres(postgres) => {
                let statement = statement.postgres(&["postgres"]);
                let mut query = sqlx::query_as(statement.sql);
                for value in statement.parameters.iter().map(value) {
                    query = match value {
                        Value::Text(text) => query.bind(text),
                        Value::Integer(number) => query.bind(number),
                        _ => query,
                    };
                }
                postgres
                    .timed(statement.name, query.fetch_optional(postgres.pool()))
                    .await?
            }
        };
        match row {
            Some((fence, state)) => Ok(Some((fence, self.parse(&state).await?))),
            None => Ok(None),
        }
    }

    /// Parses a stored state. An unreadable one has lost its cursor, so the subscription continues after a gap.
    async fn parse(&self, state: &str) -> Result<State, StoreError> {
        match serde_json::from_str(state) {
            Ok(state) => Ok(state),
            Err(error) => {
                tracing::warn!(subscription = self.name, %error, "the state of a subscription is unreadable; it continues with `feed.gap`");
                Ok(State::at(Cursor::after_gap(self.store).await?))
            }
        }
    }
}

impl State {
    fn at(cursor: Cursor) -> Self {
        Self {
            cursor,
            connection: ConnectionState::Unknown,
            last_error: None,
        }
    }
}

impl Cursor {
    /// Returns the cursor at the newest change, for a subscriber that has missed earlier ones.
    pub(super) async fn after_gap(store: &Store) -> Result<Self, StoreError> {
        Ok(Self {
            position: store.newest_change().await?,
            gap: Some(store.clock().now()),
        })
    }
}
