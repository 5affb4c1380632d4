//! Files of the repository that tests read.

use std::path::{Path, PathBuf};

/// Returns the absolute path of a file in the repository, such as `docs/openapi.json`.
///
/// The repository is found from the working directory, which Cargo sets to the package under test.
/// A path that is compiled into the test would be wrong after the checkout has moved, because Cargo
/// does not compile the test again for that.
///
/// # Panics
/// If the working directory is outside of the repository.
pub fn in_repository(path: impl AsRef<Path>) -> PathBuf {
    let package = std::env::current_dir().expect("the working directory exists");
    let root = package
        .ancestors()
        .find(|directory| directory.join("Cargo.lock").is_file());
    root.expect("tests run inside the repository").join(path)
}
