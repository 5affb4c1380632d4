//! Images in a running server: upload, rendering, delivery and deletion.

mod client;
mod copies;
mod faults;
mod fleet;
mod process;
mod rejected;
#[path = "../../../domain/media/tests/it/samples.rs"]
#[expect(
    clippy::unwrap_used,
    dead_code,
    reason = "this module belongs to the tests of `stanchion-media`"
)]
mod samples;
#[cfg(feature = "otlp")]
mod traces;
mod uploads;

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{Azure, Fetch as _, Postgres, Process, S3, eventually, id_of};

use crate::process::{Arguments as _, DEADLINE};
use crate::server::photo;
use client::{ImagesClient, image_id, in_cloud, lamp};

/// Uploads an image, checks its renditions, deletes it, and waits until they are deleted.
async fn assert_life_cycle(client: &ImagesClient) {
    let product = client.product("A-1").await;
    let taken = client.upload(&product, lamp(1)).await;
    let image = image_id(&taken);
    let ready = client.rendered(image, 6).await;
    assert_eq!(ready["media_type"], "image/jpeg");
    assert_eq!(ready["width"], 800);
    assert_eq!(ready["height"], 600);
    let sizes = ready["renditions"].as_array().expect("renditions").iter();
    let sizes = sizes.map(|one| json!([one["format"], one["width"], one["height"]]));
    let expected = ["jpeg", "webp"].into_iter().flat_map(|format| {
        [(800, 600), (600, 450), (200, 150)].map(|(w, h)| json!([format, w, h]))
    });
    assert!(sizes.eq(expected), "{ready}");
    for rendition in ready["renditions"].as_array().expect("renditions") {
        client.assert_served(rendition).await;
    }
    let largest_jpeg = &ready["renditions"][0];
    assert_eq!(ready["url"], largest_jpeg["url"]);
    let url = ready["url"].as_str().expect("a URL");
    let download = client.visit(url).fetch().await;
    assert_eq!(download.status(), StatusCode::OK);
    assert_eq!(download.headers()["content-type"], "image/jpeg");
    let shown = client.get(&format!("/v1/products/{product}")).await;
    assert_eq!(
        shown["images"],
        json!([ready]),
        "the image is part of its product"
    );
    let job = client.job_of(&taken).await;
    assert_eq!(job["state"], "completed");
    assert_eq!(job["attempt"], 1);

    // A second upload of the same bytes returns the same image, also from a form.
    let bytes = lamp(1);
    assert_eq!(client.upload(&product, bytes.clone()).await, taken);
    assert_eq!(client.upload_form(&product, bytes).await, taken);

    client.delete(&format!("/v1/images/{image}")).await;
    client.is_gone(&format!("/v1/images/{image}")).await;
    let url = ready["renditions"][0]["url"].as_str().expect("a URL");
    assert_deleted(client, url).await;
}

#[tokio::test]
async fn an_image_that_shows_only_a_disabled_variant_is_private() {
    let client = ImagesClient::open().await;
    let variant = |sku: &str, enabled: bool| json!({"sku": sku, "options": {"Size": sku}, "regular_price": 1, "enabled": enabled});
    let variants = [variant("S", true), variant("M", false)];
    let lamps = json!({"name": "Lamp", "slug": "lamp", "status": "active", "currency": "EUR", "variants": variants});
    let product = client.post("/v1/products", lamps).await;
    let upload = async |variant: &str| {
        let path = format!("/v1/products/lamp/images?variant={variant}");
        let request = client.request(Method::POST, &path).body(photo(1));
        request.status_and_json().await
    };
    let public_status = async |path: &str| client.visit(path).fetch().await.status();
    assert_eq!(upload(id_of(&product)).await.0, 422, "it is no variant");
    assert_eq!(client.get("/v1/products/lamp").await["images"], json!([]));

    let (_, taken) = upload(id_of(&product["variants"][1])).await;
    let image = format!("/v1/images/{}", image_id(&taken));
    client.rendered(image_id(&taken), 6).await;
    assert_eq!(public_status(&image).await, 404);
    // The same bytes for another variant are the same image.
    assert_eq!(upload(id_of(&product["variants"][0])).await.1, taken);
    assert_eq!(public_status(&image).await, 200);
    let shown = client.get("/v1/products/lamp").await;
    for index in 0..2 {
        assert_eq!(shown["variants"][index]["image_ids"], taken["image_ids"]);
    }

    let first = format!("/v1/variants/{}", id_of(&product["variants"][0]));
    client
        .patch(&first, json!({"enabled": false, "image_ids": []}))
        .await;
    let (_, taken) = client
        .request(Method::POST, "/v1/products/lamp/images")
        .body(photo(2))
        .status_and_json()
        .await;
    let unlinked = format!("/v1/images/{}", image_id(&taken));
    assert_eq!(public_status(&unlinked).await, 404, "nothing is for sale");
}

