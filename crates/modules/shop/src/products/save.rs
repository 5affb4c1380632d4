//! Saves or deletes a product with all its variants in one transaction.
//!
//! The transaction takes the common lock of [`changes`](super::changes), so two saves cannot create the same group. It then locks the
//! variants in the order of their SKUs, as imports do, and decides the precondition before it writes anything.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use serde_json::json;
use stanchion_catalog::backend::count_variants;
use stanchion_catalog::{
    CatalogError, Edit, FieldError, NewProduct, Precondition, Product, group_revision,
};
use stanchion_kernel::Uuid;
use stanchion_stock::{Count, Counted, DEFAULT_LOCATION, Refusal, StockError};
use stanchion_store::{StoreError, Tx};
use stanchion_web::conditional::Tags;

use super::changes::lock_bundles;
use super::{ATTEMPTS, Products, WriteOff};
use crate::catalog_cache::Written;
use crate::error::ShopError;
use crate::images::{ImageCopy, Images};
pub(crate) use input::GroupInput;
use input::{VariantInput, invalid};

mod input;

/// A request to change the variants of a slug.
#[derive(Clone, Copy)]
pub(crate) struct Save<'a> {
    pub(crate) slug: &'a str,
    /// The accepted revisions; `None` requires that the group does not exist.
    pub(crate) if_match: Option<&'a Tags>,
    /// `None` deletes all variants.
    pub(crate) input: Option<&'a GroupInput>,
    pub(crate) images: &'a Images,
    pub(crate) write_off: WriteOff,
}

/// The write of one variant.
struct Step<'a> {
    /// The stored product; `None` for a new one.
    before: Option<&'a Product>,
    /// Its index and its entry in the request; `None` if it gets only the shared fields.
    listed: Option<(usize, &'a VariantInput)>,
}

impl Step<'_> {
    /// Bundles come last, so that their components have their final SKUs. New variants follow old ones, whose values they may take.
    fn order(&self) -> (bool, bool) {
        let was_bundle = self
            .before
            .is_some_and(|product| !product.components.is_empty());
        let sets_components = self
            .listed
            .is_some_and(|(_, variant)| variant.sets("components"));
        (was_bundle || sets_components, self.before.is_none())
    }
}

/// What a transaction has written so far.
#[derive(Default)]
struct Effects {
    ids: Vec<Uuid>,
    /// The old and the new SKUs.
    skus: Vec<String>,
    /// The id and the SKU of each entry of the request, by its index.
    listed: HashMap<usize, (Uuid, String)>,
}

impl Products {
    /// Creates, changes and deletes variants of a slug, copies images to them and counts their stock: all of it or nothing.
    pub(crate) async fn save_group(&self, save: Save<'_>) -> Result<(), ShopError> {
        let write = async {
            let mut copies = HashMap::new();
            if let Some(input) = save.input {
                input.check()?;
                copies = find_images(save.images, input).await?;
            }
            let mut attempts = 1..ATTEMPTS;
            loop {
                match self.try_save(save, &copies).await {
                    Err(error) if error.is_conflict() && attempts.next().is_some() => {
                        tracing::debug!(%error, "retrying a group save");
                    }
                    outcome => return outcome,
                }
            }
        };
        let written = |ids: &Vec<Uuid>| Written {
            ids: Some(ids.clone()),
            slug: save.input.map(|input| input.slug(save.slug).to_owned()),
        };
        self.write(write, written).await.map(drop)
    }

