//! Reads and writes the rows of our own CSV. They wait in batches as lines of JSON.

use std::collections::{HashMap, HashSet};
use std::io::{Read, Seek};
use std::sync::{Arc, Mutex, PoisonError};

use tokio::sync::mpsc;

use super::batch::Batch;
use super::currency::ImportCurrency;
use super::line::SkuLine;
use super::lines::MAX_LINE;
use super::seen::SeenSkus;
use super::variants::{FirstCounts, ImportTarget, StatedQuantity, StatedStock};
use super::writer::Written;
use super::{BadLine, ImportOptions, Parsed, Reason};
use crate::backend::{Edit, Upserted};
use crate::model::reject;
use crate::shop_file::{Report, RowContext, Sheet, SheetRow, Warnings};
use crate::upsert::Mode;
use crate::{Catalog, CatalogError, Product, check_sku};

/// Reads rows until the file ends or the channel is closed. Returns the report of a complete file.
pub(super) fn parse(
    mut sheet: Sheet<impl Read + Seek>,
    (target, seen): (&dyn ImportTarget, &SeenSkus),
    out: &mpsc::Sender<Parsed>,
) -> Option<Report> {
    let send = |parsed| out.blocking_send(parsed).ok();
    let mut batch = Batch::default();
    loop {
        let row = match target.check().and_then(|()| Ok(sheet.next_row()?)) {
            Ok(Some(row)) => row,
            Ok(None) => return send(Parsed::Batch(batch)).map(|()| sheet.report()),
            Err(error) => return send(Parsed::Failed(error)).and(None),
        };
        match row.and_then(|(line, row)| {
            to_line(line, &row, seen).map_err(|reason| BadLine { line, reason })
        }) {
            Ok(line) => batch.add(line, false),
            Err(bad) => send(Parsed::Bad(bad))?,
        }
        if batch.is_full() {
            send(Parsed::Batch(std::mem::take(&mut batch)))?;
        }
    }
}

/// A row without a SKU has its id in place of it.
fn to_line(number: u64, row: &SheetRow, seen: &SeenSkus) -> Result<SkuLine, Reason> {
    let sku = row
        .sku()
        .or(row.id()?.map(|id| id.to_string()))
        .unwrap_or_default();
    check_sku(&sku).map_err(Reason::Invalid)?;
    let text = serde_json::to_string(row).unwrap_or_default();
    if text.len() > MAX_LINE {
        return Err(Reason::TooLong);
    }
    if !seen.add(&sku, number)? {
        seen.replace(&sku, number)?;
    }
    Ok(SkuLine { number, sku, text })
}

pub(super) async fn write(
    catalog: Catalog,
    target: Arc<dyn ImportTarget>,
    lines: Vec<SkuLine>,
    options: ImportOptions,
    currency: ImportCurrency,
) -> Written {
    let mut written = Written::new(Vec::new(), Warnings::default(), Ok(()));
    let result = async {
        let rows = find_skus(&catalog, lines, &mut written).await?;
        write_rows(&catalog, &*target, &rows, &options, &currency, &mut written).await
    };
    written.result = result.await;
    written
}

/// Parses the lines, and looks up the SKU of each row that has only an id.
async fn find_skus(
    catalog: &Catalog,
    lines: Vec<SkuLine>,
    written: &mut Written,
) -> Result<Vec<(SkuLine, SheetRow)>, CatalogError> {
    let parse = |line: SkuLine| serde_json::from_str(&line.text).map(|row: SheetRow| (line, row));
    let rows = lines.into_iter().map(parse).collect::<Result<Vec<_>, _>>();
    let mut rows = rows.map_err(|error| crate::error::corrupt(&error))?;
    let ids: Vec<_> = rows
        .iter()
        .filter(|entry| entry.1.sku().is_none())
        .filter_map(|entry| entry.1.id().ok()?)
        .collect();
    let mut skus = HashMap::new();
    for ids in ids.chunks(50) {
        skus.extend(
            catalog
                .backend()
                .products(ids)
                .await?
                .into_iter()
                .map(|product| (product.id.to_string(), product.sku)),
        );
    }
    let mut taken: HashSet<String> = rows.iter().filter_map(|entry| entry.1.sku()).collect();
    rows.retain_mut(|(line, row)| {
        let message = match skus.remove(&line.sku) {
            _ if row.sku().is_some() => return true,
            Some(sku) if taken.insert(sku.clone()) => {
                line.sku = sku;
                return true;
            }
            Some(_) => "belongs to the product of another row",
            None => "is not the id of a product",
        };
        let mut errors = Vec::new();
        reject(&mut errors, "/id", message);
        written
            .outcomes
            .push(Err(line.bad(Reason::Invalid(errors))));
        false
    });
    Ok(rows)
}

