//! The row of a subscription, in either database.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use stanchion_kernel::Timestamp;
use stanchion_store::feed::ClientPosition;
use stanchion_store::query::Query;
use stanchion_store::{Migration, Migrations, Store, StoreError};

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

/// A longer lease than this was written while the clock was ahead.
const MAX_LEASE: Duration = Duration::from_mins(1);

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
        let sql = "SELECT state FROM stanchion_events.subscriptions WHERE name = $1";
        let read = self.query("subscription_read", sql);
        let read = read.read(self.store, |row| row.get::<String>("state"));
        match read.await?.pop() {
            Some(state) => self.parse(&state).await,
            None => self.create_at(Cursor::after_gap(self.store).await?).await,
        }
    }

    async fn create_at(&self, cursor: Cursor) -> Result<State, StoreError> {
        let state = State::at(cursor);
        let sql = "INSERT INTO stanchion_events.subscriptions (name, state) VALUES ($1, $2) ON CONFLICT (name) DO NOTHING";
        let create = self.query("subscription_create", sql);
        create.bind(state.to_json()).execute(self.store).await?;
        Ok(state)
    }

    /// Takes the lease, and returns its fence; `None` if another process holds it.
    pub(super) async fn acquire(
        &self,
        lease: Duration,
    ) -> Result<Option<(i64, State)>, StoreError> {
        let sql = "UPDATE stanchion_events.subscriptions SET holder = $2, fence = fence + 1, lease_ends_at = now() + $3
            WHERE name = $1 AND (holder = $2 OR lease_ends_at NOT BETWEEN now() AND now() + $4)
            RETURNING fence, state";
        let acquire = self
            .query("subscription_acquire", sql)
            .bind(self.holder.to_owned())
            .bind_duration(lease)
            .bind_duration(MAX_LEASE)
            .write(self.store, |row| {
                Ok((row.get("fence")?, row.get::<String>("state")?))
            });
        match acquire.await?.pop() {
            Some((fence, state)) => Ok(Some((fence, self.parse(&state).await?))),
            None => Ok(None),
        }
    }

    /// Saves the state and renews the lease. Returns `false` and changes nothing if the fence is outdated.
    pub(super) async fn save(
        &self,
        fence: i64,
        state: &State,
        lease: Duration,
    ) -> Result<bool, StoreError> {
        let sql = "UPDATE stanchion_events.subscriptions SET state = $2, lease_ends_at = now() + $3
            WHERE name = $1 AND fence = $4 AND holder = $5 RETURNING fence";
        let save = self
            .query("subscription_save", sql)
            .bind(state.to_json())
            .bind_duration(lease)
            .bind(fence)
            .bind(self.holder.to_owned());
        Ok(!save.write(self.store, |_| Ok(())).await?.is_empty())
    }

    /// Replaces the state, also while another process holds the lease. The lease stays, so that no other server starts before the holder
    /// has noticed the new fence.
    pub(super) async fn replace(&self, state: &State) -> Result<(), StoreError> {
        let sql = "UPDATE stanchion_events.subscriptions SET state = $2, fence = fence + 1 WHERE name = $1";
        let replace = self.query("subscription_replace", sql);
        replace.bind(state.to_json()).execute(self.store).await
    }

    /// Creates a query whose `$1` is the name of this subscription.
    fn query(&self, name: &'static str, sql: &'static str) -> Query {
        Query::new(name, sql).bind(self.name.clone())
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
    fn to_json(&self) -> String {
        serde_json::to_string(self).expect("all keys are strings")
    }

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
