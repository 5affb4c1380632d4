use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::Write as _;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use stanchion_kernel::Clock;
use tempfile::TempDir;

use crate::{environment, eventually};

// Kills the child if the test process was killed. The start time (field 22) distinguishes the child
// from a later process with the same id. The name in field 2 can contain spaces, so that fields are
// counted after its parenthesis.
const WATCHDOG: &str = r#"
trap '' HUP INT TERM PIPE
started() { sed 's/.*) //' "/proc/$1/stat" | cut -d ' ' -f 20; }
before=$(started "$1")
read -r _
[ -n "$before" ] && [ "$(started "$1")" = "$before" ] && kill -KILL "$1"
"#;

/// A process that is not started yet: its binary, arguments and environment.
#[derive(Debug)]
pub struct Process {
    command: Command,
    directory: TempDir,
}

impl Process {
    /// Prepares a process for the binary at `path`, for example `env!("CARGO_BIN_EXE_…")`. Its
    /// input is empty.
    ///
    /// It inherits only the variables that locate tools and test data, so that a developer's
    /// `RUST_LOG`, `PGHOST` or `STANCHION_CONFIG` cannot change the result of a test.
    ///
    /// # Panics
    /// If the temporary directory cannot be created.
    pub fn new(path: impl AsRef<OsStr>) -> Self {
        let mut command = environment::command(path);
        command.stdin(Stdio::null());
        let directory = TempDir::new().expect("a temporary directory can be made");
        Self { command, directory }
    }

    /// Prepares a process with the same binary, environment and working directory, but without
    /// arguments.
    pub fn without_args(&self) -> Self {
        let variables = self.command.get_envs();
        let variables = variables.filter_map(|(name, value)| Some((name, value?)));
        let directory = self.command.get_current_dir().unwrap_or(Path::new("."));
        Self::new(self.command.get_program())
            .envs(variables)
            .cwd(directory)
    }

    /// Adds one argument.
    #[must_use]
    pub fn arg(mut self, argument: impl AsRef<OsStr>) -> Self {
        self.command.arg(argument);
        self
    }

    /// Adds arguments.
    #[must_use]
    pub fn args(mut self, arguments: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Self {
        self.command.args(arguments);
        self
    }

    /// Sets an environment variable.
    #[must_use]
    pub fn env(mut self, name: impl AsRef<OsStr>, value: impl AsRef<OsStr>) -> Self {
        self.command.env(name, value);
        self
    }

    /// Sets environment variables.
    #[must_use]
    pub fn envs(
        mut self,
        variables: impl IntoIterator<Item = (impl AsRef<OsStr>, impl AsRef<OsStr>)>,
    ) -> Self {
        self.command.envs(variables);
        self
    }

    /// Removes an environment variable.
    #[must_use]
    pub fn env_remove(mut self, name: impl AsRef<OsStr>) -> Self {
        self.command.env_remove(name);
        self
    }

    /// Sets the working directory.
    #[must_use]
    pub fn cwd(mut self, directory: impl AsRef<Path>) -> Self {
        self.command.current_dir(directory);
        self
    }

    /// Sets the standard input.
    ///
    /// # Panics
    /// If the disk is full.
    #[must_use]
    pub fn input(mut self, bytes: &[u8]) -> Self {
        let path = self.directory.path().join("stdin");
        fs::write(&path, bytes).expect("the input can be written");
        let file = File::open(&path).expect("the input was just written");
        self.command.stdin(file);
        self
    }

    /// Starts the process and captures its output and errors in files.
    ///
    /// # Panics
    /// If it cannot be started.
    pub fn start(mut self) -> Running {
        let capture = |name| {
            File::create(self.directory.path().join(name)).expect("the output can be captured")
        };
        self.command
            .stdout(capture("stdout"))
            .stderr(capture("stderr"));
        let child = match self.command.spawn() {
            Ok(child) => child,
            Err(error) => panic!("cannot start {:?}: {error}", self.command),
        };
        let watchdog = watch(child.id());
        Running {
            pid: child.id(),
            child: Mutex::new(child),
            watchdog,
            directory: self.directory,
        }
    }
}

fn watch(pid: u32) -> Child {
    environment::command("sh")
        .args(["-c", WATCHDOG, "watchdog", &pid.to_string()])
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .process_group(0)
        .spawn()
        .expect("a POSIX shell can be started")
}

/// A running process. It is killed when this value is dropped or when the test process ends.
#[derive(Debug)]
pub struct Running {
    pid: u32,
    child: Mutex<Child>,
    watchdog: Child,
    directory: TempDir,
}

impl Running {
    /// Process id.
    pub fn pid(&self) -> u32 {
        self.pid
    }

    /// Standard output so far.
    pub fn stdout(&self) -> String {
        self.captured("stdout")
    }

