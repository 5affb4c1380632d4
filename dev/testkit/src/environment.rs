//! Makes tests independent of the shell that started them.

use std::ffi::OsStr;
use std::process::Command;
use std::time::Duration;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::{Process, assert_contains};

/// Variables that say where tools and data are, and how large the tests are. All others could
/// change what a process does.
const INHERITED: [&str; 10] = [
    "HOME",
    "JAVA_HOME",
    "LD_LIBRARY_PATH",
    "PATH",
    "STANCHION_DATA",
    "STANCHION_LARGE_TESTS",
    "STANCHION_POSTGRES_BIN",
    "STANCHION_TEST_POSTGRES",
    "STANCHION_TOOLS",
    "TMPDIR",
];

/// The most that macOS always allows.
const OPEN_FILES: u64 = 10_240;

/// Returns a command that inherits only the variables of [`INHERITED`].
pub(crate) fn command(program: impl AsRef<OsStr>) -> Command {
    raise_open_files();
    let inherited = INHERITED.map(|name| Some((name, std::env::var_os(name)?)));
    let mut command = Command::new(program);
    command.env_clear().envs(inherited.into_iter().flatten());
    command.env("LANG", "C.UTF-8");
    command
}

/// Runs the calling test in a process of its own that has none of the caller's variables.
///
/// It is for code that reads the environment itself, as the PostgreSQL driver reads `PGSSLMODE`. A
/// test cannot remove a variable from its own process, because other tests run in it at the same
/// time.
///
/// # Panics
/// If the test fails there.
pub fn in_clean_environment(test: impl FnOnce()) {
    const MARKER: &str = "STANCHION_TEST_IS_ISOLATED";
    if std::env::var_os(MARKER).is_some() {
        return test();
    }
    // The test harness names each thread after its test.
    let thread = std::thread::current();
    let name = thread.name().expect("the thread of a test");
    let process = Process::new(std::env::current_exe().expect("the test binary"));
    let running = process.args(["--exact", name]).env(MARKER, "1").start();
    running.wait_blocking(Duration::from_secs(300));
    assert_contains(&running.stdout(), "test result: ok. 1 passed");
}

/// Raises the limit on open files. macOS starts a shell with 256, which a few parallel tests with a
/// database each already exceed.
pub(crate) fn raise_open_files() {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let wanted = maximum.map_or(OPEN_FILES, |maximum| maximum.min(OPEN_FILES));
    if current.is_some_and(|current| current < wanted) {
        let current = Some(wanted);
        setrlimit(Resource::Nofile, Rlimit { current, maximum }).expect("below the hard limit");
    }
}
