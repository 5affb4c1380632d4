mod first_attempt;

use std::convert::Infallible;
use std::io::Cursor;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::response::Response;
use futures_util::stream::{self, StreamExt as _};
use serde::{Deserialize, Serialize};
use stanchion_catalog::{check_sku, normalize_sku};
use stanchion_importer::{Line, Lines, Reason};
use stanchion_kernel::json::{self, JsonError};
use stanchion_shop::ndjson::{JsonLines, input_problem, line, ndjson};
use stanchion_stock::{COUNT_CHUNK, Count, Counted, Refusal, Timestamp};
use stanchion_web::auth::Caller;
use stanchion_web::body;
use stanchion_web::describe::IdempotencyKey;
use stanchion_web::extract::require_media_type;
use stanchion_web::problem::{NestedProblem, Problem, ProblemKind, ProblemSchema};
use tokio::io::{AsyncRead, AsyncReadExt as _};
use tokio::sync::mpsc;
use tokio_util::io::StreamReader;
use tokio_util::task::AbortOnDropHandle;
use utoipa::ToSchema;

use crate::problems::CountProblems;
use crate::{Inventory, Sales};
use first_attempt::FirstAttempt;

/// Number of lines of the response that wait for a slow client. Each can quote a whole line of the
/// request.
const WAITING: usize = 4;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CountInput {
    sku: String,
    location: Option<String>,
    on_hand: i64,
    counted_at: Option<Timestamp>,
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
    /// A line with a warning.
    Warned {
        /// Line number, from 1.
        line: u64,
        /// Warning.
        warning: CountWarning,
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
    /// No variant has the SKU.
    UnknownSku,
    /// No location has the code.
    UnknownLocation,
    /// The line has no `location`, although the SKU has had units at another sellable location than
    /// `default`.
    AmbiguousLocation,
    /// The SKU is a bundle, which has no stock of its own.
    Bundle,
    /// The location does not have the `expected` units.
    Conflict(PresentStock),
    /// Another client of the database has locked the variant or its stock.
    Locked,
}

/// Current stock that differs from a count's expected quantity.
#[derive(Serialize, ToSchema)]
pub(crate) struct PresentStock {
    /// Units on hand.
    on_hand: i64,
}

/// Remark on a line that is not rejected.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum CountWarning {
    /// The count is negative, and was read as 0.
    Negative,
    /// The location has a count that is at least as recent, so this one has no effect.
    Superseded,
}

/// Line counts by result.
#[derive(Clone, Copy, Default, PartialEq, Serialize, ToSchema)]
pub(crate) struct CountSummary {
    /// Lines that changed the stock.
    updated: u64,
    /// Lines whose count already matched the stock.
    unchanged: u64,
    /// Lines that are not newer than the last count at their location.
    superseded: u64,
    /// Rejected lines.
    failed: u64,
}

/// Set the stock levels of many SKUs
///
/// The body has one JSON object per line, with the `sku`, the counted units `on_hand` including
/// those that are sold and not shipped, and optionally the `location`, the time `counted_at` and
/// the `expected` previous value. Units that have arrived or left since `counted_at` are applied on
/// top. A count is accepted even if more units are promised. Lines are applied in their order. The
/// response is a stream: read it while sending the request. It has one line for each rejected line
/// and each warning, and ends with a line that contains the `summary`.
///
/// With an `Idempotency-Key`, lines without `counted_at` have the time of the first attempt. A
/// retry therefore undoes nothing: it applies the lines that are still missing, and reports the
/// others as `superseded`. The response then begins only after the first 256 KiB of the body, which
/// must be the same in a retry.
#[utoipa::path(post, path = "/v1/stock-counts", tag = "stock", params(IdempotencyKey),
    request_body(
        content((JsonLines = "application/x-ndjson"), (JsonLines = "application/octet-stream")),
        description = "One count per line",
    ),
    responses(
        (status = 200, description = "One `CountLine` per line", body = JsonLines, content_type = "application/x-ndjson"),
        CountProblems,
    ))]
