//! The progress of bulk changes and undos.
//!
//! "Raise all prices by 10 %" must reach each product exactly once, even if a server crashes or two
//! servers work on it. So a run goes through its products in the order of their ids, and the
//! transaction that writes some of them first moves the run's position past them. It does so only
//! from the position that the server has read. No lease is needed: a server that is late rolls
//! back.
//!
//! Products can depend on each other. A component cannot be deleted before its bundle, for example.
//! Those that were refused therefore get a second pass at the end.

use serde::{Deserialize, Serialize};
use stanchion_kernel::{Author, Timestamp, Uuid};
use stanchion_store::query::Row;
use stanchion_store::{Statement, StoreError, Tx};

use super::operation::Operation;
use super::reads::{ACTIONS, read_action};
use super::{Action, ActionInput, ActionKind, ActionView, BulkOperation, Planned, successor};
use crate::row::read_id;
use crate::sql::{json, statement};
use crate::{Catalog, CatalogError, FieldError};

/// Largest number of product ids in a request. They fit into a body of 1 MiB.
pub const MAX_SELECTED: usize = 25_000;
/// Number of unfinished runs from which an author cannot start another. Concurrent requests can
/// exceed it.
const MAX_RUNS_PER_AUTHOR: usize = 10;
/// Largest number of products in a batch.
const BATCH_SIZE: u32 = 100;
/// The name under which the server itself cancels a run.
const SERVER_NAME: &str = "Stanchion";

const FIRST_PASS: &str = "first_pass";
const SECOND_PASS: &str = "second_pass";
pub(super) const FINISHED: &str = "finished";

const NAME: &str = "action_run";
static ADD_ACTION: Statement = statement(
    NAME,
    "INSERT INTO stanchion_catalog.actions (id, kind, author_id, author_name, created_at) VALUES ($1, $2, $3, $4, now())",
);
static ADD_RUN: Statement = statement(
    NAME,
    "INSERT INTO stanchion_catalog.runs (action_id, task, phase, next_id, total) VALUES ($1, $2, $3, $4, $5)",
);
static PUT_ITEMS: Statement = statement(NAME, include_str!("put_items.sql"));
pub(crate) static COUNT_CHANGED: Statement = statement(
    NAME,
    "SELECT count(*) AS total FROM (
        SELECT product_id FROM stanchion_catalog.changes WHERE action_id = $1
        UNION SELECT product_id FROM stanchion_catalog.stock_changes WHERE action_id = $1
    ) AS changed",
);
pub(crate) static UNFINISHED: Statement = statement(
    "action_unfinished",
    "SELECT r.action_id, a.kind AS action_kind, a.author_id, a.author_name, r.task, r.phase, r.next_id
    FROM stanchion_catalog.runs AS r
    CROSS JOIN LATERAL (SELECT * FROM stanchion_catalog.actions WHERE id = r.action_id OFFSET 0) AS a --? postgres
    CROSS JOIN stanchion_catalog.actions AS a ON a.id = r.action_id --? !postgres
    WHERE r.phase <> 'finished' ORDER BY r.action_id LIMIT 1000",
);
pub(crate) static ITEMS: Statement = statement(
    NAME,
    "SELECT product_id AS id FROM stanchion_catalog.run_items WHERE action_id = $1 AND product_id >= $2 AND is_refused = $3
    ORDER BY product_id LIMIT $4",
);
pub(crate) static ADVANCE: Statement = statement(
    NAME,
    "UPDATE stanchion_catalog.runs SET phase = $4, next_id = $5, done = done + $6, skipped = skipped + $7
    WHERE action_id = $1 AND phase = $2 AND next_id = $3 RETURNING 1",
);
pub(crate) static CANCEL: Statement = statement(
    NAME,
    "UPDATE stanchion_catalog.runs SET phase = 'finished', canceled_by = $2, cancel_reason = $3
    WHERE action_id = $1 AND phase <> 'finished'",
);

