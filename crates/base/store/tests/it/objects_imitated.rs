//! What S3 and Azure do according to their documentation, and their emulators do not.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use axum::body::Body;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use stanchion_store::Store;
use stanchion_store::objects::{ObjectKey, Objects, ObjectsError, Wanted, place};
use stanchion_testkit::{assert_contains, assert_matches, hold};

use crate::databases::sqlite;

const URLS: [&str; 2] = ["s3://bucket", "az://bucket"];
const CONTENT: &[u8] = b"0123456789";
const MODIFIED: (&str, &str) = ("last-modified", "Fri, 01 Jan 2027 00:00:00 GMT");

fn key() -> ObjectKey {
    "image".parse().unwrap()
}

/// Opens a store at a server that responds to each request with `respond`.
async fn imitate(
    store: &Store,
    url: &str,
    more_settings: &[(&str, &str)],
    respond: impl Fn(Method, Uri, HeaderMap) -> Response + Clone + Send + Sync + 'static,
) -> Objects {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let endpoint = format!("http://{}", listener.local_addr().unwrap());
    let handler = move |method: Method, uri: Uri, headers: HeaderMap, _body: Bytes| {
        std::future::ready(respond(method, uri, headers))
    };
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(handler)).into_future());
    let settings = [
        ("AWS_ACCESS_KEY_ID", "test"),
        ("AWS_SECRET_ACCESS_KEY", "test"),
        ("AWS_ENDPOINT_URL", &*endpoint),
        ("AWS_ALLOW_HTTP", "true"),
        ("AZURE_STORAGE_ACCOUNT_NAME", "test"),
        ("AZURE_STORAGE_ACCOUNT_KEY", "dGVzdA=="),
        ("AZURE_STORAGE_ENDPOINT", &*endpoint),
        ("AZURE_ALLOW_HTTP", "true"),
    ];
    let settings: Vec<_> = (settings.iter().chain(more_settings))
        .map(|&(name, value)| (name.to_owned(), value.to_owned()))
        .collect();
    Objects::open(store, url, &settings).unwrap()
}

/// Returns the position from which a request wants the object.
fn start_of(headers: &HeaderMap) -> Option<usize> {
    let range = headers.get("range")?.to_str().unwrap();
    let (start, _) = range.strip_prefix("bytes=")?.split_once('-')?;
    start.parse().ok()
}

/// Announces the rest of [`CONTENT`], sends one byte, and then breaks the connection or is silent.
fn send_one_byte(headers: &HeaderMap, e_tag: &str, is_silent: bool) -> Response {
    let start = start_of(headers).unwrap_or(0);
    let byte = stream::iter([Ok(Bytes::from_static(&CONTENT[start..=start]))]);
    let failure = stream::once(async move {
        if is_silent {
            std::future::pending::<()>().await;
        }
        // The server sends the byte only if it has to wait for the next one.
        tokio::task::yield_now().await;
        Err(io::Error::from(io::ErrorKind::ConnectionReset))
    });
    Response::builder()
        .status(start_of(headers).map_or(200, |_| 206))
        .header(MODIFIED.0, MODIFIED.1)
        .header("etag", e_tag)
        .header("content-length", CONTENT.len() - start)
        .header("content-range", format!("bytes {start}-9/10"))
        .body(Body::from_stream(byte.chain(failure)))
        .unwrap()
}

