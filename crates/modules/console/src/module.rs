use std::collections::HashMap;
use std::sync::Arc;

use anyhow::Context as _;
use axum::extract::{Path, State};
use axum::http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, ETAG};
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::response::{IntoResponse as _, Response};
use stanchion_web::conditional::IfNoneMatch;
use stanchion_web::problem::{Problem, ProblemKind};
use stanchion_web::{Host, Module, Route};

use crate::files::{self, File};

stanchion_kernel::section! {
    /// `[console]`: the web console.
    [console] ConsoleSection {
        /// Whether the server serves the console at `/`. The console can do only what the API
        /// allows for whoever is signed in.
        enabled: bool = true, Boolean;
    }
}

/// The module that serves the files of the console.
pub struct Console {
    host: Host,
    /// Files by their path in `assets/`; empty if the console is disabled.
    files: HashMap<&'static str, File>,
    policy: HeaderValue,
}

impl Console {
    /// Creates the module. `image_url` is the text in front of `/media/` in the URLs of images,
    /// which is empty if they are relative.
    ///
    /// # Errors
    /// If `image_url` cannot be part of a header.
    pub fn new(host: &Host, settings: &ConsoleSection, image_url: &str) -> anyhow::Result<Self> {
        let policy = HeaderValue::try_from(policy(image_url));
        Ok(Self {
            host: host.clone(),
            files: settings.enabled.then(files::all).unwrap_or_default(),
            policy: policy.context("cannot allow `media.public_url` in the console")?,
        })
    }

    async fn respond(
        &self,
        path: &str,
        IfNoneMatch(cached): IfNoneMatch,
        request: &HeaderMap,
    ) -> Result<Response, Problem> {
        let file = self.files.get(path).ok_or(ProblemKind::NOT_FOUND)?;
        let mut response = if cached.is_some_and(|tags| tags.has(&file.etag)) {
            StatusCode::NOT_MODIFIED.into_response()
        } else {
            file.content.response(request).await?
        };
        let headers = response.headers_mut();
        headers.insert(ETAG, file.etag.clone().header());
        // Browsers revalidate every file, so that they do not mix the modules of two versions after
        // an upgrade.
        headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-cache"));
        headers.insert(CONTENT_SECURITY_POLICY, self.policy.clone());
        Ok(response)
    }
}

impl Module for Console {
    fn routes() -> Vec<Route<Arc<Self>>> {
        vec![
            Route::page("/", index).for_operators(),
            Route::page("/console/{*path}", file).for_operators(),
        ]
    }

    fn host(&self) -> &Host {
        &self.host
    }
}

async fn index(
    State(console): State<Arc<Console>>,
    cached: IfNoneMatch,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    console.respond("index.html", cached, &headers).await
}

async fn file(
    State(console): State<Arc<Console>>,
    Path(path): Path<String>,
    cached: IfNoneMatch,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    console.respond(&path, cached, &headers).await
}

/// Returns the content security policy. `blob:` is for the images of a private catalog, which the
/// console downloads with its key.
fn policy(image_url: &str) -> String {
    let origin: Vec<&str> = image_url.split('/').take(3).collect();
    let images = format!("'self' blob: {}", origin.join("/"));
    format!(
        "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src {}; \
         base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
        images.trim_end()
    )
}
