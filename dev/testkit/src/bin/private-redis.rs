//! Runs a private Redis server until this process is killed. Prints the process id of the server.

use std::io::Write as _;

use stanchion_testkit::{Redis, RedisOptions};

#[tokio::main(flavor = "current_thread")]
async fn main() -> std::io::Result<()> {
    stanchion_testkit::allow_servers();
    let redis = Redis::start(RedisOptions::default()).await;
    writeln!(
        std::io::stdout(),
        "holding {}",
        redis.pid().unwrap_or_default()
    )?;
    loop {
        std::thread::park();
    }
}
