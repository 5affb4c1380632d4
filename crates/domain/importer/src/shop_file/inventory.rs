//! The inventory export of Shopify, which has the quantities of a shop with several locations.
//!
//! It comes in three layouts. Two have a row for each variant and `Location`, with either
//! `On hand`, or `On hand (current)` and `On hand (new)`. The third has a row for each variant, and
//! a column with the available units of each location after the fixed ones.

use std::collections::{BTreeSet, HashMap};
use std::io::{Read, Seek};

use stanchion_catalog::limits::{MAX_ATTRIBUTE_TEXT, MAX_NAME};
use stanchion_catalog::{Catalog, CatalogError, OptionValues, check_sku};

use super::columns::letters;
use super::index::{bad_row, sku};
use super::matching::HANDLE;
use super::product::{option_name, possible_slugs};
use super::table::{Row, Table};
use super::values::{ONE, clip, number, one_line};
use super::{Format, Mapping, Report, ShopFileError};
use crate::BadLine;

/// Largest number of locations in a file, which is more than a shop can have.
const MAX_LOCATIONS: usize = 100;
/// Largest number in a cell. It is more than the stock accepts, and small enough for sums.
const MAX_UNITS: i64 = 1 << 50;
/// Size of the stored products that are read at once.
const MAX_READ_BYTES: usize = 1 << 20;
/// The columns of quantities in a file with `Location`, as [`letters`] without `(not editable)`.
const STATES: [&str; 6] = [
    "onhandnew",
    "onhandcurrent",
    "onhand",
    "available",
    "committed",
    "unavailable",
];

/// A row of an inventory export.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InventoryRow {
    /// Row as a spreadsheet numbers it: the header is row 1.
    pub line: u64,
    /// The stock by the name of each location; `None` for `not stocked`.
    pub levels: Vec<(String, Option<InventoryLevel>)>,
    /// The cell `On hand (current)`, if it is filled. Such a row has one level.
    pub exported: Option<ExportedQuantity>,
    handle: String,
    title: String,
    sku: String,
    /// The name and the value of each option. The name is empty if the row has none.
    options: Vec<(String, String)>,
}

/// The quantity that a row was exported with, and the merchant's edit. Both include committed and
/// unavailable units.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExportedQuantity {
    /// `On hand (current)`; 0 for `not stocked`.
    pub current: i64,
    /// `On hand (new)`, unless it is empty or the same.
    pub new: Option<i64>,
}

/// The stock of a variant at one location. Shopify's `On hand` is the sum of the three numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct InventoryLevel {
    /// The units that are not known to be committed or unavailable; negative if more were sold than
    /// there are.
    pub units: i64,
    /// Whether `units` comes from `On hand`, and so includes the kinds that are `None`. Otherwise
    /// it is the available quantity.
    pub is_on_hand: bool,
    /// Units that are sold and not shipped, if the file says so.
    pub committed: Option<i64>,
    /// Units that are damaged or set aside, if the file says so.
    pub unavailable: Option<i64>,
}

impl InventoryLevel {
    /// Reads the cells of the [`STATES`]; `None` if they have no quantity.
    fn new(cells: [Option<i64>; 6]) -> Option<Self> {
        let [new, current, on_hand, available, committed, unavailable] = cells;
        let current = current.or(on_hand);
        let not_available = current.zip(available).map(|(all, free)| all - free);
        let rest = |known: Option<i64>| Some(not_available? - known?);
        // A negative number of either kind would add units that are not on hand.
        let committed = committed.or(rest(unavailable)).map(|units| units.max(0));
        let unavailable = unavailable.or(rest(committed)).map(|units| units.max(0));
        let stated = committed.unwrap_or(0) + unavailable.unwrap_or(0);
        let taken = match (committed, unavailable) {
            (None, None) => not_available.unwrap_or(0).max(0),
            _ => stated,
        };
        let all = new.or(current);
        Some(Self {
            units: all.map(|all| all - taken).or(available)?,
            is_on_hand: all.is_some() && not_available.is_none(),
            committed,
            unavailable,
        })
    }
}

