//! Errors of JSON documents in the terms of JSON.

mod fields;
mod strict;

use std::borrow::Cow;
use std::fmt::Write as _;

use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_json::error::Category;
use serde_path_to_error::{Path, Segment};

use strict::Strict;

pub use fields::field_names;

/// Message for a missing field.
pub const REQUIRED: &str = "is required";

/// Error of a JSON document that was sent by a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JsonError {
    /// The text is not a JSON document.
    Syntax {
        /// Reason.
        message: String,
        /// Line, from 1.
        line: usize,
        /// Column in bytes, from 1.
        column: usize,
    },
    /// A value of the document is missing or has another form than required.
    Value {
        /// JSON Pointer (RFC 6901) to the value.
        pointer: String,
        /// Reason.
        message: String,
    },
}

/// Parses a document. A struct must be an object, and an enum without a tag attribute must be a
/// string. An integer can be written as `4900.0`.
///
/// # Errors
/// [`JsonError`] if the text is not a JSON document, or does not match `T`.
pub fn from_slice<T: DeserializeOwned>(text: &[u8]) -> Result<T, JsonError> {
    let mut parser = serde_json::Deserializer::from_slice(text);
    let parsed = T::deserialize(Strict(&mut parser));
    parsed
        .and_then(|value| parser.end().map(|()| value))
        .map_err(|error| {
            // Only errors need the path, which takes time.
            let mut parser = serde_json::Deserializer::from_slice(text);
            match serde_path_to_error::deserialize::<_, T>(Strict(&mut parser)) {
                Err(error) => JsonError::new(error.inner(), error.path()),
                Ok(_) => JsonError::syntax(&error),
            }
        })
}

/// Removes fields from a document, if it is an object.
pub fn without(mut document: Value, names: &[&str]) -> Value {
    if let Some(fields) = document.as_object_mut() {
        fields.retain(|name, _| !names.contains(&name.as_str()));
    }
    document
}

/// Converts a document to `T`.
///
/// # Errors
/// [`JsonError::Value`] if the document does not match `T`.
pub fn from_value<T: DeserializeOwned>(document: &Value) -> Result<T, JsonError> {
    serde_path_to_error::deserialize(Strict(document))
        .map_err(|error| JsonError::new(error.inner(), error.path()))
}

impl JsonError {
    /// Converts an error of the syntax.
    pub fn syntax(error: &serde_json::Error) -> Self {
        Self::Syntax {
            message: message(error),
            line: error.line(),
            column: error.column(),
        }
    }

    fn new(error: &serde_json::Error, path: &Path) -> Self {
        if error.classify() != Category::Data {
            return Self::syntax(error);
        }
        let mut pointer = pointer(path);
        let text = message(error);
        let message = match text.rsplit_once(", expected ") {
            Some((found, expected)) if found.starts_with("invalid ") => {
                format!("must be {}", json_type(expected))
            }
            Some((found, expected)) if found.starts_with("unknown variant ") => {
                format!("must be {expected}")
            }
            Some((found, expected)) if found.starts_with("unknown field ") => {
                format!("is unknown, expected {expected}")
            }
            _ if text.starts_with("unknown field ") => "is unknown".to_owned(),
            _ => {
                let (problem, name) = text.split_once(" field `").unwrap_or_default();
                let message = match problem {
                    "missing" => REQUIRED,
                    "duplicate" => "is a duplicate",
                    _ => {
                        return Self::Value {
                            pointer,
                            message: text,
                        };
                    }
                };
                push_field(&mut pointer, name.trim_end_matches('`'));
                message.to_owned()
            }
        };
        Self::Value { pointer, message }
    }
}

/// Appends the name of a field to a JSON Pointer.
pub fn push_field(pointer: &mut String, name: &str) {
    pointer.push('/');
    for character in name.chars() {
        match character {
            '~' => pointer.push_str("~0"),
            '/' => pointer.push_str("~1"),
            other => pointer.push(other),
        }
    }
}

fn pointer(path: &Path) -> String {
    let mut pointer = String::new();
    for segment in path {
        match segment {
            Segment::Seq { index } => drop(write!(pointer, "/{index}")),
            Segment::Map { key } => push_field(&mut pointer, key),
            // Enum variants are not part of the document.
            Segment::Enum { .. } | Segment::Unknown => {}
        }
    }
    pointer
}

/// Message of `serde` without the position.
fn message(error: &serde_json::Error) -> String {
    let text = error.to_string();
    let place = format!(" at line {} column {}", error.line(), error.column());
    let text = text.strip_suffix(&place).unwrap_or(&text);
    text.to_owned()
}

