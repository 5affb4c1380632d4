//! Writes the variants of a shop file with their stock and images.

use std::collections::HashMap;
use std::io;
use std::sync::Arc;

use async_trait::async_trait;
use serde_json::Value;
use stanchion_store::Tx;

use super::stored::Stored;
use super::writer::Written;
use super::{BadLine, ImportOptions, matching, rematch};
use crate::backend::{Edit, OnCreate, Upserted};
use crate::shop_file::{Claims, Variant, Warnings};
use crate::upsert::{Mode, Outcome};
use crate::{Catalog, CatalogError, Product};

/// Stock and images of the variants in a shop file, which other crates own. In a dry run, no method may write.
#[async_trait]
pub trait ImportTarget: Send + Sync {
    /// Checks that the import can continue.
    fn check(&self) -> io::Result<()>;

    /// Applies a patch with another SKU to a product, and moves its stock along. `on_hand` is the quantity of its row.
    async fn rename(
        &self,
        product: &Product,
        patch: Value,
        on_hand: Option<i64>,
    ) -> Result<(), CatalogError>;

    /// Sets the stock of variants to their `on_hand`, in `tx` if it is given. Returns a result for each variant.
    async fn count(
        &self,
        tx: Option<&mut Tx>,
        variants: &[&Variant],
    ) -> Result<Vec<Result<(), CatalogError>>, CatalogError>;

    /// Records the images of variants that are committed.
    async fn link_images(&self, variants: &[&Variant]) -> Result<(), CatalogError>;
}

/// State that the batches of a shop file share.
pub(super) struct FileImport {
    pub target: Arc<dyn ImportTarget>,
    pub claims: Claims,
}

impl FileImport {
    /// Whether a row in any batch describes this product by its SKU.
    pub(super) fn claims(&self, stored: &Stored) -> bool {
        self.claims.contains(&stored.sku, &stored.name)
    }
}

/// The counts of a batch. That of a new product commits with it, because a later import would skip it.
struct FirstCounts<'a> {
    target: &'a dyn ImportTarget,
    by_sku: HashMap<&'a str, &'a Variant>,
}

#[async_trait]
impl OnCreate for FirstCounts<'_> {
    async fn created(&self, tx: &mut Tx, skus: &[&str]) -> Result<(), CatalogError> {
        let counted = skus.iter().filter_map(|sku| self.by_sku.get(sku).copied());
        let counted: Vec<&Variant> = counted.collect();
        let results = self.target.count(Some(tx), &counted).await?;
        results.into_iter().collect()
    }
}

/// Writes a batch that contains all variants of its products.
pub(super) async fn write(
    catalog: Catalog,
    file: Arc<FileImport>,
    mut variants: Vec<Variant>,
    options: ImportOptions,
) -> Written {
    let mut outcomes: Vec<Option<Outcome>> = variants.iter().map(|_| None).collect();
    let (mut is_set, mut warnings) = (false, Warnings::default());
    let write = async {
        let target = &*file.target;
        let warnings = &mut warnings;
        let groups = matching::apply(
            &catalog,
            &file,
            &mut variants,
            &mut outcomes,
            options,
            warnings,
        )
        .await?;
        let matched = (&variants[..], groups);
        rematch::apply(&catalog, &file, matched, &mut outcomes, options, warnings).await?;
        write_products(
            &catalog,
            target,
            &variants,
            &mut outcomes,
            options,
            warnings,
        )
        .await?;
        let imported = variants.iter().zip(&outcomes);
        let imported = imported.filter(|(_, outcome)| matches!(outcome, Some(Ok(_))));
        let imported: Vec<&Variant> = imported.map(|(variant, _)| variant).collect();
        if options.set_stock {
            set_stock(target, &variants, &mut outcomes).await?;
            is_set = true;
        }
        target.link_images(&imported).await
    };
    let result = write.await;
    let mut written = Written::new(Vec::new(), warnings, result);
    for (Variant { line, on_hand, .. }, outcome) in variants.into_iter().zip(outcomes) {
        let Some(outcome) = outcome else { continue };
        let is_applied = matches!(outcome, Ok(how) if is_set || how == Upserted::Created);
        written.counts_applied += u64::from(on_hand.is_some() && is_applied);
        written.counts_skipped += u64::from(on_hand.is_some() && !is_applied);
        written.outcomes.push(outcome.map_err(|error| BadLine {
            line,
            reason: error.into(),
        }));
    }
    written
}

/// Writes the variants that have no outcome yet.
async fn write_products(
    catalog: &Catalog,
    target: &dyn ImportTarget,
    variants: &[Variant],
    outcomes: &mut [Option<Outcome>],
    options: ImportOptions,
    warnings: &mut Warnings,
) -> Result<(), CatalogError> {
    let open = variants.iter().zip(outcomes).filter(|it| it.1.is_none());
    let (open, slots): (Vec<&Variant>, Vec<_>) = open.unzip();
    let counted = open.iter().filter(|variant| variant.on_hand.is_some());
    let by_sku = counted.map(|it| (it.sku.as_str(), *it)).collect();
    let counts = FirstCounts { target, by_sku };
    let mode = match (options.dry_run, counts.by_sku.is_empty()) {
        (true, _) => Mode::DryRun,
        (false, true) => Mode::Write(None),
        (false, false) => Mode::Write(Some(&counts)),
    };
    let skus: Vec<&str> = open.iter().map(|variant| variant.sku.as_str()).collect();
    let edit = |at: usize, current: Option<&Product>| {
        matching::check_owner(open[at], current)?;
        let patch = open[at].edit(current, options.change_currency)?;
        Ok(Edit::Patch(patch))
    };
    let edited = catalog.edit_by_sku(&skus, edit, mode).await;
    for (slot, outcome) in slots.into_iter().zip(edited.outcomes) {
        *slot = outcome;
    }
    for (variant, found) in open.iter().zip(edited.surprises) {
        warnings.add_all(variant.line, found);
    }
    edited.result
}

/// Applies the counts of products that existed before. A refused count becomes the outcome of its variant.
async fn set_stock(
    target: &dyn ImportTarget,
    variants: &[Variant],
    outcomes: &mut [Option<Outcome>],
) -> Result<(), CatalogError> {
    let existing = variants.iter().zip(outcomes).filter(|(variant, outcome)| {
        variant.on_hand.is_some() && matches!(outcome, Some(Ok(how)) if *how != Upserted::Created)
    });
    let (existing, slots): (Vec<&Variant>, Vec<_>) = existing.unzip();
    for (slot, result) in slots.into_iter().zip(target.count(None, &existing).await?) {
        if let Err(error) = result {
            *slot = Some(Err(error));
        }
    }
    Ok(())
}
