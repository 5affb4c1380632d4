//! The meaning of each column, from the header of a file.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::LazyLock;

use super::mapping::{
    Column, IGNORE, Mapping, likely_field, names_regular_price, propose, resembled_amount,
};
use super::markets::MarketField;
use super::unread::Unread;
use super::{Format, ShopFileError, sheet};

/// Largest number of metafield columns. Further ones are ignored.
const MAX_CUSTOM: usize = 500;
/// Order of WooCommerce's columns at the start, and around the weight.
const FIRST: &str = "id type sku barcode name published - visibility summary description sale_start sale_end taxable - in_stock quantity";
const LAST: &str = "backorders - weight - - - - - sale_price price categories tags - images - - parent - - - - - position";
/// Fields of each numbered option or attribute.
pub(super) const OPTION: [&str; 3] = ["option_name", "option_value", "option_visible"];

/// Fields that the variants of a product share, besides the name and the metafields.
const PRODUCT: &str = "summary description seo_title seo_description brand categories type tags published visibility status gift_card images";
/// Fields that a list of WooCommerce can change.
const VARIANT: [&str; 9] = [
    "price",
    "sale_price",
    "cost",
    "quantity",
    "in_stock",
    "backorders",
    "barcode",
    "weight",
    "taxable",
];

const TRANSLATIONS: &str = "the file has translations, not products: upload it under Translations in the console, or to `POST /v1/translations`";
const MIXED: &str = "the file mixes Shopify's `Handle` with our columns: choose the format `shopify`, or map the handle to `ignore`";

/// The sections of `columns.txt`, each with its meanings and their normalized texts in order.
static SECTIONS: LazyLock<HashMap<&str, Vec<(&str, String)>>> = LazyLock::new(|| {
    let mut sections = HashMap::<_, Vec<_>>::new();
    for line in include_str!("columns.txt").lines() {
        let (key, texts) = line.split_once(':').unwrap_or_default();
        if let Some((section, meaning)) = key.split_once(' ') {
            let entries = texts.split('|').map(|text| (meaning, letters(text)));
            sections.entry(section).or_default().extend(entries);
        }
    }
    sections
});

/// Lists the meanings in a section of `columns.txt`, once with each of their texts.
pub(super) fn section(name: &str) -> impl Iterator<Item = (&'static str, &'static str)> {
    SECTIONS[name]
        .iter()
        .map(|(meaning, text)| (*meaning, text.as_str()))
}

pub(super) fn letters(text: &str) -> String {
    text.to_lowercase()
        .replace(|c: char| !c.is_alphabetic(), "")
}

/// Looks up a header or a word in a section of `columns.txt`.
pub(super) fn meaning(name: &str, text: &str) -> Option<&'static str> {
    let text = Some(letters(text)).filter(|text| !text.is_empty())?;
    section(name).find_map(|(meaning, known)| (known == text).then_some(meaning))
}

fn number(header: &str) -> Option<u32> {
    let digits: String = header.matches(char::is_numeric).collect();
    digits.parse().ok()
}

/// Splits `Weight (kg)` into its label and the text in parentheses.
fn parenthesis(header: &str) -> Option<(&str, &str)> {
    header.strip_suffix(')')?.rsplit_once('(')
}

/// The way in which a metafield becomes an attribute.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Custom {
    Private,
    Public,
    /// A public list of values from Shopify's taxonomy.
    Taxonomy,
}

