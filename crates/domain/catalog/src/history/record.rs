//! Writes the history, in the transaction of each change.

use std::collections::BTreeSet;
use std::sync::Arc;

use rusqlite::Connection;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::postgres::{PgQuery, query};
use stanchion_store::{Backend, Statement, StoreError, Transaction as _, Tx};

use super::diff::{Diff, category_values};
use super::{Action, ChangeKind};
use crate::query::fingerprint;
use crate::sql::{json, statement};
use crate::{Catalog, CatalogError, Category, Private, Product, Write};

const NAME: &str = "history_record";
const RECORD_POSTGRES: &str = include_str!("record.sql");
static ACTION_SQLITE: Statement = statement(
    NAME,
    "INSERT OR IGNORE INTO stanchion_catalog.actions (id, kind, author_id, author_name, created_at)
    VALUES ($1, $2, $3, $4, $5)",
);
static CHANGE_SQLITE: Statement = statement(
    NAME,
    "INSERT INTO stanchion_catalog.changes (action_id, product_id, version, changed_at, kind, category, name, diff)
    VALUES ($1, $2, $3, $4, $5, $6, $7, $8)",
);

/// A change that is ready to be stored.
#[derive(Clone, Debug)]
pub(crate) struct Record {
    action: Arc<Action>,
    kind: ChangeKind,
    category: Option<String>,
    name: String,
    /// The [`Diff`] as JSON. It is serialized before the transaction begins, because SQLite has
    /// only one writer.
    diff: Private<String>,
}

impl Record {
    /// Fills in the slug that the database has chosen in place of a cleared one.
    pub(crate) fn set_slug(&mut self, slug: &str) {
        let mut diff: Diff = serde_json::from_str(&self.diff.0).expect("a serialized diff");
        if let Some(field) = diff.fields.iter_mut().find(|field| field.field == "slug") {
            field.after = slug.into();
        }
        self.diff = Private(json(&diff));
    }
}

/// A record with its key.
pub(crate) struct Entry {
    pub(crate) product_id: Uuid,
    pub(crate) version: i64,
    pub(crate) record: Arc<Record>,
}

impl Catalog {
    /// Gives a write its record, if this handle has an action.
    pub(crate) fn with_record(&self, current: Option<&Product>, mut write: Write) -> Write {
        if self.action.is_some() {
            let diff = Diff::of_write(current, &write);
            write.record = self.new_record(
                ChangeKind::of_write(&write),
                None,
                &write.fields.name,
                &diff,
            );
        }
        write
    }

    /// Records a change that is not a [`Write`], and has given the product this version.
    pub(crate) async fn record_product(
        &self,
        tx: &mut Tx,
        product: &Product,
        version: i64,
        kind: ChangeKind,
        diff: Diff,
    ) -> Result<(), CatalogError> {
        let Some(record) = self.new_record(kind, None, &product.fields.name, &diff) else {
            return Ok(());
        };
        let entry = Entry {
            product_id: product.id,
            version,
            record,
        };
        self.insert_entries(tx, vec![entry]).await
    }

    pub(crate) async fn record_category(
        &self,
        tx: &mut Tx,
        before: Option<&Category>,
        after: Option<&Category>,
        now: Timestamp,
    ) -> Result<(), CatalogError> {
        let entry = self.category_entry(before, after, now);
        self.insert_entries(tx, entry.into_iter().collect()).await
    }

    /// Records several categories of one action, each before and after its change.
    pub(crate) async fn record_categories(
        &self,
        tx: &mut Tx,
        changes: &[(Category, Category)],
        now: Timestamp,
    ) -> Result<(), CatalogError> {
        let entries = changes
            .iter()
            .filter_map(|(before, after)| self.category_entry(Some(before), Some(after), now))
            .collect();
        self.insert_entries(tx, entries).await
    }