async fn write_rows(
    catalog: &Catalog,
    target: &dyn ImportTarget,
    rows: &[(SkuLine, SheetRow)],
    options: &ImportOptions,
    currency: &ImportCurrency,
    written: &mut Written,
) -> Result<(), CatalogError> {
    let stated = |(line, row): &(SkuLine, SheetRow), is_new| {
        Some(StatedStock {
            sku: line.sku.clone(),
            quantity: Some(row.quantity(is_new).ok()??),
            backorders: None,
        })
    };
    let first: Vec<_> = rows.iter().filter_map(|row| stated(row, true)).collect();
    let by_sku = first
        .iter()
        .map(|stock| (stock.sku.as_str(), stock))
        .collect();
    let counts = FirstCounts { target, by_sku };
    let mode = match (options.dry_run, counts.by_sku.is_empty()) {
        (true, _) => Mode::DryRun(Some(target.preview())),
        (false, true) => Mode::Write(None),
        (false, false) => Mode::Write(Some(&counts)),
    };
    let skus: Vec<_> = rows.iter().map(|(line, _)| line.sku.as_str()).collect();
    let price_warnings = Mutex::new(vec![None; rows.len()]);
    let edit = |at: usize, current: Option<&Product>| {
        let context = RowContext {
            currency: currency.get(),
            set_stock: options.set_stock,
            now: catalog.clock.now(),
        };
        let row = rows[at].1.patch(skus[at], current, context)?;
        price_warnings
            .lock()
            .unwrap_or_else(PoisonError::into_inner)[at] = row.warning;
        currency.apply(Edit::Patch(row.patch), current)
    };
    let mut edited = catalog.edit_by_sku(&skus, edit, mode).await;
    let price_warnings = price_warnings
        .into_inner()
        .unwrap_or_else(PoisonError::into_inner);
    for (at, warning) in price_warnings.into_iter().enumerate() {
        if let (Some(kind), Some(Ok(_))) = (warning, &edited.outcomes[at]) {
            edited.surprises[at].push((kind, skus[at].to_owned()));
        }
    }
    let stocks: Vec<_> = rows
        .iter()
        .zip(&edited.outcomes)
        .map(|(row, outcome)| stated(row, matches!(outcome, Some(Ok(Upserted::Created)))))
        .collect();
    let existed =
        |at: &usize| matches!(edited.outcomes[*at], Some(Ok(how)) if how != Upserted::Created);
    let later =
        (0..rows.len()).filter(|at| options.set_stock && edited.result.is_ok() && existed(at));
    let (indexes, later): (Vec<_>, Vec<_>) = later
        .filter_map(|at| Some((at, stocks[at].clone()?)))
        .unzip();
    let mut is_set = false;
    if !later.is_empty() {
        let stored = target.later_stock(&later).await.map(|results| {
            for (at, result) in indexes.into_iter().zip(results) {
                match result {
                    Ok(false) => {}
                    changed => edited.outcomes[at] = Some(changed.map(|_| Upserted::Updated)),
                }
            }
        });
        is_set = stored.is_ok();
        edited.result = stored;
    }
    let results = edited.outcomes.into_iter().zip(edited.surprises);
    for (((line, _), stock), (outcome, found)) in rows.iter().zip(&stocks).zip(results) {
        let Some(outcome) = outcome else { continue };
        let is_applied = matches!(outcome, Ok(how) if is_set || how == Upserted::Created);
        written.counts_applied += u64::from(stock.is_some() && is_applied);
        written.counts_skipped += u64::from(stock.is_some() && !is_applied);
        let quantity = stock.as_ref().and_then(|stock| stock.quantity);
        if is_applied && matches!(quantity, Some(StatedQuantity::OnHand { units: ..0, .. })) {
            written
                .warnings
                .add_line(line.number, "negative_quantity", &line.sku);
        }
        written.warnings.add_all(line.number, found);
        written
            .outcomes
            .push(outcome.map_err(|error| line.bad(error.into())));
    }
    edited.result
}
