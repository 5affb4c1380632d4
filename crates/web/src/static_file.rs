//! Content that does not change while the server runs.

use std::io::{Read as _, Write as _};

use axum::body::Body;
use axum::http::header::{CONTENT_ENCODING, CONTENT_TYPE, VARY};
use axum::http::{HeaderMap, HeaderValue};
use axum::response::Response;
use bytes::Bytes;
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use tokio::sync::OnceCell;

use crate::gzip::accepts_gzip;
use crate::problem::{Problem, ProblemKind};

/// File that is sent from memory. It is converted to the other encoding once, at the first request
/// for it.
pub struct StaticFile {
    media_type: HeaderValue,
    plain: OnceCell<Bytes>,
    gzip: OnceCell<Bytes>,
}

impl StaticFile {
    /// Creates a file from its content.
    pub fn plain(media_type: HeaderValue, content: Bytes) -> Self {
        Self {
            media_type,
            plain: OnceCell::new_with(Some(content)),
            gzip: OnceCell::new(),
        }
    }

    /// Creates a file from its compressed content.
    pub fn gzip(media_type: HeaderValue, compressed: Bytes) -> Self {
        Self {
            media_type,
            plain: OnceCell::new(),
            gzip: OnceCell::new_with(Some(compressed)),
        }
    }

    /// Creates a response in an encoding that the client accepts.
    pub async fn response(&self, request: &HeaderMap) -> Result<Response, Problem> {
        let accepts_gzip = accepts_gzip(request);
        let (wanted, other, convert): (_, _, Convert) = if accepts_gzip {
            (&self.gzip, &self.plain, compress)
        } else {
            (&self.plain, &self.gzip, decompress)
        };
        let other = other.get().cloned().unwrap_or_default();
        let bytes = wanted.get_or_try_init(|| on_another_thread(convert, other));
        let mut response = Response::new(Body::from(bytes.await?.clone()));
        let headers = response.headers_mut();
        headers.insert(CONTENT_TYPE, self.media_type.clone());
        headers.insert(VARY, HeaderValue::from_static("accept-encoding"));
        if accepts_gzip {
            headers.insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
        }
        Ok(response)
    }
}

type Convert = fn(&[u8]) -> std::io::Result<Vec<u8>>;

/// Converts a file on a thread for blocking work. Concurrent requests wait for the result.
async fn on_another_thread(convert: Convert, file: Bytes) -> Result<Bytes, Problem> {
    let converted = tokio::task::spawn_blocking(move || convert(&file)).await;
    match converted {
        Ok(Ok(bytes)) => Ok(bytes.into()),
        Ok(Err(_)) | Err(_) => Err(Problem::new(ProblemKind::INTERNAL)),
    }
}

fn compress(plain: &[u8]) -> std::io::Result<Vec<u8>> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(plain)?;
    encoder.finish()
}

fn decompress(gzip: &[u8]) -> std::io::Result<Vec<u8>> {
    let mut plain = Vec::new();
    GzDecoder::new(gzip).read_to_end(&mut plain)?;
    Ok(plain)
}

#[cfg(test)]
mod tests {
    use axum::http::header::ACCEPT_ENCODING;
    use http_body_util::BodyExt as _;

    use super::*;

    #[tokio::test]
    async fn a_file_is_sent_in_the_accepted_encoding() {
        let media_type = HeaderValue::from_static("text/plain");
        let gzip = HeaderMap::from_iter([(ACCEPT_ENCODING, HeaderValue::from_static("gzip"))]);
        let compressed = compress(b"content").unwrap().into();
        let files = [
            StaticFile::plain(media_type.clone(), Bytes::from_static(b"content")),
            StaticFile::gzip(media_type, compressed),
        ];
        for file in files {
            for (request, coding) in [(&gzip, Some("gzip")), (&HeaderMap::new(), None)] {
                let response = file.response(request).await.unwrap();
                let sent = response.headers().get(CONTENT_ENCODING).cloned();
                assert_eq!(sent, coding.map(HeaderValue::from_static));
                let body = response.into_body().collect().await.unwrap().to_bytes();
                let content = match coding {
                    Some(_) => decompress(&body).unwrap(),
                    None => body.to_vec(),
                };
                assert_eq!(content, b"content");
            }
        }
    }
}
