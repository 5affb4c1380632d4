//! The preview of a bulk change or an undo. It makes the same plans as the run, and writes nothing.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Serialize;
use stanchion_catalog::Markets;
use stanchion_catalog::history::{
    CatalogChange, MAX_SELECTED, Planned, PreviewedProduct, Selection, SkippedChange, Step, Task,
};
use stanchion_importer::shop_file::Warning;
use stanchion_importer::{kept_sales, surprising_prices};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_shop::ShopError;
use utoipa::ToSchema;

use crate::Products;

/// Largest number of fields, and of skips, that a preview shows.
const SAMPLE_SIZE: usize = 100;
/// Largest number of products that a preview sums up one by one.
const MAX_PRODUCTS: usize = 50;

/// The effects that a bulk change or an undo would have now.
#[derive(Default, Serialize, ToSchema)]
pub(crate) struct ActionPreview {
    /// Time of the preview. Send it as `unchanged_since`.
    #[schema(value_type = String, format = DateTime)]
    previewed_at: Timestamp,
    /// Number of products.
    total: i64,
    /// Number of products that the other fields cover. It is below `total` if the preview has run
    /// out of time.
    checked: i64,
    /// Number of products that would change.
    changed: i64,
    /// Number of variants that would be changed, added or removed.
    changed_variants: usize,
    /// Number of products that would be skipped, as a whole or in some fields.
    skipped: i64,
    /// Number of variants that a sale will miss, by the key of each market that has any. For
    /// `start_sale`, they are for sale there but will not get this sale, for example because they
    /// have their own price. For `end_sale`, they keep another sale there.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    missed_by_market: BTreeMap<String, usize>,
    /// The first 50 products by id, each with its old and new prices. To see the others, preview 50
    /// `product_ids` at a time.
    products: Vec<PreviewedProduct>,
    /// For an undo, the ids of the first 25,000 checked products and categories. Send some of them
    /// back to leave out the others.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    product_ids: Vec<Uuid>,
    /// For `start_sale`, the ids of all checked products for which shoppers would pay more at once,
    /// in the shop or in any market. It includes those that are skipped without `force`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    raised_product_ids: Vec<Uuid>,
    /// The first changes, with at most 100 fields in all.
    changes: Vec<CatalogChange>,
    /// The first 100 skipped changes.
    skips: Vec<SkippedChange>,
    /// Changes that are valid, but often a mistake.
    warnings: Vec<ActionWarning>,
}

/// All warnings of one kind.
#[derive(Serialize, ToSchema)]
struct ActionWarning {
    /// `zero_price`, `removed_sale`, `raised_price` for a sale that makes shoppers pay more at
    /// once, or `price_jump` for a price that more than doubles or falls by more than half. An undo
    /// has two other kinds. A `kept_sale` is newer than the price that is undone, or less than half
    /// of the restored one. `cleared_stock` is for a quantity that becomes 0, because tracking is
    /// turned on after units were shipped without it.
    kind: String,
    /// Explanation, as a sentence.
    message: String,
    /// Number of variants.
    count: u64,
    /// One of them.
    example: String,
}

impl Products {
    /// Plans the selected products, and stops with the batch that exceeds `max_time`.
    pub(crate) async fn preview_action(
        &self,
        selection: &Selection,
        max_time: Duration,
    ) -> Result<ActionPreview, ShopError> {
        let clock = &self.shop.host().clock;
        let deadline = clock.monotonic() + max_time;
        let mut preview = ActionPreview {
            previewed_at: self.shop.catalog().database_time().await?,
            total: selection.total,
            ..ActionPreview::default()
        };
        let markets = self.shop.catalog().markets().await?;
        let mut last = None;
        loop {
            let ids = self.shop.catalog().selected_after(selection, last).await?;
            if ids.is_empty() || clock.monotonic() > deadline {
                return Ok(preview);
            }
            for planned in self.plan_batch(&selection.task, &ids, None).await? {
                last = Some(planned.product_id);
                if let Some(Step::Write { current, write }) = &planned.step {
                    let warnings = if selection.task.is_undo() {
                        let is_later =
                            |id, market: Option<&str>| planned.has_later_sale(id, market);
                        kept_sales(current, write, &markets, preview.previewed_at, is_later)
                    } else {
                        surprising_prices(current, write, &markets, preview.previewed_at)
                    };
                    for warning in warnings {
                        preview.warn(warning);
                    }
                    for cleared in self.foresee_cleared_stock(write).await? {
                        preview.warn(Warning::new("cleared_stock", 0, &cleared.sku));
                    }
                }
                preview.list(&planned, &selection.task, &markets);
                preview.add(planned);
            }
        }
    }
}

impl ActionPreview {
    fn list(&mut self, planned: &Planned, task: &Task, markets: &Markets) {
        if self.products.len() < MAX_PRODUCTS {
            let product = planned.preview(task, markets, self.previewed_at);
            self.products.push(product);
        }
        if planned
            .raised_price(task, markets, self.previewed_at)
            .is_some()
        {
            self.raised_product_ids.push(planned.product_id);
        }
        if task.is_undo() && self.product_ids.len() < MAX_SELECTED {
            self.product_ids.push(planned.product_id);
        }
    }

    fn add(&mut self, planned: Planned) {
        self.checked += 1;
        self.changed += i64::from(planned.has_effect());
        self.skipped += i64::from(!planned.skips.is_empty());
        match &planned.step {
            Some(Step::Write { write, .. }) => {
                self.changed_variants += write.variants.len() + write.removed.len();
            }
            Some(Step::Delete(product)) => self.changed_variants += product.variants.len(),
            Some(Step::Category(_)) | None => {}
        }
        let shown: usize = self
            .changes
            .iter()
            .map(|change| (change.fields.len() + change.stock.len()).max(1))
            .sum();
        if shown < SAMPLE_SIZE
            && let Some(mut change) = planned.change()
        {
            change.fields.truncate(SAMPLE_SIZE - shown);
            change
                .stock
                .truncate(SAMPLE_SIZE - shown - change.fields.len());
            self.changes.push(change);
        }
        for (market, missed) in planned.missed_by_market {
            *self.missed_by_market.entry(market).or_default() += missed;
        }
        self.skips.extend(planned.skips);
        self.skips.truncate(SAMPLE_SIZE);
    }

    fn warn(&mut self, new: Warning) {
        match self
            .warnings
            .iter_mut()
            .find(|known| known.kind == new.kind)
        {
            Some(known) => known.count += new.count,
            None => self.warnings.push(ActionWarning {
                kind: new.kind,
                message: new.message,
                count: new.count,
                example: new.example,
            }),
        }
    }
}
