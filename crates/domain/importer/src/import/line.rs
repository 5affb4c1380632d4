//! A line of NDJSON, and the reasons to reject a line or a row.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use stanchion_catalog::limits::MAX_PRODUCT_BYTES;
use stanchion_catalog::{
    CatalogError, EditKind, FieldError, Markets, Precondition, Product, ProductEdit, ProductInput,
    check_sku, is_slug, normalize_sku,
};
use stanchion_kernel::json::{self, REQUIRED};
use stanchion_kernel::{Timestamp, Uuid};
use utoipa::ToSchema;

use super::batch::LARGE_BYTES;
use super::seen::MAX_SKUS;
use super::unique::UniqueFields;
use crate::plan::{Context, Draft, Keys, Plan, Row, Stored};

/// A line with errors.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BadLine {
    /// Line number, from 1.
    pub line: u64,
    /// Reason.
    pub reason: Reason,
}

/// Reason why a line is rejected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = ImportReason)]
pub enum Reason {
    /// The line is longer than 16 MiB, or than 1 MiB for a stock count.
    TooLong,
    /// The line is not valid UTF-8.
    NotUtf8,
    /// The line is not a JSON object. Contains the reason.
    NotAProduct(String),
    /// The product has invalid fields.
    Invalid(Vec<FieldError>),
    /// An earlier line has the same SKU.
    DuplicateSku(EarlierLine),
    /// This server's imports track too many SKUs to check for duplicates.
    TooManySkus,
}

/// An earlier line of an import.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct EarlierLine {
    /// Line number, from 1.
    pub first_line: u64,
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::TooLong => f.write_str("is longer than 16 MiB, or than 1 MiB for a stock count"),
            Self::NotUtf8 => f.write_str("is not UTF-8"),
            Self::NotAProduct(why) => write!(f, "is not a product: {why}"),
            Self::Invalid(errors) => {
                for (n, error) in errors.iter().enumerate() {
                    let separator = if n == 0 { "" } else { "; " };
                    write!(f, "{separator}{} {}", error.pointer, error.message)?;
                }
                Ok(())
            }
            Self::DuplicateSku(EarlierLine { first_line }) => {
                write!(f, "has the same SKU as line {first_line}")
            }
            Self::TooManySkus => write!(
                f,
                "cannot be checked for duplicates, because this server's imports already track {MAX_SKUS} SKUs: \
                 split the import, or allow duplicates"
            ),
        }
    }
}

impl From<CatalogError> for Reason {
    fn from(error: CatalogError) -> Self {
        let invalid = |pointer: &str| {
            let message = format!("is rejected, because {error}");
            Self::Invalid(vec![FieldError::new(pointer, message)])
        };
        match error {
            CatalogError::OptionsTaken { .. } => invalid("/options"),
            CatalogError::TooManyVariants => invalid("/variants"),
            CatalogError::StopsTracking { .. } => invalid("/track_stock"),
            CatalogError::EndsRunningSale(_) => invalid("/sale"),
            CatalogError::SlugTaken { .. } => invalid("/slug"),
            CatalogError::SkuTaken { .. } | CatalogError::Unreadable(_) => invalid("/sku"),
            CatalogError::Invalid(errors) => Self::Invalid(errors),
            CatalogError::InvalidPatch(why) => Self::NotAProduct(why),
            other => Self::NotAProduct(other.to_string()),
        }
    }
}

/// Largest length of a line.
pub(super) const MAX_BYTES: usize = MAX_PRODUCT_BYTES;
/// Largest [`weight`] of a line, which allows about 250 for each of 2,048 variants.
const MAX_WEIGHT: usize = 500_000;
/// Largest size of a string. The longest description fits, even if all its characters are escaped.
const MAX_STRING_BYTES: usize = 2 << 20;
const OBJECT_WEIGHT: usize = 8;
/// Memory of a parsed value, without its text.
const VALUE_BYTES: usize = 64;
/// Length up to which a line is not weighed, because it cannot need much memory.
const SHORT_BYTES: usize = 8 << 10;

/// A line of NDJSON. It is parsed only when it is planned, so that a waiting line takes little
/// memory.
pub(super) struct ProductLine {
    number: u64,
    text: String,
    kind: EditKind,
    keys: Keys,
    bytes: usize,
}

/// The fields that identify a product.
#[derive(Deserialize)]
struct Names {
    id: Option<Uuid>,
    slug: Option<String>,
    sku: Option<String>,
    variants: Option<Vec<VariantName>>,
}

