//! The changes that actions make to the stock. The catalog only keeps them: its caller describes
//! them, and decides whether one can be undone.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::query::{Query, Row};
use stanchion_store::{Statement, StoreError, Tx};

use super::FieldDiff;
use super::diff::VARIANT;
use super::reads::{Counted, Recorded, first_products, of_products};
use crate::sql::{json, statement};
use crate::{Catalog, CatalogError};

const NAME: &str = "history_stock";
static ADD_ACTION: Statement = statement(
    NAME,
    "INSERT INTO stanchion_catalog.actions (id, kind, author_id, author_name, created_at)
    VALUES ($1, $2, $3, $4, now()) ON CONFLICT DO NOTHING",
);
pub(crate) static RECORD: Statement = statement(NAME, include_str!("stock/record.sql"));
pub(crate) static CHANGES: Statement = statement(NAME, include_str!("stock/changes.sql"));
pub(crate) static ANY: Statement = statement(NAME, include_str!("stock/any.sql"));
pub(crate) static MARK_UNDONE: Statement = statement(
    NAME,
    "UPDATE stanchion_catalog.stock_changes SET undone_by = $4
    WHERE action_id = $1 AND product_id = $2 AND sku = $3 AND undone_by IS NULL RETURNING 1",
);

/// A change of one SKU's stock.
#[derive(Clone, Debug)]
pub struct StockChange {
    /// Id of the product that has the SKU.
    pub product_id: Uuid,
    /// The SKU.
    pub sku: String,
    /// The quantities and settings before and after, oldest first.
    pub fields: Vec<FieldDiff>,
    /// The place in the SKU's ledger.
    pub position: LedgerPosition,
    /// The times of the counts that it has replaced, by location.
    pub earlier_counts: BTreeMap<String, Timestamp>,
}

/// The state of a SKU's ledger right after a change.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct LedgerPosition {
    /// The SKU's epoch, which rises when a product gives it up.
    pub epoch: i64,
    /// The version of its stock.
    pub version: i64,
    /// The time after which another count replaces the change; `None` if the change does not
    /// concern the shelf.
    pub counted_at: Option<Timestamp>,
}

/// Everything that an action has done to one SKU's stock, for an undo.
#[derive(Clone, Debug)]
pub struct StockUndo {
    /// Id of that action.
    pub action_id: Uuid,
    /// Its changes, joined.
    pub change: StockChange,
    /// Id of the variant, if the action has deleted it and thus written off its stock.
    pub deleted_variant: Option<Uuid>,
    /// Whether it has been undone before, and that undo was undone in turn.
    pub is_redone: bool,
    /// The undo's own changes, which the caller fills in for a preview.
    pub effect: Vec<FieldDiff>,
}

#[derive(Default, Serialize, Deserialize)]
struct StockDiff {
    fields: Vec<FieldDiff>,
    position: LedgerPosition,
    #[serde(default)]
    earlier_counts: BTreeMap<String, Timestamp>,
}

/// A stored change. It has no fields if it cannot be read.
pub(super) struct RecordedStock {
    pub(super) change: StockChange,
    pub(super) name: String,
    is_undone: bool,
    is_redone: bool,
}

impl Catalog {
    /// Records changes of the stock in the transaction that makes them, if this handle has an
    /// action.
    ///
    /// # Errors
    /// [`CatalogError::ActionUndone`].
    pub async fn record_stock(
        &self,
        tx: &mut Tx,
        changes: Vec<StockChange>,
    ) -> Result<(), CatalogError> {
        let Some(action) = self.action.as_ref().filter(|_| !changes.is_empty()) else {
            return Ok(());
        };
        self.keep_action_open(tx).await?;
        let rows: Vec<_> = changes
            .into_iter()
            .map(|change| {
                let diff = StockDiff {
                    fields: change.fields,
                    position: change.position,
                    earlier_counts: change.earlier_counts,
                };
                let version = change.position.version;
                (change.product_id, change.sku, version, json(&diff))
            })
            .collect();
        for query in [
            ADD_ACTION
                .query()
                .bind(action.id)
                .bind(action.kind.as_str().to_owned())
                .bind(action.author.id.clone())
                .bind(action.author.name.clone()),
            RECORD.query().bind(action.id).bind(json(&rows)),
        ] {
            query.run_in(tx, |_| Ok(())).await?;
        }
        Ok(())
    }