    async fn insert_entries(&self, tx: &mut Tx, entries: Vec<Entry>) -> Result<(), CatalogError> {
        if entries.is_empty() {
            return Ok(());
        }
        self.keep_action_open(tx).await?;
        match self.store.backend() {
            Backend::Sqlite(sqlite) => {
                let (tx, clock) = tx.sqlite()?;
                let now = clock.now();
                let step =
                    move |connection: &Connection| insert_on_sqlite(connection, now, &entries);
                sqlite.timed(NAME, tx.run(step)).await?;
            }
            Backend::Postgres(_) => {
                insert_on_postgres(&entries).execute(tx.postgres()?).await?;
            }
        }
        Ok(())
    }

    fn category_entry(
        &self,
        before: Option<&Category>,
        after: Option<&Category>,
        now: Timestamp,
    ) -> Option<Entry> {
        let kind = ChangeKind::between(before.is_some(), after.is_some());
        let diff = Diff::between(&category_values(before), &category_values(after));
        let category = after.or(before)?;
        Some(Entry {
            product_id: category_id(&category.key, &diff),
            version: now.as_micros(),
            record: self.new_record(kind, Some(category.key.clone()), &category.name, &diff)?,
        })
    }

    fn new_record(
        &self,
        kind: ChangeKind,
        category: Option<String>,
        name: &str,
        diff: &Diff,
    ) -> Option<Arc<Record>> {
        let action = self.action.clone().filter(|_| !diff.is_empty())?;
        Some(Arc::new(Record {
            action,
            kind,
            category,
            name: name.to_owned(),
            diff: Private(json(diff)),
        }))
    }
}

/// Returns the id that stands for a category within an action, because an undo goes through the
/// action by product id.
///
/// That is usually the nil UUID. But one upload can translate many categories, so a change of
/// translations alone gets an id from the key, far below those of products.
fn category_id(key: &str, diff: &Diff) -> Uuid {
    if diff
        .fields
        .iter()
        .all(|change| change.field.starts_with("translations."))
    {
        Uuid::from_u128(u128::from_be_bytes(fingerprint(&key)) >> 64)
    } else {
        Uuid::nil()
    }
}

/// Lists the actions that record these writes, each once.
pub(crate) fn actions_of(writes: &[Write]) -> Vec<Uuid> {
    let records = writes.iter().filter_map(|write| write.record.as_ref());
    let ids: BTreeSet<Uuid> = records.map(|record| record.action.id).collect();
    ids.into_iter().collect()
}

/// Returns the statement that stores entries. The transaction must keep their actions
/// [open](super::closing).
pub(crate) fn insert_on_postgres(entries: &[Entry]) -> PgQuery {
    query(RECORD_POSTGRES)
        .bind(column(entries, |entry| entry.record.action.id))
        .bind(column(entries, |entry| entry.record.action.kind.as_str()))
        .bind(column(entries, |entry| {
            entry.record.action.author.id.as_str()
        }))
        .bind(column(entries, |entry| {
            entry.record.action.author.name.as_str()
        }))
        .bind(column(entries, |entry| entry.product_id))
        .bind(column(entries, |entry| entry.version))
        .bind(column(entries, |entry| entry.record.kind.as_str()))
        .bind(column(entries, |entry| entry.record.category.as_deref()))
        .bind(column(entries, |entry| entry.record.name.as_str()))
        .bind(column(entries, |entry| entry.record.diff.as_str()))
        .named(NAME)
}

/// Like [`insert_on_postgres`], on SQLite's writer thread.
pub(crate) fn insert_on_sqlite(
    connection: &Connection,
    now: Timestamp,
    entries: &[Entry],
) -> Result<(), StoreError> {
    let now = now.as_micros();
    let mut previous = None;
    for Entry {
        product_id,
        version,
        record,
    } in entries
    {
        let Action { id, kind, author } = &*record.action;
        if previous.replace(*id) != Some(*id) {
            ACTION_SQLITE.execute(
                connection,
                (id, kind.as_str(), &author.id, &author.name, now),
            )?;
        }
        let values = (
            id,
            product_id,
            version,
            now,
            record.kind.as_str(),
            &record.category,
            &record.name,
            record.diff.as_str(),
        );
        CHANGE_SQLITE.execute(connection, values)?;
    }
    Ok(())
}

fn column<'a, T>(entries: &'a [Entry], value: impl Fn(&'a Entry) -> T) -> Vec<T> {
    entries.iter().map(value).collect()
}
