use std::io::Write as _;
use std::sync::mpsc::{Receiver, SyncSender, TrySendError, sync_channel};
use std::time::Duration;

use metrics::{Counter, counter};

/// Bounded queue of log lines for standard error. A blocked reader cannot block the server.
#[derive(Clone, Debug)]
pub(super) struct LogQueue {
    queue: SyncSender<Entry>,
    dropped: Counter,
}

enum Entry {
    Line(Vec<u8>),
    Flush(SyncSender<()>),
}

impl LogQueue {
    /// Starts the thread that writes log lines, with a queue of `lines`.
    pub(super) fn start(lines: usize) -> Result<Self, std::io::Error> {
        let (queue, receiver) = sync_channel(lines);
        std::thread::Builder::new()
            .name("log".to_owned())
            .spawn(move || write_all(&receiver))?;
        let dropped = counter!("stanchion_log_lines_dropped_total");
        Ok(Self { queue, dropped })
    }

    /// Waits until all queued lines are written, or until the timeout.
    pub(super) fn flush(&self, timeout: Duration) {
        let (done, wait) = sync_channel(1);
        if self.queue.try_send(Entry::Flush(done)).is_ok() {
            // The only error is a timeout because of a blocked reader, which cannot be logged.
            let _ = wait.recv_timeout(timeout);
        }
    }
    /// Queues a line, which must end with a line break. If the queue is full, the line is dropped
    /// and counted.
    pub(super) fn send(&self, line: Vec<u8>) {
        if let Err(TrySendError::Full(_)) = self.queue.try_send(Entry::Line(line)) {
            self.dropped.increment(1);
        }
    }
}

fn write_all(queue: &Receiver<Entry>) {
    while let Ok(entry) = queue.recv() {
        match entry {
            // A closed standard error must not stop the server.
            Entry::Line(line) => drop(std::io::stderr().write_all(&line)),
            Entry::Flush(done) => drop(done.try_send(())),
        }
    }
}
