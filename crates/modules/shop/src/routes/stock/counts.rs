use std::convert::Infallible;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::response::Response;
use futures_util::stream::{self, StreamExt as _};
use serde::{Deserialize, Serialize};
use stanchion_catalog::{Line, Lines, Reason, check_sku, normalize_sku};
use stanchion_kernel::json::{self, JsonError};
use stanchion_stock::{COUNT_CHUNK, Count, Counted, DEFAULT_LOCATION, Hold, Refusal, StockRow};
use stanchion_web::body;
use stanchion_web::extract::require_media_type;
use stanchion_web::problem::{NestedProblem, Problem, ProblemKind, ProblemSchema};
use tokio::io::AsyncRead;
use tokio::sync::mpsc;
use tokio_util::io::StreamReader;
use tokio_util::task::AbortOnDropHandle;
use utoipa::ToSchema;

use crate::Shop;
use crate::problems::ImportProblems;
use crate::routes::products::import::{JsonLines, line, ndjson, problem};

/// Number of lines of the response that wait for a slow client. Each can quote a whole line of the request.
const WAITING: usize = 4;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CountInput {
    sku: String,
    location: Option<String>,
    on_hand: i64,
    expected: Option<i64>,
}

/// A line of the response to stock counts.
#[derive(Serialize, ToSchema)]
#[serde(untagged)]
pub(crate) enum CountLine {
    /// A rejected line.
    Bad {
        /// Line number, from 1.
        line: u64,
        /// Reason.
        reason: CountReason,
    },
    /// The last line.
    End {
        /// Line counts.
        summary: CountSummary,
        /// Problem that ended the request early. The changes in the summary remain.
        #[serde(skip_serializing_if = "Option::is_none")]
        #[schema(value_type = Option<ProblemSchema>)]
        error: Option<NestedProblem>,
    },
}

/// Reason why a count is rejected.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum CountReason {
    /// The line is not a valid count. Contains the reason.
    Invalid(String),
    /// No product has the SKU.
    UnknownSku,
    /// No location has the code.
    UnknownLocation,
    /// The line has no `location`, although the SKU has units outside of `default`.
    AmbiguousLocation,
    /// The SKU is a bundle, which has no stock of its own.
    Bundle,
    /// `on_hand` is negative, and the line has no `expected` to confirm that it erases the owed units.
    Owed(PresentStock),
    /// The location does not have the `expected` units.
    Conflict(PresentStock),
    /// More units are reserved than were counted.
    BelowReserved(ReservedStock),
    /// Another client of the database has locked the product or its stock.
    Locked,
}

/// Current stock that differs from a count's expected quantity.
#[derive(Serialize, ToSchema)]
pub(crate) struct PresentStock {
    /// Units on hand.
    on_hand: i64,
}

/// Reserved stock that exceeds a count.
#[derive(Serialize, ToSchema)]
pub(crate) struct ReservedStock {
    /// Reserved units.
    reserved: i64,
    /// Up to 10 of the reservations that hold these units; `null` if they cannot be read.
    holds: Option<Vec<Hold>>,
}

/// Line counts by result.
#[derive(Clone, Copy, Default, PartialEq, Serialize, ToSchema)]
pub(crate) struct CountSummary {
    /// Lines that changed the stock.
    updated: u64,
    /// Lines whose count already matched the stock.
    unchanged: u64,
    /// Rejected lines.
    failed: u64,
}

/// Set the stock levels of many SKUs
///
/// The body has one JSON object per line, with the `sku`, the counted units `on_hand` including reserved ones, and optionally the
/// `location` and the `expected` previous value. Lines are applied in their order. The response is a stream: read it while sending the request. It has
/// one line for each rejected line and ends with a line that contains the `summary`.
#[utoipa::path(post, path = "/v1/stock-counts", tag = "stock",
    request_body(
        content((JsonLines = "application/x-ndjson"), (JsonLines = "application/octet-stream")),
        description = "One count per line",
    ),
    responses(
        (status = 200, description = "One `CountLine` per line", body = JsonLines, content_type = "application/x-ndjson"),
        ImportProblems,
    ))]
