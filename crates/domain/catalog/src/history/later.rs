//! The decisions that were made about a product after an action.
//!
//! A product is hidden, published, and hidden again for a recall. It has the status that the first
//! step gave it, but undoing that step must not publish it. So any later change of a field protects
//! it, unless that change has itself been undone.

use std::collections::HashSet;

use serde_json::Value;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::StoreError;
use stanchion_store::query::Row;

use super::diff::{CATEGORIES, VARIANT};
use super::reads::{CHANGES, Counted, PAGE_BYTES, Recorded, first_rows, read_change};
use super::runs::read_task;
use super::{ChangeKind, FieldDiff};
use crate::Catalog;

/// Largest number of changes in a page.
const PAGE_SIZE: u32 = 250;
/// Largest number of pages that are read for one product. For older changes, an undo relies on the
/// values alone.
const MAX_PAGES: usize = 20;

/// A field of the product or of a variant. Each category of the product also counts as a field,
/// `categories.KEY`.
type Field = (Option<Uuid>, String);

/// The later changes of one product.
#[derive(Debug, Default)]
pub(super) struct Later {
    decided: HashSet<Field>,
    /// The fields that an earlier undo of the same action has changed last.
    undone: HashSet<Field>,
}

/// A recorded change, with the action that it has undone.
type LaterChange = (Recorded, Option<Uuid>);

impl Later {
    /// Whether someone has changed a field since the action.
    pub(super) fn is_decided(&self, variant: Option<Uuid>, field: &str) -> bool {
        self.decided.contains(&(variant, field.to_owned()))
    }

    /// Whether someone has added or removed a category since the action.
    pub(super) fn is_category_decided(&self, key: &str) -> bool {
        self.is_decided(None, &format!("{CATEGORIES}.{key}"))
    }

    /// Whether a field has its value from an earlier undo of the same action.
    pub(super) fn is_from_undo(&self, variant: Option<Uuid>, field: &str) -> bool {
        self.undone.contains(&(variant, field.to_owned()))
    }
}

impl Catalog {
    /// Reads what has happened to a product since an action gave it a version.
    pub(super) async fn later_decisions(
        &self,
        action: Uuid,
        product: Uuid,
        version: i64,
    ) -> Result<Later, StoreError> {
        let mut later = Later::default();
        // The changes that we will come across, and that a later undo has taken back.
        let mut canceled: HashSet<(Uuid, Field)> = HashSet::new();
        let visit = |(change, undone): LaterChange| {
            if change.subject.kind != ChangeKind::Updated {
                return true;
            }
            for field in change.diff.fields.iter().flat_map(fields_of) {
                if canceled.contains(&(change.action_id, field.clone())) {
                    continue;
                }
                // Ids are ordered by time.
                match undone {
                    Some(undone) if undone > action => canceled.insert((undone, field)),
                    Some(undone) if undone == action => {
                        !later.decided.contains(&field) && later.undone.insert(field)
                    }
                    _ => later.decided.insert(field),
                };
            }
            true
        };
        self.visit_changes(product, version, visit).await?;
        Ok(later)
    }

    /// Whether the product that has a SKU now has got it after a time.
    pub(super) async fn has_taken_sku(
        &self,
        product: Uuid,
        sku: &str,
        since: Timestamp,
    ) -> Result<bool, StoreError> {
        let mut had_sku = true;
        let visit = |(change, _): LaterChange| {
            if change.changed_at < since {
                return false;
            }
            let fields = &change.diff.fields;
            if fields.iter().any(|diff| is_sku(diff, &diff.before, sku)) {
                had_sku = true;
            } else if change.subject.kind == ChangeKind::Restored
                || fields.iter().any(|diff| is_sku(diff, &diff.after, sku))
            {
                had_sku = false;
            }
            true
        };
        self.visit_changes(product, 0, visit).await?;
        Ok(!had_sku)
    }

    /// Goes through a product's changes after a version, newest first, for as long as `visit`
    /// returns `true`.
    async fn visit_changes(
        &self,
        product: Uuid,
        after: i64,
        mut visit: impl FnMut(LaterChange) -> bool,
    ) -> Result<(), StoreError> {
        let mut before = i64::MAX;
        for _ in 0..MAX_PAGES {
            let query = CHANGES
                .query_with(&["later"])
                .bind(product)
                .bind(before)
                .bind(PAGE_BYTES)
                .bind(i64::from(PAGE_SIZE) + 1)
                .bind(after);
            let (page, has_more) =
                first_rows(query.read(&self.store, read_later).await?, PAGE_SIZE);
            before = page.last().map_or(after, |(change, _)| change.version);
            if !page.into_iter().all(&mut visit) || !has_more {
                break;
            }
        }
        Ok(())
    }
}

/// Lists the changed field, and the categories that were added or removed.
fn fields_of(diff: &FieldDiff) -> Vec<Field> {
    let mut fields = vec![(diff.variant_id, diff.field.clone())];
    if diff.field == CATEGORIES {
        let toggled = toggled_categories(diff).into_iter();
        fields.extend(toggled.map(|key| (None, format!("{CATEGORIES}.{key}"))));
    }
    fields
}

/// Lists the categories that a change has added or removed.
pub(super) fn toggled_categories(diff: &FieldDiff) -> Vec<&str> {
    let before = category_keys(&diff.before);
    let after = category_keys(&diff.after);
    before
        .iter()
        .chain(&after)
        .filter(|key| before.contains(key) != after.contains(key))
        .copied()
        .collect()
}

pub(super) fn category_keys(categories: &Value) -> Vec<&str> {
    let keys = categories.as_array().into_iter().flatten();
    keys.filter_map(Value::as_str).collect()
}

/// Whether one side of a change is this SKU, or a variant that has it.
fn is_sku(diff: &FieldDiff, side: &Value, sku: &str) -> bool {
    match diff.field.as_str() {
        "sku" => *side == *sku,
        VARIANT => side["sku"] == *sku,
        _ => false,
    }
}

fn read_later(row: &Row<'_>) -> Result<Counted<LaterChange>, StoreError> {
    let (change, found) = read_change(row)?;
    let undone = read_task(row)?.and_then(|task| task.operation.action_id);
    Ok(((change, undone), found))
}
