mod sender;

use std::sync::Arc;

use axum::Json;
use axum::body::Body;
use axum::extract::{Extension, Request, State};
use axum::http::header::LOCATION;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Response};
use futures_util::StreamExt as _;
use metrics::counter;
use serde::{Deserialize, Serialize};
use stanchion_catalog::{ImageEdit, ImagePatch};
use stanchion_jobs::{Priority, Traceparent};
use stanchion_kernel::Uuid;
use stanchion_shop::extract::{ActionKey, ProductRef};
use stanchion_shop::form::{FileBytes, Form, too_large};
use stanchion_shop::problems::to_problem;
use stanchion_shop::{ShopError, ShopProblem};
use stanchion_web::auth::Caller;
use stanchion_web::body::{self, BodyError, Drainable};
use stanchion_web::extract::{Query, QueryParameters, media_type};
use stanchion_web::problem::{Problem, ProblemKind};
use stanchion_web::trace_context::TraceText;
use tokio::time::timeout;
use utoipa::{IntoParams, ToSchema};

use crate::Images;
use crate::images::Upload;
use crate::problems::ImageProblems;
use sender::Sender;

/// Maximum size of a form, in images of the maximum size.
const FULL_IMAGES: u64 = 8;
/// Maximum number of bytes that are read from a rejected body, so that the client sees the
/// response.
const DRAINED_BYTES: u64 = 4 << 20;

/// Binary content of an image.
#[derive(ToSchema)]
#[schema(value_type = String, format = Binary)]
#[expect(
    dead_code,
    reason = "it describes binary content in the OpenAPI document"
)]
pub(crate) struct ImageFile(Vec<u8>);

/// Form with images.
#[derive(ToSchema)]
#[expect(dead_code, reason = "it describes a form in the OpenAPI document")]
pub(crate) struct ImageForm {
    /// One part for each image. Any other field is rejected.
    file: Vec<ImageFile>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ImageByUrl {
    url: String,
}

/// Accepted images.
#[derive(Serialize, ToSchema)]
pub(crate) struct AcceptedImage {
    /// Id of the first image.
    image_id: Uuid,
    /// Id of the job that creates its renditions.
    job_id: Uuid,
    /// Ids of all images, in the order of the form. Each job has the id of its image.
    image_ids: Vec<Uuid>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct UploadQuery {
    /// Alternative text, for all images of a form
    #[param(max_length = 1_000)]
    alt: Option<String>,
    /// Position of the first image; by default it follows the existing ones
    position: Option<u32>,
    /// Id of a variant that the images show; they are added to its `image_ids`
    variant: Option<Uuid>,
}

impl QueryParameters for UploadQuery {}

/// Upload a product image
///
/// Accepts JPEG, PNG, WebP and GIF, either as the request body or as the `file` parts of a form.
/// The format is detected from the content; the file name and the declared media type are ignored.
/// Renditions are created in the background, JPEG first. A form creates all its images or none.
/// Uploading the same bytes again returns the existing image, and processes it again if it has
/// failed.
///
/// With the media type `application/json` and the body `{"url": "https://…"}`, the server downloads
/// the image before it responds.
// `request_body` does not list JSON, because the clients of OpenAPI Generator would then declare
// every file as JSON.
#[utoipa::path(post, path = "/v1/products/{product}/images", tag = "images",
    params(
        ("product" = String, Path, description = "Id or slug of the product"),
        UploadQuery,
        ActionKey,
    ),
    request_body(
        content(
            (ImageFile = "image/jpeg"), (ImageFile = "image/png"), (ImageFile = "image/webp"), (ImageFile = "image/gif"),
            (ImageFile = "application/octet-stream"), (ImageForm = "multipart/form-data"),
        ),
        description = "The image",
    ),
    responses(
        (status = 202, description = "Accepted; renditions are created in the background", body = AcceptedImage, headers(
            ("Location" = String, description = "URL of the new resource"),
        )),
        ImageProblems,
    ))]
