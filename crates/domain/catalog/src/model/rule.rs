//! A category's rule. Its conditions are written like the filters of a search, and
//! [`Condition::parse`] reads both.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::limits::{MAX_CONDITION, MAX_CONDITIONS};
use super::{ATTRIBUTE_NAME_RULE, FieldError, check_line, is_attribute_name, reject};

/// Adds products to a category when it is searched. It has 1 to 16 conditions in total, and a
/// single variant must satisfy all three lists.
///
/// A condition is a search filter without URL encoding, such as `attribute=tags:linen`. It can use
/// `attribute`, `attribute_min`, `attribute_max`, `category`, `has_image`, `in_stock`, `on_sale`,
/// `price_min` and `price_max`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CategoryRule {
    /// Conditions that must all be met.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 16, example = json!(["on_sale=true"]))]
    pub all: Vec<String>,
    /// Conditions of which at least one must be met, unless the list is empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 16)]
    pub any: Vec<String>,
    /// Conditions that must not be met.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 16)]
    pub none: Vec<String>,
}

/// A filter that both a search and a rule can have. `status` is not one, because a rule would then
/// reveal drafts.
#[derive(Clone, Debug, PartialEq)]
pub enum Condition {
    /// `attribute=NAME:VALUE`
    Attribute(String, String),
    /// `attribute_min=NAME:NUMBER`
    AttributeMin(String, f64),
    /// `attribute_max=NAME:NUMBER`
    AttributeMax(String, f64),
    /// `category`, with a key or a slug.
    Category(String),
    /// `has_image`
    HasImage(bool),
    /// `in_stock`
    InStock(bool),
    /// `on_sale`
    OnSale(bool),
    /// `price_min`, in minor units.
    PriceMin(i64),
    /// `price_max`, in minor units.
    PriceMax(i64),
}

impl CategoryRule {
    /// Returns the conditions of `all`, `any` and `none`.
    ///
    /// # Errors
    /// Each invalid condition, with a pointer such as `/rule/all/0`.
    pub fn parse(&self) -> Result<[Vec<Condition>; 3], Vec<FieldError>> {
        if !(1..=MAX_CONDITIONS).contains(&self.texts().count()) {
            let message = format!("must have 1 to {MAX_CONDITIONS} conditions in total");
            return Err(vec![FieldError::new("/rule", message)]);
        }
        let mut errors = Vec::new();
        let lists = [
            parse_list(&mut errors, "all", &self.all),
            parse_list(&mut errors, "any", &self.any),
            parse_list(&mut errors, "none", &self.none),
        ];
        if errors.is_empty() {
            Ok(lists)
        } else {
            Err(errors)
        }
    }

    /// Iterates over the conditions as they were written, in the order of [`CategoryRule::parse`].
    pub fn texts(&self) -> impl Iterator<Item = &String> {
        self.all.iter().chain(&self.any).chain(&self.none)
    }
}

fn parse_list(errors: &mut Vec<FieldError>, list: &str, texts: &[String]) -> Vec<Condition> {
    const UNKNOWN: &str = "must have the form `FILTER=VALUE`, with one of these filters: attribute, attribute_min, attribute_max, \
        category, has_image, in_stock, on_sale, price_min, price_max";
    let mut conditions = Vec::new();
    for (at, text) in texts.iter().enumerate() {
        let pointer = format!("/rule/{list}/{at}");
        let parts = text.split_once('=').filter(|(_, value)| !value.is_empty());
        match parts.map_or(Ok(None), |(name, value)| Condition::parse(name, value)) {
            Ok(Some(condition)) => {
                check_line(errors, &pointer, text, MAX_CONDITION);
                conditions.push(condition);
            }
            Ok(None) => reject(errors, &pointer, UNKNOWN),
            Err(reason) => reject(errors, &pointer, &format!("is invalid, because {reason}")),
        }
    }
    conditions
}

impl Condition {
    /// Reads a filter; `None` if there is none with this name.
    ///
    /// # Errors
    /// A sentence that says what the value must be.
    pub fn parse(name: &str, value: &str) -> Result<Option<Self>, String> {
        Ok(Some(match name {
            "attribute" => {
                let (attribute, text) = split_attribute(name, value)?;
                Self::Attribute(attribute, text.to_owned())
            }
            "attribute_min" => {
                let (attribute, text) = split_attribute(name, value)?;
                Self::AttributeMin(attribute, number(name, text)?)
            }
            "attribute_max" => {
                let (attribute, text) = split_attribute(name, value)?;
                Self::AttributeMax(attribute, number(name, text)?)
            }
            "category" => Self::Category(value.to_owned()),
            "has_image" => Self::HasImage(boolean(name, value)?),
            "in_stock" => Self::InStock(boolean(name, value)?),
            "on_sale" => Self::OnSale(boolean(name, value)?),
            "price_min" => Self::PriceMin(amount(name, value)?),
            "price_max" => Self::PriceMax(amount(name, value)?),
            _ => return Ok(None),
        }))
    }
}

fn split_attribute<'a>(name: &str, pair: &'a str) -> Result<(String, &'a str), String> {
    match pair.split_once(':') {
        Some((attribute, value)) if is_attribute_name(attribute) => {
            Ok((attribute.to_owned(), value))
        }
        Some(_) => Err(format!("an attribute {ATTRIBUTE_NAME_RULE}")),
        None => Err(format!("`{name}` must have the form `NAME:VALUE`")),
    }
}

fn number(name: &str, value: &str) -> Result<f64, String> {
    let number = value
        .trim()
        .parse()
        .ok()
        .filter(|number: &f64| number.is_finite());
    number.ok_or_else(|| format!("`{name}` must have a number without a unit, as in `width:80.5`"))
}

fn boolean(name: &str, value: &str) -> Result<bool, String> {
    value
        .parse()
        .map_err(|_| format!("`{name}` must be `true` or `false`"))
}

fn amount(name: &str, value: &str) -> Result<i64, String> {
    let amount = value.parse().ok().filter(|amount| *amount >= 0);
    amount.ok_or_else(|| {
        format!("`{name}` must be an integer in minor units, such as 4999 for 49.99")
    })
}
