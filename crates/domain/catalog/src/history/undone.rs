//! Tells which actions have been undone.
//!
//! Nothing is stored for this, because an undo's task names its action.

use serde::Serialize;
use stanchion_kernel::Uuid;
use stanchion_store::query::Row;
use stanchion_store::{Statement, StoreError};
use utoipa::ToSchema;

use super::reads::MAX_COUNTED;
use super::runs::read_task;
use super::{ActionView, HistoryEntry, Task};
use crate::Catalog;
use crate::sql::statement;

pub(crate) static UNDOS: Statement = statement("history_undos", include_str!("undone.sql"));
pub(crate) static PRODUCT_UNDOS: Statement =
    statement("history_undos", include_str!("undone_product.sql"));

/// The undo that has reverted a change. It must be among the shop's latest 1,000, and must not have
/// been undone completely itself.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
pub struct Undone {
    /// Id of the undo.
    pub action_id: Uuid,
    /// `false` if it has left out some products, fields or quantities, so that another undo may
    /// revert more.
    pub completely: bool,
}

/// What an undo has to cover.
#[derive(Clone, Copy)]
struct Target {
    action_id: Uuid,
    /// Number of products; `None` if only one of them is of interest.
    products: Option<i64>,
    changes_stock: bool,
}

/// An undo that has changed something.
struct Undo {
    id: Uuid,
    task: Task,
    total: i64,
    /// Whether it has skipped nothing.
    is_clean: bool,
    changes_stock: bool,
}

impl Catalog {
    pub(super) async fn mark_undone_actions(
        &self,
        actions: &mut [ActionView],
    ) -> Result<(), StoreError> {
        let Some(oldest) = actions.iter().map(|action| action.id).min() else {
            return Ok(());
        };
        let query = UNDOS.query().bind(oldest);
        let undos = query.read(&self.store, read_undo).await?;
        for action in actions {
            let target = Target {
                action_id: action.id,
                products: Some(action.change_count),
                changes_stock: action.changes_stock,
            };
            action.undone = find_undo(&undos, target);
        }
        Ok(())
    }

    pub(super) async fn mark_undone_entries(
        &self,
        product: Uuid,
        entries: &mut [HistoryEntry],
    ) -> Result<(), StoreError> {
        let Some(oldest) = entries.iter().map(|entry| entry.action_id).min() else {
            return Ok(());
        };
        let query = PRODUCT_UNDOS.query().bind(oldest).bind(product);
        let undos = query.read(&self.store, read_undo).await?;
        for entry in entries {
            let target = Target {
                action_id: entry.action_id,
                products: None,
                changes_stock: false,
            };
            entry.undone = find_undo(&undos, target);
        }
        Ok(())
    }
}

impl Undo {
    fn covers(&self, target: Target) -> bool {
        let has_all_products = self.task.products_of.is_some()
            || target
                .products
                .is_none_or(|count| count < MAX_COUNTED && count <= self.total);
        self.is_clean && has_all_products && (self.task.reverts_stock() || !target.changes_stock)
    }
}

/// Returns the latest complete undo, or else the latest partial one. `undos` has the newest first.
fn find_undo(undos: &[Option<Undo>], target: Target) -> Option<Undone> {
    let mut partial = None;
    for (index, undo) in undos.iter().enumerate() {
        let is_of_target = |undo: &&Undo| undo.task.operation.action_id == Some(target.action_id);
        let Some(undo) = undo.as_ref().filter(is_of_target) else {
            continue;
        };
        let itself = Target {
            action_id: undo.id,
            products: target.products.and(Some(undo.total)),
            changes_stock: undo.changes_stock,
        };
        let redo = find_undo(&undos[..index], itself);
        if redo.is_some_and(|redo| redo.completely) {
            continue;
        }
        let undone = Undone {
            action_id: undo.id,
            completely: redo.is_none() && undo.covers(target),
        };
        if undone.completely {
            return Some(undone);
        }
        partial = partial.or(Some(undone));
    }
    partial
}

/// Returns `None` for an undo without effect, and for one with a damaged task.
fn read_undo(row: &Row<'_>) -> Result<Option<Undo>, StoreError> {
    let changes_stock = row.get("changes_stock")?;
    let has_effect = changes_stock || row.get("changes_catalog")?;
    let Some(task) = read_task(row)?.filter(|_| has_effect) else {
        return Ok(None);
    };
    Ok(Some(Undo {
        id: row.get("action_id")?,
        task,
        total: row.get("total")?,
        is_clean: row.get("is_clean")?,
        changes_stock,
    }))
}
