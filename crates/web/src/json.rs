//! Strict JSON parser: rejects duplicate and unknown fields, and reports errors with a JSON
//! Pointer.

mod unique;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer};
use stanchion_kernel::json::{self, JsonError};

use crate::problem::{Problem, ProblemKind};

/// Parses a document.
///
/// # Errors
/// `invalid-json` for invalid syntax, more than 127 levels of nesting or duplicate fields;
/// `validation` with a JSON Pointer for a document that does not match `T`.
pub fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, Problem> {
    unique::check(body)?;
    json::from_slice(body).map_err(Problem::from)
}

/// Deserializes a field that can be omitted but not `null`. Use it with
/// `#[serde(default, deserialize_with = "not_null")]` where the default is the widest action,
/// because `null` is often the trace of a bug in the client.
pub fn not_null<'a, T: Deserialize<'a>, D: Deserializer<'a>>(
    value: D,
) -> Result<Option<T>, D::Error> {
    T::deserialize(value).map(Some)
}

impl From<JsonError> for Problem {
    fn from(error: JsonError) -> Self {
        match error {
            JsonError::Value { pointer, message } => Self::invalid(pointer, message),
            JsonError::Syntax {
                message,
                line,
                column,
            } => Self::new(ProblemKind::INVALID_JSON)
                .detail(message)
                .with("line", line)
                .with("column", column),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use serde_json::Value;
    use std::collections::BTreeMap;

    #[derive(Debug, Deserialize)]
    #[serde(deny_unknown_fields)]
    #[expect(dead_code, reason = "only its form matters")]
    struct Shelf {
        name: String,
        #[serde(default)]
        boxes: Vec<Packed>,
        #[serde(default)]
        labels: BTreeMap<String, String>,
    }

    #[derive(Debug, Deserialize)]
    #[serde(deny_unknown_fields)]
    #[expect(dead_code, reason = "only its form matters")]
    struct Packed {
        weight: i64,
    }

    fn refused(body: &str) -> Value {
        let problem = parse::<Shelf>(body.as_bytes()).unwrap_err();
        serde_json::from_slice(&problem.to_json("r")).unwrap()
    }

    #[test]
    fn errors_contain_the_json_pointer_of_the_field() {
        for (body, pointer) in [
            (
                r#"{"name":"a","boxes":[{"weight":1},{"weight":"x"}]}"#,
                "/boxes/1/weight",
            ),
            (
                r#"{"name":"a","boxes":[{"weight":99999999999999999999}]}"#,
                "/boxes/0/weight",
            ),
            (r#"{"name":"a","labels":{"a/b~":1}}"#, "/labels/a~1b~0"),
            (r#"{"name":"a","color":"red"}"#, "/color"),
            (r#"{"boxes":[]}"#, "/name"),
            ("[]", ""),
        ] {
            let problem = refused(body);
            assert_eq!(problem["type"], "/problems/validation", "{body}");
            assert_eq!(problem["errors"][0]["pointer"], pointer, "{body}");
        }
    }

    #[test]
    fn duplicate_fields_are_rejected_at_any_depth() {
        for (body, pointer) in [
            (r#"{"name":"a","name":"b"}"#, "/name"),
            (
                r#"{"name":"a","labels":{"k":"1","\u006b":"2"}}"#,
                "/labels/k",
            ),
            (
                r#"{"name":"a","boxes":[{"weight":1},{"weight":1,"weight":2}]}"#,
                "/boxes/1/weight",
            ),
        ] {
            let problem = refused(body);
            assert_eq!(problem["type"], "/problems/invalid-json", "{body}");
            assert!(
                problem["detail"].as_str().unwrap().contains(pointer),
                "{problem}"
            );
        }
    }

    #[test]
    fn syntax_errors_contain_the_position() {
        for body in [
            "",
            "{",
            "{\"name\":\"a\"} {}",
            "{\"name\":\"a\",}",
            "nul",
            "\"\u{0}\"",
        ] {
            let problem = refused(body);
            assert_eq!(problem["type"], "/problems/invalid-json", "{body:?}");
            assert!(problem["line"].is_u64() && problem["column"].is_u64());
        }
        let not_utf8 = parse::<Value>(b"{\"name\":\"\xff\"}").unwrap_err();
        assert_eq!(not_utf8.kind(), ProblemKind::INVALID_JSON);
    }

    #[test]
    fn deep_nesting_is_rejected_without_a_stack_overflow() {
        let deep = |depth: usize| format!("{}{}", "[".repeat(depth), "]".repeat(depth));
        assert!(parse::<Value>(deep(127).as_bytes()).is_ok());
        assert_eq!(
            parse::<Value>(deep(128).as_bytes()).unwrap_err().kind(),
            ProblemKind::INVALID_JSON
        );
        assert_eq!(
            parse::<Value>("[".repeat(500_000).as_bytes())
                .unwrap_err()
                .kind(),
            ProblemKind::INVALID_JSON
        );
    }

    proptest! {
        #[test]
        fn parsing_never_panics(body in prop::collection::vec(any::<u8>(), 0..200)) {
            let _ = parse::<Shelf>(&body);
        }
    }
}
