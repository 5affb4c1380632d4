//! The first pass over a file: which rows belong together, and which SKUs are shared.

use std::collections::{BTreeSet, HashMap, HashSet, VecDeque};
use std::io::{Read, Seek};

use stanchion_catalog::{normalize_sku, slugify};

use super::large_descriptions::BoundedRow;
use super::table::{OPEN_QUOTE, Place, Row, Table};
use super::values::{clip, join, last_mark, one_line};
use super::{ShopFileError, Warnings};
use crate::{BadLine, Reason};

const CUT_OFF: &str = "the file seems to be cut off in its last cell: export it again, or end the row with a line break";

#[derive(Clone, Copy)]
pub(super) struct Entry {
    pub place: Place,
    /// Number of a row that stands for the product; 0 until the product with `key` is found.
    pub first_row: u32,
    key: u64,
    position: i32,
    /// Whether the row has the fields of the product.
    pub is_head: bool,
    pub is_variant: bool,
    pub has_quantity: bool,
}

#[derive(Default)]
pub(super) struct Index {
    /// Rows that were not imported yet, product by product.
    pub entries: VecDeque<Entry>,
    /// Rows whose cells do not match the header, or for which their product has no room.
    pub damaged: VecDeque<(u32, &'static str)>,
    /// Hashes of handles and parents, each with the first row of its product.
    pub first_rows: HashMap<u64, u32>,
    /// Hashes of SKUs, each with its first row and whether further rows have it.
    pub skus: HashMap<u64, (u32, bool)>,
    /// Hashes of the variants of Shopify, without their images.
    variants: HashSet<u64>,
    /// Decimal marks that the prices of the file use.
    pub marks: String,
    pub rows: u64,
}

pub(super) fn hash(text: impl AsRef<[u8]>) -> u64 {
    let hash = blake3::hash(text.as_ref());
    u64::from_be_bytes(std::array::from_fn(|at| hash.as_bytes()[at]))
}

pub(super) fn sku(row: &Row) -> String {
    normalize_sku(one_line(row.text("sku").trim_start_matches('\'')))
}

/// Returns the text from which the slug is made.
pub(super) fn handle(row: &Row) -> String {
    match row.text("handle") {
        "" => slugify(&html_escape::decode_html_entities(row.text("name"))),
        handle => handle.to_owned(),
    }
}

/// Explains why the cells of a row cannot be assigned to the columns.
fn damage(row: &Row, delimiter: u8) -> Option<&'static str> {
    let width = row.columns.headers.len();
    let delimiter = char::from(delimiter);
    // A quote that is not closed swallows the next rows, with their empty cells.
    let has_rows = |cell: &str| {
        cell.contains('\n')
            && cell.contains(&[delimiter; 4].into_iter().collect::<String>())
            && cell.matches(delimiter).count() >= width - 1
    };
    if row.cells.iter().any(has_rows) {
        Some(OPEN_QUOTE)
    } else if row
        .cells
        .iter()
        .skip(width)
        .any(|cell| !cell.trim().is_empty())
    {
        Some(
            "it has more cells than the header; put quotes around values that contain the delimiter",
        )
    } else {
        let price = row.columns.fields.get(&("price", 0));
        price
            .filter(|at| **at >= row.cells.len())
            .map(|_| "it ends before the price; check its quotes, and that the file is complete")
            .or(row.has_open_quote.then_some(OPEN_QUOTE))
    }
}

/// Whether a file ends in the middle of an amount or a status, where `1` may have been `10`. A row
/// `is_short` if all others have more cells.
fn is_cut_off(row: &Row, is_short: bool) -> bool {
    if row.has_line_break {
        return false;
    }
    let ends_in = |field| row.columns.fields.get(&(field, 0)) == Some(&(row.cells.len() - 1));
    if ends_in("status") {
        let status = row.text("status").to_lowercase();
        !matches!(&*status, "" | "active" | "draft" | "archived" | "unlisted")
    } else {
        is_short
            && ["price", "sale_price", "compare_at", "quantity"]
                .into_iter()
                .any(ends_in)
    }
}

