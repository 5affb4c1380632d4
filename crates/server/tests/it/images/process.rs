//! The render process without a server.

use std::fs;
use std::os::unix::process::ExitStatusExt as _;

use jpeg_encoder::ColorType;
use serde_json::{Value, json};
use stanchion_media::{Extent, Pipeline};
use stanchion_testkit::{Process, TempDir, assert_contains, small_or_large};

use super::samples::{
    animated_webp, gif, interlaced_png, jpeg, jpeg_of, jpeg_with, png, png_by_hand, scene,
    transparent_webp, webp, zlib,
};
use crate::process::{DEADLINE, binary_path, fail, succeed};

/// Signal for a process that exceeds its limit of CPU time.
const SIGXCPU: i32 = 24;

fn renderer(directory: &TempDir, request: &Value) -> Process {
    let process = Process::new(binary_path()).arg("render");
    let process = process.cwd(directory.path());
    process.input(request.to_string().as_bytes())
}

/// Renders an image and returns the response of the process, which must not crash.
async fn render(name: &str, image: &[u8], encoding: &str) -> Value {
    eprintln!("{name} as {encoding}");
    let directory = TempDir::new().expect("a directory");
    fs::write(directory.path().join("original"), image).expect("written");
    let request = json!({
        "pipeline": {}, "encoding": encoding, "cpu_seconds": 60, "parent": std::process::id(),
    });
    let process = renderer(&directory, &request)
        // These variables are set by a worker, too.
        .env("MIMALLOC_ARENA_RESERVE", "32MiB")
        .env("MIMALLOC_PURGE_DELAY", "0");
    let output = succeed(process).await;
    let (line, renditions) = output.split_once('\n').expect("a line");
    let response: Value = serde_json::from_str(line).expect("a response");
    let signature = if encoding == "jpeg" {
        "JFIF\0"
    } else {
        "WEBPVP8"
    };
    let announced = response["rendered"].as_array().map_or(0, Vec::len);
    assert_eq!(renditions.matches(signature).count(), announced, "{line}");
    response
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_accepted_image_is_rendered_within_the_memory_limit() {
    // The small form keeps the full size for the largest image and for a PNG, which has another
    // decoder.
    let rows = |height: u32| small_or_large(height / 20, height);
    let progressive = jpeg_with(&scene(3000, rows(2000)), 3000, rows(2000), |encoder| {
        encoder.set_progressive(true);
    });
    let inks = scene(1200, rows(1000));
    let inks = jpeg_of(&inks, 900, rows(1000), ColorType::Cmyk, |_| {});
    for (name, image) in [
        ("JPEG of a 50-megapixel phone", jpeg(8160, 6144)),
        ("progressive JPEG", progressive),
        ("tall JPEG", jpeg(790, rows(12_000))),
        ("CMYK", inks),
        ("PNG", png(5000, 3000)),
        ("interlaced PNG", interlaced_png(1500, rows(1000))),
        ("WebP", webp(3000, rows(2000))),
        ("transparent WebP", transparent_webp(1500, rows(1000))),
        ("animated WebP", animated_webp(2000, rows(1500), 2)),
        ("GIF", gif(3000, rows(2000), 2)),
    ] {
        Pipeline::default()
            .probe(&image, Extent::Whole)
            .expect("accepted");
        for encoding in ["jpeg", "webp"] {
            let response = render(name, &image, encoding).await;
            let count = response["rendered"].as_array().map(Vec::len);
            assert_eq!(count, Some(3), "{name} as {encoding}: {response}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_image_does_not_crash_the_process() {
    let whole = jpeg(600, 400);
    let closed = [&whole[..whole.len() / 2], &[0xff, 0xd9]].concat();
    let few = [&[0][..], &[9; 900]].concat().repeat(100);
    let few = png_by_hand(300, 200, [8, 2, 0, 0, 0], &[(b"IDAT", zlib(&few))]);
    let bomb = png_by_hand(60_000, 60_000, [8, 2, 0, 0, 0], &[(b"IDAT", zlib(&[]))]);
    for (name, image) in [
        ("an empty file", Vec::new()),
        ("text", b"hello".to_vec()),
        ("a truncated JPEG", whole[..whole.len() / 2].to_vec()),
        ("a truncated JPEG with an end marker", closed),
        ("a PNG with too few rows", few),
        ("a PNG that declares 60,000 × 60,000 pixels", bomb),
        (
            "a JPEG that is followed by HTML",
            [&whole[..], b"<script>alert(1)</script>"].concat(),
        ),
    ] {
        for encoding in ["jpeg", "webp"] {
            let response = render(name, &image, encoding).await;
            let is_decided = response["rejected"].is_string() || response["rendered"].is_array();
            assert!(is_decided, "{name} as {encoding}: {response}");
        }
    }
}

#[tokio::test]
async fn a_process_without_its_worker_renders_nothing() {
    let request = json!({"pipeline": {}, "encoding": "jpeg", "cpu_seconds": 60, "parent": 1});
    let directory = TempDir::new().expect("a directory");
    assert_contains(
        &fail(renderer(&directory, &request)).await,
        "cannot limit the resources",
    );
}

#[tokio::test]
async fn a_process_ends_when_it_exceeds_its_cpu_time() {
    let widths: Vec<u32> = (2_393..=2_400).rev().collect();
    let request = json!({
        "pipeline": {"recipe": {"widths": widths}},
        "encoding": "webp", "cpu_seconds": 1, "parent": std::process::id(),
    });
    let directory = TempDir::new().expect("a directory");
    fs::write(directory.path().join("original"), png(3_000, 2_400)).expect("written");
    let running = renderer(&directory, &request).start();
    let status = running.wait(DEADLINE).await;
    assert_eq!(
        status.signal(),
        Some(SIGXCPU),
        "{status}: {}",
        running.stderr()
    );
}
