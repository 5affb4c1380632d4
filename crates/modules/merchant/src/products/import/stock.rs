//! Applies the quantities and backorder settings of a file, and the changes of products that reach
//! the stock.

use std::collections::HashMap;
use std::sync::Arc;

use stanchion_catalog::{CatalogError, VariantWrite, Write};
use stanchion_importer::{BACKORDER_LIMIT, StatedQuantity, StatedStock};
use stanchion_inventory::{IMPORT_REASON, Sales};
use stanchion_shop::ShopError;
use stanchion_stock::{
    COUNT_CHUNK, Configure, Count, Counted, DEFAULT_LOCATION, Refusal, StockError, StockRow,
};
use stanchion_store::Tx;

use super::preview::quantity_field;
use super::{Target, invalid, to_catalog};
use crate::WriteOff;
use crate::products::cleared_stock::ClearedStock;
use crate::products::retried;

impl Target {
    /// Counts the stock of existing variants, or foresees the results in a dry run.
    pub(super) async fn count(&self, counts: &[Count]) -> Result<Vec<Counted>, CatalogError> {
        let sales = Sales::new(self.products.shop.clone());
        let mut results = Vec::new();
        for counts in chunks_of_whole_skus(counts) {
            if self.dry_run {
                let counted = self.products.shop.stock().preview_counts(counts).await;
                let counted = counted.map_err(to_catalog)?;
                self.preview_quantities(counts, &counted).await?;
                results.extend(counted);
            } else {
                // Without a result, another client has just deleted or renamed the variant.
                let counted = sales.count_in_bulk(counts).await.map_err(to_catalog)?;
                results.extend(
                    counted
                        .into_iter()
                        .map(|result| result.unwrap_or(Counted::Locked)),
                );
            }
        }
        Ok(results)
    }

    /// Refuses a change of an existing variant's stock unless the caller has the scope for it.
    fn check_stock_scope(&self, pointer: &str) -> Result<(), CatalogError> {
        if self.can_write_stock {
            return Ok(());
        }
        let message =
            "would change the stock of an existing product, which requires the scope `stock:write`";
        Err(invalid(pointer, message.to_owned()))
    }

    /// Returns the count of an existing variant, if it applies to a shelf with these units.
    fn applicable_count(&self, stock: &StatedStock, on_hand: i64) -> Option<Count> {
        let count = new_count(stock).filter(|_| self.set_stock)?;
        let is_current = count.expected.is_none_or(|expected| expected == on_hand);
        is_current.then_some(count)
    }

    /// Lists the SKUs whose quantity a write sets to 0. A dry run also adds that to its changes.
    pub(super) async fn foresee_cleared_skus(
        &self,
        write: &Write,
        stocks: &[&StatedStock],
    ) -> Result<Vec<String>, CatalogError> {
        let foreseen = self.products.foresee_cleared_stock(write).await;
        let mut skus = Vec::new();
        for ClearedStock { sku, mut shelves } in foreseen.map_err(to_catalog)? {
            if let Some(stock) = stocks.iter().find(|stock| stock.sku == sku) {
                shelves.retain(|(location, units)| {
                    location != DEFAULT_LOCATION || self.applicable_count(stock, *units).is_none()
                });
            }
            // The numbers would reveal the stock to a caller who may only edit the catalog.
            if self.dry_run && self.can_write_stock {
                for (location, units) in &shelves {
                    self.preview
                        .add_units(&sku, &quantity_field(location), *units, 0);
                }
            }
            if !shelves.is_empty() {
                skus.push(sku);
            }
        }
        Ok(skus)
    }

