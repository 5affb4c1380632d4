use std::collections::BTreeMap;
use std::fmt;
use std::ops::{Deref, DerefMut};

use serde::de::{self, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use utoipa::ToSchema;

/// Properties of a product or a variant, sorted by name. A value is a string, a number, a boolean,
/// or an array of up to 64 of these.
#[derive(Clone, Debug, Default, PartialEq, Serialize, ToSchema)]
// The values have no schema, because generated clients for Java and Python fail on unions with
// arrays.
#[schema(value_type = BTreeMap<String, Value>, example = json!({"color": "moss", "weight_g": 420}))]
pub struct Attributes(pub(crate) BTreeMap<String, AttributeValue>);

/// A value that only callers with `catalog:write` may see. Its `Debug` output is empty, so that it
/// cannot reach a log.
#[derive(Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Private<T>(pub T);

impl<T: Default + PartialEq> Private<T> {
    /// Whether the value is unset.
    pub fn is_default(&self) -> bool {
        self.0 == T::default()
    }
}

impl<T> Deref for Private<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T> DerefMut for Private<T> {
    fn deref_mut(&mut self) -> &mut T {
        &mut self.0
    }
}

impl<T> fmt::Debug for Private<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("..")
    }
}

/// Value of an attribute.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(untagged)]
pub enum AttributeValue {
    /// A single value.
    One(Scalar),
    /// A list of values. A filter matches if one of them is equal.
    Many(Vec<Scalar>),
}

/// A string, a number or a boolean. Numbers without a fraction are integers, so that each number
/// has one text form.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(untagged)]
pub enum Scalar {
    /// A boolean.
    Bool(bool),
    /// An integer.
    Integer(i64),
    /// A finite number that has a fraction or needs more than 64 bits.
    Decimal(f64),
    /// A string.
    Text(String),
}

impl Attributes {
    /// Iterates over names and values, sorted by name.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &AttributeValue)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value))
    }

    /// Returns the value of an attribute.
    pub fn get(&self, name: &str) -> Option<&AttributeValue> {
        self.0.get(name)
    }

    /// Number of attributes.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there are no attributes.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Sets an attribute, or removes it without a value.
    pub fn set(&mut self, name: &str, value: Option<AttributeValue>) {
        match value {
            Some(value) => self.0.insert(name.to_owned(), value),
            None => self.0.remove(name),
        };
    }

    /// Approximate size as JSON, in bytes.
    pub(crate) fn json_bytes(&self) -> usize {
        const PUNCTUATION: usize = 8;
        let scalar = |scalar: &Scalar| match scalar {
            Scalar::Text(text) => PUNCTUATION + text.len(),
            _ => PUNCTUATION,
        };
        let values = self.0.values().flat_map(AttributeValue::scalars);
        self.0.keys().map(String::len).sum::<usize>() + values.map(scalar).sum::<usize>()
    }
}

impl FromIterator<(String, AttributeValue)> for Attributes {
    fn from_iter<I: IntoIterator<Item = (String, AttributeValue)>>(pairs: I) -> Self {
        Self(pairs.into_iter().collect())
    }
}

impl AttributeValue {
    /// Returns the single value or the list as a slice.
    pub fn scalars(&self) -> &[Scalar] {
        match self {
            Self::One(scalar) => std::slice::from_ref(scalar),
            Self::Many(scalars) => scalars,
        }
    }
}

impl fmt::Display for Scalar {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Bool(truth) => truth.fmt(f),
            Self::Integer(number) => number.fmt(f),
            Self::Decimal(number) => number.fmt(f),
            Self::Text(text) => text.fmt(f),
        }
    }
}

impl Scalar {
    fn from_f64(number: f64) -> Option<Self> {
        const LIMIT: f64 = 9_223_372_036_854_775_808.0;
        if !number.is_finite() {
            return None;
        }
        #[expect(
            clippy::cast_possible_truncation,
            reason = "the number is whole and within the bounds of i64"
        )]
        let whole =
            (number.fract() == 0.0 && (-LIMIT..LIMIT).contains(&number)).then_some(number as i64);
        Some(whole.map_or(Self::Decimal(number), Self::Integer))
    }
}

impl<'de> Deserialize<'de> for Attributes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(AttributesVisitor)
    }
}

struct AttributesVisitor;

impl<'de> Visitor<'de> for AttributesVisitor {
    type Value = Attributes;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object of attributes")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Attributes, A::Error> {
        let mut attributes = BTreeMap::new();
        while let Some((name, value)) = map.next_entry::<String, AttributeValue>()? {
            if attributes.contains_key(&name) {
                return Err(de::Error::custom(format_args!(
                    "duplicate attribute `{name}`"
                )));
            }
            attributes.insert(name, value);
        }
        Ok(Attributes(attributes))
    }
}

impl<'de> Deserialize<'de> for AttributeValue {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer
            .deserialize_any(ValueVisitor(
                "a string, a number, a boolean or an array of these",
            ))
            .map(|value| match value {
                Parsed::One(scalar) => Self::One(scalar),
                Parsed::Many(scalars) => Self::Many(scalars),
            })
    }
}

impl<'de> Deserialize<'de> for Scalar {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        const SCALAR: &str = "a string, a number or a boolean";
        match deserializer.deserialize_any(ValueVisitor(SCALAR))? {
            Parsed::One(scalar) => Ok(scalar),
            Parsed::Many(_) => Err(de::Error::custom(format_args!("must be {SCALAR}"))),
        }
    }
}

enum Parsed {
    One(Scalar),
    Many(Vec<Scalar>),
}

/// Visitor with the names of the accepted JSON types.
struct ValueVisitor(&'static str);

impl<'de> Visitor<'de> for ValueVisitor {
    type Value = Parsed;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }

    fn visit_bool<E: de::Error>(self, value: bool) -> Result<Parsed, E> {
        Ok(Parsed::One(Scalar::Bool(value)))
    }

    fn visit_i64<E: de::Error>(self, value: i64) -> Result<Parsed, E> {
        Ok(Parsed::One(Scalar::Integer(value)))
    }

    fn visit_u64<E: de::Error>(self, value: u64) -> Result<Parsed, E> {
        if let Ok(value) = i64::try_from(value) {
            return self.visit_i64(value);
        }
        #[expect(
            clippy::cast_precision_loss,
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "the value is used only if the conversion is exact"
        )]
        let exact = (value as f64 as u64 == value).then_some(value as f64);
        exact
            .map(|value| Parsed::One(Scalar::Decimal(value)))
            .ok_or_else(|| E::custom("must be a 64-bit integer"))
    }

    fn visit_f64<E: de::Error>(self, value: f64) -> Result<Parsed, E> {
        Scalar::from_f64(value)
            .map(Parsed::One)
            .ok_or_else(|| E::custom("a number must be finite"))
    }

    fn visit_str<E: de::Error>(self, value: &str) -> Result<Parsed, E> {
        Ok(Parsed::One(Scalar::Text(value.to_owned())))
    }

    fn visit_string<E: de::Error>(self, value: String) -> Result<Parsed, E> {
        Ok(Parsed::One(Scalar::Text(value)))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Parsed, A::Error> {
        let mut scalars = Vec::new();
        while let Some(scalar) = seq.next_element()? {
            if scalars.len() == super::limits::MAX_LIST {
                return Err(de::Error::custom("must have at most 64 values"));
            }
            scalars.push(scalar);
        }
        Ok(Parsed::Many(scalars))
    }
}
