//! Our own CSV, with one row for each variant, for editing in a spreadsheet.
//!
//! A cell has no type, so `42` could be a number or a text, and a spreadsheet writes `19.90` back
//! as `19.9`. An import therefore compares each cell with the one that an export would write, and
//! changes only the fields whose cells differ.
//!
//! Each row repeats the cells of its product. The merchant may change one of them, sort the rows,
//! and delete the column `slug`. So the import first asks the catalog which rows belong together,
//! and then plans each product from all its rows.

pub(super) mod cells;
mod columns;
mod export;
pub(super) mod formulas;
mod product;
mod row;

use std::collections::{HashMap, HashSet};
use std::io::{self, Read, Seek};
use std::sync::Arc;

use stanchion_catalog::limits::MAX_RAW_DESCRIPTION_BYTES;
use stanchion_catalog::{Catalog, CatalogError, FieldError, check_sku, is_slug};
use stanchion_kernel::{Timestamp, Uuid};

use self::columns::PRICE;
pub(super) use self::columns::{column, market_column};
pub use self::export::line;
pub use self::export::{SheetColumns, SheetStock};
use self::product::SheetProduct;
use self::row::SheetRow;
use super::mapping::IGNORE;
use super::markets::named_markets;
use super::table::{OPEN_QUOTE, Place, Row, Table};
use super::{Mapping, Report, ShopFileError};
use crate::import::batch::Batcher;
use crate::import::seen::SeenSkus;
use crate::{BadLine, ImportFailure, Reason};

/// Number of rows whose products are looked up at once.
const LOOKUP_ROWS: usize = 1_000;

/// The cells that identify the variant and the product of a row.
struct Names {
    place: Place,
    sku: Option<String>,
    id: Option<Uuid>,
    slug: Option<String>,
}

/// A row with the product that it belongs to.
struct Entry {
    place: Place,
    /// Number of the first row of that product.
    first_row: u32,
    /// Its id, if it is stored.
    product: Option<Uuid>,
}

/// The rows that have been looked up.
#[derive(Default)]
struct Index {
    entries: Vec<Entry>,
    /// The first row of each product, by its id, or by a hash of the slug of a new one.
    first_rows: HashMap<Uuid, u32>,
}

impl Index {
    /// Adds rows to the product of their SKU or id, or else to that of their slug.
    async fn add(&mut self, catalog: &Catalog, rows: Vec<Names>) -> Result<(), CatalogError> {
        let skus: Vec<_> = rows.iter().filter_map(|row| row.sku.as_deref()).collect();
        let slugs: Vec<_> = rows.iter().filter_map(|row| row.slug.as_deref()).collect();
        let by_sku = catalog.ids_of_skus(&skus).await?;
        let by_slug = catalog.ids_of_slugs(&slugs).await?;
        for row in rows {
            let owner = match (&row.sku, row.id) {
                (Some(sku), _) => by_sku.get(sku).copied(),
                (None, Some(id)) => catalog.variant(id).await?.map(|found| found.product.id),
                (None, None) => None,
            };
            let product = owner.or_else(|| by_slug.get(row.slug.as_ref()?).copied());
            let key = product.or_else(|| {
                let hash = blake3::hash(row.slug.as_ref()?.as_bytes());
                Some(Uuid::from_bytes(*hash.as_bytes().first_chunk()?))
            });
            let number = row.place.0;
            self.entries.push(Entry {
                place: row.place,
                first_row: key.map_or(number, |key| *self.first_rows.entry(key).or_insert(number)),
                product,
            });
        }
        Ok(())
    }
}

/// The rows of a file. It blocks, and it holds the cells of one product at a time.
pub struct Sheet<R> {
    table: Table<R>,
    /// The usual spelling of each header; empty if it is not one of ours.
    columns: Arc<[String]>,
    /// The first `exported_at` in the file. It also applies to rows without one, which the merchant
    /// has added.
    exported_at: Option<Timestamp>,
}