pub(super) struct Columns {
    pub format: Format,
    pub headers: Vec<String>,
    /// The field that the user has stated for each column. In our own CSV, also the one that its
    /// header names.
    pub stated: Vec<Option<String>>,
    /// Column of each field. The number is that of an option, or tells the columns of SEO plugins
    /// apart. Otherwise it is 0.
    pub fields: BTreeMap<(&'static str, u32), usize>,
    /// Metafields: the column, the name of the attribute, and its kind.
    pub custom: Vec<(usize, String, Custom)>,
    /// Shopify's market columns that the user has mapped, by their meaning and the market's key.
    pub markets: BTreeMap<(MarketField, String), usize>,
    /// The other columns whose headers are those of a market.
    pub unmapped_markets: Vec<(usize, MarketField)>,
    /// What is known about each column that is not read.
    pub unread: Vec<Option<Unread>>,
    pub milligrams_per_unit: i128,
    /// First column that was recognized only by its position.
    pub guessed: Option<usize>,
}

impl Columns {
    pub(super) fn new(headers: &[String], mapping: &Mapping) -> Result<Self, ShopFileError> {
        let has_header = |name: &str| headers.iter().any(|header| header == name);
        if ["field", "locale", "translation", "version"]
            .into_iter()
            .all(has_header)
        {
            return Err(ShopFileError::Invalid(TRANSLATIONS.to_owned()));
        }
        let stated = mapping.fields(headers).map_err(|reason| {
            Self::named(Format::Stanchion, headers, &vec![None; headers.len()]).refusal(reason)
        })?;
        let mut columns = match mapping.format {
            Some(format) => Self::named(format, headers, &stated),
            None => Self::best(headers, &stated),
        };
        if columns.format == Format::WooCommerce && columns.is_list() {
            // The name may be that of a variation, such as "Hoodie - S".
            columns
                .fields
                .retain(|(field, _), _| !matches!(*field, "name" | "parent" | "position"));
        }
        match columns.obstacle() {
            Some(reason) => Err(columns.refusal(reason)),
            None if mapping.format.is_none() && columns.drops_handle() => {
                Err(columns.refusal(MIXED.to_owned()))
            }
            None => Ok(columns),
        }
    }

    /// Gives no column a meaning.
    pub(super) fn plain(headers: &[String]) -> Self {
        Self::named(
            Format::Stanchion,
            headers,
            &vec![Some(IGNORE.to_owned()); headers.len()],
        )
    }

    /// Chooses the format that explains the most columns, among those that the file can have.
    fn best(headers: &[String], stated: &[Option<String>]) -> Self {
        let [own, woo, mut shopify] = [Format::Stanchion, Format::WooCommerce, Format::Shopify]
            .map(|format| Self::named(format, headers, stated));
        // An export names its SKUs itself.
        if stated.iter().flatten().any(|field| field == "sku") {
            return own;
        }
        // Any supplier has headers such as `Brand` and `Type`, so they must not turn a list with
        // our columns into a file of WooCommerce.
        let is_only_ours = |at: usize| {
            matches!(&*headers[at], "sku" | "id") || (own.is_used(at) && !woo.is_used(at))
        };
        let is_own_list = own.explained() > 1 && (0..headers.len()).any(is_only_ours);
        let is_only_woo = |field| {
            woo.fields
                .get(&(field, 0))
                .is_some_and(|at| !own.is_used(*at))
        };
        let is_woo_export = !woo.is_list() && (is_only_woo("price") || is_only_woo("parent"));
        // A list of WooCommerce does not read names, so it would have nothing left to change.
        let only_renames = woo.is_list() && woo.has(&["name"]) && woo.explained() == 2;
        let may_be_woo = (is_woo_export || !is_own_list)
            && !only_renames
            && woo.has(&["id", "sku", "name"])
            && woo.explained() >= shopify.explained().max(2);
        let may_be_shopify = !shopify.is_list()
            || shopify
                .fields
                .values()
                .any(|at| headers[*at].starts_with("Variant "));
        if shopify.has(&["inventory"]) && !shopify.has(&["price"]) {
            shopify.format = Format::ShopifyInventory;
        }
        let mut best = own;
        for (other, is_possible) in [(woo, may_be_woo), (shopify, may_be_shopify)] {
            if is_possible && other.explained() >= best.explained() {
                best = other;
            }
        }
        best
    }

    /// Whether the column that tells Shopify's repeated SKUs apart would go unread.
    fn drops_handle(&self) -> bool {
        let is_dropped = |at: usize| {
            matches!(&*self.headers[at], "Handle" | "URL handle") && self.stated[at].is_none()
        };
        self.format == Format::Stanchion && (0..self.headers.len()).any(is_dropped)
    }

    /// Counts the columns that the format knows or the user has mapped.
    fn explained(&self) -> usize {
        let named = self
            .fields
            .values()
            .filter(|at| self.stated[**at].is_none());
        let stated = self
            .stated
            .iter()
            .flatten()
            .filter(|field| *field != IGNORE);
        named.count() + stated.count()
    }

