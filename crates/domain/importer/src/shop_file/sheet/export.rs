//! Writes the rows of our CSV.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use bytes::Bytes;
use serde_json::{Value, json};
use stanchion_catalog::{
    Attributes, Audience, MarketEntries, MarketEntry, Markets, Product, ShownVariant, VariantView,
};
use stanchion_kernel::Timestamp;

use super::columns::{FIXED, Field, MARKET_FIELDS, Part, market_column};
use super::{cells, formulas};
use crate::shop_file::table::DELIMITERS;

/// The columns that only editors get. Other exports leave out sales that are not in effect, and
/// without the date columns, an import does not take that for their removal.
const PRIVATE: [&str; 3] = ["sale_starts_at", "sale_ends_at", "cost"];
/// The columns that only an export with the stock has.
const STOCK: [&str; 3] = ["exported_quantity", "quantity", "exported_at"];
/// Largest number of options and attributes that get a column.
const MAX_NAMED_COLUMNS: usize = 500;
/// Largest number of their names that an export counts.
const MAX_NAMES: usize = 100_000;
/// Size after which a chunk ends. Each row repeats its product's description, so the rows of one
/// product can be hundreds of megabytes.
const CHUNK_BYTES: usize = 256 << 10;

/// The stock of some exported products.
#[derive(Clone, Debug, Default)]
pub struct SheetStock {
    /// The units of each SKU whose stock one number can describe.
    pub on_hand: HashMap<String, i64>,
    /// The database's time just before they were read.
    pub read_at: Option<Timestamp>,
}

/// The columns of an export.
#[derive(Clone, Debug)]
pub struct SheetColumns {
    audience: Audience,
    columns: Vec<String>,
    /// The currency of each market that has columns.
    currencies: HashMap<String, String>,
    /// Number of products with each option and attribute, by its column.
    counts: BTreeMap<String, usize>,
}

impl SheetColumns {
    /// Creates the fixed columns.
    pub fn new(audience: Audience, has_quantity: bool) -> Self {
        let fixed = FIXED
            .into_iter()
            .map(|(name, _)| name)
            .filter(|name| has_quantity || !STOCK.contains(name))
            .filter(|name| audience == Audience::Editor || !PRIVATE.contains(name));
        Self {
            audience,
            columns: fixed.map(str::to_owned).collect(),
            currencies: HashMap::new(),
            counts: BTreeMap::new(),
        }
    }

    /// Adds the columns of each market, if the export is for an editor.
    pub fn add_markets(&mut self, markets: &Markets) {
        if self.audience != Audience::Editor {
            return;
        }
        for market in markets.iter() {
            let key = &market.key;
            self.columns
                .extend(MARKET_FIELDS.map(|field| format!("{field}:{key}")));
            self.currencies
                .insert(key.clone(), market.fields.currency.clone());
        }
    }

    /// Adds columns for the options and attributes of a product.
    pub fn add(&mut self, product: &Product) {
        let shown = product.shown_to(self.audience);
        let summary = shown.summary();
        let mut columns = BTreeSet::new();
        let mut add = |prefix: &str, public: &Attributes, private: Option<Attributes>| {
            for (name, _) in public.iter() {
                columns.insert(format!("{prefix}attribute:{name}"));
            }
            for (name, _) in private.unwrap_or_default().iter() {
                columns.insert(format!("{prefix}private:{name}"));
            }
        };
        add("", &summary.attributes, summary.private_attributes);
        for variant in shown.variants().map(ShownVariant::view) {
            add("variant_", &variant.attributes, variant.private_attributes);
        }
        columns.extend(
            summary
                .options
                .iter()
                .map(|option| format!("option:{}", option.name)),
        );
        for column in columns {
            if self.counts.len() < MAX_NAMES || self.counts.contains_key(&column) {
                *self.counts.entry(column).or_default() += 1;
            }
        }
    }

    /// Keeps 500 columns, for the options and the most common attributes, and returns the line with
    /// the headers.
    pub fn finish(&mut self) -> Vec<u8> {
        let is_attribute = |column: &str| !column.starts_with("option:");
        let mut named: Vec<_> = std::mem::take(&mut self.counts).into_iter().collect();
        named.sort_by_key(|(column, count)| (is_attribute(column), std::cmp::Reverse(*count)));
        named.truncate(MAX_NAMED_COLUMNS);
        named.sort_by_cached_key(|(column, _)| (is_attribute(column), column.clone()));
        self.columns
            .extend(named.into_iter().map(|(column, _)| column));
        line(self.columns.iter())
    }

