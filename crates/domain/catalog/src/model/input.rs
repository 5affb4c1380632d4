use std::ops::Deref;

use serde::{Deserialize, Serialize};
use stanchion_kernel::Timestamp;
use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::is_combining_mark;
use utoipa::ToSchema;

use super::price::{amount_at, check_amount};
use super::{AttributeValue, Attributes, Sale, Scalar, Status, barcode, currency, html};
use crate::CatalogError;

/// Largest length of a SKU, in characters.
pub(crate) const MAX_SKU: usize = 64;
/// Largest length of a name, in characters.
pub(crate) const MAX_NAME: usize = 200;
/// Largest length of a description, in characters.
pub(crate) const MAX_DESCRIPTION: usize = 50_000;
/// Largest length of a formatted description, in characters.
pub(crate) const MAX_DESCRIPTION_HTML: usize = 100_000;
/// Largest length of a description for search engines, in characters.
pub(crate) const MAX_SEO_DESCRIPTION: usize = 1_000;
/// Largest length of a category name, in characters.
pub(crate) const MAX_CATEGORY: usize = 200;
/// Largest weight in grams: 1,000 tonnes.
pub(crate) const MAX_WEIGHT: i64 = 1_000_000_000;
/// Largest length of a slug, in characters.
const MAX_SLUG: usize = 200;
/// Largest number of options.
pub(crate) const MAX_OPTIONS: usize = 8;
/// Largest position of a variant.
const MAX_POSITION: i64 = 1_000_000_000;
/// Largest number of collections.
pub(crate) const MAX_COLLECTIONS: usize = 32;
/// Largest number of components of a bundle.
const MAX_COMPONENTS: usize = 16;
/// Largest number of units of a component.
const MAX_QUANTITY: i64 = 1_000_000_000;
/// Largest number of attributes.
pub(crate) const MAX_ATTRIBUTES: usize = 64;
/// Largest length of an attribute name, in characters.
pub(crate) const MAX_ATTRIBUTE_NAME: usize = 64;
/// Largest length of a string in an attribute, in characters.
pub(crate) const MAX_ATTRIBUTE_TEXT: usize = 1_000;
/// Largest number of values in a list.
pub(crate) const MAX_LIST: usize = 64;

pub(super) const TOO_MANY_ATTRIBUTES: &str = "must have at most 64 fields";
/// The rule of [`is_attribute_name`], for error messages.
pub const ATTRIBUTE_NAME_RULE: &str = "must have a name of 1 to 64 characters, without `:`, control characters, or \
    leading or trailing spaces";

