//! Loads some products of a task, and plans their changes.

use std::collections::{HashMap, HashSet};

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::Statement;

use super::diff::{VARIANT, fingerprint};
use super::operation::{Edit, Operation};
use super::reads::Recorded;
use super::{ChangeKind, FieldDiff, Planned, SkipReason, Step, Task, undo};
use crate::owners::{self, Owners};
use crate::retention::RESTORABLE;
use crate::row::{read_revision, read_translations};
use crate::sql::statement;
use crate::{
    Catalog, CatalogError, Category, Image, ImageState, Markets, Product, ProductFields,
    ProductInput, Revision, VariantFields, Write, prepare,
};

/// Size after which a batch ends, which is about 700 variants. On SQLite, checkout waits while they are written.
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
    /// The present owners of the slugs and SKUs that an undo would take back.
    owners: Owners,
    /// All categories, if an undo concerns one.
    categories: Vec<Category>,
}

struct Item {
    id: Uuid,
    product: Option<Product>,
    /// The version, images and translations of a deleted product that can still be restored.
    remains: Option<Product>,
    /// The changes to undo, newest first. An import can change a product several times.
    changes: Vec<Recorded>,
}

impl Catalog {
    /// Loads the first of these sorted products, at least one.
    pub async fn load_batch(&self, task: &Task, mut ids: &[Uuid]) -> Result<Batch, CatalogError> {
        let operation = task.operation.parse()?;
        let now = self.database_time().await?;
        let markets = self.markets().await?;
        let mut recorded = Vec::new();
        if let Operation::Undo(action) = operation {
            let (changes, covered) = self.recorded(action, ids).await?;
            recorded = changes;
            ids = &ids[..covered];
        }
        let (slugs, skus) = former_names(&recorded);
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
            let changes: Vec<_> = recorded.extract_if(.., |change| change.id == id).collect();
            let remains = if product.is_none() && !changes.is_empty() {
                self.remains(id, now).await?
            } else {
                None
            };
            restored_bytes += remains.as_ref().map_or(0, Product::json_bytes);
            items.push(Item {
                id,
                product,
                remains,
                changes,
            });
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
        })
    }

    async fn remains(&self, id: Uuid, now: Timestamp) -> Result<Option<Product>, CatalogError> {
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

/// Lists the slugs and the SKUs that an undo of these changes would use again.
fn former_names(changes: &[Recorded]) -> (Vec<&str>, Vec<&str>) {
    let mut slugs = Vec::new();
    let mut skus = Vec::new();
    for diff in changes.iter().flat_map(|change| &change.diff.fields) {
        slugs.extend(former_slug(diff));
        skus.extend(former_sku(diff));
        skus.extend(former_components(diff));
    }
    (slugs, skus)
}

fn former_slug(diff: &FieldDiff) -> Option<&str> {
    diff.before.as_str().filter(|_| diff.field == "slug")
}

fn former_sku(diff: &FieldDiff) -> Option<&str> {
    match diff.field.as_str() {
        "sku" => diff.before.as_str(),
        VARIANT => diff.before["sku"].as_str(),
        _ => None,
    }
}

fn former_components(diff: &FieldDiff) -> Vec<&str> {
    let components = match diff.field.as_str() {
        "components" => diff.before.as_array(),
        VARIANT => diff.before["components"].as_array(),
        _ => None,
    };
    components
        .into_iter()
        .flatten()
        .filter_map(|component| component["sku"].as_str())
        .collect()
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

    /// Plans each product, without I/O. `stocked` has those of the [protected SKUs](Batch::protected_skus) that have units.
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
        if let Operation::Undo(action) = self.operation {
            if let Some(sku) = self.replaced_component(&item, action) {
                let detail = format!("Its component {sku} is now a different product.");
                planned.refuse(SkipReason::SkuTaken, &detail);
                return Ok(());
            }
            return self.plan_undo(item, stocked, planned);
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

    /// Counts the edited variants that a sale's start or end does not reach. A change of the shop concerns all markets.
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

    fn plan_undo(
        &self,
        mut item: Item,
        stocked: &HashSet<String>,
        planned: &mut Planned,
    ) -> Result<(), CatalogError> {
        if item.changes.iter().any(|change| change.diff.is_empty()) {
            planned.refuse(SkipReason::Irreversible, "Its history cannot be read.");
            return Ok(());
        }
        undo::join_repeated_fields(&mut item.changes);
        for change in &mut item.changes {
            if change.subject.category.is_none() {
                undo::skip_irreversible(&mut change.diff, planned);
                if change.subject.kind == ChangeKind::Updated {
                    self.skip_taken_names(&mut change.diff.fields, planned);
                }
            }
        }
        let Some(oldest) = item.changes.last() else {
            planned.refuse(
                SkipReason::Missing,
                "The action did not change this product.",
            );
            return Ok(());
        };
        if let Some(key) = &oldest.subject.category {
            let current = self.categories.iter().find(|category| category.key == *key);
            undo::revert_category(key, current, oldest, planned);
            return Ok(());
        }
        match (oldest.subject.kind, item.product) {
            (ChangeKind::Created | ChangeKind::Restored, None) | (ChangeKind::Deleted, Some(_)) => {
            }
            (ChangeKind::Updated, None) => planned.skip(SkipReason::Missing),
            (ChangeKind::Deleted, None) => match item.remains {
                None => planned.skip(SkipReason::Expired),
                // It was restored and deleted again.
                Some(remains) if remains.revision.version != oldest.version => {
                    planned.skip(SkipReason::Changed);
                }
                Some(remains) => planned.step = self.plan_restore(remains, oldest)?,
            },
            (kind, Some(product)) => {
                product.check_readable()?;
                let mut input = product.to_input();
                for change in &item.changes {
                    undo::revert_product(&mut input, &change.diff, stocked, planned)?;
                }
                if mixes_options(&product, &input, planned) {
                    planned.skip(SkipReason::Changed);
                } else if kind == ChangeKind::Updated {
                    let write = self.prepare_undo(&product, input)?;
                    planned.step = write.map(|write| self.step(product, write));
                } else if is_as_created(&input, oldest) {
                    plan_deletion(product, stocked, planned);
                } else {
                    planned.skip(SkipReason::Changed);
                }
            }
        }
        Ok(())
    }

    /// Finds a former component whose SKU belongs to a product that is newer than the action. Both ids start with their time.
    fn replaced_component<'a>(&self, item: &'a Item, action: Uuid) -> Option<&'a str> {
        item.changes
            .iter()
            .flat_map(|change| &change.diff.fields)
            .flat_map(former_components)
            .find(|sku| self.owners.skus.get(*sku).is_some_and(|id| *id > action))
    }

    /// Leaves out a slug or a SKU that another product has taken, so that it does not block the undo of a price.
    fn skip_taken_names(&self, fields: &mut Vec<FieldDiff>, planned: &mut Planned) {
        let own_id = planned.product_id;
        fields.retain(|diff| {
            let slug_owner = former_slug(diff).and_then(|slug| self.owners.slugs.get(slug));
            let sku_owner = former_sku(diff).and_then(|sku| self.owners.skus.get(sku));
            let reason = match (slug_owner, sku_owner) {
                (Some(id), _) if *id != own_id => SkipReason::SlugTaken,
                (_, Some(id)) if *id != own_id => SkipReason::SkuTaken,
                _ => return true,
            };
            planned.skip_field(reason, diff);
            false
        });
    }

    fn plan_restore(
        &self,
        remains: Product,
        deletion: &Recorded,
    ) -> Result<Option<Step>, CatalogError> {
        let mut input = undo::restore(remains.id, &deletion.diff)?;
        input
            .fields
            .translations
            .clone_from(&remains.fields.translations);
        if self.owners.slugs.contains_key(&input.fields.slug) {
            input.fields.slug.clear();
        }
        let Some(mut write) = self.prepare_undo(&remains, input)? else {
            return Ok(None);
        };
        write.is_restored = true;
        write.restored_images = remains.images.iter().map(|image| image.id).collect();
        write.state.former_slug = None;
        write.currency.clone_from(&deletion.diff.currency);
        Ok(Some(self.step(remains, write)))
    }

    /// Prepares a write in which returning variants keep their ids. It checks the SKUs, so that a preview can name a conflict.
    fn prepare_undo(
        &self,
        product: &Product,
        mut input: ProductInput,
    ) -> Result<Option<Write>, CatalogError> {
        let mut ids = HashMap::new();
        for variant in &mut input.variants {
            let sku = variant.fields.sku.clone();
            if let Some(owner) = self.owners.skus.get(&sku).filter(|id| **id != product.id) {
                let id = Some(*owner);
                return Err(CatalogError::SkuTaken { sku, id });
            }
            ids.insert(sku, variant.id);
            variant
                .fields
                .image_ids
                .retain(|id| product.images.iter().any(|image| image.id == *id));
        }
        let Some(mut write) = prepare(&self.catalog.ids, Some(product), input)? else {
            return Ok(None);
        };
        for new in &mut write.variants {
            new.id = ids.remove(&new.fields.sku).flatten().unwrap_or(new.id);
        }
        Ok(Some(write))
    }

    fn step(&self, current: Product, write: Write) -> Step {
        Step::Write {
            write: Box::new(self.catalog.with_record(Some(&current), write)),
            current: Box::new(current),
        }
    }
}

/// Whether a partial undo would give the variants different options, such as `Size` for the old ones and `Length` for a newer one.
fn mixes_options(product: &Product, input: &ProductInput, planned: &Planned) -> bool {
    !planned.skips.is_empty()
        && share_options(product.variants.iter().map(|variant| &variant.fields))
        && !share_options(input.variants.iter().map(|variant| &variant.fields))
}

fn share_options<'a>(mut variants: impl Iterator<Item = &'a VariantFields>) -> bool {
    let Some(first) = variants.next() else {
        return true;
    };
    variants.all(|other| other.options.keys().eq(first.options.keys()))
}

fn is_as_created(input: &ProductInput, creation: &Recorded) -> bool {
    let variants = input.variants.iter().map(|variant| &variant.fields);
    creation.diff.fingerprint == Some(fingerprint(&input.fields, variants))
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