    /// Notes that this handle's action reverts changes of the stock. The caller must move the
    /// stock in the same transaction.
    ///
    /// # Errors
    /// [`StoreError::Conflict`] if another undo has reverted one of them already.
    pub async fn mark_stock_undone(
        &self,
        tx: &mut Tx,
        undos: &[&StockUndo],
    ) -> Result<(), StoreError> {
        let undone_by = self.action.as_ref().map_or(Uuid::nil(), |action| action.id);
        let marks = undos
            .iter()
            .map(|undo| {
                MARK_UNDONE
                    .query()
                    .bind(undo.action_id)
                    .bind(undo.change.product_id)
                    .bind(undo.change.sku.clone())
                    .bind(undone_by)
            })
            .collect();
        let marked = Query::run_all_in(marks, tx, |_| Ok(())).await?;
        if marked.iter().any(Vec::is_empty) {
            return Err(StoreError::Conflict("the change is already undone".into()));
        }
        Ok(())
    }

    /// Whether an action has changed the stock of these products, or of any if there are none.
    pub(super) async fn has_changed_stock(
        &self,
        tx: &mut Tx,
        action: Uuid,
        products: &[Uuid],
    ) -> Result<bool, StoreError> {
        let query = if products.is_empty() {
            ANY.query().bind(action)
        } else {
            ANY.query_with(&["selected"])
                .bind(action)
                .bind(json(products))
        };
        Ok(!query.run_in(tx, |_| Ok(())).await?.is_empty())
    }

    /// Like [`Catalog::recorded`], for the stock. The changes are sorted by product, SKU and time.
    pub(super) async fn recorded_stock(
        &self,
        action: Uuid,
        products: &[Uuid],
    ) -> Result<(Vec<RecordedStock>, usize), StoreError> {
        let query = of_products(CHANGES.query(), action, products);
        let rows = query.read(&self.store, read_change).await?;
        Ok(first_products(rows, products, |row| row.change.product_id))
    }
}

/// Joins an action's changes of one product's stock by SKU, and leaves out those that are undone.
/// `changes` are those of the product itself, newest first.
pub(super) fn pending_undos(
    action_id: Uuid,
    stock: &[RecordedStock],
    changes: &[Recorded],
) -> Vec<StockUndo> {
    let mut undos = Vec::new();
    for of_sku in stock.chunk_by(|one, next| one.change.sku == next.change.sku) {
        let first = &of_sku[0];
        if first.is_undone && !first.is_redone {
            continue;
        }
        let mut change = first.change.clone();
        for later in &of_sku[1..] {
            change.fields.extend_from_slice(&later.change.fields);
            for (location, time) in &later.change.earlier_counts {
                change
                    .earlier_counts
                    .entry(location.clone())
                    .or_insert(*time);
            }
            change.position = LedgerPosition {
                counted_at: change
                    .position
                    .counted_at
                    .or(later.change.position.counted_at),
                ..later.change.position
            };
        }
        // If several variants have had the SKU, an undo brings back the one that was deleted first.
        let deletion = changes
            .iter()
            .flat_map(|change| &change.diff.fields)
            .rfind(|diff| diff.field == VARIANT && diff.before["sku"] == change.sku);
        undos.push(StockUndo {
            action_id,
            deleted_variant: deletion.and_then(|diff| diff.variant_id),
            change,
            is_redone: first.is_redone,
            effect: Vec::new(),
        });
    }
    undos
}

fn read_change(row: &Row<'_>) -> Result<Counted<RecordedStock>, StoreError> {
    let diff: StockDiff = serde_json::from_str(&row.lossy_text("diff")?).unwrap_or_default();
    let recorded = RecordedStock {
        change: StockChange {
            product_id: row.get("product_id")?,
            sku: row.lossy_text("sku")?,
            fields: diff.fields,
            position: diff.position,
            earlier_counts: diff.earlier_counts,
        },
        name: row.lossy_text("name")?,
        is_undone: row.get("is_undone")?,
        is_redone: row.get("is_redone")?,
    };
    Ok((recorded, row.get("found")?))
}
