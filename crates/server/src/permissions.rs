//! Permissions of files.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use rustix::fs::Mode;
use rustix::process::umask;

const READ_BY_OTHERS: u32 = 0o004;
const ENTER_BY_OTHERS: u32 = 0o001;

/// Makes new files and directories of this process accessible to its user only. A default ACL of a
/// directory has priority.
pub(crate) fn restrict_new_files() {
    umask(Mode::RWXG | Mode::RWXO);
}

/// Whether every local user can read a file.
pub(crate) fn is_public(path: &Path) -> bool {
    let allows = |path: &Path, wanted| {
        let found = path.metadata();
        found.is_ok_and(|found| found.permissions().mode() & wanted != 0)
    };
    path.canonicalize().is_ok_and(|path| {
        let mut directories = path.ancestors().skip(1);
        allows(&path, READ_BY_OTHERS)
            && directories.all(|directory| allows(directory, ENTER_BY_OTHERS))
    })
}
