//! Finds the products and variants that a complete file lacks, and withdraws them.
//!
//! Absence proves a deletion only if the whole file was understood. A rejected row may be the very
//! product that seems to be missing, so any doubt stops the comparison.

use std::collections::HashSet;
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde::Serialize;
use stanchion_catalog::{CatalogError, Product, Status, Write};
use stanchion_kernel::Uuid;
use utoipa::ToSchema;

use super::batch::Item;
use super::bundles::Pass;
use super::{ImportFailure, ImportSummary, Run, job};
use crate::plan::{Context, Draft, Keys, Plan, Row, Stored};
use crate::shop_file::{Report, mark_withdrawn};

/// Largest number of products and variants that a report names.
const MAX_ITEMS: usize = 1_000;

const ONLY_A_LIST: &str = "nothing was withdrawn, because a list of prices or quantities does not show what the shop sells: import an export with names and prices";
const INTERRUPTED: &str = "the comparison was interrupted, so the list may be incomplete and some of it may still be on sale: repeat the import";

/// What the catalog has and a complete file lacks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = ImportMissing)]
pub struct Missing {
    /// Number of active products without a row.
    pub products: u64,
    /// Number of enabled variants without a row, in products that the file has.
    pub variants: u64,
    /// The first 1,000 of both.
    pub items: Vec<MissingItem>,
    /// Whether the products were archived and the variants disabled, or would be without the dry
    /// run.
    pub withdrawn: bool,
    /// Reason why the comparison was skipped, or why a product could not be withdrawn.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
}

/// A product or a variant that a complete file lacks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = ImportMissingItem)]
pub struct MissingItem {
    /// The product's slug.
    pub slug: String,
    /// The variant's SKU, unless the whole product is missing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sku: Option<String>,
}

impl Missing {
    fn add(&mut self, product: &Product, sku: Option<&String>) {
        match sku {
            Some(_) => self.variants += 1,
            None => self.products += 1,
        }
        if self.items.len() < MAX_ITEMS {
            self.items.push(MissingItem {
                slug: product.fields.slug.clone(),
                sku: sku.cloned(),
            });
        }
    }
}

/// The products and variants that a file has. They are kept by id, because a row can change its
/// SKU.
pub(super) struct Listed {
    ids: Mutex<HashSet<Uuid>>,
    /// An id from the start of the import. The file cannot know about anything that was created
    /// later.
    start: Uuid,
}

impl Listed {
    pub(super) fn new(start: Uuid) -> Self {
        let ids = Mutex::default();
        Self { ids, start }
    }

    /// Records the rows of a product. A row without a variant stands for all of them.
    pub(super) fn add(&self, current: Option<&Product>, write: Option<&Write>, rows: &[Row]) {
        let skus: HashSet<_> = rows.iter().map(|row| row.sku.as_ref()).collect();
        let has_row = |sku: &String| skus.contains(&Some(sku)) || skus.contains(&None);
        let mut ids = self.ids();
        if let Some(product) = current {
            let variants = product
                .variants
                .iter()
                .filter(|old| has_row(&old.fields.sku));
            ids.extend(variants.map(|old| old.id).chain([product.id]));
        }
        if let Some(write) = write {
            let variants = write.variants.iter().filter(|new| has_row(&new.fields.sku));
            ids.extend(variants.map(|new| new.id).chain([write.id]));
        }
    }

    /// Records a product with all its variants.
    pub(super) fn add_whole(&self, product: &Product) {
        let variants = product.variants.iter().map(|variant| variant.id);
        self.ids().extend(variants.chain([product.id]));
    }

    fn ids(&self) -> MutexGuard<'_, HashSet<Uuid>> {
        self.ids.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn lacks(&self, id: Uuid) -> bool {
        id < self.start && !self.ids().contains(&id)
    }

    /// Adds what the file lacks of a product to `missing`, and returns the draft that withdraws it.
    fn compare(&self, product: &Product, missing: &mut Missing) -> Option<Withdrawal> {
        if self.lacks(product.id) {
            if product.fields.status != Status::Active {
                return None;
            }
            missing.add(product, None);
            return Some(Withdrawal {
                product: product.id,
                variants: None,
            });
        }
        let mut variants = HashSet::new();
        for variant in &product.variants {
            if variant.fields.enabled && self.lacks(variant.id) {
                missing.add(product, Some(&variant.fields.sku));
                variants.insert(variant.id);
            }
        }
        (!variants.is_empty()).then_some(Withdrawal {
            product: product.id,
            variants: Some(variants),
        })
    }
}