impl<R: Read + Seek> Sheet<R> {
    /// Reads all files once from their start, so an unreadable file fails before its first row.
    pub fn open(files: Vec<R>, mapping: &Mapping) -> Result<Self, ShopFileError> {
        let mut table = Table::open(files, mapping)?;
        let stated = table.columns.stated.iter().cloned();
        let columns: Vec<_> = stated
            .map(|field| field.filter(|field| field != IGNORE))
            .collect();
        let mut seen = HashSet::new();
        if let Some(twice) = columns
            .iter()
            .flatten()
            .find(|column| !seen.insert(*column))
        {
            return Err(table.columns.refusal(format!(
                "the file has the column `{twice}` twice: remove one, or map one to `ignore` if their headers differ"
            )));
        }
        let has = |name: &str| seen.iter().any(|column| *column == name);
        if has(PRICE) && has("regular_price") {
            if has("sale_price") {
                let reason = "the file has `price` beside `regular_price` and `sale_price`, which decide what shoppers pay: map `price` to `ignore`, and choose the format `stanchion`";
                return Err(table.columns.refusal(reason.to_owned()));
            }
            // A column such as `New price` is meant to replace `price`, and not to be crossed out
            // beside it.
            if table.columns.certain_regular_price().is_none() {
                let reason = "the columns `price` and `regular_price` both set the regular price: map `price` to `sale_price` if it has reduced prices, or else to `ignore`";
                return Err(table.columns.refusal(reason.to_owned()));
            }
        }
        // The export starts with a byte order mark, which becomes letters in front of the first
        // header if it is read in another encoding.
        let first = table.columns.headers.first().map_or("", String::as_str);
        if table.columns.stated.first() == Some(&None)
            && column(first.trim_start_matches(|c: char| !c.is_ascii() || c == '?')).is_some()
        {
            let reason = "the spreadsheet has garbled the letters of this file: open the export again, and choose UTF-8";
            return Err(ShopFileError::Invalid(reason.to_owned()));
        }
        let start = table.next_place();
        let time_column = columns
            .iter()
            .position(|column| column.as_deref() == Some("exported_at"));
        let mut exported_at = None;
        while let Some(row) = table.next_row()? {
            exported_at =
                exported_at.or_else(|| cells::read(row.cells.get(time_column?)?).parse().ok());
        }
        table.seek(start)?;
        let columns = columns.into_iter().map(Option::unwrap_or_default).collect();
        Ok(Self {
            table,
            columns,
            exported_at,
        })
    }

    /// Whether the file can create products, unlike a list of prices or quantities.
    pub(crate) fn has_products(&self) -> bool {
        self.table.columns.has_products()
    }

    /// Whether the file has this column, and the user has not said what to do with it.
    fn has_unread_column(&self, name: &str) -> bool {
        let columns = &self.table.columns;
        columns
            .headers
            .iter()
            .zip(&columns.stated)
            .any(|(header, field)| field.is_none() && header.eq_ignore_ascii_case(name))
    }

    /// Passes the draft of each product to `batcher`, in the order of their first rows.
    pub(crate) async fn read(
        mut self,
        catalog: Catalog,
        seen: SeenSkus,
        set_stock: bool,
        mut batcher: Batcher,
    ) -> Result<Report, ImportFailure> {
        // An empty shop has nothing that the ids and versions of an export could refer to.
        let first = catalog.scan(None, &[]).await?;
        if first.products.is_empty() && first.unreadable.is_empty() && first.next.is_none() {
            let is_used = |column: &String| column != "id" && column != "version";
            let keep = |column: &String| Some(column.clone()).filter(is_used).unwrap_or_default();
            self.columns = self.columns.iter().map(keep).collect();
        }
        // Ignoring these columns would save yen as the shop's euros, or French names as the
        // originals.
        if self.has_unread_column("market")
            && !catalog
                .markets()
                .await
                .map_err(CatalogError::from)?
                .is_empty()
        {
            let reason = "a column cannot choose the market of a row: use columns such as `regular_price:us`, or map `market` to `ignore`";
            return Err(ImportFailure::Options(reason.to_owned()));
        }
        if self.has_unread_column("locale")
            && !catalog
                .locale_tags()
                .await
                .map_err(CatalogError::from)?
                .is_empty()
        {
            let reason = "a column cannot choose the locale of a row: send translations to `POST /v1/translations`, or map `locale` to `ignore`";
            return Err(ImportFailure::Options(reason.to_owned()));
        }
        let keys = self
            .columns
            .iter()
            .filter_map(|column| Some(market_column(column)?.1));
        let markets = named_markets(keys.collect(), batcher.markets())?;
        let entries = self.index(&catalog, seen, &batcher).await?;
        let restores = self.has_products();
        let mut products = 0;
        for entries in entries.chunk_by(|a, b| a.first_row == b.first_row) {
            let mut product = SheetProduct::new(
                entries[0].product,
                set_stock,
                restores,
                Arc::clone(&markets),
            );
            for entry in entries {
                let row = self.table.row_at(entry.place).map_err(io::Error::from)?;
                let row = SheetRow::new(&self.columns, &row, product.last_row(), self.exported_at);
                if let Err(bad) = product.add(row) {
                    batcher.reject(bad).await?;
                }
            }
            products += 1;
            batcher.add(product, None).await?;
        }
        batcher.flush().await?;
        Ok(Report {
            products,
            variants: entries.len() as u64,
            ..self.table.report()
        })
    }

