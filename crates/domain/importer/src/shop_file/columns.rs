//! The meaning of each column, from the header of a file.

use std::collections::{BTreeMap, HashMap};
use std::sync::LazyLock;

use super::{Format, ShopFileError, sheet};

/// Largest number of metafield columns. Further ones are ignored.
const MAX_CUSTOM: usize = 500;
/// Order of WooCommerce's columns at the start, and around the weight.
const FIRST: &str = "id type sku barcode name published - visibility summary description sale_start sale_end - - in_stock quantity";
const LAST: &str = "backorders - weight - - - - - sale_price price categories tags - images - - parent - - - - - position";
/// Fields of each numbered option or attribute.
pub(super) const OPTION: [&str; 3] = ["option_name", "option_value", "option_visible"];

/// Fields that the variants of a product share, besides the name and the metafields.
const PRODUCT: &str = "summary description seo_title seo_description brand categories type tags published status gift_card images";

/// Meanings by section and normalized text.
static TABLE: LazyLock<HashMap<(&str, String), &str>> = LazyLock::new(|| {
    let mut table = HashMap::new();
    for line in include_str!("columns.txt").lines() {
        let (key, texts) = line.split_once(':').unwrap_or_default();
        if let Some((section, meaning)) = key.split_once(' ') {
            let keys = texts.split('|').map(|text| (section, letters(text)));
            table.extend(keys.map(|key| (key, meaning)));
        }
    }
    table
});

pub(super) fn letters(text: &str) -> String {
    text.to_lowercase()
        .replace(|c: char| !c.is_alphabetic(), "")
}