    /// Standard error output so far.
    pub fn stderr(&self) -> String {
        self.captured("stderr")
    }

    /// Waits for a complete line of output or errors that contains `pattern`, and returns it.
    ///
    /// # Panics
    /// If the process ends without such a line, or after the deadline. The message contains all
    /// output.
    pub async fn wait_for_line(&self, pattern: &str, deadline: Duration) -> String {
        let clock = Clock::system();
        let start = clock.monotonic();
        loop {
            // The status is read before the output, so that the last line of an ended process is
            // not missed.
            let ended = self.status();
            let output = [self.stdout(), self.stderr()];
            let mut lines = output.iter().flat_map(|text| whole_lines(text));
            if let Some(line) = lines.find(|line| line.contains(pattern)) {
                return line.to_owned();
            }
            let waited = clock.monotonic().saturating_sub(start);
            if ended.is_some() || waited > deadline {
                let [stdout, stderr] = &output;
                panic!(
                    "no line with {pattern:?} after {waited:?} ({ended:?})\n\
                     --- stdout\n{stdout}--- stderr\n{stderr}"
                );
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    /// Waits until the process ends.
    ///
    /// # Panics
    /// After the deadline. The message contains the standard error output.
    pub async fn wait(&self, deadline: Duration) -> ExitStatus {
        let clock = Clock::system();
        let start = clock.monotonic();
        loop {
            if let Some(status) = self.status() {
                return status;
            }
            let waited = clock.monotonic().saturating_sub(start);
            let pid = self.pid;
            assert!(
                waited < deadline,
                "process {pid} still runs after {waited:?}\n{}",
                self.stderr()
            );
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    /// Waits until the process ends, in a test without an async runtime.
    ///
    /// # Panics
    /// Like [`Running::wait`].
    pub fn wait_blocking(&self, deadline: Duration) -> ExitStatus {
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let runtime = runtime.enable_time().build().expect("a runtime");
        runtime.block_on(self.wait(deadline))
    }

    /// Kills the process with SIGKILL and waits until it has ended.
    pub fn sigkill(&self) {
        let mut child = self.child();
        // Both calls succeed for a process that has ended already.
        let _killed = child.kill();
        let _status = child.wait();
    }

    /// Sends SIGTERM, like a service manager.
    pub fn terminate(&self) {
        self.signal(Signal::TERM);
    }

    /// Sends SIGINT, like Ctrl-C.
    pub fn interrupt(&self) {
        self.signal(Signal::INT);
    }

    /// Sends SIGHUP, which asks a server to read its files again.
    pub fn hang_up(&self) {
        self.signal(Signal::HUP);
    }

    /// Pauses the process with SIGSTOP. Its connections and files stay open.
    ///
    /// # Panics
    /// If the process has ended.
    pub async fn pause(&self) {
        assert!(
            self.try_pause().await,
            "a process that ended cannot be paused"
        );
    }

    /// Pauses the process with SIGSTOP. Returns `false` if the process has ended.
    ///
    /// # Panics
    /// If the process neither pauses nor ends within 10 s.
    pub async fn try_pause(&self) -> bool {
        self.signal(Signal::STOP);
        let deadline = Duration::from_secs(10);
        let has_stopped = || async { self.is_paused() || self.has_ended() };
        eventually("the process is paused", deadline, has_stopped).await;
        !self.has_ended()
    }

    /// Continues the process after [`Running::pause`].
    pub fn resume(&self) {
        self.signal(Signal::CONT);
    }

    pub(crate) fn is_paused(&self) -> bool {
        let stat = fs::read_to_string(format!("/proc/{}/stat", self.pid)).unwrap_or_default();
        // The state follows the name, which can contain parentheses.
        stat.rsplit_once(") ")
            .is_some_and(|(_, fields)| fields.starts_with('T'))
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.status().is_some()
    }

    fn signal(&self, signal: Signal) {
        // The lock prevents a concurrent wait, after which the system could give the process id to
        // another process.
        let mut child = self.child();
        if matches!(child.try_wait(), Ok(None)) {
            let _ended = kill_process(Pid::from_child(&child), signal);
        }
    }

    fn status(&self) -> Option<ExitStatus> {
        self.child().try_wait().expect("our own child can be asked")
    }

    fn child(&self) -> std::sync::MutexGuard<'_, Child> {
        self.child.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn captured(&self, name: &str) -> String {
        let bytes = fs::read(self.directory.path().join(name)).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into_owned()
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.sigkill();
        // This line ends the watchdog. The process has ended already.
        if let Some(mut pipe) = self.watchdog.stdin.take() {
            let _ended = pipe.write_all(b"\n");
        }
        let _status = self.watchdog.wait();
    }
}

fn whole_lines(text: &str) -> impl Iterator<Item = &str> {
    text.split_inclusive('\n')
        .filter_map(|line| line.strip_suffix('\n'))
}
