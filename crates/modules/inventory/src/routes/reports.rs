//! What the routes of the reports share: their parameters, their pages and their CSV.

pub(super) mod sales;
pub(super) mod settings;
pub(super) mod stock;

use axum::Json;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse as _, Response};
use serde::{Deserialize, Serialize};
use stanchion_importer::shop_file::{BYTE_ORDER_MARK, write_row};
use stanchion_shop::access::can_read_inactive;
use stanchion_shop::problems::to_problem;
use stanchion_stock::SalesProgress;
use stanchion_store::Cursors;
use stanchion_web::auth::Caller;
use stanchion_web::extract::PageSize;
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::ToSchema;

use crate::Inventory;
use crate::reports::items::CsvRow;
use crate::reports::{Listed, Part, Position};

/// Purpose of the key for cursors.
const CURSOR_CONTEXT: &str = "stanchion 2027-01 report cursor check";
/// Largest number of days that a report covers.
const MAX_DAYS: u32 = 366;

#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
enum Format {
    #[default]
    Json,
    Csv,
}

/// The state of the totals from which a report was made.
#[derive(Serialize, ToSchema)]
struct ReportBasis {
    /// The IANA time zone in which the days begin.
    #[schema(example = "Europe/Berlin")]
    time_zone: String,
    /// At least this many orders have changes that the report lacks. That takes about a second, or
    /// minutes in a large shop after an upgrade or a change of the time zone.
    pending_orders: i64,
}

impl From<&SalesProgress> for ReportBasis {
    fn from(progress: &SalesProgress) -> Self {
        Self {
            time_zone: progress.calendar.time_zone().to_owned(),
            pending_orders: progress.pending_orders(),
        }
    }
}

/// The fields that every report with pages has beside its items.
#[derive(Serialize, ToSchema)]
struct ReportPage {
    /// Number of items on all pages.
    total: i64,
    /// Value of `cursor` for the next page; `null` on the last page.
    #[schema(required = true)]
    next_cursor: Option<String>,
    #[serde(flatten)]
    basis: ReportBasis,
}

/// A request for a page of a report, or for all of it as CSV.
struct Listing {
    progress: SalesProgress,
    part: Part,
    format: Format,
    cursors: Cursors,
    /// Keeps a cursor from being used for another report, or with other filters.
    fingerprint: [u8; 16],
}

/// The parameters of a [`Listing`].
struct Paging {
    format: Format,
    limit: Option<PageSize>,
    cursor: Option<String>,
}

impl Listing {
    /// Checks the parameters. `selection` has the report's name and its filters.
    async fn new(
        inventory: &Inventory,
        caller: &Caller,
        selection: &str,
        paging: Paging,
    ) -> Result<Self, Problem> {
        let limit = match paging.format {
            Format::Json => paging.limit.unwrap_or_default().get().into(),
            Format::Csv if paging.limit.is_none() && paging.cursor.is_none() => i64::MAX,
            Format::Csv => {
                return Err(Problem::new(ProblemKind::BAD_REQUEST)
                    .detail("`limit` and `cursor` apply only to JSON"));
            }
        };
        let store = &inventory.shop.host().store;
        let cursors = Cursors::new(store.instance().derive_key(CURSOR_CONTEXT));
        let mut fingerprint = [0; 16];
        let hash = blake3::hash(selection.as_bytes());
        fingerprint.copy_from_slice(&hash.as_bytes()[..16]);
        let progress = progress(inventory).await?;
        let after = match paging.cursor {
            Some(text) => cursors
                .read(&fingerprint, &text)
                .ok_or(ProblemKind::INVALID_CURSOR)?,
            None => Position::start(progress.now),
        };
        Ok(Self {
            progress,
            part: Part {
                has_inactive: can_read_inactive(caller),
                after,
                limit,
            },
            format: paging.format,
            cursors,
            fingerprint,
        })
    }

    /// Responds with the CSV file, or with the JSON `body` for the items and the page.
    async fn respond<T: CsvRow + Send + 'static, B: Serialize>(
        &self,
        listed: Listed<T>,
        body: impl FnOnce(Vec<T>, ReportPage) -> B,
    ) -> Result<Response, Problem> {
        if self.format == Format::Csv {
            return csv(listed.items, String::new()).await;
        }
        let page = self.page(&listed);
        Ok(Json(body(listed.items, page)).into_response())
    }

    fn page<T>(&self, listed: &Listed<T>) -> ReportPage {
        let cursor = |position| self.cursors.write(&self.fingerprint, position);
        ReportPage {
            total: listed.total,
            next_cursor: listed.next.as_ref().map(cursor),
            basis: (&self.progress).into(),
        }
    }
}

async fn progress(inventory: &Inventory) -> Result<SalesProgress, Problem> {
    let totals = &inventory.reports.totals;
    totals.progress().await.map_err(to_problem)
}

/// Checks the parameter `days`.
fn check_days(days: Option<u32>, default: u32) -> Result<u32, Problem> {
    Some(days.unwrap_or(default))
        .filter(|days| (1..=MAX_DAYS).contains(days))
        .ok_or_else(|| {
            Problem::new(ProblemKind::BAD_REQUEST)
                .detail(format!("`days` must be from 1 to {MAX_DAYS}"))
        })
}

/// Writes the file on another thread, because it can have a row for every variant.
async fn csv<T: CsvRow + Send + 'static>(
    rows: Vec<T>,
    currency: String,
) -> Result<Response, Problem> {
    let write = move || {
        let mut file = Vec::from(BYTE_ORDER_MARK);
        file.extend(write_row(T::HEADER.split(',')));
        for row in rows {
            file.extend(write_row(row.cells(&currency).into_iter()));
        }
        file
    };
    let file = tokio::task::spawn_blocking(write).await;
    let file = file.map_err(|_| ProblemKind::INTERNAL)?;
    Ok(([(CONTENT_TYPE, "text/csv; charset=utf-8")], file).into_response())
}
