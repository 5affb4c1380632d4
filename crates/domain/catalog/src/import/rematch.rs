//! Finds the stored variants of a shop file whose SKUs or options have changed since an earlier import.
//!
//! A SKU identifies its variant as long as the file contains it. A variant whose SKU is gone is identified by its slug and option values.

use std::collections::{BTreeMap, HashMap};

use serde_json::{Value, json};

use super::ImportOptions;
use super::variants::FileImport;
use crate::backend::{Edit, Precondition, Upserted};
use crate::shop_file::{SHOP_ID, Variant, second_slug};
use crate::upsert::Outcome;
use crate::{Catalog, CatalogError, Product};

/// A variant in the catalog or in the file.
struct Identity {
    sku: String,
    /// Values of the options by name.
    options: BTreeMap<String, String>,
}

impl Identity {
    fn of(product: &Value) -> Self {
        let text = |value: &Value| value.as_str().map_or(value.to_string(), str::to_owned);
        let names = product["options"].as_array().into_iter().flatten();
        let option = |name: String| (name.clone(), text(&product["attributes"][name]));
        Self {
            sku: text(&product["sku"]),
            options: names.map(text).map(option).collect(),
        }
    }

    fn has_same_options(&self, other: &Self) -> bool {
        self.options == other.options
    }

    /// Whether options were added, removed or renamed, and the other values have stayed.
    fn has_same_values(&self, other: &Self) -> bool {
        let has = |it: &Self, value: &String| it.options.values().any(|own| own == value);
        let within = |a: &Self, b: &Self| a.options.values().all(|value| has(b, value));
        !self.options.keys().eq(other.options.keys())
            && (within(self, other) || within(other, self))
    }
}

/// Prepares the stored products for the patches of a batch. A variant with a new SKU is written here, and gets its outcome.
pub(super) async fn apply(
    catalog: &Catalog,
    file: &FileImport,
    variants: &mut [Variant],
    outcomes: &mut [Option<Outcome>],
    options: ImportOptions,
) -> Result<(), CatalogError> {
    let mut found = stored_groups(catalog, variants).await?;
    if avoid_foreign_slugs(&found, variants) {
        found = stored_groups(catalog, variants).await?;
    }
    for (products, group) in &found {
        if variants[group[0]].patch.get("options").is_none() {
            continue;
        }
        let fields = |it: &Product| json!({"sku": it.sku, "options": it.options, "attributes": it.attributes});
        let stored: Vec<_> = products
            .iter()
            .map(|it| Identity::of(&fields(it)))
            .collect();
        let listed: Vec<_> = group
            .iter()
            .map(|at| Identity::of(&variants[*at].patch))
            .collect();
        let renames = renames(&stored, &listed, &file.has_sku);
        for (old, product) in products.iter().enumerate() {
            let renamed = renames.iter().find(|it| it.0 == old).map(|it| it.1);
            match renamed.or_else(|| listed.iter().position(|new| new.sku == product.sku)) {
                Some(new) if !listed[new].has_same_options(&stored[old]) => {
                    remove_old_options(product, &mut variants[group[new]].patch);
                }
                // It moves to another slug.
                None if (file.has_sku)(&product.sku) => {}
                _ => continue,
            }
            if !options.dry_run && listed.iter().any(|it| it.has_same_options(&stored[old])) {
                release_options(catalog, product).await?;
            }
        }
        for (old, new) in renames {
            let at = group[new];
            outcomes[at] = match file.target.rename(&products[old], &variants[at]).await {
                Err(error @ CatalogError::Store(_)) => return Err(error),
                // The write by SKU decides.
                Err(
                    CatalogError::SkuTaken { .. }
                    | CatalogError::NotFound
                    | CatalogError::RevisionConflict { .. },
                ) => None,
                result => Some(result.map(|()| Upserted::Updated)),
            };
        }
    }
    Ok(())
}