/// Looks up a header or a word in a section of `columns.txt`.
pub(super) fn meaning(section: &'static str, text: &str) -> Option<&'static str> {
    TABLE.get(&(section, letters(text))).copied()
}

fn number(header: &str) -> Option<u32> {
    let digits: String = header.matches(char::is_numeric).collect();
    digits.parse().ok()
}

/// Splits `Weight (kg)` into its label and the text in parentheses.
fn parenthesis(header: &str) -> Option<(&str, &str)> {
    header.strip_suffix(')')?.rsplit_once('(')
}

pub(super) struct Columns {
    pub format: Format,
    pub headers: Vec<String>,
    /// Column of each field. The number is that of an option, and otherwise 0.
    pub fields: BTreeMap<(&'static str, u32), usize>,
    /// Metafields: the column, the name of the attribute, and whether it is public.
    pub custom: Vec<(usize, String, bool)>,
    pub milligrams_per_unit: i128,
    /// First column that was recognized only by its position.
    pub guessed: Option<usize>,
}

impl Columns {
    pub(super) fn new(headers: &[String]) -> Result<Self, ShopFileError> {
        let shopify = Self::named(Format::Shopify, headers);
        let mut woo = Self::named(Format::WooCommerce, headers);
        woo.fill_by_position();
        // `sku` and `name` are also headers of WooCommerce, but it writes them with capital letters.
        let is_foreign = |(at, header): (usize, &String)| {
            !sheet::is_column(header)
                && (woo.is_used(at) || shopify.fields.values().any(|column| *column == at))
        };
        let may_be_sheet = sheet::is_header(headers) && !headers.iter().enumerate().any(is_foreign);
        let as_sheet = || Self {
            headers: headers.to_vec(),
            ..Self::named(Format::Stanchion, &[])
        };
        if may_be_sheet
            && headers
                .iter()
                .any(|header| header == "sku" || header == "id")
        {
            return Ok(as_sheet());
        }
        let has_handle = shopify.has(&["handle"]);
        let has_product = has_handle || headers.iter().any(|header| header.starts_with("Variant "));
        let is_list = woo.has(&["id", "sku"])
            && woo.fields.len() + woo.custom.len() > 1
            && shopify.fields.values().all(|at| woo.is_used(*at));
        let is_woo = woo.has(&["price", "parent", "in_stock", "visibility"])
            || (woo.has(&["sku"]) && woo.has(&["quantity", "summary"]))
            || is_list;
        // WooCommerce would ignore the price of `SKU,Name,Price`.
        let is_woo = is_woo
            && (!may_be_sheet
                || headers
                    .iter()
                    .enumerate()
                    .all(|(at, header)| woo.is_used(at) || !sheet::is_column(header)));
        if is_woo && woo.has(&["id", "sku", "name"]) && !(has_product && shopify.has(&["price"])) {
            return Ok(woo.with_weight_unit().with_sale_dates());
        }
        let reason = if has_product && shopify.has(&["inventory"]) && !shopify.has(&["price"]) {
            let format = Format::ShopifyInventory;
            return Ok(Self { format, ..shopify });
        } else if has_product && !has_handle && shopify.has_product_fields() {
            "the file has product-level columns, but does not say which rows belong together: add the column `Handle`".to_owned()
        } else if has_handle || (has_product && shopify.has(&["price", "sku"])) {
            return Ok(shopify);
        } else if may_be_sheet {
            return Ok(as_sheet());
        } else {
            let found: String = headers.join(", ").chars().take(100).collect();
            format!(
                "the file is not a product export: it needs Stanchion's columns such as `sku` and `regular_price`, Shopify's `Handle` and \
                 `Variant Price`, or WooCommerce's `SKU` and `Regular price`, but begins with {found:?}"
            )
        };
        Err(ShopFileError::Invalid(reason))
    }

    /// Lists the columns with fields that the variants of a product share, besides the name.
    pub(super) fn product_fields(&self) -> impl Iterator<Item = usize> {
        let named = PRODUCT
            .split(' ')
            .filter_map(|field| self.fields.get(&(field, 0)));
        named
            .copied()
            .chain(self.custom.iter().map(|custom| custom.0))
    }

    pub(super) fn has_product_fields(&self) -> bool {
        self.product_fields().next().is_some()
    }

    /// Whether the file has one of these fields.
    pub(super) fn has(&self, fields: &[&'static str]) -> bool {
        fields
            .iter()
            .any(|field| self.fields.contains_key(&(*field, 0)))
    }

    /// Whether the values of a column are imported.
    pub(super) fn is_used(&self, column: usize) -> bool {
        let mut fields = self.fields.iter();
        fields.any(|(key, at)| *at == column && key.0 != "inventory")
            || self.custom.iter().any(|custom| custom.0 == column)
    }

    fn named(format: Format, headers: &[String]) -> Self {
        let is_shopify = format == Format::Shopify;
        let section = if is_shopify { "shopify" } else { "woocommerce" };
        let mut fields = BTreeMap::new();
        let mut custom = Vec::new();
        for (at, header) in headers.iter().enumerate() {
            let (label, detail) = parenthesis(header).unwrap_or_default();
            let weight = || meaning(section, label).filter(|field| *field == "weight");
            let number = number(header);
            let fits = |field: &&str| number.is_none() || field.starts_with("option_");
            if let Some(field) = meaning(section, header).or_else(weight).filter(fits) {
                fields.entry((field, number.unwrap_or(0))).or_insert(at);
            } else if let Some(key) = detail.strip_prefix("product.metafields.") {
                // Only Shopify's own taxonomy is known to be meant for shoppers.
                let is_public = key.starts_with("shopify.");
                let name = if is_public { label } else { key };
                custom.push((at, name.to_owned(), is_public));
            } else if let Some((prefix, key)) = header.split_once(':')
                && !prefix.contains(char::is_numeric)
            {
                custom.push((at, key.to_owned(), false));
            }
        }
        custom.truncate(MAX_CUSTOM);
        let headers = headers.to_vec();
        Self {
            format,
            headers,
            fields,
            custom,
            milligrams_per_unit: 1_000,
            guessed: None,
        }
    }

    /// Recognizes a complete export in any language by its weight and three dimensions. Newer versions have two more columns before them.
    fn fill_by_position(&mut self) {
        let unit = |at: usize| Some(parenthesis(self.headers.get(at)?)?.1);
        let fits = |at: &usize| unit(*at).is_some() && at + 20 < self.headers.len();
        let is_size = |at: &usize| {
            (1..4).all(|n| unit(at + n).is_some_and(|other| Some(other) == unit(at + 1)))
        };
        let Some(weight) = (17..20).filter(fits).find(is_size) else {
            return;
        };
        let is_new = |field: &&str| weight == 19 || *field != "barcode";
        let mut found: Vec<_> = FIRST.split(' ').filter(is_new).zip(0..).collect();
        found.extend(LAST.split(' ').zip(weight - 2..));
        // An attribute has four or five adjacent columns with its number, and a download has three.
        let labels = self
            .headers
            .iter()
            .filter_map(|header| header.split(':').next());
        let numbers: Vec<_> = labels.map(number).collect();
        let mut at = 0;
        for run in numbers.chunk_by(|a, b| a == b) {
            if run[0].is_some() && matches!(run.len(), 4 | 5) {
                found.extend(OPTION.into_iter().zip(at..));
            }
            at += run.len();
        }
        for (field, at) in found {
            let key = (field, numbers[at].unwrap_or(0));
            if field != "-" && !self.fields.contains_key(&key) && !self.is_used(at) {
                self.fields.insert(key, at);
                self.guessed.get_or_insert(at);
            }
        }
    }

    /// Ignores the dates of a sale whose price is missing.
    fn with_sale_dates(mut self) -> Self {
        if !self.has(&["sale_price"]) {
            self.fields.retain(|key, _| !key.0.starts_with("sale_"));
        }
        self
    }

    /// Ignores a weight whose unit is unknown.
    fn with_weight_unit(mut self) -> Self {
        let header = self.fields.get(&("weight", 0)).map(|at| &self.headers[*at]);
        match header.and_then(|header| meaning("unit", parenthesis(header)?.1)?.parse().ok()) {
            Some(milligrams) => self.milligrams_per_unit = milligrams,
            None => drop(self.fields.remove(&("weight", 0))),
        }
        self
    }
}
