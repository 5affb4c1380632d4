//! The record of changes, bulk changes, and undo.
//!
//! An [`Action`] is one thing that an author does, such as a save or an import. The handle that
//! [`Catalog::acting`] returns records each of its writes under that action, in the write's own
//! transaction. Any other handle records nothing, and neither does a change through SQL. The
//! history can therefore have gaps, so an undo resets a field only if that still has the value that
//! the action gave it, and if the history has no later decision about it.
//!
//! A bulk change and an undo are both a [`Task`]. Its preview and its [`Run`] load and plan the
//! products in the same way, one [`Batch`] at a time.

pub(crate) mod batch;
pub(crate) mod closing;
pub(crate) mod diff;
pub(crate) mod images;
mod later;
mod operation;
mod planned;
mod previewed;
pub(crate) mod reads;
pub(crate) mod record;
pub(crate) mod runs;
pub(crate) mod stock;
mod translations;
mod undo;
pub(crate) mod undone;

use std::sync::Arc;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use stanchion_kernel::{Author, Timestamp, Uuid};
use stanchion_store::query::Row;
use stanchion_store::{Dialect, Statement, StoreError};
use utoipa::ToSchema;

pub use self::batch::Batch;
pub use self::diff::{CatalogChange, ChangeKind, ChangeSubject, FieldDiff};
pub use self::images::DeletedImage;
pub use self::operation::{ActionInput, BulkOperation, OperationType};
pub use self::planned::{CategoryStep, Planned, SkipReason, SkippedChange, Step};
pub use self::previewed::PreviewedProduct;
pub use self::reads::{ActionFilter, ActionProgress, ActionView, HistoryEntry};
pub use self::runs::{MAX_SELECTED, Run, Selection, Task};
pub use self::stock::{LedgerPosition, StockChange, StockUndo};
pub use self::undone::Undone;
use crate::row::read_id;
use crate::sql::statement;
use crate::{Catalog, CatalogError};

/// Time for which an action is listed, and can be undone.
const RETENTION: Duration = Duration::from_hours(90 * 24);
/// Its changes stay a day longer, so that an undo never finds only some of them.
const CHANGE_RETENTION: Duration = RETENTION.saturating_add(Duration::from_hours(24));

/// Time for which further requests can join an edit.
const EDIT_WINDOW: Duration = Duration::from_hours(1);

static JOIN_EDIT: Statement = statement("history_join_edit", include_str!("history/join_edit.sql"));

/// The statement that cleans up each table, and how long its rows are kept.
pub(crate) static PRUNE: [(Statement, Duration); 6] = [
    (prune(|_| table("actions", "id", "id")), RETENTION),
    (
        prune(|_| table("runs", "action_id", "action_id")),
        CHANGE_RETENTION,
    ),
    (
        prune(|_| table("run_items", "ctid", "action_id")),
        CHANGE_RETENTION,
    ),
    (
        prune(|_| table("changes", "ctid", "action_id")),
        CHANGE_RETENTION,
    ),
    (
        prune(|_| table("stock_changes", "ctid", "action_id")),
        CHANGE_RETENTION,
    ),
    (
        prune(|_| table("action_keys", "ctid", "action_id")),
        EDIT_WINDOW,
    ),
];

const fn prune(table: fn(Dialect) -> Vec<(&'static str, String)>) -> Statement {
    Statement::new("history_prune", include_str!("history/prune.sql")).with_placeholders(table)
}

/// Returns the placeholders of `prune.sql` for one table.
fn table(name: &str, key: &str, action: &str) -> Vec<(&'static str, String)> {
    vec![
        ("{table}", format!("stanchion_catalog.{name}")),
        ("{key}", key.to_owned()),
        ("{action}", action.to_owned()),
    ]
}

/// One thing that an author does, with any number of changes.
#[derive(Clone, Debug)]
pub struct Action {
    /// Id, a UUIDv7. Its time decides when the action expires.
    pub id: Uuid,
    /// Its kind.
    pub kind: ActionKind,
    /// Its author.
    pub author: Author,
}

/// The kinds of actions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ActionKind {
    /// One request that creates, changes or deletes something.
    #[default]
    Edit,
    /// An import.
    Import,
    /// One operation on many products.
    Bulk,
    /// The undo of another action.
    Undo,
}

impl ActionKind {
    const fn as_str(self) -> &'static str {
        match self {
            Self::Edit => "edit",
            Self::Import => "import",
            Self::Bulk => "bulk",
            Self::Undo => "undo",
        }
    }
}

impl Catalog {
    /// Returns a handle that records its writes under this action. The action is stored with its
    /// first change.
    ///
    /// A [`Write`](crate::Write) belongs to the handle that has prepared it, so the writes of
    /// several actions can share a transaction.
    #[must_use]
    pub fn acting(&self, action: Action) -> Self {
        Self {
            action: Some(Arc::new(action)),
            ..self.clone()
        }
    }

    /// Returns the edit that an author has begun with this key in the last hour, or a new one. The
    /// edit is always new without a key, and once its undo has started.
    pub async fn edit_by(&self, author: Author, key: Option<&str>) -> Result<Action, StoreError> {
        let mut id = self.ids.next();
        if let Some(key) = key {
            let oldest = first_id_at(self.store.clock().now().saturating_sub(EDIT_WINDOW));
            let query = JOIN_EDIT
                .query()
                .bind(author.id.clone())
                .bind(key.to_owned())
                .bind(id)
                .bind(oldest);
            id = query.write(&self.store, read_id).await?.pop().unwrap_or(id);
        }
        let kind = ActionKind::Edit;
        Ok(Action { id, kind, author })
    }

    /// Whether this handle records its writes.
    pub fn is_acting(&self) -> bool {
        self.action.is_some()
    }

    /// Removes up to `limit` expired rows from each of the history's tables, and returns their
    /// number.
    pub async fn prune_history(&self, limit: u32) -> Result<usize, CatalogError> {
        let now = self.database_time().await?;
        let mut rows = 0;
        for (prune, retention) in &PRUNE {
            let prune = prune
                .query()
                .bind(first_id_at(now.saturating_sub(*retention)))
                .bind(i64::from(limit));
            rows += self.clean_up(prune).await?;
        }
        Ok(rows)
    }
}

/// Returns the lowest id of a time. A UUIDv7 starts with 48 bits of milliseconds, so the primary
/// keys serve as indexes by age.
fn first_id_at(time: Timestamp) -> Uuid {
    Uuid::from_u128(u128::try_from(time.as_millis()).unwrap_or_default() << 80)
}

/// Reads the name of a kind. A damaged one becomes the default, so that it does not fail a list.
fn read_kind<T: DeserializeOwned + Default>(row: &Row<'_>, column: &str) -> Result<T, StoreError> {
    let name = Value::String(row.get(column)?);
    Ok(serde_json::from_value(name).unwrap_or_default())
}

/// Returns the lowest id after this one. Ranges include their start, because the nil UUID stands
/// for a category.
pub(crate) fn successor(id: Uuid) -> Uuid {
    Uuid::from_u128(id.as_u128().saturating_add(1))
}
