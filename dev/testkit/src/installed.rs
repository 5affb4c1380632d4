//! Servers and tools that are installed on this machine.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};

static IS_ALLOWED: AtomicBool = AtomicBool::new(false);

/// Lets a binary that is not a test start servers, for example a benchmark.
pub fn allow_servers() {
    IS_ALLOWED.store(true, Ordering::Relaxed);
}

/// Finds a server binary in `PATH`.
///
/// # Panics
/// If the binary is missing, with the command that installs it, or if the test is not marked with
/// `#[ignore]`.
pub(crate) fn find(binary: &str, install: &str) -> PathBuf {
    find_in(&path(), binary, install)
}

/// Finds a server binary in these directories, and panics like [`find`].
pub(crate) fn find_in(directories: &[PathBuf], binary: &str, install: &str) -> PathBuf {
    require_servers(binary);
    let mut files = directories.iter().map(|directory| directory.join(binary));
    files.find(|file| file.is_file()).unwrap_or_else(|| {
        panic!(
            "this test needs {binary}, which is not in PATH; run `cargo xtask test --all`, or install it with: {install}"
        )
    })
}

/// Returns the directories of `PATH`.
pub(crate) fn path() -> Vec<PathBuf> {
    std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()).collect()
}

/// Returns a subdirectory of `STANCHION_TOOLS`, into which `cargo xtask test` installs servers;
/// `None` if it does not exist.
pub(crate) fn tools(directory: &str) -> Option<PathBuf> {
    let tools = PathBuf::from(std::env::var_os("STANCHION_TOOLS")?);
    tools.join(directory).canonicalize().ok()
}

/// Fails a test that lacks `#[ignore]`, because it would break `cargo test` on a machine without
/// the server.
///
/// # Panics
/// Unless the test binary was asked for its ignored tests.
pub(crate) fn require_servers(binary: &str) {
    let runs_ignored =
        std::env::args().any(|word| word == "--ignored" || word == "--include-ignored");
    assert!(
        runs_ignored || IS_ALLOWED.load(Ordering::Relaxed),
        "this test starts {binary}; mark it with #[ignore = \"needs {binary}\"], so that only `cargo xtask test --all` runs it"
    );
}
