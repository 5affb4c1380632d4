//! Writes the variants of a shop file with their stock and images.

use std::collections::HashMap;
use std::io;
use std::sync::Arc;

use async_trait::async_trait;
use serde_json::Value;
use stanchion_store::Tx;

use super::shared_stock::Pools;
use super::stored::Stored;
use super::writer::Written;
use super::{BadLine, ImportOptions, Preview, matching, rematch};
use crate::backend::{Edit, OnCreate, Upserted};
use crate::shop_file::{Claims, Variant, Warnings};
use crate::upsert::{Mode, Outcome};
use crate::{Catalog, CatalogError, Product};

/// The backorder limit of a variant that continues selling when it is out of stock. The shop systems have no limit.
pub const BACKORDER_LIMIT: i64 = 1_000_000;

/// What a shop file says about the stock of a SKU.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StatedStock {
    /// The SKU.
    pub sku: String,
    /// The quantity to set, if any.
    pub quantity: Option<StatedQuantity>,
    /// Whether backorders are allowed, if the file says so.
    pub backorders: Option<bool>,
}

/// The quantity of a SKU in a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StatedQuantity {
    /// The units that another shop can still sell. A negative number stands for units that it has sold and not shipped.
    Available(i64),
    /// A count in our own CSV.
    OnHand {
        /// The units on the shelf, including sold ones that have not shipped.
        units: i64,
        /// The units on hand at the time of the export, if the row has them.
        exported: Option<i64>,
    },
}

/// Stock and images of imported products, which other crates own. In a dry run, no method may write.
#[async_trait]
pub trait ImportTarget: Send + Sync {
    /// Checks that the import can continue.
    fn check(&self) -> io::Result<()>;

    /// Returns the collector for the changes that a dry run finds.
    fn preview(&self) -> &Preview;

    /// Applies a patch with another SKU to a product, and moves its stock along. `available` is the quantity in its row.
    async fn rename(
        &self,
        product: &Product,
        patch: Value,
        available: Option<i64>,
    ) -> Result<(), CatalogError>;

    /// Creates or changes the product with a SKU, together with the components in its stock. A dry run only checks that its
    /// stock lets it become a bundle.
    async fn write_bundle(&self, sku: &str, edit: Edit) -> Result<Upserted, CatalogError>;

    /// Sets the backorder limits and the quantities of new products, in the transaction that creates them.
    async fn first_stock(&self, tx: &mut Tx, stocks: &[&StatedStock]) -> Result<(), CatalogError>;

    /// Like [`ImportTarget::first_stock`] for products that existed before. Returns for each whether its stock has changed.
    async fn later_stock(
        &self,
        stocks: &[StatedStock],
    ) -> Result<Vec<Result<bool, CatalogError>>, CatalogError>;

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

/// The stock of a batch. That of a new product commits with it, because a later import would skip its quantity.
pub(super) struct FirstCounts<'a> {
    pub target: &'a dyn ImportTarget,
    pub by_sku: HashMap<&'a str, &'a StatedStock>,
}

#[async_trait]
impl OnCreate for FirstCounts<'_> {
    async fn created(&self, tx: &mut Tx, skus: &[&str]) -> Result<(), CatalogError> {
        let stocks: Vec<_> = skus
            .iter()
            .filter_map(|sku| self.by_sku.get(sku).copied())
            .collect();
        self.target.first_stock(tx, &stocks).await
    }
}

fn stated(variant: &Variant) -> StatedStock {
    StatedStock {
        sku: variant.sku.clone(),
        quantity: variant.quantity.map(StatedQuantity::Available),
        backorders: variant.backorders,
    }
}

/// Writes a batch that contains all variants of its products.
pub(super) async fn write(
    catalog: Catalog,
    file: Arc<FileImport>,
    mut variants: Vec<Variant>,
    options: ImportOptions,
) -> Written {
    let options = &options;
    let mut outcomes: Vec<Option<Outcome>> = variants.iter().map(|_| None).collect();
    let mut is_set = false;
    let mut warnings = Warnings::default();
    let mut pools = Pools::default();
    let write = async {
        let target = &*file.target;
        let warnings = &mut warnings;
        let groups =
            matching::apply(&catalog, &file, &mut variants, &mut outcomes, warnings).await?;
        let matched = (&variants[..], &groups[..]);
        pools = Pools::prepare(&catalog, target, matched, &mut outcomes, options).await?;
        for pool in &pools.stocks {
            warnings.add_line(variants[pool.first].line, "shared_stock", &pool.stock.sku);
        }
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
        pools.link(target, &variants, &mut outcomes).await?;
        let imported = variants.iter().zip(&outcomes);
        let imported = imported.filter(|(_, outcome)| matches!(outcome, Some(Ok(_))));
        let imported: Vec<&Variant> = imported.map(|(variant, _)| variant).collect();
        later_stock(target, (&variants, &pools), &mut outcomes, options).await?;
        is_set = options.set_stock;
        target.link_images(&imported).await
    };
    let result = write.await;
    let written = Written::new(Vec::new(), warnings, result);
    tally(written, (variants, &pools), outcomes, is_set)
}

