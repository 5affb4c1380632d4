//! The translators' rows, as JSON and as CSV.

use std::io;
use std::sync::Arc;

use axum::Json;
use axum::body::Body;
use axum::extract::{FromRequest as _, Request, State};
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse as _, Response};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use serde::{Deserialize, Serialize};
use stanchion_catalog::translating::{
    RowFilter, RowType, TranslationCounts, TranslationInput, TranslationRow, TranslationState,
};
use stanchion_catalog::{CatalogError, LanguageTag, Page};
use stanchion_importer::ImportFailure;
use stanchion_importer::shop_file::ShopFileError;
use stanchion_shop::ndjson::{JsonLines, input_problem};
use stanchion_shop::problems::{PageProblems, from_file, to_problem};
use stanchion_web::auth::Caller;
use stanchion_web::body;
use stanchion_web::extract::{
    PageSize, Query, QueryParameters, Strict, media_type, require_media_type,
};
use stanchion_web::problem::{Problem, ProblemKind};
use tokio_util::io::StreamReader;
use utoipa::{IntoParams, ToSchema};

use crate::problems::TranslateProblems;
use crate::products::import::spool;
use crate::products::shop_files::{AdmittedFile, Turn};
use crate::products::translations::{TranslationReport, Upload};
use crate::{Import, ImportFile, Merchant, translation_file};

const JSON: &str = "application/json";
/// All but the first are read as CSV, because browsers label a file by the software that opens it.
const MEDIA_TYPES: [&str; 4] = [
    JSON,
    "text/csv",
    "application/vnd.ms-excel",
    "application/octet-stream",
];

#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
enum Format {
    #[default]
    Json,
    Csv,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct TranslationsQuery {
    /// Tag of an existing locale, which can be a draft
    #[param(value_type = String, example = "fr")]
    locale: LanguageTag,
    /// Only texts in this state. Can be repeated
    #[serde(default)]
    state: Vec<TranslationState>,
    /// Only texts of this type. Can be repeated
    #[serde(default, rename = "type")]
    types: Vec<RowType>,
    /// Only texts whose `title`, `original` or `current` contains this, in any case
    q: Option<String>,
    /// `true` for `counts` instead of rows
    #[serde(default)]
    count: bool,
    /// `json`, the default, or `csv` for all rows in one file
    #[serde(default)]
    #[param(inline)]
    format: Format,
    /// Maximum number of rows; default 50
    #[param(inline)]
    limit: Option<PageSize>,
    /// `next_cursor` of the previous page
    cursor: Option<String>,
}

impl QueryParameters for TranslationsQuery {}

/// Page of texts to translate.
#[derive(Serialize, ToSchema)]
pub(crate) struct TranslationPage {
    /// The texts of categories, then those of products, and then labels.
    items: Vec<TranslationRow>,
    /// With `count=true`, the matching texts in this part of the catalog. Add up the counts of all
    /// pages.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    counts: Option<TranslationCounts>,
    /// Value of `cursor` for the next page; `null` on the last page. Even an empty page can have a
    /// successor.
    next_cursor: Option<String>,
}

/// Translations to save.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct TranslationsInput {
    /// Listed rows, each with a `translation`.
    items: Vec<TranslationInput>,
}

/// List the texts to translate
///
/// Each row has an original text and its translation in one locale. Archived products are left out.
/// A request reads at most 5,000 products, so follow `next_cursor` even if a page is empty.
///
/// With `format=csv`, the response is a file with all rows and an empty column `translation`. If
/// the database fails during the download, the connection is closed.
#[utoipa::path(get, path = "/v1/translations", tag = "catalog", params(TranslationsQuery),
    responses(
        (status = 200, description = "Page of results, or CSV", content((TranslationPage = "application/json"), (JsonLines = "text/csv"))),
        PageProblems,
    ))]
pub(crate) async fn list_translations(
    State(merchant): State<Arc<Merchant>>,
    Query(query): Query<TranslationsQuery>,
) -> Result<Response, Problem> {
    let filter = RowFilter {
        locale: query.locale,
        types: query.types,
        states: query.state,
        search: query.q,
        only_counts: query.count,
    };
    if query.format == Format::Csv {
        if query.limit.is_some() || query.cursor.is_some() || query.count {
            return Err(Problem::new(ProblemKind::BAD_REQUEST)
                .detail("`limit`, `cursor` and `count` apply only to JSON"));
        }
        return download(merchant, filter).await.map_err(to_problem);
    }
    let limit = query.limit.unwrap_or_default().get();
    let page = read_page(&merchant, &filter, query.cursor.as_deref(), limit)
        .await
        .map_err(to_problem)?;
    Ok(Json(page).into_response())
}

