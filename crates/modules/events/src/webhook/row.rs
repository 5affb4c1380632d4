//! The rows of webhooks, in either database.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use stanchion_kernel::Timestamp;
use stanchion_store::feed::ClientPosition;
use stanchion_store::query::{self, Query};
use stanchion_store::{Store, StoreError, Tx};
use stanchion_web::Host;
use stanchion_web::audit::{self, Action, Actor, Entry};

use super::event_id::FormerIds;
use super::send::is_gone;
use super::{Definition, failed};
use crate::{Attempt, ConnectionState, LastError};

/// A longer lease than this was written while the clock was ahead.
const MAX_LEASE: Duration = Duration::from_mins(1);

/// The point from which a webhook continues.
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
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) former_ids: Option<FormerIds>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) replayed_at: Option<Timestamp>,
}

/// The columns that say what a webhook is.
#[derive(Default)]
pub(crate) struct Record {
    pub(crate) name: String,
    pub(crate) id: String,
    pub(crate) revision: String,
    pub(crate) json: String,
    /// Rest of the pause that the receiver has asked for.
    pub(crate) wait: Option<Duration>,
    /// Whether a server holds the lease.
    pub(crate) is_held: bool,
}

const RECORDS: &str =
    "SELECT name, id, revision, definition, retry_at, lease_ends_at, now() AS read_at
    FROM stanchion_events.webhooks";
const CREATE: &str = "INSERT INTO stanchion_events.webhooks (name, state) VALUES ($1, $2) ON CONFLICT (name) DO NOTHING";

impl Record {
    pub(crate) async fn all(store: &Store) -> Result<Vec<Self>, StoreError> {
        let all = Query::new("webhook_list", RECORDS);
        all.read(store, Self::read).await
    }

    /// Like [`Record::all`], and makes other changes wait until the transaction ends. SQLite has
    /// only one writer anyway.
    pub(crate) async fn lock_all(tx: &mut Tx) -> Result<Vec<Self>, StoreError> {
        let lock = Query::advisory_lock("webhook_lock", "stanchion webhooks");
        lock.run_in(tx, |_| Ok(())).await?;
        let all = Query::new("webhook_list", RECORDS);
        all.run_in(tx, Self::read).await
    }

    fn read(row: &query::Row<'_>) -> Result<Self, StoreError> {
        let now = row.time("read_at")?;
        let retry_at = row.optional_time("retry_at")?;
        Ok(Self {
            name: row.lossy_text("name")?,
            id: row.lossy_text("id")?,
            revision: row.lossy_text("revision")?,
            json: row.lossy_text("definition")?,
            wait: retry_at.filter(|at| *at > now).map(|at| at.since(now)),
            is_held: row.time("lease_ends_at")? > now,
        })
    }

    /// Returns the definition of a webhook of the API.
    pub(crate) fn definition(&self) -> Option<Definition> {
        (!self.json.is_empty()).then(|| Definition::parse(&self.json))
    }

    /// Makes a newly configured webhook start at the current time. It takes over the name and the
    /// cursor of one of the API, because an API caller must not be able to prevent the start of a
    /// server. A pause after `410 Gone` ends, because the URL may have changed.
    pub(crate) async fn configure(host: &Host, name: &str) -> Result<(), StoreError> {
        let state = State::starting(host.store.newest_change().await?);
        let create = Query::new("webhook_create", CREATE).bind(name.to_owned());
        create.bind(state.to_json()).execute(&host.store).await?;
        let sql = "UPDATE stanchion_events.webhooks SET id = '', definition = '', revision = $2, retry_at = NULL
            WHERE name = $1 AND definition <> '' RETURNING name";
        let take_over = Query::new("webhook_take_over", sql)
            .bind(name.to_owned())
            .bind(host.ids.next().to_string());
        if !take_over.write(&host.store, |_| Ok(())).await?.is_empty() {
            tracing::warn!(webhook = %name, "the configuration replaces a webhook that was created through the API");
        }
        let all = Self::all(&host.store).await?;
        if all
            .iter()
            .any(|record| record.name == name && is_gone(record.wait))
        {
            end_pause(host, name).execute(&host.store).await?;
            failed::restart_retries(&host.store, name).await?;
        }
        Ok(())
    }

    /// Stores a new webhook of the API. It replaces the row of one that is no longer configured.
    pub(crate) async fn insert(
        tx: &mut Tx,
        name: &str,
        id: &str,
        definition: &Definition,
        start: ClientPosition,
    ) -> Result<(), StoreError> {
        let sql = "INSERT INTO stanchion_events.webhooks (name, id, revision, definition, state) VALUES ($1, $2, $2, $3, $4)
            ON CONFLICT (name) DO UPDATE SET id = $2, revision = $2, definition = $3, state = $4, retry_at = NULL";
        let insert = Query::new("webhook_insert", sql)
            .bind(name.to_owned())
            .bind(id.to_owned())
            .bind(definition.to_json())
            .bind(State::starting(start).to_json());
        insert.run_in(tx, |_| Ok(())).await?;
        let inherited = Query::new("failed_event_drop", failed::DROP_ALL).bind(name.to_owned());
        inherited.run_in(tx, |_| Ok(())).await.map(drop)
    }

