use stanchion_testkit::{Process, Server};

const GREETING: &str = "Stanchion 1.0.0 listens on http://0.0.0.0:8080
  database   sqlite:shop.db
  admin key  stn_Ab1_x-Y_z  (valid until this server stops)";

/// Starts a shell script in place of the binary. It runs `on_signal` when it receives SIGTERM.
async fn start(on_signal: &str) -> Server {
    let script =
        format!("trap '{on_signal}' TERM; echo '{GREETING}'; while :; do sleep 0.01; done");
    Server::start(Process::new("sh").args(["-c", &script])).await
}

#[tokio::test]
async fn the_address_and_the_key_are_read_from_the_greeting() {
    let server = start("exit 0").await;
    assert_eq!(server.base, "http://127.0.0.1:8080");
    assert_eq!(server.address(), "127.0.0.1:8080");
    assert_eq!(server.demo_key().await, "stn_Ab1_x-Y_z");
    server.terminate().await;
}

#[tokio::test]
#[should_panic(expected = "broken")]
async fn a_server_that_ends_early_fails_with_its_output() {
    Server::start(Process::new("sh").args(["-c", "echo broken >&2; exit 3"])).await;
}

#[tokio::test]
#[should_panic(expected = "lost")]
async fn a_failed_shutdown_fails_with_the_output() {
    start("echo lost >&2; exit 1").await.terminate().await;
}