/// Name of a JSON type for the name that `serde` uses.
fn json_type(name: &str) -> Cow<'static, str> {
    let integer = |min: i128, max: i128| format!("an integer from {min} to {max}").into();
    match name {
        "i8" => integer(i8::MIN.into(), i8::MAX.into()),
        "i16" => integer(i16::MIN.into(), i16::MAX.into()),
        "i32" => integer(i32::MIN.into(), i32::MAX.into()),
        "i64" | "isize" => "a 64-bit integer".into(),
        "u8" => integer(0, u8::MAX.into()),
        "u16" => integer(0, u16::MAX.into()),
        "u32" => integer(0, u32::MAX.into()),
        "u64" | "usize" => "a 64-bit integer, at least 0".into(),
        "f32" | "f64" => "a number".into(),
        "a sequence" => "an array".into(),
        "a map" => "an object".into(),
        _ if name.starts_with("struct ") => "an object".into(),
        _ if name.starts_with("a nonzero ") => "an integer other than 0".into(),
        _ if name.starts_with("a tuple ") || name.starts_with("tuple struct ") => "an array".into(),
        _ => name.to_owned().into(),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde::Deserialize;

    use super::*;

    #[derive(Debug, PartialEq, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Parcel {
        weight: u8,
        #[serde(default)]
        size: Option<Size>,
        #[serde(default)]
        labels: BTreeMap<String, Vec<f64>>,
        inner: Option<Vec<Parcel>>,
    }

    #[derive(Debug, PartialEq, Deserialize)]
    #[serde(rename_all = "snake_case")]
    enum Size {
        Small,
        Large,
    }

    /// Documents with the pointers and messages of their errors.
    const INVALID: &[(&str, &str, &str)] = &[
        (
            r#"{"weight":"x"}"#,
            "/weight",
            "must be an integer from 0 to 255",
        ),
        (
            r#"{"weight":-1}"#,
            "/weight",
            "must be an integer from 0 to 255",
        ),
        (
            r#"{"weight":1,"size":"huge"}"#,
            "/size",
            "must be `small` or `large`",
        ),
        (r#"{"weight":1,"size":7}"#, "/size", "must be a string"),
        (
            r#"{"weight":1,"labels":{"a/b":[0,"1"]}}"#,
            "/labels/a~1b/1",
            "must be a number",
        ),
        (
            r#"{"weight":1,"labels":{"a":1}}"#,
            "/labels/a",
            "must be an array",
        ),
        (r#"{"weight":1,"labels":1}"#, "/labels", "must be an object"),
        ("{}", "/weight", "is required"),
        (
            r#"{"weight":1,"color":7}"#,
            "/color",
            "is unknown, expected one of `weight`, `size`, `labels`, `inner`",
        ),
        ("[1]", "", "must be an object"),
        (
            r#"{"weight":1,"inner":[[1]]}"#,
            "/inner/0",
            "must be an object",
        ),
        (
            r#"{"weight":1,"size":{"small":null}}"#,
            "/size",
            "must be a string",
        ),
        ("7", "", "must be an object"),
    ];

    #[test]
    fn errors_name_fields_and_json_types() {
        for &(text, pointer, message) in INVALID {
            let expected = JsonError::Value {
                pointer: pointer.to_owned(),
                message: message.to_owned(),
            };
            let parsed = from_slice::<Parcel>(text.as_bytes());
            assert_eq!(parsed.as_ref(), Err(&expected), "{text}");
            let document = serde_json::from_str(text).unwrap();
            assert_eq!(from_value::<Parcel>(&document), parsed, "{text}");
        }
        let duplicate = from_slice::<Parcel>(br#"{"weight":1,"weight":1}"#).unwrap_err();
        let expected = JsonError::Value {
            pointer: "/weight".to_owned(),
            message: "is a duplicate".to_owned(),
        };
        assert_eq!(duplicate, expected);
    }

    #[test]
    fn only_a_struct_has_field_names() {
        let names = field_names::<Parcel>();
        assert_eq!(names, ["weight", "size", "labels", "inner"]);
        assert!(field_names::<Size>().is_empty());
    }

    #[test]
    fn syntax_errors_contain_their_position_once() {
        let expected = JsonError::Syntax {
            message: "trailing characters".to_owned(),
            line: 1,
            column: 14,
        };
        let parsed = from_slice::<Parcel>(br#"{"weight":1} 7"#);
        assert_eq!(parsed, Err(expected));
    }
}