async fn download(objects: &Objects) -> Result<Vec<u8>, ObjectsError> {
    let found = objects.get(&key(), Wanted::All).await?;
    let chunks: Vec<Bytes> = found.stream.try_collect().await?;
    Ok(chunks.concat())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_download_is_resumed_for_as_long_as_it_makes_progress() {
    let (store, _guard) = sqlite().await;
    let silence = [("AWS_READ_TIMEOUT", "2s"), ("AZURE_READ_TIMEOUT", "2s")];
    for url in URLS {
        let objects = imitate(&store, url, &silence, |_, _, headers| {
            send_one_byte(&headers, "\"1\"", start_of(&headers) == Some(5))
        });
        assert_eq!(download(&objects.await).await.unwrap(), CONTENT, "{url}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_download_never_mixes_two_versions() {
    let (store, _guard) = sqlite().await;
    for url in URLS {
        let objects = imitate(&store, url, &[], |_, _, headers| match start_of(&headers) {
            None => send_one_byte(&headers, "\"1\"", false),
            Some(_) if headers.contains_key("if-match") => {
                StatusCode::PRECONDITION_FAILED.into_response()
            }
            Some(_) => send_one_byte(&headers, "\"2\"", false),
        });
        let error = download(&objects.await).await.unwrap_err();
        assert_contains(&error.to_string(), "412");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn slow_a_download_can_take_longer_than_30_seconds() {
    let (store, _guard) = sqlite().await;
    // Without an `ETag`, the download cannot be resumed.
    let objects = imitate(&store, URLS[0], &[], |_, _, _| {
        let bytes = stream::iter(CONTENT.chunks(1)).then(|byte| async move {
            hold("a slow network", Duration::from_millis(3_300)).await;
            io::Result::Ok(byte)
        });
        (
            [MODIFIED, ("content-length", "10")],
            Body::from_stream(bytes),
        )
            .into_response()
    });
    assert_eq!(download(&objects.await).await.unwrap(), CONTENT);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_conflicting_write_is_repeated_and_never_taken_for_an_existing_object() {
    let (store, _guard) = sqlite().await;
    for (conflicts, is_written) in [(2, true), (usize::MAX, false)] {
        let puts = Arc::new(AtomicUsize::new(0));
        let objects = imitate(&store, URLS[0], &[], move |method, _, _| {
            if method != Method::PUT {
                StatusCode::NOT_FOUND.into_response()
            } else if puts.fetch_add(1, Ordering::Relaxed) < conflicts {
                let error = "<Error><Code>ConditionalRequestConflict</Code></Error>";
                (StatusCode::CONFLICT, error).into_response()
            } else {
                [("etag", "\"1\"")].into_response()
            }
        });
        let put = objects.await.put(&key(), CONTENT.into()).await;
        if is_written {
            assert_matches!(put, Ok(true));
        } else {
            assert_matches!(put, Err(ObjectsError::Unavailable(_)));
        }
    }
}

/// Accepts all writes, has no object, and refuses each kind of deletion.
fn refuse_deletions(method: &Method, uri: &Uri) -> Response {
    match (method.as_str(), uri.query().unwrap_or_default()) {
        ("PUT", _) => [("etag", "\"1\"")].into_response(),
        ("DELETE", _) => StatusCode::FORBIDDEN.into_response(),
        ("POST", "delete") => "<DeleteResult><Error><Key>image</Key><Code>AccessDenied</Code>\
            <Message>Access Denied</Message></Error></DeleteResult>"
            .into_response(),
        ("POST", _) => {
            let content_type = [("content-type", "multipart/mixed; boundary=part")];
            let batch = "--part\r\nContent-Type: application/http\r\nContent-ID: 0\r\n\r\n\
                HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n\r\n--part--\r\n";
            (StatusCode::ACCEPTED, content_type, batch).into_response()
        }
        _ => StatusCode::NOT_FOUND.into_response(),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_object_can_be_used_again_after_a_refused_deletion() {
    for url in URLS {
        let (store, _guard) = sqlite().await;
        let respond = |method, uri, _| refuse_deletions(&method, &uri);
        let objects = imitate(&store, url, &[], respond).await;
        objects.stage(&key()).await.unwrap();
        let error = objects.collect(Duration::ZERO, 10).await.unwrap_err();
        assert_contains(&error.to_string(), "do not allow the deletion");
        objects.stage(&key()).await.unwrap();
        assert!(!place::try_writing(&objects.place()).await.unwrap());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_role_that_can_only_read_fails_the_check() {
    let (store, _guard) = sqlite().await;
    for url in URLS {
        let objects = imitate(&store, url, &[], |method, _, _| match method {
            Method::GET => StatusCode::NOT_FOUND.into_response(),
            _ => StatusCode::FORBIDDEN.into_response(),
        });
        let bucket = objects.await.place();
        place::probe(&bucket).await.unwrap();
        assert_contains(
            &place::try_writing(&bucket).await.unwrap_err().to_string(),
            "403",
        );
    }
}