#[derive(Deserialize)]
struct VariantName {
    sku: Option<String>,
}

impl From<Names> for Keys {
    /// Leaves out invalid names, which no product has and which a database may refuse.
    fn from(names: Names) -> Self {
        let variants = names.variants.into_iter().flatten();
        let skus = variants.filter_map(|variant| variant.sku).chain(names.sku);
        let skus = skus.map(normalize_sku).filter(|sku| check_sku(sku).is_ok());
        let slugs = names.slug.into_iter().filter(|slug| is_slug(slug));
        Self {
            ids: names.id.into_iter().collect(),
            slugs: slugs.collect(),
            skus: skus.collect(),
        }
    }
}

impl ProductLine {
    pub(super) fn read(number: u64, text: Vec<u8>, replace: bool) -> Result<Self, Reason> {
        let text = String::from_utf8(text).map_err(|_| Reason::NotUtf8)?;
        if !text.trim_start().starts_with('{') {
            let reason = "each line must be a JSON object (NDJSON)";
            return Err(Reason::NotAProduct(reason.to_owned()));
        }
        let is_short = text.len() <= SHORT_BYTES;
        let weight = if is_short { 0 } else { weight(&text)? };
        if weight > MAX_WEIGHT {
            let reason = "it has far more JSON values than a product can have";
            return Err(Reason::NotAProduct(reason.to_owned()));
        }
        let names = json::from_slice::<Names>(text.as_bytes());
        let mut line = Self {
            number,
            bytes: text.len() + weight * VALUE_BYTES,
            text,
            kind: if replace {
                EditKind::CompleteLine
            } else {
                EditKind::Line
            },
            keys: Keys::default(),
        };
        line.keys = names.map_err(|error| line.all_errors(error.into()))?.into();
        if line.keys == Keys::default() {
            return Err(line.all_errors(FieldError::new("/sku", REQUIRED).into()));
        }
        Ok(line)
    }

    /// Lists the errors of a line that names no product, or else the `known` one.
    fn all_errors(&self, known: CatalogError) -> Reason {
        // Large lines may only be parsed one at a time.
        if self.bytes < LARGE_BYTES
            && let Err(CatalogError::Invalid(mut errors)) = self.new_product()
        {
            // It is unknown whether the line must be complete.
            errors.retain(|error| error.pointer.ends_with("/sku") || error.message != REQUIRED);
            // The shop's markets and locales are not known here either.
            errors.retain(|error| {
                !error.pointer.contains("/markets/") && !error.pointer.starts_with("/translations/")
            });
            let names = ["/sku", "/slug", "/variants"];
            let is_name = |pointer: &str| names.iter().any(|name| pointer.ends_with(name));
            if errors.iter().any(|error| is_name(&error.pointer)) {
                return Reason::Invalid(errors);
            }
        }
        known.into()
    }

    fn new_product(&self) -> Result<ProductInput, CatalogError> {
        // Without a stored sale, the time has no effect.
        let mut input = self.apply(
            self.document()?,
            None,
            &Markets::default(),
            &BTreeSet::new(),
            Timestamp::default(),
        )?;
        FieldError::none_in(input.check(None))?;
        Ok(input)
    }

    fn document(&self) -> Result<Value, CatalogError> {
        let UniqueFields(document) = json::from_slice(self.text.as_bytes())?;
        Ok(document)
    }

    fn apply(
        &self,
        document: Value,
        current: Option<&Product>,
        markets: &Markets,
        locales: &BTreeSet<String>,
        now: Timestamp,
    ) -> Result<ProductInput, CatalogError> {
        let edit = ProductEdit::parse(document, self.kind)?;
        if let Some((variant, _)) = edit.stocks().next() {
            let message = "cannot be imported from NDJSON: import CSV, or send stock counts";
            return Err(FieldError::new("/stock", message).within(variant).into());
        }
        edit.apply_in(markets, locales, current, &Precondition::Any, now)
    }

