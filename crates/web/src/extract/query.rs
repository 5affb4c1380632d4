//! Query parameters as a struct, from which both the parser and the OpenAPI entry are derived.
//!
//! The `Query` extractor of axum cannot collect `sku=A&sku=B` into a list, and its errors describe
//! Rust types. This one has a small deserializer of its own, so that `?limit=ten` is rejected with
//! "`limit` must be a positive integer".

use std::collections::BTreeMap;
use std::fmt::Display;
use std::str::FromStr;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use serde::de::value::{MapDeserializer, SeqDeserializer, StrDeserializer};
use serde::de::{self, DeserializeOwned, IntoDeserializer, Unexpected, Visitor};
use serde::{Deserialize, Deserializer, forward_to_deserialize_any};
use utoipa::openapi::schema::{KnownFormat, ObjectBuilder, SchemaFormat, Type};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{IntoParams, PartialSchema, ToSchema};

use super::{MAX_LIMIT, Parameters, duplicate};
use crate::problem::{Problem, ProblemKind};

/// Parsed query parameters. Name the same struct in `params(…)` of the route's `#[utoipa::path]`.
///
/// A field can be a `bool`, a `u32`, an `i64`, an enum, or any type that is deserialized from a
/// string. It can also be an `Option` of these, or a `Vec` if the parameter can be repeated. A
/// duplicate, missing or invalid parameter returns `bad-request`, except that an invalid `cursor`
/// returns `invalid-cursor`. The middleware has already rejected those that are not declared.
///
/// Bounds in `#[param(…)]` only describe the parameter. As with a body, the field's type or the
/// handler enforces them.
pub struct Query<T>(pub T);

/// The query parameters of a route.
///
/// The struct needs `#[into_params(parameter_in = Query)]`, or the OpenAPI document describes its
/// optional fields as nullable.
pub trait QueryParameters: DeserializeOwned + IntoParams {
    /// Returns the `detail` for a missing or invalid parameter, or `None` to use the standard
    /// message.
    fn error_detail(_name: &str) -> Option<String> {
        None
    }
}

impl<T: QueryParameters, S: Send + Sync> FromRequestParts<S> for Query<T> {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let parameters = Parameters::from_request_parts(parts, state).await?;
        parse(parameters).map(Self)
    }
}

fn parse<T: QueryParameters>(parameters: Parameters) -> Result<T, Problem> {
    let mut by_name: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (name, value) in parameters {
        by_name.entry(name).or_default().push(value);
    }
    // Serde's errors do not name the field, but it stops at the first error, so the error belongs
    // to the last parameter read.
    let mut last_name = "";
    let entries = by_name.iter().map(|(name, values)| {
        last_name = name.as_str();
        (name.as_str(), Values(values))
    });
    let parsed: Result<T, QueryError> = T::deserialize(MapDeserializer::new(entries));
    parsed.map_err(|error| error.into_problem::<T>(last_name))
}

#[derive(Debug, thiserror::Error)]
enum QueryError {
    #[error("duplicate parameter")]
    Duplicate,
    #[error("`{0}` is required")]
    Missing(&'static str),
    #[error("{0}")]
    Invalid(String),
}

impl QueryError {
    fn into_problem<T: QueryParameters>(self, name: &str) -> Problem {
        let detail = match &self {
            Self::Duplicate => return duplicate(name),
            Self::Invalid(_) if name == "cursor" => return ProblemKind::INVALID_CURSOR.into(),
            Self::Missing(missing) => T::error_detail(missing),
            // Serde's message repeats the value, which can be long. Those of our own types only say
            // what it must be.
            Self::Invalid(message) => T::error_detail(name).or_else(|| {
                let expected = match message.strip_prefix("must be ") {
                    Some(expected) => expected,
                    None => message.rsplit_once(", expected ")?.1,
                };
                Some(format!("`{name}` must be {expected}"))
            }),
        };
        Problem::new(ProblemKind::BAD_REQUEST).detail(detail.unwrap_or_else(|| self.to_string()))
    }
}

impl de::Error for QueryError {
    fn custom<T: Display>(message: T) -> Self {
        Self::Invalid(message.to_string())
    }

