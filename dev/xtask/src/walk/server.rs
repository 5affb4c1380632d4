//! The demo server that receives the example commands.

use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use stanchion_kernel::Clock;
use tempfile::NamedTempFile;

use crate::shell;

/// Longest wait for the start, and for the stop.
const TIMEOUT: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(20);
const KEY_START: &str = "stn_";

/// A demo server in its own directory. It is killed on drop.
pub(super) struct Server {
    child: Child,
    /// Host and port of the listener.
    pub(super) address: String,
    /// The admin key from the server's output.
    pub(super) key: String,
    /// Standard output and standard error.
    log: NamedTempFile,
}

impl Server {
    /// Starts the binary and waits for its admin key and its listener.
    pub(super) fn start(binary: &Path, directory: &Path) -> anyhow::Result<Self> {
        Self::start_on(&free_address()?, binary, directory)
    }

    fn start_on(address: &str, binary: &Path, directory: &Path) -> anyhow::Result<Self> {
        let log = NamedTempFile::new()?;
        let child = shell::isolate(&mut Command::new(binary))
            .args(["serve", "--demo", "--listen", address])
            .current_dir(directory)
            .stdin(Stdio::null())
            .stdout(log.as_file().try_clone()?)
            .stderr(log.as_file().try_clone()?)
            .spawn()
            .with_context(|| binary.display().to_string())?;
        let mut server = Self {
            child,
            address: address.to_owned(),
            key: String::new(),
            log,
        };
        server.wait_for("no admin key or no listener", |server| {
            let (has_ended, output) = (server.child.try_wait()?.is_some(), server.output());
            ensure!(!has_ended, "the server ended before it was ready\n{output}");
            let mut lines = output.split_inclusive('\n').filter(|it| it.ends_with('\n'));
            server.key = lines.find_map(key_of).unwrap_or_default().to_owned();
            Ok(!server.key.is_empty() && TcpStream::connect(address).is_ok())
        })?;
        Ok(server)
    }

    /// Polls a condition. `failure` describes the state at the timeout.
    #[expect(clippy::disallowed_methods, reason = "a pause between two polls")]
    fn wait_for(
        &mut self,
        failure: &str,
        is_done: impl Fn(&mut Self) -> anyhow::Result<bool>,
    ) -> anyhow::Result<()> {
        let clock = Clock::system();
        let deadline = clock.monotonic() + TIMEOUT;
        while !is_done(self)? {
            if clock.monotonic() >= deadline {
                bail!("{failure} after {TIMEOUT:?}\n{}", self.output());
            }
            std::thread::sleep(POLL);
        }
        Ok(())
    }

    /// The output of the server so far.
    pub(super) fn output(&self) -> String {
        let bytes = std::fs::read(self.log.path()).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into_owned()
    }

    /// Stops the server with SIGTERM and expects exit status 0.
    ///
    /// SIGINT would not do: a shell script starts its background jobs with that signal ignored, and their children inherit this.
    pub(super) fn stop(mut self) -> anyhow::Result<()> {
        let pid = self.child.id().to_string();
        let status = Command::new("kill").args(["-TERM", &pid]).status()?;
        ensure!(
            status.success(),
            "the server was gone before it was stopped\n{}",
            self.output()
        );
        let has_ended = |server: &mut Self| Ok(server.child.try_wait()?.is_some());
        self.wait_for("the server ignores SIGTERM", has_ended)?;
        let (status, output) = (self.child.wait()?, self.output());
        ensure!(status.success(), "the server ended with {status}\n{output}");
        Ok(())
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // Both calls succeed if the process has ended already.
        let _killed = self.child.kill();
        let _status = self.child.wait();
    }
}

/// Returns a loopback address whose port is free.
pub(super) fn free_address() -> anyhow::Result<String> {
    Ok(TcpListener::bind("127.0.0.1:0")?.local_addr()?.to_string())
}

fn key_of(line: &str) -> Option<&str> {
    let key = &line[line.find(KEY_START)?..];
    let end =
        key.find(|symbol: char| !symbol.is_ascii_alphanumeric() && symbol != '_' && symbol != '-');
    Some(&key[..end.unwrap_or(key.len())])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Starts a shell script in place of the binary. The test opens the listener itself.
    fn start(script: &str) -> anyhow::Result<(Server, TcpListener)> {
        let directory = tempfile::tempdir()?;
        let (text, binary) = (
            directory.path().join("text"),
            directory.path().join("stanchion"),
        );
        std::fs::write(&text, format!("#!/bin/bash\n{script}\n"))?;
        // `install` writes the file, because a process forked by another test could hold our file handle, and the start would fail
        // with "text file busy".
        let mut install = Command::new("install");
        let installed = install.arg("-m755").args([&text, &binary]).status()?;
        ensure!(installed.success(), "{installed}");
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let server = Server::start_on(
            &listener.local_addr()?.to_string(),
            &binary,
            directory.path(),
        )?;
        Ok((server, listener))
    }

    #[test]
    fn a_key_is_taken_out_of_its_line() {
        assert_eq!(
            key_of("admin key: stn_Ab1_x-Y_z (shown once)"),
            Some("stn_Ab1_x-Y_z")
        );
        assert_eq!(key_of("listening on 127.0.0.1:8080"), None);
    }

    #[test]
    fn a_server_that_ends_early_is_an_error_with_its_output() {
        let error = start("echo \"$1 $2 $3\"; echo broken >&2; exit 3")
            .err()
            .unwrap()
            .to_string();
        assert!(
            error.contains("serve --demo --listen") && error.contains("broken"),
            "{error}"
        );
    }

    #[test]
    fn a_server_that_ends_in_order_on_a_signal_is_stopped() {
        let script = "trap 'exit 0' TERM; echo key: stn_a_b; while :; do sleep 0.01; done";
        let (server, _listener) = start(script).unwrap();
        assert_eq!(server.key, "stn_a_b");
        server.stop().unwrap();
    }

    #[test]
    fn a_server_that_ends_in_disorder_on_a_signal_is_an_error() {
        let script =
            "trap 'echo lost >&2; exit 1' TERM; echo stn_a_b; while :; do sleep 0.01; done";
        let (server, _listener) = start(script).unwrap();
        let error = server.stop().unwrap_err().to_string();
        assert!(error.contains("lost"), "{error}");
    }
}
