//! Lists of actions, of changes, and of skipped changes.

use std::collections::BTreeSet;

use serde::Serialize;
use stanchion_kernel::{Author, Timestamp, Uuid};
use stanchion_store::query::{Query, Row};
use stanchion_store::{Statement, StoreError};
use utoipa::ToSchema;

use super::diff::Diff;
use super::runs::{FINISHED, read_task};
use super::stock::RecordedStock;
use super::{
    Action, ActionKind, BulkOperation, CatalogChange, ChangeSubject, SkippedChange, Undone,
    read_kind, successor,
};
use crate::row::read_id;
use crate::sql::{json, statement};
use crate::{Catalog, CatalogError, Page};

/// Size after which a page ends. One change can be much larger than a typical page, so a number of
/// rows is not enough of a bound.
pub(super) const PAGE_BYTES: i64 = 256 << 10;
/// Number at which an action's changes are no longer counted.
pub(super) const MAX_COUNTED: i64 = 10_000;
/// Fingerprint for the cursors of actions.
const ACTION_LIST: &[u8; 16] = b"history: actions";

pub(crate) static ACTIONS: Statement = statement("history_actions", include_str!("actions.sql"));
pub(crate) static CHANGES: Statement = statement("history_changes", include_str!("changes.sql"));
pub(crate) static SKIPS: Statement = statement("history_skips", include_str!("skips.sql"));
pub(crate) static CHANGED_PRODUCTS: Statement = statement(
    "history_changes",
    "SELECT DISTINCT product_id AS id
    FROM stanchion_catalog.changes
    WHERE action_id = $1 AND product_id >= $2 ORDER BY product_id LIMIT $3",
);
pub(crate) static PRODUCTS_WITH_STOCK_CHANGES: Statement = statement(
    "history_changes",
    "SELECT DISTINCT product_id AS id
    FROM stanchion_catalog.stock_changes
    WHERE action_id = $1 AND product_id >= $2 ORDER BY product_id LIMIT $3",
);

/// One thing that an author has done to the catalog.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = Action)]
pub struct ActionView {
    /// Id, a UUIDv7.
    pub id: Uuid,
    /// Its kind.
    pub kind: ActionKind,
    /// Id of the author: `person:ID`, `key:ID`, `token:SUBJECT`, or `command:NAME` for the command
    /// line.
    pub author_id: String,
    /// The author's name at that time.
    pub author_name: String,
    /// Time at which it began.
    #[schema(value_type = String, format = DateTime)]
    pub created_at: Timestamp,
    /// Number of products and categories that it has changed. Counting stops at 10,000.
    pub change_count: i64,
    /// Whether it has changed quantities or stock settings. Its undo must then say in `stock`
    /// whether to revert them.
    pub changes_stock: bool,
    /// One of its changes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub example: Option<ChangeSubject>,
    /// For an edit that has updated `example`, the names of the changed fields, as in a
    /// `FieldDiff`. Missing if their old and new values exceed 64 KiB.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub example_fields: BTreeSet<String>,
    /// The operation of a bulk change or an undo.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub operation: Option<BulkOperation>,
    /// The progress of a bulk change or an undo.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub progress: Option<ActionProgress>,
    /// Set if it has been undone, as a whole or in part.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub undone: Option<Undone>,
}

/// The progress of a bulk change or an undo, in products.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct ActionProgress {
    /// All products.
    pub total: i64,
    /// Those that were changed, were skipped, or needed no change.
    pub done: i64,
    /// Those that were skipped, as a whole or in some fields.
    pub skipped: i64,
    /// Whether the action has ended, also if it was canceled.
    pub finished: bool,
    /// Name of the person or API key that has canceled it, or `Stanchion`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub canceled_by: Option<String>,
    /// If the server has canceled it because its author has lost access, a sentence that says how.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub cancel_reason: Option<String>,
}

/// A recorded change with its author.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct HistoryEntry {
    /// Id of its action.
    pub action_id: Uuid,
    /// The kind of its action.
    pub action_kind: ActionKind,
    /// Id of the author.
    pub author_id: String,
    /// The author's name at that time.
    pub author_name: String,
    /// Time of the change.
    #[schema(value_type = String, format = DateTime)]
    pub changed_at: Timestamp,
    /// In a product's history, set if its action has been undone for that product.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub undone: Option<Undone>,
    /// The change.
    #[serde(flatten)]
    pub change: CatalogChange,
}

