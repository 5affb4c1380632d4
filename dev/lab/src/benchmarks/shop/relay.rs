//! A TCP proxy that delays all bytes by a millisecond.
//!
//! The testkit's proxy waits on tokio's timers, which round up to whole milliseconds and would about double this delay. Threads sleep
//! more precisely.

use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use stanchion_kernel::Clock;

const DELAY: Duration = Duration::from_millis(1);
const CHUNK_BYTES: usize = 64 * 1024;
const QUEUED_CHUNKS: usize = 256;

/// Starts a proxy in front of a loopback port, and returns its own port. It listens until the process ends.
pub(super) fn start(target: u16) -> io::Result<u16> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let port = listener.local_addr()?.port();
    thread::spawn(move || -> io::Result<()> {
        loop {
            let (client, _) = listener.accept()?;
            let server = TcpStream::connect(("127.0.0.1", target))?;
            forward(client.try_clone()?, server.try_clone()?)?;
            forward(server, client)?;
        }
    });
    Ok(port)
}

/// Reads and writes in separate threads, so that the delays of consecutive chunks overlap as they do on a wire.
#[expect(clippy::disallowed_methods, reason = "the delay is the purpose")]
fn forward(mut from: TcpStream, mut to: TcpStream) -> io::Result<()> {
    to.set_nodelay(true)?;
    let (sender, queue) = mpsc::sync_channel(QUEUED_CHUNKS);
    let clock = Clock::system();
    let reader_clock = clock.clone();
    thread::spawn(move || {
        let mut buffer = vec![0; CHUNK_BYTES];
        while let Ok(length @ 1..) = from.read(&mut buffer) {
            let due = reader_clock.monotonic() + DELAY;
            if sender.send((due, buffer[..length].to_vec())).is_err() {
                break;
            }
        }
    });
    thread::spawn(move || {
        for (due, bytes) in queue {
            thread::sleep(due.saturating_sub(clock.monotonic()));
            to.write_all(&bytes)?;
        }
        to.shutdown(Shutdown::Write)
    });
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_directions_are_delayed_and_closed() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = start(listener.local_addr().unwrap().port()).unwrap();
        let client = TcpStream::connect(("127.0.0.1", port)).unwrap();
        let (server, _) = listener.accept().unwrap();
        let clock = Clock::system();
        for (mut from, to) in [(&client, &server), (&server, &client)] {
            let sent = clock.monotonic();
            from.write_all(b"hello").unwrap();
            from.shutdown(Shutdown::Write).unwrap();
            assert_eq!(io::read_to_string(to).unwrap(), "hello");
            assert!(clock.monotonic() >= sent + DELAY);
        }
    }
}