impl InventoryRow {
    /// Whether two rows name their variant in the same way.
    pub fn is_same_variant(&self, other: &Self) -> bool {
        (&self.handle, &self.sku, &self.options) == (&other.handle, &other.sku, &other.options)
    }

    /// Returns the SKUs of the variants that the row may describe.
    fn candidates(&self, variants: &[Choice]) -> Vec<String> {
        // An option may have another name or place by now, so names only separate variants such as
        // 1 × 2 m and 2 × 1 m.
        let own = sorted(self.options.iter().map(|(_, value)| value));
        let mut found: Vec<_> = variants
            .iter()
            .filter(|variant| sorted(variant.options.values()) == own)
            .collect();
        let has_names = |variant: &&Choice| {
            let mut options = self.options.iter();
            options.all(|(name, value)| variant.options.get(name) == Some(value))
        };
        if found.iter().any(has_names) {
            found.retain(has_names);
        }
        if found.len() != 1 && variants.iter().any(|variant| variant.sku == self.sku) {
            return vec![self.sku.clone()];
        }
        found
            .into_iter()
            .map(|variant| variant.sku.clone())
            .collect()
    }
}

fn sorted<'a>(values: impl Iterator<Item = &'a String>) -> Vec<&'a String> {
    let mut values: Vec<_> = values.collect();
    values.sort_unstable();
    values
}

/// What identifies a stored variant.
struct Choice {
    sku: String,
    options: OptionValues,
}

enum Layout {
    /// The column `Location`, and those of the [`STATES`].
    Rows(usize, [Option<usize>; 6]),
    /// The column of each location.
    Columns(Vec<usize>),
}

/// Iterator over the rows of an inventory export. It blocks, and it holds one row at a time.
pub struct Inventory<R> {
    table: Table<R>,
    layout: Layout,
    locations: BTreeSet<String>,
}

impl<R: Read + Seek> Inventory<R> {
    /// Reads all files once from their start, so an unreadable file fails before its first row.
    pub fn open(files: Vec<R>, mapping: &Mapping) -> Result<Self, ShopFileError> {
        let invalid = |reason: &str| Err(ShopFileError::Invalid(reason.to_owned()));
        let mut table = Table::open(files, mapping)?;
        let headers: Vec<_> = table
            .columns
            .headers
            .iter()
            .map(|header| letters(header).replace("noteditable", ""))
            .collect();
        let find = |name: &str| headers.iter().position(|header| header == name);
        let fixed = table
            .columns
            .fields
            .values()
            .copied()
            .chain(["hscode", "coo"].into_iter().filter_map(find));
        let named = (fixed.max().map_or(0, |last| last + 1)..headers.len())
            .filter(|at| !table.columns.headers[*at].is_empty());
        let layout = match (find("location"), STATES.map(find)) {
            _ if table.columns.format != Format::ShopifyInventory => {
                return invalid("the file is not an inventory export");
            }
            (Some(_), [None, None, None, None, ..]) => {
                return invalid("the file has no quantities: add the column `On hand`");
            }
            (Some(location), states) => Layout::Rows(location, states),
            (None, [None, None, None, None, ..]) => Layout::Columns(named.collect()),
            (None, _) => {
                return invalid(
                    "the file does not say where its units are: add the column `Location`",
                );
            }
        };
        let start = table.next_place();
        let mut locations = BTreeSet::new();
        while let Some(row) = table.next_row()? {
            locations.extend(
                layout
                    .read(&row)
                    .into_iter()
                    .flat_map(|row| row.levels)
                    .map(|(name, _)| name),
            );
            if locations.len() > MAX_LOCATIONS {
                return invalid("the file has more than 100 locations: export it in parts");
            }
        }
        table.seek(start)?;
        Ok(Self {
            table,
            layout,
            locations,
        })
    }