impl Index {
    pub(super) fn read<R: Read + Seek>(
        table: &mut Table<R>,
        warnings: &mut Warnings,
    ) -> Result<Self, ShopFileError> {
        let mut index = Self::default();
        let mut seen = HashSet::new();
        // Shopify omits empty cells at the end of a row, so only a last row that is shorter than
        // all others points to damage.
        let mut most_omitted = 0;
        let mut short_row: Option<Row> = None;
        let mut unmapped = BTreeSet::new();
        while let Some(row) = table.next_row()? {
            index.rows += 1;
            let width = row.columns.headers.len();
            if row.cells.as_slice().trim().is_empty() {
                continue;
            }
            if let Some(last) = short_row.take()
                && !last.place.is_in_same_file(row.place)
            {
                warnings.add(&last, "short_row", last.text("name"));
            }
            let omitted = width.saturating_sub(row.cells.len());
            let cut_off = is_cut_off(&row, omitted > most_omitted).then_some(CUT_OFF);
            if let Some(reason) = damage(&row, table.delimiter()).or(cut_off) {
                index.damaged.push_back((table.row, reason));
                continue;
            }
            let row = BoundedRow::new(table, row).row;
            let cells = row.cells.iter().take(width).collect::<Vec<_>>().join("\0");
            // A row without a handle and a name continues the product above it, so it can equal a
            // row of another product.
            let continues = row.is_shopify() && !row.columns.is_list() && handle(&row).is_empty();
            if !continues && !seen.insert(hash(cells)) {
                warnings.add(&row, "repeated_row", row.text("name"));
                continue;
            }
            if !row.is_utf8 {
                warnings.add(&row, "encoding", row.text("name"));
            }
            if row.unmapped_markets().next().is_some() {
                warnings.add(&row, "unmapped_market", "");
                unmapped.extend(row.unmapped_markets().cloned());
            }
            index.add(&row);
            if omitted > most_omitted {
                most_omitted = omitted;
                short_row = Some(row);
            }
        }
        if let Some(row) = short_row {
            warnings.add(&row, "short_row", row.text("name"));
        }
        warnings.set_example("unmapped_market", clip(&join(unmapped.iter(), ", "), 500));
        for entry in index
            .entries
            .iter_mut()
            .filter(|entry| entry.first_row == 0)
        {
            entry.first_row = *index.first_rows.entry(entry.key).or_insert(entry.place.0);
        }
        let entries = index.entries.make_contiguous();
        entries.sort_unstable_by_key(|entry| (entry.first_row, entry.position, entry.place.0));
        Ok(index)
    }

    /// Assigns a row of Shopify to its product.
    fn place_in_shopify(&mut self, row: &Row, sku: &str, entry: &mut Entry) {
        let handle = handle(row);
        let above = self
            .entries
            .back()
            .filter(|_| handle.is_empty() && row.text("name").is_empty());
        entry.key = above.map_or(hash(&handle), |above| above.key);
        entry.first_row = 0;
        let others = ["quantity", "compare_at", "cost", "barcode", "weight"];
        // A variant has a price, if the file has that column.
        let is_filled = |field| !row.text(field).is_empty();
        entry.is_variant = !sku.is_empty()
            || row.options().any(|[_, value, _]| !value.is_empty())
            || match row.get("price") {
                Some(price) => !price.is_empty(),
                None => others.into_iter().any(is_filled) || row.has_market_price(),
            };
        // Some tools repeat the whole variant in the row of each further image.
        let mut cells = vec![sku, row.text("price"), row.text("quantity")];
        cells.extend(row.options().map(|[_, value, _]| value));
        let identity = entry.key ^ hash(cells.join("\0"));
        entry.is_variant = entry.is_variant && self.variants.insert(identity);
        entry.is_head = match row.get("name") {
            Some(name) => !name.is_empty(),
            None => row.options().any(|[name, ..]| !name.is_empty()),
        };
    }

    fn add(&mut self, row: &Row) {
        if let Some((mark, false)) = last_mark(row.text("price"))
            && !self.marks.contains(mark)
        {
            self.marks.push(mark);
        }
        let sku = sku(row);
        let parent = row.text("parent");
        let mut entry = Entry {
            place: row.place,
            first_row: row.place.0,
            key: 0,
            position: 0,
            is_head: true,
            is_variant: true,
            has_quantity: !matches!(row.text("quantity"), "" | "parent"),
        };
        // The prefix keeps these keys apart from slugs.
        let key = |name: &str| hash(format!("/{}", normalize_sku(one_line(name))));
        if row.is_shopify() {
            if !row.columns.is_list() {
                self.place_in_shopify(row, &sku, &mut entry);
            }
        } else if row.is("variation") || (row.text("type").is_empty() && !parent.is_empty()) {
            entry.key = key(parent);
            entry.is_head = false;
            entry.position = row.text("position").parse().unwrap_or(0);
            if !parent.is_empty() {
                entry.first_row = self.first_rows.get(&entry.key).copied().unwrap_or(0);
            }
        } else if row.is("variable") {
            entry.is_variant = false;
            let keys = [key(&sku), key(&format!("id:{}", row.text("id")))];
            self.first_rows
                .extend(keys.map(|key| (key, entry.first_row)));
        }
        if entry.is_variant {
            let known = self.skus.entry(hash(&sku));
            let known = known.and_modify(|(_, is_shared)| *is_shared = true);
            known.or_insert((row.place.0, false));
        }
        self.entries.push_back(entry);
    }
}

pub(super) fn bad_row(number: u32, reason: &str) -> BadLine {
    BadLine {
        line: number.into(),
        reason: Reason::NotAProduct(reason.to_owned()),
    }
}
