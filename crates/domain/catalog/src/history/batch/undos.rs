//! Plans the undo of one product's changes.

use std::collections::{HashMap, HashSet};
use std::mem::take;

use stanchion_kernel::Uuid;

use super::{Batch, Item};
use crate::history::diff::{VARIANT, fingerprint};
use crate::history::planned::Obstacle;
use crate::history::reads::Recorded;
use crate::history::{ChangeKind, FieldDiff, Planned, SkipReason, Step, images, undo};
use crate::{CatalogError, Product, ProductInput, Status, VariantFields, Write, prepare};

impl Batch {
    pub(super) fn plan_undo(
        &self,
        mut item: Item,
        stocked: &HashSet<String>,
        planned: &mut Planned,
    ) {
        planned.later = take(&mut item.later);
        let stock = item.stock.take();
        let exists = item.product.is_some();
        let mut variants: HashSet<Uuid> = item
            .product
            .iter()
            .flat_map(|product| &product.variants)
            .map(|variant| variant.id)
            .collect();
        if item.changes.is_empty() && stock.is_some() {
            if !exists {
                planned.skip(SkipReason::Missing);
            } else if !self.task.reverts_stock() {
                let detail = "Only its stock was changed, and this undo leaves the stock as it is.";
                planned.refuse(SkipReason::Irreversible, detail);
            }
        } else if let Err(error) = self.revert_changes(item, stocked, planned) {
            planned.fail(&error);
        }
        if let Some(Step::Write { write, .. }) = &planned.step {
            variants.extend(write.variants.iter().map(|variant| variant.id));
        }
        if let Some(stock) = stock.filter(|_| self.task.reverts_stock()) {
            // Units that were written off return only with their variant.
            planned.stock = stock;
            planned.stock.retain(|undo| {
                undo.deleted_variant
                    .map_or(exists, |id| variants.contains(&id))
            });
        }
    }

    fn revert_changes(
        &self,
        mut item: Item,
        stocked: &HashSet<String>,
        planned: &mut Planned,
    ) -> Result<(), CatalogError> {
        if let Some(sku) = &item.replaced_component {
            let detail = format!("Its component {sku} is now a different product.");
            planned.refuse(SkipReason::SkuTaken, &detail);
            return Ok(());
        }
        if item.changes.iter().any(|change| change.diff.is_empty()) {
            planned.refuse(SkipReason::Irreversible, "Its history cannot be read.");
            return Ok(());
        }
        undo::join_repeated_fields(&mut item.changes);
        let deleted_images = images::take_deletions(&mut item.changes, item.images);
        let added_images = images::added(&item.changes);
        for change in &mut item.changes {
            if change.subject.category.is_none() {
                undo::skip_irreversible(&mut change.diff, planned);
                if change.subject.kind == ChangeKind::Updated {
                    self.skip_taken_names(&mut change.diff.fields, planned);
                }
            }
        }
        let (Some(newest), Some(oldest)) = (item.changes.first(), item.changes.last()) else {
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
            (_, None) if newest.subject.kind != ChangeKind::Deleted => {
                planned.skip(SkipReason::Missing);
            }
            (_, None) => match item.tombstone {
                None => planned.skip(SkipReason::Expired),
                // It was restored and deleted again.
                Some(tombstone) if tombstone.revision.version != newest.version => {
                    planned.skip(SkipReason::Changed);
                }
                Some(tombstone) => self.plan_restore(tombstone, &item.changes, planned)?,
            },
            (ChangeKind::Updated, Some(product)) => {
                let mut input = self.revert_fields(&product, &item.changes, stocked, planned)?;
                if mixes_options(&product, &input, planned) {
                    planned.skip(SkipReason::Changed);
                    return Ok(());
                }
                images::keep_hidden(&product, &mut input, &added_images, planned);
                images::plan_return(&product, &input, deleted_images, planned);
                let write = self.prepare_undo(&product, input)?;
                planned.step = write.map(|write| self.step(product, write));
            }
            (ChangeKind::Created | ChangeKind::Restored, Some(product)) => {
                self.revert_creation(product, &item.changes, stocked, planned)?;
            }
        }
        Ok(())
    }