    async fn try_save(
        &self,
        save: Save<'_>,
        copies: &HashMap<Uuid, ImageCopy>,
    ) -> Result<Vec<Uuid>, ShopError> {
        let read = self.catalog().backend().variants(&[save.slug]).await?;
        let is_removed = |product: &&Product| {
            save.input
                .is_none_or(|all| all.remove.contains(&product.id))
        };
        let removed: Vec<_> = read.iter().filter(is_removed).collect();
        self.check_shipped(removed).await?;
        let mut tx = self.begin().await?;
        let mut stored = self.lock_group(&mut tx, save.slug, read).await?;
        check_precondition(save.if_match, &stored)?;
        if let Some(input) = save.input {
            let joining = self.lock_joining(&mut tx, input, &stored).await?;
            input.check_against(&stored)?;
            stored.extend(joining);
            let slug = input.slug(save.slug);
            if slug != save.slug && count_variants(&mut tx, slug).await? > 0 {
                return Err(invalid("/shared/slug", "belongs to another product").into());
            }
        }
        let (mut removed, kept): (Vec<_>, Vec<_>) = stored.iter().partition(is_removed);
        // A component cannot be deleted before its bundle.
        removed.sort_by_key(|product| product.components.is_empty());
        let mut effects = Effects::default();
        for variant in removed {
            self.change_locked(
                &mut tx,
                variant,
                &Precondition::Exists,
                None,
                save.write_off,
            )
            .await?;
            effects.ids.push(variant.id);
            effects.skus.push(variant.sku.clone());
        }
        if let Some(input) = save.input {
            self.write_variants(&mut tx, save, input, kept, &mut effects)
                .await?;
            for (at, variant) in input.variants.iter().enumerate() {
                for image in &variant.copy_images {
                    let (product, _) = effects.listed[&at];
                    save.images.copy(&mut tx, &copies[image], product).await?;
                }
            }
            // Buyers of these SKUs wait from here until the commit.
            self.count_all(&mut tx, input, &effects).await?;
        }
        tx.commit().await?;
        let skus = effects.skus.iter().map(String::as_str);
        self.0.statuses.remove(skus);
        Ok(effects.ids)
    }

    /// Locks the variants that were read before the transaction, and returns their present state in the same order.
    async fn lock_group(
        &self,
        tx: &mut Tx,
        slug: &str,
        mut variants: Vec<Product>,
    ) -> Result<Vec<Product>, ShopError> {
        let changed = || StoreError::Conflict("variants were added or removed".into());
        lock_bundles(tx).await?;
        let mut by_sku: Vec<_> = variants.iter_mut().collect();
        by_sku.sort_unstable_by(|a, b| a.sku.cmp(&b.sku));
        for variant in by_sku {
            *variant = match self.catalog().lock_product(tx, variant.id).await {
                Ok(locked) if locked.slug.as_deref() == Some(slug) => locked,
                Ok(_) | Err(CatalogError::NotFound) => return Err(changed().into()),
                Err(error) => return Err(error.into()),
            };
        }
        if count_variants(tx, slug).await? == variants.len() {
            Ok(variants)
        } else {
            Err(changed().into())
        }
    }

    /// Locks the products without a slug that the request adds to the group.
    async fn lock_joining(
        &self,
        tx: &mut Tx,
        input: &GroupInput,
        stored: &[Product],
    ) -> Result<Vec<Product>, ShopError> {
        let mut joining = Vec::new();
        let by_id: HashMap<_, _> = stored.iter().map(|product| (product.id, product)).collect();
        for (at, variant) in input.variants.iter().enumerate() {
            let Some(id) = variant.id else { continue };
            let product = if let Some(product) = by_id.get(&id) {
                *product
            } else {
                match self.catalog().lock_product(tx, id).await {
                    Ok(product) if product.slug.is_none() && variant.version.is_some() => {
                        joining.push(product);
                        &joining[joining.len() - 1]
                    }
                    Ok(_) | Err(CatalogError::NotFound) => {
                        let why = "must be a variant of this group, or a product without a slug together with its `version`";
                        return Err(invalid(&format!("/variants/{at}/id"), why).into());
                    }
                    Err(error) => return Err(error.into()),
                }
            };
            if variant
                .version
                .is_some_and(|read| !product.is_unedited_since(read))
            {
                return Err(ShopError::GroupChanged);
            }
        }
        Ok(joining)
    }

    /// Continues after an invalid variant, so that the error names the fields of all of them.
    async fn write_variants(
        &self,
        tx: &mut Tx,
        save: Save<'_>,
        input: &GroupInput,
        kept: Vec<&Product>,
        effects: &mut Effects,
    ) -> Result<(), ShopError> {
        let mut errors = Vec::new();
        let mut seen = HashSet::new();
        for Step { before, listed } in steps(input, kept) {
            let patch = input.patch(save.slug, listed.map(|(_, variant)| variant));
            let write = async {
                let Some(before) = before else {
                    return self.create_in(tx, NewProduct::from_patch(&patch)?).await;
                };
                if patch == json!({"slug": before.slug}) {
                    return Ok(before.clone());
                }
                let edit = Some(Edit::Patch(patch));
                let changed =
                    self.change_locked(tx, before, &Precondition::Exists, edit, save.write_off);
                let changed = changed.await?;
                effects.ids.extend(changed.bundles);
                effects.skus.push(before.sku.clone());
                Ok(changed.product.ok_or(CatalogError::NotFound)?)
            };
            match write.await {
                Ok(Product { id, sku, .. }) => {
                    effects.ids.push(id);
                    effects.skus.push(sku.clone());
                    effects.listed.extend(listed.map(|(at, _)| (at, (id, sku))));
                }
                Err(ShopError::Catalog(CatalogError::Invalid(found))) => {
                    let found = found.into_iter().map(|error| input.locate(listed, error));
                    errors.extend(found.filter(|error| seen.insert(error.pointer.clone())));
                }
                // This may be a consequence of a variant that was not written.
                Err(_) if !errors.is_empty() => break,
                Err(error) => return Err(error),
            }
            if errors.len() >= input::MAX_ERRORS {
                break;
            }
        }
        Ok(input::all_valid(errors)?)
    }