/// The stored products with a slug, and the indexes of the listed variants with it.
type Group = (Vec<Product>, Vec<usize>);

async fn stored_groups(
    catalog: &Catalog,
    variants: &[Variant],
) -> Result<Vec<Group>, CatalogError> {
    let mut listed: HashMap<&str, Vec<usize>> = HashMap::new();
    for (at, Variant { patch, .. }) in variants.iter().enumerate() {
        if let Some(slug) = patch["slug"].as_str() {
            listed.entry(slug).or_default().push(at);
        }
    }
    let slugs: Vec<&str> = listed.keys().copied().collect();
    // The backend includes unreadable variants, which would otherwise be created a second time.
    let products = catalog.backend().variants(&slugs).await?;
    let groups = products.chunk_by(|a, b| a.slug == b.slug);
    let group = |it: &[Product]| Some((it.to_vec(), listed.remove(it[0].slug.as_deref()?)?));
    Ok(groups.filter_map(group).collect())
}

/// Gives another slug to products whose slug belongs to a product with another ID and other SKUs. Returns whether there were any.
fn avoid_foreign_slugs(groups: &[Group], variants: &mut [Variant]) -> bool {
    let mut is_changed = false;
    for (products, group) in groups {
        let patch = &variants[group[0]].patch;
        let id = patch["private_attributes"][SHOP_ID].as_str();
        let Some((slug, id)) = patch["slug"].as_str().zip(id) else {
            continue;
        };
        let is_foreign = |product: &Product| {
            let stored = json!(product.private_attributes.reveal());
            stored[SHOP_ID].as_str().is_some_and(|stored| stored != id)
                && group.iter().all(|at| variants[*at].sku != product.sku)
        };
        if products.iter().all(is_foreign) {
            let slug = json!(second_slug(slug, id));
            for at in group {
                variants[*at].patch["slug"] = slug.clone();
            }
            is_changed = true;
        }
    }
    is_changed
}

/// Returns the indexes of stored variants with those of the listed variants whose SKUs they get, in the order in which the SKUs are free.
///
/// If another stored variant has the wanted SKU, that one must get a new SKU first. This happens when a shop corrects a shared SKU.
fn renames(
    stored: &[Identity],
    listed: &[Identity],
    has_sku: impl Fn(&str) -> bool,
) -> Vec<(usize, usize)> {
    let is_gone = |old: &usize| {
        let sku = &stored[*old].sku;
        !has_sku(sku) && listed.iter().all(|new| new.sku != *sku)
    };
    let mut found: Vec<(usize, usize)> = Vec::new();
    for fits in [Identity::has_same_options, Identity::has_same_values] {
        for first in (0..stored.len()).filter(is_gone) {
            let (start, mut next) = (found.len(), Some(first));
            while let Some(old) = next {
                let is_free = |new: usize| !found.iter().any(|it| it.0 == old || it.1 == new);
                let fits = |new: &usize| fits(&stored[old], &listed[*new]) && is_free(*new);
                let Some(new) = (0..listed.len()).find(fits) else {
                    found.truncate(start);
                    break;
                };
                found.insert(start, (old, new));
                next = stored.iter().position(|it| it.sku == listed[new].sku);
            }
        }
    }
    found
}

/// Makes a patch remove the attributes of options that the product no longer has.
fn remove_old_options(product: &Product, patch: &mut Value) {
    for name in &product.options {
        if patch["attributes"].get(name).is_none() {
            patch["attributes"][name] = Value::Null;
        }
    }
}

/// Frees the option values of a product for another variant, so that two can swap them. Its own patch follows.
async fn release_options(catalog: &Catalog, product: &Product) -> Result<(), CatalogError> {
    let unchanged = Precondition::OneOf(vec![product.revision()]);
    let edit = Edit::Patch(json!({"options": null}));
    match catalog.update(None, product.id, &unchanged, edit).await {
        Err(error @ CatalogError::Store(_)) => Err(error),
        _ => Ok(()),
    }
}
