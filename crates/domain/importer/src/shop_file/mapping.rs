//! The user's word on what the columns of a file mean, and our proposals for it.
//!
//! A header such as `Net price` may be what shoppers pay or what the merchant pays. So a
//! resemblance never decides how a column is read. It only makes a proposal, and keeps the import
//! from ignoring the column.

use std::collections::HashSet;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use stanchion_catalog::LanguageTag;
use utoipa::ToSchema;

use super::columns::{letters, meaning, section};
use super::markets::MarketField;
use super::{Format, sheet};

/// The field of a column that the user leaves out.
pub(super) const IGNORE: &str = "ignore";
/// Largest number of columns in a mapping.
const MAX_MAPPED: usize = 1_000;
/// Length from which a hint also counts as a part of a word, as in `Verkaufspreis`.
const MIN_PART: usize = 5;

/// How to read a CSV file. By default, its headers decide.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Mapping {
    /// The file's format.
    pub format: Option<Format>,
    /// The columns whose meaning the user has stated.
    pub columns: Vec<MappedColumn>,
}

/// A header with the field that it stands for, parsed from a text such as `Net price=cost`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MappedColumn {
    header: String,
    field: String,
}

/// A column of a CSV file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = ShopFileColumn)]
pub struct Column {
    /// Its header.
    pub header: String,
    /// The field that the header resembles, or `ignore`. It has no effect until you map the column
    /// to it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proposal: Option<String>,
}

impl FromStr for MappedColumn {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (header, field) = text
            .rsplit_once('=')
            .ok_or("a mapping needs a header and a field, as in `Net price=cost`")?;
        let field = match field.trim() {
            IGNORE => IGNORE.to_owned(),
            field => sheet::column(field).or_else(|| shopify_market_field(field)).filter(|field| !field.ends_with(':')).ok_or_else(|| {
                format!("`{field}` is not a field: use `ignore`, or a column of Stanchion's CSV such as `sku` or `attribute:brand`")
            })?,
        };
        let header = header.trim().to_owned();
        Ok(Self { header, field })
    }
}

/// Returns the usual spelling of a field such as `price:se`, which our own CSV does not have.
fn shopify_market_field(field: &str) -> Option<String> {
    Some(field.to_lowercase().replace(' ', "")).filter(|field| MarketField::parse(field).is_some())
}

impl Mapping {
    /// Returns the stated field of each column, or the reason why the mapping does not fit these
    /// headers.
    pub(super) fn fields(&self, headers: &[String]) -> Result<Vec<Option<String>>, String> {
        if self.columns.len() > MAX_MAPPED {
            return Err(
                "the mapping has more than 1,000 columns: remove some from the file".to_owned(),
            );
        }
        let mut fields = vec![None; headers.len()];
        let mut taken = HashSet::new();
        let mut seen = HashSet::new();
        for MappedColumn { header, field } in &self.columns {
            if !seen.insert((header.to_ascii_lowercase(), field)) {
                continue;
            }
            let mut places = (0..headers.len())
                .filter(|at| headers[*at].eq_ignore_ascii_case(header))
                .peekable();
            if places.peek().is_none() {
                return Err(format!(
                    "the mapping names the column `{header}`, which the file does not have"
                ));
            }
            for at in places {
                if field != IGNORE && !taken.insert(field) {
                    return Err(format!("two columns are mapped to `{field}`: keep one"));
                }
                if fields[at]
                    .replace(field.clone())
                    .is_some_and(|other| other != *field)
                {
                    return Err(format!(
                        "the column `{header}` is mapped to two fields: keep one"
                    ));
                }
            }
        }
        Ok(fields)
    }
}

fn resembled_field(header: &str) -> Option<&'static str> {
    let joined = letters(header);
    let lowercase = header.to_lowercase();
    let words: Vec<_> = lowercase.split(|c: char| !c.is_alphabetic()).collect();
    let fits =
        |hint: &str| words.contains(&hint) || (hint.len() >= MIN_PART && joined.contains(hint));
    let (field, _) = section("hint").find(|(_, hint)| fits(hint))?;
    Some(field)
}

/// Whether a header can only mean the price without a reduction, so that a column `Price` beside it
/// has what shoppers pay.
pub(super) fn names_regular_price(header: &str) -> bool {
    meaning("regular", header).is_some()
}

/// Prefers what a header means in WooCommerce, where `In stock?` only resembles a quantity.
pub(super) fn likely_field(header: &str) -> Option<&'static str> {
    match meaning("woocommerce", header) {
        Some("price") => Some("regular_price"),
        Some("sale_start") => Some("sale_starts_at"),
        Some("sale_end") => Some("sale_ends_at"),
        Some(field) => section("hint")
            .any(|(ours, _)| ours == field)
            .then_some(field),
        None => resembled_field(header),
    }
}

/// Returns the price or the quantity that a header resembles.
pub(super) fn resembled_amount(header: &str) -> Option<&'static str> {
    likely_field(header)
        .filter(|field| matches!(*field, "cost" | "sale_price" | "regular_price" | "quantity"))
}

/// Whether a header such as `name:fr` or `price:us` names a language or a country. Its column must
/// not replace the shop's own field.
fn is_for_abroad(header: &str) -> bool {
    header
        .split_once(':')
        .and_then(|(_, suffix)| suffix.parse::<LanguageTag>().ok())
        .is_some_and(|tag| tag.language().len() == 2)
}

/// Proposes each field for at most one column that `is_open`. `known` has the fields that the
/// columns have already.
pub(super) fn propose(
    headers: &[String],
    known: &[Option<String>],
    is_open: impl Fn(usize) -> bool,
) -> Vec<Column> {
    let mut taken: HashSet<&str> = known.iter().flatten().map(String::as_str).collect();
    let has_other_price =
        taken.contains("price") || headers.iter().any(|header| names_regular_price(header));
    let column = |(at, header): (usize, &String)| {
        let may_be_regular = !has_other_price || names_regular_price(header);
        let proposal = likely_field(header)
            .filter(|_| !is_for_abroad(header))
            .filter(|field| *field != "regular_price" || may_be_regular)
            .filter(|field| is_open(at) && known[at].is_none() && taken.insert(field));
        Column {
            header: header.clone(),
            proposal: proposal.map(str::to_owned),
        }
    };
    headers.iter().enumerate().map(column).collect()
}