    async fn count_all(
        &self,
        tx: &mut Tx,
        input: &GroupInput,
        effects: &Effects,
    ) -> Result<(), ShopError> {
        let listed = input.variants.iter().enumerate();
        let (places, counts): (Vec<usize>, Vec<Count>) = listed
            .filter_map(|(at, variant)| {
                Some((at, variant.stock.as_ref()?.of(&effects.listed[&at].1)))
            })
            .unzip();
        let results = self.stock().count(&counts, Some("count"), Some(tx)).await?;
        let mut errors = Vec::new();
        let mut changed = Vec::new();
        for ((at, count), result) in places.into_iter().zip(counts).zip(results) {
            let location = count.location.as_deref().unwrap_or(DEFAULT_LOCATION);
            let (field, message) = match result {
                // The stock takes it for 0, but this response has no place for a warning.
                _ if count.on_hand < 0 => ("/on_hand", "must not be negative".to_owned()),
                Counted::Changed(_) | Counted::Unchanged(_) | Counted::Superseded => continue,
                Counted::Conflict(row) => {
                    changed.push((count.sku, row.on_hand_at(location)));
                    continue;
                }
                Counted::Refused(Refusal::AmbiguousCount { .. }) => {
                    let why = "is required, because the SKU has had units outside `default`";
                    ("/location", why.to_owned())
                }
                Counted::Refused(refusal) => return Err(StockError::Refused(refusal).into()),
                Counted::Invalid(why) => ("", why.to_string()),
                Counted::Locked => {
                    let retry_after = Duration::from_secs(1);
                    return Err(StockError::Busy { retry_after }.into());
                }
            };
            let pointer = format!("/variants/{at}/stock{field}");
            errors.push(FieldError { pointer, message });
        }
        input::all_valid(errors)?;
        if changed.is_empty() {
            Ok(())
        } else {
            Err(ShopError::StockChanged(changed))
        }
    }
}

fn check_precondition(if_match: Option<&Tags>, stored: &[Product]) -> Result<(), ShopError> {
    match (if_match, stored) {
        (None, [_, ..]) => Err(ShopError::GroupExists),
        (Some(_), []) => Err(CatalogError::NotFound.into()),
        (Some(Tags::List(revisions)), _) if !revisions.contains(&group_revision(stored)) => {
            Err(ShopError::GroupChanged)
        }
        _ => Ok(()),
    }
}

/// Lists the writes of the stored variants that remain, and of the new ones.
fn steps<'a>(input: &'a GroupInput, kept: Vec<&'a Product>) -> Vec<Step<'a>> {
    let listed = || input.variants.iter().enumerate();
    let by_id: HashMap<_, _> = listed().map(|entry| (entry.1.id, entry)).collect();
    let old = kept.into_iter().map(|before| Step {
        before: Some(before),
        listed: by_id.get(&Some(before.id)).copied(),
    });
    let new = listed()
        .filter(|(_, variant)| variant.id.is_none())
        .map(|entry| Step {
            before: None,
            listed: Some(entry),
        });
    let mut steps: Vec<_> = old.chain(new).collect();
    steps.sort_by_key(Step::order);
    steps
}

/// Reads the images to copy, by their ids.
async fn find_images(
    images: &Images,
    input: &GroupInput,
) -> Result<HashMap<Uuid, ImageCopy>, ShopError> {
    let mut found = HashMap::new();
    for (at, variant) in input.variants.iter().enumerate() {
        for (n, id) in variant.copy_images.iter().enumerate() {
            if !found.contains_key(id) {
                let pointer = format!("/variants/{at}/copy_images/{n}");
                let missing = || invalid(&pointer, "must be the id of an image");
                found.insert(*id, images.find_copy(*id).await?.ok_or_else(missing)?);
            }
        }
    }
    Ok(found)
}