    /// Writes one product together with its effects on the stock. A dry run only checks that the
    /// stock allows them.
    pub(super) async fn store_with_stock(
        &self,
        writes: Arc<[Write]>,
        stocks: &[&StatedStock],
    ) -> Result<bool, CatalogError> {
        let write = &writes[0];
        let rows = self.affected_rows(write).await?;
        let stocks: HashMap<_, _> = stocks.iter().map(|stock| (&stock.sku, *stock)).collect();
        let mut counts = Vec::new();
        let mut divisions = Vec::new();
        let mut limits = Vec::new();
        for variant in &write.variants {
            let Some(&stock) = stocks.get(&variant.fields.sku) else {
                continue;
            };
            if variant.before.is_none() {
                counts.extend(new_count(stock));
                limits.extend(
                    new_limit(stock, None).filter(|_| variant.fields.components.is_empty()),
                );
            } else if let Some(count) = divided_count(variant, stock, &rows) {
                self.check_stock_scope("/options")?;
                counts.push(Count {
                    sku: variant.fields.sku.clone(),
                    ..count.clone()
                });
                divisions.push(count);
            } else if variant.starts_tracking() {
                // The start of tracking can clear the quantity that this count expects.
                let row = rows.get(variant.former_sku().unwrap_or(&stock.sku));
                let on_hand = row.map_or(0, |row| row.on_hand_at(DEFAULT_LOCATION));
                let count = self.applicable_count(stock, on_hand);
                counts.extend(count.filter(|count| count.expected.is_some()));
            }
        }
        if self.dry_run {
            self.products.check_keeps_limits(None, write).await?;
            foresee_refusal(write, &rows).map_err(to_catalog)?;
            let counted = self.count(&divisions).await?;
            return counted.into_iter().try_for_each(applied).map(|()| true);
        }
        let stored = self
            .products
            .store(Arc::clone(&writes), &counts, WriteOff::Forbidden);
        if stored.await.map_err(to_catalog)?.is_none() {
            return Ok(false);
        }
        // Unlike a quantity, a limit need not commit with its variant, because the next import sets
        // a missing one.
        for limit in &limits {
            self.configure(limit).await?;
        }
        Ok(true)
    }

    async fn configure(&self, limit: &Configure) -> Result<(), CatalogError> {
        let shop = &self.products.shop;
        let attempt = || async {
            shop.check_writable()?;
            let mut tx = shop.begin_with_reads().await?;
            let locked = shop
                .catalog()
                .lock_skus(&mut tx, &[&limit.sku], true)
                .await?;
            if locked.is_empty() {
                return Err(ShopError::UnknownSkus(vec![limit.sku.clone()]));
            }
            shop.configure(&mut tx, vec![limit.clone()]).await?;
            Ok(tx.commit().await?)
        };
        let configured = shop.retry_while_busy(|| retried(attempt)).await;
        configured.map_err(to_catalog)
    }

    /// Reads the stock of the changed and removed variants, by the SKUs that they have before the
    /// write.
    async fn affected_rows(
        &self,
        write: &Write,
    ) -> Result<HashMap<String, StockRow>, CatalogError> {
        let mut skus: Vec<_> = write
            .removed
            .iter()
            .map(|old| old.fields.sku.clone())
            .collect();
        for variant in &write.variants {
            skus.push(
                variant
                    .former_sku()
                    .unwrap_or(&variant.fields.sku)
                    .to_owned(),
            );
        }
        let rows = self.products.shop.stock().rows(skus).await?.into_iter();
        Ok(rows.map(|row| (row.sku.clone(), row)).collect())
    }

    pub(super) async fn set_first_stock(
        &self,
        tx: &mut Tx,
        stocks: &[&StatedStock],
    ) -> Result<(), CatalogError> {
        let shop = &self.products.shop;
        let limits: Vec<_> = stocks
            .iter()
            .filter_map(|stock| new_limit(stock, None))
            .collect();
        if !limits.is_empty() {
            shop.configure(tx, limits).await.map_err(to_catalog)?;
        }
        let counts: Vec<_> = stocks.iter().filter_map(|stock| new_count(stock)).collect();
        let counted = shop.count(tx, &counts, IMPORT_REASON).await;
        counted
            .map_err(to_catalog)?
            .into_iter()
            .try_for_each(applied)
    }

