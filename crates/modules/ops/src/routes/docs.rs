use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};

use axum::extract::Path;
use axum::http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY};
use axum::http::{HeaderMap, HeaderValue};
use axum::response::{Redirect, Response};
use bytes::Bytes;
use stanchion_web::problem::{Problem, ProblemKind};
use stanchion_web::static_file::StaticFile;
use utoipa_swagger_ui::{Config, serve};

/// Swagger UI loads its scripts from this server. It sets inline styles and uses data URLs for
/// icons.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; \
     img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/// Replaces the start script of Swagger UI, because `Config` cannot set the order of the routes.
const INITIALIZER: &[u8] = include_bytes!("docs.js");

pub(crate) async fn index() -> Redirect {
    Redirect::permanent("/docs/index.html")
}

/// Returns a file of Swagger UI, which is part of the binary.
pub(crate) async fn file(
    Path(name): Path<String>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let mut response = load(name)?.response(&headers).await?;
    let headers = response.headers_mut();
    headers.insert(CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY));
    let caching = HeaderValue::from_static("public, max-age=3600");
    headers.insert(CACHE_CONTROL, caching);
    Ok(response)
}

fn load(name: String) -> Result<Arc<StaticFile>, Problem> {
    /// Files that were requested before.
    static FILES: LazyLock<Mutex<HashMap<String, Arc<StaticFile>>>> = LazyLock::new(Mutex::default);
    let mut files = FILES.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(file) = files.get(&name) {
        return Ok(Arc::clone(file));
    }
    let found = serve(&name, Arc::new(Config::default())).map_err(|error| {
        tracing::error!(%error, name, "cannot render a documentation page");
        Problem::new(ProblemKind::INTERNAL)
    })?;
    let mut file = found.ok_or_else(|| Problem::new(ProblemKind::NOT_FOUND))?;
    if name == "swagger-initializer.js" {
        file.bytes = Cow::Borrowed(INITIALIZER);
    }
    let bytes = match file.bytes {
        Cow::Borrowed(bytes) => Bytes::from_static(bytes),
        Cow::Owned(bytes) => Bytes::from(bytes),
    };
    let media_type = HeaderValue::try_from(file.content_type);
    let media_type = media_type.map_err(|_| Problem::new(ProblemKind::INTERNAL))?;
    // Most files were compressed when the binary was built.
    let file = if file.gzpipped {
        StaticFile::gzip(media_type, bytes)
    } else {
        StaticFile::plain(media_type, bytes)
    };
    let file = Arc::new(file);
    files.insert(name, Arc::clone(&file));
    Ok(file)
}