/// Explains why a file that was read to its end may still not be complete.
fn doubt(summary: &ImportSummary, file: &Report) -> Option<&'static str> {
    let has_warning = |kind| file.warnings.iter().any(|warning| warning.kind == kind);
    if summary.failed > 0 {
        Some("some rows were rejected: correct them")
    } else if summary.lines == 0 || has_warning("empty_file") {
        Some("a file has no rows: export it again")
    } else if has_warning("short_row") {
        Some("a file seems to be cut off: export it again")
    } else if has_warning("joined_rows") {
        Some("a cell seems to contain further rows: remove its stray quotes")
    } else if has_warning("missing_parent") {
        Some("some variants lack their product's row: import all parts of the export together")
    } else {
        None
    }
}

/// Compares the catalog with a CSV file that was imported to its end. Returns `None` unless the
/// user has declared it complete.
///
/// # Errors
/// [`CatalogError::ActionUndone`]. The result reports any other failure.
pub(super) async fn find(
    run: &Run,
    summary: &ImportSummary,
    file: Option<&Report>,
) -> Result<Option<Missing>, ImportFailure> {
    let Some((listed, file)) = run.listed.as_ref().zip(file) else {
        return Ok(None);
    };
    let mut missing = Missing::default();
    if let Some(doubt) = doubt(summary, file) {
        missing.failure = Some(format!("nothing was listed or withdrawn, because {doubt}"));
        return Ok(Some(missing));
    }
    missing.withdrawn = run.options.withdraw && run.input.has_products;
    if run.options.withdraw && !missing.withdrawn {
        missing.failure = Some(ONLY_A_LIST.to_owned());
    }
    match compare_all(run, listed, &mut missing).await {
        Ok(()) => {}
        Err(error @ ImportFailure::Catalog(CatalogError::ActionUndone)) => return Err(error),
        // Earlier pages stay withdrawn, and no later import would name them.
        Err(error) => {
            tracing::warn!(%error, "cannot finish comparing the catalog with a complete file");
            missing.failure = Some(INTERRUPTED.to_owned());
        }
    }
    Ok(Some(missing))
}

async fn compare_all(
    run: &Run,
    listed: &Listed,
    missing: &mut Missing,
) -> Result<(), ImportFailure> {
    let mut after = None;
    loop {
        let page = run.importer.catalog.scan(after, &[]).await?;
        let drafts = page
            .products
            .iter()
            .filter_map(|product| listed.compare(product, missing));
        let items: Vec<_> = drafts.map(|draft| Item::new(run, draft, None)).collect();
        if missing.withdrawn && !run.options.dry_run {
            let outcome = job::write(run, items, Pass::Last).await;
            outcome.failure.map_or(Ok(()), Err)?;
            if let Some(bad) = outcome.rejected.first() {
                missing.failure = Some(format!("not every product was withdrawn: {}", bad.reason));
            }
        }
        after = page.next;
        if after.is_none() {
            return Ok(());
        }
    }
}

/// Takes a product off sale.
struct Withdrawal {
    product: Uuid,
    /// The variants to disable; `None` archives the whole product.
    variants: Option<HashSet<Uuid>>,
}

impl Draft for Withdrawal {
    fn keys(&self) -> Keys {
        Keys {
            ids: vec![self.product],
            ..Keys::default()
        }
    }

    fn rows(&self) -> usize {
        self.variants.as_ref().map_or(1, HashSet::len)
    }

    fn bytes(&self) -> usize {
        self.rows() * size_of::<Uuid>()
    }

    fn plan(&self, stored: &Stored, _: &Context) -> Plan {
        let Some(mut input) = stored.with_id(self.product).map(Product::to_input) else {
            return Plan::default();
        };
        if let Some(ids) = &self.variants {
            for (at, variant) in input.variants.iter_mut().enumerate() {
                if variant.fields.enabled && variant.id.is_some_and(|id| ids.contains(&id)) {
                    variant.pointer = Some(format!("/variants/{at}"));
                    variant.fields.enabled = false;
                    mark_withdrawn(&mut variant.fields.origin);
                }
            }
        } else if input.fields.status == Status::Active {
            input.fields.status = Status::Archived;
            mark_withdrawn(&mut input.fields.origin);
        }
        Plan {
            product: Some(self.product),
            input: Some(input),
            rows: vec![Row { line: 0, sku: None }],
            ..Plan::default()
        }
    }
}
