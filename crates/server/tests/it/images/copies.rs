//! A copy of a database that uses the images of the original, and a server that uses another store.

use std::time::Duration;

use reqwest::Method;
use stanchion_testkit::{Fetch as _, assert_contains, hold};

use super::client::{ImagesClient, image_id};
use crate::process::{fail, succeed};
use crate::server::{Server, photo};

#[tokio::test]
async fn a_copy_of_the_database_deletes_no_images_until_it_adopts_them() {
    let client = ImagesClient::open().await;
    let product = client.product("A-1").await;
    let taken = client.upload(&product, photo(1)).await;
    let image = image_id(&taken);
    let ready = client.rendered(image, 6).await;
    let stored = client.stored().len();

    client.copy_database("copy.db");
    let serve = ["serve", "--listen", "127.0.0.1:0"];
    let copy = Server::start(client.with_database("sqlite:copy.db", &serve)).await;
    let line = copy.logs("unused images are not deleted").await;
    assert_contains(&line, "stanchion media adopt");
    let path = format!("/v1/images/{image}");
    let delete = copy.request_as(&client.key, Method::DELETE, &path);
    assert_eq!(delete.header("if-match", "*").fetch().await.status(), 204);
    let adopt = || client.with_database("sqlite:copy.db", &["media", "adopt"]);
    let check = client.with_database("sqlite:copy.db", &["serve", "--check"]);
    assert_contains(&succeed(check).await, "stanchion media adopt");
    let refusal = fail(adopt()).await;
    assert_contains(&refusal, "--force");
    // The server deletes its own unused images within 1.1 s.
    hold("the copy could delete files", Duration::from_secs(3)).await;
    assert_eq!(client.stored().len(), stored);
    client.assert_served(&ready["renditions"][0]).await;

    let printed = succeed(adopt().arg("--force")).await;
    assert_contains(&printed, "the previous owner was");
    // The original stays for an undo.
    client.wait_for_files(1).await;
}

#[tokio::test]
async fn a_server_that_deletes_no_images_owns_its_store_too() {
    let client = ImagesClient::with_setting("STANCHION_MEDIA__COLLECT", "false").await;
    let other = |arguments| client.with_database("sqlite:other.db", arguments);
    succeed(other(&["migrate"])).await;
    let refusal = fail(other(&["media", "adopt"])).await;
    assert_contains(&refusal, "--force");
}

#[tokio::test]
async fn a_server_with_another_image_store_treats_images_as_an_outage() {
    let client = ImagesClient::with_setting("STANCHION_MEDIA__WEBP", "false").await;
    let command = |store: &str, arguments: &[&str]| {
        let process = client.with_database("sqlite:shop.db", arguments);
        process
            .env("STANCHION_MEDIA__STORE", store)
            .env("STANCHION_JOBS__EMBEDDED_WORKER", "false")
    };
    let serve = async |store: &str| {
        let process = command(store, &["serve", "--listen", "127.0.0.1:0"]);
        Server::start(process).await.using(&client.key)
    };
    // One starts before the first image, and the other one without its directory.
    let early = serve("file:early").await;
    let product = client.product("A-1").await;
    let taken = client.upload(&product, photo(1)).await;
    let image = client.rendered(image_id(&taken), 3).await;
    let url = image["renditions"][0]["url"].as_str().expect("a URL");
    let late = serve("file:late/media").await;

    for server in [&early, &late] {
        let upload = server.request(Method::POST, &format!("/v1/products/{product}/images"));
        for request in [server.visit(url), upload.body(photo(2))] {
            let (status, problem) = request.status_and_json().await;
            assert_eq!(status, 503, "{problem}");
            assert_contains(&problem.to_string(), "`media.store`");
        }
        assert_eq!(server.status(&format!("/v1/products/{product}")).await, 200);
    }
    assert!(!client.site.has("late"));
    assert_eq!(client.status(url).await, 200);

    for store in ["file:early", "file:late/media"] {
        let refusal = fail(command(store, &["media", "adopt"])).await;
        assert_contains(&refusal, "a running process may have them");
    }
    assert!(!client.site.has("late"));
    client.upload(&product, photo(3)).await;

    succeed(command("file:late/media", &["media", "adopt", "--force"])).await;
    assert_eq!(late.status(url).await, 404);
    let upload = late.request(Method::POST, &format!("/v1/products/{product}/images"));
    assert_eq!(upload.body(photo(2)).fetch().await.status(), 202);
    assert!(client.site.has("late/media/ID"));
}