    /// Reports on the files and their columns.
    pub fn report(&self) -> Report {
        // The table does not know which columns the layout reads.
        Report {
            private_columns: Vec::new(),
            ignored_columns: Vec::new(),
            ..self.table.report()
        }
    }

    /// The names of the file's locations.
    pub fn locations(&self) -> &BTreeSet<String> {
        &self.locations
    }
}

impl<R: Read + Seek> Iterator for Inventory<R> {
    type Item = Result<Result<InventoryRow, BadLine>, ShopFileError>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            match self.table.next_row().transpose()? {
                Ok(row) if row.cells.as_slice().trim().is_empty() => {}
                row => return Some(row.map(|row| self.layout.read(&row))),
            }
        }
    }
}

impl Layout {
    fn read(&self, row: &Row) -> Result<InventoryRow, BadLine> {
        if row
            .cells
            .iter()
            .skip(row.columns.headers.len())
            .any(|cell| !cell.trim().is_empty())
        {
            return Err(bad_row(row.place.0, "it has more cells than the header"));
        }
        let mut levels = Vec::new();
        let mut exported = None;
        match self {
            Self::Columns(columns) => {
                for at in columns {
                    let units = quantity(row, *at)?;
                    if units.is_some() || is_not_stocked(row.cell(*at)) {
                        let level = units.map(|units| InventoryLevel {
                            units,
                            ..InventoryLevel::default()
                        });
                        levels.push((text(&row.columns.headers[*at], MAX_NAME), level));
                    }
                }
            }
            Self::Rows(location, states) => {
                let mut numbers = [None; 6];
                for (number, column) in numbers.iter_mut().zip(states) {
                    *number = column.map_or(Ok(None), |column| quantity(row, column))?;
                }
                let [new, current, ..] = numbers;
                let [_, current_column, ..] = states;
                if current_column.is_some_and(|column| !row.cell(column).is_empty()) {
                    let current = current.unwrap_or(0);
                    let new = new.filter(|new| *new != current);
                    exported = Some(ExportedQuantity { current, new });
                }
                let level = InventoryLevel::new(numbers);
                let mut cells = states.iter().flatten().map(|column| row.cell(*column));
                if level.is_some() || cells.any(is_not_stocked) {
                    levels.push((text(row.cell(*location), MAX_NAME), level));
                }
            }
        }
        if levels.iter().any(|(name, _)| name.is_empty()) {
            return Err(bad_row(row.place.0, "it has a quantity, but no location"));
        }
        let mut options: Vec<_> = row
            .options()
            .map(|[name, value, _]| {
                let value = text(&value.replace("\\,", ","), MAX_ATTRIBUTE_TEXT);
                (option_name(name), value)
            })
            .collect();
        options
            .retain(|(_, value)| !value.is_empty() && !value.eq_ignore_ascii_case("Default Title"));
        Ok(InventoryRow {
            line: row.place.0.into(),
            levels,
            exported,
            handle: clip(row.text("handle"), 1_000).to_owned(),
            title: text(row.text("name"), MAX_NAME),
            sku: Some(sku(row))
                .filter(|sku| check_sku(sku).is_ok())
                .unwrap_or_default(),
            options,
        })
    }
}

/// Cleans a cell as the import of products does, so that the two can be compared.
fn text(cell: &str, max_length: usize) -> String {
    clip(
        &one_line(&html_escape::decode_html_entities(cell)),
        max_length,
    )
    .to_owned()
}

fn is_not_stocked(cell: &str) -> bool {
    letters(cell) == "notstocked"
}

