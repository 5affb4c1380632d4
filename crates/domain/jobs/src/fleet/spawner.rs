//! Thread that starts worker processes. Linux signals the death of the *thread* that started a
//! process, so this thread must live as long as the fleet; threads of a pool may end earlier.

use std::io;
use std::sync::mpsc;
use std::thread;

use tokio::sync::oneshot;

use super::{Started, Starter};

/// Handle of the thread. Dropping it ends the thread.
#[derive(Debug)]
pub(super) struct Spawner(mpsc::Sender<(u32, oneshot::Sender<io::Result<Started>>)>);

impl Spawner {
    /// Starts the thread in the runtime of the caller.
    pub(super) fn new(mut starter: Box<dyn Starter>) -> io::Result<Self> {
        let runtime = tokio::runtime::Handle::current();
        let (requests, received) = mpsc::channel();
        let run = move || {
            let _entered = runtime.enter();
            while let Ok((index, response)) = received.recv() {
                // If the fleet is gone, its processes end with this thread.
                let _not_received = oneshot::Sender::send(response, starter.start(index));
            }
        };
        thread::Builder::new()
            .name("jobs-spawner".to_owned())
            .spawn(run)?;
        Ok(Self(requests))
    }

    /// Starts the worker with this index.
    pub(super) async fn start(&self, index: u32) -> io::Result<Started> {
        let panicked = || io::Error::other("the thread that starts workers panicked");
        let (response, started) = oneshot::channel();
        self.0.send((index, response)).map_err(|_| panicked())?;
        started.await.map_err(|_| panicked())?
    }
}
