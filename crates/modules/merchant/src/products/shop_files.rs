//! Admission of shop files by their memory.
//!
//! The size of a file says little about its memory: 16 MB of short rows need an index of several
//! hundred MiB. A server therefore reads one file at a time. The others wait on disk.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::sync::Arc;

use tokio::sync::{Mutex, OwnedMutexGuard};

/// The queue of the shop files of a process. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct ShopFileQueue(Arc<Mutex<()>>);

/// The right to read a shop file. The next file starts when the last clone is dropped.
pub(crate) type Turn = Arc<OwnedMutexGuard<()>>;

impl ShopFileQueue {
    /// Waits until all earlier files are imported.
    pub(crate) async fn wait(&self) -> Turn {
        Arc::new(Arc::clone(&self.0).lock_owned().await)
    }
}

/// A file that keeps its turn, because the thread that reads it can outlive the request.
pub(crate) struct AdmittedFile {
    file: File,
    _turn: Turn,
}

impl AdmittedFile {
    pub(crate) fn new(file: File, turn: &Turn) -> Self {
        Self {
            file,
            _turn: Arc::clone(turn),
        }
    }
}

impl Read for AdmittedFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.file.read(buffer)
    }
}

impl Seek for AdmittedFile {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.file.seek(to)
    }
}
