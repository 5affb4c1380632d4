//! Import of Shopify's inventory export.
//!
//! The file is a snapshot, and merchants import it more than once, before and after their product file. Three rules keep that harmless:
//!
//! * A location gets a quantity only if it never had units of the SKU, so an old file cannot undo sales.
//! * Units at `default`, which may have come from the product file, must be identified as one of the file's locations, or they would be
//!   counted twice.
//! * Two snapshots are mixed only if they agree. If the store got 9 mugs, and a later file has 5 in the store and 4 in the depot, then
//!   skipping the store and filling the depot would make 13.

mod places;

use std::collections::{HashMap, HashSet};
use std::io;
use std::iter::Peekable;

use stanchion_catalog::shop_file::{
    Format, Inventory, InventoryRow, Report, ShopFileError, Warning,
};
use stanchion_catalog::{
    BadLine, ImportError, ImportEvent, ImportFailure, ImportReport, ImportSummary,
    ImportTarget as _, Reason,
};
use stanchion_stock::{
    Count, Counted, DEFAULT_LOCATION, MAX_LOCATIONS, MovementKind, Refusal, StockRow,
};
use stanchion_web::conditional::body_hash;
use tokio::sync::mpsc;

use self::places::Places;
use super::{Target, applied, invalid, to_catalog};
use crate::products::shop_files::AdmittedFile;

/// Number of rows that are read at once.
const ROWS: usize = 500;
/// Longest ledger of a SKU that is compared with the file.
const MAX_MOVEMENTS: u32 = 1_000;

/// A running import.
pub(super) struct InventoryImport<'a> {
    target: &'a Target,
    set_stock: bool,
    places: Places,
    /// The file's quantities so far, by the [`key`] of SKU and location. It is `i64::MAX` for the first units of a location.
    stated: HashMap<u64, i64>,
    summary: ImportSummary,
}

/// A count with the number of its row.
type Planned = (Count, u64);

impl<'a> InventoryImport<'a> {
    pub(super) async fn run(
        target: &'a Target,
        file: Box<Inventory<AdmittedFile>>,
        (set_stock, default_location): (bool, Option<String>),
        events: &mpsc::Sender<ImportEvent>,
    ) -> Result<ImportReport, ImportError> {
        let places = Places::read(target, file.locations(), default_location).await;
        let mut import = Self {
            target,
            set_stock,
            places: places.map_err(|cause| ImportError {
                committed: ImportSummary::default(),
                cause,
            })?,
            stated: HashMap::new(),
            summary: ImportSummary::default(),
        };
        let result = import.write_all(file, events).await;
        let summary = import.summary;
        result.map_err(|cause| ImportError {
            committed: summary,
            cause,
        })?;
        let file = Some(Report {
            format: Format::ShopifyInventory,
            products: 0,
            variants: 0,
            images: 0,
            warnings: target.warnings().clone(),
            ignored_columns: Vec::new(),
        });
        Ok(ImportReport {
            summary,
            warnings: Vec::new(),
            file,
            changes: Vec::new(),
        })
    }

    async fn write_all(
        &mut self,
        file: Box<Inventory<AdmittedFile>>,
        events: &mpsc::Sender<ImportEvent>,
    ) -> Result<(), ImportFailure> {
        let mut file = file.peekable();
        loop {
            self.target.check()?;
            let read = move || (read_batch(&mut file), file);
            let (rows, rest) = tokio::task::spawn_blocking(read)
                .await
                .map_err(io::Error::other)?;
            let rows = rows.map_err(io::Error::from)?;
            if rows.is_empty() {
                return Ok(());
            }
            file = rest;
            let rejected = self
                .write(rows)
                .await?
                .into_iter()
                .map(ImportEvent::BadLine);
            for event in rejected.chain([ImportEvent::Progress(self.summary)]) {
                let _receiver_is_gone = events.send(event).await;
            }
        }
    }

    /// Writes some rows, and returns the rejected ones.
    async fn write(
        &mut self,
        rows: Vec<Result<InventoryRow, BadLine>>,
    ) -> Result<Vec<BadLine>, ImportFailure> {
        let lines = rows.len() as u64;
        let mut rejected: Vec<_> = rows
            .iter()
            .filter_map(|row| row.as_ref().err().cloned())
            .collect();
        let rows: Vec<_> = rows.into_iter().flatten().collect();
        let planned = self.plan_all(&rows, &mut rejected).await?;
        let (counts, numbers): (Vec<_>, Vec<_>) = planned.into_iter().unzip();
        let results = self.target.count(&counts).await?;
        let mut updated = HashSet::new();
        let totals = self.summary.stock.get_or_insert_default();
        for ((counted, count), line) in results.into_iter().zip(&counts).zip(numbers) {
            let outcome = match counted {
                Counted::Refused(Refusal::AlreadyStocked { .. }) => {
                    totals.skipped += 1;
                    continue;
                }
                // A dry run has not created the location.
                Counted::Refused(Refusal::UnknownLocations { .. }) if self.target.dry_run => {
                    Ok(count.on_hand != 0)
                }
                Counted::Changed(_) => Ok(true),
                other => applied(other).map(|()| false),
            };
            match outcome {
                Ok(is_changed) => {
                    totals.applied += 1;
                    updated.extend(is_changed.then_some(line));
                }
                Err(error) => {
                    totals.skipped += 1;
                    let reason = error.into();
                    rejected.push(BadLine { line, reason });
                }
            }
        }
        rejected.sort_by_key(|bad| bad.line);
        rejected.dedup_by_key(|bad| bad.line);
        updated.retain(|line| rejected.iter().all(|bad| bad.line != *line));
        self.summary.lines += lines;
        self.summary.failed += rejected.len() as u64;
        self.summary.updated += updated.len() as u64;
        self.summary.unchanged += lines - (rejected.len() + updated.len()) as u64;
        Ok(rejected)
    }

