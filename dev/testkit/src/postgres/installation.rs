//! The installed PostgreSQL and the user that runs it.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::installed::require_servers;

const INSTALL: &str = "apt-get install -y --no-install-recommends postgresql";

/// An installed version of PostgreSQL.
#[derive(Clone, Debug)]
pub(super) struct Installation {
    /// Directory with `initdb`, `pg_ctl` and `psql`.
    pub(super) bin: PathBuf,
    /// User that runs the server; `None` for the current user.
    pub(super) owner: Option<&'static str>,
}

impl Installation {
    /// Finds the PostgreSQL in the directory `STANCHION_POSTGRES_BIN`, or else the newest installed
    /// one.
    ///
    /// # Panics
    /// If PostgreSQL is not installed. The message contains the install command.
    pub(super) fn find() -> Self {
        require_servers("PostgreSQL");
        let chosen = std::env::var_os("STANCHION_POSTGRES_BIN").map(PathBuf::from);
        let bin = chosen.or_else(newest_packaged).or_else(on_path).unwrap_or_else(|| {
            panic!(
                "these tests need PostgreSQL, and no initdb is in /usr/lib/postgresql/*/bin or PATH; \
                 install it with: {INSTALL}"
            )
        });
        // The server refuses to run as root.
        let owner = rustix::process::geteuid().is_root().then_some("postgres");
        Self { bin, owner }
    }

    /// Creates a directory that the server's user can enter and write.
    ///
    /// # Panics
    /// If the user can enter neither the system's temporary directory nor `/tmp`.
    pub(super) fn make_directory(&self) -> PathBuf {
        let parents = [std::env::temp_dir(), PathBuf::from("/tmp")];
        let parent = parents
            .iter()
            .find(|parent| self.can_enter(parent))
            .unwrap_or_else(|| panic!("the user postgres cannot enter any of {parents:?}"));
        let directory = tempfile::Builder::new()
            .prefix("stanchion-postgres-")
            .tempdir_in(parent)
            .expect("a temporary directory can be made")
            .keep();
        self.give(&directory);
        // The supervisor compares this path with the working directory of processes, which has no
        // symbolic links.
        directory
            .canonicalize()
            .expect("the new directory has a real path")
    }

    /// Makes the server's user the owner of `path`.
    pub(super) fn give(&self, path: &Path) {
        let Some(owner) = self.owner else { return };
        let status = Command::new("chown").arg(owner).arg(path).status();
        assert!(
            status.is_ok_and(|status| status.success()),
            "cannot change the owner of {} to {owner}; reinstall PostgreSQL with: {INSTALL}",
            path.display()
        );
    }

    fn can_enter(&self, directory: &Path) -> bool {
        let Some(owner) = self.owner else {
            return directory.is_dir();
        };
        Command::new("runuser")
            .args(["-u", owner, "--", "test", "-x"])
            .arg(directory)
            .stderr(Stdio::null())
            .status()
            .is_ok_and(|status| status.success())
    }
}

fn newest_packaged() -> Option<PathBuf> {
    std::fs::read_dir("/usr/lib/postgresql")
        .ok()?
        .filter_map(|entry| {
            let entry = entry.ok()?;
            let version: u32 = entry.file_name().to_str()?.parse().ok()?;
            let bin = entry.path().join("bin");
            bin.join("initdb").is_file().then_some((version, bin))
        })
        .max()
        .map(|(_, bin)| bin)
}

fn on_path() -> Option<PathBuf> {
    let path = std::env::var_os("PATH")?;
    std::env::split_paths(&path).find(|directory| directory.join("initdb").is_file())
}
