//! A plan as one row of a preview, however many variants the product has.

use std::collections::HashMap;

use serde::Serialize;
use stanchion_kernel::{Timestamp, Uuid};
use utoipa::ToSchema;

use super::{
    CatalogChange, ChangeKind, FieldDiff, OperationType, Planned, SkippedChange, Step, Task,
};
use crate::{Market, Markets, PriceRange, Product, RaisedPrice, VariantFields, Write};

/// Largest number of different fields, and of skips, in a row.
const MAX_LINES: usize = 20;

/// The effect of a bulk change or an undo on one product, or on a category that an undo concerns.
#[derive(Debug, Serialize, ToSchema)]
pub struct PreviewedProduct {
    /// Its id in `product_ids`.
    id: Uuid,
    /// Key of the category.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    category: Option<String>,
    /// Its name; empty for an unknown product.
    name: String,
    /// The kind of the change; missing if nothing changes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    kind: Option<ChangeKind>,
    /// Its prices now, in the operation's market; missing if nothing changes, or if it has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    before: Option<PreviewedPrices>,
    /// Its prices afterwards, or at the start of a scheduled sale; missing like `before`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    after: Option<PreviewedPrices>,
    /// For `start_sale`: the first price that would rise at once, in the shop or in any market.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    raised_price: Option<RaisedPrice>,
    /// The first 20 different fields that an update changes, or that an undo changes in the stock.
    fields: Vec<PreviewedField>,
    /// The first 20 skipped changes.
    skips: Vec<SkippedChange>,
}

/// The prices of all variants of a product.
#[derive(Debug, Serialize, ToSchema)]
struct PreviewedPrices {
    /// What a shopper pays.
    price: PriceRange,
    /// The prices without a sale.
    regular_price: PriceRange,
}

/// A changed field. If several variants have it, the values are those of the first.
#[derive(Debug, Serialize, ToSchema)]
struct PreviewedField {
    #[serde(flatten)]
    first: FieldDiff,
    /// Number of variants in which it changes; 1 for a field of the product.
    count: usize,
}

impl Planned {
    /// Sums up this plan of `task`.
    pub fn preview(&self, task: &Task, markets: &Markets, now: Timestamp) -> PreviewedProduct {
        let market = task.operation.find_market(markets).ok().flatten();
        let start = task.operation.starts_at.map_or(now, |start| start.max(now));
        let current_prices = |product: &Product| {
            let variants = product.variants.iter().map(|variant| &variant.fields);
            prices(variants, product.currency(), market, now)
        };
        let (before, after) = match &self.step {
            Some(Step::Write { current, write }) => {
                let currency = write.currency.as_deref();
                let currency = currency.unwrap_or_else(|| current.currency());
                let variants = variants_after(current, write);
                (
                    current_prices(current),
                    prices(variants, currency, market, start),
                )
            }
            Some(Step::Delete(product)) => (current_prices(product), None),
            Some(Step::Category(_)) | None => (None, None),
        };
        let change = self.change();
        PreviewedProduct {
            id: self.product_id,
            category: self.category.clone(),
            name: self.name.clone(),
            kind: change.as_ref().map(|change| change.subject.kind),
            before,
            after,
            raised_price: self.raised_price(task, markets, now),
            fields: change.map(summarize).unwrap_or_default(),
            skips: self.skips.iter().take(MAX_LINES).cloned().collect(),
        }
    }

    /// Returns the first price that rises `now`, if `task` starts a sale. That includes a price
    /// for which the product is skipped.
    pub fn raised_price(
        &self,
        task: &Task,
        markets: &Markets,
        now: Timestamp,
    ) -> Option<RaisedPrice> {
        match &self.step {
            Some(Step::Write { current, write })
                if task.operation.kind == OperationType::StartSale =>
            {
                write
                    .variants
                    .iter()
                    .find_map(|variant| variant.raised_price(markets, current.currency(), now))
            }
            _ => self.refused_price.clone(),
        }
    }
}

fn variants_after<'a>(
    current: &'a Product,
    write: &'a Write,
) -> impl Iterator<Item = &'a VariantFields> {
    let mut variants = HashMap::new();
    variants.extend(current.variants.iter().map(|old| (old.id, &old.fields)));
    for removed in &write.removed {
        variants.remove(&removed.id);
    }
    variants.extend(write.variants.iter().map(|new| (new.id, &new.fields)));
    variants.into_values()
}

/// Finds the prices at a time; `None` if no variant has one in the market.
fn prices<'a>(
    variants: impl Iterator<Item = &'a VariantFields>,
    shop_currency: &str,
    market: Option<&Market>,
    at: Timestamp,
) -> Option<PreviewedPrices> {
    let (paid, regular): (Vec<i64>, Vec<i64>) = variants
        .filter_map(|variant| variant.price_in(market, shop_currency, at))
        .map(|price| (price.amount(), price.regular_price))
        .unzip();
    let currency = market.map_or(shop_currency, |market| &market.fields.currency);
    let range = |amounts: &[i64]| {
        let min = *amounts.iter().min()?;
        let max = *amounts.iter().max()?;
        Some(PriceRange::new(min, max, currency))
    };
    Some(PreviewedPrices {
        price: range(&paid)?,
        regular_price: range(&regular)?,
    })
}

/// Lists the fields of an update, and those of the stock, which can change with a deletion or a
/// restore too.
fn summarize(change: CatalogChange) -> Vec<PreviewedField> {
    let mut diffs = change.stock;
    if change.subject.kind == ChangeKind::Updated {
        diffs.extend(change.fields);
    }
    group(diffs)
}

/// Keeps the first difference of each field. Added and removed variants stay apart, and so do a
/// product's field and its variants'.
fn group(diffs: Vec<FieldDiff>) -> Vec<PreviewedField> {
    let is_alike = |one: &FieldDiff, other: &FieldDiff| {
        one.field == other.field
            && one.sku.is_some() == other.sku.is_some()
            && one.after.is_null() == other.after.is_null()
    };
    let mut fields: Vec<PreviewedField> = Vec::new();
    for diff in diffs {
        if let Some(known) = fields
            .iter_mut()
            .find(|known| is_alike(&known.first, &diff))
        {
            known.count += 1;
        } else if fields.len() < MAX_LINES {
            fields.push(PreviewedField {
                first: diff,
                count: 1,
            });
        }
    }
    fields
}