async fn read_page(
    merchant: &Merchant,
    filter: &RowFilter,
    cursor: Option<&str>,
    limit: u32,
) -> Result<TranslationPage, CatalogError> {
    let (Page { items, next_cursor }, counts) = merchant
        .shop
        .catalog()
        .translation_rows(&merchant.used_labels, filter, cursor, limit)
        .await?;
    Ok(TranslationPage {
        items,
        counts: filter.only_counts.then_some(counts),
        next_cursor,
    })
}

/// Reads the first page before it responds, so that an unknown locale or an outage gets a problem
/// instead of an empty file.
async fn download(merchant: Arc<Merchant>, filter: RowFilter) -> Result<Response, CatalogError> {
    let first = read_page(&merchant, &filter, None, u32::MAX).await?;
    let start = [
        translation_file::header(),
        translation_file::lines(&first.items),
    ];
    let rest = stream::try_unfold(
        (merchant, filter, first.next_cursor),
        |(merchant, filter, cursor)| async move {
            if cursor.is_none() {
                return Ok::<_, CatalogError>(None);
            }
            let page = read_page(&merchant, &filter, cursor.as_deref(), u32::MAX).await?;
            Ok(Some((
                translation_file::lines(&page.items),
                (merchant, filter, page.next_cursor),
            )))
        },
    );
    let body = Body::from_stream(stream::iter(start.map(Ok)).chain(rest));
    Ok(([(CONTENT_TYPE, "text/csv; charset=utf-8")], body).into_response())
}

/// Save translations
///
/// Send rows from `GET /v1/translations` with a filled `translation`, as JSON or as up to 256 MiB
/// of CSV. Each row is saved or rejected on its own, so check `rejected` in the response. A damaged
/// file is refused as a whole.
///
/// A row is rejected if someone has changed its translation since it was listed. If the original
/// has changed, the row is saved, but remains outdated. Repeating a request is harmless.
#[utoipa::path(post, path = "/v1/translations", tag = "catalog",
    request_body(
        content((TranslationsInput = "application/json"), (JsonLines = "text/csv"), (JsonLines = "application/octet-stream")),
        description = "Rows as JSON or CSV",
    ),
    responses((status = 200, description = "What was saved and rejected", body = TranslationReport), TranslateProblems))]
pub(crate) async fn save_translations(
    State(merchant): State<Arc<Merchant>>,
    caller: Caller,
    request: Request,
) -> Result<Json<TranslationReport>, Problem> {
    require_media_type(request.headers(), &MEDIA_TYPES)?;
    let is_json = media_type(request.headers()).0 == JSON;
    let (upload, _turn) = if is_json {
        let body = Strict::<TranslationsInput>::from_request(request, &merchant).await?;
        (Upload::Items(body.value.items), None)
    } else {
        let (upload, turn) = read_file(&merchant, request.into_body()).await?;
        (upload, Some(turn))
    };
    let report = Box::pin(merchant.products.save_translations(upload, caller.author())).await?;
    Ok(Json(report))
}

/// A file waits on disk for its turn, as in an import. Keep the turn while its rows are in memory.
async fn read_file(merchant: &Merchant, body: Body) -> Result<(Upload, Turn), Problem> {
    merchant.products.check_imports()?;
    let chunks = body::chunks(body, merchant.shop.host().http.body_limits().read_timeout);
    let stream = ImportFile::streamed(StreamReader::new(chunks.map_err(io::Error::other).boxed()));
    let directory = merchant.shop.settings().media.directory();
    let mut room = Import::MAX_SPOOLED_BYTES;
    let file = spool(stream, &directory, &mut room)
        .await
        .map_err(|error| match error.kind() {
            io::ErrorKind::FileTooLarge => Problem::new(ProblemKind::PAYLOAD_TOO_LARGE)
                .detail("the file has more than 256 MiB: upload it in parts"),
            _ => input_problem(&ImportFailure::Input(error)),
        })?;
    let turn = merchant.shop_files.wait().await;
    let file = AdmittedFile::new(file, &turn);
    match tokio::task::spawn_blocking(|| translation_file::read(file)).await {
        Ok(Ok(rows)) => Ok((Upload::File(rows), turn)),
        Ok(Err(ShopFileError::Io(error))) => Err(from_file(&error)),
        Ok(Err(damage)) => {
            Err(Problem::invalid("", &damage).detail(format!("nothing was saved: {damage}")))
        }
        Err(_) => Err(ProblemKind::INTERNAL.into()),
    }
}
