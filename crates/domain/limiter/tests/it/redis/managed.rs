//! Managed services, which evict keys, and forbid `CONFIG` or `INFO` in a script.

use std::io::BufReader;
use std::net::{Shutdown, TcpListener, TcpStream};
use std::time::Duration;
use std::{io, thread};

use stanchion_limiter::backend::{Promise, Redis, RedisAddress, RedisConfig};
use stanchion_limiter::{Limit, Rate};
use stanchion_testkit::{Redis as Server, RedisOptions, eventually};

use super::failover::fleet::{self, DEADLINE};
use super::recovery::{fenced, new_limit};
use super::{config, connect};
use crate::calls::{allows, left, try_check};

const SCRIPT: &str = include_str!("../../../src/backend/redis/buckets.lua");

/// Returns the address of a proxy behind which scripts may not call `INFO`, as on Redis Enterprise.
/// It replaces that command in the script by one that Redis forbids there.
fn without_info_in_scripts(server: &Server) -> RedisAddress {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = format!("redis://{}", listener.local_addr().expect("an address"));
    let port = server.port();
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            thread::spawn(move || forward(&client, port));
        }
    });
    RedisAddress::Single(url)
}

fn forward(client: &TcpStream, port: u16) -> io::Result<()> {
    let changed = SCRIPT.replace("'INFO'", "'AUTH'");
    let hash = |script| redis::Script::new(script).get_hash().to_owned();
    let replacements = [
        (hash(SCRIPT), hash(&changed)),
        (SCRIPT.to_owned(), changed.clone()),
    ];
    let mut server = TcpStream::connect(("127.0.0.1", port))?;
    let mut responses = (server.try_clone()?, client.try_clone()?);
    thread::spawn(move || io::copy(&mut responses.0, &mut responses.1));
    let mut parser = redis::Parser::new();
    let mut requests = BufReader::new(client);
    while let Ok(request) = parser.parse_value(&mut requests) {
        let mut command = redis::Cmd::new();
        for word in redis::from_redis_value::<Vec<String>>(request).expect("a command") {
            let replacement = replacements.iter().find(|(old, _)| *old == word);
            command.arg(replacement.map_or(&word, |(_, new)| new));
        }
        io::Write::write_all(&mut server, &command.get_packed_command())?;
    }
    server.shutdown(Shutdown::Both)
}

/// Starts a server that evicts keys with an expiry. Only [`evict`] may use its `CONFIG`.
async fn evicting() -> Server {
    let settings = [
        ("maxmemory", "100mb"),
        ("maxmemory-policy", "volatile-lru"),
        ("rename-command", "CONFIG hidden"),
    ];
    Server::start(RedisOptions {
        settings: settings
            .map(|(name, value)| (name.into(), value.into()))
            .into(),
        ..RedisOptions::default()
    })
    .await
}

/// Makes Redis evict all keys that have an expiry.
async fn evict(server: &Server) {
    server.command(&["SET", "other", "", "EX", "100"]).await;
    server.command(&["hidden", "SET", "maxmemory", "1"]).await;
    eventually("the keys are evicted", DEADLINE, || async {
        let keys = server.command(&["INFO", "keyspace"]).await;
        keys.contains("expires=0")
    })
    .await;
    server
        .command(&["hidden", "SET", "maxmemory", "100mb"])
        .await;
}

/// Connects without further probes, so that only the script can notice an eviction.
async fn connect_unprobed(config: RedisConfig) -> Redis {
    connect(RedisConfig {
        probe_every: Duration::from_hours(1),
        reply_within: Duration::from_secs(10),
        ..config
    })
    .await
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn an_evicted_bucket_does_not_come_back_full() {
    let server = evicting().await;
    let redis = connect_unprobed(fenced(&server)).await;
    let status = redis.failover_status().expect("the settings were read");
    assert_eq!((status.promise, status.is_managed), (Promise::Evicts, true));
    let limit = new_limit(&redis).await;
    assert!(allows(&redis, &limit, "spent").await);
    assert_eq!(left(&redis, &limit, "unused").await, 1);
    for _ in 0..3 {
        evict(&server).await;
        assert!(!allows(&redis, &limit, "spent").await);
    }
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_new_bucket_fills_while_redis_keeps_evicting() {
    let server = evicting().await;
    let redis = connect_unprobed(config(&server, "evicting")).await;
    super::age(&server, "evicting", Duration::from_hours(24)).await;
    let limit = Limit::new("slow", Rate::new(1, Duration::from_hours(1)), 1).expect("a limit");
    evict(&server).await;
    assert!(!allows(&redis, &limit, "new").await);
    super::age(&server, "evicting", Duration::from_mins(70)).await;
    // Any change of the count is taken for an eviction.
    server.command(&["hidden", "RESETSTAT"]).await;
    assert!(!allows(&redis, &limit, "newer").await);
    assert!(allows(&redis, &limit, "new").await);
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn without_info_in_scripts_the_probe_tells_the_evictions() {
    let server = evicting().await;
    let config = RedisConfig {
        place: without_info_in_scripts(&server),
        ..fenced(&server)
    };
    let redis = connect_unprobed(config.clone()).await;
    let limit = new_limit(&redis).await;
    assert!(allows(&redis, &limit, "spent").await);
    evict(&server).await;
    assert!(!allows(&connect_unprobed(config).await, &limit, "spent").await);
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn without_info_in_scripts_the_probe_tells_the_role() {
    let writable = vec![("replica-read-only".to_owned(), "no".to_owned())];
    let other = Server::start(RedisOptions::default()).await;
    let server = fleet::replica(other.port(), writable).await;
    server.command(&["REPLICAOF", "NO", "ONE"]).await;
    let redis = connect(RedisConfig {
        place: without_info_in_scripts(&server),
        probe_every: Duration::from_millis(50),
        ..fenced(&server)
    })
    .await;
    let status = redis.failover_status().expect("the settings were read");
    assert_eq!(status.promise, Promise::Twice { overlap: None });
    assert!(status.is_managed);
    let limit = new_limit(&redis).await;
    assert!(allows(&redis, &limit, "spent").await);
    assert!(!allows(&redis, &limit, "spent").await);
    let port = other.port().to_string();
    server.command(&["REPLICAOF", "127.0.0.1", &port]).await;
    eventually("the replica is not used", DEADLINE, || async {
        let checked = try_check(&redis, &limit, "spent", 0).await;
        checked.is_err_and(|error| error.to_string().contains("only the primary"))
    })
    .await;
    server.command(&["REPLICAOF", "NO", "ONE"]).await;
    eventually("the primary is used", DEADLINE, || async {
        try_check(&redis, &limit, "spent", 0).await.is_ok()
    })
    .await;
}