    /// Replaces a definition. From then on, no server can move the cursor past an event of a type
    /// that it does not know yet.
    pub(crate) async fn update(
        tx: &mut Tx,
        host: &Host,
        name: &str,
        definition: &Definition,
        ends_pause: bool,
    ) -> Result<(), StoreError> {
        let sql = "UPDATE stanchion_events.webhooks
            SET revision = $2, definition = $3, retry_at = CASE WHEN $4 THEN NULL ELSE retry_at END WHERE name = $1";
        let update = Query::new("webhook_update", sql)
            .bind(name.to_owned())
            .bind(host.ids.next().to_string())
            .bind(definition.to_json())
            .bind(ends_pause);
        update.run_in(tx, |_| Ok(())).await.map(drop)
    }

    pub(crate) async fn delete(tx: &mut Tx, name: &str) -> Result<(), StoreError> {
        for sql in [
            "DELETE FROM stanchion_events.webhooks WHERE name = $1",
            "DELETE FROM stanchion_events.attempts WHERE name = $1",
            failed::DROP_ALL,
        ] {
            let delete = Query::new("webhook_delete", sql).bind(name.to_owned());
            delete.run_in(tx, |_| Ok(())).await?;
        }
        Ok(())
    }
}

/// Whether a webhook with this name was created through the API.
pub async fn is_stored(store: &Store, name: &str) -> Result<bool, StoreError> {
    let all = Record::all(store).await?;
    Ok(all
        .iter()
        .any(|record| record.name == name && !record.json.is_empty()))
}

/// Ends the pause that the receiver of a webhook has asked for, and the backoff of its failed
/// events. It changes no switch.
pub async fn resume(host: &Host, name: &str, by: Actor) -> Result<(), StoreError> {
    let mut tx = host.store.begin().await?;
    end_pause(host, name).run_in(&mut tx, |_| Ok(())).await?;
    let entry = Entry::new(by, Action::WebhookResumed).named_target(name);
    audit::record(&mut tx, entry).await?;
    tx.commit().await?;
    failed::restart_retries(&host.store, name).await
}

fn end_pause(host: &Host, name: &str) -> Query {
    let sql = "UPDATE stanchion_events.webhooks SET retry_at = NULL, revision = $2 WHERE name = $1";
    Query::new("webhook_resume", sql)
        .bind(name.to_owned())
        .bind(host.ids.next().to_string())
}

/// The row of a webhook, as one process uses it.
pub(super) struct Row {
    pub(super) store: Store,
    pub(super) name: String,
    pub(super) id: String,
    pub(super) revision: String,
    /// Name of this process.
    pub(super) holder: String,
}

impl Row {
    /// Reads the state; `None` if the webhook was deleted. The row of a configured one is missing
    /// only if the server has started on a standby, or the database was replaced under it. It is
    /// then created with a gap.
    pub(super) async fn read(&self) -> Result<Option<State>, StoreError> {
        let sql = "SELECT state FROM stanchion_events.webhooks WHERE name = $1";
        let read = self.query("webhook_read", sql);
        let read = read.read(&self.store, |row| row.get::<String>("state"));
        match read.await?.pop() {
            Some(state) => self.parse(&state).await.map(Some),
            None if self.id.is_empty() => {
                let state = State::at(Cursor::after_gap(&self.store).await?);
                let create = self.query("webhook_create", CREATE);
                create.bind(state.to_json()).execute(&self.store).await?;
                Ok(Some(state))
            }
            None => Ok(None),
        }
    }

    /// Takes the lease, and returns its fence; `None` if another process holds it, or the revision
    /// is outdated.
    pub(super) async fn acquire(
        &self,
        lease: Duration,
    ) -> Result<Option<(i64, State)>, StoreError> {
        let sql = "UPDATE stanchion_events.webhooks SET holder = $2, fence = fence + 1, lease_ends_at = now() + $3
            WHERE name = $1 AND revision = $5 AND (holder = $2 OR lease_ends_at NOT BETWEEN now() AND now() + $4)
            RETURNING fence, state";
        let acquire = self
            .query("webhook_acquire", sql)
            .bind(self.holder.clone())
            .bind_duration(lease)
            .bind_duration(MAX_LEASE)
            .bind(self.revision.clone())
            .write(&self.store, |row| {
                Ok((row.get("fence")?, row.get::<String>("state")?))
            });
        match acquire.await?.pop() {
            Some((fence, state)) => Ok(Some((fence, self.parse(&state).await?))),
            None => Ok(None),
        }
    }

