use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use futures_util::stream::{self, StreamExt as _};
use stanchion_catalog::Audience;
use stanchion_importer::{ExportOptions, export, paced};
use stanchion_kernel::Uuid;
use stanchion_shop::access::can_read_inactive;
use stanchion_shop::ndjson::JsonLines;
use stanchion_shop::problems::{ReadProblems, to_problem};
use stanchion_web::auth::{Caller, Scope};
use stanchion_web::extract::{Parameters, boolean, once, unknown};
use stanchion_web::problem::{Problem, ProblemKind};

use crate::{Merchant, export_sheet};

/// Largest number of products that a request can select.
const MAX_IDS: usize = 200;

/// Export all products
///
/// The response has one product with its variants per line, sorted by id. An import with
/// `replace=true` restores their fields. If the database fails during the export or a product is
/// unreadable, the connection is closed, so that the client can detect an incomplete export. Only
/// callers with `catalog:write` get drafts, disabled variants, `private_attributes`, `components`,
/// `cost`, `markets` and sales that are not in effect.
///
/// With `format=csv`, the response has one row per variant for spreadsheets. You can import it
/// again with any subset of its columns. Callers with `stock:read` also get the units on hand as
/// `exported_quantity`, and an empty column `quantity` for new values. The column `exported_at`
/// keeps those values from being applied twice.
#[utoipa::path(get, path = "/v1/catalog/export", tag = "catalog",
    params(
        ("format" = Option<String>, Query, description = "`ndjson`, the default, or `csv`", pattern = "^(ndjson|csv)$"),
        ("id" = Option<Vec<Uuid>>, Query, description = "With `format=csv`: export only these products, at most 200. An unknown id \
        is skipped"),
        ("complete" = Option<bool>, Query, description = "Whether the lines are complete products with `id` and `version`, as in \
        `GET /v1/products/{product}`. An import ignores the additional fields")),
    responses(
        (status = 200, description = "One `ProductInput` or `Product` per line, or CSV",
            content((JsonLines = "application/x-ndjson"), (JsonLines = "text/csv"))),
        ReadProblems,
    ))]
pub(crate) async fn export_catalog(
    State(merchant): State<Arc<Merchant>>,
    caller: Caller,
    parameters: Parameters,
) -> Result<Response, Problem> {
    let mut complete = None;
    let mut is_csv = None;
    let mut ids: Vec<Uuid> = Vec::new();
    let invalid = |detail| Problem::new(ProblemKind::BAD_REQUEST).detail(detail);
    for (name, value) in parameters {
        match name.as_str() {
            "complete" => once(&mut complete, &name, boolean(&name, &value)?)?,
            "format" if value == "csv" || value == "ndjson" => {
                once(&mut is_csv, &name, value == "csv")?;
            }
            "format" => return Err(invalid("`format` must be one of: ndjson, csv")),
            "id" => match value.parse() {
                Ok(id) if ids.len() < MAX_IDS => ids.push(id),
                _ => return Err(invalid("`id` must be a UUID, and occur at most 200 times")),
            },
            _ => return Err(unknown(&name)),
        }
    }
    if !ids.is_empty() && is_csv != Some(true) {
        return Err(invalid("`id` applies only to CSV"));
    }
    let audience = if can_read_inactive(&caller) {
        Audience::Editor
    } else {
        Audience::Public
    };
    let options = ExportOptions {
        complete: complete.unwrap_or_default(),
        audience,
    };
    let catalog = merchant.shop.catalog();
    let pacer = &merchant.shop.host().guard.pacer;
    let (mut chunks, media_type) = match (is_csv, complete) {
        (Some(true), Some(_)) => return Err(invalid("`complete` applies only to NDJSON")),
        (Some(true), None) => {
            let stock = caller.scopes.allows(Scope::StockRead).then(|| {
                (
                    merchant.shop.stock().clone(),
                    merchant.shop.locations().clone(),
                )
            });
            (
                export_sheet(catalog, audience, &ids, stock, pacer).boxed(),
                "text/csv; charset=utf-8",
            )
        }
        _ => (
            paced(pacer, export(catalog, options)).boxed(),
            "application/x-ndjson",
        ),
    };
    // If the database is unavailable, the first chunk fails, and the client gets a problem instead
    // of an empty export.
    let first: Bytes = chunks
        .next()
        .await
        .transpose()
        .map_err(to_problem)?
        .unwrap_or_default();
    let body = Body::from_stream(stream::iter([Ok(first)]).chain(chunks));
    Ok(([(CONTENT_TYPE, media_type)], body).into_response())
}
