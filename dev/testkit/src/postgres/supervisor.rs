//! A shell process that starts the server, and stops it when the test process ends.

use std::io::{BufRead as _, BufReader, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Child, ChildStdin, ChildStdout, Stdio};
use std::sync::{Mutex, PoisonError};

use super::installation::Installation;

const SCRIPT: &str = include_str!("supervisor.sh");

/// The supervisor of one server. It stops the server when its input ends.
///
/// Dropping this value closes the input and waits until the server has stopped. If the test process
/// is killed, the kernel closes the input.
#[derive(Debug)]
pub(super) struct Supervisor {
    directory: PathBuf,
    shell: Mutex<Shell>,
}

#[derive(Debug)]
struct Shell {
    child: Child,
    commands: Option<ChildStdin>,
    responses: BufReader<ChildStdout>,
}

impl Supervisor {
    pub(super) fn start(installation: &Installation, directory: PathBuf) -> Self {
        let log = std::fs::File::create(directory.join("supervisor.log"))
            .expect("the new directory is writable");
        let mut child = crate::environment::command("sh")
            .args(["-c", SCRIPT, "supervisor"])
            .arg(&directory)
            .arg(&installation.bin)
            .arg(installation.owner.unwrap_or_default())
            .current_dir(&directory)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(log)
            // Ctrl-C must end the tests only. The supervisor detects their end by its input.
            .process_group(0)
            .spawn()
            .expect("a POSIX shell can be started");
        let commands = child.stdin.take();
        let responses = BufReader::new(child.stdout.take().expect("the output is a pipe"));
        Self {
            directory,
            shell: Mutex::new(Shell {
                child,
                commands,
                responses,
            }),
        }
    }

    /// Runs one command and waits for its end.
    ///
    /// # Errors
    /// The last lines of both logs.
    pub(super) fn run(&self, command: &str) -> Result<(), String> {
        let mut shell = self.shell.lock().unwrap_or_else(PoisonError::into_inner);
        let response = shell.ask(command).unwrap_or_else(|error| error.to_string());
        if response.trim() == "ok" {
            return Ok(());
        }
        Err(format!("{command}: {response}\n{}", self.logs()))
    }

    fn logs(&self) -> String {
        ["supervisor.log", "server.log"]
            .into_iter()
            .map(|name| {
                let text = std::fs::read(self.directory.join(name)).unwrap_or_default();
                let tail = &text[text.len().saturating_sub(4_000)..];
                format!("--- {name}\n{}", String::from_utf8_lossy(tail))
            })
            .collect()
    }
}

impl Shell {
    fn ask(&mut self, command: &str) -> std::io::Result<String> {
        let pipe = self.commands.as_mut().expect("open until dropped");
        writeln!(pipe, "{command}")?;
        let mut response = String::new();
        self.responses.read_line(&mut response)?;
        Ok(response)
    }
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        let shell = self.shell.get_mut().unwrap_or_else(PoisonError::into_inner);
        drop(shell.commands.take());
        // An error means that the process has ended already.
        let _ended = shell.child.wait();
    }
}
