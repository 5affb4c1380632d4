//! Scalars in the JSON of OTLP.

use std::str::FromStr;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

/// Reads a scalar with or without quotes. `null` is an empty text.
pub(super) fn text<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    let value = Option::<Box<RawValue>>::deserialize(deserializer)?;
    Ok(value
        .map(|value| value.get().trim_matches('"').to_owned())
        .unwrap_or_default())
}

/// Reads `null` as the default value, as the JSON mapping of protobuf requires.
pub(super) fn nullable<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(
    deserializer: D,
) -> Result<T, D::Error> {
    Option::deserialize(deserializer).map(Option::unwrap_or_default)
}

pub(super) fn optional<'de, D: Deserializer<'de>, T: FromStr>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    let text = Some(text(deserializer)?).filter(|text| !text.is_empty());
    text.map(|text| text.parse().map_err(|_| D::Error::custom("invalid number")))
        .transpose()
}

pub(super) fn number<'de, D: Deserializer<'de>, T: FromStr + Default>(
    deserializer: D,
) -> Result<T, D::Error> {
    optional(deserializer).map(Option::unwrap_or_default)
}

/// Reads an id. The specification requires hexadecimal digits, but Tempo writes Base64, which has
/// padding for both lengths of ids.
pub(super) fn hex<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
    let text = text(deserializer)?;
    if text.ends_with('=') {
        return BASE64_STANDARD
            .decode(text.replace("\\/", "/"))
            .map_err(D::Error::custom);
    }
    let bytes = (0..text.len())
        .step_by(2)
        .map(|at| u8::from_str_radix(text.get(at..at + 2)?, 16).ok());
    bytes
        .collect::<Option<_>>()
        .ok_or_else(|| D::Error::custom("an id must consist of pairs of hexadecimal digits"))
}
