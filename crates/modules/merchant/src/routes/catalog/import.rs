use std::io::{self, ErrorKind};
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::HeaderMap;
use axum::response::Response;
use bytes::Bytes;
use futures_util::stream::{self, BoxStream, StreamExt as _, TryStreamExt as _};
use serde::Serialize;
use stanchion_importer::shop_file::{Mapping, Report, Warning};
use stanchion_importer::{
    BadLine, ImportError, ImportEvent, ImportFailure, ImportOptions, ImportReport, ImportSummary,
    Missing, ProductChange,
};
use stanchion_shop::form::{FileBytes, Form};
use stanchion_shop::ndjson::{JsonLines, input_problem, line, ndjson};
use stanchion_shop::problems::from_catalog;
use stanchion_web::auth::{Caller, Scope, forbidden};
use stanchion_web::body::{BodyError, Drainable};
use stanchion_web::extract::{Parameters, boolean, media_type, once, require_media_type, unknown};
use stanchion_web::problem::{NestedProblem, Problem, ProblemKind, ProblemSchema};
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_util::io::StreamReader;
use tokio_util::task::AbortOnDropHandle;
use utoipa::ToSchema;

use crate::problems::ImportProblems;
use crate::{Import, ImportFile, ImportInput, Merchant};

/// Number of events that wait for a slow client. Each can quote a whole line.
const EVENTS: usize = 4;
const FORM: &str = "multipart/form-data";
/// Accepted media types. The content decides on the format, because browsers label CSV by the
/// software that opens it.
const MEDIA_TYPES: [&str; 7] = [
    "application/x-ndjson",
    "application/ndjson",
    "application/jsonl",
    "text/csv",
    "application/vnd.ms-excel",
    "application/octet-stream",
    FORM,
];

/// A line of the response to an import.
#[derive(Serialize, ToSchema)]
#[serde(untagged)]
pub(crate) enum ImportLine {
    /// A line with errors.
    Bad(BadLine),
    /// The last line.
    End {
        /// Counts of the import.
        summary: Box<ImportSummary>,
        /// Findings from the comparison with the stored products, such as a change of status or a
        /// tenfold price.
        #[serde(skip_serializing_if = "Option::is_none")]
        warnings: Option<Vec<Warning>>,
        /// Findings about a CSV file.
        #[serde(skip_serializing_if = "Option::is_none")]
        file: Option<Box<Report>>,
        /// With `complete`: the products and variants that the files lack.
        #[serde(skip_serializing_if = "Option::is_none")]
        missing: Option<Missing>,
        /// In a dry run: the variants that would be created or changed, with their fields. These
        /// are the first 200 by SKU.
        #[serde(skip_serializing_if = "Option::is_none")]
        changes: Option<Vec<ProductChange>>,
        /// Problem that ended the import early. The counted variants remain imported.
        #[serde(skip_serializing_if = "Option::is_none")]
        #[schema(value_type = Option<ProblemSchema>)]
        error: Option<NestedProblem>,
    },
}

/// Form with the parts of an export.
#[derive(ToSchema)]
#[expect(dead_code, reason = "it describes a form in the OpenAPI document")]
pub(crate) struct ImportForm {
    /// Up to 50 CSV files: the parts of one export, or files with the same columns.
    file: Vec<JsonLines>,
}

type FurtherFiles = BoxStream<'static, io::Result<ImportFile>>;
type Outcome = Result<ImportReport, ImportError>;