pub(crate) async fn count_stock(
    State(inventory): State<Arc<Inventory>>,
    caller: Caller,
    request: Request,
) -> Result<Response, Problem> {
    let types = [
        "application/x-ndjson",
        "application/ndjson",
        "application/jsonl",
        "application/octet-stream",
    ];
    require_media_type(request.headers(), &types)?;
    inventory.shop.check_writable()?;
    let (parts, input) = request.into_parts();
    let input = body::chunks(input, inventory.shop.host().http.body_limits().read_timeout);
    let input = input.map(|chunk| chunk.map_err(std::io::Error::other));
    let mut input = StreamReader::new(Box::pin(input.fuse()));
    let (first_attempt, start) =
        FirstAttempt::find(&inventory, &caller, &parts.headers, &mut input).await?;
    let input = Lines::new(Cursor::new(start).chain(input));
    let (output, mut lines) = mpsc::channel(WAITING);
    let counting = Counting {
        sales: inventory.sales.by(caller.author()),
        inventory,
        first_attempt,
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
    sales: Sales,
    inventory: Arc<Inventory>,
    first_attempt: Option<FirstAttempt>,
    output: mpsc::Sender<CountLine>,
    summary: CountSummary,
}

impl Counting {
    /// Returns a problem that occurred before any result, so that it can set the status. A later
    /// one is sent in the last line.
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
        // The middleware's barrier covers only the start of the response, not the summary.
        let barrier = self.inventory.shop.host().store.barrier();
        loop {
            let mut numbers = Vec::new();
            let mut counts = Vec::new();
            while counts.len() < COUNT_CHUNK
                && let Some(Line { number, text }) = input
                    .next()
                    .await
                    .map_err(|error| input_problem(&error.into()))?
            {
                match parse(text) {
                    Ok(mut count) => {
                        if let Some(attempt) = self.first_attempt {
                            count.counted_at.get_or_insert(attempt.time_of_line(number));
                        }
                        numbers.push(number);
                        counts.push(count);
                    }
                    Err(why) => self.reject(number, CountReason::Invalid(why)).await,
                }
            }
            if counts.is_empty() {
                if self.summary.failed > 0 {
                    barrier.check_refusal()?;
                }
                return barrier.wait().await.map_err(Problem::from);
            }
            let results = self.sales.count(&counts).await?;
            for ((number, count), result) in numbers.into_iter().zip(&counts).zip(results) {
                match self.tally(count, result) {
                    Ok(None) => {}
                    Ok(Some(warning)) => self.warn(number, warning).await,
                    Err(reason) => self.reject(number, reason).await,
                }
            }
        }
    }

    fn tally(
        &mut self,
        count: &Count,
        result: Option<Counted>,
    ) -> Result<Option<CountWarning>, CountReason> {
        match result.ok_or(CountReason::UnknownSku)? {
            Counted::Changed(_) => self.summary.updated += 1,
            Counted::Unchanged(_) => self.summary.unchanged += 1,
            Counted::Superseded => {
                self.summary.superseded += 1;
                return Ok(Some(CountWarning::Superseded));
            }
            Counted::Conflict(row) => {
                let on_hand = row.on_hand_at(count.location());
                return Err(CountReason::Conflict(PresentStock { on_hand }));
            }
            Counted::Refused(refusal) => {
                return Err(match refusal {
                    Refusal::UnknownLocations { .. } => CountReason::UnknownLocation,
                    Refusal::AmbiguousCount { .. } => CountReason::AmbiguousLocation,
                    Refusal::IsBundle { .. } => CountReason::Bundle,
                    other => CountReason::Invalid(other.to_string()),
                });
            }
            Counted::Locked => return Err(CountReason::Locked),
            Counted::Invalid(invalid) => return Err(CountReason::Invalid(invalid.to_string())),
        }
        Ok((count.on_hand < 0).then_some(CountWarning::Negative))
    }

    async fn warn(&self, line: u64, warning: CountWarning) {
        let _client_is_gone = self.output.send(CountLine::Warned { line, warning }).await;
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
        counted_at: input.counted_at,
        expected: input.expected,
        ..Count::default()
    })
}
