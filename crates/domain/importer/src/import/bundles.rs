//! Bundles can come before their components in a file, so their drafts are deferred until the
//! others are written.

use std::collections::{HashMap, HashSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use stanchion_catalog::{CatalogError, FieldError, Product, ProductInput, Write};

use super::Run;
use super::batch::Item;

/// The stage of an import in which a draft is planned.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Pass {
    /// The file is still being read.
    First,
    /// Another deferred draft may still create a component.
    Again,
    /// The deferred drafts wait for each other, so their products are written without the new
    /// bundles first.
    Parts,
    /// A missing component is an error.
    Last,
}

/// What the batches know about the bundles of a file.
#[derive(Default)]
pub(super) struct Bundles(Mutex<Known>);

#[derive(Default)]
struct Known {
    /// The key hashes of the deferred drafts. A later draft with one of them must not overtake
    /// these.
    deferred: HashSet<u64>,
    /// Whether the file makes a SKU a bundle, or makes it stop being one.
    becomes_bundle: HashMap<String, bool>,
    /// The SKUs that [`Pass::Parts`] has created, and that are not counted yet.
    parts: HashSet<String>,
}

impl Bundles {
    pub(super) fn defer(&self, item: &Item) {
        self.lock().deferred.extend(&item.hashes);
    }

    pub(super) fn follows_deferred(&self, item: &Item) -> bool {
        let known = self.lock();
        item.hashes.iter().any(|hash| known.deferred.contains(hash))
    }

    pub(super) fn add_parts(&self, write: &Write) {
        let created = write.variants.iter().filter(|new| new.before.is_none());
        let skus = created.map(|new| new.fields.sku.clone());
        self.lock().parts.extend(skus);
    }

    pub(super) fn take_part(&self, sku: &str) -> bool {
        self.lock().parts.remove(sku)
    }

    pub(super) fn start_pass(&self) {
        self.lock().deferred.clear();
    }

    pub(super) fn clear(&self) {
        *self.lock() = Known::default();
    }

    fn lock(&self) -> MutexGuard<'_, Known> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Leaves out the new bundles of a product, and the changes of its stored ones, so that none is
/// sold without its components.
pub(super) fn leave_out(input: &mut ProductInput, current: Option<&Product>) {
    input.variants.retain_mut(|new| {
        if new.fields.components.is_empty() {
            return true;
        }
        let stored = new.id.and_then(|id| current?.variant(id));
        if let Some(stored) = stored {
            new.fields.clone_from(&stored.fields);
        }
        stored.is_some()
    });
}

/// Returns whether the components that a write takes from other products are there. They are
/// checked against the catalog as the whole file leaves it, so that the result depends neither on
/// the order of the lines nor on whether they are written.
pub(super) async fn has_components(
    run: &Run,
    current: Option<&Product>,
    write: &Write,
    pass: Pass,
) -> Result<bool, CatalogError> {
    let stored = current.iter().flat_map(|product| &product.variants);
    let written = write.variants.iter().map(|new| &new.fields.sku);
    let own: HashSet<_> = stored.map(|old| &old.fields.sku).chain(written).collect();
    let mut skus = Vec::new();
    let mut pointers = Vec::new();
    for variant in write.variants.iter().filter(|new| new.changes_components()) {
        let components = &variant.fields.components;
        let before = skus.len();
        for (at, component) in components.iter().enumerate() {
            if !own.contains(&component.sku) {
                skus.push(component.sku.as_str());
                pointers.push(format!("{}/components/{at}/sku", variant.pointer));
            }
        }
        if components.is_empty() || skus.len() > before {
            let sku = variant.fields.sku.clone();
            let mut known = run.bundles.lock();
            known.becomes_bundle.insert(sku, !components.is_empty());
        }
    }
    if skus.is_empty() || pass == Pass::First {
        return Ok(skus.is_empty());
    }
    let found = run.importer.catalog.variants_by_sku(&skus, false).await?;
    let known = run.bundles.lock();
    let is_foreseen = |sku: &str| match &run.seen {
        Some(seen) => (run.options.dry_run || pass == Pass::Parts) && seen.contains(sku),
        None => run.options.dry_run,
    };
    let mut is_complete = true;
    let mut errors = Vec::new();
    for ((sku, pointer), found) in skus.into_iter().zip(pointers).zip(found) {
        let is_bundle = found.map(|found| !found.variant.fields.components.is_empty());
        let message = match known.becomes_bundle.get(sku).copied().or(is_bundle) {
            Some(true) => format!("must not be a bundle, but `{sku}` is one"),
            _ if is_bundle != Some(false) && pass == Pass::Again => return Ok(false),
            None if !is_foreseen(sku) => {
                format!("must be the SKU of an existing variant, but no variant has `{sku}`")
            }
            _ => {
                is_complete &= is_bundle == Some(false) || pass != Pass::Parts;
                continue;
            }
        };
        errors.push(FieldError::new(pointer, message));
    }
    FieldError::none_in(errors).map(|()| is_complete)
}