    /// Returns the rows of some products in chunks.
    pub fn rows(
        self: Arc<Self>,
        products: Vec<Product>,
        stock: SheetStock,
    ) -> impl Iterator<Item = Bytes> + Send {
        let audience = self.audience;
        let variants = products.into_iter().flat_map(move |product| {
            let view = product.shown_to(audience).view();
            let details = Arc::new(json!(view.details));
            let mut entries: HashMap<_, _> = product
                .variants
                .into_iter()
                .map(|variant| (variant.id, variant.fields.markets))
                .collect();
            view.variants.into_iter().map(move |variant| {
                let markets = entries.remove(&variant.id).unwrap_or_default();
                (Arc::clone(&details), variant, markets)
            })
        });
        let mut rows = variants
            .map(move |(product, variant, markets)| self.row(&product, &variant, &markets, &stock));
        std::iter::from_fn(move || {
            let mut chunk = rows.next()?;
            while chunk.len() < CHUNK_BYTES
                && let Some(row) = rows.next()
            {
                chunk.extend(row);
            }
            Some(Bytes::from(chunk))
        })
    }

    /// The column `quantity` stays empty, so that an import sets only the quantities that the
    /// merchant has entered.
    fn row(
        &self,
        product: &Value,
        view: &VariantView,
        markets: &MarketEntries,
        stock: &SheetStock,
    ) -> Vec<u8> {
        let document = json!(view);
        let currency = &view.price.currency;
        let in_shop = MarketEntry {
            regular_price: Some(view.regular_price),
            sale: view.sale,
            enabled: view.enabled,
        };
        let cell = |column: &str| {
            if let Some((field, key)) = market_column(column) {
                let entry = markets.get(key).copied().unwrap_or_default();
                return entry_cell(field, entry, self.currencies.get(key)?);
            }
            match column {
                "id" => Some(view.id.to_string()),
                "version" => Some(product["version"].to_string()),
                "sku" => Some(cells::protect(view.sku.clone())),
                "cost" => view.cost.map(|cost| cells::write_amount(cost, currency)),
                "exported_quantity" => stock.on_hand.get(&view.sku).map(i64::to_string),
                "exported_at" => stock.read_at.map(time_cell),
                _ if MARKET_FIELDS.contains(&column) => entry_cell(column, in_shop, currency),
                _ => Field::of(column).map(|field| match field.part {
                    Part::Product => cells::protect(field.text(product)),
                    Part::Variant => cells::protect(field.text(&document)),
                }),
            }
        };
        line(
            self.columns
                .iter()
                .map(|column| cell(column).unwrap_or_default()),
        )
    }
}

/// Writes one of the [`MARKET_FIELDS`]. A converted price stays empty, because an import would make
/// it the variant's own.
fn entry_cell(field: &str, entry: MarketEntry, currency: &str) -> Option<String> {
    match field {
        "enabled" => Some(cells::write_flag(entry.enabled)),
        "regular_price" => Some(cells::write_amount(entry.regular_price?, currency)),
        "sale_price" => Some(cells::write_amount(entry.sale?.price, currency)),
        "sale_starts_at" => entry.sale?.starts_at.map(time_cell),
        "sale_ends_at" => entry.sale?.ends_at.map(time_cell),
        "currency" => Some(currency.to_owned()),
        _ => None,
    }
}

fn time_cell(time: Timestamp) -> String {
    cells::protect(cells::text(&json!(time)).replace(".000000Z", "Z"))
}

/// Writes a row of a CSV file. The caller protects the start of each text.
///
/// A spreadsheet may split at several delimiters at once, so a cell with any of them gets quotes.
/// It may also ignore the quotes, so a formula within a cell gets an apostrophe: `Mug;'=1+1;`.
pub fn line(cells: impl Iterator<Item = impl AsRef<str>>) -> Vec<u8> {
    let needs_quotes = |byte: u8| DELIMITERS.contains(&byte) || b"\"\r\n".contains(&byte);
    let mut row = String::new();
    for (at, cell) in cells.enumerate() {
        if at > 0 {
            row.push(',');
        }
        let cell = formulas::escape(cell.as_ref());
        if cell.bytes().any(needs_quotes) {
            row.extend(["\"", &cell.replace('"', "\"\""), "\""]);
        } else {
            row.push_str(&cell);
        }
    }
    row.push_str("\r\n");
    row.into_bytes()
}
