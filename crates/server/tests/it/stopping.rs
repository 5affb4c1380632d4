use std::time::Duration;

use stanchion_testkit::{Process, assert_contains};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use crate::process::{Arguments as _, DEADLINE, assert_exit, succeed, terminate};
use crate::server::{Server, product};
use crate::site::Site;

/// Sends the first part of an import.
async fn unfinished_import(server: &Server) -> TcpStream {
    let address = server.base.trim_start_matches("http://");
    let mut stream = TcpStream::connect(address).await.expect("connected");
    let head = format!(
        "POST /v1/catalog/import HTTP/1.1\r\nhost: {address}\r\nauthorization: Bearer {}\r\n\
         content-type: application/x-ndjson\r\ntransfer-encoding: chunked\r\n\r\n",
        server.key
    );
    stream.write_all(head.as_bytes()).await.expect("written");
    send_chunk(&mut stream, &product("SLOW-1").to_string()).await;
    server
        .wait_for_metric("stanchion_http_streams_in_flight 1")
        .await;
    stream
}

async fn send_chunk(stream: &mut TcpStream, line: &str) {
    let chunk = format!("{:x}\r\n{line}\n\r\n", line.len() + 1);
    stream.write_all(chunk.as_bytes()).await.expect("written");
}

#[tokio::test]
async fn open_requests_finish_after_ctrl_c() {
    let site = Site::on_sqlite().await;
    let server = Server::with_key(site.serve()).await;
    let mut import = unfinished_import(&server).await;
    server.running.interrupt();
    server.logs("stopping").await;
    server.wait_for_status("/healthz", 0).await;

    send_chunk(&mut import, &product("SLOW-2").to_string()).await;
    import.write_all(b"0\r\n\r\n").await.expect("written");
    let mut response = String::new();
    import
        .read_to_string(&mut response)
        .await
        .expect("a result");
    assert!(response.starts_with("HTTP/1.1 200"), "{response}");
    assert_contains(&response, "\"created\":2");
    assert_exit(&server.running, 0).await;
    assert_contains(&server.running.stderr(), "all requests finished");
}

#[tokio::test]
async fn connections_are_closed_after_the_drain_timeout() {
    let site = Site::on_sqlite().await;
    let process = site
        .serve()
        .env("STANCHION_SERVER__DRAIN_TIMEOUT_MS", "100");
    let server = Server::with_key(process).await;
    let _import = unfinished_import(&server).await;
    server.running.terminate();
    let status = server.running.wait(Duration::from_secs(20)).await;
    assert_eq!(status.code(), Some(0), "{}", server.running.stderr());
    assert_contains(&server.running.stderr(), "connections were closed");
}

#[tokio::test]
async fn a_second_signal_stops_the_server_immediately() {
    let site = Site::on_sqlite().await;
    let server = Server::with_key(site.serve()).await;
    let _import = unfinished_import(&server).await;
    server.running.interrupt();
    server.logs("stopping").await;
    server.running.interrupt();
    assert_eq!(server.running.wait(DEADLINE).await.code(), Some(130));
}

#[tokio::test]
async fn sighup_ends_neither_a_server_nor_a_worker() {
    let site = Site::on_sqlite().await;
    let server = Server::start(site.serve()).await;
    let worker = site.command(&["work"]).start();
    worker.wait_for_line("Stanchion worker", DEADLINE).await;
    for process in [&server.running, &worker] {
        process.hang_up();
        process.interrupt();
        assert_exit(process, 0).await;
    }
}

#[tokio::test]
async fn a_signal_ends_a_start_that_waits_for_the_database() {
    let site = Site::new();
    for process in [site.serve(), site.command(&["work"])] {
        let silent = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = silent.local_addr().expect("an address");
        let running = process
            .on_database(format!("postgres://shop@{address}/shop"))
            .env("STANCHION_SERVER__SHUTDOWN_DELAY_MS", "600000")
            .start();
        let _connection = timeout(DEADLINE, silent.accept()).await.expect("a client");
        terminate(&running).await;
        assert_contains(&running.stderr(), "stopped during startup");
    }
}

/// The indexing thread never gets through its queue here. During a large build it needs many
/// seconds.
#[tokio::test]
async fn a_stop_does_not_wait_for_queued_documents_of_the_search_index() {
    let site = Site::on_sqlite().await;
    let server = Server::with_key(site.serve()).await;
    server.product("MUG-1").await;
    assert_eq!(server.get("/v1/search").await["total"], 1);
    // The thread writes this file before each segment, and a pipe without a reader blocks it.
    let list_of_files = site
        .path()
        .join("stanchion-data/search/index-1/.managed.new");
    succeed(Process::new("mkfifo").arg(list_of_files)).await;
    // The indexer queues the product, and then fails to read its new category before the commit.
    let change = "BEGIN IMMEDIATE;
        UPDATE stanchion_catalog_products SET categories = json_array('new');
        INSERT INTO stanchion_store_feed (topic, key, version, kind, at_us)
        SELECT 'product', hex(id), 2, 'updated', updated_at_us FROM stanchion_catalog_products;
        INSERT INTO stanchion_store_feed (topic, key, version, kind, at_us)
        SELECT 'category', 'new', 1, 'created', updated_at_us FROM stanchion_catalog_products;
        ALTER TABLE stanchion_catalog_categories RENAME TO gone;
        COMMIT";
    site.connect().execute_batch(change).expect("a change");
    server
        .logs("no such table: stanchion_catalog_categories")
        .await;
    server.stop().await;
}