    pub(super) async fn set_later_stock(
        &self,
        stocks: &[StatedStock],
    ) -> Result<Vec<Result<bool, CatalogError>>, CatalogError> {
        let rows = self
            .products
            .shop
            .stock()
            .rows(stocks.iter().map(|stock| stock.sku.clone()).collect())
            .await?;
        let rows: HashMap<_, _> = rows.iter().map(|row| (&row.sku, row)).collect();
        let mut results = Vec::new();
        for stock in stocks {
            let row = rows.get(&stock.sku).copied();
            // The components of a bundle have limits of their own.
            let limit =
                new_limit(stock, row).filter(|_| row.is_none_or(|row| row.components.is_empty()));
            results.push(match limit {
                Some(_) if !self.can_write_stock => {
                    self.check_stock_scope("/backorder_limit").map(|()| false)
                }
                Some(limit) if !self.dry_run => match self.configure(&limit).await {
                    Err(error) if error.stops_all_writes() => return Err(error),
                    result => result.map(|()| true),
                },
                limit => Ok(limit.is_some()),
            });
        }
        let counts = stocks
            .iter()
            .zip(&mut results)
            .filter_map(|(stock, result)| Some((new_count(stock)?, result)));
        let (mut counts, slots): (Vec<_>, Vec<_>) = counts.unzip();
        let is_reached =
            |count: &Count| count.on_hand == rows.get(&count.sku).map_or(0, |row| row.on_hand);
        for count in &mut counts {
            // A delivery may have led to the sheet's quantity already. Unless that is recorded, the
            // sheet could apply later.
            if count.unless_counted_since.is_some() && is_reached(count) {
                count.expected = Some(count.on_hand);
            }
        }
        for ((counted, count), slot) in self
            .count(&counts)
            .await?
            .into_iter()
            .zip(&counts)
            .zip(slots)
        {
            let result = match counted {
                Counted::Changed(_) => {
                    if let Ok(is_changed) = slot {
                        *is_changed = true;
                    }
                    Ok(())
                }
                // The same sheet was imported before.
                Counted::Conflict(row) if row.on_hand == count.on_hand => Ok(()),
                Counted::Refused(Refusal::CountedSince) if is_reached(count) => Ok(()),
                Counted::Refused(Refusal::CountedSince) => {
                    let message = "is not applied, because the stock has been counted or imported since the export: export it again";
                    Err(invalid("/quantity", message.to_owned()))
                }
                Counted::Conflict(StockRow { on_hand, .. }) => {
                    Err(changed_since_export(on_hand, "export it again"))
                }
                other => applied(other),
            };
            if let Err(error) = result {
                *slot = Err(error);
            }
        }
        Ok(results)
    }
}

/// Divides counts into transactions. One SKU's locations stay together, or an undo would take some
/// of them for a later count.
fn chunks_of_whole_skus(mut counts: &[Count]) -> Vec<&[Count]> {
    let mut chunks = Vec::new();
    while counts.len() > COUNT_CHUNK {
        let end = (1..=COUNT_CHUNK).rfind(|at| counts[at - 1].sku != counts[*at].sku);
        let (chunk, rest) = counts.split_at(end.unwrap_or(COUNT_CHUNK));
        chunks.push(chunk);
        counts = rest;
    }
    chunks.extend((!counts.is_empty()).then_some(counts));
    chunks
}

/// Returns the count for the previous SKU of a renamed variant whose new option divides its units
/// among several. It keeps only its part.
fn divided_count(
    variant: &VariantWrite,
    stock: &StatedStock,
    rows: &HashMap<String, StockRow>,
) -> Option<Count> {
    let row = rows.get(variant.former_sku()?)?;
    let StatedQuantity::Available(units) = stock.quantity? else {
        return None;
    };
    let has_new_option = variant.fields.options.len() > variant.before.as_ref()?.options.len();
    (has_new_option && units.max(0) < row.available()).then(|| Count {
        sku: row.sku.clone(),
        on_hand: units.max(0),
        expected: Some(row.on_hand),
        excludes_confirmed: true,
        ..Count::default()
    })
}

