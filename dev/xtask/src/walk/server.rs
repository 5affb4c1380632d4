//! The demo server that receives the example commands, or the training for BOLT. The `demo-server`
//! binary of testkit runs it.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::path::Path;
use std::process::Child;

use anyhow::{Context as _, ensure};

use crate::shell;

/// A demo server. If it is dropped without [`Server::stop`], it prints its output and is killed.
pub(crate) struct Server {
    launcher: Child,
    /// Host and port of the listener.
    pub(crate) address: String,
    /// The admin key.
    pub(crate) key: String,
}

impl Server {
    /// Starts `binary` with further `options` in `directory`, and waits until it listens. `target`
    /// is cargo's build directory.
    pub(crate) fn start(
        target: &Path,
        binary: &Path,
        options: &[&str],
        directory: &Path,
    ) -> anyhow::Result<Self> {
        let mut command = shell::testkit(target, "demo-server")?;
        command.arg(binary).args(options);
        let mut launcher = command.current_dir(directory).spawn()?;
        let mut line = String::new();
        BufReader::new(launcher.stdout.take().context("no output")?).read_line(&mut line)?;
        let words = line.trim_end().split_once(' ');
        let (address, key) = words.context("the demo server has not started")?;
        Ok(Self {
            launcher,
            address: address.to_owned(),
            key: key.to_owned(),
        })
    }

    /// Stops the server and expects exit status 0.
    pub(crate) fn stop(mut self) -> anyhow::Result<()> {
        let input = self.launcher.stdin.as_mut().context("no input")?;
        input.write_all(b"stop\n")?;
        let status = self.launcher.wait()?;
        ensure!(status.success(), "the demo server did not stop cleanly");
        Ok(())
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // `wait` closes the input first.
        let _already_ended = self.launcher.wait();
    }
}

/// Returns a loopback address whose port is free.
pub(super) fn free_address() -> anyhow::Result<String> {
    Ok(TcpListener::bind("127.0.0.1:0")?.local_addr()?.to_string())
}
