//! A copy of a database that uses the images of the original, and a server that uses another store.

use std::time::Duration;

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
    let delete = copy.request_as(&client.key, reqwest::Method::DELETE, &path);
    assert_eq!(delete.header("if-match", "*").fetch().await.status(), 204);
    let adopt = || client.with_database("sqlite:copy.db", &["media", "adopt"]);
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
async fn a_process_with_another_image_store_does_not_start() {
    let client = ImagesClient::open().await;
    let product = client.product("A-1").await;
    client.upload(&product, photo(1)).await;
    let elsewhere = |arguments: &[&str]| {
        let process = client.with_database("sqlite:shop.db", arguments);
        process.env("STANCHION_MEDIA__STORE", "file:elsewhere")
    };
    let serve = ["serve", "--listen", "127.0.0.1:0"];
    for command in [&serve[..], &["work"]] {
        let complaint = fail(elsewhere(command)).await;
        let expected = "none of the newest images: set `media.store`";
        assert!(complaint.contains(expected), "{command:?}: {complaint}");
    }
    succeed(elsewhere(&["media", "adopt"])).await;
    Server::start(elsewhere(&serve)).await.stop().await;
}