pub(crate) async fn create_image(
    State(images): State<Arc<Images>>,
    product: ProductRef,
    caller: Caller,
    action_key: Result<ActionKey, Problem>,
    trace: Option<Extension<TraceText>>,
    query: Result<Query<UploadQuery>, Problem>,
    request: Request,
) -> Result<Response, Problem> {
    let settings = images.settings();
    let trace = trace.and_then(|trace| Traceparent::new(trace.text()).ok());
    let (parts, body) = request.into_parts();
    let body = Drainable::new(body, images.shop.host().http.body_limits().read_timeout);
    let mut sender = Sender::new(&images, &caller);
    let upload = async {
        // An invalid query fails here, so that the upload is counted and its body is drained.
        let Query(UploadQuery {
            alt,
            position,
            variant,
        }) = query?;
        let product = images.cache.resolve_for_write(&product).await?;
        let position = position.map(i64::from);
        let mut uploads = receive(&images, &mut sender, product, &parts.headers, &body).await?;
        for (upload, index) in uploads.iter_mut().zip(0..) {
            let alt = alt.clone();
            let position = position.map(|first| first + index);
            upload.edit = ImageEdit::new(ImagePatch { alt, position }).map_err(to_problem)?;
            upload.variant = variant;
        }
        let action = action_key?.action(images.shop.catalog(), &caller).await?;
        let images = images.acting(action);
        Ok(images.add(product, &uploads, trace).await?)
    };
    let uploaded = timeout(settings.upload_timeout, upload).await;
    let uploaded = uploaded.unwrap_or_else(|_| Err(sender.timed_out(settings.upload_timeout)));
    count(&uploaded);
    if uploaded
        .as_ref()
        .is_err_and(|problem| problem.kind() != ProblemKind::REQUEST_TIMEOUT)
    {
        let _client_is_too_slow = timeout(settings.upload_timeout, body.drain(DRAINED_BYTES)).await;
    }
    let image_ids = uploaded?;
    let id = *image_ids.first().ok_or(ProblemKind::INTERNAL)?;
    let location = format!("/v1/images/{id}");
    let view = AcceptedImage {
        image_id: id,
        job_id: id,
        image_ids,
    };
    Ok((StatusCode::ACCEPTED, [(LOCATION, location)], Json(view)).into_response())
}

fn count(uploaded: &Result<Vec<Uuid>, Problem>) {
    let (outcome, count) = match uploaded {
        Ok(ids) => ("taken", ids.len() as u64),
        Err(problem) => (problem.kind().name(), 1),
    };
    counter!("stanchion_images_uploads_total", "outcome" => outcome).increment(count);
}

/// Receives and checks the image in the body or at its URL, or all images of a form.
async fn receive(
    images: &Images,
    sender: &mut Sender<'_>,
    product: Uuid,
    headers: &HeaderMap,
    body: &Drainable,
) -> Result<Vec<Upload>, Problem> {
    let settings = images.settings();
    let max_bytes = settings.pipeline.limits.bytes;
    if media_type(headers).0 == "application/json" {
        let body = Body::from_stream(body.chunks());
        let json = body::read(headers, body, images.shop.host().http.body_limits()).await?;
        let ImageByUrl { url } = stanchion_web::json::parse(&json)?;
        let _slot = images.slot("upload", &url, Priority::NORMAL).await?;
        let file = images.download(product, &url).await?;
        return Ok(vec![images.accept(&sender.key, file).await?]);
    }
    if media_type(headers).0 != "multipart/form-data" {
        let mut bytes = image(headers, body, max_bytes)?;
        return Ok(vec![sender.receive(product, &mut bytes).await?]);
    }
    let mut form = Form::new(headers, body, max_bytes.saturating_mul(FULL_IMAGES))?;
    let mut uploads = Vec::new();
    let mut rejected = Vec::new();
    while let Some(mut bytes) = form.next_file().await? {
        let index = uploads.len() + rejected.len();
        let max = settings.max_per_product;
        if index == max {
            return Err(ShopError::TooManyImages { max }.into());
        }
        match sender.receive(product, &mut bytes).await {
            Ok(upload) => uploads.push(upload),
            Err(problem)
                if matches!(
                    problem.kind(),
                    ShopProblem::BAD_IMAGE | ProblemKind::UNSUPPORTED_MEDIA_TYPE
                ) =>
            {
                rejected.push((index, problem));
                while bytes.next().await.transpose()?.is_some() {}
            }
            Err(problem) => return Err(problem),
        }
    }
    let error = |(index, problem): &(usize, Problem)| {
        (
            format!("/file/{index}"),
            problem.detail_text().unwrap_or_default().to_owned(),
        )
    };
    let errors: Vec<_> = rejected.iter().map(error).collect();
    match rejected.into_iter().next() {
        Some((_, first)) => Err(first.errors(errors)),
        None => Ok(uploads),
    }
}

/// Returns the body as the content of an image.
fn image(headers: &HeaderMap, body: &Drainable, max_bytes: u64) -> Result<FileBytes, Problem> {
    let (kind, _) = media_type(headers);
    // Some clients do not know the type of the file and send a general one. Other types are a
    // mistake of the client.
    if !(kind.starts_with("image/") || kind == "application/octet-stream" || kind.is_empty()) {
        return Err(Problem::new(ProblemKind::UNSUPPORTED_MEDIA_TYPE)
            .detail("send the image itself as `image/…`, a form as `multipart/form-data`, or a URL as `application/json`"));
    }
    if body::announced(headers).is_some_and(|bytes| bytes > max_bytes) {
        return Err(too_large(max_bytes));
    }
    Ok(body
        .chunks()
        .map(|chunk| chunk.map_err(|BodyError(problem)| problem))
        .boxed())
}