/// Fields that clients set: the body of a request or a line of an import.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ProductInput<A = Attributes> {
    /// Stock keeping unit: 1 to 64 characters, no control characters, no spaces at the ends. It is normalized to Unicode NFC.
    #[schema(min_length = 1, max_length = 64, example = "TENT-0042")]
    pub sku: String,
    /// Name: 1 to 200 characters.
    #[schema(min_length = 1, max_length = 200, example = "Two-person tent")]
    pub name: String,
    /// Description as plain text: at most 50,000 characters. If it is empty, it is derived from `description_html`.
    #[serde(default)]
    #[schema(max_length = 50_000)]
    pub description: String,
    /// Formatted description: at most 100,000 characters and 10,000 tags. Scripts, styles, frames and forms are removed. A patch with
    /// only `description` removes it, and a patch with only this field replaces `description`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(
        max_length = 100_000,
        example = "<p>Pitched in <b>five</b> minutes.</p>"
    )]
    pub description_html: Option<String>,
    /// Title for search engines: 1 to 200 characters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(min_length = 1, max_length = 200)]
    pub seo_title: Option<String>,
    /// Summary for search engines: 1 to 1,000 characters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(min_length = 1, max_length = 1_000)]
    pub seo_description: Option<String>,
    /// Name of the category: 1 to 200 characters. A missing category is created, and `Men/Tops` also creates its parent `Men`.
    #[schema(min_length = 1, max_length = 200, example = "camping")]
    pub category: String,
    /// Price without a sale, in minor units of the shop's currency, 0 to 10^15.
    #[schema(minimum = 0, maximum = 1_000_000_000_000_000_i64, example = 4999)]
    pub regular_price: i64,
    /// A reduced price. Until it starts, only callers with `catalog:write` can see it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sale: Option<Sale>,
    /// The shop's cost for one unit in minor units, 0 to 10^15. Only callers with `catalog:write` can see it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 0, maximum = 1_000_000_000_000_000_i64, example = 2150)]
    pub cost: Option<i64>,
    /// ISO 4217 code of the currency of these amounts. It sets the shop's currency if there is none yet, and must otherwise equal it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(pattern = "^[A-Z]{3}$", example = "EUR")]
    pub currency: Option<String>,
    /// At most 64 further properties. Names have 1 to 64 characters and no `:`. Values are strings, numbers, booleans or lists.
    #[serde(default)]
    #[schema(value_type = Attributes)]
    pub attributes: A,
    /// Status; the default is `draft`.
    #[serde(default)]
    pub status: Status,
    /// Whether stock is tracked; the default is `true`. If not, the product is always available, and reservations move no units.
    #[serde(default = "tracked")]
    pub track_stock: bool,
    /// Barcode: a GTIN-8, GTIN-12 (UPC), GTIN-13 (EAN) or GTIN-14 with its check digit.
    #[serde(default)]
    #[schema(pattern = "^([0-9]{8}|[0-9]{12,14})$", example = "4006381333931")]
    pub barcode: Option<String>,
    /// Weight in grams, 1 to 10^9 (1,000 tonnes).
    #[serde(default)]
    #[schema(minimum = 1, maximum = 1_000_000_000, example = 2350)]
    pub weight_grams: Option<i64>,
    /// URL name: 1 to 200 letters and digits of any script, `-`, `_`, `.` and `~`. Products with the same slug are variants of each other.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(min_length = 1, max_length = 200, example = "two-person-tent")]
    pub slug: Option<String>,
    /// Names of at most 8 attributes that distinguish the variants. Their values are unique within a slug.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 8, example = json!(["color"]))]
    pub options: Vec<String>,
    /// Position among the variants, 0 to 10^9. Variants without a position come last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 0, maximum = 1_000_000_000)]
    pub position: Option<i64>,
    /// Names of at most 32 further categories. Missing categories are created.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 32)]
    pub collections: Vec<String>,
    /// Attributes that only callers with `catalog:write` can see, with the bounds of `attributes`. They cannot be searched.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Attributes>)]
    pub private_attributes: Option<A>,
    /// At most 16 other products that make up one unit of this one. Such a bundle has no stock of its own, and its `track_stock` is
    /// ignored. A component can be a draft, but not a bundle.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 16)]
    pub components: Vec<Component>,
}

/// A product in a bundle.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Component {
    /// SKU of the product.
    #[schema(min_length = 1, max_length = 64, example = "TENT-1")]
    pub sku: String,
    /// Number of its units in one bundle, 1 to 10^9.
    #[schema(minimum = 1, maximum = 1_000_000_000, example = 2)]
    pub quantity: i64,
}

const fn tracked() -> bool {
    true
}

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

/// A valid [`ProductInput`], created by [`ProductInput::check`].
#[derive(Clone, Debug, PartialEq)]
pub struct NewProduct(ProductInput);

impl Deref for NewProduct {
    type Target = ProductInput;

    fn deref(&self) -> &ProductInput {
        &self.0
    }
}

impl NewProduct {
    /// States the shop's currency for this product.
    ///
    /// # Errors
    /// [`CatalogError::Invalid`] if it states another one.
    pub fn in_currency(mut self, code: &str) -> Result<Self, CatalogError> {
        currency::check(Some(code), self.currency.as_deref())?;
        self.0.currency.get_or_insert_with(|| code.to_owned());
        Ok(self)
    }

    /// Sets HTML that was sanitized when it was stored.
    pub(crate) fn with_stored_html(mut self, html: Option<String>) -> Self {
        self.0.description_html = html;
        self
    }
}

