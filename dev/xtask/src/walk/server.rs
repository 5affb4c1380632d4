//! The demo server that receives the example commands.

use std::io::{BufRead as _, BufReader, Read};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use stanchion_kernel::Clock;

const START: Duration = Duration::from_secs(30);
const GLANCE: Duration = Duration::from_millis(20);
const STOP: Duration = Duration::from_secs(30);
const KEY_START: &str = "stn_";

/// A demo server in its own directory. It is killed on drop.
pub(super) struct Server {
    child: Child,
    /// Host and port of the listener.
    pub(super) address: String,
    /// The admin key from the server's output.
    pub(super) key: String,
    lines: Receiver<String>,
    seen: Arc<Mutex<String>>,
}

impl Server {
    /// Starts the binary and waits for its admin key and its listener.
    pub(super) fn start(binary: &Path, directory: &Path) -> anyhow::Result<Self> {
        Self::start_on(&free_address()?, binary, directory)
    }

    fn start_on(address: &str, binary: &Path, directory: &Path) -> anyhow::Result<Self> {
        let mut child = Command::new(binary)
            .args(["serve", "--demo", "--listen", address])
            .current_dir(directory)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .with_context(|| binary.display().to_string())?;
        let (sender, lines) = channel();
        let seen = Arc::default();
        forward(child.stdout.take(), sender.clone(), &seen);
        forward(child.stderr.take(), sender, &seen);
        let mut server = Self {
            child,
            address: address.to_owned(),
            key: String::new(),
            lines,
            seen,
        };
        server.wait_until_ready()?;
        Ok(server)
    }

    fn wait_until_ready(&mut self) -> anyhow::Result<()> {
        let clock = Clock::system();
        let start = clock.monotonic();
        loop {
            let listens = || TcpStream::connect(&self.address).is_ok();
            if !self.key.is_empty() && listens() {
                return Ok(());
            }
            match self.lines.recv_timeout(GLANCE) {
                Ok(line) => {
                    if let Some(key) = key_of(&line) {
                        key.clone_into(&mut self.key);
                    }
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => {
                    bail!("the server ended before it was ready\n{}", self.output())
                }
            }
            let waited = clock.monotonic().saturating_sub(start);
            ensure!(
                waited < START,
                "no admin key or no listener after {START:?}\n{}",
                self.output()
            );
        }
    }

    /// The output of the server so far.
    pub(super) fn output(&self) -> String {
        self.seen
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    /// Stops the server as Ctrl-C does and expects exit status 0.
    pub(super) fn stop(mut self) -> anyhow::Result<()> {
        let pid = self.child.id().to_string();
        let status = Command::new("kill").args(["-INT", &pid]).status()?;
        ensure!(
            status.success(),
            "the server was gone before it was stopped\n{}",
            self.output()
        );
        let clock = Clock::system();
        let start = clock.monotonic();
        // The channel closes when the process has closed both outputs.
        loop {
            let waited = clock.monotonic().saturating_sub(start);
            match self.lines.recv_timeout(STOP.saturating_sub(waited)) {
                Ok(_) => {}
                Err(RecvTimeoutError::Disconnected) => break,
                Err(RecvTimeoutError::Timeout) => {
                    bail!("still runs {STOP:?} after Ctrl-C\n{}", self.output())
                }
            }
        }
        let status = self.child.wait()?;
        ensure!(
            status.success(),
            "the server ended with {status}\n{}",
            self.output()
        );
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

fn forward(
    pipe: Option<impl Read + Send + 'static>,
    sender: Sender<String>,
    seen: &Arc<Mutex<String>>,
) {
    let Some(pipe) = pipe else { return };
    let seen = Arc::clone(seen);
    std::thread::spawn(move || {
        for line in BufReader::new(pipe).lines().map_while(Result::ok) {
            seen.lock()
                .unwrap_or_else(PoisonError::into_inner)
                .extend([line.as_str(), "\n"]);
            // The pipe must be read even if the receiver is gone, because the server would block otherwise.
            let _receiver_gone = sender.send(line);
        }
    });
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
    fn a_server_that_ends_in_order_on_an_interrupt_is_stopped() {
        let script = "trap 'exit 0' INT; echo key: stn_a_b; while :; do sleep 0.01; done";
        let (server, _listener) = start(script).unwrap();
        assert_eq!(server.key, "stn_a_b");
        server.stop().unwrap();
    }

    #[test]
    fn a_server_that_ends_in_disorder_on_an_interrupt_is_an_error() {
        let script = "trap 'echo lost >&2; exit 1' INT; echo stn_a_b; while :; do sleep 0.01; done";
        let (server, _listener) = start(script).unwrap();
        let error = server.stop().unwrap_err().to_string();
        assert!(error.contains("lost"), "{error}");
    }
}
