use std::fmt;

use serde::{Deserialize, Serialize};
use stanchion_kernel::json;
use utoipa::ToSchema;

use super::seen::MAX_SKUS;
use super::unique::UniqueFields;
use crate::backend::Edit;
use crate::model::{FieldError, NewProduct, Product, check_sku, normalize_sku};
use crate::{CatalogError, Component};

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
pub enum Reason {
    /// The line is longer than 1 MiB.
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
            Self::TooLong => f.write_str("is longer than 1 MiB"),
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
            let pointer = pointer.to_owned();
            let message = format!("is rejected, because {error}");
            Self::Invalid(vec![FieldError { pointer, message }])
        };
        match error {
            CatalogError::OptionsTaken { .. } => invalid("/options"),
            CatalogError::TooManyVariants => invalid("/slug"),
            CatalogError::Unreadable(_) => invalid("/sku"),
            CatalogError::Invalid(errors) => Self::Invalid(errors),
            CatalogError::InvalidPatch(why) => Self::NotAProduct(why),
            other => Self::NotAProduct(other.to_string()),
        }
    }
}

/// Largest [`weight`] of a line. The largest valid product has about 9,000 values, and an export adds those of its images.
const MAX_WEIGHT: usize = 50_000;
const OBJECT_WEIGHT: usize = 8;

/// A line of an import with its SKU.
pub(super) struct SkuLine {
    pub number: u64,
    pub sku: String,
    pub text: String,
}

impl SkuLine {
    /// Reads only the SKU. [`edit`](SkuLine::edit) reads the other fields, so that a waiting line takes little memory.
    pub(super) fn read(number: u64, text: Vec<u8>) -> Result<Self, Reason> {
        #[derive(Deserialize)]
        struct Named {
            sku: String,
        }
        let text = String::from_utf8(text).map_err(|_| Reason::NotUtf8)?;
        if !text.trim_start().starts_with('{') {
            let reason = "each line must be a JSON object (NDJSON)";
            return Err(Reason::NotAProduct(reason.to_owned()));
        }
        let named = json::from_slice(text.as_bytes()).map_err(CatalogError::from);
        let mut errors = match named.map(|Named { sku }| normalize_sku(sku)) {
            Ok(sku) => match check_sku(&sku) {
                Ok(()) => return Ok(Self { number, sku, text }),
                Err(errors) => errors,
            },
            Err(CatalogError::Invalid(errors)) => errors,
            Err(error) => return Err(error.into()),
        };
        if let Ok(patch) = fields(&text, None)
            && let Err(CatalogError::Invalid(mut others)) = crate::patch::apply(None, &patch)
        {
            // Without a SKU it is unknown whether the line must be complete.
            others.retain(|error| error.pointer != "/sku" && error.message != json::REQUIRED);
            errors.extend(others);
        }
        Err(Reason::Invalid(errors))
    }

    /// Reports an error of this line.
    pub(super) fn bad(&self, reason: Reason) -> BadLine {
        BadLine {
            line: self.number,
            reason,
        }
    }

    /// The edit of the product with this SKU: a merge patch, or with `replace` the complete product.
    pub(super) fn edit(
        &self,
        replace: bool,
        current: Option<&Product>,
    ) -> Result<Edit, CatalogError> {
        let document = fields(&self.text, current)?;
        if replace {
            let product = NewProduct::from_json(document)?;
            return Ok(Edit::Replace(Box::new(product)));
        }
        Ok(Edit::Patch(document))
    }

    /// Returns the SKUs of the components that the line sets.
    pub(super) fn components(&self) -> Vec<String> {
        let mut document = fields(&self.text, None).unwrap_or_default();
        let components: Vec<Component> =
            serde_json::from_value(document["components"].take()).unwrap_or_default();
        components
            .into_iter()
            .map(|component| normalize_sku(component.sku))
            .collect()
    }
}

/// Estimates the memory of a parsed line, in units of one value. A line of tiny objects would need a hundred times its size.
fn weight(line: &str) -> usize {
    let mut weight = 0;
    let mut is_text = false;
    let mut bytes = line.bytes();
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => is_text = !is_text,
            b'\\' => _ = bytes.next(),
            b'{' if !is_text => weight += OBJECT_WEIGHT,
            b'[' | b',' if !is_text => weight += 1,
            _ => {}
        }
    }
    weight
}

/// Parses the fields that clients set.
fn fields(line: &str, stored: Option<&Product>) -> Result<serde_json::Value, CatalogError> {
    if line.len() > MAX_WEIGHT / OBJECT_WEIGHT && weight(line) > MAX_WEIGHT {
        let reason = "it has far more JSON values than a product can have";
        return Err(CatalogError::InvalidPatch(reason.to_owned()));
    }
    let UniqueFields(document) = json::from_slice(line.as_bytes())?;
    Ok(Product::without_read_only(document, stored))
}

/// Parses one line of an import: a merge patch, or with `replace` a complete product.
///
/// # Errors
/// [`Reason`] if the line is invalid.
pub fn parse_line(line: Vec<u8>, replace: bool) -> Result<Edit, Reason> {
    Ok(SkuLine::read(1, line)?.edit(replace, None)?)
}
