//! Import of Shopify's inventory export.
//!
//! The file is a snapshot, and merchants import it more than once, before and after their product
//! file. Three rules keep that harmless:
//!
//! * Without `--set-stock`, a SKU that has a history keeps all of its stock. So an old file cannot
//!   undo sales, and two snapshots are never mixed: if the store got 9 mugs, and a later file has 5
//!   in the store and 4 in the depot, then filling only the depot would make 13.
//! * With it, a newer export replaces an older one. But once a SKU's units have moved here,
//!   `On hand (current)` is only the number that the merchant has seen: an unedited row changes
//!   nothing, and an edited one needs that number to be still right.
//! * Units at `default`, which may have come from the product file, must be identified as one of
//!   the file's locations, or they would be counted twice.
//!
//! Committed units stay on hand, and the SKU's imported reservation claims them. Unavailable units
//! go to a location that is not sellable. Each of the file's locations has its own, because a file
//! may list only some of them.

mod places;

use std::collections::{HashMap, HashSet};
use std::io;
use std::iter::Peekable;

use stanchion_importer::shop_file::{
    Inventory, InventoryLevel, InventoryRow, Report, ShopFileError, Warning, match_inventory,
};
use stanchion_importer::{
    BadLine, ImportError, ImportEvent, ImportFailure, ImportReport, ImportSummary,
    ImportTarget as _, Reason,
};
use stanchion_inventory::IMPORT_REASON;
use stanchion_stock::{
    COUNT_CHUNK, Count, Counted, DEFAULT_LOCATION, MAX_LOCATIONS, MovementKind, Refusal, StockRow,
};
use stanchion_web::conditional::body_hash;
use tokio::sync::mpsc;

use self::places::{Places, unavailable_code};
use super::stock::changed_since_export;
use super::{Target, applied, invalid, to_catalog};
use crate::products::shop_files::AdmittedFile;

/// Number of rows that are read at once.
const ROWS: usize = 500;
/// Number of movements that are read at once.
const MOVEMENTS: u32 = 100;

const NOT_STOCKED: InventoryLevel = InventoryLevel {
    units: 0,
    is_on_hand: true,
    committed: Some(0),
    unavailable: Some(0),
};