    /// Lists the rows by product, and rejects those that cannot belong to any.
    async fn index(
        &mut self,
        catalog: &Catalog,
        seen: SeenSkus,
        batcher: &Batcher,
    ) -> Result<Vec<Entry>, ImportFailure> {
        let mut index = Index::default();
        let mut rows = Vec::new();
        while let Some(row) = self.table.next_row().map_err(io::Error::from)? {
            if row.cells.as_slice().trim().is_empty() {
                continue;
            }
            match self.names(&row, &seen) {
                Ok(names) => rows.push(names),
                Err(reason) => {
                    let line = row.place.0.into();
                    batcher.reject(BadLine { line, reason }).await?;
                }
            }
            if rows.len() == LOOKUP_ROWS {
                batcher.check()?;
                index.add(catalog, std::mem::take(&mut rows)).await?;
            }
        }
        index.add(catalog, rows).await?;
        index.entries.sort_by_key(|entry| entry.first_row);
        Ok(index.entries)
    }

    fn names(&self, row: &Row, seen: &SeenSkus) -> Result<Names, Reason> {
        // A missing cell must not count as an empty one, which would clear its field.
        let mut further = row.cells.iter().skip(self.columns.len());
        if row.cells.len() < self.columns.len() || further.any(|cell| !cell.trim().is_empty()) {
            let reason = "it has more or fewer cells than the header: check its quotes";
            return Err(Reason::NotAProduct(reason.to_owned()));
        }
        if row.has_open_quote {
            return Err(Reason::NotAProduct(OPEN_QUOTE.to_owned()));
        }
        // No field can be that long, and checking one takes several copies of it.
        let mut cells = self.columns.iter().zip(&row.cells);
        let is_large = |cell: &str| cell.len() > MAX_RAW_DESCRIPTION_BYTES;
        if let Some((column, _)) = cells.find(|(name, cell)| !name.is_empty() && is_large(cell)) {
            let message = "has more than 1 MiB: shorten it, or check its quotes";
            return Err(Reason::Invalid(vec![row::error(column, message)]));
        }
        let filled = |name: &str| {
            let at = self.columns.iter().position(|column| column == name)?;
            Some(cells::read(&row.cells[at])).filter(|cell| !cell.is_empty())
        };
        let id = filled("id").map(|id| id.parse::<Uuid>()).transpose();
        let invalid = || FieldError::new("/id", "must be the id from an export, or empty");
        let id = id.map_err(|_| Reason::Invalid(vec![invalid()]))?;
        let sku = filled("sku").map(stanchion_catalog::normalize_sku);
        let key = sku
            .clone()
            .or(id.map(|id| id.to_string()))
            .unwrap_or_default();
        check_sku(&key).map_err(Reason::Invalid)?;
        seen.claim(&key, row.place.0.into())?;
        Ok(Names {
            place: row.place,
            sku,
            id,
            slug: filled("slug").filter(|slug| is_slug(slug)),
        })
    }
}
