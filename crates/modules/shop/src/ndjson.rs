//! Requests and responses with one JSON object on each line, such as imports and counts.

use std::io::ErrorKind;

use axum::body::Body;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use serde::Serialize;
use stanchion_importer::ImportFailure;
use stanchion_importer::shop_file::ShopFileError;
use stanchion_web::body::BodyError;
use stanchion_web::guard::SwitchedOff;
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::ToSchema;

use crate::ShopError;
use crate::problems::{from_catalog, from_file};

/// NDJSON: one JSON object on each line. JSON Schema cannot describe such a stream.
#[derive(ToSchema)]
#[schema(value_type = String, format = Binary)]
#[expect(dead_code, reason = "the type exists only for the OpenAPI document")]
pub struct JsonLines(Vec<u8>);

/// Encodes one line, with its line break.
pub fn line(content: &impl Serialize) -> Bytes {
    let mut text = serde_json::to_vec(content).unwrap_or_default();
    text.push(b'\n');
    text.into()
}

/// Responds with a stream of lines.
pub fn ndjson(body: Body) -> Response {
    ([(CONTENT_TYPE, "application/x-ndjson")], body).into_response()
}

/// Converts the reason why a stream was not read to its end.
pub fn input_problem(cause: &ImportFailure) -> Problem {
    let error = match cause {
        ImportFailure::Input(error) => error,
        ImportFailure::Options(why) => {
            return Problem::new(ProblemKind::BAD_REQUEST).detail(why.to_string());
        }
        ImportFailure::Catalog(error) => return from_catalog(error),
    };
    let inner = error.get_ref();
    if let Some(BodyError(problem)) = inner.and_then(|inner| inner.downcast_ref()) {
        problem.clone()
    } else if let Some(refusal) = inner.and_then(|inner| inner.downcast_ref::<SwitchedOff>()) {
        refusal.clone().into()
    } else if let Some(ShopError::File(error)) = inner.and_then(|inner| inner.downcast_ref()) {
        from_file(error)
    } else if let Some(ShopFileError::Columns { reason, columns }) =
        inner.and_then(|inner| inner.downcast_ref())
    {
        Problem::new(ProblemKind::UNSUPPORTED_MEDIA_TYPE)
            .detail(reason)
            .with("columns", serde_json::json!(columns))
    } else if error.kind() == ErrorKind::FileTooLarge {
        Problem::new(ProblemKind::PAYLOAD_TOO_LARGE).detail(cause.to_string())
    } else if error.kind() == ErrorKind::InvalidData {
        Problem::new(ProblemKind::UNSUPPORTED_MEDIA_TYPE).detail(cause.to_string())
    } else {
        Problem::new(ProblemKind::INTERNAL)
    }
}
