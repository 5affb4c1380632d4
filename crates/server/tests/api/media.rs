//! Downloads of renditions: caching and ranges.

use reqwest::header::{
    ACCEPT_RANGES, CACHE_CONTROL, CONTENT_LENGTH, CONTENT_RANGE, ETAG, IF_NONE_MATCH, RANGE,
};
use reqwest::{Method, StatusCode};
use stanchion_testkit::{Fetch as _, problem};
use stanchion_web::AuthConfig;
use stanchion_web::auth::Scope;

use crate::world::{Options, RENDITION, World};

const BYTES: u64 = 1_000;

/// The entity tag of the rendition.
fn tag() -> String {
    format!("\"{}\"", RENDITION.trim_start_matches("/media/"))
}

async fn world(anonymous_read: bool) -> World {
    World::with(Options {
        auth: AuthConfig {
            anonymous_read,
            ..AuthConfig::default()
        },
        rendition_bytes: Some(BYTES),
        ..Options::default()
    })
    .await
}

#[tokio::test]
async fn shared_caches_store_only_public_files() {
    for (anonymous_read, has_key, expected) in [
        (true, false, "public, max-age=31536000, immutable"),
        (true, true, "private, max-age=31536000, immutable"),
        (false, true, "private, max-age=31536000, immutable"),
    ] {
        let world = world(anonymous_read).await;
        let key = world.key(&[Scope::CatalogRead]).await;
        let get = || {
            if has_key {
                world.get_as(&key, RENDITION)
            } else {
                world.visit(RENDITION)
            }
        };
        for (request, status) in [
            (get(), StatusCode::OK),
            (
                get().header(RANGE, "bytes=2-5"),
                StatusCode::PARTIAL_CONTENT,
            ),
            (get().header(IF_NONE_MATCH, tag()), StatusCode::NOT_MODIFIED),
        ] {
            let response = request.fetch().await;
            assert_eq!(response.status(), status);
            assert_eq!(response.headers()[CACHE_CONTROL], expected, "{status}");
        }
    }
}

#[tokio::test]
async fn if_none_match_takes_precedence_over_range() {
    let world = world(true).await;
    for known in ["*", &tag(), &format!("\"other\", W/{}", tag())] {
        for range in ["bytes=2-5", "bytes=1000-"] {
            let request = world.visit(RENDITION).header(IF_NONE_MATCH, known);
            let response = request.header(RANGE, range).fetch().await;
            assert_eq!(
                response.status(),
                StatusCode::NOT_MODIFIED,
                "{known} {range}"
            );
            assert_eq!(response.headers()[ETAG], tag());
        }
    }
    let request = world.visit(RENDITION).header(IF_NONE_MATCH, "\"other\"");
    let response = request.header(RANGE, "bytes=2-5").fetch().await;
    assert_eq!(response.status(), StatusCode::PARTIAL_CONTENT);
}

#[tokio::test]
async fn a_deleted_file_does_not_return_not_modified() {
    let world = world(true).await;
    for known in ["*", &tag().replace("r-0", "r-1")] {
        for method in [Method::GET, Method::HEAD] {
            let request = world.request(method, &RENDITION.replace("r-0", "r-1"));
            let response = request.header(IF_NONE_MATCH, known).fetch().await;
            assert_eq!(response.status(), StatusCode::NOT_FOUND, "{known}");
        }
    }
}

#[tokio::test]
async fn a_head_request_ignores_range() {
    let world = world(true).await;
    for range in ["bytes=2-5", "bytes=1000-"] {
        let request = world.request(Method::HEAD, RENDITION);
        let response = request.header(RANGE, range).fetch().await;
        assert_eq!(response.status(), StatusCode::OK, "{range}");
        let headers = response.headers();
        assert_eq!(headers[CONTENT_LENGTH], BYTES.to_string().as_str());
        assert_eq!(headers[ACCEPT_RANGES], "bytes");
        assert!(!headers.contains_key(CONTENT_RANGE), "{range}");
    }
}

#[tokio::test]
async fn an_unsatisfiable_range_returns_the_size_of_the_file() {
    let world = world(true).await;
    for range in ["bytes=1000-", "bytes=5000-6000", "bytes=-0"] {
        let request = world.visit(RENDITION).header(RANGE, range);
        let response = request.fetch().await;
        assert_eq!(response.status(), StatusCode::RANGE_NOT_SATISFIABLE);
        assert_eq!(response.headers()[CONTENT_RANGE], "bytes */1000", "{range}");
        problem(response, "range-not-satisfiable").await;
    }
}