    /// Whether a file of a shop system does not say which rows belong together. It can then change
    /// only stored variants.
    pub(super) fn is_list(&self) -> bool {
        !self.has(&[if self.format == Format::WooCommerce {
            "type"
        } else {
            "handle"
        }])
    }

    /// Whether the file has all that it takes to create products, unlike a list of prices or
    /// quantities.
    pub(super) fn has_products(&self) -> bool {
        if self.format == Format::Stanchion {
            self.is_stated("name") && (self.is_stated("regular_price") || self.is_stated("price"))
        } else {
            !self.is_list() && self.has(&["name"]) && self.has(&["price"])
        }
    }

    fn is_stated(&self, name: &str) -> bool {
        self.stated.iter().flatten().any(|field| field == name)
    }

    /// Whether both can be parts of one export. Each part has only the attributes and metafields of
    /// its own products.
    pub(super) fn is_same_export(&self, other: &Self) -> bool {
        let fixed = |columns: &Self| -> Vec<&str> {
            let fields = columns.fields.keys().map(|(field, _)| *field);
            fields
                .filter(|field| !OPTION.contains(field) && !field.starts_with("seo_"))
                .collect()
        };
        matches!(self.format, Format::Shopify | Format::WooCommerce)
            && self.format == other.format
            && fixed(self) == fixed(other)
    }

    /// Explains why the file cannot be read in this format.
    fn obstacle(&self) -> Option<String> {
        let has_attributes = self.fields.keys().any(|(field, _)| OPTION.contains(field));
        let reason = match self.format {
            Format::Stanchion
                if self.explained() < 2 || !(self.is_stated("sku") || self.is_stated("id")) =>
            {
                "the file's columns are not known: map one to `sku`, and the others to fields such as `regular_price`"
            }
            Format::ShopifyInventory if self.stated.iter().any(Option::is_some) => {
                "the columns of an inventory export cannot be mapped: leave out the mapping"
            }
            Format::ShopifyInventory if !self.has(&["inventory"]) => {
                "the file is not an inventory export: it needs `Location` or `HS Code`"
            }
            Format::Shopify
                if self.is_list() && (self.has_product_fields() || !self.has(&["sku"])) =>
            {
                "the file looks like Shopify's, but does not say which rows belong together: add the column `Handle`, or map its columns"
            }
            Format::Shopify if self.has_product_fields() && !self.has(&["name"]) => {
                "the file has product columns such as `Status`, but does not mark each product's first row: add the column `Title`, or map them to `ignore`"
            }
            Format::WooCommerce
                if self.has(&["type"]) && !(self.has(&["sku"]) && self.has(&["name"])) =>
            {
                "the file has only a part of WooCommerce's export: include both `SKU` and `Name` under these headers, or map `Type` to `ignore` for a list of prices or quantities"
            }
            Format::WooCommerce
                if self.is_list()
                    && (self.has_product_fields()
                        || has_attributes
                        || !self.has(&["id", "sku"])
                        || !self.has(&VARIANT)) =>
            {
                "the file looks like WooCommerce's, but does not tell products from variations: add the column `Type` under this header, or map its columns"
            }
            Format::WooCommerce if self.has(&["summary"]) != self.has(&["description"]) => {
                "the file has only a part of WooCommerce's description: add both `Short description` and `Description`, or neither; if it has both, give them these headers"
            }
            _ => return self.unusable_mapping(),
        };
        Some(reason.to_owned())
    }

    /// Explains why a mapped column would not be read.
    fn unusable_mapping(&self) -> Option<String> {
        let mut markets = self.markets.keys();
        let lacks_price = |(field, key): &&(MarketField, String)| {
            *field == MarketField::CompareAt && !self.is_stated(&format!("price:{key}"))
        };
        if let Some((_, key)) = markets.find(lacks_price) {
            return Some(format!(
                "a compare-at price needs its market's price: map another column to `price:{key}`"
            ));
        }
        let mut unused = (0..self.headers.len()).filter(|at| !self.is_used(*at));
        let field =
            unused.find_map(|at| self.stated[at].as_ref().filter(|field| *field != IGNORE))?;
        let advice = match (self.format, field.split_once(':')) {
            (Format::Stanchion, Some((_, key))) => {
                format!("choose `regular_price:{key}` or `sale_price:{key}`")
            }
            (Format::Shopify, _) if sheet::market_column(field).is_some() => {
                "choose `price:KEY`, `compare_at:KEY` or `enabled:KEY` with the market's key"
                    .to_owned()
            }
            _ => "choose another field, or the format `stanchion`".to_owned(),
        };
        Some(format!(
            "a column of a {:?} file cannot be mapped to `{field}`: {advice}",
            self.format
        ))
    }