    /// Returns the counts of the rows that match a variant. Adds the other rows to `rejected`.
    async fn plan_all(
        &mut self,
        rows: &[InventoryRow],
        rejected: &mut Vec<BadLine>,
    ) -> Result<Vec<Planned>, ImportFailure> {
        let products = &self.target.products;
        let mut variants = Vec::<(String, Vec<_>)>::new();
        let mut indexes = HashMap::new();
        for (row, sku) in rows
            .iter()
            .zip(products.catalog().match_inventory(rows).await?)
        {
            match sku {
                Ok(sku) => {
                    let at = *indexes.entry(sku.clone()).or_insert(variants.len());
                    variants.resize(variants.len().max(at + 1), (sku, Vec::new()));
                    variants[at].1.push(row);
                }
                Err(bad) => rejected.push(bad),
            }
        }
        let stored = products.stock().rows(indexes.into_keys().collect()).await;
        let stored = stored.map_err(to_catalog)?.into_iter();
        let mut stored: HashMap<_, _> = stored.map(|row| (row.sku.clone(), row)).collect();
        let mut planned = Vec::new();
        for (sku, rows) in variants {
            let stock = stored.remove(&sku).unwrap_or(StockRow {
                sku,
                ..StockRow::default()
            });
            let mut counts = Vec::new();
            for row in rows {
                match self.plan_row(row, &stock).await? {
                    Ok(some) => counts.extend(some.into_iter().map(|count| (count, row.line))),
                    Err(reason) => rejected.push(BadLine {
                        line: row.line,
                        reason,
                    }),
                }
            }
            self.move_debts(&mut counts, &stock);
            self.check_new_locations(&mut counts, &stock).await?;
            planned.extend(counts);
        }
        Ok(planned)
    }

    /// Returns the counts of a row, and creates their locations.
    async fn plan_row(
        &mut self,
        row: &InventoryRow,
        stock: &StockRow,
    ) -> Result<Result<Vec<Count>, Reason>, ImportFailure> {
        let reject = |pointer, message: &str| Ok(Err(invalid(pointer, message.to_owned()).into()));
        let may_add = |(name, units): &(String, Option<i64>)| {
            let code = self.places.find(name, stock);
            *units > Some(0) && (self.set_stock || code.is_none_or(|code| !stock.was_stocked(code)))
        };
        let had_units = if self.set_stock {
            stock.at(DEFAULT_LOCATION).on_hand > 0
        } else {
            stock.was_stocked(DEFAULT_LOCATION)
        };
        if had_units && !self.places.knows_default && row.levels.iter().any(may_add) {
            return reject(
                "/on_hand",
                "could count the SKU's existing units at `default` twice: say which location that is with \
                 `--default-location` or `default_location`",
            );
        }
        let mut counts = Vec::new();
        for (name, units) in &row.levels {
            let code = self.places.find(name, stock);
            // `not stocked` matters only where the SKU has been.
            if units.is_none() && code.is_none_or(|code| !stock.was_stocked(code)) {
                continue;
            }
            let is_new = code.is_none();
            let Some(code) = self.places.open(name, stock).await? else {
                return reject(
                    "/location",
                    "cannot be created, because the shop has 32 locations",
                );
            };
            if is_new {
                let message = "A location was created. Check its priority.";
                self.warn("new_location", message, row.line, &code);
            }
            let on_hand = units.unwrap_or(0);
            let stated = if stock.was_stocked(&code) {
                on_hand
            } else {
                i64::MAX
            };
            if self.stated.insert(key(stock, &code), stated).is_some() {
                return reject(
                    "/location",
                    "already has a quantity for this variant in an earlier row",
                );
            }
            counts.push(Count {
                sku: stock.sku.clone(),
                location: Some(code),
                on_hand,
                only_first: !self.set_stock,
                ..Count::default()
            });
        }
        if row.unsellable != 0 {
            let message = "Units that are committed to orders or unavailable cannot be sold, so only the available ones were imported.";
            self.warn("unavailable_units", message, row.line, &stock.sku);
        }
        Ok(Ok(counts))
    }