/// A running import.
pub(super) struct InventoryImport<'a> {
    target: &'a Target,
    set_stock: bool,
    places: Places,
    /// The hashes of the SKUs that get the file's quantities. Their rows in later batches apply
    /// too, although they have a history by then.
    accepted: HashSet<u64>,
    /// The hashes of SKU and location of the file's quantities so far.
    stated: HashSet<u64>,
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
            accepted: HashSet::new(),
            stated: HashSet::new(),
            summary: ImportSummary::default(),
        };
        let report = file.report();
        let result = import.write_all(file, events).await;
        let summary = import.summary;
        result.map_err(|cause| ImportError {
            committed: summary,
            cause,
        })?;
        let file = Some(Report {
            warnings: target.warnings().clone(),
            ..report
        });
        Ok(ImportReport {
            summary,
            warnings: Vec::new(),
            file,
            missing: None,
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
            let pacer = &self.target.products.shop.host().guard.pacer;
            let rejected = pacer.step(self.write(rows)).await?;
            let rejected = rejected.into_iter().map(ImportEvent::BadLine);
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
                    self.target
                        .warn(Warning::new("kept_stock", line, &count.sku));
                    continue;
                }
                // A dry run has not created the location.
                Counted::Refused(Refusal::UnknownLocations { .. }) if self.target.dry_run => {
                    Ok(has_units(count))
                }
                Counted::Changed(_) => Ok(true),
                other => applied(other).map(|()| false),
            };
            match outcome {
                Ok(is_changed) => {
                    totals.applied += 1;
                    if count.unshipped > Some(0) {
                        self.target
                            .warn(Warning::new("unshipped_orders", line, &count.sku));
                    }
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
        let skus = match_inventory(products.shop.catalog(), rows).await?;
        for (row, sku) in rows.iter().zip(skus) {
            match sku {
                Ok(sku) => {
                    let at = *indexes.entry(sku.clone()).or_insert(variants.len());
                    variants.resize(variants.len().max(at + 1), (sku, Vec::new()));
                    variants[at].1.push(row);
                }
                Err(bad) => rejected.push(bad),
            }
        }
        let stored = products
            .shop
            .stock()
            .rows(indexes.into_keys().collect())
            .await;
        let stored = stored.map_err(to_catalog)?.into_iter();
        let mut stored: HashMap<_, _> = stored.map(|row| (row.sku.clone(), row)).collect();
        let variants = variants.into_iter().map(|(sku, rows)| {
            let stock = stored.remove(&sku).unwrap_or(StockRow {
                sku,
                ..StockRow::default()
            });
            (stock, rows)
        });
        let variants: Vec<_> = variants.collect();
        let kept = self.find_kept(&variants).await?;
        let mut planned = Vec::new();
        for (stock, rows) in variants {
            if kept.contains(&stock.sku) {
                let levels = rows.iter().flat_map(|row| &row.levels);
                let skipped = levels.filter(|(_, level)| level.is_some()).count();
                self.summary.stock.get_or_insert_default().skipped += skipped as u64;
                self.warn("kept_stock", rows[0].line, &stock.sku);
                continue;
            }
            self.accepted.insert(body_hash(stock.sku.as_bytes()));
            let mut counts = Vec::new();
            let is_protected =
                rows.iter().any(|row| row.exported.is_some()) && self.has_moved(&stock).await?;
            for row in rows {
                if is_protected && !self.is_fresh_edit(row, &stock, rejected) {
                    self.summary.stock.get_or_insert_default().skipped += 1;
                    continue;
                }
                match self.plan_row(row, &stock).await? {
                    Ok(some) => counts.extend(some.into_iter().map(|count| (count, row.line))),
                    Err(reason) => rejected.push(BadLine {
                        line: row.line,
                        reason,
                    }),
                }
            }
            self.check_unlisted(&counts, &stock);
            planned.extend(counts);
        }
        Ok(planned)
    }

    /// Returns the SKUs that keep their stock: those that have had units or orders, or were counted
    /// at one of the file's locations.
    async fn find_kept(
        &self,
        variants: &[(StockRow, Vec<&InventoryRow>)],
    ) -> Result<HashSet<String>, ImportFailure> {
        let mut kept = HashSet::new();
        let mut probes = Vec::new();
        for (stock, _) in variants {
            if self.set_stock || self.accepted.contains(&body_hash(stock.sku.as_bytes())) {
                continue;
            }
            if stock.default_stocked
                || stock.has_units()
                || !stock.elsewhere.is_empty()
                || stock.imported_reservation.is_some()
            {
                kept.insert(stock.sku.clone());
            } else if stock.version > 0 {
                // The row does not show where a count was 0.
                probes.extend(self.places.listed(stock).into_iter().map(|code| Count {
                    sku: stock.sku.clone(),
                    location: Some(code.to_owned()),
                    only_first: true,
                    ..Count::default()
                }));
            }
        }
        for probes in probes.chunks(COUNT_CHUNK) {
            let results = self
                .target
                .products
                .shop
                .stock()
                .preview_counts(probes)
                .await;
            for (probe, result) in probes.iter().zip(results.map_err(to_catalog)?) {
                if matches!(result, Counted::Refused(Refusal::AlreadyStocked { .. })) {
                    kept.insert(probe.sku.clone());
                }
            }
        }
        Ok(kept)
    }

    /// Whether units of a SKU may have arrived or left in this shop, which Shopify's numbers would
    /// not reflect.
    async fn has_moved(&self, stock: &StockRow) -> Result<bool, ImportFailure> {
        let ledger = self.target.products.shop.stock();
        let mut before = stock.version + 1;
        while before > stock.epoch + 1 {
            let page = ledger
                .movements(&stock.sku, Some(before), MOVEMENTS)
                .await
                .map_err(to_catalog)?;
            let has_moved = page
                .items
                .iter()
                .filter(|entry| entry.version > stock.epoch)
                .any(|entry| match entry.kind {
                    // A till that sends only counts reports its sales in this way.
                    MovementKind::Counted => {
                        entry.on_hand_delta < 0 && entry.reason.as_deref() != Some(IMPORT_REASON)
                    }
                    kind => kind.is_physical() || kind == MovementKind::Renamed,
                });
            match page.items.last() {
                Some(oldest) if !has_moved => before = oldest.version,
                // Movements under a previous SKU, and those that the retention has removed, may
                // have been shipments too.
                _ => return Ok(true),
            }
        }
        Ok(false)
    }

    /// Whether a row asks for a new quantity, and the stock is still as it was exported. Reports
    /// the row if it is out of date.
    fn is_fresh_edit(
        &self,
        row: &InventoryRow,
        stock: &StockRow,
        rejected: &mut Vec<BadLine>,
    ) -> bool {
        let (Some(exported), [(name, _)]) = (row.exported, &row.levels[..]) else {
            return true;
        };
        let on_hand = self.places.find(name, stock).map_or(0, |code| {
            stock.on_hand_at(code) + stock.on_hand_at(&unavailable_code(code))
        });
        if exported.current.max(0) == on_hand {
            return exported.new.is_some();
        }
        match exported.new {
            None => self.warn("unedited_stock", row.line, &stock.sku),
            // The same file was imported before.
            Some(new) if new == on_hand => {}
            Some(_) => rejected.push(BadLine {
                line: row.line,
                reason: changed_since_export(
                    on_hand,
                    "enter that in `On hand (current)`, take shipped orders out of `Committed`, and count again",
                )
                .into(),
            }),
        }
        false
    }

    /// Returns the counts of a row, and creates their locations.
    async fn plan_row(
        &mut self,
        row: &InventoryRow,
        stock: &StockRow,
    ) -> Result<Result<Vec<Count>, Reason>, ImportFailure> {
        let reject = |pointer, message: &str| Ok(Err(invalid(pointer, message.to_owned()).into()));
        let mut levels = row.levels.iter().filter_map(|(_, level)| *level);
        if stock.at(DEFAULT_LOCATION).on_hand > 0
            && !self.places.knows_default
            && levels.any(|level| on_shelf(level) > 0)
        {
            return reject(
                "/quantity",
                "could count the SKU's existing units at `default` twice: say which location that is with \
                 `--default-location` or `default_location`, even if this file does not list it",
            );
        }
        let mut counts = Vec::new();
        for (name, level) in &row.levels {
            let code = self.places.find(name, stock);
            // `not stocked` matters only where the SKU has been.
            let has_been_at = |code| stock.was_stocked(code) || stock.on_hand_at(code) > 0;
            if level.is_none() && !code.is_some_and(has_been_at) {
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
                self.warn("new_location", row.line, &code);
            }
            let key = body_hash(format!("{code} {}", stock.sku).as_bytes());
            if !self.stated.insert(key) {
                return reject(
                    "/location",
                    "already has a quantity for this variant in an earlier row",
                );
            }
            let level = level.unwrap_or(NOT_STOCKED);
            counts.push(Count {
                // A parcel may leave between our check of the row and this count.
                expected: row.exported.map(|_| stock.on_hand_at(&code)),
                ..self.count_of(level, &code, stock)
            });
            counts.extend(
                self.count_unavailable(level, &code, stock, row.line)
                    .await?,
            );
        }
        Ok(Ok(counts))
    }

    /// Returns the count of a location's sellable and committed units.
    fn count_of(&self, level: InventoryLevel, code: &str, stock: &StockRow) -> Count {
        let mut on_hand = on_shelf(level);
        // A negative shelf stands for further orders.
        let unshipped = level.committed.unwrap_or(0) - on_hand.min(0);
        // `On hand` alone includes the units that an earlier file has set aside.
        if level.is_on_hand && level.unavailable.is_none() {
            on_hand -= stock.on_hand_at(&unavailable_code(code));
        }
        let is_available_only = !level.is_on_hand && level.committed.is_none();
        let states_orders = is_available_only || level.committed.is_some() || unshipped > 0;
        Count {
            sku: stock.sku.clone(),
            location: Some(code.to_owned()),
            on_hand: on_hand.max(0),
            only_first: !self.set_stock,
            only_if_different: true,
            excludes_confirmed: is_available_only,
            unshipped: states_orders.then_some(unshipped),
            ..Count::default()
        }
    }

    /// Returns the count of a location's unavailable units, if it needs one, and creates the
    /// location for them.
    async fn count_unavailable(
        &mut self,
        level: InventoryLevel,
        code: &str,
        stock: &StockRow,
        line: u64,
    ) -> Result<Option<Count>, ImportFailure> {
        let own_code = unavailable_code(code);
        let is_needed = |units: &i64| *units > 0 || stock.on_hand_at(&own_code) > 0;
        let Some(on_hand) = level.unavailable.filter(is_needed) else {
            return Ok(None);
        };
        if !self.places.open_unavailable(code, stock).await? {
            self.warn("skipped_unavailable_units", line, &own_code);
            return Ok(None);
        }
        if on_hand > 0 {
            self.warn("unavailable_units", line, &own_code);
        }
        Ok(Some(Count {
            sku: stock.sku.clone(),
            location: Some(own_code),
            on_hand,
            only_first: !self.set_stock,
            only_if_different: true,
            ..Count::default()
        }))
    }

    /// Warns about the first units of a location if the SKU has units at one that the file does not
    /// list, which may be the same place.
    fn check_unlisted(&self, counts: &[Planned], stock: &StockRow) {
        let listed = self.places.listed(stock);
        let has_unlisted = stock
            .locations()
            .any(|(code, units)| units.on_hand > 0 && !listed.contains(&code));
        let is_first = |count: &Count| {
            let code = count.location();
            has_units(count) && listed.contains(&code) && !stock.was_stocked(code)
        };
        if has_unlisted && let Some((_, line)) = counts.iter().find(|(count, _)| is_first(count)) {
            self.warn("unlisted_location", *line, &stock.sku);
        }
    }

    fn warn(&self, kind: &str, line: u64, example: &str) {
        self.target.warn(Warning::new(kind, line, example));
    }
}

/// Returns the units of a level that are sellable or committed.
fn on_shelf(level: InventoryLevel) -> i64 {
    level.units + level.committed.unwrap_or(0)
}

fn has_units(count: &Count) -> bool {
    count.on_hand > 0 || count.unshipped > Some(0)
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
