use std::collections::BTreeMap;
use std::fmt;

use serde::de::{self, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;

/// Properties of a product, sorted by name. A value is a string, a number, a boolean, or an array of up to 64 of these.
#[derive(Clone, Debug, Default, PartialEq, Serialize, ToSchema)]
// The values have no schema, because generated clients for Java and Python fail on unions with arrays.
#[schema(value_type = BTreeMap<String, Value>, example = json!({"color": "moss", "weight_g": 420}))]
pub struct Attributes(pub(crate) BTreeMap<String, AttributeValue>);

/// Attributes of a stored product as JSON text. Responses contain this text, so that they need not write it again.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct AttributesJson(Box<RawValue>);

/// Attributes that only callers with `catalog:write` may see. The JSON and the `Debug` output of a product omit them.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct PrivateAttributes(#[serde(serialize_with = "hide")] pub(crate) Option<AttributesJson>);

impl PrivateAttributes {
    /// Returns the attributes; `None` if there are none.
    pub fn reveal(&self) -> Option<&AttributesJson> {
        self.0.as_ref()
    }
}

impl fmt::Debug for PrivateAttributes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("..")
    }
}

fn hide<T, S: serde::Serializer>(_: &T, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_none()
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

/// A string, a number or a boolean. Numbers without a fraction are integers, so that each number has one text form.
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
}

impl AttributesJson {
    /// Accepts the text of a database; `None` if it has other values than attributes can have.
    pub(crate) fn stored(text: String) -> Option<Self> {
        let stored = Self(RawValue::from_string(text).ok()?);
        stored.parse().is_ok().then_some(stored)
    }

    /// No attributes.
    pub(crate) fn empty() -> Self {
        Self(RawValue::from_string("{}".to_owned()).expect("this is valid JSON"))
    }

    /// Length of the text in bytes.
    pub(crate) fn bytes(&self) -> usize {
        self.0.get().len()
    }

    /// Parses the attributes.
    ///
    /// # Errors
    /// [`serde_json::Error`] if the text has other values than attributes can have.
    pub fn parse(&self) -> serde_json::Result<Attributes> {
        serde_json::from_str(self.0.get())
    }
}

impl PartialEq for AttributesJson {
    fn eq(&self, other: &Self) -> bool {
        self.0.get() == other.0.get()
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
    /// Values that match `text` in a filter: the text, and the number or boolean with this text form.
    pub fn meanings(text: &str) -> Vec<Self> {
        let mut meanings = vec![Self::Text(text.to_owned())];
        if let Ok(other @ (Self::Bool(_) | Self::Integer(_) | Self::Decimal(_))) =
            serde_json::from_str::<Self>(text)
        {
            meanings.push(other);
        }
        meanings
    }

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
            if scalars.len() == super::input::MAX_LIST {
                return Err(de::Error::custom("must have at most 64 values"));
            }
            scalars.push(scalar);
        }
        Ok(Parsed::Many(scalars))
    }
}
