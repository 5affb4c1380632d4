//! Finds the stored variants of a shop file whose SKUs or options have changed since an earlier import.
//!
//! A SKU identifies its variant as long as the file contains it. A variant whose SKU is gone is identified by its slug and option values.

use std::collections::HashSet;

use serde_json::json;

use super::matching::Listed;
use super::stored::Stored;
use super::variants::FileImport;
use super::{ImportOptions, surprises};
use crate::backend::{Edit, Precondition, Upserted};
use crate::shop_file::{OptionValues, Variant, Warnings, have_same_values};
use crate::upsert::Outcome;
use crate::{Catalog, CatalogError, Product, patch};

/// A variant in the file.
struct Row {
    /// Index in the batch.
    at: usize,
    sku: String,
    options: OptionValues,
}

/// Prepares the stored products for the patches of a batch. A variant with a new SKU is written here, and gets its outcome.
pub(super) async fn apply(
    catalog: &Catalog,
    file: &FileImport,
    (variants, groups): (&[Variant], &[Listed]),
    outcomes: &mut [Option<Outcome>],
    options: &ImportOptions,
    warnings: &mut Warnings,
) -> Result<(), CatalogError> {
    let denied = variants
        .iter()
        .filter(|variant| variant.sku != variant.identity.own_sku);
    let denied: HashSet<_> = denied.map(|variant| &variant.identity.own_sku).collect();
    let moves_away = |product: &Stored| file.claims(product) && !denied.contains(&product.sku);
    for (range, products) in groups {
        let is_open = |at: &usize| outcomes[*at].is_none() && variants[*at].matched.sets_options;
        let listed: Vec<_> = range
            .clone()
            .filter(is_open)
            .map(|at| Row {
                at,
                sku: variants[at].sku.clone(),
                options: variants[at].identity.options(),
            })
            .collect();
        let stored: Vec<_> = products.iter().map(Stored::new).collect();
        let renames = renames(&stored, &listed, moves_away);
        for (old, product) in products.iter().enumerate() {
            let renamed = renames
                .iter()
                .find(|rename| rename.0 == old)
                .map(|rename| rename.1);
            let row = renamed.or_else(|| listed.iter().position(|new| new.sku == product.sku));
            let has_values = |row: &Row| row.options == stored[old].options;
            let leaves = row.map_or(moves_away(&stored[old]), |new| !has_values(&listed[new]));
            if leaves && !options.dry_run && listed.iter().any(has_values) {
                release_options(catalog, product).await?;
            }
        }
        for (old, new) in renames {
            let at = listed[new].at;
            let renamed = rename(
                catalog,
                file,
                &products[old],
                &variants[at],
                options,
                warnings,
            );
            outcomes[at] = match renamed.await {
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

async fn rename(
    catalog: &Catalog,
    file: &FileImport,
    product: &Product,
    variant: &Variant,
    options: &ImportOptions,
    warnings: &mut Warnings,
) -> Result<(), CatalogError> {
    let patch = variant.edit(Some(product));
    let new = patch::apply(Some(product), &patch)?;
    let mut found = surprises::find(Some(product), &new, catalog.clock.now());
    file.target.rename(product, patch, variant.quantity).await?;
    if options.dry_run {
        file.target.preview().add(Some(product), &new);
    }
    found.push((
        "changed_sku",
        format!("{} is now {}", product.sku, variant.sku),
    ));
    warnings.add_all(variant.line, found);
    Ok(())
}

/// Returns the indexes of stored variants with those of the listed variants whose SKUs they get, in the order in which the SKUs are free.
///
/// If another stored variant has the wanted SKU, that one must get a new SKU first. This happens when a shop corrects a shared SKU.
fn renames(
    stored: &[Stored],
    listed: &[Row],
    moves_away: impl Fn(&Stored) -> bool,
) -> Vec<(usize, usize)> {
    let is_gone = |old: &usize| {
        let old = &stored[*old];
        !moves_away(old) && listed.iter().all(|new| new.sku != old.sku)
    };
    let mut found: Vec<(usize, usize)> = Vec::new();
    let tests: [fn(&OptionValues, &OptionValues) -> bool; 2] = [|a, b| a == b, have_same_values];
    for fits in tests {
        for first in (0..stored.len()).filter(is_gone) {
            let start = found.len();
            let mut next = Some(first);
            while let Some(old) = next {
                let is_free = |new: usize| {
                    !found
                        .iter()
                        .any(|rename| rename.0 == old || rename.1 == new)
                };
                let fits = |new: &usize| {
                    fits(&stored[old].options, &listed[*new].options) && is_free(*new)
                };
                let Some(new) = (0..listed.len()).find(fits) else {
                    found.truncate(start);
                    break;
                };
                found.insert(start, (old, new));
                next = stored
                    .iter()
                    .position(|product| product.sku == listed[new].sku);
            }
        }
    }
    found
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