    pub(super) fn refusal(&self, reason: String) -> ShopFileError {
        let columns = self.described(&BTreeSet::new());
        ShopFileError::Columns { reason, columns }
    }

    /// Lists the columns for the user, with proposals for the `undecided` ones, or for all if there
    /// are none.
    ///
    /// Users follow a proposal without checking it. So a column that resembles a price or a
    /// quantity gets a field or no proposal, but never `ignore`.
    pub(super) fn described(&self, undecided: &BTreeSet<usize>) -> Vec<Column> {
        let is_export = self.format == Format::Shopify
            || !self.is_list()
            || self.has(&["published", "visibility"]);
        // Without its dates, a sale would start now and never end.
        let is_unread_date = |at: usize| {
            let field = likely_field(&self.headers[at]);
            self.format == Format::Stanchion
                && matches!(field, Some("sale_starts_at" | "sale_ends_at"))
        };
        // A column such as `Stock status` must not take the field of one that has the numbers.
        let is_open = |at| undecided.is_empty() || undecided.contains(&at) || is_unread_date(at);
        let mut columns = propose(&self.headers, &self.stated, is_open);
        for (at, column) in columns.iter_mut().enumerate() {
            if undecided.contains(&at) {
                column.proposal.take_if(|field| !self.can_add(at, field));
                if column.proposal.is_none() && resembled_amount(&column.header).is_none() {
                    column.proposal = Some(IGNORE.to_owned());
                }
            } else if is_export {
                // Our CSV would give the columns of an export another meaning.
                column.proposal = None;
            }
        }
        columns.retain(|column| !column.header.is_empty() || column.proposal.is_some());
        columns
    }

    /// Whether mapping an unread column keeps the format and all columns that are read.
    fn can_add(&self, at: usize, field: &str) -> bool {
        if self.format == Format::Stanchion {
            return true;
        }
        let mut stated = self.stated.clone();
        stated[at] = Some(field.to_owned());
        let mapped = Self::named(self.format, &self.headers, &stated);
        let is_lost = |other| self.is_used(other) && !mapped.is_used(other);
        field != "sku" && mapped.is_used(at) && !(0..stated.len()).any(is_lost)
    }

    /// Finds the column that is stated to be `regular_price`, and whose header leaves no doubt of
    /// that.
    pub(super) fn certain_regular_price(&self) -> Option<usize> {
        let mut fields = self.stated.iter().map(Option::as_deref);
        let at = fields.position(|field| field == Some("regular_price"))?;
        names_regular_price(&self.headers[at]).then_some(at)
    }

    /// Whether the file has a field that the variants of a product share, besides the name.
    fn has_product_fields(&self) -> bool {
        let mut of_markets = self.markets.keys();
        !self.custom.is_empty()
            || of_markets.any(|(field, _)| *field == MarketField::Enabled)
            || PRODUCT.split(' ').any(|field| self.has(&[field]))
    }