/// A bulk change or an undo, without its products.
///
/// A field with a damaged name may have narrowed the task, so such a task must not run.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Task {
    /// Whether it may delete products that have units. An undo never may.
    pub can_write_off: bool,
    /// Whether it must not stop tracking a variant. Only an undo could.
    #[serde(default)]
    pub(super) keeps_tracking: bool,
    pub(super) operation: BulkOperation,
    pub(super) unchanged_since: Option<Timestamp>,
    /// The action whose products it concerns, if the author has selected none.
    pub(super) products_of: Option<Uuid>,
}

/// A valid task with its products.
#[derive(Clone, Debug)]
pub struct Selection {
    /// The task.
    pub task: Task,
    /// Number of products.
    pub total: i64,
    /// The selected products in order; empty for the undo of a whole action.
    ids: Vec<Uuid>,
}

/// An unfinished task at one position.
#[derive(Clone, Debug)]
pub struct Run {
    /// The action that records its changes.
    pub action: Action,
    /// The task.
    pub task: Task,
    phase: String,
    /// The products before this id are done.
    next_id: Uuid,
}

impl Task {
    /// Whether it reverts another action.
    pub fn is_undo(&self) -> bool {
        self.operation.action_id.is_some()
    }

    /// Whether it may do something that a person can do only with the right to change the stock.
    pub fn may_change_stock(&self) -> bool {
        if self.is_undo() {
            self.reverts_stock() || !self.keeps_tracking
        } else {
            self.can_write_off && matches!(self.operation.parse(), Ok(Operation::Delete))
        }
    }

    pub(super) fn reverts_stock(&self) -> bool {
        self.operation.stock == Some(true)
    }
}

impl Catalog {
    /// Checks a request. `can_write_off` says whether its author may delete products that have
    /// units.
    ///
    /// # Errors
    /// [`CatalogError::Invalid`], or [`CatalogError::ActionRunning`] for the undo of an unfinished
    /// run.
    pub async fn select(
        &self,
        input: ActionInput,
        can_write_off: bool,
    ) -> Result<Selection, CatalogError> {
        let undone = match input.operation.parse()? {
            Operation::Undo(action) => Some(action),
            Operation::Edit(_) | Operation::Delete => None,
        };
        let now = self.store.clock().now();
        if input.operation.ends_at.is_some_and(|end| end <= now) {
            return Err(FieldError::new("/operation/ends_at", "must be in the future").into());
        }
        if input.operation.market.is_some() {
            input.operation.find_market(&self.markets().await?)?;
        }
        if let Some(action) = undone {
            self.check_undoable(action).await?;
        }
        let task = Task {
            can_write_off: can_write_off && undone.is_none(),
            keeps_tracking: self.keeps_tracking && undone.is_some(),
            operation: input.operation,
            unchanged_since: input.unchanged_since,
            products_of: undone.filter(|_| input.product_ids.is_none()),
        };
        let mut ids = input.product_ids.unwrap_or_default();
        ids.sort_unstable();
        ids.dedup();
        let total = if let Some(action) = task.products_of {
            let query = COUNT_CHANGED.query().bind(action);
            let mut totals = query.read(&self.store, read_total).await?;
            totals.pop().unwrap_or_default()
        } else if (1..=MAX_SELECTED).contains(&ids.len())
            && !ids.iter().any(|id| id.is_nil() || id.is_max())
        {
            i64::try_from(ids.len()).unwrap_or(i64::MAX)
        } else {
            return Err(
                FieldError::new("/product_ids", "must have 1 to 25,000 product ids").into(),
            );
        };
        Ok(Selection { task, total, ids })
    }

    async fn check_undoable(&self, action: Uuid) -> Result<(), CatalogError> {
        match self.action(action).await {
            Ok(ActionView {
                progress: Some(progress),
                ..
            }) if !progress.finished => Err(CatalogError::ActionRunning(
                "the action is still running: cancel it or wait for its end, and then undo it",
            )),
            Err(CatalogError::NotFound) => {
                let message = "must be the id of an action of the last 90 days";
                Err(FieldError::new("/operation/action_id", message).into())
            }
            other => other.map(drop),
        }
    }