/// Parses an integer; `None` for an empty cell, or a location that does not carry the variant.
fn quantity(row: &Row, column: usize) -> Result<Option<i64>, BadLine> {
    let cell = row.cell(column);
    if cell.is_empty() || is_not_stocked(cell) {
        return Ok(None);
    }
    let units =
        number(cell, "").filter(|units| units % ONE == 0 && !cell.contains(char::is_alphabetic));
    let invalid = || {
        bad_row(
            row.place.0,
            &format!("the quantity {:?} is not an integer", clip(cell, 40)),
        )
    };
    units
        .and_then(|units| i64::try_from(units / ONE).ok())
        .filter(|units| (-MAX_UNITS..=MAX_UNITS).contains(units))
        .map(Some)
        .ok_or_else(invalid)
}

/// Finds the SKU of the variant that each row describes.
///
/// The handle and the options count first, because a SKU cell can be empty or shared, and the
/// import of products has then derived another SKU. Outside of the handle's product, a SKU matches
/// only together with the title, if the row has one.
///
/// # Errors
/// [`CatalogError::Store`].
pub async fn match_inventory(
    catalog: &Catalog,
    rows: &[InventoryRow],
) -> Result<Vec<Result<String, BadLine>>, CatalogError> {
    let by_slug = variants_by_slug(catalog, rows).await?;
    let skus: Vec<_> = rows.iter().map(|row| row.sku.as_str()).collect();
    let owners = catalog.variants_by_sku(&skus, false).await?;
    let mut matches = Vec::new();
    for (row, owner) in rows.iter().zip(owners) {
        let is_anonymous = row.title.is_empty() && row.handle.is_empty();
        let is_named = owner.is_some_and(|owner| is_anonymous || owner.product.name == row.title);
        let slugs = possible_slugs(&row.handle);
        let source = by_slug.get(&handle_key(&row.handle));
        let found = match source.or_else(|| slugs.iter().find_map(|slug| by_slug.get(slug))) {
            Some(variants) => row.candidates(variants),
            None if is_named => vec![row.sku.clone()],
            None => Vec::new(),
        };
        let reject = |reason| Err(bad_row(u32::try_from(row.line).unwrap_or(u32::MAX), reason));
        matches.push(match &found[..] {
            [sku] => Ok(sku.clone()),
            [] => reject("no variant has this handle and these options: import the products first"),
            _ => reject("several variants have this handle and these options: add the SKU"),
        });
    }
    Ok(matches)
}

/// Returns the key of the product that was imported with a handle, whatever its slug is now. The
/// prefix keeps it apart from slugs.
fn handle_key(handle: &str) -> String {
    format!("/{handle}")
}

/// Reads the variants of the products that the handles may stand for, by slug and by
/// [`handle_key`].
async fn variants_by_slug(
    catalog: &Catalog,
    rows: &[InventoryRow],
) -> Result<HashMap<String, Vec<Choice>>, CatalogError> {
    let slugs: BTreeSet<_> = rows
        .iter()
        .flat_map(|row| possible_slugs(&row.handle))
        .collect();
    let slugs: Vec<_> = slugs.iter().map(String::as_str).collect();
    let skus: Vec<_> = rows.iter().map(|row| row.sku.as_str()).collect();
    let mut ids: Vec<_> = catalog.ids_of_slugs(&slugs).await?.into_values().collect();
    let owners = catalog.ids_of_skus(&skus).await?;
    ids.extend(owners.into_values());
    ids.sort_unstable();
    ids.dedup();
    let mut by_slug = HashMap::new();
    while !ids.is_empty() {
        let products = catalog.stored_products(&ids, MAX_READ_BYTES).await?;
        ids.drain(..products.len());
        for product in products.into_iter().flatten() {
            let handle = product
                .fields
                .origin
                .get(HANDLE)
                .map(|handle| handle_key(handle));
            for key in handle.into_iter().chain([product.fields.slug]) {
                let choices = product.variants.iter().map(|variant| Choice {
                    sku: variant.fields.sku.clone(),
                    options: variant.fields.options.clone(),
                });
                by_slug.insert(key, choices.collect());
            }
        }
    }
    Ok(by_slug)
}
