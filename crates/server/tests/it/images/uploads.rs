//! Large files, forms with several images, and repeated uploads.

use futures_util::{StreamExt as _, stream};
use reqwest::header::CONTENT_TYPE;
use reqwest::{Body, Method};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, eventually};

use super::client::{FORM, ImagesClient, form, image_id};
use super::samples::{empty_scans, exif, jpeg, jpeg_with, png, png_by_hand, scene, zlib};
use crate::process::DEADLINE;

#[tokio::test]
async fn the_whole_file_decides_about_an_upload() {
    let client = ImagesClient::open().await;
    let product = client.product("A-1").await;
    let described = jpeg_with(&scene(60, 40), 60, 40, |encoder| {
        encoder
            .add_icc_profile(&vec![7; 1_200_000])
            .expect("a profile");
    });
    let chunks = [(b"IDAT", zlib(&vec![0; 1_201 * 1_000])), (b"eXIf", exif(6))];
    let turned = png_by_hand(1_200, 1_000, [8, 0, 0, 0, 0], &chunks);
    let cut = client.send_image(&product, turned[..1_100_000].to_vec());
    assert_eq!(cut.await.status(), 422);
    for (image, size) in [
        (described, json!([60, 40])),
        (turned, json!([1_000, 1_200])),
    ] {
        let taken = client.upload(&product, image).await;
        let id = image_id(&taken);
        client.image_is(id, "ready").await;
        let image = client.get(&format!("/v1/images/{id}")).await;
        assert_eq!(json!([image["width"], image["height"]]), size);
    }
}

#[tokio::test]
async fn a_form_creates_all_its_images_or_none() {
    let client = ImagesClient::with_setting("STANCHION_MEDIA__MAX_PER_PRODUCT", "3").await;
    let product = format!("/v1/products/{}", client.product("A-1").await);
    let send = async |files: &[&[u8]]| {
        let parts: Vec<_> = files.iter().map(|file| ("file", *file)).collect();
        let request = client
            .request(Method::POST, &format!("{product}/images"))
            .body(form(&parts));
        let request = request.header(CONTENT_TYPE, FORM);
        request.status_and_json().await
    };
    let fields = |list: &Value, name: &str| -> Value {
        list.as_array()
            .expect("a list")
            .iter()
            .map(|item| item[name].clone())
            .collect()
    };
    let first = jpeg(60, 40);
    let second = png(30, 20);
    let (status, problem) = send(&[&vec![b'a'; 3_000_000], &jpeg(9, 9), &first[..300]]).await;
    assert_eq!(status, 415);
    assert_eq!(
        fields(&problem["errors"], "pointer"),
        json!(["/file/0", "/file/2"])
    );
    let (status, taken) = send(&[&first, &second]).await;
    assert_eq!(status, 202);
    assert_eq!(send(&[&first, &second]).await.1, taken);
    assert_eq!(send(&[&jpeg(8, 8), &jpeg(7, 7)]).await.0, 409);
    let images = &client.get(&product).await["images"];
    assert_eq!(fields(images, "id"), taken["image_ids"]);
    assert_eq!(fields(images, "width"), json!([60, 30]));
}

#[tokio::test]
async fn the_same_bytes_repair_an_image_whose_original_was_lost() {
    let mut client = ImagesClient::with_setting("STANCHION_JOBS__EMBEDDED_WORKER", "false").await;
    let product = client.product("A-1").await;
    let taken = client.upload(&product, jpeg(60, 40)).await;
    let id = image_id(&taken);
    std::fs::remove_file(&client.stored()[0]).expect("deleted");
    client.upload(&product, jpeg(30, 20)).await;
    client.restart().await;
    client.image_is(id, "failed").await;
    let without_renditions = client.get(&format!("/v1/images/{id}")).await;
    assert_eq!(without_renditions.get("url"), None);
    assert_eq!(client.upload(&product, jpeg(60, 40)).await, taken);
    client.image_is(id, "ready").await;
    assert_eq!(
        client.get(&format!("/v1/images/{id}")).await.get("failure"),
        None
    );
}

#[tokio::test]
async fn an_upload_that_times_out_gets_408_only_if_its_client_is_slow() {
    let client = ImagesClient::with_setting("STANCHION_MEDIA__UPLOAD_TIMEOUT_MS", "200").await;
    let product = client.product("A-1").await;
    // A busy machine can delay the other side, so each case is repeated.
    eventually("a slow check gets 503", DEADLINE, || async {
        let image = empty_scans(7_000, 4, &[[4, 0, 0]; 25]);
        let response = client.send_image(&product, image).await;
        response.status() == 503 && response.headers().contains_key("retry-after")
    })
    .await;
    eventually("a slow client gets 408", DEADLINE, || async {
        let request = client.request(Method::POST, &format!("/v1/products/{product}/images"));
        let start = stream::iter([std::io::Result::Ok("GIF89a")]);
        let body = Body::wrap_stream(start.chain(stream::pending()));
        request.body(body).fetch().await.status() == 408
    })
    .await;
}