/// Waits until a rendition is deleted. A client with a cached copy gets 404, too.
async fn assert_deleted(client: &ImagesClient, url: &str) {
    client.wait_for_status(url, 404).await;
    let tag = url.replace("/media/", "\"") + "\"";
    let cached = client.request(Method::GET, url);
    let cached = cached.header("if-none-match", tag).fetch().await;
    assert_eq!(cached.status(), StatusCode::NOT_FOUND);
}

#[tokio::test]
async fn an_image_is_rendered_and_delivered_until_it_is_deleted() {
    let client = ImagesClient::open().await;
    assert_life_cycle(&client).await;

    // Only the original is left, from which an undo renders the image again.
    client.wait_for_files(1).await;
    let deletion = client.get("/v1/actions").await["items"][0].take();
    let undo = json!({"operation": {"type": "undo", "action_id": deletion["id"]}});
    client.post("/v1/actions", undo).await;
    let product = deletion["example"]["product_id"].as_str().expect("an id");
    let has_image = |product: &Value| product["images"][0].is_object();
    let restored = client
        .until(&format!("/v1/products/{product}"), has_image)
        .await;
    let image = id_of(&restored["images"][0]);
    client
        .assert_served(&client.rendered(image, 6).await["renditions"][0])
        .await;

    client.delete(&format!("/v1/images/{image}")).await;
    client.expire_deleted_images();
    eventually("no file is left", DEADLINE, || async {
        client.stored().is_empty() && client.temporary_files().is_empty()
    })
    .await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL and moto (S3)"]
async fn images_can_be_stored_on_s3_and_postgres() {
    let database = Postgres::shared().await;
    let cloud = S3::start().await;
    let database = database.empty_database().await;
    let process = |process: Process| {
        in_cloud(
            process.migrating(database.url()),
            cloud.url("images"),
            cloud.settings(),
        )
    };
    assert_life_cycle(&ImagesClient::with(process).await).await;
}

#[tokio::test]
#[ignore = "needs Azurite"]
async fn images_can_be_stored_on_azure() {
    let cloud = Azure::start().await;
    let process = |process: Process| in_cloud(process, cloud.url("images"), cloud.settings());
    assert_life_cycle(&ImagesClient::with(process).await).await;
}

#[tokio::test]
async fn only_files_that_no_other_product_uses_are_deleted_with_a_product() {
    let mut client = ImagesClient::open().await;
    let kept = client.product("A-1").await;
    let deleted = client.product("A-2").await;
    let bytes = photo(2);
    let mut images = Vec::new();
    for product in [&kept, &deleted] {
        let taken = client.upload(product, bytes.clone()).await;
        images.push(image_id(&taken).to_owned());
    }
    let ready = client.rendered(&images[0], 6).await;
    client.rendered(&images[1], 6).await;
    let other = client.upload(&deleted, photo(3)).await;
    client.rendered(image_id(&other), 6).await;
    assert_eq!(
        client.stored().len(),
        14,
        "two originals with six renditions each"
    );
    client.delete(&format!("/v1/products/{deleted}")).await;
    client.expire_deleted_products().await;
    client.wait_for_files(7).await;
    client.is_gone(&format!("/v1/images/{}", images[1])).await;
    for rendition in ready["renditions"].as_array().expect("renditions") {
        client.assert_served(rendition).await;
    }
}

#[tokio::test]
async fn renditions_are_upright_for_every_orientation() {
    let client = ImagesClient::open().await;
    let product = client.product("A-1").await;
    for (number, (bytes, is_wide)) in client::oriented().into_iter().enumerate() {
        let taken = client.upload(&product, bytes).await;
        let ready = client.rendered(image_id(&taken), 3).await;
        let largest = &ready["renditions"][0];
        let width = largest["width"].as_i64();
        let height = largest["height"].as_i64();
        assert_eq!(width > height, is_wide, "{number}: {ready}");
    }
}

#[tokio::test]
async fn a_market_hides_the_images_of_variants_that_it_does_not_sell() {
    let client = ImagesClient::open().await;
    let id = client.product("A-1").await;
    let mut images = Vec::new();
    for seed in 1..=4 {
        let image = client.upload(&id, photo(seed)).await;
        images.push(client.rendered(image_id(&image), 6).await["id"].take());
    }
    let market = json!({"currency": "CHF", "rate": "1", "follows_sales": true});
    client.put("/v1/markets/ch", market).await;
    let pick = |numbers: &[usize]| -> Vec<_> { numbers.iter().map(|at| &images[*at]).collect() };
    let cases: [[&[usize]; 3]; 5] = [
        [&[], &[0], &[1, 2]],
        [&[3], &[0], &[3, 1]],
        [&[], &[2], &[0, 1]],
        [&[2], &[0, 1, 2, 3], &[2]],
        [&[], &[0, 1, 2, 3], &[]],
    ];
    for [of_sold, of_withdrawn, expected] in cases {
        let variants = json!({"variants": [
            {"sku": "A-1", "options": {"Color": "Blue"}, "image_ids": pick(of_sold)},
            {"sku": "A-2", "options": {"Color": "Red"}, "image_ids": pick(of_withdrawn), "regular_price": 1, "markets": {"ch": {"enabled": false}}},
        ]});
        client.patch(&format!("/v1/products/{id}"), variants).await;
        let path = format!("/v1/search?market=ch&has_image={}", !expected.is_empty());
        let found = client.get(&path).await;
        let shown = found["items"][0]["images"].as_array().expect("an item");
        let shown: Vec<_> = shown.iter().map(|image| &image["id"]).collect();
        assert_eq!(shown, pick(expected));
    }
}

#[tokio::test]
async fn images_have_an_alternative_text_a_position_and_the_current_public_url() {
    let cdn = "https://cdn.example.com/shop/";
    let mut client = ImagesClient::with_setting("STANCHION_MEDIA__PUBLIC_URL", cdn).await;
    let id = client.product("A-1").await;
    let product = format!("/v1/products/{id}");
    let other = client.upload(&id, photo(1)).await;
    client.rendered(image_id(&other), 6).await;
    let upload = client.request(
        Method::POST,
        &format!("{product}/images?alt=Front&position=0"),
    );
    let taken = upload.body(photo(2)).fetch().await.json().await;
    let taken = taken.expect("JSON");
    let ready = client.rendered(image_id(&taken), 6).await;
    assert_eq!(ready["alt"], "Front");
    assert_eq!(client.get(&product).await["images"][0], ready);

    let image = format!("/v1/images/{}", image_id(&taken));
    let patch = async |path: &str, body| client.call(Method::PATCH, path, &body).await;
    assert_eq!(patch(&image, json!({"position": -1})).await.0, 422);
    let (_, moved) = patch(&image, json!({"position": 1})).await;
    assert_eq!(moved["renditions"], ready["renditions"]);
    let (_, renamed) = patch(&product, json!({"name": "Lamp"})).await;
    assert_eq!(renamed["images"][1], moved);
    let listed = client.get("/v1/products").await;
    assert_eq!(listed["items"][0]["images"][1], moved);
    let has_images = |found: &serde_json::Value| found["items"][0]["images"][1] == moved;
    client.until("/v1/search?q=lamp", has_images).await;

    // A variant without an image of its own shows the first one of its product.
    let variant = format!("/v1/variants/{}", id_of(&renamed["variants"][0]));
    let shown = client.get(&variant).await;
    assert_eq!(shown["image"], renamed["images"][0]);
    let url = shown["image"]["url"].as_str().expect("a URL");
    assert!(url.starts_with(cdn), "{url}");
    assert_eq!(
        patch(&variant, json!({"image_ids": [moved["id"]]})).await.0,
        200
    );
    assert_eq!(client.get(&variant).await["image"], moved);

    // The first rendition was read and written again when the others were added.
    let url = moved["renditions"][0]["url"].as_str().expect("a URL");
    let relative = url.strip_prefix("https://cdn.example.com/shop");
    assert_eq!(client.status(relative.expect("absolute")).await, 200);
    client.restart().await;
    let without_setting = client.get(&image).await;
    assert_eq!(without_setting["renditions"][0]["url"].as_str(), relative);
    assert_eq!(moved["url"], url);
    assert_eq!(without_setting["url"].as_str(), relative);
}