/// The actions to list.
#[derive(Clone, Debug, Default)]
pub struct ActionFilter {
    /// Id of their author.
    pub author: Option<String>,
    /// Whether to leave out those of the kind [`ActionKind::Edit`].
    pub hide_edits: bool,
}

/// A stored change.
pub(super) struct Recorded {
    /// Id of the product, or the id that stands for a category within the action.
    pub(super) id: Uuid,
    pub(super) subject: ChangeSubject,
    pub(super) version: i64,
    /// It is empty if it cannot be read.
    pub(super) diff: Diff,
    pub(super) action_id: Uuid,
    /// `None` once the action has expired.
    action: Option<Action>,
    pub(super) changed_at: Timestamp,
}

impl Catalog {
    /// Reads an action.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`].
    pub async fn action(&self, id: Uuid) -> Result<ActionView, CatalogError> {
        let query = ACTIONS.query_with(&["one"]).bind(id);
        let mut found = query.read(&self.store, ActionView::read).await?;
        self.mark_undone_actions(&mut found).await?;
        found.pop().ok_or(CatalogError::NotFound)
    }

    /// Lists up to `limit` actions, newest first.
    pub async fn actions(
        &self,
        filter: ActionFilter,
        cursor: Option<&str>,
        limit: u32,
    ) -> Result<Page<ActionView>, CatalogError> {
        let before = self.read_cursor::<Uuid>(ACTION_LIST, cursor)?;
        let mut flags = Vec::new();
        flags.extend(filter.author.is_some().then_some("author"));
        flags.extend(filter.hide_edits.then_some("without_edits"));
        let query = ACTIONS
            .query_with(&flags)
            .bind(before.unwrap_or(Uuid::max()))
            .bind(i64::from(limit) + 1)
            .bind(filter.author);
        let mut items = query.read(&self.store, ActionView::read).await?;
        let has_more = items.len() > limit as usize;
        items.truncate(limit as usize);
        self.mark_undone_actions(&mut items).await?;
        let last = items.last().filter(|_| has_more);
        let next_cursor = last.map(|action| self.cursors.write(ACTION_LIST, &action.id));
        Ok(Page { items, next_cursor })
    }

    /// Lists up to `limit` changes of a product, newest first. They remain after it is deleted.
    pub async fn product_history(
        &self,
        id: Uuid,
        cursor: Option<&str>,
        limit: u32,
    ) -> Result<Page<HistoryEntry>, CatalogError> {
        let before = self.read_cursor::<i64>(id.as_bytes(), cursor)?;
        let query = CHANGES
            .query()
            .bind(id)
            .bind(before.unwrap_or(i64::MAX))
            .bind(PAGE_BYTES)
            .bind(i64::from(limit) + 1);
        let (changes, has_more) = first_rows(query.read(&self.store, read_change).await?, limit);
        let last = changes.last().filter(|_| has_more);
        let next_cursor = last.map(|change| self.cursors.write(id.as_bytes(), &change.version));
        let mut items: Vec<_> = changes
            .into_iter()
            .filter_map(Recorded::into_entry)
            .collect();
        self.mark_undone_entries(id, &mut items).await?;
        Ok(Page { items, next_cursor })
    }

    /// Lists an action's changes of up to `limit` products, by product id.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`] or [`CatalogError::InvalidCursor`].
    pub async fn action_changes(
        &self,
        id: Uuid,
        cursor: Option<&str>,
        limit: u32,
    ) -> Result<Page<HistoryEntry>, CatalogError> {
        let action = self.action(id).await?;
        let from = self.read_cursor::<Uuid>(id.as_bytes(), cursor)?;
        let products = self
            .changed_products(id, from.unwrap_or_default(), limit + 1)
            .await?;
        let wanted = &products[..products.len().min(limit as usize)];
        let (changes, stock, covered) = self.recorded_with_stock(id, wanted).await?;
        let next_cursor = products
            .get(covered)
            .map(|next| self.cursors.write(id.as_bytes(), next));
        let mut items: Vec<_> = changes
            .into_iter()
            .filter_map(Recorded::into_entry)
            .collect();
        for recorded in stock {
            action.add_stock(&mut items, recorded);
        }
        Ok(Page { items, next_cursor })
    }