    /// Saves the state and renews the lease. Returns `false` and changes nothing if the fence or
    /// the revision is outdated.
    pub(super) async fn save(
        &self,
        fence: i64,
        state: &State,
        lease: Duration,
    ) -> Result<bool, StoreError> {
        let sql = "UPDATE stanchion_events.webhooks SET state = $2, lease_ends_at = now() + $3
            WHERE name = $1 AND fence = $4 AND holder = $5 AND revision = $6 RETURNING fence";
        let save = self
            .query("webhook_save", sql)
            .bind(state.to_json())
            .bind_duration(lease)
            .bind(fence)
            .bind(self.holder.clone())
            .bind(self.revision.clone());
        Ok(!save.write(&self.store, |_| Ok(())).await?.is_empty())
    }

    /// Replaces the state, also while another process holds the lease. The lease stays, so that no
    /// other server starts before the holder has noticed the new fence.
    pub(super) async fn replace(&self, state: &State, entry: Entry) -> Result<(), StoreError> {
        let sql = "UPDATE stanchion_events.webhooks SET state = $2, fence = fence + 1 WHERE name = $1 AND id = $3";
        let replace = self.query("webhook_replace", sql).bind(state.to_json());
        let mut tx = self.store.begin().await?;
        replace
            .bind(self.id.clone())
            .run_in(&mut tx, |_| Ok(()))
            .await?;
        audit::record(&mut tx, entry).await?;
        tx.commit().await
    }

    /// Stores the pause that the receiver has asked for, unless a longer one is running.
    pub(super) async fn postpone(&self, wait: Duration) -> Result<(), StoreError> {
        let sql = "UPDATE stanchion_events.webhooks SET retry_at = now() + $2
            WHERE name = $1 AND revision = $3 AND (retry_at IS NULL OR retry_at < now() + $2)";
        let postpone = self.query("webhook_postpone", sql).bind_duration(wait);
        postpone
            .bind(self.revision.clone())
            .execute(&self.store)
            .await
    }

    /// Returns the version of the log, and its attempts.
    pub(super) async fn attempts(&self) -> Result<(i64, Vec<Attempt>), StoreError> {
        let sql =
            "SELECT version, entries FROM stanchion_events.attempts WHERE name = $1 AND id = $2";
        let read = self.query("webhook_attempts", sql).bind(self.id.clone());
        let read = read.read(&self.store, |row| {
            let entries = serde_json::from_str(&row.lossy_text("entries")?);
            Ok((row.get("version")?, entries.unwrap_or_default()))
        });
        Ok(read.await?.pop().unwrap_or_default())
    }

    /// Replaces the log. Returns `false` if it has changed since `version`, or the webhook is gone.
    pub(super) async fn replace_attempts(
        &self,
        version: i64,
        attempts: &[Attempt],
    ) -> Result<bool, StoreError> {
        let sql = "INSERT INTO stanchion_events.attempts AS log (name, id, version, entries)
            SELECT name, id, $3 + 1, $4 FROM stanchion_events.webhooks WHERE name = $1 AND id = $2
            ON CONFLICT (name) DO UPDATE SET id = $2, version = $3 + 1, entries = $4 WHERE log.version = $3 OR log.id <> $2
            RETURNING version";
        let replace = self
            .query("webhook_log", sql)
            .bind(self.id.clone())
            .bind(version)
            .bind(serde_json::to_string(attempts).expect("all keys are strings"));
        Ok(!replace.write(&self.store, |_| Ok(())).await?.is_empty())
    }

    /// Creates a query whose `$1` is the name of this webhook.
    pub(super) fn query(&self, name: &'static str, sql: &'static str) -> Query {
        Query::new(name, sql).bind(self.name.clone())
    }

    /// Parses a stored state. An unreadable one has lost its cursor, so the webhook continues after
    /// a gap.
    async fn parse(&self, state: &str) -> Result<State, StoreError> {
        match serde_json::from_str(state) {
            Ok(state) => Ok(state),
            Err(error) => {
                tracing::warn!(webhook = self.name, %error, "the state of a webhook is unreadable; it continues with `feed.gap`");
                Ok(State::at(Cursor::after_gap(&self.store).await?))
            }
        }
    }
}

impl State {
    pub(super) fn to_json(&self) -> String {
        serde_json::to_string(self).expect("all keys are strings")
    }

    fn starting(position: ClientPosition) -> Self {
        let gap = None;
        Self::at(Cursor { position, gap })
    }

    fn at(cursor: Cursor) -> Self {
        Self {
            cursor,
            connection: ConnectionState::Unknown,
            last_error: None,
            former_ids: None,
            replayed_at: None,
        }
    }
}

impl Cursor {
    /// Returns the cursor that replaces this one if changes after it are missing.
    pub(super) async fn skip_gap(&self, store: &Store) -> Result<Self, StoreError> {
        Ok(Self {
            position: store.position_after_gap(&self.position).await?,
            gap: Some(store.clock().now()),
        })
    }

    /// Returns the cursor at the newest change, for a subscriber that has missed earlier ones.
    pub(super) async fn after_gap(store: &Store) -> Result<Self, StoreError> {
        Ok(Self {
            position: store.newest_change().await?,
            gap: Some(store.clock().now()),
        })
    }
}