    /// Lists the products of a preview's next batch.
    pub async fn selected_after(
        &self,
        selection: &Selection,
        after: Option<Uuid>,
    ) -> Result<Vec<Uuid>, StoreError> {
        let from = after.map(successor).unwrap_or_default();
        if let Some(action) = selection.task.products_of {
            return self.changed_products(action, from, BATCH_SIZE).await;
        }
        let start = selection.ids.partition_point(|id| *id < from);
        Ok(selection.ids[start..]
            .iter()
            .take(BATCH_SIZE as usize)
            .copied()
            .collect())
    }

    /// Stores a new run, and returns its action. An undo first closes the action
    /// that it reverts.
    ///
    /// # Errors
    /// [`CatalogError::ActionRunning`] if the author has too many, or
    /// [`CatalogError::StockChoiceRequired`]. Roll back after either.
    pub async fn start_run(
        &self,
        tx: &mut Tx,
        author: Author,
        selection: &Selection,
    ) -> Result<ActionView, CatalogError> {
        let running = UNFINISHED.query().run_in(tx, read_action).await?;
        let own = running
            .iter()
            .filter(|action| action.author.id == author.id)
            .count();
        if own >= MAX_RUNS_PER_AUTHOR {
            return Err(CatalogError::ActionRunning(
                "you have 10 unfinished actions: try again when one has finished",
            ));
        }
        if let Some(undone) = selection.task.operation.action_id {
            self.close_action(tx, undone).await?;
            // Only now is it certain that an import changes no more stock.
            if selection.task.operation.stock.is_none()
                && self.has_changed_stock(tx, undone, &selection.ids).await?
            {
                return Err(CatalogError::StockChoiceRequired);
            }
        }
        let mut total = selection.total;
        if let Some(action) = selection.task.products_of {
            // An import may have changed more products since the selection.
            let count = COUNT_CHANGED.query().bind(action);
            total = count.run_in(tx, read_total).await?.pop().unwrap_or(total);
        }
        let id = self.ids.next();
        let kind = if selection.task.is_undo() {
            ActionKind::Undo
        } else {
            ActionKind::Bulk
        };
        let items: Vec<[Uuid; 1]> = selection.ids.iter().map(|id| [*id]).collect();
        for query in [
            ADD_ACTION
                .query()
                .bind(id)
                .bind(kind.as_str().to_owned())
                .bind(author.id)
                .bind(author.name),
            ADD_RUN
                .query()
                .bind(id)
                .bind(json(&selection.task))
                .bind(FIRST_PASS.to_owned())
                .bind(Uuid::nil())
                .bind(total),
            PUT_ITEMS.query().bind(id).bind(json(&items)),
        ] {
            query.run_in(tx, |_| Ok(())).await?;
        }
        let query = ACTIONS.query_with(&["one"]).bind(id);
        let mut found = query.run_in(tx, ActionView::read).await?;
        found.pop().ok_or(CatalogError::NotFound)
    }

    /// Ends a run early, and returns its action. A batch that is being written commits first, and
    /// later ones cannot advance the run.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`] if the action is missing, or is neither a bulk change nor an
    /// undo.
    pub async fn cancel_run(&self, id: Uuid, author: Author) -> Result<ActionView, CatalogError> {
        let cancel = CANCEL.query().bind(id).bind(author.name);
        cancel.bind(None::<String>).execute(&self.store).await?;
        let action = self.action(id).await?;
        if action.progress.is_none() {
            return Err(CatalogError::NotFound);
        }
        Ok(action)
    }

    /// Cancels a run in the server's name. `reason` is a sentence for the merchant.
    pub async fn stop_run(&self, run: &Run, reason: &str) -> Result<(), StoreError> {
        let cancel = CANCEL
            .query()
            .bind(run.action.id)
            .bind(SERVER_NAME.to_owned())
            .bind(reason.to_owned());
        cancel.execute(&self.store).await?;
        Ok(())
    }

