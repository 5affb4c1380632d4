//! The workload from which BOLT learns: a demo shop that gets the requests of `dist/training.lua`.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::shell;
use crate::walk::Server;

const SETTINGS: &str = include_str!("../../dist/training.toml");
const CONFIG: &str = "training.toml";

/// Starts `binary` on the empty database at `url`, sends it requests, and stops it. `target` is
/// cargo's build directory.
pub(super) fn run(target: &Path, binary: &Path, url: &str) -> anyhow::Result<()> {
    let directory = tempfile::tempdir()?;
    let settings = SETTINGS.replace("DATABASE_URL", url);
    fs::write(directory.path().join(CONFIG), settings)?;
    let server = Server::start(target, binary, &["--config", CONFIG], directory.path())?;
    let mut wrk = Command::new("wrk");
    wrk.args(["--threads=1", "--connections=8", "--duration=20s"])
        .args(["--timeout=20s", "--script"])
        .arg(shell::root().join("dev/xtask/dist/training.lua"))
        .arg(format!("http://{}", server.address))
        .env("KEY", &server.key);
    shell::run(shell::isolate(&mut wrk))?;
    server.stop()
}