/// Adds the outcomes to the result of a batch, and counts its quantities. Those of existing products were applied only if `is_set`.
fn tally(
    mut written: Written,
    (variants, pools): (Vec<Variant>, &Pools),
    outcomes: Vec<Option<Outcome>>,
    is_set: bool,
) -> Written {
    for pool in &pools.stocks {
        let is_applied = pool.is_new || (is_set && matches!(outcomes[pool.first], Some(Ok(_))));
        written.counts_applied += u64::from(is_applied);
        written.counts_skipped += u64::from(!is_applied);
    }
    for (Variant { line, quantity, .. }, outcome) in variants.into_iter().zip(outcomes) {
        let Some(outcome) = outcome else { continue };
        let is_applied = matches!(outcome, Ok(how) if is_set || how == Upserted::Created);
        written.counts_applied += u64::from(quantity.is_some() && is_applied);
        written.counts_skipped += u64::from(quantity.is_some() && !is_applied);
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
    options: &ImportOptions,
    warnings: &mut Warnings,
) -> Result<(), CatalogError> {
    let open = variants
        .iter()
        .zip(outcomes)
        .filter(|entry| entry.1.is_none());
    let (open, slots): (Vec<&Variant>, Vec<_>) = open.unzip();
    let stocked = open
        .iter()
        .filter(|variant| variant.quantity.is_some() || variant.backorders == Some(true));
    let stocks: Vec<_> = stocked.copied().map(stated).collect();
    let by_sku = stocks
        .iter()
        .map(|stock| (stock.sku.as_str(), stock))
        .collect();
    let counts = FirstCounts { target, by_sku };
    let mode = match (options.dry_run, counts.by_sku.is_empty()) {
        (true, _) => Mode::DryRun(Some(target.preview())),
        (false, true) => Mode::Write(None),
        (false, false) => Mode::Write(Some(&counts)),
    };
    let skus: Vec<&str> = open.iter().map(|variant| variant.sku.as_str()).collect();
    let edit = |at: usize, current: Option<&Product>| {
        matching::check_owner(open[at], current)?;
        Ok(Edit::Patch(open[at].edit(current)))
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

/// Applies the stock of products and pools that existed before. A refusal becomes the outcome of its variants.
async fn later_stock(
    target: &dyn ImportTarget,
    (variants, pools): (&[Variant], &Pools),
    outcomes: &mut [Option<Outcome>],
    options: &ImportOptions,
) -> Result<(), CatalogError> {
    let existed = |at: &usize| matches!(outcomes[*at], Some(Ok(how)) if how != Upserted::Created);
    let own = (0..variants.len())
        .filter(existed)
        // After a dry run, a variant that leaves its pool is still a bundle, which would refuse its quantity.
        .filter(|at| !(options.dry_run && pools.changes(*at)))
        .map(|at| (stated(&variants[at]), at));
    let shared = pools
        .stocks
        .iter()
        .filter(|pool| !pool.is_new)
        .map(|pool| (pool.stock.clone(), pool.first));
    let all = own.chain(shared).map(|(stock, at)| {
        (
            StatedStock {
                quantity: stock.quantity.filter(|_| options.set_stock),
                ..stock
            },
            at,
        )
    });
    let (stocks, indexes): (Vec<_>, Vec<_>) = all
        .filter(|(stock, _)| stock.quantity.is_some() || stock.backorders.is_some())
        .unzip();
    for (at, result) in indexes.into_iter().zip(target.later_stock(&stocks).await?) {
        match (result, &outcomes[at]) {
            (Err(error), _) => outcomes[at] = Some(Err(error)),
            (Ok(true), Some(Ok(Upserted::Unchanged))) => outcomes[at] = Some(Ok(Upserted::Updated)),
            (Ok(_), _) => {}
        }
    }
    Ok(())
}
