use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

use crate::temporary;

/// A file that appears at its path when it is complete. An interrupted write keeps the previous
/// file.
///
/// Until [`AtomicFile::commit`], the content is in a temporary file in the same directory. It is
/// deleted if this value is dropped. A new file is readable by its owner only; a replaced file
/// keeps its permissions. Devices, pipes and `/dev/stdout` cannot be replaced, so they are written
/// directly.
#[derive(Debug)]
pub struct AtomicFile(Output);

#[derive(Debug)]
enum Output {
    Replaced {
        content: NamedTempFile,
        path: PathBuf,
        _lock: Option<File>,
    },
    Direct(File),
}

impl AtomicFile {
    /// Creates the temporary file, and deletes those of killed processes. If `path` is a symbolic
    /// link, its target is replaced.
    ///
    /// # Errors
    /// The directory is missing or read-only, or `path` is a directory.
    pub fn create(path: &Path) -> io::Result<Self> {
        if is_descriptor(path) || path.metadata().is_ok_and(|existing| !existing.is_file()) {
            let file = File::options().append(true).open(path)?;
            return Ok(Self(Output::Direct(file)));
        }
        let path = path.canonicalize().or_else(|_| std::path::absolute(path))?;
        temporary::remove_unused(directory(&path));
        let content = NamedTempFile::with_prefix_in(temporary::PREFIX, directory(&path))?;
        let _lock = temporary::lock(content.path()).ok();
        Ok(Self(Output::Replaced {
            content,
            path,
            _lock,
        }))
    }

    /// Writes all bytes to disk and replaces the file at the path.
    ///
    /// # Errors
    /// Errors of the disk. The previous file is unchanged, unless only the directory cannot be
    /// written to disk.
    pub fn commit(self) -> io::Result<()> {
        let Output::Replaced { content, path, .. } = self.0 else {
            return Ok(());
        };
        if let Ok(existing) = path.metadata() {
            fs::set_permissions(content.path(), existing.permissions())?;
        }
        content.as_file().sync_all()?;
        content.persist(&path)?;
        File::open(directory(&path))?.sync_all()
    }

    /// Writes a file with this content.
    ///
    /// # Errors
    /// The errors of [`AtomicFile::create`] and [`AtomicFile::commit`].
    pub fn write(path: &Path, content: impl AsRef<[u8]>) -> io::Result<()> {
        let mut file = Self::create(path)?;
        file.write_all(content.as_ref())?;
        file.commit()
    }
}

impl Write for AtomicFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match &mut self.0 {
            Output::Replaced { content, .. } => content.write(bytes),
            Output::Direct(file) => file.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match &mut self.0 {
            Output::Replaced { content, .. } => content.flush(),
            Output::Direct(file) => file.flush(),
        }
    }
}

/// Whether the path is an open file of a process, such as `/dev/stdout`.
fn is_descriptor(path: &Path) -> bool {
    let is_open = |path: &Path| path.starts_with("/proc") || path.starts_with("/dev/fd");
    is_open(path) || path.read_link().is_ok_and(|target| is_open(&target))
}

/// The directory of an absolute path.
fn directory(path: &Path) -> &Path {
    path.parent().unwrap_or(path)
}

#[cfg(test)]
mod tests {
    use std::os::fd::AsRawFd as _;
    use std::os::unix::fs::{PermissionsExt as _, symlink};

    use super::*;

    #[test]
    fn an_incomplete_file_keeps_the_previous_one() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("export.ndjson");
        AtomicFile::write(&path, "old").unwrap();
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o600);
        let mut file = AtomicFile::create(&path).unwrap();
        file.write_all(b"ne").unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"old");
        drop(file);
        assert_eq!(fs::read(&path).unwrap(), b"old");
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_replaced_file_keeps_its_permissions_and_its_links() {
        let directory = tempfile::tempdir().unwrap();
        let at = |name| directory.path().join(name);
        fs::write(at("file"), "old").unwrap();
        fs::set_permissions(at("file"), fs::Permissions::from_mode(0o640)).unwrap();
        symlink("file", at("link")).unwrap();
        AtomicFile::write(&at("link"), "new").unwrap();
        assert_eq!(fs::read(at("file")).unwrap(), b"new");
        let mode = at("file").metadata().unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o640);
        assert!(at("link").is_symlink());
    }

    #[test]
    fn devices_and_open_files_are_written_directly() {
        AtomicFile::write(Path::new("/dev/null"), "new").unwrap();
        assert!(!Path::new("/dev/null").metadata().unwrap().is_file());
        let mut open = tempfile::tempfile().unwrap();
        open.write_all(b"old").unwrap();
        let path = format!("/proc/self/fd/{}", open.as_raw_fd());
        AtomicFile::write(Path::new(&path), "new").unwrap();
        assert_eq!(fs::read(path).unwrap(), b"oldnew");
    }

    #[test]
    fn a_directory_cannot_be_written() {
        let directory = tempfile::tempdir().unwrap();
        let error = AtomicFile::write(directory.path(), "new").unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::IsADirectory);
    }
}