    /// Moves the negative quantities of a SKU to `default`, the only location that can owe units. Without backorders they become 0.
    fn move_debts(&self, counts: &mut Vec<Planned>, stock: &StockRow) {
        let Some((first, line)) = counts.iter().find(|(count, _)| count.on_hand < 0).cloned()
        else {
            return;
        };
        let debt: i64 = counts
            .iter()
            .map(|(count, _)| count.on_hand.min(0))
            .fold(0, i64::saturating_add);
        for (count, _) in counts.iter_mut() {
            count.on_hand = count.on_hand.max(0);
        }
        if stock.backorder_limit == 0 {
            let message = "The quantity is negative and was read as 0.";
            return self.warn("negative_quantity", message, line, &stock.sku);
        }
        let location = Some(DEFAULT_LOCATION.to_owned());
        let at = counts
            .iter()
            .position(|(count, _)| count.location == location);
        if at.is_none() {
            counts.push((
                Count {
                    location,
                    on_hand: 0,
                    ..first
                },
                line,
            ));
        }
        let at = at.unwrap_or(counts.len() - 1);
        let count = &mut counts[at].0;
        count.on_hand += debt;
        count.may_owe = count.on_hand < 0;
    }

    /// Looks at the first units of a location if the SKU has a history at other ones, and skips them if they may have come from there.
    async fn check_new_locations(
        &mut self,
        counts: &mut Vec<Planned>,
        stock: &StockRow,
    ) -> Result<(), ImportFailure> {
        let is_first = |(count, _): &Planned| {
            count.on_hand != 0 && !count.location.iter().any(|code| stock.was_stocked(code))
        };
        let Some(&(_, line)) = counts
            .iter()
            .find(|planned| stock.version > 0 && is_first(planned))
        else {
            return Ok(());
        };
        let listed = self.places.listed(stock);
        if !self.set_stock && !self.agrees(&listed, stock).await? {
            let before = counts.len();
            counts.retain(|planned| !is_first(planned));
            self.summary.stock.get_or_insert_default().skipped += (before - counts.len()) as u64;
            let message = "The file shows fewer units at one location than the SKU had there, so its units at new locations were \
                skipped: they may be the same units. Add --set-stock to apply all quantities.";
            self.warn("moved_units", message, line, &stock.sku);
        } else if stock
            .locations()
            .any(|(code, units)| units.on_hand > 0 && !listed.contains(&code))
        {
            let message = "The SKU also has units at a location that the file does not list. If that location was \
                only renamed, the units are counted twice: rename it here before you import.";
            self.warn("unlisted_location", message, line, &stock.sku);
        }
        Ok(())
    }

    /// Whether the file has at least as many units as the SKU has had, sold ones included, at each of these locations.
    async fn agrees(&self, listed: &[&str], stock: &StockRow) -> Result<bool, ImportFailure> {
        let stated = |code: &str| self.stated.get(&key(stock, code)).copied();
        let stocked = listed.iter().filter(|code| stock.was_stocked(code));
        let earlier: Vec<_> = stocked
            .filter(|code| stated(code) != Some(i64::MAX))
            .collect();
        if earlier.is_empty() {
            return Ok(true);
        }
        let ledger = self
            .target
            .products
            .stock()
            .movements(&stock.sku, None, MAX_MOVEMENTS);
        let ledger = ledger.await.map_err(to_catalog)?.items;
        let has_had = |code: &str| {
            let sales = ledger.iter().filter(|movement| {
                movement.kind == MovementKind::Committed && movement.location == code
            });
            stock.at(code).on_hand - sales.map(|movement| movement.on_hand_delta).sum::<i64>()
        };
        let is_complete = ledger.len() as i64 == stock.version;
        Ok(is_complete
            && earlier
                .iter()
                .all(|code| stated(code) >= Some(has_had(code))))
    }

    fn warn(&self, kind: &str, message: &str, line: u64, example: &str) {
        let [kind, message, example] = [kind, message, example].map(str::to_owned);
        self.target.warn(Warning {
            kind,
            message,
            count: 1,
            line,
            example,
        });
    }
}

fn key(stock: &StockRow, location: &str) -> u64 {
    body_hash(format!("{location} {}", stock.sku).as_bytes())
}

/// Reads about [`ROWS`] rows, and ends between two variants.
fn read_batch(
    file: &mut Peekable<Box<Inventory<AdmittedFile>>>,
) -> Result<Vec<Result<InventoryRow, BadLine>>, ShopFileError> {
    let mut rows: Vec<Result<InventoryRow, _>> = file.take(ROWS).collect::<Result<_, _>>()?;
    while let Some(Ok(last)) = rows.last().filter(|_| rows.len() < ROWS + MAX_LOCATIONS)
        && let Some(next) =
            file.next_if(|next| matches!(next, Ok(Ok(row)) if row.is_same_variant(last)))
    {
        rows.push(next?);
    }
    Ok(rows)
}
