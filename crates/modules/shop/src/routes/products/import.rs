use std::io::ErrorKind;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use futures_util::stream::{self, StreamExt as _};
use serde::Serialize;
use stanchion_catalog::{
    BadLine, ImportError, ImportEvent, ImportFailure, ImportOptions, ImportSummary,
};
use stanchion_web::body::{self, BodyError};
use stanchion_web::extract::{Parameters, boolean, once, require_media_type, unknown};
use stanchion_web::guard::SwitchedOff;
use stanchion_web::problem::{NestedProblem, Problem, ProblemKind, ProblemSchema};
use tokio::sync::mpsc;
use tokio_util::io::StreamReader;
use tokio_util::task::AbortOnDropHandle;
use utoipa::ToSchema;

use crate::Shop;
use crate::problems::{ImportProblems, from_catalog};

/// Number of events that wait for a slow client.
const EVENTS: usize = 64;

/// A line of the response to an import.
#[derive(Serialize, ToSchema)]
#[serde(untagged)]
pub(crate) enum ImportLine {
    /// A line with errors.
    Bad(BadLine),
    /// The last line.
    End {
        /// Counts of the import.
        summary: ImportSummary,
        /// Problem that ended the import early. The counted products remain imported.
        #[serde(skip_serializing_if = "Option::is_none")]
        #[schema(value_type = Option<ProblemSchema>)]
        error: Option<NestedProblem>,
    },
}

/// NDJSON: one JSON object on each line. JSON Schema cannot describe such a stream.
#[derive(ToSchema)]
#[schema(value_type = String, format = Binary)]
#[expect(dead_code, reason = "the type exists only for the OpenAPI document")]
pub(crate) struct JsonLines(Vec<u8>);

type Outcome = Result<ImportSummary, ImportError>;

/// Import products
///
/// The body has one JSON object per line, with at least the `sku`. A line with a known SKU is a JSON Merge Patch (RFC 7396): it
/// changes only the fields that it contains. A line with a new SKU creates a product. The response is a stream: read it while
/// sending the request. It has one line for each rejected line and ends with a line that contains the `summary`.
#[utoipa::path(post, path = "/v1/products/import", tag = "catalog",
    request_body(
        content((JsonLines = "application/x-ndjson"), (JsonLines = "application/octet-stream")),
        description = "Fields of one `ProductInput` per line",
    ),
    params(
        ("replace" = Option<bool>, Query, description = "Whether each line is the complete product, as in an export. Missing \
            fields then get their default values"),
        ("allow_duplicates" = Option<bool>, Query, description = "Whether several lines can have the same SKU. The last one \
            wins. By default, only the first one is imported"),
    ),
    responses(
        (status = 200, description = "One `ImportLine` per line", body = JsonLines, content_type = "application/x-ndjson"),
        ImportProblems,
    ))]
pub(crate) async fn import_products(
    State(shop): State<Arc<Shop>>,
    parameters: Parameters,
    request: Request,
) -> Result<Response, Problem> {
    let options = read(parameters)?;
    require_media_type(
        request.headers(),
        &[
            "application/x-ndjson",
            "application/ndjson",
            "application/jsonl",
            "application/octet-stream",
        ],
    )?;
    let input = body::chunks(
        request.into_body(),
        shop.host.http.body_limits().read_timeout,
    );
    let input = input.map(|chunk| chunk.map_err(std::io::Error::other));
    let (sender, mut events) = mpsc::channel(EVENTS);
    let input = Box::new(StreamReader::new(Box::pin(input)));
    let import = shop.products.import(input, options, sender)?;
    let import = AbortOnDropHandle::new(tokio::spawn(import));
    let Some(first) = events.recv().await else {
        // The response has not started, so that an early failure can still set the status.
        return match finished(import).await {
            Err(error) if error.committed == ImportSummary::default() => Err(problem(&error.cause)),
            outcome => Ok(ndjson(Body::from(line(&end(outcome))))),
        };
    };
    let rest = stream::unfold(Some((events, import)), next_line);
    let body = Body::from_stream(
        stream::iter(event_line(&first))
            .chain(rest.flat_map(stream::iter))
            .map(Ok::<Bytes, std::convert::Infallible>),
    );
    Ok(ndjson(body))
}

fn read(parameters: Parameters) -> Result<ImportOptions, Problem> {
    let (mut replace, mut allow_duplicates) = (None, None);
    for (name, value) in parameters {
        match name.as_str() {
            "replace" => once(&mut replace, &name, boolean(&name, &value)?)?,
            "allow_duplicates" => once(&mut allow_duplicates, &name, boolean(&name, &value)?)?,
            _ => return Err(unknown(&name)),
        }
    }
    Ok(ImportOptions {
        replace: replace.unwrap_or_default(),
        allow_duplicates: allow_duplicates.unwrap_or_default(),
    })
}

type Running = (mpsc::Receiver<ImportEvent>, AbortOnDropHandle<Outcome>);

/// Returns the line for the next event, if it has one.
async fn next_line(running: Option<Running>) -> Option<(Option<Bytes>, Option<Running>)> {
    let (mut events, import) = running?;
    match events.recv().await {
        Some(event) => Some((event_line(&event), Some((events, import)))),
        None => Some((Some(line(&end(finished(import).await))), None)),
    }
}

async fn finished(import: AbortOnDropHandle<Outcome>) -> Outcome {
    import.await.unwrap_or_else(|_| {
        let cause = ImportFailure::Input(std::io::Error::other("the import was aborted"));
        Err(ImportError {
            committed: ImportSummary::default(),
            cause,
        })
    })
}

fn end(outcome: Outcome) -> ImportLine {
    match outcome {
        Ok(summary) => ImportLine::End {
            summary,
            error: None,
        },
        Err(error) => ImportLine::End {
            summary: error.committed,
            error: Some(problem(&error.cause).into()),
        },
    }
}

fn problem(cause: &ImportFailure) -> Problem {
    let error = match cause {
        ImportFailure::Input(error) => error,
        ImportFailure::Catalog(error) => return from_catalog(error),
    };
    let inner = error.get_ref();
    if let Some(BodyError(problem)) = inner.and_then(|inner| inner.downcast_ref()) {
        problem.clone()
    } else if let Some(refusal) = inner.and_then(|inner| inner.downcast_ref::<SwitchedOff>()) {
        refusal.clone().into()
    } else if error.kind() == ErrorKind::InvalidData {
        Problem::new(ProblemKind::UNSUPPORTED_MEDIA_TYPE).detail(cause.to_string())
    } else {
        Problem::new(ProblemKind::INTERNAL)
    }
}

fn event_line(event: &ImportEvent) -> Option<Bytes> {
    match event {
        ImportEvent::BadLine(bad) => Some(line(&ImportLine::Bad(bad.clone()))),
        ImportEvent::Progress(_) => None,
    }
}

fn line(content: &ImportLine) -> Bytes {
    let mut text = serde_json::to_vec(content).unwrap_or_default();
    text.push(b'\n');
    text.into()
}

fn ndjson(body: Body) -> Response {
    ([(CONTENT_TYPE, "application/x-ndjson")], body).into_response()
}
