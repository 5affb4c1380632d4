//! The files of an index. They are a cache, so they are checked when they are opened instead of
//! being flushed when they are written.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tantivy::directory::error::{DeleteError, LockError, OpenReadError, OpenWriteError};
use tantivy::directory::{
    AntiCallToken, Directory, DirectoryLock, FileHandle, Lock, MmapDirectory, RamDirectory,
    TerminatingWrite, WatchCallback, WatchHandle, WritePtr,
};

/// Start of the name of the subdirectory of an index. Its number follows.
const PREFIX: &str = "index-";

/// The place where one process keeps its index: a locked directory, or memory.
#[derive(Debug)]
pub struct Location(Option<(PathBuf, File)>);

impl Location {
    /// Keeps the index in memory.
    pub fn memory() -> Self {
        Self(None)
    }

    /// Creates the directory if it is missing, and locks it until the location is dropped.
    ///
    /// # Errors
    /// If the directory is read-only, or another process has locked it.
    pub fn directory(path: &Path) -> io::Result<Self> {
        fs::create_dir_all(path)?;
        let lock = File::create(path.join("lock"))?;
        lock.try_lock()?;
        Ok(Self(Some((path.to_owned(), lock))))
    }

    /// Opens the newest index; `None` if there is none.
    pub(crate) fn newest(&self) -> tantivy::Result<Option<Box<dyn Directory>>> {
        self.indexes()?
            .pop()
            .map(|(_, path)| open(path))
            .transpose()
    }

    /// Creates a directory for a new index. The older ones are deleted, which does not disturb
    /// readers that have mapped their files.
    pub(crate) fn create(&self) -> tantivy::Result<Box<dyn Directory>> {
        let Some((root, _)) = &self.0 else {
            return Ok(Box::new(RamDirectory::create()));
        };
        let older = self.indexes()?;
        let number = older.last().map_or(1, |(number, _)| number + 1);
        let path = root.join(format!("{PREFIX}{number}"));
        fs::create_dir(&path)?;
        for (_, path) in older {
            // A merge may still write to it. The next build tries again.
            let _removed = fs::remove_dir_all(path);
        }
        open(path)
    }

    /// Lists the indexes with their numbers, oldest first.
    fn indexes(&self) -> io::Result<Vec<(u64, PathBuf)>> {
        let mut indexes = Vec::new();
        if let Some((root, _)) = &self.0 {
            for entry in fs::read_dir(root)? {
                let path = entry?.path();
                let name = path.file_name().and_then(|name| name.to_str());
                let number = name.and_then(|name| name.strip_prefix(PREFIX)?.parse::<u32>().ok());
                indexes.extend(number.map(|number| (number.into(), path)));
            }
        }
        indexes.sort();
        Ok(indexes)
    }
}

fn open(path: PathBuf) -> tantivy::Result<Box<dyn Directory>> {
    let mapped = MmapDirectory::open(&path)?;
    Ok(Box::new(Unsynced { mapped, path }))
}

/// A directory of mapped files without `fsync`, which would take most of the time of a commit and
/// delay the commits of SQLite.
#[derive(Clone, Debug)]
struct Unsynced {
    mapped: MmapDirectory,
    path: PathBuf,
}

impl Directory for Unsynced {
    fn open_write(&self, path: &Path) -> Result<WritePtr, OpenWriteError> {
        let file = File::create_new(self.path.join(path));
        let file = file.map_err(|error| OpenWriteError::wrap_io_error(error, path.to_owned()))?;
        Ok(BufWriter::new(Box::new(UnsyncedFile(file))))
    }

    fn atomic_write(&self, path: &Path, data: &[u8]) -> io::Result<()> {
        let path = self.path.join(path);
        let temporary = path.with_extension("new");
        // These are the lists of segments and of files, for which tantivy has no checksum.
        fs::write(&temporary, [data, blake3::hash(data).as_bytes()].concat())?;
        fs::rename(temporary, path)
    }

    fn sync_directory(&self) -> io::Result<()> {
        Ok(())
    }

    fn get_file_handle(&self, path: &Path) -> Result<Arc<dyn FileHandle>, OpenReadError> {
        self.mapped.get_file_handle(path)
    }

    fn delete(&self, path: &Path) -> Result<(), DeleteError> {
        // Tantivy remembers every file that it has ever mapped, and only this call makes it forget
        // the closed ones.
        self.mapped.get_cache_info();
        self.mapped.delete(path)
    }

    fn exists(&self, path: &Path) -> Result<bool, OpenReadError> {
        self.mapped.exists(path)
    }

    fn atomic_read(&self, path: &Path) -> Result<Vec<u8>, OpenReadError> {
        let bytes = self.mapped.atomic_read(path)?;
        match bytes.split_last_chunk::<{ blake3::OUT_LEN }>() {
            Some((data, hash)) if blake3::hash(data) == *hash => Ok(data.to_vec()),
            _ => {
                let error = io::Error::other("the checksum is wrong");
                Err(OpenReadError::wrap_io_error(error, path.to_owned()))
            }
        }
    }

    fn acquire_lock(&self, lock: &Lock) -> Result<DirectoryLock, LockError> {
        self.mapped.acquire_lock(lock)
    }

    fn watch(&self, _: WatchCallback) -> tantivy::Result<WatchHandle> {
        Ok(WatchHandle::empty())
    }
}

struct UnsyncedFile(File);

impl Write for UnsyncedFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl TerminatingWrite for UnsyncedFile {
    fn terminate_ref(&mut self, _: AntiCallToken) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deleted_files_leave_nothing_in_memory() {
        let temporary = tempfile::tempdir().unwrap();
        let directory = open(temporary.path().to_owned()).unwrap();
        let memory = allocation_counter::measure(|| {
            for number in 0..1_000 {
                let path = PathBuf::from(format!("{number}.idx"));
                directory.atomic_write(&path, b"segment").unwrap();
                directory.open_read(&path).unwrap();
                directory.delete(&path).unwrap();
            }
        });
        assert!(memory.bytes_current < 1_000, "{memory:?}");
    }
}
