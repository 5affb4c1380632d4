//! What `serve` prints while a shop has no owner, and the link that creates one.

use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Process, assert_contains, assert_lacks};
use stanchion_web::Secret;

use crate::process::{Arguments as _, binary_path, configured, new_key};
use crate::server::{Server, status};
use crate::site::Site;

const EMAIL: &str = "ada@shop.example";
const PASSWORD: &str = "tulip gravel ferry";
const LINK: &str = "/#owner=";
const COMMAND: &str = "stanchion people invite EMAIL --name NAME --role owner";
const INVITE: [&str; 7] = [
    "people", "invite", EMAIL, "--name", "Ada", "--role", "owner",
];

/// Returns `serve` with a pseudo-terminal as its output, and its log in `server.log`. Killing the
/// process kills the server too.
pub(crate) fn in_a_terminal(site: &Site) -> Process {
    let command =
        r#"exec setpriv --pdeathsig KILL "$BINARY" serve --listen 127.0.0.1:0 2>>server.log"#;
    let process = configured(Process::new("script"), site.path())
        .args(["--quiet", "--flush", "--command", command, "/dev/null"])
        .env("BINARY", binary_path());
    if site.is_sqlite() {
        process
    } else {
        process.on_database(site.postgres().url())
    }
}

/// Returns the link in a server's greeting.
pub(crate) fn link_of(server: &Server) -> String {
    let greeting = server.running.stdout();
    let link = greeting.split_whitespace().find(|word| word.contains(LINK));
    link.expect(&greeting).to_owned()
}

fn token_of(server: &Server) -> String {
    link_of(server).replace(&format!("{}{LINK}", server.base), "")
}

fn create(server: &Server, token: &str, email: &str) -> RequestBuilder {
    let body = json!({"token": token, "name": "Ada", "email": email, "new_password": PASSWORD});
    server
        .anonymous(Method::POST, "/v1/first-owner")
        .json(&body)
}

async fn check(server: &Server, token: &str) -> u16 {
    let request = server.anonymous(Method::POST, "/v1/first-owner/check");
    status(request.json(&json!({"token": token}))).await
}

fn assert_prints_the_command(server: &Server) {
    let greeting = server.running.stdout();
    assert_contains(&greeting, COMMAND);
    assert_lacks(&greeting, LINK);
}

