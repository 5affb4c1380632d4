//! Checks that several fields share. Each adds its findings to a list, so that a response names all
//! invalid fields.

use serde::{Deserialize, Serialize};
use stanchion_kernel::Uuid;
use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::is_combining_mark;
use utoipa::ToSchema;

use super::limits::{MAX_ATTRIBUTE_NAME, MAX_ATTRIBUTE_TEXT, MAX_ATTRIBUTES, MAX_SKU, MAX_SLUG};
use super::{Attributes, Scalar};
use crate::CatalogError;

/// Number of invalid fields after which no further variant is checked.
pub(crate) const MAX_ERRORS: usize = 100;
pub(crate) const TOO_MANY_ATTRIBUTES: &str = "must have at most 64 fields";
/// The rule of [`is_attribute_name`], for error messages.
pub const ATTRIBUTE_NAME_RULE: &str = "must have a name of 1 to 64 characters, without `:`, control characters, or \
    leading or trailing spaces";

/// An invalid field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FieldError {
    /// JSON Pointer (RFC 6901) of the field.
    #[schema(example = "/currency")]
    pub pointer: String,
    /// Error message.
    #[schema(example = "is not an active ISO 4217 code")]
    pub message: String,
}

impl FieldError {
    /// Creates the error of the field at `pointer`.
    pub fn new(pointer: impl Into<String>, message: impl Into<String>) -> Self {
        Self {
            pointer: pointer.into(),
            message: message.into(),
        }
    }

    /// Makes the pointer relative to a document that has this field's object at `parent`.
    #[must_use]
    pub fn within(mut self, parent: &str) -> Self {
        self.pointer.insert_str(0, parent);
        self
    }

    /// Returns [`CatalogError::Invalid`] unless the list is empty.
    pub fn none_in(errors: Vec<Self>) -> Result<(), CatalogError> {
        if errors.is_empty() {
            Ok(())
        } else {
            Err(CatalogError::Invalid(errors))
        }
    }
}

impl From<FieldError> for CatalogError {
    fn from(error: FieldError) -> Self {
        Self::Invalid(vec![error])
    }
}

/// Whether `text` is a valid slug. It cannot look like an id, because URLs accept both.
pub fn is_slug(text: &str) -> bool {
    // Persian words contain the zero-width non-joiner.
    let is_allowed =
        |c: char| c.is_alphanumeric() || is_combining_mark(c) || "-_.~\u{200C}".contains(c);
    !longer_than(text, MAX_SLUG)
        && text.chars().all(is_allowed)
        && text.contains(char::is_alphanumeric)
        && Uuid::try_parse(text).is_err()
}

/// Normalizes a SKU to Unicode NFC, the form in which it is stored. `Ü` is then the same SKU with
/// one code point or two.
pub fn normalize_sku(sku: String) -> String {
    if sku.is_ascii() {
        sku
    } else {
        sku.nfc().collect()
    }
}

/// Checks a SKU alone, before its variant is known.
///
/// # Errors
/// The error of the field `/sku`.
pub fn check_sku(sku: &str) -> Result<(), Vec<FieldError>> {
    let mut errors = Vec::new();
    check_identifier(&mut errors, "/sku", sku, MAX_SKU);
    if errors.is_empty() {
        Ok(())
    } else {
        Err(errors)
    }
}

/// Whether an attribute or an option can have this name.
pub fn is_attribute_name(name: &str) -> bool {
    !name.is_empty()
        && !longer_than(name, MAX_ATTRIBUTE_NAME)
        && name.trim() == name
        && !name.contains(|c: char| c == ':' || c.is_control())
}

pub(crate) fn reject(errors: &mut Vec<FieldError>, pointer: &str, message: &str) {
    errors.push(FieldError::new(pointer, message));
}

/// Returns the JSON Pointer of a field with any name.
pub fn pointer_to(parent: &str, name: &str) -> String {
    format!("{parent}/{}", name.replace('~', "~0").replace('/', "~1"))
}

/// Checks a single-line string: not empty, no spaces at the ends, no control characters.
pub(crate) fn check_line(
    errors: &mut Vec<FieldError>,
    pointer: &str,
    text: &str,
    max_length: usize,
) {
    if text.is_empty() {
        reject(errors, pointer, "must not be empty");
    } else if longer_than(text, max_length) {
        let message = format!("must have at most {max_length} characters");
        reject(errors, pointer, &message);
    } else if text.trim() != text {
        reject(errors, pointer, "must not begin or end with a space");
    } else if text.chars().any(char::is_control) {
        reject(errors, pointer, "must not contain control characters");
    }
}

/// Checks a line that becomes a segment of URLs. Clients resolve `.` and `..` before they send a
/// request, even if they are encoded.
pub(crate) fn check_identifier(
    errors: &mut Vec<FieldError>,
    pointer: &str,
    text: &str,
    max_length: usize,
) {
    if matches!(text, "." | "..") {
        reject(errors, pointer, "must not be just one or two dots");
    }
    check_line(errors, pointer, text, max_length);
}

/// Checks a string that can have several lines.
pub(crate) fn check_text(
    errors: &mut Vec<FieldError>,
    pointer: &str,
    text: &str,
    max_length: usize,
) {
    let is_forbidden = |c: char| c.is_control() && !matches!(c, '\n' | '\r' | '\t');
    if longer_than(text, max_length) {
        let message = format!("must have at most {max_length} characters");
        reject(errors, pointer, &message);
    } else if text.chars().any(is_forbidden) {
        reject(errors, pointer, "must not contain control characters");
    }
}

pub(super) fn longer_than(text: &str, max_length: usize) -> bool {
    text.len() > max_length && text.chars().nth(max_length).is_some()
}

pub(super) fn check_attributes(errors: &mut Vec<FieldError>, field: &str, attributes: &Attributes) {
    if attributes.len() > MAX_ATTRIBUTES {
        return reject(errors, field, TOO_MANY_ATTRIBUTES);
    }
    for (name, value) in attributes.iter() {
        let pointer = pointer_to(field, name);
        if !is_attribute_name(name) {
            reject(errors, &pointer, ATTRIBUTE_NAME_RULE);
            continue;
        }
        for scalar in value.scalars() {
            if let Scalar::Text(text) = scalar {
                check_text(errors, &pointer, text, MAX_ATTRIBUTE_TEXT);
            }
        }
    }
}
