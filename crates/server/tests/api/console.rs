//! The files of the console and their headers.

use std::path::{Path, PathBuf};

use reqwest::StatusCode;
use stanchion_testkit::{Fetch as _, assert_contains, assert_lacks, in_repository, problem};

use crate::world::{Options, World, header};

fn files_in(directory: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(directory).unwrap();
    let paths = entries.map(|entry| entry.unwrap().path());
    let (directories, mut files): (Vec<_>, Vec<_>) = paths.partition(|path| path.is_dir());
    files.extend(directories.iter().flat_map(|path| files_in(path)));
    files
}

#[tokio::test]
async fn the_console_is_embedded_completely() {
    let world = World::start().await;
    let assets = in_repository("crates/modules/console/assets");
    for file in files_in(&assets) {
        let path = format!("/console/{}", file.strip_prefix(&assets).unwrap().display());
        let request = world.visit(&path).header("accept-encoding", "gzip");
        let response = request.fetch().await;
        assert_eq!(response.status(), StatusCode::OK, "add {path} to files.rs");
        assert_eq!(header(&response, "content-encoding"), "gzip");
        assert_lacks(&header(&response, "content-type"), "octet-stream");
    }
    let outside = world.visit("/console/..%2fCargo.toml");
    problem(outside.fetch().await, "not-found").await;
}

#[tokio::test]
async fn the_console_runs_only_its_own_code_and_is_revalidated() {
    let world = World::start().await;
    let page = world.visit("/").fetch().await;
    assert_eq!(page.status(), StatusCode::OK);
    assert_eq!(header(&page, "content-type"), "text/html; charset=utf-8");
    assert_eq!(header(&page, "cache-control"), "no-cache");
    let policy = header(&page, "content-security-policy");
    assert_eq!(
        policy,
        "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' blob:; \
         base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    );

    let etag = header(&page, "etag");
    let revalidate = |path| world.visit(path).header("if-none-match", &etag);
    let unchanged = revalidate("/").fetch().await;
    assert_eq!(unchanged.status(), StatusCode::NOT_MODIFIED);
    // Browsers replace the stored headers with those of a 304.
    assert_eq!(header(&unchanged, "content-security-policy"), policy);
    let other = revalidate("/console/main.js").status().await;
    assert_eq!(other, StatusCode::OK);
}

#[tokio::test]
async fn the_console_may_load_images_from_their_public_origin() {
    let options = Options {
        settings: "media.public_url = 'https://cdn.example.com:8443/shop'",
        ..Options::default()
    };
    let world = World::with(options).await;
    assert_contains(
        &header(&world.visit("/").fetch().await, "content-security-policy"),
        "; img-src 'self' blob: https://cdn.example.com:8443;",
    );
}

#[tokio::test]
async fn the_console_can_be_disabled() {
    let options = Options {
        settings: "console.enabled = false",
        ..Options::default()
    };
    let world = World::with(options).await;
    for path in ["/", "/console/index.html", "/console/main.js"] {
        problem(world.visit(path).fetch().await, "not-found").await;
    }
    assert_eq!(
        world.visit("/docs/index.html").status().await,
        StatusCode::OK
    );
}