    /// Returns a product without the changes of an update.
    fn revert_fields(
        &self,
        product: &Product,
        changes: &[Recorded],
        stocked: &HashSet<String>,
        planned: &mut Planned,
    ) -> Result<ProductInput, CatalogError> {
        product.check_readable()?;
        let mut input = product.to_input();
        for change in changes {
            let obstacle = |sku: &str| self.obstacle(sku, stocked);
            undo::revert_product(&mut input, &change.diff, obstacle, planned)?;
        }
        Ok(input)
    }

    /// Deletes a product that the action has created. If that is impossible, it hides the product,
    /// which may have a wrong price.
    fn revert_creation(
        &self,
        product: Product,
        changes: &[Recorded],
        stocked: &HashSet<String>,
        planned: &mut Planned,
    ) -> Result<(), CatalogError> {
        product.check_readable()?;
        let mut created = product.to_input();
        if planned.later.is_from_undo(None, "status") && created.fields.status == Status::Draft {
            created.fields.status = Status::Active;
        }
        for change in changes {
            undo::revert_product(&mut created, &change.diff, |_| None, planned)?;
        }
        let obstacle = if changes
            .last()
            .is_some_and(|oldest| is_as_created(&created, oldest))
        {
            let mut variants = product.variants.iter();
            variants.find_map(|variant| self.obstacle(&variant.fields.sku, stocked))
        } else {
            Some(SkipReason::Changed.into())
        };
        planned.skips.clear();
        let Some(obstacle) = obstacle else {
            planned.step = Some(Step::Delete(Box::new(product)));
            return Ok(());
        };
        planned.skip_deletion(&obstacle, None);
        if product.fields.status == Status::Active {
            let mut hidden = product.to_input();
            hidden.fields.status = Status::Draft;
            let write = prepare(&self.catalog.ids, Some(&product), hidden)?;
            planned.step = write.map(|write| self.step(product, write));
        }
        Ok(())
    }

    /// Returns the reason why the variant with this SKU cannot be deleted.
    fn obstacle(&self, sku: &str, stocked: &HashSet<String>) -> Option<Obstacle> {
        if stocked.contains(sku) {
            Some(SkipReason::HasStock.into())
        } else {
            self.refusal.clone()
        }
    }

    /// Leaves out a slug or a SKU that another product has taken, so that it does not block the
    /// undo of a price.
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
        tombstone: Product,
        changes: &[Recorded],
        planned: &mut Planned,
    ) -> Result<(), CatalogError> {
        let deletion = &changes[0];
        let mut input = undo::restore(tombstone.id, &deletion.diff)?;
        input
            .fields
            .translations
            .clone_from(&tombstone.fields.translations);
        // An undo can hide a product in its first pass, and delete it in the second.
        for change in &changes[1..] {
            undo::revert_product(&mut input, &change.diff, |_| None, planned)?;
        }
        if self.owners.slugs.contains_key(&input.fields.slug) {
            input.fields.slug.clear();
        }
        let Some(mut write) = self.prepare_undo(&tombstone, input)? else {
            return Ok(());
        };
        write.is_restored = true;
        write.restored_images = tombstone.images.iter().map(|image| image.id).collect();
        write.state.former_slug = None;
        write.currency.clone_from(&deletion.diff.currency);
        planned.step = Some(self.step(tombstone, write));
        Ok(())
    }

    /// Prepares a write in which returning variants keep their ids. It checks the SKUs, so that a
    /// preview can name a conflict.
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
}

/// Lists the slugs and the SKUs that an undo of these changes would use again.
pub(super) fn previous_names(changes: &[Recorded]) -> (Vec<&str>, Vec<&str>) {
    let mut slugs = Vec::new();
    let mut skus = Vec::new();
    for diff in changes.iter().flat_map(|change| &change.diff.fields) {
        slugs.extend(former_slug(diff));
        skus.extend(former_sku(diff));
        skus.extend(previous_components(diff));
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

pub(super) fn previous_components(diff: &FieldDiff) -> Vec<&str> {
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

/// Whether a partial undo would give the variants different options, such as `Size` for the old
/// ones and `Length` for a newer one.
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