    /// Lists an action's skipped changes of up to `limit` products, by product id.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`] or [`CatalogError::InvalidCursor`].
    pub async fn skipped_changes(
        &self,
        id: Uuid,
        cursor: Option<&str>,
        limit: u32,
    ) -> Result<Page<SkippedChange>, CatalogError> {
        self.action(id).await?;
        let from = self.read_cursor::<Uuid>(id.as_bytes(), cursor)?;
        let query = SKIPS
            .query()
            .bind(id)
            .bind(from.unwrap_or_default())
            .bind(PAGE_BYTES)
            .bind(i64::from(limit) + 1);
        let (products, has_more) = first_rows(query.read(&self.store, read_skips).await?, limit);
        let last = products.last().filter(|_| has_more);
        let next_cursor =
            last.map(|(product, _)| self.cursors.write(id.as_bytes(), &successor(*product)));
        let items = products.into_iter().flat_map(|(_, skips)| skips).collect();
        Ok(Page { items, next_cursor })
    }

    /// Lists the products that an action has changed, from the id `from` on.
    pub(super) async fn changed_products(
        &self,
        action: Uuid,
        from: Uuid,
        limit: u32,
    ) -> Result<Vec<Uuid>, StoreError> {
        let mut ids = BTreeSet::new();
        for statement in [&CHANGED_PRODUCTS, &PRODUCTS_WITH_STOCK_CHANGES] {
            let query = statement
                .query()
                .bind(action)
                .bind(from)
                .bind(i64::from(limit));
            ids.extend(query.read(&self.store, read_id).await?);
        }
        Ok(ids.into_iter().take(limit as usize).collect())
    }

    /// Like [`Catalog::recorded`], with the action's changes of the same products' stock.
    pub(super) async fn recorded_with_stock(
        &self,
        action: Uuid,
        products: &[Uuid],
    ) -> Result<(Vec<Recorded>, Vec<RecordedStock>, usize), StoreError> {
        let (mut changes, covered) = self.recorded(action, products).await?;
        let (stock, covered) = self.recorded_stock(action, &products[..covered]).await?;
        changes.retain(|change| products[..covered].contains(&change.id));
        Ok((changes, stock, covered))
    }

    /// Reads an action's changes of the first of these sorted products, each product's newest
    /// first. Also returns how many of the products have fit, at least one.
    pub(super) async fn recorded(
        &self,
        action: Uuid,
        products: &[Uuid],
    ) -> Result<(Vec<Recorded>, usize), StoreError> {
        let query = of_products(CHANGES.query_with(&["action"]), action, products);
        let rows = query.read(&self.store, read_change).await?;
        Ok(first_products(rows, products, |change| change.id))
    }
}

impl ActionView {
    pub(super) fn read(row: &Row<'_>) -> Result<Self, StoreError> {
        let progress = match row.get::<Option<String>>("phase")? {
            Some(phase) => Some(ActionProgress {
                total: row.get("total")?,
                done: row.get("done")?,
                skipped: row.get("skipped")?,
                finished: phase == FINISHED,
                canceled_by: row.get("canceled_by")?,
                cancel_reason: row.get("cancel_reason")?,
            }),
            None => None,
        };
        let change_count: i64 = row.get("change_count")?;
        let stock_product: Option<Uuid> = row.get("stock_product_id")?;
        let example = match stock_product {
            _ if change_count > 0 => Some(read_subject(row)?),
            Some(id) => Some(ChangeSubject::updated(id, row.lossy_text("stock_name")?)),
            None => None,
        };
        let diff = read_diff(row)?;
        Ok(Self {
            id: row.get("id")?,
            kind: read_kind(row, "action_kind")?,
            author_id: row.get("author_id")?,
            author_name: row.get("author_name")?,
            created_at: row.time("created_at")?,
            change_count: MAX_COUNTED.min(change_count + row.get::<i64>("stock_count")?),
            changes_stock: stock_product.is_some(),
            example,
            example_fields: diff.fields.into_iter().map(|diff| diff.field).collect(),
            operation: read_task(row)?.map(|task| task.operation),
            progress,
            undone: None,
        })
    }

