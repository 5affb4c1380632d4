//! Loads some products of a task, and plans their changes.

mod undos;

use std::collections::{BTreeSet, HashSet};

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::Statement;

use self::undos::{previous_components, previous_names};
use super::later::Later;
use super::operation::{Edit, Operation};
use super::planned::Obstacle;
use super::reads::Recorded;
use super::stock::pending_undos;
use super::{DeletedImage, Planned, SkipReason, SkippedChange, Step, StockUndo, Task};
use crate::owners::{self, Owners};
use crate::retention::RESTORABLE;
use crate::row::{read_revision, read_translations};
use crate::sql::statement;
use crate::{
    Catalog, CatalogError, Category, Image, ImageState, Markets, Product, ProductFields,
    ProductInput, Revision, Write, prepare,
};

/// Size after which a batch ends, which is about 700 variants. On SQLite, checkout waits while they
/// are written.
const BATCH_BYTES: usize = 256 << 10;

pub(crate) static DELETED: Statement = statement(
    "product_deleted",
    "SELECT version, updated_at, deleted_at, CAST(translations AS text) AS translations FROM stanchion_catalog.products WHERE id = $1",
);

/// Some products of a task, with everything that the catalog knows about them.
pub struct Batch {
    catalog: Catalog,
    task: Task,
    operation: Operation,
    now: Timestamp,
    markets: Markets,
    items: Vec<Item>,
    /// The current owners of the slugs and SKUs that an undo would take back.
    owners: Owners,
    /// All categories, if an undo concerns one.
    categories: Vec<Category>,
    /// The reason why an undo must not try to delete anything.
    refusal: Option<Obstacle>,
}

#[derive(Default)]
struct Item {
    id: Uuid,
    product: Option<Product>,
    /// The version, images and translations of a deleted product that can still be restored.
    tombstone: Option<Product>,
    /// The changes to undo, newest first. An import can change a product several times.
    changes: Vec<Recorded>,
    /// The changes of its stock that are not undone yet; `None` if the action has made none.
    stock: Option<Vec<StockUndo>>,
    later: Later,
    /// The deleted images that its changes name.
    images: Vec<DeletedImage>,
    /// The SKU of a previous component that another product has taken.
    replaced_component: Option<String>,
}

impl Catalog {
    /// Loads the first of these sorted products, at least one.
    pub async fn load_batch(&self, task: &Task, mut ids: &[Uuid]) -> Result<Batch, CatalogError> {
        let operation = task.operation.parse()?;
        let now = self.database_time().await?;
        let markets = self.markets().await?;
        let mut recorded = Vec::new();
        let mut recorded_stock = Vec::new();
        if let Operation::Undo(action) = operation {
            let covered;
            (recorded, recorded_stock, covered) = self.recorded_with_stock(action, ids).await?;
            ids = &ids[..covered];
        }
        let (slugs, skus) = previous_names(&recorded);
        let owners = owners::find(&self.store, &slugs, &skus).await?;
        let categories = if recorded
            .iter()
            .any(|change| change.subject.category.is_some())
        {
            self.categories().await?
        } else {
            Vec::new()
        };
        let products = self.stored_products(ids, BATCH_BYTES).await?;
        let mut items = Vec::new();
        let mut restored_bytes = 0;
        for (&id, product) in ids.iter().zip(products) {
            let mut item = Item {
                id,
                product,
                changes: recorded.extract_if(.., |change| change.id == id).collect(),
                ..Item::default()
            };
            if let Operation::Undo(action) = operation {
                let stock: Vec<_> = recorded_stock
                    .extract_if(.., |stock| stock.change.product_id == id)
                    .collect();
                item.stock =
                    (!stock.is_empty()).then(|| pending_undos(action, &stock, &item.changes));
                self.load_later_changes(&mut item, action, &owners, now)
                    .await?;
            }
            restored_bytes += item.tombstone.as_ref().map_or(0, Product::json_bytes);
            items.push(item);
            if restored_bytes > BATCH_BYTES {
                break;
            }
        }
        Ok(Batch {
            catalog: self.clone(),
            task: task.clone(),
            operation,
            now,
            markets,
            items,
            owners,
            categories,
            refusal: None,
        })
    }

