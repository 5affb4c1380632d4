//! Uploads that are rejected, and images that cannot be rendered.

use reqwest::header::CONTENT_TYPE;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::Fetch as _;

use super::client::{FORM, ImagesClient, form, image_id, lamp};
use super::samples::{png_by_hand, zlib};
use crate::server::photo;

/// Returns a PNG with fewer rows than its header declares.
fn png_with_missing_rows() -> Vec<u8> {
    let rows = [&[0][..], &[9; 900]].concat().repeat(100);
    png_by_hand(300, 200, [8, 2, 0, 0, 0], &[(b"IDAT", zlib(&rows))])
}

#[tokio::test]
async fn an_invalid_image_is_rejected_with_its_problem() {
    let client = ImagesClient::with_setting("STANCHION_MEDIA__MAX_BYTES", "200000").await;
    let product = client.product("A-1").await;
    let whole = lamp(1);
    let mut bomb = whole.clone();
    let frame = bomb
        .windows(2)
        .position(|two| two == [0xff, 0xc0])
        .expect("a frame");
    bomb[frame + 5..frame + 9].copy_from_slice(&[0xea, 0x60, 0xea, 0x60]);
    let cut = whole[..whole.len() / 2].to_vec();
    let svg = b"<svg xmlns='http://www.w3.org/2000/svg'/>";
    let eps = b"%!PS-Adobe-3.0 EPSF-3.0 and more";
    for (bytes, status, problem) in [
        (b"hello".to_vec(), 415, "unsupported-media-type"),
        (Vec::new(), 415, "unsupported-media-type"),
        (svg.to_vec(), 415, "unsupported-media-type"),
        (eps.to_vec(), 415, "unsupported-media-type"),
        (cut, 422, "bad-image"),
        (png_with_missing_rows(), 422, "bad-image"),
        (bomb, 422, "bad-image"),
        (whole.repeat(20), 413, "payload-too-large"),
    ] {
        let response = client.send_image(&product, bytes).await;
        assert_eq!(response.status().as_u16(), status, "{problem}");
        let body: Value = response.json().await.expect("JSON");
        assert_eq!(body["type"], format!("/problems/{problem}"), "{body}");
    }
    assert_no_images(&client, &product).await;
}

/// Checks that rejected uploads left neither an image nor a file.
async fn assert_no_images(client: &ImagesClient, product: &str) {
    client.assert_no_temporary_files();
    let product = client.get(&format!("/v1/products/{product}")).await;
    assert_eq!(product["images"], json!([]));
}

#[tokio::test]
async fn a_request_without_an_image_is_rejected() {
    let client = ImagesClient::with_setting("STANCHION_MEDIA__MAX_BYTES", "200000").await;
    let product = client.product("A-1").await;
    let whole = lamp(1);
    let unknown = "0190a5c1-0000-7000-8000-000000000000";
    let response = client.send_image(unknown, whole.clone()).await;
    assert_eq!(response.status(), StatusCode::NOT_FOUND);
    let path = format!("/v1/products/{product}/images");
    let filler = vec![b'a'; 1_000_000];
    for (kind, body, status) in [
        ("application/xml", whole.clone(), 415),
        ("multipart/form-data", form(&[("file", &whole)]), 400),
        (FORM, form(&[("image", &whole)]), 400),
        (FORM, form(&[("alt", b"A lamp"), ("file", &whole)]), 400),
        (FORM, form(&[("file", &whole), ("alt", b"A lamp")]), 400),
        (FORM, b"--border\r\n".to_vec(), 400),
        // The form is rejected because the image does not start early enough, not because the form
        // is too large.
        (FORM, filler.clone(), 400),
        (FORM, [b"--border\r\nx: ", &filler[..]].concat(), 400),
        (
            FORM,
            form(&[("title", &filler[..190_000]), ("file", &whole)]),
            400,
        ),
        (FORM, form(&[("file", &whole.repeat(20))]), 413),
    ] {
        let request = client.request(Method::POST, &path).body(body);
        let response = request.header(CONTENT_TYPE, kind).fetch().await;
        assert_eq!(response.status().as_u16(), status, "{kind}");
    }
    assert_no_images(&client, &product).await;
}

#[tokio::test]
async fn the_number_of_images_of_a_product_is_limited() {
    let client = ImagesClient::with_setting("STANCHION_MEDIA__MAX_PER_PRODUCT", "1").await;
    let product = client.product("A-1").await;
    let first = photo(1);
    let taken = client.upload(&product, first.clone()).await;
    let more = client.send_image(&product, photo(2)).await;
    assert_eq!(more.status(), StatusCode::CONFLICT);
    let problem: Value = more.json().await.expect("JSON");
    assert_eq!(problem["type"], "/problems/too-many-images");
    assert_eq!(
        client.upload(&product, first).await,
        taken,
        "the first image can be uploaded again"
    );
}

#[tokio::test]
async fn only_renditions_can_be_downloaded() {
    let client = ImagesClient::open().await;
    let product = client.product("A-1").await;
    let taken = client.upload(&product, photo(4)).await;
    let ready = client.rendered(image_id(&taken), 3).await;
    let files = client.stored();
    let names = files.iter().filter_map(|path| path.file_name()?.to_str());
    let original: Vec<_> = names.filter(|name| name.starts_with("o-")).collect();
    assert_eq!(original.len(), 1);
    let key = ready["renditions"][0]["url"].as_str().expect("a URL");
    for path in [
        format!("/media/{}", original[0]),
        key.replace(".jpg", ".webp").replace(".jpeg", ".webp"),
        key.to_uppercase().replace("/MEDIA/", "/media/"),
        "/media/..%2fshop.db".to_owned(),
        "/media/%00".to_owned(),
        format!("/media/{}", "a".repeat(500)),
    ] {
        client.is_gone(&path).await;
    }
}

#[tokio::test]
async fn an_image_that_cannot_be_rendered_fails_and_can_be_retried() {
    let client = ImagesClient::with_setting("STANCHION_MEDIA__DECODE_UPLOADS", "false").await;
    let product = client.product("A-1").await;
    let taken = client.upload(&product, png_with_missing_rows()).await;
    let image = taken["image_id"].as_str();
    let job = taken["job_id"].as_str();
    let image = image.expect("an id");
    let job = job.expect("an id");
    let dead = client.job_in_state(job, "dead").await;
    assert_eq!(dead["reason"], "permanent");
    assert_eq!(dead["attempt"], 1);
    client.image_is(image, "failed").await;
    let failed = client.get(&format!("/v1/images/{image}")).await;
    let reason = failed["failure"].as_str().expect("a reason");
    assert!(reason.starts_with("the PNG image is"), "{failed}");
    let retry = format!("/v1/jobs/{job}/retry");
    client.post(&retry, Value::Null).await;
    assert_eq!(client.job_in_state(job, "dead").await["attempt"], 2);
    assert_eq!(
        client.upload(&product, png_with_missing_rows()).await,
        taken
    );
    assert_eq!(client.job_in_state(job, "dead").await["attempt"], 3);
    // The merchant still sees the reason after an operator has discarded the job.
    client.image_is(image, "failed").await;
    let discard = format!("/v1/jobs/{job}/discard");
    assert_eq!(
        client.post(&discard, Value::Null).await["state"],
        "cancelled"
    );
    let discarded = client.get(&format!("/v1/images/{image}")).await;
    assert_eq!(discarded["failure"], reason);
    // Other images are not affected.
    let good = client.upload(&product, photo(5)).await;
    client.rendered(image_id(&good), 6).await;
    client.assert_no_temporary_files();
}