pub(crate) async fn count_stock(
    State(shop): State<Arc<Shop>>,
    request: Request,
) -> Result<Response, Problem> {
    let types = [
        "application/x-ndjson",
        "application/ndjson",
        "application/jsonl",
        "application/octet-stream",
    ];
    require_media_type(request.headers(), &types)?;
    shop.products.check_writable()?;
    let input = body::chunks(
        request.into_body(),
        shop.host.http.body_limits().read_timeout,
    );
    let input = input.map(|chunk| chunk.map_err(std::io::Error::other));
    let input = Lines::new(StreamReader::new(Box::pin(input)));
    let (output, mut lines) = mpsc::channel(WAITING);
    let counting = Counting {
        shop,
        output,
        summary: CountSummary::default(),
    };
    // A task of its own, so that a client that stops reading cannot keep a transaction open.
    let task = AbortOnDropHandle::new(tokio::spawn(counting.run(input)));
    let Some(first) = lines.recv().await else {
        let problem = task.await.ok().flatten();
        return Err(problem.unwrap_or_else(|| ProblemKind::INTERNAL.into()));
    };
    let rest = stream::unfold((lines, task), async |(mut lines, task)| {
        Some((lines.recv().await?, (lines, task)))
    });
    let all = stream::iter([first]).chain(rest);
    Ok(ndjson(Body::from_stream(
        all.map(|next| Ok::<_, Infallible>(line(&next))),
    )))
}

struct Counting {
    shop: Arc<Shop>,
    output: mpsc::Sender<CountLine>,
    summary: CountSummary,
}

impl Counting {
    /// Returns a problem that occurred before any result, so that it can set the status. A later one is sent in the last line.
    async fn run(mut self, input: Lines<impl AsyncRead + Unpin>) -> Option<Problem> {
        let error = self.apply_all(input).await.err();
        let summary = self.summary;
        if error.is_some() && summary == CountSummary::default() {
            return error;
        }
        let error = error.map(Into::into);
        let _client_is_gone = self.output.send(CountLine::End { summary, error }).await;
        None
    }

    async fn apply_all(&mut self, mut input: Lines<impl AsyncRead + Unpin>) -> Result<(), Problem> {
        loop {
            let mut numbers = Vec::new();
            let mut counts = Vec::new();
            while counts.len() < COUNT_CHUNK
                && let Some(Line { number, text }) =
                    input.next().await.map_err(|error| problem(&error.into()))?
            {
                match parse(text) {
                    Ok(count) => {
                        numbers.push(number);
                        counts.push(count);
                    }
                    Err(why) => self.reject(number, CountReason::Invalid(why)).await,
                }
            }
            if counts.is_empty() {
                return Ok(());
            }
            let results = self.shop.sales.count(&counts).await?;
            for ((number, count), result) in numbers.into_iter().zip(&counts).zip(results) {
                if let Err(reason) = self.tally(count, result).await {
                    self.reject(number, reason).await;
                }
            }
        }
    }

    async fn tally(&mut self, count: &Count, result: Option<Counted>) -> Result<(), CountReason> {
        let location = count.location.as_deref().unwrap_or(DEFAULT_LOCATION);
        let present = |row: &StockRow| PresentStock {
            on_hand: row.at(location).on_hand,
        };
        match result.ok_or(CountReason::UnknownSku)? {
            Counted::Changed(_) => self.summary.updated += 1,
            Counted::Unchanged(_) => self.summary.unchanged += 1,
            Counted::Conflict(row) => return Err(CountReason::Conflict(present(&row))),
            Counted::Refused(refusal) => {
                return Err(match refusal {
                    Refusal::UnknownLocations { .. } => CountReason::UnknownLocation,
                    Refusal::AmbiguousCount { .. } => CountReason::AmbiguousLocation,
                    Refusal::IsBundle { .. } => CountReason::Bundle,
                    Refusal::Owed { current } => CountReason::Owed(present(&current)),
                    other => CountReason::Invalid(other.to_string()),
                });
            }
            Counted::BelowReserved(row) => {
                let holds = self.shop.products.stock().holds(&row, location).await.ok();
                let reserved = row.at(location).reserved;
                return Err(CountReason::BelowReserved(ReservedStock {
                    reserved,
                    holds,
                }));
            }
            Counted::Locked => return Err(CountReason::Locked),
            Counted::Invalid(invalid) => return Err(CountReason::Invalid(invalid.to_string())),
        }
        Ok(())
    }

    async fn reject(&mut self, line: u64, reason: CountReason) {
        self.summary.failed += 1;
        let _client_is_gone = self.output.send(CountLine::Bad { line, reason }).await;
    }
}

fn parse(text: Result<Vec<u8>, Reason>) -> Result<Count, String> {
    let text = text.map_err(|reason| reason.to_string())?;
    let input: CountInput = json::from_slice(&text).map_err(|error| match error {
        JsonError::Syntax { message, .. } => format!("is not JSON: {message}"),
        JsonError::Value { pointer, message } => {
            format!("{pointer} {message}").trim_start().to_owned()
        }
    })?;
    let sku = normalize_sku(input.sku);
    check_sku(&sku).map_err(|errors| Reason::Invalid(errors).to_string())?;
    Ok(Count {
        sku,
        on_hand: input.on_hand,
        location: input.location,
        expected: input.expected,
        ..Count::default()
    })
}