impl ProductInput {
    /// Checks all fields.
    ///
    /// # Errors
    /// The list of all invalid fields.
    pub fn check(mut self) -> Result<NewProduct, Vec<FieldError>> {
        let mut errors = Vec::new();
        self.sku = normalize_sku(self.sku);
        check_identifier(&mut errors, "/sku", &self.sku, MAX_SKU);
        check_line(&mut errors, "/name", &self.name, MAX_NAME);
        self.check_texts(&mut errors);
        check_identifier(&mut errors, "/category", &self.category, MAX_CATEGORY);
        self.check_prices(&mut errors);
        check_attributes(&mut errors, "/attributes", &self.attributes);
        self.private_attributes
            .take_if(|private| private.is_empty());
        if let Some(private) = &self.private_attributes {
            check_attributes(&mut errors, "/private_attributes", private);
        }
        for (pointer, name) in check_names(
            &mut errors,
            "/collections",
            &self.collections,
            MAX_COLLECTIONS,
        ) {
            check_identifier(&mut errors, &pointer, name, MAX_CATEGORY);
        }
        self.check_variant(&mut errors);
        self.check_components(&mut errors);
        if let Some(Err(message)) = self.barcode.as_deref().map(barcode::check) {
            reject(&mut errors, "/barcode", &message);
        }
        if self
            .weight_grams
            .is_some_and(|grams| !(1..=MAX_WEIGHT).contains(&grams))
        {
            reject(&mut errors, "/weight_grams", "must be from 1 to 10^9");
        }
        if errors.is_empty() {
            Ok(NewProduct(self))
        } else {
            Err(errors)
        }
    }

    /// Names of the category and the collections.
    pub fn categories(&self) -> impl Iterator<Item = &str> {
        [&self.category]
            .into_iter()
            .chain(&self.collections)
            .map(String::as_str)
    }

    /// Returns the amount that a shopper pays at a time, in minor units.
    pub fn amount_at(&self, now: Timestamp) -> i64 {
        amount_at(self.regular_price, self.sale, now)
    }

    fn check_prices(&self, errors: &mut Vec<FieldError>) {
        check_amount(errors, "/regular_price", self.regular_price);
        if let Some(sale) = &self.sale {
            sale.check(errors);
        }
        if let Some(cost) = self.cost {
            check_amount(errors, "/cost", cost);
        }
        if let Some(code) = &self.currency
            && !currency::is_known(code)
        {
            reject(errors, "/currency", currency::UNKNOWN);
        }
    }

    /// Sanitizes the HTML, derives a missing description from it, and checks all texts for readers.
    fn check_texts(&mut self, errors: &mut Vec<FieldError>) {
        if let Some(sent) = self.description_html.take() {
            let fits = |html: &String| !longer_than(html, MAX_DESCRIPTION_HTML);
            match Some(sent)
                .filter(fits)
                .and_then(|text| html::sanitize(&text))
                .filter(fits)
            {
                Some(clean) => self.description_html = Some(clean).filter(|html| !html.is_empty()),
                None => reject(
                    errors,
                    "/description_html",
                    "must have at most 100,000 characters and 10,000 tags, also after sanitizing",
                ),
            }
        }
        if let (Some(html), "") = (&self.description_html, &*self.description) {
            self.description = html::to_text(html, false)
                .chars()
                .take(MAX_DESCRIPTION)
                .collect();
        }
        check_text(errors, "/description", &self.description, MAX_DESCRIPTION);
        if let Some(title) = &self.seo_title {
            check_line(errors, "/seo_title", title, MAX_NAME);
        }
        if let Some(summary) = &self.seo_description {
            check_line(errors, "/seo_description", summary, MAX_SEO_DESCRIPTION);
        }
    }

    fn check_components(&mut self, errors: &mut Vec<FieldError>) {
        if self.components.len() > MAX_COMPONENTS {
            return reject(errors, "/components", "must have at most 16 items");
        }
        for component in &mut self.components {
            component.sku = normalize_sku(std::mem::take(&mut component.sku));
        }
        for (at, Component { sku, quantity }) in self.components.iter().enumerate() {
            let pointer = format!("/components/{at}/sku");
            check_line(errors, &pointer, sku, MAX_SKU);
            if *sku == self.sku {
                reject(errors, &pointer, "must not be the SKU of the bundle itself");
            } else if self.components[..at]
                .iter()
                .any(|earlier| earlier.sku == *sku)
            {
                reject(
                    errors,
                    &pointer,
                    "must not repeat an earlier component: add up their quantities",
                );
            }
            if !(1..=MAX_QUANTITY).contains(quantity) {
                reject(
                    errors,
                    &format!("/components/{at}/quantity"),
                    "must be from 1 to 10^9",
                );
            }
        }
    }

