//! The slugs and SKUs that a batch of writes takes.
//!
//! They are looked up before any row is written, because the violation of a unique index would end
//! a transaction on PostgreSQL without naming the owner. A second lookup is needed only if the name
//! of a product gives a slug that is in use.

use stanchion_kernel::Uuid;

use super::Accepted;
use crate::owners::{Owner, Owners};
use crate::sql::texts;
use crate::tree::slug_stem;
use crate::{CatalogError, Write, is_slug};

/// The parameters of [`owners::FIND`](crate::owners::FIND): slugs and SKUs.
pub(super) type Lookup = [String; 2];

/// What is known about the slugs and SKUs of a batch. It includes those that its writes have taken
/// so far.
#[derive(Default)]
pub(super) struct Claims(Owners);

impl Claims {
    /// Returns the lookup for the new SKUs and the preferred slugs; `None` if there are none.
    pub(super) fn first_lookup<'a>(writes: impl IntoIterator<Item = &'a Write>) -> Option<Lookup> {
        let mut slugs: Vec<String> = Vec::new();
        let mut skus: Vec<&str> = Vec::new();
        for write in writes {
            slugs.extend(given_slug(write).map(str::to_owned));
            slugs.extend(derived_slug(write));
            skus.extend(new_skus(write));
        }
        (!slugs.is_empty() || !skus.is_empty()).then(|| [texts(&slugs), texts(&skus)])
    }

    /// Takes the new SKUs, the given slugs, and those derived slugs that are free. `found` is the
    /// result of the first lookup.
    pub(super) fn take_preferred(
        &mut self,
        batch: &mut [Accepted<'_>],
        found: Vec<Owner>,
    ) -> Result<(), CatalogError> {
        self.0.add(found);
        for Accepted { write, .. } in &*batch {
            // A SKU can move between the variants of one product, because they are written in a
            // safe order.
            let is_other = |owner: &Uuid| *owner != write.id;
            for sku in new_skus(write) {
                let id = self
                    .0
                    .skus
                    .insert(sku.to_owned(), write.id)
                    .filter(is_other);
                if id.is_some() {
                    let sku = sku.to_owned();
                    return Err(CatalogError::SkuTaken { sku, id });
                }
            }
            if let Some(slug) = given_slug(write) {
                let id = self
                    .0
                    .slugs
                    .insert(slug.to_owned(), write.id)
                    .filter(is_other);
                if id.is_some() {
                    let slug = slug.to_owned();
                    return Err(CatalogError::SlugTaken { slug, id });
                }
            }
        }
        for new in batch {
            let preferred = derived_slug(new.write);
            self.take_first_free(new, preferred);
        }
        Ok(())
    }

    /// Returns the lookup for the alternatives of the products that still have no slug; `None` if
    /// there are none.
    pub(super) fn second_lookup(batch: &[Accepted<'_>]) -> Option<Lookup> {
        let waiting = batch.iter().filter(|new| new.saved.slug.is_empty());
        let mut slugs: Vec<String> = waiting.flat_map(|new| alternatives(new.write)).collect();
        slugs.sort_unstable();
        slugs.dedup();
        (!slugs.is_empty()).then(|| [texts(&slugs), "[]".to_owned()])
    }

    /// Gives the remaining products a slug with a suffix. `found` is the result of the second
    /// lookup.
    pub(super) fn take_alternatives(&mut self, batch: &mut [Accepted<'_>], found: Vec<Owner>) {
        self.0.add(found);
        for new in batch.iter_mut().filter(|new| new.saved.slug.is_empty()) {
            let slugs = alternatives(new.write);
            self.take_first_free(new, slugs);
        }
    }

    /// A previous slug of another product is not free, because links to that product would break
    /// without anyone asking for it.
    fn take_first_free(&mut self, new: &mut Accepted<'_>, slugs: impl IntoIterator<Item = String>) {
        let id = new.write.id;
        let is_free = |slug: &String| self.0.resolve(slug).is_none_or(|owner| owner == id);
        if let Some(slug) = slugs.into_iter().find(is_free) {
            self.0.slugs.insert(slug.clone(), id);
            new.saved.slug = slug;
        }
    }
}

fn new_skus(write: &Write) -> impl Iterator<Item = &str> {
    let variants = write.variants.iter();
    variants
        .filter(|new| new.before.is_none() || new.former_sku().is_some())
        .map(|new| new.fields.sku.as_str())
}

/// Returns the slug that the caller has chosen, unless the product has it already.
fn given_slug(write: &Write) -> Option<&str> {
    let slug = write.fields.slug.as_str();
    let is_changed = write.adds_product() || write.state.former_slug.is_some();
    (is_changed && !slug.is_empty()).then_some(slug)
}

/// Returns the slug that the product's name gives, if the caller has chosen none.
pub(super) fn derived_slug(write: &Write) -> Option<String> {
    write.fields.slug.is_empty().then(|| {
        let stem = slug_stem(&write.fields.name);
        if is_slug(&stem) {
            stem
        } else {
            "product".to_owned()
        }
    })
}

/// Lists the slugs with a suffix. The last one ends in nine random hex digits of the id, so that it
/// is free, and never looks like a UUID.
fn alternatives(write: &Write) -> Vec<String> {
    let stem = derived_slug(write).unwrap_or_default();
    let mut slugs: Vec<String> = (2..=9).map(|number| format!("{stem}-{number}")).collect();
    slugs.push(format!("{stem}-{:09x}", write.id.as_u128() & 0xF_FFFF_FFFF));
    slugs
}
