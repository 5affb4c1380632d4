//! Import of Shopify's inventory export.
//!
//! The file is a snapshot, and merchants import it more than once, before and after their product file. Two rules keep that harmless. A
//! location gets a quantity only if it never had units of the SKU, so an old file cannot undo sales. And units at `default`, which may have
//! come from the product file, must be identified as one of the file's locations, or they would be counted twice.

use std::collections::{HashMap, HashSet};
use std::io;

use stanchion_catalog::shop_file::{Format, Inventory, InventoryRow, Report, Warning};
use stanchion_catalog::{
    BadLine, ImportError, ImportEvent, ImportFailure, ImportReport, ImportSummary,
    ImportTarget as _, Reason,
};
use stanchion_stock::{
    Count, Counted, DEFAULT_LOCATION, Location, MAX_LOCATION_CODE, MAX_LOCATIONS, Refusal, StockRow,
};
use stanchion_web::conditional::body_hash;
use tokio::sync::mpsc;

use super::{Target, applied, invalid, to_catalog};
use crate::Sales;
use crate::products::shop_files::AdmittedFile;

/// Number of rows that are read at once.
const ROWS: usize = 500;

/// A running import.
pub(super) struct InventoryImport<'a> {
    target: &'a Target,
    sales: Sales,
    set_stock: bool,
    locations: Vec<Location>,
    /// Whether it is known which of the shop's locations `default` is.
    knows_default: bool,
    /// Hashes of the SKUs and locations so far.
    seen: HashSet<u64>,
    summary: ImportSummary,
}