    /// Reads what has become of a product and its components since an action.
    async fn load_later_changes(
        &self,
        item: &mut Item,
        action: Uuid,
        owners: &Owners,
        now: Timestamp,
    ) -> Result<(), CatalogError> {
        let Some(newest) = item.changes.first() else {
            return Ok(());
        };
        match &item.product {
            None => item.tombstone = self.tombstone(item.id, now).await?,
            Some(product) if product.revision.version > newest.version => {
                item.later = self
                    .later_decisions(action, item.id, newest.version)
                    .await?;
            }
            Some(_) => {}
        }
        if item.product.is_some() {
            item.images = self.deleted_images(&item.changes, now).await?;
        }
        let mut components = BTreeSet::new();
        for diff in item.changes.iter().flat_map(|change| &change.diff.fields) {
            components.extend(previous_components(diff));
        }
        for sku in components {
            // Both ids start with their time, which also reveals a new product that the history
            // lacks.
            if let Some(&owner) = owners.skus.get(sku).filter(|owner| **owner != item.id)
                && (owner > action || self.has_taken_sku(owner, sku, newest.changed_at).await?)
            {
                item.replaced_component = Some(sku.to_owned());
                break;
            }
        }
        Ok(())
    }

    async fn tombstone(&self, id: Uuid, now: Timestamp) -> Result<Option<Product>, CatalogError> {
        let query = DELETED.query().bind(id);
        let found = query.read(&self.store, |row| {
            Ok((
                read_revision(row)?,
                read_translations(row)?,
                row.optional_time("deleted_at")?,
            ))
        });
        let (revision, translations) = match found.await?.pop() {
            Some((revision, translations, Some(deleted_at)))
                if now.since(deleted_at) < RESTORABLE =>
            {
                (revision, translations)
            }
            _ => return Ok(None),
        };
        let images = self.stored_images(id).await?;
        let ready = images
            .iter()
            .filter(|image| image.state == ImageState::Ready);
        Ok(Some(Product {
            id,
            fields: ProductFields {
                translations,
                ..ProductFields::default()
            },
            variants: Vec::new(),
            images: ready
                .map(|image| Image::placeholder(image.id, image.position))
                .collect(),
            popularity: 0,
            unreadable: Vec::new(),
            revision,
            edited: revision,
            created_at: revision.updated_at,
        }))
    }
}

impl Batch {
    /// Lists the SKUs whose variants must not be removed if they have units.
    pub fn protected_skus(&self) -> Vec<String> {
        if self.task.can_write_off || matches!(self.operation, Operation::Edit(_)) {
            return Vec::new();
        }
        let products = self.items.iter().filter_map(|item| item.product.as_ref());
        let variants = products.flat_map(|product| &product.variants);
        variants.map(|variant| variant.fields.sku.clone()).collect()
    }

    /// Lists the changes of the stock that the task would revert. The plans have those of them that
    /// still have a variant.
    pub fn stock_undos(&self) -> Vec<&StockUndo> {
        self.items
            .iter()
            .filter(|_| self.task.reverts_stock())
            .flat_map(|item| item.stock.iter().flatten())
            .collect()
    }

    /// Makes an undo hide the products and variants that it would delete, because an attempt was
    /// refused for this reason.
    pub fn forbid_deletions(&mut self, refusal: &SkippedChange) {
        self.refusal = Some(Obstacle {
            reason: refusal.reason,
            detail: refusal.detail.clone(),
        });
    }