    /// Whether the file has one of these fields.
    pub(super) fn has(&self, fields: &[&'static str]) -> bool {
        fields
            .iter()
            .any(|field| self.fields.contains_key(&(*field, 0)))
    }

    /// Whether the values of a column are imported.
    pub(super) fn is_used(&self, column: usize) -> bool {
        if self.format == Format::Stanchion {
            return self.stated[column]
                .as_ref()
                .is_some_and(|field| sheet::column(field).is_some());
        }
        let mut fields = self.fields.iter();
        fields.any(|(key, at)| *at == column && key.0 != "inventory")
            || self.custom.iter().any(|custom| custom.0 == column)
            || self.markets.values().any(|at| *at == column)
    }

    /// Reads the headers as those of a format.
    fn named(format: Format, headers: &[String], stated: &[Option<String>]) -> Self {
        let mut columns = Self {
            format,
            headers: headers.to_vec(),
            stated: stated.to_vec(),
            fields: BTreeMap::new(),
            custom: Vec::new(),
            markets: BTreeMap::new(),
            unmapped_markets: Vec::new(),
            unread: Vec::new(),
            milligrams_per_unit: 1_000,
            guessed: None,
        };
        let section = if format == Format::WooCommerce {
            "woocommerce"
        } else {
            "shopify"
        };
        for (at, header) in headers.iter().enumerate() {
            match (format, &stated[at]) {
                (Format::Stanchion, Some(_)) => {}
                (Format::Stanchion, None) => columns.stated[at] = sheet::column(header),
                (_, Some(field)) => columns.add_mapped(at, section, field),
                (_, None) => columns.add_named(at, section, header),
            }
        }
        columns.custom.truncate(MAX_CUSTOM);
        if format == Format::WooCommerce {
            columns.fill_by_position();
            return columns.with_weight_unit().with_sale_dates();
        }
        if columns.has(&["price"])
            && let Some(at) = columns.certain_regular_price()
        {
            columns.fields.insert(("compare_at", 0), at);
        }
        columns
    }

    fn add_named(&mut self, at: usize, section: &'static str, header: &str) {
        let (label, detail) = parenthesis(header).unwrap_or_default();
        let weight = || meaning(section, label).filter(|field| *field == "weight");
        let number = number(header);
        let fits = |field: &&str| number.is_none() || field.starts_with("option_");
        if let Some(field) = meaning(section, header).or_else(weight).filter(fits) {
            self.fields
                .entry((field, number.unwrap_or(0)))
                .or_insert(at);
        } else if self.format == Format::Shopify
            && let Some(field) = MarketField::of_header(header)
        {
            self.unmapped_markets.push((at, field));
        } else if detail.starts_with("product.metafields.shopify.") {
            // Only Shopify's own taxonomy is known to be meant for shoppers.
            self.custom.push((at, label.to_owned(), Custom::Taxonomy));
        } else if let Some(key) = detail.strip_prefix("product.metafields.") {
            self.custom.push((at, key.to_owned(), Custom::Private));
        } else if let Some((prefix, key)) = header.split_once(':')
            && !prefix.contains(char::is_numeric)
            && resembled_amount(prefix).is_none()
        {
            if let Some(field) = meaning("meta", key) {
                let last = self
                    .fields
                    .range((field, 0)..=(field, u32::MAX))
                    .next_back();
                let number = last.map_or(0, |((_, number), _)| number + 1);
                self.fields.insert((field, number), at);
            } else {
                self.custom.push((at, key.to_owned(), Custom::Private));
            }
        }
    }

    /// Gives a column one of our fields, in place of the column that the format has for it.
    fn add_mapped(&mut self, at: usize, format: &str, field: &str) {
        let field = match (self.format, field) {
            (Format::WooCommerce, "regular_price") => "price",
            // In an export, these names stand for something else.
            (_, "id" | "position" | "categories") => return,
            _ => field,
        };
        let mut known = section(format).chain(section("meta"));
        if let Some((field, _)) = known.find(|(known, _)| *known == field) {
            self.fields.insert((field, 0), at);
        } else if let Some(name) = field.strip_prefix("attribute:") {
            self.custom.push((at, name.to_owned(), Custom::Public));
        } else if let Some(name) = field.strip_prefix("private:") {
            self.custom.push((at, name.to_owned(), Custom::Private));
        } else if self.format == Format::Shopify
            && let Some((field, key)) = MarketField::parse(field)
        {
            self.markets.insert((field, key.to_owned()), at);
        }
    }

    /// Recognizes a complete export in any language by its weight and three dimensions. Newer
    /// versions have two more columns before them.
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
            let is_free = self.stated[at].is_none() && !self.is_used(at);
            if field != "-" && is_free && !self.fields.contains_key(&key) {
                self.fields.insert(key, at);
                // The values of the tax status are the same in all languages, so it cannot be
                // misread.
                if field != "taxable" {
                    self.guessed.get_or_insert(at);
                }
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