    /// Lists up to 1,000 unfinished runs, oldest first. One with a damaged task is left out, and
    /// can only be canceled.
    pub async fn unfinished_runs(&self) -> Result<Vec<Run>, StoreError> {
        let runs = UNFINISHED.query().read(&self.store, read_run).await?;
        Ok(runs.into_iter().flatten().collect())
    }

    /// Lists the products of a run's next batch; none at the end of a pass.
    pub async fn next_products(&self, run: &Run) -> Result<Vec<Uuid>, StoreError> {
        let is_second_pass = run.phase == SECOND_PASS;
        if let Some(action) = run.task.products_of.filter(|_| !is_second_pass) {
            return self.changed_products(action, run.next_id, BATCH_SIZE).await;
        }
        let query = ITEMS
            .query()
            .bind(run.action.id)
            .bind(run.next_id)
            .bind(is_second_pass)
            .bind(i64::from(BATCH_SIZE));
        query.read(&self.store, read_id).await
    }

    /// Moves a run past its next products and stores their skips, or ends its pass if there are
    /// none. The caller must apply their steps in the same transaction. Returns the run at its new
    /// position.
    ///
    /// # Errors
    /// [`StoreError::Conflict`] if the run has already moved on or was canceled.
    pub async fn advance_run(
        &self,
        tx: &mut Tx,
        run: &Run,
        products: &[Planned],
    ) -> Result<Run, StoreError> {
        let is_first_pass = run.phase == FIRST_PASS;
        let (phase, next_id) = match products.last() {
            Some(last) => (run.phase.as_str(), successor(last.product_id)),
            None if is_first_pass => (SECOND_PASS, Uuid::nil()),
            None => (FINISHED, Uuid::nil()),
        };
        let mut items = Vec::new();
        let mut done = 0_i64;
        let mut skipped = 0_i64;
        for planned in products {
            let has_skips = !planned.skips.is_empty();
            done += i64::from(is_first_pass);
            // The first pass has counted all products of the second one as skipped.
            skipped += i64::from(has_skips) - i64::from(!is_first_pass);
            if has_skips || !is_first_pass {
                items.push((
                    planned.product_id,
                    planned.is_refused(),
                    has_skips.then(|| json(&planned.skips)),
                ));
            }
        }
        let advance = ADVANCE
            .query()
            .bind(run.action.id)
            .bind(run.phase.clone())
            .bind(run.next_id)
            .bind(phase.to_owned())
            .bind(next_id)
            .bind(done)
            .bind(skipped);
        if advance.run_in(tx, |_| Ok(())).await?.is_empty() {
            return Err(StoreError::Conflict(
                "the action was canceled, or another server has continued it".into(),
            ));
        }
        if !items.is_empty() {
            let put = PUT_ITEMS.query().bind(run.action.id).bind(json(&items));
            put.run_in(tx, |_| Ok(())).await?;
        }
        Ok(Run {
            phase: phase.to_owned(),
            next_id,
            ..run.clone()
        })
    }
}

pub(super) fn read_task(row: &Row<'_>) -> Result<Option<Task>, StoreError> {
    let text: Option<String> = row.get("task")?;
    Ok(text.and_then(|text| serde_json::from_str(&text).ok()))
}

fn read_total(row: &Row<'_>) -> Result<i64, StoreError> {
    row.get("total")
}

fn read_run(row: &Row<'_>) -> Result<Option<Run>, StoreError> {
    let phase: String = row.get("phase")?;
    let is_known_phase = phase == FIRST_PASS || phase == SECOND_PASS;
    let Some(task) = read_task(row)?.filter(|_| is_known_phase) else {
        return Ok(None);
    };
    Ok(Some(Run {
        action: read_action(row)?,
        task,
        phase,
        next_id: row.get("next_id")?,
    }))
}