/// Fails as the stock would if a write took a SKU from a cart, wrote off units, or made a bundle of
/// something that cannot be one.
fn foresee_refusal(write: &Write, rows: &HashMap<String, StockRow>) -> Result<(), ShopError> {
    let check_released = |sku: &str| match rows.get(sku) {
        Some(row) if row.held() > 0 => Err(StockError::Reserved {
            current: row.clone(),
            until: None,
        }),
        _ => Ok(()),
    };
    for variant in &write.removed {
        let sku = &variant.fields.sku;
        check_released(sku)?;
        if rows.get(sku).is_some_and(StockRow::has_units) {
            return Err(ShopError::WriteOffForbidden(sku.clone()));
        }
    }
    for variant in &write.variants {
        variant.former_sku().map_or(Ok(()), check_released)?;
        let becomes_bundle = variant.changes_components() && !variant.fields.components.is_empty();
        let sku = variant.former_sku().unwrap_or(&variant.fields.sku);
        let refusal = match rows.get(sku).filter(|_| becomes_bundle).cloned() {
            Some(current) if current.bundle_count > 0 => Refusal::IsComponent {
                sku: current.sku,
                bundles: current.bundle_count,
            },
            Some(current) if current.has_units() => Refusal::HasUnits { current },
            _ => continue,
        };
        return Err(StockError::Refused(refusal).into());
    }
    Ok(())
}

/// Returns the change of a backorder limit that a file asks for. A limit that the merchant has
/// chosen stays, even if it is 0, and so does a preorder allotment.
fn new_limit(stock: &StatedStock, row: Option<&StockRow>) -> Option<Configure> {
    if row.is_some_and(|row| row.preorder) {
        return None;
    }
    let current_limit = row.and_then(|row| row.has_backorder_limit.then_some(row.backorder_limit));
    let backorder_limit = match (stock.backorders?, current_limit) {
        (true, None) => Some(BACKORDER_LIMIT),
        (false, Some(BACKORDER_LIMIT)) => None,
        _ => return None,
    };
    Some(Configure {
        sku: stock.sku.clone(),
        backorder_limit,
        resets_backorder_limit: backorder_limit.is_none(),
        ..Configure::default()
    })
}

fn new_count(stock: &StatedStock) -> Option<Count> {
    let sku = stock.sku.clone();
    Some(match stock.quantity? {
        StatedQuantity::Available(units) => Count {
            sku,
            on_hand: units.max(0),
            excludes_confirmed: true,
            unshipped: Some((-units).max(0)),
            only_if_different: true,
            ..Count::default()
        },
        StatedQuantity::OnHand {
            units,
            exported,
            exported_at,
        } => Count {
            sku,
            on_hand: units.max(0),
            expected: exported,
            unless_counted_since: exported_at,
            only_if_different: true,
            ..Count::default()
        },
    })
}

/// Returns the error of a row whose exported quantity is out of date.
pub(super) fn changed_since_export(on_hand: i64, next_step: &str) -> CatalogError {
    let message = format!(
        "is not applied, because the stock has changed since the export and is now {on_hand}: {next_step}"
    );
    invalid("/quantity", message)
}

/// Turns the refusal of a count into the error of its row.
pub(in crate::products) fn applied(counted: Counted) -> Result<(), CatalogError> {
    let reason = match counted {
        Counted::Changed(_) | Counted::Unchanged(_) => return Ok(()),
        Counted::Refused(refusal) => refusal.to_string(),
        Counted::Invalid(invalid) => invalid.to_string(),
        Counted::Conflict(_) | Counted::Superseded | Counted::Locked => {
            "another client is changing the stock".to_owned()
        }
    };
    Err(invalid(
        "/quantity",
        format!("is not applied, because {reason}"),
    ))
}