    fn check_variant(&self, errors: &mut Vec<FieldError>) {
        match &self.slug {
            Some(slug) if !is_slug(slug) => {
                reject(
                    errors,
                    "/slug",
                    "must have 1 to 200 letters and digits, optionally separated by `-`, `_`, `.` or `~`",
                );
            }
            None if !self.options.is_empty() => reject(errors, "/options", "needs a `slug`"),
            _ => {}
        }
        for (pointer, name) in check_names(errors, "/options", &self.options, MAX_OPTIONS) {
            if !matches!(self.attributes.get(name), Some(AttributeValue::One(_))) {
                reject(
                    errors,
                    &pointer,
                    "must name one of the `attributes` that has a single value",
                );
            }
        }
        if self
            .position
            .is_some_and(|position| !(0..=MAX_POSITION).contains(&position))
        {
            reject(errors, "/position", "must be from 0 to 10^9");
        }
    }
}

/// Whether `text` is a valid slug.
pub fn is_slug(text: &str) -> bool {
    // Persian words contain the zero-width non-joiner.
    let is_allowed =
        |c: char| c.is_alphanumeric() || is_combining_mark(c) || "-_.~\u{200C}".contains(c);
    !longer_than(text, MAX_SLUG)
        && text.chars().all(is_allowed)
        && text.contains(char::is_alphanumeric)
}

/// Checks that a list has at most `max_length` names and no duplicates. Returns the names that need further checks, with their pointers.
fn check_names<'a>(
    errors: &mut Vec<FieldError>,
    pointer: &str,
    names: &'a [String],
    max_length: usize,
) -> Vec<(String, &'a str)> {
    if names.len() > max_length {
        reject(
            errors,
            pointer,
            &format!("must have at most {max_length} names"),
        );
        return Vec::new();
    }
    if (1..names.len()).any(|at| names[..at].contains(&names[at])) {
        reject(errors, pointer, "must not contain a name twice");
    }
    let names = names.iter().enumerate();
    names
        .map(|(at, name)| (format!("{pointer}/{at}"), name.as_str()))
        .collect()
}

/// Normalizes a SKU to Unicode NFC, the form in which it is stored. `Ü` is then the same SKU with one code point or two.
pub fn normalize_sku(sku: String) -> String {
    if sku.is_ascii() {
        sku
    } else {
        sku.nfc().collect()
    }
}

/// Checks a SKU alone, before its product is known.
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

pub(crate) fn reject(errors: &mut Vec<FieldError>, pointer: &str, message: &str) {
    errors.push(FieldError {
        pointer: pointer.to_owned(),
        message: message.to_owned(),
    });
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
        reject(
            errors,
            pointer,
            &format!("must have at most {max_length} characters"),
        );
    } else if text.trim() != text {
        reject(errors, pointer, "must not begin or end with a space");
    } else if text.chars().any(char::is_control) {
        reject(errors, pointer, "must not contain control characters");
    }
}

/// Checks a line that becomes a segment of URLs. Clients resolve `.` and `..` before they send a request, even if they are encoded.
fn check_identifier(errors: &mut Vec<FieldError>, pointer: &str, text: &str, max_length: usize) {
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
    if longer_than(text, max_length) {
        reject(
            errors,
            pointer,
            &format!("must have at most {max_length} characters"),
        );
    } else if text
        .chars()
        .any(|c| c.is_control() && !matches!(c, '\n' | '\r' | '\t'))
    {
        reject(errors, pointer, "must not contain control characters");
    }
}

fn longer_than(text: &str, max_length: usize) -> bool {
    text.len() > max_length && text.chars().nth(max_length).is_some()
}