#[tokio::test]
#[ignore = "needs script"]
async fn only_one_of_several_browsers_becomes_the_owner_on_sqlite() {
    race_for_the_shop(Site::new()).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL and script"]
async fn only_one_of_several_browsers_becomes_the_owner_on_postgres() {
    race_for_the_shop(Site::on_postgres().await).await;
}

async fn race_for_the_shop(site: Site) {
    let first = Server::start(in_a_terminal(&site)).await;
    let second = Server::start(in_a_terminal(&site)).await;
    let first_token = token_of(&first);
    let second_token = token_of(&second);
    assert_eq!(status(create(&second, &first_token, EMAIL)).await, 404);

    let statuses = tokio::join!(
        status(create(&first, &first_token, "a@shop.example")),
        status(create(&first, &first_token, "b@shop.example")),
        status(create(&second, &second_token, "c@shop.example")),
    );
    let mut statuses = <[u16; 3]>::from(statuses);
    statuses.sort_unstable();
    assert_eq!(statuses, [201, 404, 404]);

    let first = first.using(&new_key(site.command(&[]), "ops").await);
    let people = first.get("/v1/people").await;
    assert_eq!(people["items"].as_array().expect("people").len(), 1);
    let owner = &people["items"][0];
    assert_eq!(owner["role"], "owner");
    let audit_log = first.get("/v1/audit-log?action=person.invited").await;
    assert_eq!(
        audit_log["items"][0]["details"],
        json!({"email": owner["email"], "role": "owner", "first_owner": true})
    );

    let later = Server::start(in_a_terminal(&site)).await;
    assert_lacks(&later.running.stdout(), "  owner ");
    let credentials = json!({"email": owner["email"], "password": PASSWORD});
    let sign_in = later.anonymous(Method::POST, "/v1/session");
    assert_eq!(status(sign_in.json(&credentials)).await, 201);

    let log = std::fs::read_to_string(site.path().join("server.log")).expect("a log");
    assert_contains(&log, "first owner created");
    for secret in [first_token.as_str(), second_token.as_str(), PASSWORD] {
        assert_lacks(&log, secret);
    }
}

#[tokio::test]
#[ignore = "needs script"]
async fn a_link_ends_with_its_server_but_survives_a_typo() {
    let site = Site::new();
    let killed = Server::start(in_a_terminal(&site)).await;
    killed.running.sigkill();
    killed.wait_for_status("/healthz", 0).await;

    let server = Server::start(in_a_terminal(&site)).await;
    let token = token_of(&server);
    assert_eq!(
        status(create(&server, &token_of(&killed), EMAIL)).await,
        404
    );
    assert_eq!(check(&server, &token_of(&killed)).await, 404);
    assert_eq!(check(&server, &token).await, 204);
    assert_eq!(status(create(&server, &token, "Ada Moreno")).await, 422);
    let foreign = create(&server, &token, EMAIL)
        .header("origin", "https://other.example")
        .header("sec-fetch-site", "cross-site");
    assert_eq!(status(foreign).await, 403);
    assert_eq!(status(create(&server, &token, EMAIL)).await, 201);
    assert_eq!(check(&server, &token).await, 404);
}

#[tokio::test]
#[ignore = "needs script"]
async fn an_api_key_or_a_person_ends_the_link_for_good() {
    let create_key = ["key", "create", "--name", "till", "--scopes", "stock:read"];
    let remove = ["people", "delete", EMAIL];
    for commands in [vec![&create_key[..]], vec![&INVITE[..], &remove[..]]] {
        let site = Site::new();
        let server = Server::start(in_a_terminal(&site)).await;
        for command in commands {
            site.succeed(command).await;
        }
        let request = create(&server, &token_of(&server), EMAIL);
        assert_eq!(status(request).await, 404);
        assert_prints_the_command(&Server::start(in_a_terminal(&site)).await);
    }
}

#[tokio::test]
#[ignore = "needs script"]
async fn there_is_no_link_without_the_console_or_passwords() {
    let site = Site::new();
    let without_console = in_a_terminal(&site).env("STANCHION_CONSOLE__ENABLED", "false");
    assert_prints_the_command(&Server::start(without_console).await);
    let without_passwords = in_a_terminal(&site).envs([
        ("STANCHION_AUTH__PASSWORDS", "false"),
        ("STANCHION_OIDC__ISSUER", "http://localhost:1"),
        ("STANCHION_OIDC__CLIENT_ID", "stanchion"),
        (
            "STANCHION_OIDC__CLIENT_SECRET",
            "a secret of at least 32 characters",
        ),
        ("STANCHION_OIDC__REDIRECT_URI", "http://127.0.0.1:8080/"),
    ]);
    assert_prints_the_command(&Server::start(without_passwords).await);
}

#[tokio::test]
async fn without_a_terminal_the_command_is_printed_until_an_owner_can_sign_in() {
    let site = Site::new();
    let server = Server::start(site.serve()).await;
    assert_prints_the_command(&server);
    let guess = Secret([0; 32]).encode();
    let (code, problem) = create(&server, &guess, EMAIL).status_and_json().await;
    assert_eq!(code, 404);
    assert_contains(&problem.to_string(), "stanchion people invite");

    let printed = site.succeed(&[&INVITE[..], &["--json"]].concat()).await;
    assert_prints_the_command(&Server::start(site.serve()).await);

    let invitation: Value = serde_json::from_str(&printed).expect("JSON");
    let body = json!({"token": invitation["token"], "new_password": PASSWORD});
    let accept = server.anonymous(Method::POST, "/v1/password").json(&body);
    assert_eq!(status(accept).await, 201);
    let later = Server::start(site.serve()).await;
    assert_lacks(&later.running.stdout(), "  owner ");
}
