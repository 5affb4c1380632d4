use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, assert_contains, assert_lacks, eventually, id_of};

use crate::server::{Server, status};
use crate::site::Site;

/// One second is promised; the rest allows for a busy machine.
const WITHIN: Duration = Duration::from_secs(4);
const EMAIL: &str = "ed@shop.example";
const PASSWORD: &str = "tulip gravel ferry";

#[tokio::test]
async fn a_session_ends_on_all_servers_on_sqlite() {
    end_sessions(Site::on_sqlite().await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_session_ends_on_all_servers_on_postgres() {
    end_sessions(Site::on_postgres().await).await;
}

/// Uses the link that a command has printed, and returns the session and its cookie.
async fn open_link(server: &Server, printed: &str) -> (Value, String) {
    let (_, rest) = printed.split_once("/#token=").expect("a link");
    let body = json!({"token": rest.lines().next(), "new_password": PASSWORD});
    let response = server
        .anonymous(Method::POST, "/v1/password")
        .json(&body)
        .fetch()
        .await;
    assert_eq!(response.status(), 201);
    let header = response.headers()["set-cookie"].to_str().expect("text");
    let cookie = header.split(';').next().expect("a cookie").to_owned();
    (response.json().await.expect("JSON"), cookie)
}

async fn end_sessions(site: Site) {
    let first = Server::with_key(site.serve()).await;
    let second = Server::start(site.serve()).await;
    let invite = [
        "people", "invite", EMAIL, "--name", "Ed", "--role", "editor",
    ];
    let reset = ["people", "reset-password", EMAIL];
    for (command, change) in [
        (&invite[..], "role"),
        (&reset[..], "password"),
        (&reset[..], "removal"),
    ] {
        let (session, cookie) = open_link(&first, &site.succeed(command).await).await;
        let read = || {
            let request = second.visit("/v1/locations").header("cookie", &cookie);
            status(request.header("authorization", format!("Session {}", id_of(&session))))
        };
        assert_eq!(read().await, 200);
        match change {
            "role" => {
                let path = format!("/v1/people/{}", id_of(&session["person"]));
                first.patch(&path, json!({"role": "warehouse"})).await;
            }
            "password" => {
                site.succeed(&reset).await;
            }
            _ => {
                site.succeed(&["people", "delete", EMAIL]).await;
            }
        }
        eventually(change, WITHIN, || async { read().await == 401 }).await;
    }
    assert_contains(&site.succeed(&["people", "list"]).await, "removed 2");
    assert_contains(&site.fail(&reset).await, "no one has this email address");
    first.stop().await;
    second.stop().await;
    assert_lacks(&first.running.stderr(), PASSWORD);
}