/// Import products
///
/// The body is NDJSON, or up to 256 MiB of CSV: Stanchion's own format, or a product export from
/// Shopify or WooCommerce. The format is detected from the first bytes. You can also send a Shopify
/// inventory CSV, which requires the scope `stock:write`. Without that scope, a row fails if it
/// would change the units or the backorder limit of an existing variant.
///
/// Send the parts of a split export as the `file` parts of one form. If the columns of a file are
/// not understood, or if a price or a quantity would be dropped, nothing is imported. The problem
/// then lists the `columns`, with proposals for `map`.
///
/// NDJSON has one product per line, of at most 16 MiB. A line whose `id`, `slug` or SKUs name a
/// product is a JSON Merge Patch (RFC 7396): it changes only the fields and variants that it
/// contains, so `{"sku": "A", "regular_price": 900}` changes one variant. Any other line creates a
/// product. A line that names several products is rejected, and so is one with `stock`.
///
/// The response is a stream: read it while sending the request. It has one line for each rejected
/// line and ends with a line that contains the `summary`, which counts variants.
#[utoipa::path(post, path = "/v1/catalog/import", tag = "catalog",
    request_body(
        content(
            (JsonLines = "application/x-ndjson"), (JsonLines = "text/csv"), (JsonLines = "application/octet-stream"),
            (ImportForm = "multipart/form-data"),
        ),
        description = "Fields of one `ProductInput` per line, or CSV",
    ),
    params(
        ("replace" = Option<bool>, Query, description = "NDJSON: whether each line has all fields, as in an export. \
            Missing fields then get their default values, but missing variants stay"),
        ("allow_duplicates" = Option<bool>, Query, description = "NDJSON: whether several lines can have the same SKU. The last \
            one wins. By default, only the first one is imported"),
        ("currency" = Option<String>, Query, description = "ISO 4217 currency code of the prices. Needed only while the shop \
            has no currency and the file does not state one. A code that differs from the shop's currency is refused"),
        ("format" = Option<String>, Query, description = "CSV: `stanchion`, `shopify`, `shopify_inventory` or `woocommerce`. By \
            default, it is the format that explains the most columns"),
        ("map" = Option<Vec<String>>, Query, description = "CSV: a header and its field, as in `Net price=cost`. The field is a \
            column of Stanchion's CSV, or `ignore`. Shopify's market columns take `price:KEY`, `compare_at:KEY` or `enabled:KEY`. Can be \
            repeated"),
        ("complete" = Option<bool>, Query, description = "CSV: whether the files have the whole catalog. The last line then lists \
            what is `missing` from them"),
        ("withdraw" = Option<bool>, Query, description = "With `complete`: whether to archive the missing products and disable the \
            missing variants. Nothing is withdrawn if a row was rejected"),
        ("set_stock" = Option<bool>, Query, description = "CSV: whether to also apply quantities to existing SKUs. \
            Requires the scope `stock:write`"),
        ("force" = Option<bool>, Query, description = "Confirms that a future or past sale ends a running one, which raises the \
            price at once. By default, the rows of such a product are rejected"),
        ("default_location" = Option<String>, Query, description = "Inventory CSV: name of the location in the file that corresponds to \
            `default`"),
        ("dry_run" = Option<bool>, Query, description = "Whether to only report what would change, without writing. \
            The last line then lists the `changes`"),
    ),
    responses(
        (status = 200, description = "One `ImportLine` per line", body = JsonLines, content_type = "application/x-ndjson"),
        ImportProblems,
    ))]
