mod form;

use axum::Json;
use axum::extract::{Extension, Request, State};
use axum::http::header::LOCATION;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use futures_util::stream::{BoxStream, StreamExt as _};
use metrics::counter;
use serde::Serialize;
use stanchion_jobs::Traceparent;
use stanchion_kernel::Uuid;
use stanchion_shop::AppError;
use stanchion_shop::pictures::Upload;
use utoipa::ToSchema;

use crate::app::App;
use crate::body::{self, BodyError, Drainable};
use crate::cache_status::WrittenProduct;
use crate::describe::PictureProblems;
use crate::extract::{Id, media_type};
use crate::problem::{Problem, ProblemKind};
use crate::trace_context::TraceText;
use form::{Form, too_large};

/// Content of a picture as a stream.
type PictureBytes = BoxStream<'static, Result<Bytes, Problem>>;

/// Maximum number of bytes that are read from a rejected body, so that the client sees the response.
const DRAINED_BYTES: u64 = 4 << 20;

/// Binary content of a picture.
#[derive(ToSchema)]
#[schema(value_type = String, format = Binary)]
#[expect(
    dead_code,
    reason = "it describes binary content in the OpenAPI document"
)]
pub(crate) struct PictureFile(Vec<u8>);

/// Form with pictures.
#[derive(ToSchema)]
#[expect(dead_code, reason = "it describes a form in the OpenAPI document")]
pub(crate) struct PictureForm {
    /// One part for each picture. Other fields are ignored, and can have 64 KiB together.
    file: Vec<PictureFile>,
}

/// Accepted pictures.
#[derive(Serialize, ToSchema)]
pub(crate) struct AcceptedPicture {
    /// Id of the first picture.
    image_id: Uuid,
    /// Id of the job that creates its renditions.
    job_id: Uuid,
    /// Ids of all pictures, in the order of the form. Each job has the id of its picture.
    image_ids: Vec<Uuid>,
}

/// Upload a product picture
///
/// Accepts JPEG, PNG, WebP and GIF, as the request body or as the parts `file` of a form. The format is detected from the
/// content; the file name and the declared media type are ignored. Renditions are created in the background, JPEG first.
/// A form creates all its pictures or none. Uploading the same bytes again returns the existing picture, and starts it again if
/// it has failed.
#[utoipa::path(post, path = "/v1/products/{id}/images", tag = "pictures",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the product")),
    request_body(
        content(
            (PictureFile = "image/jpeg"), (PictureFile = "image/png"), (PictureFile = "image/webp"), (PictureFile = "image/gif"),
            (PictureFile = "application/octet-stream"), (PictureForm = "multipart/form-data"),
        ),
        description = "The picture",
    ),
    responses(
        (status = 202, description = "Accepted; renditions are created in the background", body = AcceptedPicture, headers(
            ("Location" = String, description = "URL of the new resource"),
        )),
        PictureProblems,
    ))]
pub(crate) async fn create_image(
    State(app): State<App>,
    Id(product): Id,
    trace: Option<Extension<TraceText>>,
    request: Request,
) -> Result<Response, Problem> {
    let settings = app.pictures.settings();
    let trace = trace.and_then(|trace| Traceparent::new(trace.text()).ok());
    let (parts, body) = request.into_parts();
    let body = Drainable::new(body, app.surface.body_limits.read_timeout);
    let upload = async {
        let uploaded = async {
            let uploads = receive(&app, product, &parts.headers, &body).await?;
            Ok(app.pictures.add(product, &uploads, trace).await?)
        };
        let uploaded = uploaded.await;
        count(&uploaded);
        if uploaded.is_err() {
            body.drain(DRAINED_BYTES).await;
        }
        uploaded
    };
    let uploaded = tokio::time::timeout(settings.upload_timeout, upload).await;
    let image_ids = uploaded.map_err(|_| Problem::new(ProblemKind::RequestTimeout))??;
    let id = *image_ids.first().ok_or(ProblemKind::Internal)?;
    let location = format!("/v1/images/{id}");
    let view = AcceptedPicture {
        image_id: id,
        job_id: id,
        image_ids,
    };
    let written = Extension(WrittenProduct(product));
    Ok((
        StatusCode::ACCEPTED,
        [(LOCATION, location)],
        written,
        Json(view),
    )
        .into_response())
}

fn count(uploaded: &Result<Vec<Uuid>, Problem>) {
    let (outcome, count) = match uploaded {
        Ok(ids) => ("taken", ids.len() as u64),
        Err(problem) => (problem.kind().name(), 1),
    };
    counter!("stanchion_pictures_uploads_total", "outcome" => outcome).increment(count);
}

/// Receives and checks the picture in the body, or all pictures of a form.
async fn receive(
    app: &App,
    product: Uuid,
    headers: &HeaderMap,
    body: &Drainable,
) -> Result<Vec<Upload>, Problem> {
    let settings = app.pictures.settings();
    let max_bytes = settings.pipeline.limits.bytes;
    if media_type(headers).0 != "multipart/form-data" {
        let bytes = picture(headers, body, max_bytes)?;
        return Ok(vec![app.pictures.receive(product, bytes).await?]);
    }
    let mut form = Form::new(headers, body, max_bytes)?;
    let (mut uploads, mut rejected) = (Vec::new(), Vec::new());
    while let Some(mut bytes) = form.next_picture().await? {
        let (index, max) = (uploads.len() + rejected.len(), settings.max_per_product);
        if index == max {
            return Err(AppError::TooManyPictures { max }.into());
        }
        match app.pictures.receive(product, bytes.by_ref().boxed()).await {
            Ok(upload) => uploads.push(upload),
            Err(problem)
                if matches!(
                    problem.kind(),
                    ProblemKind::BadPicture | ProblemKind::UnsupportedMediaType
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

/// Returns the body as the content of a picture.
fn picture(headers: &HeaderMap, body: &Drainable, max_bytes: u64) -> Result<PictureBytes, Problem> {
    let (kind, _) = media_type(headers);
    // Some clients do not know the type of the file and send a general one. Other types are a mistake of the client.
    if !(kind.starts_with("image/") || kind == "application/octet-stream" || kind.is_empty()) {
        return Err(Problem::new(ProblemKind::UnsupportedMediaType)
            .detail("send the picture itself as `image/…`, or a form as `multipart/form-data`"));
    }
    if body::announced(headers).is_some_and(|bytes| bytes > max_bytes) {
        return Err(too_large(max_bytes));
    }
    Ok(body
        .pieces()
        .map(|piece| piece.map_err(|BodyError(problem)| problem))
        .boxed())
}