impl<'a> InventoryImport<'a> {
    pub(super) async fn run(
        target: &'a Target,
        file: Box<Inventory<AdmittedFile>>,
        (set_stock, default_location): (bool, Option<String>),
        events: &mpsc::Sender<ImportEvent>,
    ) -> Result<ImportReport, ImportError> {
        let mut import = Self {
            target,
            sales: Sales::new(target.products.clone()),
            set_stock,
            locations: Vec::new(),
            knows_default: false,
            seen: HashSet::new(),
            summary: ImportSummary::default(),
        };
        let result = import.write_all(file, default_location, events).await;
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
        })
    }

    async fn write_all(
        &mut self,
        mut file: Box<Inventory<AdmittedFile>>,
        default_location: Option<String>,
        events: &mpsc::Sender<ImportEvent>,
    ) -> Result<(), ImportFailure> {
        self.locations = self.sales.locations().list().await.map_err(to_catalog)?;
        self.name_default(&file, default_location).await?;
        loop {
            self.target.check()?;
            let read = move || {
                (
                    file.by_ref().take(ROWS).collect::<Result<Vec<_>, _>>(),
                    file,
                )
            };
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

    /// Gives `default` the name of the file's location that it stands for. Later imports then recognize it without the option.
    async fn name_default(
        &mut self,
        file: &Inventory<AdmittedFile>,
        name: Option<String>,
    ) -> Result<(), ImportFailure> {
        let listed = |name: &str| file.locations().iter().find(|it| is_same(it, name));
        let Some(default) = self
            .locations
            .iter_mut()
            .find(|it| it.code == DEFAULT_LOCATION)
        else {
            return Ok(());
        };
        self.knows_default = name.is_some() || listed(&default.name).is_some();
        let Some(name) = name.filter(|name| !is_same(name, &default.name)) else {
            return Ok(());
        };
        default.name = match (listed(&name), listed(&default.name)) {
            (Some(name), None) => name.clone(),
            (_, Some(present)) => {
                let reason = format!(
                    "the default location is {present:?} already: leave out the option for the default location"
                );
                return Err(ImportFailure::Options(reason));
            }
            (None, None) => {
                let names = file.locations();
                return Err(ImportFailure::Options(format!(
                    "the default location must be one of the file's: {names:?}"
                )));
            }
        };
        if !self.target.dry_run {
            self.sales.put_location(default).await.map_err(to_catalog)?;
        }
        Ok(())
    }

    /// Writes some rows, and returns the rejected ones.
    async fn write(
        &mut self,
        rows: Vec<Result<InventoryRow, BadLine>>,
    ) -> Result<Vec<BadLine>, ImportFailure> {
        let lines = rows.len() as u64;
        let mut rejected =
            Vec::from_iter(rows.iter().filter_map(|row| row.as_ref().err().cloned()));
        let rows = Vec::from_iter(rows.into_iter().flatten());
        let (counts, numbers) = self.plan_all(&rows, &mut rejected).await?;
        let results = self.target.count(&counts).await?;
        let (mut updated, totals) = (HashSet::new(), self.summary.stock.get_or_insert_default());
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

    /// Returns the counts of the rows that match a variant, and the row number of each count. Adds the other rows to `rejected`.
    async fn plan_all(
        &mut self,
        rows: &[InventoryRow],
        rejected: &mut Vec<BadLine>,
    ) -> Result<(Vec<Count>, Vec<u64>), ImportFailure> {
        let products = &self.target.products;
        let skus = products.catalog().match_inventory(rows).await?;
        let matched = skus.iter().flatten().cloned().collect();
        let stored = products.stock().rows(matched).await.map_err(to_catalog)?;
        let stored: HashMap<_, _> = stored.iter().map(|row| (&row.sku, row)).collect();
        let (mut counts, mut numbers) = (Vec::new(), Vec::new());
        for (row, sku) in rows.iter().zip(skus) {
            let planned = match sku {
                Ok(sku) => {
                    let empty = StockRow {
                        sku,
                        ..StockRow::default()
                    };
                    let stock = stored.get(&empty.sku).copied().unwrap_or(&empty);
                    self.plan(row, stock).await?
                }
                Err(bad) => Err(bad.reason),
            };
            let line = row.line;
            match planned {
                Ok(planned) => {
                    numbers.extend(planned.iter().map(|_| line));
                    counts.extend(planned);
                }
                Err(reason) => rejected.push(BadLine { line, reason }),
            }
        }
        Ok((counts, numbers))
    }

    /// Returns the counts of a row, and creates their locations.
    async fn plan(
        &mut self,
        row: &InventoryRow,
        stock: &StockRow,
    ) -> Result<Result<Vec<Count>, Reason>, ImportFailure> {
        let reject = |pointer, message: &str| Ok(Err(invalid(pointer, message.to_owned()).into()));
        if !self.knows_default && !row.levels.is_empty() && stock.was_stocked(DEFAULT_LOCATION) {
            return reject(
                "/on_hand",
                "could double the units that the SKU has had at `default`: name that location with `--default-location` or `default_location`",
            );
        }
        let mut counts = Vec::new();
        for (name, units) in &row.levels {
            let Some(code) = self.location(name, stock, row.line).await? else {
                return reject(
                    "/location",
                    "cannot be created, because the shop has 32 locations",
                );
            };
            if !self
                .seen
                .insert(body_hash(format!("{code} {}", stock.sku).as_bytes()))
            {
                return reject(
                    "/location",
                    "has a quantity of this variant in an earlier row",
                );
            }
            let may_owe = *units < 0 && code == DEFAULT_LOCATION && stock.backorder_limit > 0;
            if *units < 0 && !may_owe {
                self.warn(
                    "negative_quantity",
                    "The quantity is negative and was read as 0.",
                    row.line,
                    &stock.sku,
                );
            }
            counts.push(Count {
                sku: stock.sku.clone(),
                location: Some(code),
                on_hand: if may_owe { *units } else { (*units).max(0) },
                expected: None,
                only_first: !self.set_stock,
                may_owe,
            });
        }
        if row.unsellable != 0 {
            let message = "Units that are committed to orders or unavailable cannot be sold, so only the available ones were imported.";
            self.warn("unavailable_units", message, row.line, &stock.sku);
        }
        Ok(Ok(counts))
    }

    /// Finds or creates the location with a name, and returns its code; `None` if there is no room for it.
    async fn location(
        &mut self,
        name: &str,
        stock: &StockRow,
        line: u64,
    ) -> Result<Option<String>, ImportFailure> {
        // An earlier import may have created a location with the name that `default` has now. A SKU that was there stays there.
        let named = self
            .locations
            .iter()
            .filter(|it| is_same(&it.name, name) || it.code == name);
        let rank = |it: &&Location| {
            (
                it.code != DEFAULT_LOCATION && stock.was_stocked(&it.code),
                it.code == DEFAULT_LOCATION,
            )
        };
        if let Some(known) = named.max_by_key(rank) {
            return Ok(Some(known.code.clone()));
        }
        // The merchant may have renamed a location that an earlier import has created.
        let code = code_of(name);
        if self.locations.iter().all(|it| it.code != code) {
            if self.locations.len() >= MAX_LOCATIONS {
                return Ok(None);
            }
            let last = self
                .locations
                .iter()
                .map(|it| it.priority)
                .max()
                .unwrap_or_default();
            let new = Location {
                code: code.clone(),
                name: name.to_owned(),
                priority: last.saturating_add(1),
            };
            if !self.target.dry_run {
                self.sales.put_location(&new).await.map_err(to_catalog)?;
            }
            self.warn(
                "new_location",
                "A location was created. Check its priority.",
                line,
                &code,
            );
            self.locations.push(new);
        }
        Ok(Some(code))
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

fn is_same(name: &str, other: &str) -> bool {
    name.to_lowercase() == other.trim().to_lowercase()
}

/// Derives a code from a name. It ends with a hash if characters were lost, so that two names do not get the same code.
fn code_of(name: &str) -> String {
    let plain = name.to_lowercase().replace(' ', "-");
    if Location::is_code(&plain) && plain != DEFAULT_LOCATION {
        return plain;
    }
    let words = plain
        .split(|c: char| !c.is_ascii_alphanumeric())
        .filter(|it| !it.is_empty());
    let stem: String = words
        .flat_map(|word| word.chars().chain(['-']))
        .take(MAX_LOCATION_CODE - 8)
        .collect();
    format!("{stem}{:08x}", body_hash(plain.as_bytes()) >> 32)
}