    /// Plans each product, without I/O. `stocked` has those of the
    /// [protected SKUs](Batch::protected_skus) that have units once the task has reverted their
    /// stock.
    pub fn plan(mut self, stocked: &HashSet<String>) -> Vec<Planned> {
        let items = std::mem::take(&mut self.items);
        let plan = |item: Item| {
            let subject = item.changes.first().map(|change| &change.subject);
            let name = item.product.as_ref().map(|product| &product.fields.name);
            let mut planned = Planned {
                product_id: item.id,
                category: subject.and_then(|subject| subject.category.clone()),
                name: name
                    .or(subject.map(|subject| &subject.name))
                    .cloned()
                    .unwrap_or_default(),
                ..Planned::default()
            };
            if let Err(error) = self.plan_item(item, stocked, &mut planned) {
                planned.fail(&error);
            }
            if self.task.keeps_tracking
                && let Some(Step::Write { write, .. }) = &mut planned.step
                && let Err(error) = write.keep_tracking()
            {
                planned.fail(&error);
            }
            planned
        };
        items.into_iter().map(plan).collect()
    }

    fn plan_item(
        &self,
        item: Item,
        stocked: &HashSet<String>,
        planned: &mut Planned,
    ) -> Result<(), CatalogError> {
        if self.task.is_undo() {
            self.plan_undo(item, stocked, planned);
            return Ok(());
        }
        match (&self.operation, item.product) {
            (_, None) => planned.skip(SkipReason::Missing),
            (Operation::Edit(edit), Some(product)) => self.plan_edit(edit, product, planned)?,
            (_, Some(product)) if self.is_unseen(product.revision) => {
                planned.skip(SkipReason::Changed);
            }
            (_, Some(product)) => plan_deletion(product, stocked, planned),
        }
        Ok(())
    }

    /// Whether a revision is newer than the author's preview.
    fn is_unseen(&self, revision: Revision) -> bool {
        self.task
            .unchanged_since
            .is_some_and(|time| revision.updated_at > time)
    }

    fn plan_edit(
        &self,
        edit: &Edit,
        product: Product,
        planned: &mut Planned,
    ) -> Result<(), CatalogError> {
        product.check_readable()?;
        let market = self.task.operation.find_market(&self.markets)?;
        let input = edit.apply(&product, market, self.now, planned);
        self.count_missed(edit, &input, product.currency(), planned);
        let Some(write) = prepare(&self.catalog.ids, Some(&product), input)? else {
            return Ok(());
        };
        write.check_conversions(&self.markets, product.currency())?;
        if self.task.operation.force != Some(true) {
            write.check_running_sales(&self.markets, product.currency(), self.now)?;
        }
        let overwrites_variant = write
            .variants
            .iter()
            .filter_map(|new| product.variant(new.id))
            .any(|old| self.is_unseen(old.edited));
        if overwrites_variant || (write.is_edited && self.is_unseen(product.edited)) {
            planned.skip(SkipReason::Changed);
        } else {
            planned.step = Some(self.step(product, write));
        }
        Ok(())
    }

    /// Counts the edited variants that a sale's start or end does not reach. A change of the shop
    /// concerns all markets.
    fn count_missed(
        &self,
        edit: &Edit,
        input: &ProductInput,
        currency: &str,
        planned: &mut Planned,
    ) {
        let Edit::Prices(edit) = edit else {
            return;
        };
        let edited = self.task.operation.market.as_ref();
        for market in self.markets.iter() {
            if edited.is_some_and(|key| *key != market.key) {
                continue;
            }
            let missed = input
                .variants
                .iter()
                .filter(|variant| {
                    edit.misses(
                        &variant.fields,
                        currency,
                        market,
                        edited.is_some(),
                        self.now,
                    )
                })
                .count();
            if missed > 0 {
                planned.missed_by_market.insert(market.key.clone(), missed);
            }
        }
    }

    fn step(&self, current: Product, write: Write) -> Step {
        Step::Write {
            write: Box::new(self.catalog.with_record(Some(&current), write)),
            current: Box::new(current),
        }
    }
}

fn plan_deletion(product: Product, stocked: &HashSet<String>, planned: &mut Planned) {
    if product
        .variants
        .iter()
        .any(|variant| stocked.contains(&variant.fields.sku))
    {
        planned.skip(SkipReason::HasStock);
    } else {
        planned.step = Some(Step::Delete(Box::new(product)));
    }
}
