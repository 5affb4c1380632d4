//! Limits on open files that the system sets for the process.

use std::path::Path;

use stanchion_testkit::Process;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use crate::process::{Arguments as _, DEADLINE, binary_path, configured};
use crate::server::Server;
use crate::site::Site;

/// Starts a server after this `ulimit` command.
async fn start(directory: &Path, ulimit: &str) -> Server {
    let script = format!(r#"{ulimit} && exec "$0" "$@""#);
    let process = Process::new("sh").args(["-c", &script, binary_path()]);
    let process = configured(process, directory).serving();
    Server::start(process).await
}

#[tokio::test]
async fn a_server_raises_its_soft_limit_on_open_files() {
    let site = Site::on_sqlite().await;
    let server = start(site.path(), "ulimit -S -n 100").await;
    let limits = format!("/proc/{}/limits", server.running.pid());
    let limits = std::fs::read_to_string(limits).expect("limits");
    let files = limits.lines().find(|line| line.contains("Max open files"));
    let words: Vec<_> = files.expect("a line").split_whitespace().collect();
    assert_eq!(words[3], words[4], "the soft and the hard limit");
    server.stop().await;
}

#[tokio::test]
async fn a_hard_limit_below_the_maximum_number_of_connections_is_logged_and_idle_ones_make_room() {
    let site = Site::on_sqlite().await;
    let server = start(site.path(), "ulimit -n 200").await;
    let warning = "the open file limit is too low for `server.max_connections`";
    server.logs(warning).await;
    let mut idle = Vec::new();
    for _ in 0..250 {
        let address = server.base.trim_start_matches("http://");
        let mut stream = TcpStream::connect(address).await.expect("a connection");
        let request = b"GET /healthz HTTP/1.1\r\nhost: x\r\n\r\n";
        stream.write_all(request).await.expect("sent");
        let response = tokio::time::timeout(DEADLINE, stream.read_u8()).await;
        response.expect("a response in time").expect("a response");
        idle.push(stream);
    }
    drop(idle);
    server.stop().await;
}