fn check_attributes(errors: &mut Vec<FieldError>, field: &str, attributes: &Attributes) {
    if attributes.len() > MAX_ATTRIBUTES {
        reject(errors, field, TOO_MANY_ATTRIBUTES);
        return;
    }
    for (name, value) in attributes.iter() {
        let pointer = || format!("{field}/{}", name.replace('~', "~0").replace('/', "~1"));
        if !is_attribute_name(name) {
            reject(errors, &pointer(), ATTRIBUTE_NAME_RULE);
            continue;
        }
        for scalar in value.scalars() {
            if let Scalar::Text(text) = scalar {
                check_text(errors, &pointer(), text, MAX_ATTRIBUTE_TEXT);
            }
        }
    }
}

/// Whether an attribute can have this name.
pub fn is_attribute_name(name: &str) -> bool {
    !name.is_empty()
        && !longer_than(name, MAX_ATTRIBUTE_NAME)
        && name.trim() == name
        && !name.contains(|c: char| c == ':' || c.is_control())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// Pointers and messages of the errors of a product with this weight.
    fn errors(weight_grams: &Value) -> Vec<(String, String)> {
        let input = json!({"sku": "TENT-1", "name": "Tent", "category": "camping",
            "regular_price": 14900, "weight_grams": weight_grams});
        let input: ProductInput = serde_json::from_value(input).unwrap();
        let errors = input.check().err().unwrap_or_default();
        errors
            .into_iter()
            .map(|error| (error.pointer, error.message))
            .collect()
    }

    #[test]
    fn each_invalid_field_of_a_variant_is_named() {
        let many: Vec<String> = (0..33).map(|n| n.to_string()).collect();
        for (fields, expected) in [
            (
                json!({"slug": "тент-2_帳篷.हिंदी", "options": ["color"], "position": 0, "cost": 0}),
                "",
            ),
            (
                json!({"slug": "a/b", "position": -1, "cost": -1}),
                "/cost /slug /position",
            ),
            (
                json!({"price": 1, "regular_price": -1, "sale": {"price": "1"}, "currency": "eur"}),
                "/price /sale/price /regular_price /currency",
            ),
            (
                json!({"sale": {"price": 1, "starts_at": "2030-01-01T01:00:00+01:00", "ends_at": "2030-01-01T00:00:00Z"}}),
                "/sale/ends_at",
            ),
            (
                json!({"sale": {"price": -1, "starts_at": "1969-12-31T00:00:00Z", "ends_at": "2030-01-01"}}),
                "/sale/ends_at /sale/price /sale/starts_at",
            ),
            (json!({"slug": ".."}), "/slug"),
            (
                json!({"sku": ".", "category": "..", "collections": ["...", "."]}),
                "/sku /category /collections/1",
            ),
            (json!({"slug": "x".repeat(201)}), "/slug"),
            (json!({"options": ["color"]}), "/options"),
            (
                json!({"slug": "a", "options": ["color", "color", "size", "poles"]}),
                "/options /options/2 /options/3",
            ),
            (
                json!({"slug": "a", "options": many, "collections": many}),
                "/collections /options",
            ),
            (
                json!({"collections": [1, " a"]}),
                "/collections/0 /collections/1",
            ),
            (
                json!({"private_attributes": {"a:b": 1}}),
                "/private_attributes/a:b",
            ),
        ] {
            let mut input = json!({"sku": "TENT-1", "name": "Tent", "category": "camping",
                "regular_price": 14900, "attributes": {"color": "moss", "poles": [1, 2]}});
            json_patch::merge(&mut input, &fields);
            let pointers: Vec<String> = match NewProduct::from_json(input) {
                Err(CatalogError::Invalid(errors)) => {
                    errors.into_iter().map(|error| error.pointer).collect()
                }
                other => other.map(|_| Vec::new()).unwrap(),
            };
            assert_eq!(pointers.join(" "), expected, "{fields}");
        }
    }

    #[test]
    fn a_weight_is_positive_and_at_most_a_thousand_tonnes() {
        for valid in [json!(null), json!(1), json!(1_000_000_000)] {
            assert_eq!(errors(&valid), [], "{valid}");
        }
        for invalid in [0, -1, 1_000_000_001] {
            let expected = (
                "/weight_grams".to_owned(),
                "must be from 1 to 10^9".to_owned(),
            );
            assert_eq!(errors(&json!(invalid)), [expected], "{invalid}");
        }
    }
}