    fn missing_field(name: &'static str) -> Self {
        Self::Missing(name)
    }
}

/// All values of one parameter. There is at least one.
#[derive(Clone, Copy)]
struct Values<'a>(&'a [String]);

impl<'a> Values<'a> {
    fn single(self) -> Result<&'a str, QueryError> {
        match self.0 {
            [value] => Ok(value.as_str()),
            _ => Err(QueryError::Duplicate),
        }
    }

    fn parse<T: FromStr>(self, expected: &str) -> Result<T, QueryError> {
        let value = self.single()?;
        value
            .parse()
            .map_err(|_| de::Error::invalid_value(Unexpected::Str(value), &expected))
    }
}

impl IntoDeserializer<'_, QueryError> for Values<'_> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

impl<'de> Deserializer<'de> for Values<'_> {
    type Error = QueryError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, QueryError> {
        visitor.visit_str(self.single()?)
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, QueryError> {
        visitor.visit_bool(self.parse("`true` or `false`")?)
    }

    fn deserialize_u32<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, QueryError> {
        visitor.visit_u32(self.parse("a positive integer")?)
    }

    fn deserialize_i64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, QueryError> {
        visitor.visit_i64(self.parse("an integer")?)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, QueryError> {
        visitor.visit_some(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, QueryError> {
        let items = self.0.chunks(1).map(Values);
        visitor.visit_seq(SeqDeserializer::<_, QueryError>::new(items))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _name: &'static str,
        _variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, QueryError> {
        visitor.visit_enum(StrDeserializer::<QueryError>::new(self.single()?))
    }

    forward_to_deserialize_any! {
        i8 i16 i32 u8 u16 u64 f32 f64 char str string bytes byte_buf unit unit_struct newtype_struct
        tuple tuple_struct map struct identifier ignored_any
    }
}

/// The `limit` of a list: 1 to 200, by default 50. Declare it with `#[serde(default)]` and
/// `#[param(inline)]`.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(try_from = "u32")]
pub struct PageSize(u32);

impl PageSize {
    /// Returns the maximum number of items on the page.
    pub fn get(self) -> u32 {
        self.0
    }
}

impl Default for PageSize {
    fn default() -> Self {
        Self(50)
    }
}

impl TryFrom<u32> for PageSize {
    type Error = String;

    fn try_from(limit: u32) -> Result<Self, String> {
        if (1..=MAX_LIMIT).contains(&limit) {
            Ok(Self(limit))
        } else {
            Err(format!("limit must be from 1 to {MAX_LIMIT}"))
        }
    }
}

impl PartialSchema for PageSize {
    fn schema() -> RefOr<Schema> {
        ObjectBuilder::new()
            .schema_type(Type::Integer)
            .format(Some(SchemaFormat::KnownFormat(KnownFormat::Int32)))
            .minimum(Some(1))
            .maximum(Some(MAX_LIMIT))
            .into()
    }
}

impl ToSchema for PageSize {}

#[cfg(test)]
mod tests {
    use axum::http::Request;
    use serde_json::json;
    use stanchion_kernel::Uuid;

    use super::*;

    #[derive(Debug, PartialEq, Deserialize, ToSchema)]
    #[serde(rename_all = "lowercase")]
    enum Color {
        Red,
        Green,
        Blue,
    }

    #[derive(Debug, Deserialize, IntoParams)]
    #[into_params(parameter_in = Query)]
    struct Example {
        /// Maximum number of items
        #[serde(default)]
        #[param(inline)]
        limit: PageSize,
        cursor: Option<Uuid>,
        name: String,
        #[serde(default)]
        color: Vec<Color>,
        #[serde(default)]
        details: bool,
        offset: Option<i64>,
    }

    impl QueryParameters for Example {}

    #[derive(Debug, Deserialize, IntoParams)]
    #[into_params(parameter_in = Query)]
    struct Paint {
        color: Color,
    }

    impl QueryParameters for Paint {
        fn error_detail(name: &str) -> Option<String> {
            Some(format!("choose a {name}"))
        }
    }

    async fn extract<T: QueryParameters>(query: &str) -> Result<T, Problem> {
        let request = Request::get(format!("/?{query}")).body(()).unwrap();
        let (mut parts, ()) = request.into_parts();
        let Query(parsed) = Query::<T>::from_request_parts(&mut parts, &()).await?;
        Ok(parsed)
    }

    #[tokio::test]
    async fn values_are_parsed_into_the_types_of_their_fields() {
        let id = Uuid::max();
        let query =
            format!("color=red&name=a+%26&limit=200&color=blue&details=true&offset=-1&cursor={id}");
        let example = extract::<Example>(&query).await.unwrap();
        assert_eq!(example.limit.get(), 200);
        assert_eq!(example.cursor, Some(id));
        assert_eq!(example.name, "a &");
        assert_eq!(example.color, [Color::Red, Color::Blue]);
        assert!(example.details);
        assert_eq!(example.offset, Some(-1));
    }

    #[tokio::test]
    async fn omitted_parameters_get_their_defaults() {
        let example = extract::<Example>("name=").await.unwrap();
        assert_eq!(example.limit.get(), 50);
        assert_eq!(example.cursor, None);
        assert_eq!(example.name, "");
        assert!(example.color.is_empty());
        assert!(!example.details);
    }

    #[tokio::test]
    async fn errors_name_the_parameter_without_repeating_its_value() {
        for (query, detail) in [
            ("", "`name` is required"),
            ("name=a&name=a", "duplicate parameter `name`"),
            ("name=a&cursor=x&cursor=x", "duplicate parameter `cursor`"),
            ("name=%00", "the query contains a NUL character"),
            ("name=a&details", "`details` must be `true` or `false`"),
            ("name=a&offset=x", "`offset` must be an integer"),
            ("name=a&limit=", "`limit` must be a positive integer"),
            ("name=a&limit=-1", "`limit` must be a positive integer"),
            ("name=a&limit=0", "limit must be from 1 to 200"),
            ("name=a&limit=201", "limit must be from 1 to 200"),
            (
                "name=a&color=red&color=,+expected+pink",
                "`color` must be one of `red`, `green`, `blue`",
            ),
        ] {
            let problem = extract::<Example>(query).await.unwrap_err();
            assert_eq!(problem.kind(), ProblemKind::BAD_REQUEST, "{query}");
            assert_eq!(problem.detail_text(), Some(detail), "{query}");
        }
    }

    #[tokio::test]
    async fn an_invalid_cursor_has_its_own_problem_type() {
        let problem = extract::<Example>("name=a&cursor=x").await.unwrap_err();
        assert_eq!(problem.kind(), ProblemKind::INVALID_CURSOR);
        assert_eq!(problem.detail_text(), None);
    }

    #[tokio::test]
    async fn a_route_can_reword_the_error_for_a_missing_or_invalid_parameter() {
        let paint = extract::<Paint>("color=green").await.unwrap();
        assert_eq!(paint.color, Color::Green);
        for (query, detail) in [
            ("", "choose a color"),
            ("color=pink", "choose a color"),
            ("color=red&color=red", "duplicate parameter `color`"),
        ] {
            let problem = extract::<Paint>(query).await.unwrap_err();
            assert_eq!(problem.detail_text(), Some(detail), "{query}");
        }
    }

    #[test]
    fn the_page_size_is_described_with_its_bounds() {
        let described = serde_json::to_value(Example::into_params(|| None)).unwrap();
        let expected = json!({
            "name": "limit",
            "in": "query",
            "description": "Maximum number of items",
            "required": false,
            "schema": {"type": "integer", "format": "int32", "minimum": 1, "maximum": 200},
        });
        assert_eq!(described[0], expected);
    }
}