pub(crate) async fn import_catalog(
    State(merchant): State<Arc<Merchant>>,
    caller: Caller,
    parameters: Parameters,
    request: Request,
) -> Result<Response, Problem> {
    let (options, mapping, default_location) = read(parameters)?;
    if options.set_stock && !caller.scopes.allows(Scope::StockWrite) {
        return Err(forbidden(Scope::StockWrite));
    }
    if !media_type(request.headers()).0.is_empty() {
        require_media_type(request.headers(), &MEDIA_TYPES)?;
    }
    merchant.products.check_imports()?;
    let shop_currency = merchant.shop.catalog().currency().await;
    let shop_currency = shop_currency.map_err(|error| from_catalog(&error))?;
    let (parts, body) = request.into_parts();
    let read_timeout = merchant.shop.host().http.body_limits().read_timeout;
    let body = Drainable::new(body, read_timeout);
    let (first, further) = files(&parts.headers, &body).await?;
    let (sender, mut events) = mpsc::channel(EVENTS);
    let input = ImportInput {
        first,
        further,
        mapping,
        directory: merchant.shop.settings().media.directory(),
        queue: merchant.shop_files.clone(),
        shop_currency,
        default_location,
        can_write_stock: caller.scopes.allows(Scope::StockWrite),
        options,
    };
    let import = Import::open(input, merchant.shop.host().clock.now()).await;
    if matches!(&import, Err(ImportFailure::Input(error)) if error.kind() == ErrorKind::InvalidData)
    {
        // A browser sees the proposed mapping only if it can finish its request.
        let _client_is_too_slow =
            timeout(read_timeout, body.drain(Import::MAX_SPOOLED_BYTES)).await;
    }
    let import = import.map_err(|error| input_problem(&error))?;
    if import.changes_stock() && !caller.scopes.allows(Scope::StockWrite) {
        return Err(forbidden(Scope::StockWrite));
    }
    let products = merchant.products.limited_to(&caller);
    let import = products.import(import, caller.author(), sender)?;
    let import = AbortOnDropHandle::new(tokio::spawn(import));
    let Some(first) = events.recv().await else {
        // The response has not started, so that an early failure can still set the status.
        return match finished(import).await {
            Err(error) if error.committed.lines == 0 => Err(input_problem(&error.cause)),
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

/// Returns the body as a file, or the files of a form.
async fn files(
    headers: &HeaderMap,
    body: &Drainable,
) -> Result<(ImportFile, Option<FurtherFiles>), Problem> {
    let to_io = |problem: Problem| io::Error::other(BodyError(problem));
    let file =
        move |bytes: FileBytes| ImportFile::streamed(StreamReader::new(bytes.map_err(to_io)));
    if media_type(headers).0 != FORM {
        return Ok((file(body.chunks().map_err(|error| error.0).boxed()), None));
    }
    let mut form = Form::new(headers, body, Import::MAX_SPOOLED_BYTES)?;
    let first = form.next_file().await?.ok_or(ProblemKind::BAD_REQUEST)?;
    let further = stream::try_unfold(form, |mut form| async move {
        let next = form.next_file().await?;
        Ok(next.map(|bytes| (bytes, form)))
    });
    Ok((
        file(first),
        Some(further.map_ok(file).map_err(to_io).boxed()),
    ))
}

fn bad_request(detail: impl Into<String>) -> Problem {
    Problem::new(ProblemKind::BAD_REQUEST).detail(detail)
}

/// Reads the options, the mapping and the default location.
fn read(parameters: Parameters) -> Result<(ImportOptions, Mapping, Option<String>), Problem> {
    let (mut replace, mut allow_duplicates, mut set_stock, mut dry_run, mut currency) =
        Default::default();
    let mut default_location = None;
    let mut complete = None;
    let mut withdraw = None;
    let mut force = None;
    let mut mapping = Mapping::default();
    for (name, value) in parameters {
        match name.as_str() {
            "replace" => once(&mut replace, &name, boolean(&name, &value)?)?,
            "allow_duplicates" => once(&mut allow_duplicates, &name, boolean(&name, &value)?)?,
            "set_stock" => once(&mut set_stock, &name, boolean(&name, &value)?)?,
            "dry_run" => once(&mut dry_run, &name, boolean(&name, &value)?)?,
            "default_location" => once(&mut default_location, &name, value)?,
            "complete" => once(&mut complete, &name, boolean(&name, &value)?)?,
            "withdraw" => once(&mut withdraw, &name, boolean(&name, &value)?)?,
            "force" => once(&mut force, &name, boolean(&name, &value)?)?,
            "format" => once(
                &mut mapping.format,
                &name,
                value.parse().map_err(bad_request)?,
            )?,
            "map" => mapping.columns.push(value.parse().map_err(bad_request)?),
            "currency" => once(&mut currency, &name, value)?,
            _ => return Err(unknown(&name)),
        }
    }
    let options = ImportOptions {
        replace: replace.unwrap_or_default(),
        allow_duplicates: allow_duplicates.unwrap_or_default(),
        set_stock: set_stock.unwrap_or_default(),
        currency,
        dry_run: dry_run.unwrap_or_default(),
        complete: complete.unwrap_or_default(),
        withdraw: withdraw.unwrap_or_default(),
        force: force.unwrap_or_default(),
    };
    Ok((options, mapping, default_location))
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
    import.await.map_err(|_| ImportError {
        committed: ImportSummary::default(),
        cause: ImportFailure::Input(io::Error::other("the import was aborted")),
    })?
}

fn end(outcome: Outcome) -> ImportLine {
    match outcome {
        Ok(report) => ImportLine::End {
            summary: Box::new(report.summary),
            warnings: Some(report.warnings).filter(|warnings| !warnings.is_empty()),
            file: report.file.map(Box::new),
            missing: report.missing,
            changes: Some(report.changes).filter(|changes| !changes.is_empty()),
            error: None,
        },
        Err(error) => ImportLine::End {
            summary: Box::new(error.committed),
            warnings: None,
            file: None,
            missing: None,
            changes: None,
            error: Some(input_problem(&error.cause).into()),
        },
    }
}

fn event_line(event: &ImportEvent) -> Option<Bytes> {
    match event {
        ImportEvent::BadLine(bad) => Some(line(&ImportLine::Bad(bad.clone()))),
        ImportEvent::Progress(_) => None,
    }
}