    /// Finds the one product that the line names.
    fn find<'a>(&self, stored: &'a Stored) -> Result<Option<&'a Product>, CatalogError> {
        let Keys { ids, slugs, skus } = &self.keys;
        let mut found = ids.iter().find_map(|id| stored.with_id(*id));
        let slugs = slugs
            .iter()
            .map(|slug| ("/slug", slug, stored.with_slug(slug)));
        let skus = skus.iter().map(|sku| ("/sku", sku, stored.with_sku(sku)));
        for (pointer, key, owner) in slugs.chain(skus) {
            if let Some((product, owner)) = found.zip(owner)
                && product.id != owner.id
            {
                let message = format!(
                    "`{key}` belongs to the product `{}`, but the line also names `{}`, and products are never merged",
                    owner.fields.slug, product.fields.slug
                );
                return Err(FieldError::new(pointer, message).into());
            }
            found = found.or(owner);
        }
        Ok(found)
    }

    fn try_plan(&self, stored: &Stored, context: &Context) -> Result<Plan, CatalogError> {
        let current = self.find(stored)?;
        let document = self.document()?;
        let mut applied = self.apply(
            document,
            current,
            &context.markets,
            &context.locales,
            context.now,
        );
        if let (None, Err(CatalogError::Invalid(errors))) = (current, &mut applied)
            && !self.keys.skus.is_empty()
        {
            explain_required(errors);
        }
        let input = applied?;
        check_distinct(&input)?;
        let line = self.number;
        let stated = input.variants.iter().filter(|new| new.pointer.is_some());
        let skus = stated.map(|new| Some(normalize_sku(new.fields.sku.clone())));
        let mut rows: Vec<_> = skus.map(|sku| Row { line, sku }).collect();
        if rows.is_empty() {
            rows.push(Row { line, sku: None });
        }
        Ok(Plan {
            product: current.map(|product| product.id),
            input: Some(input),
            rows,
            ..Plan::default()
        })
    }
}

impl Draft for ProductLine {
    fn keys(&self) -> Keys {
        self.keys.clone()
    }

    fn rows(&self) -> usize {
        self.keys.skus.len()
    }

    fn bytes(&self) -> usize {
        self.bytes
    }

    fn plan(&self, stored: &Stored, context: &Context) -> Plan {
        self.try_plan(stored, context).unwrap_or_else(|error| Plan {
            rejected: vec![BadLine {
                line: self.number,
                reason: error.into(),
            }],
            ..Plan::default()
        })
    }
}

/// Rejects a new variant without options beside a stored one that the line does not list. It is
/// probably that one under a previous SKU.
fn check_distinct(input: &ProductInput) -> Result<(), FieldError> {
    let variants = input.variants.iter();
    let mut plain = variants.filter(|variant| variant.fields.options.is_empty());
    let added = plain.clone().find(|variant| variant.id.is_none());
    let unlisted = plain.find(|variant| variant.pointer.is_none());
    let Some((added, unlisted)) = added.zip(unlisted) else {
        return Ok(());
    };
    let message = format!(
        "would add a second variant without options beside `{}`: give that variant's `id` to change its SKU, or `options` to add another",
        unlisted.fields.sku
    );
    Err(FieldError::new("/sku", message).within(added.pointer.as_deref().unwrap_or_default()))
}

/// Explains the missing fields of a new product, because its SKU may just have a typo.
pub(crate) fn explain_required(errors: &mut [FieldError]) {
    for error in errors.iter_mut().filter(|error| error.message == REQUIRED) {
        error.message = format!("{REQUIRED}, because no product has this SKU");
    }
}

/// Estimates the memory of a parsed line, in units of one value. A line of tiny objects would need
/// a hundred times its size.
///
/// # Errors
/// If a string is too long for any field, because checking it would take several copies.
fn weight(line: &str) -> Result<usize, Reason> {
    let mut weight = 0;
    let mut is_text = false;
    let mut last_quote = 0;
    let mut bytes = line.bytes().enumerate();
    while let Some((at, byte)) = bytes.next() {
        match byte {
            b'"' if is_text && at - last_quote > MAX_STRING_BYTES => {
                let reason = "it has a description or another text of more than 2 MiB: shorten it";
                return Err(Reason::NotAProduct(reason.to_owned()));
            }
            b'"' => {
                is_text = !is_text;
                last_quote = at;
            }
            b'\\' => _ = bytes.next(),
            b'{' if !is_text => weight += OBJECT_WEIGHT,
            b'[' | b',' if !is_text => weight += 1,
            _ => {}
        }
    }
    Ok(weight)
}

/// Parses and checks one line of an import as a new product.
///
/// # Errors
/// [`Reason`] if the line is invalid.
pub fn parse_line(line: Vec<u8>, replace: bool) -> Result<ProductInput, Reason> {
    Ok(ProductLine::read(1, line, replace)?.new_product()?)
}