    /// Adds a change of the stock to its product's newest entry, or as an entry of its own. The
    /// entries are sorted by product.
    fn add_stock(&self, entries: &mut Vec<HistoryEntry>, recorded: RecordedStock) {
        let id = recorded.change.product_id;
        let product_of = |entry: &HistoryEntry| entry.change.subject.product_id;
        let at = entries.partition_point(|entry| product_of(entry) < Some(id));
        if entries.get(at).and_then(product_of) != Some(id) {
            let entry = HistoryEntry {
                action_id: self.id,
                action_kind: self.kind,
                author_id: self.author_id.clone(),
                author_name: self.author_name.clone(),
                changed_at: self.created_at,
                undone: None,
                change: CatalogChange {
                    subject: ChangeSubject::updated(id, recorded.name),
                    fields: Vec::new(),
                    stock: Vec::new(),
                },
            };
            entries.insert(at, entry);
        }
        entries[at].change.stock.extend(recorded.change.fields);
    }
}

impl Recorded {
    fn into_entry(self) -> Option<HistoryEntry> {
        let action = self.action?;
        Some(HistoryEntry {
            action_id: action.id,
            action_kind: action.kind,
            author_id: action.author.id,
            author_name: action.author.name,
            changed_at: self.changed_at,
            undone: None,
            change: CatalogChange {
                subject: self.subject,
                fields: self.diff.fields,
                stock: Vec::new(),
            },
        })
    }
}

/// A row with the number of rows that its statement has found, including those that did not fit.
pub(super) type Counted<T> = (T, i64);

/// Binds the parameters of a statement that reads an action's changes of some sorted products.
pub(super) fn of_products(query: Query, action: Uuid, products: &[Uuid]) -> Query {
    query
        .bind(action)
        .bind(json(products))
        .bind(PAGE_BYTES)
        .bind(products.first().copied().unwrap_or_default())
        .bind(products.last().copied().unwrap_or_default())
}

/// Returns the rows of such a statement, and the number of products that they cover.
pub(super) fn first_products<T>(
    rows: Vec<Counted<T>>,
    products: &[Uuid],
    product_of: fn(&T) -> Uuid,
) -> (Vec<T>, usize) {
    let (rows, has_more) = first_rows(rows, u32::MAX);
    let covered = match rows.last().filter(|_| has_more) {
        Some(last) => products.partition_point(|id| *id <= product_of(last)),
        None => products.len(),
    };
    (rows, covered)
}

/// Returns up to `limit` rows, and whether there are more.
pub(super) fn first_rows<T>(rows: Vec<Counted<T>>, limit: u32) -> (Vec<T>, bool) {
    let found = rows.first().map_or(0, |(_, found)| *found);
    let rows: Vec<T> = rows
        .into_iter()
        .map(|(row, _)| row)
        .take(limit as usize)
        .collect();
    let has_more = usize::try_from(found) != Ok(rows.len());
    (rows, has_more)
}

pub(super) fn read_action(row: &Row<'_>) -> Result<Action, StoreError> {
    Ok(Action {
        id: row.get("action_id")?,
        kind: read_kind(row, "action_kind")?,
        author: Author {
            id: row.get("author_id")?,
            name: row.get("author_name")?,
        },
    })
}

fn read_subject(row: &Row<'_>) -> Result<ChangeSubject, StoreError> {
    let id: Uuid = row.get("product_id")?;
    let category: Option<String> = row.get("category")?;
    Ok(ChangeSubject {
        kind: read_kind(row, "kind")?,
        product_id: category.is_none().then_some(id),
        category,
        name: row.lossy_text("name")?,
    })
}

fn read_diff(row: &Row<'_>) -> Result<Diff, StoreError> {
    Ok(serde_json::from_str(&row.lossy_text("diff")?).unwrap_or_default())
}

pub(super) fn read_change(row: &Row<'_>) -> Result<Counted<Recorded>, StoreError> {
    let has_action = row.get::<Option<String>>("action_kind")?.is_some();
    let change = Recorded {
        id: row.get("product_id")?,
        subject: read_subject(row)?,
        version: row.get("version")?,
        diff: read_diff(row)?,
        action_id: row.get("action_id")?,
        action: has_action.then(|| read_action(row)).transpose()?,
        changed_at: row.time("changed_at")?,
    };
    Ok((change, row.get("found")?))
}

fn read_skips(row: &Row<'_>) -> Result<Counted<(Uuid, Vec<SkippedChange>)>, StoreError> {
    // A damaged row must not hide the other products.
    let skips = serde_json::from_str(&row.lossy_text("skips")?).unwrap_or_default();
    Ok(((row.get("product_id")?, skips), row.get("found")?))
}
